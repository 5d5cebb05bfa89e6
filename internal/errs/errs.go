package errs

import (
	"errors"
	"fmt"
)

// Kind is what a caller has to know of an error.
type Kind int

// The kinds of errors.
const (
	// Unknown is the kind of every error that was not made by this package.
	Unknown Kind = iota

	// Invalid means that the request, or the configuration in it, is wrong.
	Invalid

	// NotFound means that there is no such connector, task, class or status.
	NotFound

	// AlreadyExists means that there is a connector of this name already.
	AlreadyExists

	// Forbidden means that the worker's configuration does not allow the call, or that its signature is wrong.
	Forbidden

	// Rebalancing means that the call met a change of the worker group. It should be made again, perhaps at
	// another worker. That is safe, even if a part of the work was done already.
	Rebalancing

	// NotReady means that the worker still lacks something that it is about to read.
	NotReady

	// Failed means that the worker could not do what it was asked for, for example because it is out of its
	// group. Another attempt would fail in the same way as long as the cause lasts.
	Failed
)

// Error is an error of a certain kind. Its text is meant for the user.
type Error struct {
	Kind    Kind
	Message string
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an Error with a formatted message. It does not wrap its arguments: the message is all that
// is left of them.
func Errorf(kind Kind, format string, args ...any) *Error {
	return &Error{Kind: kind, Message: fmt.Sprintf(format, args...)}
}

// KindOf returns the kind of the first Error that err wraps, or Unknown if there is none.
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return Unknown
}
