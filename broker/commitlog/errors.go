package commitlog

import (
	"errors"
	"fmt"
)

// CorruptError is returned when bytes of the log are not what was written. At the start it means that the log
// is refused; later it concerns only the read that returned it.
type CorruptError struct {
	File     string
	Position int64 // in the log
	Reason   string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("log position %d in %s is damaged: %s", e.Position, e.File, e.Reason)
}

// UnsupportedError is returned when a newer version has written something that this one must not skip.
type UnsupportedError struct {
	File     string
	Position int64
	What     string
}

func (e *UnsupportedError) Error() string {
	return fmt.Sprintf("log position %d in %s holds %s, which this version does not know: "+
		"use the version that wrote it, or a newer one", e.Position, e.File, e.What)
}

// SpaceError is returned while the log can't grow, because disk space or permission is missing. Later appends try
// again.
type SpaceError struct{ Err error }

func (e *SpaceError) Error() string { return "making room for the log: " + e.Err.Error() }

// Unwrap returns the file system's error.
func (e *SpaceError) Unwrap() error { return e.Err }

// FailedError is returned by every append after a write or an fdatasync has failed, until the log is opened again.
type FailedError struct{ Err error }

func (e *FailedError) Error() string {
	return "writing to the log is fenced until a restart: " + e.Err.Error()
}

// Unwrap returns the file system's error.
func (e *FailedError) Unwrap() error { return e.Err }

var (
	// ErrGone means that the segment was removed. Its content was relocated or is no longer kept.
	ErrGone = errors.New("the log segment was removed")

	// ErrEvicted means that the record batches of a segment are no longer on this disk. See Evict.
	ErrEvicted = errors.New("the log segment was evicted to tiered storage")

	// ErrClosed is returned by appends after Close.
	ErrClosed = errors.New("the log is closed")

	// ErrTooLarge is returned for an append group of more than a quarter of a segment.
	ErrTooLarge = errors.New("the group is larger than a quarter of a log segment")
)
