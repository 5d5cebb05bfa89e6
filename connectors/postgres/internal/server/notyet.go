package server

import "errors"

// ErrNotYet is wrapped by the errors for a state of the server that is expected to pass.
var ErrNotYet = errors.New("the task tries again")
