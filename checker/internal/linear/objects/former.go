package objects

// StackState lets the deprecated package checker/linear/objects name the result of Stack.
type StackState = *cells
