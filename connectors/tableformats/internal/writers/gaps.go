package writers

import (
	"context"
	"fmt"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/buffers"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// A table's offsets end after the last record that has changed it. If the connector resumes at a later offset, the
// table has lost records, or those between were left out on purpose. A task only warns if it can rule out the second.
// The worker leaves records out as the configuration allows. If the sink itself leaves one out, it notes that in the
// table.

// gapsProperty returns the name of the property that says that the sink has left out records for the table.
func (w *Writer) gapsProperty() string {
	return progress.PropertyName("gaps", w.Settings.Connector, w.Branch)
}

// LeaveOut is called for a record that asks nothing of any table, such as a tombstone where rows are appended.
func (t *Set) LeaveOut(ctx context.Context, topic string, e *rowops.Event) error {
	if !t.watchesGaps {
		return nil
	}

	names, _ := t.Settings.Router.TablesOf(topic) // a topic without tables leaves no gap
	for _, name := range names {
		if err := t.writerOf(name).noteGap(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// noteGap notes in the table that a record is left out. It does so once, and before the record's offset is reported.
func (w *Writer) noteGap(ctx context.Context, e *rowops.Event) error {
	isMissing := w.progress != nil && w.uuid == uuid.Nil()
	if !w.set.watchesGaps || w.hasGaps || isMissing {
		return nil
	}
	if w.progress != nil && w.progress.Covers(e.Origin.TopicPartition(), e.Origin.Offset, e.Origin.History) {
		return nil
	}

	t, err := w.load(ctx)
	if err != nil || t == nil || w.hasGaps {
		return err
	}

	err = t.Alter(ctx, nil, map[string]string{w.gapsProperty(): "true"})
	w.hasGaps = err == nil
	return err
}

// checkGap warns if the connector has gone on at a later offset than the one at which the table ends.
func (w *Writer) checkGap(tp connectapi.TopicPartition, stored progress.Position, span *buffers.Span) {
	t := w.set
	if !t.watchesGaps || w.hasGaps || t.receipts.HasLost[w.Name] { // LostRecords has warned of the same gap
		return
	}

	// A single offset may be a tombstone that an earlier version has left out without a note.
	p := t.partitions[tp]
	if p != nil && p.Start > stored.Next+1 && stored.Next > 0 && stored.History == span.History {
		t.Conditions.Warn(w.Name, status.CodeRecordsLost,
			"table %s has nothing from the offsets %d to %d of topic %s, partition %d. They were skipped, "+
				"or the topic's retention removed them before they were read, or the table was restored from a backup. %s",
			w.Name, stored.Next, p.Start-1, tp.Topic, tp.Partition, t.Settings.HowToFillAgain(w.Name))
	}
}

// checkEmpty warns if the first commit to a table that somebody else has created begins in the middle of its topic.
func (w *Writer) checkEmpty(table *tables.Table, tp connectapi.TopicPartition) {
	t := w.set
	p := t.partitions[tp]
	if table.Head() == nil && !w.hasCreated && t.watchesGaps && !t.receipts.HasLost[w.Name] && p != nil && p.Start > 0 {
		t.Conditions.LacksEarlierRows(w.Name, tp.Topic, fmt.Sprintf("it was empty at offset %d of topic %s", p.Start, tp.Topic))
	}
}
