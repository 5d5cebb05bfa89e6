package sink

import (
	"context"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A mirror usually skips what it can't write, since a load brings all rows again. A topic may have lost its older
// messages by then. So a mirror whose definition has IsOnlyCopy treats its changes as a history does: it takes them
// while it waits for a load, and waits at a change that it can't write. If the load turns out to be partial, the table
// keeps its rows and goes on.

// beginPartial handles the start of a load that lacks rows. Only a table that has nothing to lose takes it.
func (ld *loader) beginPartial(ctx context.Context, r *streamformat.Record) error {
	if err := ld.writer.flushRows(ctx); err != nil {
		return err
	}
	if err := ld.table.checkExistence(ctx); err != nil {
		return err
	}

	t, s := ld.table, &ld.table.state
	switch {
	case t.exists && (s.Live == nil || s.Live.Epoch != r.Definition.Epoch):
		return &replica.BlockedError{Err: fmt.Errorf("it is not replaced, since it may have the only copy of some rows: %s. "+
			"Rename or drop the table, and a new one gets the rows that are left", r.Partial)}
	case !t.exists || !s.HasLoaded:
		t.warnOfMissing(fmt.Sprintf("table %s can't get all rows: %s", t.name, r.Partial))
		return ld.beginBlocks(ctx, r)
	case s.Phase() != follow.Streaming:
		t.warnOfMissing(fmt.Sprintf("table %s keeps its rows, and may lack changes. Its resync (%s) is not possible: %s",
			t.name, s.Cause, r.Partial))
	}

	s.KeepRows(r)
	return t.useShape()
}

// checkAdoptionFrom returns an error if the load of a topic would replace rows that somebody else has written. Even a topic that
// begins at its first offset may lack them, since it may be younger than the table.
func (t *storedTable) checkAdoptionFrom(ctx context.Context, d *tablestream.Definition) error {
	if !d.IsOnlyCopy || !t.exists || t.state.Live != nil {
		return nil
	}
	if adopter := t.target.Adopter; adopter != nil {
		if survey, err := adopter.Survey(ctx, t.name); err != nil || !survey.HasRows {
			return err
		}
	}
	return &replica.BlockedError{Err: errors.New("it is not replaced, since it may have rows that are older than its topic. " +
		"Rename or drop the table, and a new one gets the rows of the topic")}
}

func (t *storedTable) warnOfMissing(message string) {
	t.task.Status.Set(connectapi.Condition{
		Code:     streamspec.CodeChangesMissing,
		Subject:  t.subject(),
		Severity: connectapi.SeverityDataLoss,
		Message:  message,
	})
}
