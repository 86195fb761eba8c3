// Package consistency decides which consistency models a history of registers
// refutes. The package looks at all keys at once, but only at models that are
// weaker than linearizability. For each refuted model, it returns a witness: a
// few operations that no allowed execution explains, with a text that says why.
//
// For example, process 1 writes 1 and then 2, and process 2 reads 2 and then 1.
// This refutes monotonic-reads, because the reads of process 2 went back to an
// older value.
//
// # Rules
//
// If a value is written only once to a key, each read of it shows which write it
// saw. Other reads are ambiguous. The package first judges the history without
// them, and then chooses a write for each of them. A model holds if it allows this
// choice. For sequential, a search tries all choices. A weaker model is undecided
// if it does not allow the first choice.
//
// Program order is the order in which a process ran its operations. A failed
// operation did not happen. A crashed write happened if somebody read its
// value. A crashed write comes after all earlier operations of its process. A
// crashed write may take effect late, so it may also come after later
// operations of the process.
//
// A successful compare-and-set is one operation that reads and writes. A failed
// compare-and-set is a read if it reports the value that it found, and an ambiguous
// read if it only proves a mismatch. If a compare-and-set crashed but took effect, it
// found the value that it expected. Only the model sequential uses this fact. If a
// read returned a value that nobody wrote, all models are refuted. No model uses
// real time.
//
// # Definitions
//
// Most definitions need the causal order. In this order, an operation comes
// before all later operations of its process. A write comes before the reads of
// its value. If a comes before b and b before c, then a comes before c. The
// causal past of an operation is everything that comes before it in the causal
// order. The initial value of a key counts as its first write.
//
// sequential (Lamport 1979): there is one order of all operations that contains
// program order. In this order, each read returns the latest write to its key.
// A compare-and-set is both a write and a read.
//
// The next three models were defined by Bouajjani, Enea, Guerraoui and Hamza
// (On verifying causal consistency, POPL 2017). The package looks for the bad
// patterns of section 5 of that paper:
//
//   - causal (CC in the paper): the causal order has no cycle. For each read,
//     the operations of its causal past have an order that explains what the
//     read returned. Bad patterns: CyclicCO, ThinAirRead, WriteCOInitRead,
//     WriteCORead.
//   - causal-convergence (CCv): there is one order of all writes that contains
//     the causal order. Each read returns the last write of its causal past in
//     that order. Bad patterns: all patterns of causal, and CyclicCF.
//   - causal-memory (CM): for each process, there is one order of the
//     operations in its causal past. This order contains the causal order. In
//     this order, each read of the process returns the latest write. Bad
//     patterns: all patterns of causal, and WriteHBInitRead and CyclicHB.
//
// pram (Lipton, Sandberg 1988): for each process, there is one order of its
// operations and of all writes. This order contains program order. In this
// order, each read of the process returns the latest write.
//
// The session guarantees (Terry et al. 1994; Viotti, Vukolic 2016) describe
// what a single client sees. For each process, there is one order A of the
// writes to each key. For each read of the process, there is a set of visible
// writes. The read returns the visible write that is last in A.
//
//   - read-your-writes: the earlier writes of the process are visible. In A,
//     these writes are in program order, and each write comes after all writes
//     whose values the process had read before.
//   - monotonic-reads: a visible write stays visible to all later reads. In A,
//     the writes of every process are in program order. So a client never goes
//     back to an older value.
//   - monotonic-writes: a visible write stays visible. If a write is visible,
//     the earlier writes of its process are visible too, on all keys. The order
//     A contains program order.
//   - writes-follow-reads: a visible write stays visible. If a write w is
//     visible, all writes whose values its process had read before w are
//     visible too, and so on. In A, these writes come before w.
//
// Terry et al. do not restrict the order A in the first two guarantees. But
// without a restriction, a client could see a newer version first and an older
// one later. So in this package, the order A must also contain the orders of
// writes that pram implies. For read-your-writes, the order A must also contain
// the orders that causal implies. With these rules, pram and causal still imply
// the guarantees.
//
// The last two guarantees need a rule for reads that go back to an older value.
// These reads violate monotonic-reads, but should not refute the last two
// guarantees as well. So the package divides the reads of a process into
// pieces, and judges each piece by itself. A new piece begins at each read that
// returned an older value. An order A can explain such a read only if a write
// that was visible before is no longer visible. The order A may differ between
// processes. Only causal-convergence and sequential require one order for all
// processes.
//
// # Which model implies which
//
// linearizable implies sequential. sequential implies causal-memory and
// causal-convergence. causal-memory implies causal, pram and
// writes-follow-reads. causal-convergence implies causal, monotonic-reads,
// monotonic-writes and writes-follow-reads. causal implies read-your-writes.
// pram implies read-your-writes, monotonic-reads and monotonic-writes. All
// other implications follow from these.
//
// causal does not imply monotonic-reads. The model causal explains each read by
// itself, so two reads of one process may see concurrent writes in different
// orders. causal-convergence does not imply pram.
//
// # Which results are exact
//
// The judge of transactions decides sequential, causal-convergence and causal: each
// operation is a transaction of one step. Vector clocks then count the violations and
// find the smallest witness. The other models give each process one order for all its
// reads, which transactions do not. Most models are always decided, in O(n k) time
// for n operations and k processes. There are two exceptions:
//
//   - sequential is always decided for one key without ambiguous reads. Otherwise,
//     the problem is NP-complete. The judge searches for an order, and the
//     package verifies it. For a witness, the package infers which operations
//     must come before others, until there is a cycle (saturation: Zennou,
//     Bouajjani, Enea, Erradi, Gradual consistency checking, CAV 2019). If the
//     steps of the search run out, the model is undecided.
//   - causal-memory and pram are decided process by process. The package first
//     tries a likely order. If this order does not explain what the process
//     read, the package infers the order of operations, as it does for
//     sequential. Each round of this inference takes O(n k) time for each
//     process.
//
// A model is also undecided if the time or the work limit runs out, or if the
// vector clocks (4 n k bytes) exceed the memory limit. The judge needs no clocks.
//
// A witness has as few steps as possible. Several steps in a row that follow
// the program order of one process count as one step. If a process reads older
// values again very often, not all violations of writes-follow-reads are
// counted.
package consistency
