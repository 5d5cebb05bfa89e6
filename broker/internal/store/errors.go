package store

import (
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// ErrNoQueue means that there is no such queue, or that it is being dropped.
var ErrNoQueue = errors.New("there is no such queue")

// ErrQueueClosed refuses new records for a queue that is closed for writing.
var ErrQueueClosed = errors.New("the queue is closed for writing")

// ErrStorage matches every *StorageError with errors.Is.
var ErrStorage = errors.New("the broker's storage has a problem")

// ErrClosed is returned by appends and by Wait after Close.
var ErrClosed = errors.New("the store is closed")

// ErrTooLarge refuses appends of more than a quarter of a log segment at once.
var ErrTooLarge = commitlog.ErrTooLarge

// Reason is the kind of a storage problem.
type Reason string

// The reasons of a StorageError.
const (
	NoSpace      Reason = "no space"      // writing goes on by itself when there is some
	NoPermission Reason = "no permission" // or a read-only file system; writing goes on by itself when that has changed
	Failed       Reason = "failed"        // a write, an fsync or the index failed; the error says how to go on
	Damaged      Reason = "damaged"       // bytes are not what was written; only what needs them is refused
	Truncated    Reason = "cut short"     // a log had lost synced bytes at the start; only Health says so, writes go on
)

// Reasons lists all of them.
var Reasons = []Reason{NoSpace, NoPermission, Failed, Damaged, Truncated}

// reasonOf returns what a file system's error means.
func reasonOf(err error) Reason {
	switch {
	case disk.IsNoSpace(err):
		return NoSpace
	case disk.IsDenied(err):
		return NoPermission
	}
	return Failed
}

// StorageError is returned by appends that storage refuses, and by Health.
type StorageError struct {
	Reason Reason
	Err    error
}

func (e *StorageError) Error() string { return fmt.Sprintf("storage (%s): %v", e.Reason, e.Err) }

// Is makes every StorageError an ErrStorage.
func (e *StorageError) Is(target error) bool { return target == ErrStorage }

// Unwrap returns the cause.
func (e *StorageError) Unwrap() error { return e.Err }

// fromLog turns an error of the log into one of the store.
func fromLog(err error) error {
	var space *commitlog.SpaceError
	var failed *commitlog.FailedError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &space):
		return &StorageError{reasonOf(space.Err), err}
	case errors.As(err, &failed):
		return &StorageError{Failed, err}
	case errors.Is(err, commitlog.ErrClosed):
		return ErrClosed
	}
	return err
}

// OffsetError means that an offset is below a queue's log start or above its end.
type OffsetError struct {
	Queue         queue.ID
	Offset        int64
	LogStart, End int64
}

func (e *OffsetError) Error() string {
	return fmt.Sprintf("offset %d of queue %d is out of range: the queue begins at %d and ends before %d",
		e.Offset, e.Queue, e.LogStart, e.End)
}
