package topictables

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
)

// A table needs the old row of an event if it has no key, or if its rule names another key than the messages have. But
// the old row may be partial. With PostgreSQL's default replica identity it has only the primary key, and Debezium fills
// the other columns with null, their default, zero or an empty text. SQL Server and Oracle leave large values out.
//
// Such a row would delete nothing, or the wrong row. So the table pauses. The message stays in its topic whatever the user
// changes in the database, so resuming sets Table.AcceptsPartialRows, and the table goes on with a warning.

// codeOldRowPartial is the code of the condition for a table that may keep rows which were deleted or replaced.
const codeOldRowPartial = "old-row-partial"

// replicaIdentity is what PostgreSQL's updates have shown since some time. They have an old row only if it is FULL.
type replicaIdentity struct {
	IsFull bool  `json:"full,omitempty"`
	Micros int64 `json:"us,omitempty"` // 0: there has been no update
}

func (t *Table) acceptPartialRows() { t.AcceptsPartialRows = true }

// checkOldKey reports whether an event can be applied by the key that the table's rule names.
func (t *Table) checkOldKey(e *Event) (isUsable bool, _ error) {
	column := t.keyBeyondMessage(e)
	switch {
	case column == "":
		return true, nil
	case e.op == table.Update:
		t.noteIdentity(e, column)
		return true, nil
	case !t.mayHaveFilledKey(e):
		return true, nil
	case t.AcceptsPartialRows:
		t.warnf(codeOldRowPartial, column, "keeps deleted rows, since their events lack the key column %s. Set REPLICA IDENTITY "+
			`FULL, or remove "key" from the table's rule`, column)
		return false, nil
	}
	return false, obstaclef(t.acceptPartialRows, "it is a delete that seems to have only the primary key, but the rule's key has "+
		`the column %s. Remove "key" from the table's rule. Or set REPLICA IDENTITY FULL and resume the table, which then `+
		"keeps the rows of such deletes", column)
}

// keyBeyondMessage returns a column of the rule's key that is not in the key of PostgreSQL's update or delete, or "".
func (t *Table) keyBeyondMessage(e *Event) string {
	hasOldRow := e.op == table.Update || e.op == table.Delete
	if !hasOldRow || !e.isFrom(postgreSQL) || e.key.IsNull() {
		return ""
	}
	for _, column := range t.rule.Key {
		if table.HasColumns(e.key.Schema()) && !e.hasInKey(column) {
			return column
		}
	}
	return ""
}

func (e *Event) hasInKey(column string) bool {
	return slices.ContainsFunc(e.key.Schema().Fields(), func(f connectapi.Field) bool { return strings.EqualFold(f.Name, column) })
}

func (t *Table) noteIdentity(update *Event, column string) {
	known, isFull := t.Identity, !update.before.IsNull()
	if known.Micros == 0 || isFull != known.IsFull && update.Stamp.Micros >= known.Micros {
		t.Identity = replicaIdentity{isFull, update.Stamp.Micros}
	}
	if !isFull {
		t.warnf(codeOldRowPartial, column, "keeps the old row if an update changes the key column %s, since updates lack "+
			`their old values. Set REPLICA IDENTITY FULL, or remove "key" from the table's rule`, column)
	}
}

// mayHaveFilledKey reports whether a delete may have a filler in a column of the rule's key. With a schema, one value that
// is no filler shows that the row is whole. Without a schema, that value may be its column's default.
func (t *Table) mayHaveFilledKey(e *Event) bool {
	if e.before.IsNull() {
		return true
	}
	if known := t.Identity; e.isInferred && known.Micros != 0 && known.Micros <= e.Stamp.Micros {
		return !known.IsFull
	}

	var keyHasFiller, restHasFiller, restHasValue bool
	in := e.before.Reader()
	for _, f := range e.before.Schema().Fields() {
		switch v := in.Value(f.Schema); {
		case e.hasInKey(f.Name):
		case t.isKey(f.Name):
			keyHasFiller = keyHasFiller || mayBeFiller(v)
		case mayBeFiller(v):
			restHasFiller = true
		default:
			restHasValue = true
		}
	}

	if e.isInferred {
		return keyHasFiller || restHasFiller && !restHasValue
	}
	return keyHasFiller && !restHasValue
}

// mayBeFiller reports whether a value is null, the default of its schema, or the zero of its type.
func mayBeFiller(v connectapi.Value) bool {
	if v.IsNull() {
		return true
	}
	if s := v.Schema(); s.HasDefault() {
		if usual, err := connectapi.Encode(s, s.Default()); err != nil || bytes.Equal(v.Encoded(), usual.Encoded()) {
			return true
		}
	}

	typ := table.TypeOf(v.Schema())
	text, err := typ.AppendText(nil, v)
	if err != nil || typ.Kind == table.Geometry || typ.Kind == table.Struct || len(bytes.Trim(v.Encoded(), "\x00")) == 0 {
		return true
	}
	return zeroText.Match(text)
}

// zeroText matches the zeros of numbers, times, UUIDs, intervals and JSON, and that of a decimal in base64.
var zeroText = regexp.MustCompile(`^((1970-01-01[T ]?)?[-+0.:]*Z?|P[0.YMDTHS]+|\{\}|\[\]|AA==)$`)

// completeKeyless fills in the values that the rows of a table without a key lack. Targets find such a row by all of its
// values, and can't keep any. Either row may be nil.
func (t *Table) completeKeyless(e *Event, before, after *sourcedb.Row) error {
	if before != nil && after != nil && len(before.Unavailable)+len(after.Unavailable) > 0 {
		fillIn(after, before)
		if e.isFrom(sqlServer) { // Oracle leaves an old value out even if it has changed
			fillIn(before, after)
		}
	}

	if column := t.takeUnavailable(before); column != "" {
		const advice = `Give the table a "key" in its rule, or exclude the column`
		if !t.AcceptsPartialRows {
			return obstaclef(t.acceptPartialRows, "its old row lacks the column %s, and can't be found without a key. %s. "+
				"If you resume the table instead, it may keep such rows", column, advice)
		}
		t.warnf(codeOldRowPartial, column, "may keep deleted or replaced rows, whose events lack the column %s. %s", column, advice)
	}
	if column := t.takeUnavailable(after); column != "" {
		t.warnOfUnavailable(e, column)
	}
	return nil
}

// takeUnavailable makes nulls of the unavailable values in a row. It returns one of their columns that targets get, or "".
func (t *Table) takeUnavailable(row *sourcedb.Row) (column string) {
	if row == nil {
		return ""
	}
	if at := slices.IndexFunc(row.Unavailable, t.isSent); at >= 0 {
		column = t.Columns[row.Unavailable[at]].Name
	}
	row.Unavailable = row.Unavailable[:0]
	return column
}
