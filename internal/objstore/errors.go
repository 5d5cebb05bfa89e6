package objstore

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
)

// The kinds of an [Error].
var (
	ErrNotExist = fs.ErrNotExist
	ErrExist    = fs.ErrExist

	ErrChanged     = errors.New("the object has changed")
	ErrTooShort    = errors.New("the object is too short")
	ErrNoBucket    = errors.New("the bucket does not exist")
	ErrDenied      = errors.New("access is denied")
	ErrUnsupported = errors.New("the store does not support the request")

	// ErrUnavailable means that the request may succeed later: the store is away or throttles, or a session has expired.
	ErrUnavailable = errors.New("the store is unavailable")
)

// Error is the error of a request. [errors.Is] finds only its kind, since its cause may be about something else, such as a file of
// credentials that does not exist. [errors.As] also finds its cause.
type Error struct {
	Kind   error // nil if the store has refused the request for another reason
	Status int   // of HTTP; 0: no response came
	Cause  error
}

func (e *Error) Error() string { return e.Cause.Error() }

// Is reports whether the error is of a kind.
func (e *Error) Is(kind error) bool { return e.Kind != nil && errors.Is(e.Kind, kind) }

// As looks for a type in the cause.
func (e *Error) As(target any) bool { return errors.As(e.Cause, target) }

// NewError returns the error for a response, with the kind that its status has in all stores. A failed precondition is
// [ErrChanged].
func NewError(status int, cause error) *Error {
	e := &Error{Status: status, Cause: cause}
	switch status {
	case http.StatusNotFound:
		e.Kind = ErrNotExist
	case http.StatusPreconditionFailed:
		e.Kind = ErrChanged
	case http.StatusRequestedRangeNotSatisfiable:
		e.Kind = ErrTooShort
	case http.StatusUnauthorized, http.StatusForbidden:
		e.Kind = ErrDenied
	case http.StatusNotImplemented:
		e.Kind = ErrUnsupported
	case 0, http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests:
		e.Kind = ErrUnavailable
	default:
		if status >= http.StatusInternalServerError {
			e.Kind = ErrUnavailable
		}
	}
	return e
}

// Explain returns the error of a write with the kind that its condition gives it.
func (o PutOptions) Explain(err error) error {
	e, isOfStore := errors.AsType[*Error](err)
	switch {
	case !isOfStore:
	case o.IsNew && e.Is(ErrChanged):
		e.Kind = ErrExist
	case o.Replaces != "" && e.Is(ErrNotExist):
		e.Kind = ErrChanged
	case e.Is(ErrNotExist): // nothing else can be missing
		e.Kind = ErrNoBucket
	}
	return err
}

// Interrupted returns the error for a body that could not be read to its end, and nil for nil.
func Interrupted(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return NewError(0, err)
}

// UnlessMissing returns an error, unless it says that an object does not exist.
func UnlessMissing(err error) error {
	if errors.Is(err, ErrNotExist) {
		return nil
	}
	return err
}
