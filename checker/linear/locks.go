package linear

import (
	"strconv"

	"github.com/capstan-dev/capstan/checker/internal/linear/lock"
	"github.com/capstan-dev/capstan/checker/internal/linear/objects"
	"github.com/capstan-dev/capstan/checker/internal/linear/spec"
	"github.com/capstan-dev/capstan/internal/jsonvalue"
)

// reentrance limits how many times the owner of a reentrant lock may acquire
// it. The limit is so large that no history reaches it.
const reentrance = 1 << 30

// openLock returns a function that decodes the calls of a lock. The owners of
// the lock are processes.
func openLock(l lock.Lock) func(*keyCalls) (problem, error) {
	return func(k *keyCalls) (problem, error) {
		x := &object[lock.State, lock.In, lock.Out]{
			model: lock.Model(l), named: "holds",
			special: func(ops []spec.Op[lock.In, lock.Out], b spec.Budget) spec.Finding[lock.Out] {
				return lock.Decide(l, ops, b)
			},
			needs: func(ops []spec.Op[lock.In, lock.Out]) [][]int32 { return lock.Needs(l, ops) },
		}
		return x.open(k, verbsOf("acquire", "release", "lock", "unlock"), func(c call) (in lock.In, out lock.Out, err error) {
			in.Owner = int32(c.Process()) + 1
			if f := c.Invoke.F; f == "release" || f == "unlock" {
				in.Verb = lock.Release
			} else if l.Fenced && !jsonvalue.IsNull(c.out) {
				out.Token, err = strconv.ParseInt(string(c.out), 10, 64)
				if err != nil {
					err = c.resultError("a fencing token, a whole number")
				}
			}
			return in, out, err
		})
	}
}

// openSemaphore decodes the calls of a semaphore. The option Init gives the
// number of permits.
func openSemaphore(k *keyCalls) (problem, error) {
	permits, err := strconv.ParseInt(string(k.o.Init), 10, 32)
	if err != nil || permits < 1 {
		return nil, k.initError("the number of its permits, e.g. 2")
	}
	x := &object[int32, objects.Permits, bool]{model: objects.Semaphore(int32(permits)), needs: objects.NeedsSemaphore}
	return x.open(k, verbsOf("acquire", "release"), func(c call) (_ objects.Permits, _ bool, err error) {
		n := int64(1)
		if !jsonvalue.IsNull(c.in) {
			n, err = strconv.ParseInt(string(c.in), 10, 32)
			if err != nil || n < 1 {
				err = c.argumentError("a number of permits, or nil for 1")
			}
		}
		if c.Invoke.F == "release" {
			n = -n
		}
		return objects.Permits(n), true, err
	})
}
