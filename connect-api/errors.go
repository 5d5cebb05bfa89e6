package connectapi

import (
	"errors"
	"fmt"
	"io"
	"time"
)

// Kind is what an error means for a task.
type Kind uint8

// The order of the kinds is part of the plugin protocol.
const (
	System       Kind = iota // the task has failed; the kind of all errors that are not marked otherwise
	Config                   // a value in the configuration is wrong
	Data                     // a record is wrong
	Transient                // another attempt may succeed
	NotConnected             // the other system can't be reached
	EndOfInput               // a source has no more data, ever
)

var kindNames = [...]string{"system", "config", "data", "transient", "not-connected", "end-of-input"}

// String returns the name of the kind, such as "not-connected".
func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "unknown"
}

// Error is an error of a connector, with what it means for the task. Connectors make one with [ConfigError], [Retry],
// [DataError] or [NotConnectedError], and may wrap it. These functions never return nil, even if the cause is nil.
type Error struct {
	Kind       Kind
	Key        string        // of Config: the configuration key
	RetryAfter time.Duration // of Transient: time until the next attempt; 0: the worker decides
	Trace      string        // where the error comes from, such as the stack of a panic
	Err        error
}

func (e *Error) Error() string {
	switch {
	case e.Err != nil:
		return e.Err.Error()
	case e.Kind == Config:
		return "the connector refuses the value of " + e.Key
	}
	return "the connector gave no reason for a " + e.Kind.String() + " error"
}

func (e *Error) Unwrap() error {
	return e.Err
}

// ConfigError returns an error for a configuration key with a wrong value.
func ConfigError(key string, err error) error {
	return &Error{Kind: Config, Key: key, Err: err}
}

// ConfigErrorf is like [ConfigError], with an error that [fmt.Errorf] makes.
func ConfigErrorf(key, format string, args ...any) error {
	return ConfigError(key, fmt.Errorf(format, args...))
}

// Retry returns an error for something that may succeed later. If Read, Write, Commit or Assigned returns it, the method
// is called again after the given time, and the task's status shows the error. Write gets the same records again. If the
// time is 0, the pauses grow. Users limit the pauses with errors.retry.delay.max.ms, and the time until the task fails
// with errors.retry.timeout.
//
// If Open returns it, the task fails, and the worker starts it again no sooner than after the given time.
func Retry(err error, after time.Duration) error {
	return &Error{Kind: Transient, RetryAfter: after, Err: err}
}

// DataError returns an error that is caused by a record, and not by the task. The worker does not start the task
// again, since it would fail at the same record.
func DataError(err error) error {
	return &Error{Kind: Data, Err: err}
}

// NotConnectedError returns an error for a system that can't be reached. The task fails and is opened anew; use [Retry]
// if it can connect again by itself. If Open returns it, the status shows a task that waits, and not one that has failed.
func NotConnectedError(err error) error {
	return &Error{Kind: NotConnected, Err: err}
}

// WithRemedy returns an error that tells the worker which action ends it: [ActionRebuild] or [ActionRebuildFromSnapshot]. If the
// error fails a task, the status and the console offer that action, provided that the connector is capable of it. The error keeps
// its message and its kind. WithRemedy returns err itself if that is nil, or if the action is empty.
func WithRemedy(err error, action Action) error {
	if err == nil || action == "" {
		return err
	}
	return &remedyError{err, action}
}

// RemedyOf returns the action that [WithRemedy] has added to an error or to one that it wraps, or "".
func RemedyOf(err error) Action {
	if e, hasRemedy := errors.AsType[*remedyError](err); hasRemedy {
		return e.action
	}
	return ""
}

type remedyError struct {
	error
	action Action
}

func (e *remedyError) Unwrap() error { return e.error }

// AsError returns any error as an *Error with its kind, and nil for nil. An error that wraps an *Error has
// its kind, a [ValueError] is of kind Data, io.EOF of kind EndOfInput, and all others of kind System.
//
// An error that only wraps io.EOF is of kind System: clients of HTTP and databases return one when a connection breaks.
func AsError(err error) *Error {
	if err == nil {
		return nil
	}

	if wrapped, ok := errors.AsType[*Error](err); ok {
		if error(wrapped) == err || wrapped.Err == err {
			return wrapped
		}
		e := *wrapped
		e.Err = err // with the text of what wraps it
		return &e
	}

	var valueErr *ValueError
	switch {
	case errors.As(err, &valueErr):
		return &Error{Kind: Data, Err: err}
	case err == io.EOF: //nolint:errorlint // see above
		return &Error{Kind: EndOfInput, Err: err}
	}
	return &Error{Kind: System, Err: err}
}

// KindOf returns the kind of an error, see [AsError]. For nil it returns System.
func KindOf(err error) Kind {
	if e := AsError(err); e != nil {
		return e.Kind
	}
	return System
}
