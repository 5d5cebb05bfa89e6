package host

import (
	"fmt"
	"strings"
	"time"
)

// StartReason is why a plugin did not start.
type StartReason uint8

const (
	NotExecutable StartReason = iota // the file is missing, is no program, or may not be executed
	ExitedAtOnce                     // the process ended before its server answered
	PrintedFirst                     // it printed something else than the handshake
	WrongVersion                     // it speaks another version of the protocol
	NoHandshake                      // it neither printed anything nor ended in time
	NotReachable                     // after the handshake, its server could not be reached
	NotSupported                     // it does not use gRPC on a unix socket
)

// StartError is returned for a plugin that did not start.
type StartError struct {
	Path   string
	Reason StartReason
	Err    error
	Stderr string // the last lines that the process wrote to stderr

	Status        string        // of ExitedAtOnce: how the process ended
	Printed       string        // of PrintedFirst and NotSupported: the first line on stdout
	HostVersion   int           // of WrongVersion
	PluginVersion string        // of WrongVersion
	Timeout       time.Duration // of NoHandshake, and of NotReachable if the time has run out
}

func (e *StartError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "starting plugin %s: ", e.Path)

	switch e.Reason {
	case NotExecutable:
		fmt.Fprintf(&b, "it cannot be run: %v", e.Err)
	case ExitedAtOnce:
		fmt.Fprintf(&b, "it ended before its server responded (%s)", e.Status)
	case PrintedFirst:
		fmt.Fprintf(&b, "it printed %q on stdout before the handshake; a plugin must keep stdout to the handshake", e.Printed)
	case WrongVersion:
		fmt.Fprintf(&b, "it speaks version %s of the plugin protocol, this worker version %d: rebuild the plugin against this "+
			"worker's connect-api, or install the version of the plugin made for it", e.PluginVersion, e.HostVersion)
	case NoHandshake:
		fmt.Fprintf(&b, "no handshake within %v", e.Timeout)
	case NotReachable:
		fmt.Fprintf(&b, "its server does not respond: %v", e.Err)
	case NotSupported:
		fmt.Fprintf(&b, "it is a plugin, but not one of gRPC: it said %q", e.Printed)
	}

	if e.Stderr != "" {
		fmt.Fprintf(&b, "; its last lines on stderr:\n%s", e.Stderr)
	}
	return b.String()
}

func (e *StartError) Unwrap() error {
	return e.Err
}

// ExitError is returned when the plugin's process has ended while it was needed.
type ExitError struct {
	Path   string
	Status string // such as "exit status 2" or "signal: killed"
	Stderr string // the last lines that the process wrote to stderr

	KilledFor error // the reason given to [Process.KillFor]; may be nil
}

func (e *ExitError) Error() string {
	text := fmt.Sprintf("plugin process %s ended: %s", e.Path, e.Status)
	if e.Stderr != "" {
		text += "; its last lines on stderr:\n" + e.Stderr
	}
	return text
}

// TooLargeError is returned for a batch that is too large for a message. Usually it consists of a single record.
type TooLargeError struct {
	Size  int // bytes
	Limit int // bytes
}

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("a batch of %d bytes is above the limit of %d bytes a message between worker and plugin: "+
		"raise the limit, or make records smaller", e.Size, e.Limit)
}
