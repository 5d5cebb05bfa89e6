package iceberg

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// A table's offsets end after the last record that has changed it. If the connector resumes at a later offset, the
// table has lost records, or those between were left out on purpose. A task only warns if it can rule out the second.
// The worker leaves records out as the configuration allows. If the sink itself leaves one out, it notes that in the
// table.

// mayLeaveOut reports whether the configuration is meant to keep records of a topic from a table that gets others of it.
// Records that errors.tolerance skips do not count, since the table does lack them.
func (s *settings) mayLeaveOut() bool {
	return s.RouteField != "" || s.shape.MayDrop || s.shape.MaySplit()
}

// gapsProperty returns the name of the property that says that the sink has left out records for the table.
func (w *writer) gapsProperty() string {
	return propertyName("gaps", w.task.settings.connector, w.branch)
}

// leaveOut is called for a record that asks nothing of any table, such as a tombstone where rows are appended.
func (t *task) leaveOut(ctx context.Context, topic string, e *event) error {
	if !t.watchesGaps {
		return nil
	}

	names, _ := t.settings.router.tablesOf(topic) // a topic without tables leaves no gap
	for _, name := range names {
		if err := t.writerOf(name).noteGap(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// noteGap notes in the table that a record is left out. It does so once, and before the record's offset is reported.
func (w *writer) noteGap(ctx context.Context, e *event) error {
	isMissing := w.progress != nil && w.uuid == uuid.Nil
	if !w.task.watchesGaps || w.hasGaps || isMissing {
		return nil
	}
	if w.progress != nil && w.progress.covers(e.partition(), e.origin.Offset, e.origin.History) {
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
func (w *writer) checkGap(tp connectapi.TopicPartition, stored position, span *span) {
	t := w.task
	if !t.watchesGaps || w.hasGaps || t.receipts.hasLost[w.name] { // lostRecords has warned of the same gap
		return
	}

	// A single offset may be a tombstone that an earlier version has left out without a note.
	p := t.partitions[tp]
	if p != nil && p.start > stored.Next+1 && stored.Next > 0 && stored.History == span.History {
		t.status.warn(w.name, codeRecordsLost, "table %s has nothing from the offsets %d to %d of topic %s, partition %d. They were skipped, "+
			"or the topic's retention removed them before they were read, or the table was restored from a backup. %s",
			w.name, stored.Next, p.start-1, tp.Topic, tp.Partition, t.settings.howToFillAgain(w.name))
	}
}

// checkEmpty warns if the first commit to a table that somebody else has created begins in the middle of its topic.
func (w *writer) checkEmpty(table *tables.Table, tp connectapi.TopicPartition) {
	t := w.task
	p := t.partitions[tp]
	if table.Head() == nil && !w.hasCreated && t.watchesGaps && !t.receipts.hasLost[w.name] && p != nil && p.start > 0 {
		t.status.lacksEarlierRows(w.name, tp.Topic, fmt.Sprintf("it was empty at offset %d of topic %s", p.start, tp.Topic))
	}
}
