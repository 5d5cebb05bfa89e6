// Package outage words what a task waits for while its server is away. A plugin uses it for a task that retries by itself, and
// the worker for a task that it can't open, so that both read alike.
package outage

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"time"
)

// step is what pauses are rounded up to. A worker reports a new text of the same wait only that often, so a shorter pause
// would be outdated while users see it.
const step = 10 * time.Second

// Describe returns what a task waits for if it makes its next attempt after a pause. It follows the words "waits for".
func Describe(err error, pause time.Duration) string {
	within := max(pause+step-1, step).Truncate(step)
	return fmt.Sprintf("the next attempt (within %s): %v", within, WithoutURL(err))
}

// WithoutURL returns an error that wraps err, and names the server in the place of a failed HTTP request. The request's path is
// escaped, and says nothing about an outage. If err has no such request, it is returned as it is.
func WithoutURL(err error) error {
	request, isOfRequest := errors.AsType[*url.Error](err)
	if !isOfRequest {
		return err
	}
	address, parseErr := url.Parse(request.URL)
	if parseErr != nil || address.Host == "" {
		return err
	}

	short := fmt.Sprintf("the server %s is not available: %v", address.Host, causeOf(request))
	return &rewordedError{strings.ReplaceAll(err.Error(), request.Error(), short), err}
}

// causeOf returns why a request has failed, without repeating the address of its server. It keeps that of a proxy.
func causeOf(request *url.Error) error {
	operation, isOfNetwork := errors.AsType[*net.OpError](request.Err)
	if !isOfNetwork || operation.Op == "proxyconnect" {
		return request.Err
	}
	if call, isOfSystem := errors.AsType[*os.SyscallError](operation.Err); isOfSystem {
		return call.Err
	}
	return operation.Err
}

type rewordedError struct {
	text  string
	cause error
}

func (e *rewordedError) Error() string { return e.text }

func (e *rewordedError) Unwrap() error { return e.cause }
