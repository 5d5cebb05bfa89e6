package access

import (
	"errors"
	"fmt"
)

// The kinds of errors of a [Store]. Use errors.Is to find them.
var (
	ErrInvalid  = errors.New("invalid")
	ErrNotFound = errors.New("not found")
	ErrExists   = errors.New("exists already")
	ErrDenied   = errors.New("denied")

	// ErrOpen is returned for changes that need a user first.
	ErrOpen = errors.New("the server has no users yet, so everybody may do everything. On its machine, create the " +
		"first one: penstock user create NAME --super")
)

// kindError is an error of one of the kinds above, whose message does not repeat the kind.
type kindError struct {
	kind    error
	message string
}

func (e *kindError) Error() string { return e.message }
func (e *kindError) Unwrap() error { return e.kind }

func errorf(kind error, format string, args ...any) error {
	return &kindError{kind, fmt.Sprintf(format, args...)}
}

func invalidf(format string, args ...any) error { return errorf(ErrInvalid, format, args...) }
