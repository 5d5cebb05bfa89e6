package iceberg

import (
	"errors"
	"slices"

	"github.com/penstockio/penstock/connectors/iceberg/internal/journal"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// After partitions were added to a topic, a key has its older changes in one partition and its newer ones in another. The
// same holds for two topics, as after a source has got another prefix.
// The times of the records then decide which change counts (I7). Within one partition only the offsets do.

// Why it can be unknown whether a table has the right rows:
const (
	doubtSameTime = "a row was changed in two partitions or topics, by records with the same time"
	doubtPartial  = "a change that left out a value was applied before an older one from another partition, which may have had that value"
	doubtRemoved  = "records were compared with only some of the later ones from other partitions, since the keys of commits " +
		"are kept for iceberg.upkeep.orphan-age-ms. That matters only if partitions were added to the topic"
)

// hasTime reports whether the record of an entry has a time. Those in Kafka's oldest format have none.
func (e *entry) hasTime() bool {
	return e.time > 0
}

// change returns an entry as the journal has it, but without its key.
func (e *entry) change() journal.Change {
	return journal.Change{From: e.span.partition, Time: e.time, IsPartial: e.wasPartial}
}

// isOvertaken reports whether an entry must give way to another change of its key, which was read before it.
func (b *buffer) isOvertaken(e *entry, other journal.Change) bool {
	if other.From == e.span.partition || !e.hasTime() || other.Time < e.time {
		return false
	}

	if other.Time == e.time {
		b.doubt = doubtSameTime
		return false
	}
	if other.IsPartial {
		b.doubt = doubtPartial
	}
	return true
}

// describe returns the buffer as the journal has it. It has no sources if there is nothing to note.
func (b *buffer) describe() (described journal.Commit) {
	if len(b.byKey) == 0 {
		return described
	}

	described.Key = b.key.Layout.IDs()
	for tp, s := range b.spans {
		if s.latest > 0 {
			source := journal.Source{Topic: tp.Topic, Partition: tp.Partition, Earliest: s.earliest, Latest: s.latest}
			described.Sources = append(described.Sources, source)
		}
	}
	return described
}

// changes yields the changes of the buffer for the journal.
func (b *buffer) changes(yield func(journal.Change) bool) {
	var key []byte
	for i := range b.entries {
		e := &b.entries[i]
		if e.key == "" || !e.hasTime() {
			continue
		}

		change := e.change()
		key = append(key[:0], e.key...)
		if change.Key = key; !yield(change) {
			return
		}
	}
}

// dropOvertaken drops the changes from the buffer whose keys have got newer ones in the commits of a journal.
func (c *commit) dropOvertaken(t *tables.Table, head journal.Link) error {
	b, overtaken := c.buffer, map[string]bool{}
	err := journal.Read(t, head, c.compared, b.describe(), func(other journal.Change) {
		if i, isThere := b.byKey[string(other.Key)]; isThere && b.isOvertaken(&b.entries[i], other) {
			overtaken[b.entries[i].key] = true
		}
	})
	if errors.Is(err, journal.ErrRemoved) {
		b.doubt = doubtRemoved
	} else if err != nil {
		return err
	}

	if len(overtaken) > 0 {
		b.entries = slices.DeleteFunc(b.entries, func(e entry) bool { return overtaken[e.key] })
		b.indexKeys()
	}
	c.compared = head
	return nil
}

// writeJournal adds the keys of the buffer to a journal, and returns its new head.
func (c *commit) writeJournal(t *tables.Table, head journal.Link) (journal.Link, error) {
	described := c.buffer.describe()
	if len(described.Sources) == 0 {
		return head, nil
	}
	return journal.Write(t, head, described, c.buffer.changes)
}
