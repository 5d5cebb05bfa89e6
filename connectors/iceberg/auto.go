package iceberg

import (
	"hash/maphash"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// With iceberg.tables.write-mode=auto, a record changes the row with its key if the table has id columns, or if the record is
// a change event and says which row it means. Other records are appended. That may be the wrong guess, so the status warns
// of any sign that their rows change (I8).

// guessesMode reports whether the records alone decide if they are appended to the table.
func (w *writer) guessesMode() bool {
	return w.task.settings.Mode == autoMode && len(w.idColumns) == 0
}

// ignoresIDColumns reports whether the table has id columns, and records are only appended because Apache's class does that
// unless it is told otherwise.
func (w *writer) ignoresIDColumns() bool {
	return w.task.settings.appendsByDefault && len(w.idColumns) > 0
}

// withIDColumns returns an event as it applies to this table: id columns in the configuration ask for upserts.
func (w *writer) withIDColumns(e *event) *event {
	if e.operation != appendRow || w.task.settings.Mode != autoMode || len(w.idColumns) == 0 {
		return e
	}

	change := *e
	change.operation = e.keyedOperation
	return &change
}

// isPlainTombstone reports whether a record is a tombstone of which neither its key nor the configuration says that it deletes a row.
func (w *writer) isPlainTombstone(e *event) bool {
	if !e.row.IsNull() || w.task.settings.Mode != autoMode {
		return false
	}

	key := e.key.Schema()
	isFlattened := w.task.settings.shape.Unwrapped == connectapi.AllRecords && key != nil && key.Type() == connectapi.TypeStruct
	return e.key.IsNull() || len(w.idColumns) == 0 && !isFlattened && !table.IsDebeziumKey(key)
}

const chooseMode = "To keep one row for each key, set iceberg.tables.write-mode=upsert; unless the key is a struct, also name its " +
	"columns in iceberg.tables.default-id-columns. To keep all records, set iceberg.tables.write-mode=append"

// noteIgnoredTombstone warns that a tombstone deletes nothing, unless a record before it has done that.
func (w *writer) noteIgnoredTombstone(e *event) {
	switch s := w.task.status; {
	case w.hasDeleteRecords:
	case !e.key.IsNull():
		s.warnOnce(w.name, codeChangesAppended, "table %s keeps the rows that tombstones in topic %s delete, since its records are "+
			"appended. %s", w.name, e.origin.Topic, chooseMode)
	case len(w.idColumns) > 0:
		s.warnOnce(w.name, codeChangesAppended, "table %s keeps the rows that tombstones in topic %s delete, since they have no key. Set "+
			"delete.tombstone.handling.mode=rewrite in ExtractNewRecordState, or message.key.columns in the source",
			w.name, e.origin.Topic)
	}
}

// noteChange warns if a flattened event or a tombstone is the first change by key to a table with appended rows.
func (w *writer) noteChange(e *event) {
	if !w.guessesMode() || !e.envelope.IsNull() || w.source.Topic != "" || w.lastKeyOf(e.origin.Topic) != "" {
		return
	}

	hasRows := len(w.progress.Topics[e.origin.Topic]) > 0
	if w.buffer != nil {
		for tp := range w.buffer.spans {
			hasRows = hasRows || tp.Topic == e.origin.Topic
		}
	}
	if hasRows {
		w.task.status.warnOnce(w.name, codeChangesAppended, "records of topic %s change rows of table %s by their key, but earlier ones "+
			"were appended, so it may have old versions of rows. %s", e.origin.Topic, w.name, chooseMode)
	}
}

// noteAppend warns if there is a sign that an appended record changes an earlier row.
func (w *writer) noteAppend(e *event) {
	const text = "the records of topic %s are appended to table %s, but %s. An update adds a second row, and a deleted row stays. %s"

	s := w.task.status
	if e.signOfChange != "" && w.ignoresIDColumns() && !s.hasWarned(w.name, codeChangesAppended) {
		s.warnOnce(w.name, codeChangesAppended, text, e.origin.Topic, w.name, e.signOfChange, "Under Apache Iceberg's class name, id columns "+
			"don't ask for upserts. "+chooseMode)
	}
	if !w.guessesMode() || s.hasWarned(w.name, codeChangesAppended) {
		return
	}

	switch {
	case e.signOfChange != "":
		s.warnOnce(w.name, codeChangesAppended, text, e.origin.Topic, w.name, e.signOfChange, chooseMode)
	case w.lastKeyOf(e.origin.Topic) != "":
		s.warnOnce(w.name, codeChangesAppended, text, e.origin.Topic, w.name, "earlier ones have changed rows by their key", chooseMode)
	case len(w.layout.Schema.IdentifierFieldIDs) > 0:
		s.warnOnce(w.name, codeChangesAppended, text, e.origin.Topic, w.name, "the table has identifier fields", chooseMode)
	case !e.key.IsNull() && w.task.recentKeys.isRepeated(w.name, e):
		// It does not last, since keys also repeat among records that are no changes, such as the clicks of a user.
		s.showOnce(w.name, codeRepeatedKey, text, e.origin.Topic, w.name, "a key has come twice", chooseMode)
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
func (r *recentKeys) isRepeated(name string, e *event) bool {
	if r.slots == nil {
		r.seed, r.slots = maphash.MakeSeed(), make([]recentKey, recentKeySlots)
	}

	hash := maphash.Comparable(r.seed, [2]string{name, e.origin.Topic}) ^ maphash.Bytes(r.seed, e.key.Encoded())
	slot := &r.slots[hash%recentKeySlots]
	isRepeated := slot.hash == hash && slot.offset != e.origin.Offset
	*slot = recentKey{hash, e.origin.Offset}
	return isRepeated
}
