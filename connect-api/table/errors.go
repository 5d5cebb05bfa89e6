package table

import (
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// rejection is an error for which one record is to blame.
type rejection struct{ error }

func (r rejection) Unwrap() error { return r.error }

// Reject marks an error as that of one record, so that the others can go on. It returns nil for nil.
func Reject(err error) error {
	if err == nil || IsRejection(err) {
		return err
	}
	return rejection{err}
}

// IsRejection reports whether an error, or one that it wraps, comes from [Reject].
func IsRejection(err error) bool {
	_, isRejection := errors.AsType[rejection](err)
	return isRejection
}

// Error is an error that concerns one table, and not the whole target. See [Options.IsolatesTables].
type Error struct {
	Table  string
	Remedy connectapi.Remedy
	Err    error
}

func (e *Error) Error() string { return "table " + e.Table + ": " + e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// ErrAgain is returned by a [Writer] whose knowledge of the target was outdated. The task goes on at once where it has
// stopped, up to three times for a batch of records.
var ErrAgain = errors.New("the target was altered meanwhile")

// mayPass reports whether an error concerns the connection to the target, so that all tables would get it.
func mayPass(err error) bool {
	kind := connectapi.KindOf(err)
	return kind == connectapi.Transient || kind == connectapi.NotConnected
}
