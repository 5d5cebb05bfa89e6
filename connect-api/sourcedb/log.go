package sourcedb

import (
	"context"
	"errors"
	"time"
)

// Placer is a cdc.Database that can send table streams. Its streams must be [EndFinder]s, and its snapshots cdc.TableDefiners.
type Placer interface {
	// Place returns the task's position, which is between two transactions.
	Place() Place
}

// Place is a position in a log. That of a transaction is at or after the task's position before it, and before that after it.
type Place struct {
	// Log names the log, such as by its server. Places with different names can't be compared. It is empty while the task has
	// no position.
	Log string `json:"log,omitempty"`

	File   uint32 `json:"file,omitempty"`   // 0 if the log is not divided
	Offset uint64 `json:"offset,omitempty"` // below 2^63
}

// Covers reports whether p is in the same log as another place, and not before it.
func (p Place) Covers(other Place) bool {
	return p.Log == other.Log && (p.File > other.File || p.File == other.File && p.Offset >= other.Offset)
}

// EndFinder is a cdc.Stream that can tell when it has caught up.
type EndFinder interface {
	// FindEnd asks the database where its log ends now. isReached reports whether the cdc.Replicator has been told of all
	// changes and all definitions up to there. It is called between transactions.
	FindEnd() (isReached func() (bool, error), err error)
}

// WriteFinder is a cdc.Database that can see the transactions which have not committed yet. A cutover would lose their changes.
type WriteFinder interface {
	// WhyWritesAreUnseen returns "" if the database shows such transactions to the user, and otherwise the cause with its remedy.
	WhyWritesAreUnseen() (string, error)

	// FindOpenWrites returns the tables that such transactions have written, captured or not. If the database does not name the
	// tables, other describes a transaction that may have written a captured one.
	FindOpenWrites(ctx context.Context) (tables []TableID, other string, _ error)
}

// Failure is a kind of error.
type Failure int

// These are the kinds of errors. For all but Fatal, the driver connects again with exponential backoff.
const (
	Fatal     Failure = iota // the task fails, or only the snapshot that a signal has asked for
	Transient                // retried up to Options.MaxRetries times in a row
	Unclear                  // retried once, since the checks of a new connection may find the cause
	Outdated                 // always retried, such as when a table was altered during a snapshot
)

// WaitError postpones a step that can't be done now. The driver keeps streaming, and retries it after the pause.
type WaitError struct {
	Reason string // for the task's status; may be empty
	Pause  time.Duration
}

func (e *WaitError) Error() string {
	return e.Reason
}

// Is reports whether the target is [ErrBusy].
func (e *WaitError) Is(target error) bool {
	return target == ErrBusy
}

// ErrBusy matches each [WaitError].
var ErrBusy = errors.New("the read would have to wait for a lock or a transaction")
