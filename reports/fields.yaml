# The descriptions in `capstan schema results`: for each Go type, its fields by their names in JSON.
# The schema adds "In nanoseconds." to every time.Duration. A test finds missing and stale entries.

reports.Results:
  version: The version of this format. It rises when a field changes its meaning.
  file: The path of the history or run directory that was checked.
  model: What a history of another tool was checked against.
  clients: The names of the clients that have no number in the file, by the number of their process.
  judged: The SHA-256 of each file that the verdict depends on, by its name in the run directory.
  verdict: "The worst verdict of all checks. valid: no violation was found. invalid: there is one. unknown: capstan could not decide."
  promise: >-
    What a violation means. broken: the system broke a promise of its documentation. kept: the system promised nothing
    else, or a fault ended the promise. unknown: capstan could not decide. Absent without a violation, and for histories
    of other tools.
  broken_promises: The promises that the violations break, the strongest first.
  reason: Why the worst check came to its verdict, in one sentence.
  checks: The result of each check of the history.
  required: >-
    A result for each requirement of the plan: valid if it was met, invalid if it was missed, unknown if it was not
    measured or not judged. These do not change the verdict.
  machine: How busy the machine was during the run, if that was measured.
  settings: >-
    The settings that somebody chose, as the running servers report them, and the user's settings that capstan replaced.
  operations: The number of operations of clients, by outcome.
  leaders: Who led the system, if it names a leader. A real system is asked about once a second.
  faults: The faults that capstan injected, and whether each was in force and felt.
  availability: Which share of the calls was answered, and how fast.
  staleness: How old the values were that reads of registers returned.
  models: >-
    Which consistency models below linearizability a history of registers violates. Present if it is not linearizable,
    or if such a model was checked.
  convergence: Whether and when all nodes returned the same values at the end, if registers were read through several nodes.
  durability: Which acknowledged writes to registers or sets were lost.
  recovery: How long the system took to work again after each fault.
  checked_ns: How long all checks took.

plan.Promise:
  model: The promised model, like linearizable or durable.
  source: The document and the chapter that make the promise.
  condition: What the source says, and when the promise holds.

reports.Machine:
  seconds: For how many seconds of the run the machine was measured.
  busy_seconds: >-
    In how many of these seconds capstan waited for a processor for longer than it computed, or a trivial call to the
    machine of the servers took longer than 0.2 s.
  slowdown: How many times longer capstan's own work took than on an idle machine; the median of all seconds.
  echo_time: The slowest trivial call of a second to the machine of the servers; the median of all seconds.

settings.Setting:
  name: The name of the setting.
  value: Its value, or "(hidden)" if it may contain a password.
  default: The vendor's default, if it is known.
  by: Who chose the value, "user", "image", "level" or "capstan".
  from: The file with the value, or the name of the level.
  line: The line in this file.
  replaced: Why the servers did not get this value. It is missing for a value in force.
  unread: Whether the servers accepted the value, but cannot report it.

reports.Counts:
  total: All operations that clients invoked.
  ok: Operations that happened.
  fail: Operations that certainly did not happen, also because their condition did not hold.
  info: Operations that may have happened, for example after a timeout.

checker.Result:
  name: Which check this is, see `capstan list checks`; or which requirement, like "require p99 read".
  verdict: "valid: nothing was found. invalid: a violation, or a missed requirement. unknown: not decided."
  reason: Why the check came to this verdict, in one sentence.
  shortfall: >-
    Why the verdict is unknown, if the cause is a common one, like "interrupted", "out of time", "too weak",
    "ended early", "running", "not measured" or "machine too busy".
  anomalies: The violations that the check explains, each with its witness.
  notes: Sentences about how the verdict was reached.
  data: The figures of this check. Their form depends on the check.

checker.Anomaly:
  kind: The usual name of the violation, like nonlinearizable, lost or G1a.
  key: The key on which it was found, as JSON text. Absent if the history has no keys.
  events: The indexes of the witness's events in the history, ascending. An invocation and its completion are two events.
  lines: The line numbers of these events, if another tool wrote the file.
  text: Why the operations of the witness contradict each other.
  log: The lines of a server's log that belong to the witness.
  sql: The statements of the witness's transactions, if the run had forms.
  cascade: True if it shares an operation with an earlier anomaly, and so may be only its consequence.

plan.Leaders:
  first: The nodes that led at the beginning.
  changes: Each change of leader that capstan saw.

plan.NewLeader:
  at_ns: When capstan saw the change.
  node: The node that took over.

faults.Report:
  kinds: The counts for each kind of fault, in the order in which the kinds first occurred.
  windows: Each single fault, with what was measured about it.
  before: The calls before the first fault, for comparison.

faults.Counts:
  all: How many faults there were. The totals of a run leave out those that capstan did not cause.
  in_force: How many faults were measured to work.
  masked: How many faults were hidden by another one, like a wrong clock on a dead server.
  not_proven: How many faults are not known to have worked.
  felt: How many of the faults in force affected the system.
  not_felt: How many of the faults in force did not affect it. For the rest, that is unknown.

faults.Kind:
  kind: The fault without its arguments, like partition or kill.

faults.Calls:
  asked: "How many calls clients made in the period: while the faults were in force, or before the first fault."
  answered: How many of these calls succeeded, or were told that their condition did not hold.

faults.Window:
  id: The number of the fault in the history.
  fault: The kind of the fault with what was chosen for it, like partition:majority.
  state: '"in force" if it was measured to work, "masked" if another fault hid it, or else "not proven".'
  why: Why the fault is not proven.
  felt: '"felt" or "not felt": whether the fault affected the system. Absent if that is unknown.'
  met: The evidence for the field felt, like the number of packets that met the fault.
  masks: The periods in which another fault hid this one.
  not_healed: Why the heal is not proven. Absent if it is.

history.Mask:
  from_ns: When the other fault began to hide this one.
  to_ns: When it ceased to.
  by: What hid the fault, like "n1 is dead".

availability.Report:
  level: &level The levels of the run, as NAME=VALUE with commas between them.
  phases: The parts of the history before, during and after each fault. A call belongs to the phase in which it was invoked, or to a fault that it spans.
  write_downtime: >-
    The longest time without a successful write on any node. Reports, overviews and the requirement outage show this
    figure. Absent if nobody wrote, or if the history has no times.
  read_downtime: The same for reads. A transaction that reads and writes counts for both.
  totals: The outcomes of the calls for each stage, side and operation, summed over all faults.
  rates: The outcomes of the calls for each phase, side and operation.
  nodes: The outcomes of the calls for each phase and node.
  silences: For each phase and side, the longest time in which calls were made and none was answered.
  side_silences: The same for the phases of faults, without the operations that a node refused even before the fault.
  outage: The longest silence of all clients together, within the load. An answered read ends it, unlike write_downtime.
  recovery: For each fault, the first answer of each node after the heal. The top-level field recovery has more.
  latency: The latency of the successful calls for each phase and operation.
  latency_totals: The same for each stage, side and operation, over all faults.
  latency_overall: The same for each operation, over the whole history.

availability.Downtime:
  from_ns: The last acknowledgement before it, or else the first call.
  length_ns: >-
    The time until the next acknowledgement. If the load ended while the system was down, the time until the first
    later success.
  fault: The first phase of a fault that overlaps it.
  after_fault_ns: The part of the length that came after the heal of all faults that overlap it.
  after_load_ns: The part of the length that came after the last call of the load.
  at_least: True if the history does not show its end.
  waited_ns: >-
    The longest time for which clients were kept waiting, which the requirement outage limits. It equals the length,
    unless nobody tried during more than a quarter of that time.

phase.Phase:
  name: >-
    "before", "fault K NAME" or "after fault K"; "run" in a history without faults. Where faults overlap, "fault K NAME +
    fault L NAME". Other entries refer to a phase by this name.
  stage: 'What the phases of all faults are summed under: "before", "during faults" or "after heals"; or "run".'
  from_ns: When the phase began.
  to_ns: When the phase ended.
  fault: The number of the fault during or after which the phase lasts.
  start_ns: In the phase of a fault, when it was measured to be in force.
  stop_ns: In the phase of a fault, when its heal began.

availability.Rate:
  phase: &phase >-
    The name of a phase. In totals, a stage: "before", "during faults", "while faults change" or "after heals".
    "run" is the whole history.
  side: &side >-
    Where the called nodes were: majority, minority or bridge in a partition, hit or others under a fault of single
    nodes, or else all. Empty or absent in an entry for all sides together.
  f: &operation The operation, like read or cas.
  compared: How many of the calls have an operation that was sent to the same node before the first fault, too.
  usual: How many of the compared calls would have been answered without a fault, estimated from that time.

availability.Counts:
  ok: Calls that succeeded. The answered calls are ok plus unmet.
  fail: Calls that certainly had no effect, including the unmet ones.
  info: Calls that may have had an effect, for example after a timeout.
  unmet: Failed calls that count as answered, because the system said that their condition did not hold.

availability.NodeRate:
  phase: *phase
  side: *side
  node: The node to which the calls went.

availability.Silence:
  phase: *phase
  side: *side
  from_ns: "When the longest silence began: the first invocation after an answer."
  length_ns: How long it lasted until the next answer, or else until the last call or the end of the phase.
  sum_ns: The total length of all silences of at least one second.

availability.Recovery:
  fault: &number The number of the fault, as in the names of phases.
  name: &fault What the fault was, like partition:majority.
  nodes_ns: >-
    For each node, the nanoseconds from the heal to its first answer. Negative if it gave none before the next fault or
    the end.

availability.Latency:
  phase: *phase
  side: *side
  f: *operation
  n: How many successful calls were measured. Other calls have no latency.
  service: >-
    The percentiles from the sending of a call to its answer, which reports and requirements use. Those beside this
    field count from when the call was due, and so include the wait for a free client if the run has a fixed rate.

availability.Quantiles:
  p50_ns: The median latency, to three significant digits.
  p90_ns: The latency that 90 % of the calls did not exceed.
  p99_ns: The latency that 99 % of the calls did not exceed.
  p999_ns: The latency that 99.9 % of the calls did not exceed.
  max_ns: The latency of the slowest call.

staleness.Report:
  level: *level
  all: The figures of all reads together.
  groups: The figures for the reads of each stage, side and node.
  ambiguous: Reads of a value that was written several times. The other figures leave them out.
  orphans: Reads of a value that nobody wrote. The other figures leave them out.
  delta_ns: The greatest age of a stale read. The history is not Delta-atomic for any smaller Delta.
  not_k_atomic: The greatest number of versions that a read was behind. The history is not k-atomic for this k.
  timeless: &timeless True if the history has no times. All times in this part then mean nothing.
  worst: The stale reads with the greatest ages.
  stale_events: The indexes of the invocations of all stale reads, ascending, with spaces between them.

staleness.Group:
  by: "What the reads have in common: phase, side or node. Absent for all reads."
  name: Which stage, side or node that is.
  reads: How many reads were measured.
  stale: How many of them began after their value was certainly replaced.
  age: For the stale reads, the time from the certain replacement of the value to the read. The true age may be higher.
  versions: For the stale reads, how many newer values had certainly been written.

staleness.Ages:
  p50_ns: The median age of the stale reads; 0 if there are none.
  p90_ns: The age that 90 % of the stale reads did not exceed.
  p99_ns: The age that 99 % of the stale reads did not exceed.
  max_ns: The age of the stalest read.

staleness.Counts:
  p50: The median number of versions that the stale reads were behind; 0 if there are none.
  p99: The number of versions that 99 % of the stale reads were behind at most.
  max: The most versions that a read was behind.

staleness.Read:
  key: &key The key, as JSON text. Absent if the history has no keys.
  node: The node that answered the read.
  value: The old value that the read returned, as JSON text.
  event: The index of the read's invocation in the history.
  at_ns: When the read was invoked.
  age_ns: For how long the value had certainly been replaced by then.
  versions: How many newer values had certainly been written by then.

consistency.Report:
  refuted: The violated models that have a witness of their own, the weakest first.
  also_refuted: The models that are violated because they imply a refuted one, the weakest first.
  not_refuted: The models that were decided and are not violated, the strongest first.
  undecided: The models that could not be decided.
  strongest: The models in not_refuted that no other one there implies.
  operations: How many operations were judged.
  processes: How many processes made these operations.
  keys: How many keys these operations used.
  ambiguous: >-
    Operations that do not show which write they saw: their value was written several times, or they are a failed cas
    that does not name it.
  left_out: Failed cas operations that prove nothing, and were not judged.
  sessions: The violations of each session guarantee, if all of them were counted.
  nodes: The violations of each node, as if all operations through it came from one client.

consistency.Refutation:
  model: The violated model, as --consistency names it.
  count: How many operations violate the model; 1 if they were not counted.
  key: The key of the witness, as JSON text. Absent if it has none, or several.
  events: &events The indexes of the witness's events in the history, ascending.
  text: Why the model does not allow the witness.

consistency.Undecided:
  model: The model without a verdict, as --consistency names it.
  reason: Why it could not be decided.

consistency.Sessions:
  model: The session guarantee, like read-your-writes.
  violations: How many operations violate it.
  processes: The number of violations by the process whose operation shows them.
  nodes: The number of violations by the node that this operation went to.

consistency.Node:
  node: The node whose operations are taken as one session.
  operations: How many operations went through it.
  monotonic_reads: How often it returned an older version than it had returned before. Concurrent operations may hide more.
  read_your_writes: How often it returned a value that a write through it had replaced. Concurrent operations may hide more.

recovery.Convergence:
  keys: How many keys were looked at; the sum of converged, diverged and unread.
  converged: Keys for which all nodes settled on one value, after the last heal and the key's last update.
  diverged: Keys for which the last reads of two nodes after that time differ.
  unread: Keys with too few reads after that time to tell.
  slowest_ns: The longest time that a key took from then until it was seen to converge. The replicas may have agreed earlier.
  divergences: The first few keys that diverged.

recovery.Divergence:
  key: *key
  nodes: What the last read through each node returned.

recovery.NodeValue:
  node: The node that was read.
  value: What its last read returned, as JSON text.
  event: The index of this read's completion in the history.

lostwrites.Report:
  level: *level
  object: "What was written: register or set."
  all: The figures of all acknowledged writes together.
  groups: The same figures by the stage, fault, side and node in which the writes were acknowledged.
  ambiguous: Values that were written several times. Their writes are not counted.
  keys: How many keys have acknowledged writes.
  unsettled_keys: >-
    How many of these have an unknown final state, because a node was not read at the end, or returned an ambiguous
    value. No write to them counts as certainly lost.
  timeless: *timeless
  found: The first few proven findings of each kind.
  lost_events: The indexes of the invocations of the lost writes, ascending, with spaces between them.
  unseen_events: The same for the other acknowledged writes whose value nobody read.

lostwrites.Group:
  by: "What the writes have in common: phase, fault, side or node. Absent for all writes."
  name: Which stage, fault with its side, side or node that is.
  possible: Findings that are not certain, because a replica that lags behind explains them, too.

lostwrites.Counts:
  acknowledged: How many writes the system confirmed.
  seen: How many of them somebody read.
  lost: Acknowledged writes that the final reads through all nodes lack.
  resurrected: Values that one node returned again after a newer one, or elements that vanished there and came back.
  duplicated: Values that one node returned before and after another one that is not known to be newer, or elements that a read had twice.
  forked: Values that two successful cas operations both replaced.

lostwrites.Possible:
  lost: Acknowledged writes that only some reads lack, or whose final state is unknown.
  resurrected: Values or elements that came back, but through different or unknown nodes.
  duplicated: Values that seem to have taken effect twice, but through different or unknown nodes.

lostwrites.Finding:
  kind: "What happened to the write: lost, resurrected, duplicated or forked."
  key: *key
  value: The written value or added element, as JSON text.
  node: The node that acknowledged the write.
  side: The side of a fault on which this node was then.
  phase: The phase in which the write was acknowledged.
  at_ns: When the write was acknowledged.
  events: *events
  text: How these events prove the finding.

recovery.Report:
  level: *level
  run: How many calls in a row must be answered for steady.
  window: From how many calls in a row each median for latency_back is computed.
  slack: The multiple of the baseline up to which a latency counts as back.
  faults: The recovery from each fault.
  timeless: *timeless

recovery.Fault:
  fault: *number
  name: *fault
  healed_ns: When the heal was complete. Each after_ns of this fault counts from then.
  until_ns: When the next fault began, or the history ended. Only calls that began between these two times count.
  proven: True if the heal was measured, false if the history only states it.
  absent: Why nothing could be measured after this fault. Absent if something was.
  rows: The recovery of all calls together, and of each side, node and operation.
  replicas: Whether and when all nodes returned the same values again.

recovery.Row:
  by: "What the calls have in common: side, node or operation; or all."
  name: Which side, node or operation that is.
  calls: How many calls began after the heal.
  first_answer: When the first of them was answered.
  first_answer_pooled: The same on connections from before the heal, which TCP may delay for a long time.
  first_answer_fresh: The same on connections that were opened after the heal.
  errors: How many calls got no answer before steady.
  last_error: When the last of these ended.
  steady: When the first of enough answered calls in a row returned; the field run has their number.
  baseline_ns: The median latency before the fault. Absent if too few calls were answered then.
  latency_back: When the median latency was at most slack times the baseline again.

recovery.Moment:
  after_ns: The time since the heal. Absent if it could not be measured.
  event: The index of the event in the history that happened at this time.
  absent: Why there is no such time.

recovery.Replicas:
  keys: How many keys were updated during the fault; the sum of agree, differ and unread.
  agree: Keys for which all nodes settled on one value after the heal.
  differ: Keys for which the last reads of two nodes returned different values.
  unread: Keys with too few reads to tell.
  late: Agreeing keys for which an earlier read had shown that the nodes did not agree yet.
  agreed: When the nodes were seen to have settled on all agreeing keys. They may have agreed earlier.
  disagreed: When a read last returned another value for an agreeing key. The replicas certainly differed then.
