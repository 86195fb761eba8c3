package objects

import "github.com/capstan-dev/capstan/checker/internal/linear/spec"

// Permits is the input of an operation on a semaphore. A positive number
// acquires this many permits, and a negative number releases them.
type Permits int32

// Semaphore returns the specification of a semaphore with the given number of
// permits. The answer is true if the operation succeeded, and false if an
// acquire found too few permits. Nobody may release more permits than were
// acquired.
func Semaphore(permits int32) spec.Model[int32, Permits, bool] {
	return spec.Model[int32, Permits, bool]{
		Name: "semaphore",
		Step: func(taken int32, n Permits, out bool) (int32, bool) {
			next := taken + int32(n)
			if !out {
				return taken, next > permits
			}
			return next, next >= 0 && next <= permits
		},
		Outs: func(taken int32, n Permits) []bool {
			switch next := taken + int32(n); {
			case next < 0:
				return nil
			case next > permits:
				return []bool{false}
			}
			return []bool{true}
		},
		Pure:  func(n Permits, out bool) bool { return !out || n == 0 },
		Equal: spec.Same[int32],
		Hash:  func(s int32) uint64 { return uint64(uint32(s)) },
		Object: func() func(Permits, bool) bool {
			free := permits
			return func(n Permits, out bool) bool {
				if !out {
					return n > Permits(free)
				}
				free -= int32(n)
				return free >= 0 && free <= permits
			}
		},
	}
}
