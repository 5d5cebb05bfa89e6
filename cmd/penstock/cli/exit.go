package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/rest/api"
)

// exitCode is the status with which a command ends.
type exitCode int

const (
	exitOK          exitCode = 0
	exitFinding     exitCode = 1 // the command worked, and found a difference or something unhealthy
	exitUsage       exitCode = 2
	exitNotFound    exitCode = 3
	exitRefused     exitCode = 4
	exitUnreachable exitCode = 5
	exitTimedOut    exitCode = 6
	exitFailed      exitCode = 7
	exitMayHaveLost exitCode = 8 // a restore has worked, but the broker may have acknowledged more
)

// exitError is an error with the exit code that it leads to.
type exitError struct {
	code  exitCode
	cause error
}

func (e *exitError) Error() string { return e.cause.Error() }
func (e *exitError) Unwrap() error { return e.cause }

func exitErrorf(code exitCode, format string, args ...any) error {
	return &exitError{code: code, cause: fmt.Errorf(format, args...)}
}

// MayHaveLostf returns the error of a restore that has worked, but may lack the last writes.
func MayHaveLostf(format string, args ...any) error {
	return exitErrorf(exitMayHaveLost, format, args...)
}

func usageErrorf(format string, args ...any) error { return exitErrorf(exitUsage, format, args...) }

// Execute runs the command that the arguments name, prints its error, and returns the exit code. For commands of other
// packages that is 1, unless the error is one of MayHaveLostf.
func Execute(root *cobra.Command) int {
	hasStarted := false
	beforeRun(root, func() { hasStarted = true })

	command, err := root.ExecuteC()
	if err == nil {
		return int(exitOK)
	}

	root.PrintErrln("penstock: " + printable(adviseOnCommand(err).Error()))
	if !hasStarted {
		root.PrintErrf("See %s --help.\n", command.CommandPath())
		return int(exitUsage)
	}
	if exit, ok := errors.AsType[*exitError](err); ok {
		return int(exit.code)
	}
	return 1
}

// beforeRun has a command and its descendants call f after cobra has accepted their arguments and flags.
func beforeRun(command *cobra.Command, f func()) {
	if run := command.RunE; run != nil {
		command.RunE = func(command *cobra.Command, args []string) error {
			f()
			return run(command, args)
		}
	}
	for _, child := range command.Commands() {
		beforeRun(child, f)
	}
}

func exitCodeOf(err error) exitCode {
	if err == nil {
		return exitOK
	}
	if exit, ok := errors.AsType[*exitError](err); ok {
		return exit.code
	}
	if answer, ok := errors.AsType[*api.Error](err); ok {
		return exitCodeOfStatus(answer.ErrorCode)
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.GroupIDNotFound) {
		return exitNotFound
	}
	if answer, ok := errors.AsType[*kerr.Error](err); ok && !answer.Retriable {
		return exitRefused
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return exitTimedOut
	}
	if _, ok := errors.AsType[*net.OpError](err); ok {
		return exitUnreachable
	}
	return exitFailed
}

// isWorkerAway reports whether a call got no answer, or the answer that the worker is starting.
func isWorkerAway(err error) bool {
	_, hasNoAnswer := errors.AsType[*url.Error](err)
	return hasNoAnswer || exitCodeOf(err) == exitUnreachable
}

func exitCodeOfStatus(status int) exitCode {
	switch {
	case status == http.StatusNotFound:
		return exitNotFound
	case status == http.StatusBadGateway || status == http.StatusServiceUnavailable:
		return exitUnreachable
	case status == http.StatusGatewayTimeout:
		return exitTimedOut
	case status < http.StatusInternalServerError:
		return exitRefused
	}
	return exitFailed
}
