package buffers

import (
	"errors"
	"slices"

	"github.com/penstockio/penstock/connectors/tableformats/internal/journal"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// After partitions were added to a topic, a key has its older changes in one partition and its newer ones in another. The
// same holds for two topics, as after a source has got another prefix.
// The times of the records then decide which change counts. Within one partition only the offsets do.

// Why it can be unknown whether a table has the right rows:
const (
	doubtSameTime = "a row was changed in two partitions or topics, by records with the same time"
	doubtPartial  = "a change that left out a value was applied before an older one from another partition, " +
		"which may have had that value"
	doubtRemoved = "records were compared with only some of the later ones from other partitions, since the keys of commits " +
		"are kept for iceberg.upkeep.orphan-age-ms. That matters only if partitions were added to the topic"
)

// hasTime reports whether the record of an entry has a time. Those in Kafka's oldest format have none.
func (e *Entry) hasTime() bool {
	return e.time > 0
}

// change returns an entry as the journal has it, but without its key.
func (e *Entry) change() journal.Change {
	return journal.Change{From: e.span.partition, Time: e.time, IsPartial: e.wasPartial}
}

// isOvertaken reports whether an entry must give way to another change of its key, which was read before it.
func (b *Buffer) isOvertaken(e *Entry, other journal.Change) bool {
	if other.From == e.span.partition || !e.hasTime() || other.Time < e.time {
		return false
	}

	if other.Time == e.time {
		b.Doubt = doubtSameTime
		return false
	}
	if other.IsPartial {
		b.Doubt = doubtPartial
	}
	return true
}

// describe returns the buffer as the journal has it. It has no sources if there is nothing to note.
func (b *Buffer) describe() (described journal.Commit) {
	if len(b.ByKey) == 0 {
		return described
	}

	described.Key = b.Key.Layout.IDs()
	for tp, s := range b.Spans {
		if s.latest > 0 {
			source := journal.Source{Topic: tp.Topic, Partition: tp.Partition, Earliest: s.earliest, Latest: s.latest}
			described.Sources = append(described.Sources, source)
		}
	}
	return described
}

// changes yields the changes of the buffer for the journal.
func (b *Buffer) changes(yield func(journal.Change) bool) {
	var key []byte
	for i := range b.Entries {
		e := &b.Entries[i]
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

// DropOvertaken drops the changes from the buffer whose keys have got newer ones in the commits of a journal. It ends at
// the head that an earlier call has compared.
func (b *Buffer) DropOvertaken(t *tables.Table, head, compared journal.Link) error {
	overtaken := map[string]bool{}
	err := journal.Read(t, head, compared, b.describe(), func(other journal.Change) {
		if i, isThere := b.ByKey[string(other.Key)]; isThere && b.isOvertaken(&b.Entries[i], other) {
			overtaken[b.Entries[i].key] = true
		}
	})
	if errors.Is(err, journal.ErrRemoved) {
		b.Doubt = doubtRemoved
	} else if err != nil {
		return err
	}

	if len(overtaken) > 0 {
		b.Entries = slices.DeleteFunc(b.Entries, func(e Entry) bool { return overtaken[e.key] })
		b.indexKeys()
	}
	return nil
}

// WriteJournal adds the keys of the buffer to a journal, and returns its new head.
func (b *Buffer) WriteJournal(t *tables.Table, head journal.Link) (journal.Link, error) {
	described := b.describe()
	if len(described.Sources) == 0 {
		return head, nil
	}
	return journal.Write(t, head, described, b.changes)
}
