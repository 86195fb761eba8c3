package cluster

// Error is a problem with the environment, with advice on how to solve it.
type Error struct {
	// Doing is the action that failed, for example "reach the nodes".
	Doing  string
	Err    error
	Advice string
}

func (e *Error) Error() string { return e.Doing + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Hint returns the advice.
func (e *Error) Hint() string { return e.Advice }
