package sink

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// A truncate event is in one partition, and the records of the others have no order with it. So it may remove rows
// that were written after it, or older rows may follow it. The task notices that by comparing the timestamps of
// the records. It can't notice it for partitions that other tasks have.

// timeline is what a task has written into a table.
type timeline struct {
	latest      map[connectapi.TopicPartition]time.Time // of the rows since the last truncation
	truncatedAt time.Time
	truncatedIn connectapi.TopicPartition
}

// CheckTruncations is called for a batch that is committed. It warns of a truncation that was out of order.
func (w *watcher) CheckTruncations(b *batches.Batch) {
	if len(w.timelines) > maxWatchedTables {
		clear(w.timelines) // a truncation that is out of order right now gets no warning
	}

	for i := range b.Changes {
		c := &b.Changes[i]
		record := b.RecordOf(c)
		if c.Err != nil || c.Verb == statements.Remove || record.Time.IsZero() {
			continue
		}

		line := w.timelines[c.Table.Name]
		if line == nil {
			line = &timeline{latest: map[connectapi.TopicPartition]time.Time{}}
			w.timelines[c.Table.Name] = line
		}
		if !line.add(c.Verb, record) {
			condition := c.Table.DataLoss(table.CodeOutOfOrder, "",
				"table %s was truncated out of order with the records of another partition, so it lacks rows or has old ones. "+
					"Empty it, and resync it. A topic with one partition keeps the order", c.Table.Name)
			condition.Subject.Topic = record.Original.Topic
			w.status.Set(condition)
		}
	}
}

// add notes a change, and reports whether it is in order.
func (l *timeline) add(v statements.Verb, record *connectapi.Record) (isInOrder bool) {
	at, tp := record.Time, record.Original.TopicPartition()
	if v != statements.Truncate {
		l.latest[tp] = at
		return tp == l.truncatedIn || !at.Before(l.truncatedAt)
	}

	isInOrder = true
	for other, latest := range l.latest {
		isInOrder = isInOrder && (other == tp || !latest.After(at))
	}
	clear(l.latest)
	l.truncatedAt, l.truncatedIn = at, tp
	return isInOrder
}
