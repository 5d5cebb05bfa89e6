package errclass

import (
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

// Class is the set of the meanings that an error has for a table. A table fails after an error that has none.
type Class uint16

const (
	Away      Class = 1 << iota // the connection has failed, which concerns all tables
	Rejected                    // table.Reject
	Blocked                     // BlockedError
	Conflict                    // ErrConflict
	NeedsLoad                   // ErrNeedsLoad
	TooWide                     // ErrTooWide
	Pending                     // ErrPending
	LoadEnded                   // ErrLoadEnded

	// Only reclassified errors have these.
	Waiting // the table is tried again, and has not failed so far
	Held    // its changes wait in its topic, since the target refuses one of them
	Aborted // it has to leave the target's transaction, since another attempt would fail too

	Refused = Rejected | NeedsLoad // a load may get past the error
)

// Is reports whether an error, which may be nil, has one of some meanings.
func Is(err error, wanted Class) bool { return err != nil && Of(err)&wanted != 0 }

// Of returns all meanings of an error.
func Of(err error) (c Class) {
	if e, isReclassified := errors.AsType[*reclassifiedError](err); isReclassified {
		return e.class
	}

	kind := connectapi.KindOf(err)
	_, isBlocked := errors.AsType[*replica.BlockedError](err)
	for meaning, isMarked := range map[Class]bool{
		Away:      kind == connectapi.Transient || kind == connectapi.NotConnected,
		Rejected:  table.IsRejection(err),
		Blocked:   isBlocked,
		Conflict:  errors.Is(err, replica.ErrConflict),
		NeedsLoad: errors.Is(err, replica.ErrNeedsLoad),
		TooWide:   errors.Is(err, replica.ErrTooWide),
		Pending:   errors.Is(err, replica.ErrPending),
		LoadEnded: errors.Is(err, replica.ErrLoadEnded),
	} {
		if isMarked {
			c |= meaning
		}
	}
	return c
}

// reclassifiedError is an error whose class replaces that of its cause.
type reclassifiedError struct {
	class Class
	cause error
}

// Reclassify returns an error with another class than its cause has.
func Reclassify(c Class, cause error) error { return &reclassifiedError{c, cause} }

func (e *reclassifiedError) Error() string {
	// The cause is cut, since the status adds the remedies after it and has a limited length.
	if e.class == Held {
		return fmt.Sprintf("%.600s", e.cause)
	}
	return e.cause.Error()
}

// Unwrap also replaces the kind of the cause, so that the task does not take the error for one of the connection.
func (e *reclassifiedError) Unwrap() error {
	return &connectapi.Error{Kind: connectapi.System, Err: e.cause}
}
