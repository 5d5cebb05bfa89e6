package writers

import (
	"hash/maphash"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
)

// With iceberg.tables.write-mode=auto, a record changes the row with its key if the table has id columns, or if the record is
// a change event and says which row it means. Other records are appended. That may be the wrong guess, so the status warns
// of any sign that their rows change (I8).

// guessesMode reports whether the records alone decide if they are appended to the table.
func (w *Writer) guessesMode() bool {
	return w.Settings.Mode == rowops.AutoMode && len(w.IDColumns) == 0
}

// ignoresIDColumns reports whether the table has id columns, and records are only appended because Apache's class does that
// unless it is told otherwise.
func (w *Writer) ignoresIDColumns() bool {
	return w.Settings.AppendsByDefault && len(w.IDColumns) > 0
}

// withIDColumns returns an event as it applies to this table: id columns in the configuration ask for upserts.
func (w *Writer) withIDColumns(e *rowops.Event) *rowops.Event {
	if e.Operation != rowops.AppendRow || w.Settings.Mode != rowops.AutoMode || len(w.IDColumns) == 0 {
		return e
	}

	change := *e
	change.Operation = e.KeyedOperation
	return &change
}

// isPlainTombstone reports whether a record is a tombstone of which neither its key nor the configuration says that it deletes a row.
func (w *Writer) isPlainTombstone(e *rowops.Event) bool {
	if !e.Row.IsNull() || w.Settings.Mode != rowops.AutoMode {
		return false
	}

	key := e.Key.Schema()
	isFlattened := w.Settings.Shape.Unwrapped == connectapi.AllRecords && key != nil && key.Type() == connectapi.TypeStruct
	return e.Key.IsNull() || len(w.IDColumns) == 0 && !isFlattened && !table.IsDebeziumKey(key)
}

const chooseMode = "To keep one row for each key, set iceberg.tables.write-mode=upsert; unless the key is a struct, also " +
	"name its columns in iceberg.tables.default-id-columns. To keep all records, set iceberg.tables.write-mode=append"

// noteIgnoredTombstone warns that a tombstone deletes nothing, unless a record before it has done that.
func (w *Writer) noteIgnoredTombstone(e *rowops.Event) {
	switch s := w.set.Conditions; {
	case w.hasDeleteRecords:
	case !e.Key.IsNull():
		s.WarnOnce(w.Name, status.CodeChangesAppended,
			"table %s keeps the rows that tombstones in topic %s delete, since its records are appended. %s",
			w.Name, e.Origin.Topic, chooseMode)
	case len(w.IDColumns) > 0:
		s.WarnOnce(w.Name, status.CodeChangesAppended,
			"table %s keeps the rows that tombstones in topic %s delete, since they have no key. Set "+
				"delete.tombstone.handling.mode=rewrite in ExtractNewRecordState, or message.key.columns in the source",
			w.Name, e.Origin.Topic)
	}
}

// noteChange warns if a flattened event or a tombstone is the first change by key to a table with appended rows.
func (w *Writer) noteChange(e *rowops.Event) {
	if !w.guessesMode() || !e.Envelope.IsNull() || w.Source.Topic != "" || w.lastKeyOf(e.Origin.Topic) != "" {
		return
	}

	isOfTopic := func(tp connectapi.TopicPartition) bool { return tp.Topic == e.Origin.Topic }
	if len(w.progress.Topics[e.Origin.Topic]) > 0 || w.Buffer.HasPartition(isOfTopic) {
		w.set.Conditions.WarnOnce(w.Name, status.CodeChangesAppended,
			"records of topic %s change rows of table %s by their key, but earlier ones were appended, so it may have old "+
				"versions of rows. %s", e.Origin.Topic, w.Name, chooseMode)
	}
}

// noteAppend warns if there is a sign that an appended record changes an earlier row.
func (w *Writer) noteAppend(e *rowops.Event) {
	const text = "the records of topic %s are appended to table %s, but %s. An update adds a second row, " +
		"and a deleted row stays. %s"

	s := w.set.Conditions
	if e.SignOfChange != "" && w.ignoresIDColumns() && !s.HasWarned(w.Name, status.CodeChangesAppended) {
		s.WarnOnce(w.Name, status.CodeChangesAppended, text, e.Origin.Topic, w.Name, e.SignOfChange,
			"Under Apache Iceberg's class name, id columns don't ask for upserts. "+chooseMode)
	}
	if !w.guessesMode() || s.HasWarned(w.Name, status.CodeChangesAppended) {
		return
	}

	switch {
	case e.SignOfChange != "":
		s.WarnOnce(w.Name, status.CodeChangesAppended, text, e.Origin.Topic, w.Name, e.SignOfChange, chooseMode)
	case w.lastKeyOf(e.Origin.Topic) != "":
		s.WarnOnce(w.Name, status.CodeChangesAppended, text, e.Origin.Topic, w.Name,
			"earlier ones have changed rows by their key", chooseMode)
	case len(w.Layout.Schema.IdentifierFieldIDs) > 0:
		s.WarnOnce(w.Name, status.CodeChangesAppended, text, e.Origin.Topic, w.Name, "the table has identifier fields", chooseMode)
	case !e.Key.IsNull() && w.set.recentKeys.isRepeated(w.Name, e):
		// It does not last, since keys also repeat among records that are no changes, such as the clicks of a user.
		s.ShowOnce(w.Name, status.CodeRepeatedKey, text, e.Origin.Topic, w.Name, "a key has come twice", chooseMode)
	}
}

// recentKeySlots is how many keys a task remembers at most.
const recentKeySlots = 1 << 16

// recentKeys remembers hashes of the keys of appended records. A new one may take the slot of an older one.
type recentKeys struct {
	seed  maphash.Seed
	slots []recentKey // nil until it is needed
}

type recentKey struct {
	hash   uint64
	offset int64 // a record that is read again does not repeat its own key
}

// isRepeated notes the key of a record, and reports whether another recent record for the table had it.
func (r *recentKeys) isRepeated(name string, e *rowops.Event) bool {
	if r.slots == nil {
		r.seed, r.slots = maphash.MakeSeed(), make([]recentKey, recentKeySlots)
	}

	hash := maphash.Comparable(r.seed, [2]string{name, e.Origin.Topic}) ^ maphash.Bytes(r.seed, e.Key.Encoded())
	slot := &r.slots[hash%recentKeySlots]
	isRepeated := slot.hash == hash && slot.offset != e.Origin.Offset
	*slot = recentKey{hash, e.Origin.Offset}
	return isRepeated
}
