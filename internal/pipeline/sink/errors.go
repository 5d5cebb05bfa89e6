package sink

import (
	"cmp"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
)

func holdChanges(cause error) error { return errclass.Reclassify(errclass.Held, cause) }

func keepWaiting(cause error) error {
	return errclass.Reclassify(errclass.Waiting, fmt.Errorf("it waits: %w", cause))
}

// patience is how long a table waits for another.
const patience = 30 * time.Second

// interpret returns what the error of a step means for this table now.
func (t *storedTable) interpret(err error) error {
	if topic := t.topic; topic != nil && errclass.Is(err, errclass.Pending) {
		topic.pendingFrom = cmp.Or(topic.pendingFrom, time.Now())
		if time.Since(topic.pendingFrom) < patience {
			return keepWaiting(err)
		}
	}
	return t.unlessMisfit(err)
}

// abort returns what the error of a step means within a transaction. There a table can't discard its rows and ask for a load,
// since the other tables would then commit their part of a source's transaction without it.
func abort(err error) error {
	switch {
	case errclass.Is(err, errclass.NeedsLoad|errclass.TooWide):
		return errclass.Reclassify(errclass.Aborted, err)
	case errclass.Is(err, errclass.Rejected):
		return holdChanges(err)
	}
	return err
}

// failureOf returns the error of a writer of ranges in the form in which it reaches the scheduler.
func (t *storedTable) failureOf(err error) error {
	switch err = t.unlessMisfit(err); {
	case err == nil:
		return nil
	case errclass.Is(err, errclass.Away), connectapi.IsUnreachable(err):
		return load.Fail(load.TargetAway, err)
	case errclass.Is(err, errclass.LoadEnded|errclass.Pending|errclass.Conflict):
		// These errors may be temporary. The copier tries again, and findLoad then tells from the stored state what has become
		// of the load.
		return load.Fail(load.TargetBusy, err)
	case errclass.Is(err, errclass.Blocked):
		return load.Fail(load.TargetBlocked, err)
	case errclass.Is(err, errclass.NeedsLoad):
		return load.Fail(load.TargetLost, err)
	}
	return load.Fail(load.TargetFailed, err)
}
