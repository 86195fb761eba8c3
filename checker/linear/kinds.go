package linear

import "github.com/capstan-dev/capstan/checker/internal/linear/lock"

// modelKind is a model that New accepts.
type modelKind struct {
	name, doc string
	valued    bool // Options.Init can set the initial value of the object
	open      func(*keyCalls) (problem, error)
}

func modelKinds() []modelKind {
	return []modelKind{
		{"register", "read and write of a value", true, openRegister(false)},
		{"cas-register", "read, write and compare-and-set of a value", true, openRegister(true)},
		{"number", "read and write of a whole number, and inc and dec, which may return the new value", true, openNumber},
		{"mutex", "acquire and release, also lock and unlock, by anyone", false, openLock(lock.Mutex())},
		{"owner-aware-mutex", "a mutex that only its owner, the process, may release", false, openLock(lock.Owned())},
		{"reentrant-mutex", "a mutex that its owner may acquire again", false, openLock(lock.Reentrant(reentrance))},
		{"fenced-mutex", "a mutex whose acquires return tokens that increase", false, openLock(lock.Fenced())},
		{"reentrant-fenced-mutex", "both", false, openLock(lock.ReentrantFenced(reentrance))},
		{"fifo-queue", "enqueue and dequeue, first in, first out; a dequeue of nil found nothing", false, openQueue(true)},
		{"unordered-queue", "enqueue and dequeue in any order", false, openQueue(false)},
		{"list", "append of unique elements, read of the whole list", false, openList},
		{"grow-set", "add of elements, read of the whole set", false, openGrowSet},
		{"add-remove-set", "add, remove and contains of an element, answered by whether it was added, removed, there; read of the whole set", false, openPresence},
		{"kv", "put, append and get of a string", false, openKV},
		{"counter", "add of whole numbers, read of the sum", false, openCounter},
		{"add-and-get", "a counter whose adds return the new value", false, openAddGet},
		{"versioned-register", "read and write of a value, answered by [version value]", true, openVersions},
		{"stack", "push and pop; a pop of nil found nothing", false, openStack},
		{"priority-queue", "insert of whole numbers, delete-min; nil if there is none", false, openPriorityQueue},
		{"multi-register", "lists of reads and writes [f key value] of many registers, each list at one moment", true, openRegisters},
		{"txn", "lists of reads, writes and appends [f key value], each list at one moment (strict serializability, for few keys)", false, openTransactions},
		{"semaphore", "acquire and release of permits; --init is how many there are", true, openSemaphore},
	}
}

// Aliases maps other common names of models to the names in Models. New also
// accepts these other names.
func Aliases() map[string]string {
	return map[string]string{
		"lock": "mutex", "owner-aware-lock": "owner-aware-mutex", "reentrant-lock": "reentrant-mutex", "fenced-lock": "fenced-mutex",
		"queue": "fifo-queue", "bag": "unordered-queue", "append-list": "list", "g-set": "grow-set", "gset": "grow-set",
		"map": "cas-register", "unordered-map": "cas-register", "add-get-counter": "add-and-get", "versions": "versioned-register",
	}
}
