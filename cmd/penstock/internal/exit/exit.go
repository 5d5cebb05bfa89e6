package exit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/rest/api"
)

// Code is the status with which a command ends.
type Code int

const (
	OK          Code = 0
	Finding     Code = 1 // the command worked, and found a difference or something unhealthy
	Usage       Code = 2
	NotFound    Code = 3
	Refused     Code = 4
	Unreachable Code = 5
	TimedOut    Code = 6
	Failed      Code = 7
	MayHaveLost Code = 8 // a restore has worked, but the broker may have acknowledged more
)

// Error is an error with the exit code that it leads to.
type Error struct {
	Code  Code
	Cause error
}

func (e *Error) Error() string { return e.Cause.Error() }
func (e *Error) Unwrap() error { return e.Cause }

// Errorf returns an error that ends the command with a code.
func Errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Cause: fmt.Errorf(format, args...)}
}

// MayHaveLostf returns the error of a restore that has worked, but may lack the last writes.
func MayHaveLostf(format string, args ...any) error {
	return Errorf(MayHaveLost, format, args...)
}

// UsageErrorf returns an error about wrong arguments or flags.
func UsageErrorf(format string, args ...any) error { return Errorf(Usage, format, args...) }

// CodeOf returns the exit code for an error, or OK for nil.
func CodeOf(err error) Code {
	if err == nil {
		return OK
	}
	if exit, ok := errors.AsType[*Error](err); ok {
		return exit.Code
	}
	if answer, ok := errors.AsType[*api.Error](err); ok {
		return codeOfStatus(answer.ErrorCode)
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.GroupIDNotFound) {
		return NotFound
	}
	if answer, ok := errors.AsType[*kerr.Error](err); ok && !answer.Retriable {
		return Refused
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return TimedOut
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return Unreachable
	}
	return Failed
}

// IsWorkerAway reports whether a call got no answer, or the answer that the worker is starting.
func IsWorkerAway(err error) bool {
	_, hasNoAnswer := errors.AsType[*url.Error](err)
	return hasNoAnswer || CodeOf(err) == Unreachable
}

func codeOfStatus(status int) Code {
	switch {
	case status == http.StatusNotFound:
		return NotFound
	case status == http.StatusBadGateway || status == http.StatusServiceUnavailable:
		return Unreachable
	case status == http.StatusGatewayTimeout:
		return TimedOut
	case status < http.StatusInternalServerError:
		return Refused
	}
	return Failed
}
