package topictables

import (
	"errors"
	"fmt"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// maxMessageBytes limits the changes of one message, which have to fit into one record.
const maxMessageBytes = 14 << 20

// converter is the memory that a table reuses from one event to the next.
type converter struct {
	values        []connectapi.Value
	before, after sourcedb.Row
	changes       [2]streamformat.Change // a delete, and an insert or an update

	keepsKey  bool // the column _key has values
	keySchema *connectapi.Schema
	appendKey table.AppendFunc

	integerKey int  // the index of the key's column if that is one integer, or else -1
	isNewRow   bool // see IsNewRow

	recall      recall
	eventPass   int  // identifies its events in seenEvents; 0: they are not known
	isRepeating bool // the last scattered event was a repeat
}

// Convert returns the changes for an event that the table has learned, without their positions. They are valid until
// the next call. It may return [ErrNeedsRecall].
func (t *Table) Convert(e *Event) ([]streamformat.Change, error) {
	p := t.projection
	before, after, err := t.rowsOf(e)
	if err != nil || before == nil && after == nil {
		return nil, err
	}

	if t.HasEvents && !p.HasKey() {
		if err := t.completeKeyless(e, before, after); err != nil {
			return nil, err
		}
	}

	hasNewKey := before != nil && after != nil && (!p.HasKey() || !p.HaveEqualKeys(before, after))
	isNew := e.op == table.Insert || hasNewKey || !p.HasKey()
	if err := t.completeRow(e, before, after, isNew); err != nil {
		return nil, err
	}

	wasThere, isThere, gone := true, after != nil, before
	if !p.HasKey() && before != nil {
		wasThere, err = p.Matches(before)
	}
	if isThere && err == nil {
		isThere, err = p.Matches(after)
	}
	switch {
	case err != nil:
		return nil, err
	case !wasThere, isThere && !hasNewKey:
		gone = nil
	case before == nil && !isNew && e.op != table.Read: // it may have matched the filter until now
		gone = after
	}

	changes, removed, added := t.changes[1:1], &t.changes[0], &t.changes[1]
	removed.Row, added.Row = removed.Row[:0], added.Row[:0]
	if gone != nil {
		if changes, removed.Op = t.changes[:1], streamformat.Delete; p.HasKey() {
			removed.Row, err = p.AppendKey(removed.Row, gone)
		} else {
			removed.Row, err = p.AppendRow(removed.Row, gone)
		}
	}
	if isThere && err == nil {
		if changes, added.Op = changes[:len(changes)+1], streamformat.Update; isNew || e.op == table.Read {
			added.Op = streamformat.Insert
		}
		added.Unavailable = p.AppendUnavailable(added.Unavailable[:0], after)
		added.Row, err = p.AppendRow(added.Row, after)
	}

	t.isNewRow = isThere && t.noteKey(after) && gone == nil && len(after.Unavailable) == 0
	if size := len(removed.Row) + len(added.Row); size > maxMessageBytes {
		t.changes = [2]streamformat.Change{}
		return nil, fmt.Errorf("its rows have %d bytes, and the limit is %d", size, maxMessageBytes)
	}
	return changes, err
}

// IsNewRow reports whether the last changes of Convert are as [streamformat.Header.HasNewRows] says.
func (t *Table) IsNewRow() bool { return t.isNewRow }

// noteKey reports whether no earlier row can have had the key of a row. Snapshots and counters give their keys in
// ascending order.
func (t *Table) noteKey(row *sourcedb.Row) (isNew bool) {
	if t.integerKey < 0 {
		return !t.IsOrdered()
	}

	in, highest := connectapi.NewReader(row.Value(t.integerKey)), t.HighestKey
	if in.Union() {
		t.HighestKey = max(highest, in.Int())
	}
	return t.HighestKey > highest
}

// useProjection is called when the rules have been applied to the table's present columns.
func (t *Table) useProjection(p *rules.Projection) {
	if t.projection, t.MayBeCopy, t.integerKey = p, false, -1; len(t.Key) != 1 {
		return
	}
	if i := t.Find(t.Key[0]); table.TypeOf(t.Columns[i].Schema.Schema).Kind.IsInteger() {
		t.integerKey = i
	}
}

// rowsOf returns the row that an event removes or replaces, as far as it is needed, and the row that it writes. Either
// may be nil.
func (t *Table) rowsOf(e *Event) (before, after *sourcedb.Row, err error) {
	if err := t.checkHiddenMembers(e); err != nil {
		return nil, nil, err
	}
	if isUsable, err := t.checkOldKey(e); !isUsable {
		return nil, nil, err
	}

	hasKey := len(t.Key) > 0
	switch {
	case e.isDocument && e.op == table.Update && e.row.IsNull():
		t.warnf(table.CodeUnavailable, documentColumn, "has skipped an update without its document. That is harmless if the "+
			"document was deleted right afterwards. Otherwise set capture.mode=change_streams_update_full, %s", snapshotAdvice)
		return nil, nil, nil
	case e.op == table.None, t.HasEvents && e.isTombstone() && (!hasKey || e.key.IsNull()):
		return nil, nil, nil
	case !hasKey && e.isTombstone():
		return nil, &t.after, t.encode(&t.after, e, noFields)
	case !hasKey && !t.HasEvents:
		return nil, &t.after, t.encode(&t.after, e, e.row)
	case !hasKey && e.before.IsNull() && (e.op == table.Delete || e.op == table.Update):
		return nil, nil, errors.New(`it has neither a key nor the old row. Give the table a "key" in its rule`)
	case e.op == table.Delete:
		return &t.before, nil, t.encodeDeleted(e)
	}

	// Debezium itself makes a delete and an insert of an update that changes the key of its messages.
	if e.op == table.Update && !e.before.IsNull() && (!hasKey || len(t.rule.Key) > 0) {
		if before, err = &t.before, t.encode(&t.before, e, e.before); err != nil {
			return nil, nil, err
		}
	}
	return before, &t.after, t.encode(&t.after, e, e.row)
}

// encodeDeleted encodes what a delete or a tombstone has of its row.
func (t *Table) encodeDeleted(e *Event) error {
	if t.HasDocuments && e.isTombstone() {
		if err := e.readDocumentKey(nil); err != nil {
			return err
		}
	}

	switch hasFields := !e.key.IsNull() && table.HasColumns(e.key.Schema()); {
	case hasFields && (e.row.IsNull() || len(t.Key) > 0 && len(t.rule.Key) == 0):
		return t.encode(&t.before, e, e.key)
	case !e.row.IsNull():
		return t.encode(&t.before, e, e.row)
	case e.key.IsNull() || len(t.Key) > 1 || t.isKey(keyColumn):
		return t.encode(&t.before, e, noFields)
	}

	// The message's key is the value of the only column in the table's key.
	column := &t.Columns[t.Find(t.Key[0])]
	text, err := table.TypeOf(e.key.Schema()).AppendText(nil, e.key)
	var value any = string(text)
	if err == nil && table.TypeOf(column.Schema.Schema).Kind.IsInteger() {
		value, err = strconv.ParseInt(string(text), 10, 64)
	}
	encoded, encodeErr := connectapi.AppendField(nil, column.Schema.Schema, value)
	if err != nil || encodeErr != nil {
		return fmt.Errorf("it is a tombstone whose key is no value of the column %s", column.Name)
	}

	row := connectapi.NewStruct("").Field(fieldOf(column), column.Schema.Schema).MustBuild() // a struct has had this field
	defer func() { delete(t.layouts, row) }()
	return t.encode(&t.before, e, connectapi.NewValue(row, encoded))
}

// CodeSnapshotRepeated is the code of the condition for a snapshot of a table that has rows already.
const CodeSnapshotRepeated = "snapshot-repeated"

// NoteLater is called with each event that is not the first of its partition.
func (t *Table) NoteLater(e *Event) {
	if e.op != table.Read || !e.origin.beginsSnapshot {
		return
	}

	effect := "keeps the rows that were deleted while Debezium did not follow its database"
	if len(t.Key) == 0 {
		effect = "has no key, so it may have its rows twice"
	}
	t.report(t.conditionf(CodeSnapshotRepeated, "", "has got another snapshot. It %s", effect))
}
