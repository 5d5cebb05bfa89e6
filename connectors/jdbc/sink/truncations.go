package sink

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A truncate event is in one partition, and the records of the others have no order with it. So it may remove rows
// that were written after it, or older rows may follow it. The task notices that by comparing the timestamps of
// the records. It can't notice it for partitions that other tasks have.

// maxTimelines bounds the tables that are watched.
const maxTimelines = 10_000

// timeline is what a task has written into a table.
type timeline struct {
	latest      map[connectapi.TopicPartition]time.Time // of the rows since the last truncation
	truncatedAt time.Time
	truncatedIn connectapi.TopicPartition
}

// checkTruncations is called for a batch that is committed. It warns of a truncation that was out of order.
func (t *task) checkTruncations() {
	if !t.settings.Truncates {
		return
	}
	if len(t.timelines) > maxTimelines {
		clear(t.timelines) // a truncation that is out of order right now gets no warning
	}

	for i := range t.batch.changes {
		c := &t.batch.changes[i]
		record := t.batch.recordOf(c)
		if c.err != nil || c.verb == remove || record.Time.IsZero() {
			continue
		}

		line := t.timelines[c.table.name]
		if line == nil {
			line = &timeline{latest: map[connectapi.TopicPartition]time.Time{}}
			t.timelines[c.table.name] = line
		}
		if !line.add(c.verb, record) {
			t.warnOfTruncation(c.table, record.Original.Topic)
		}
	}
}

// add notes a change, and reports whether it is in order.
func (l *timeline) add(v verb, record *connectapi.Record) (isInOrder bool) {
	at, origin := record.Time, record.Original
	tp := connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}
	if v != truncate {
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
