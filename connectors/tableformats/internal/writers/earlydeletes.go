package writers

import (
	"context"
	"slices"
	"time"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
)

// A tombstone does not say which columns a table has, so it can't create one. But it can't be left out either: the row that
// it deletes may still come from another partition (I7). So it waits for its table, for one commit interval at most.

// maxEarlyDeletes is how many deletes of a task may wait for their tables.
const maxEarlyDeletes = 100_000

// earlyDelete is a delete whose table did not exist when it came.
type earlyDelete struct {
	rowops.Event
	since time.Time
}

// keepEarlyDelete lets a delete wait for its table.
func (w *Writer) keepEarlyDelete(e *rowops.Event) {
	if w.set.earlyDeletes >= maxEarlyDeletes {
		w.giveUpEarlyDeletes()
	}

	kept := earlyDelete{*e, time.Now()}
	kept.Key, kept.Row, kept.Envelope = e.Key.Clone(), e.Row.Clone(), e.Envelope.Clone()
	w.setEarlyDeletes(append(w.earlyDeletes, kept))
}

func (w *Writer) setEarlyDeletes(deletes []earlyDelete) {
	w.set.earlyDeletes += len(deletes) - len(w.earlyDeletes)
	w.earlyDeletes = deletes

	switch {
	case len(deletes) == 0 && w.earlyHold != nil:
		w.earlyHold.Release()
		w.earlyHold = nil
	case len(deletes) > 0:
		if w.earlyHold == nil {
			w.earlyHold = w.set.NewHold(w.Name)
			for _, d := range deletes {
				w.earlyHold.Add(d.Origin)
			}
		}
		w.earlyHold.Add(deletes[len(deletes)-1].Origin)
	}
}

// writeEarlyDeletes puts the deletes into the buffer, now that the table exists.
func (w *Writer) writeEarlyDeletes(ctx context.Context) error {
	deletes := w.earlyDeletes
	w.setEarlyDeletes(nil)

	for i := range deletes {
		// A key that does not fit the table deletes none of its rows.
		if err := w.write(ctx, &deletes[i].Event); err != nil && !toolkit.IsRejection(err) {
			w.setEarlyDeletes(deletes[i:])
			return err
		}
	}
	return nil
}

// settleEarlyDeletes writes the deletes if another task has created the table. Otherwise it gives them up when they are due.
func (w *Writer) settleEarlyDeletes(ctx context.Context, isDue func(since time.Time) bool) error {
	if len(w.earlyDeletes) == 0 {
		return nil
	}
	if _, err := w.load(ctx); err != nil {
		return err
	}

	if w.uuid != uuid.Nil() {
		return w.writeEarlyDeletes(ctx)
	}
	if isDue(w.earlyDeletes[0].since) {
		w.giveUpEarlyDeletes()
	}
	return nil
}

func (w *Writer) giveUpEarlyDeletes() {
	w.set.Conditions.Warn(w.Name, toolkit.CodeDeletesLost,
		"deletes for table %s were left out, since it does not exist yet. That matters only if partitions "+
			"were added to the topic, and the deleted rows still come from another one. In that case: %s", w.Name, settings.StartAgain)
	w.setEarlyDeletes(nil)
}

// forgetEarlyDeletes drops the deletes of a partition that the task has lost.
func (w *Writer) forgetEarlyDeletes(tp connectapi.TopicPartition) {
	w.setEarlyDeletes(slices.DeleteFunc(w.earlyDeletes, func(d earlyDelete) bool { return d.Origin.TopicPartition() == tp }))
}
