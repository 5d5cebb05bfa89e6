package topictables

import (
	"cmp"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
)

// Debezium leaves unchanged TOAST values out of an update, and targets keep the values that they have. That is not
// enough if the key has changed, or if a rule or a target needs whole rows. No database can be asked, but an earlier
// event has the value. So at the first such update, a table reads its topic again, and from then on it remembers its
// recent rows.

// ErrNeedsRecall means that the table has to convert the earlier events of its topic first, after [Table.Rewind].
var ErrNeedsRecall = errors.New("the event lacks values that earlier events have")

// recentBytes is the size of one of the two generations of recentRows.
const recentBytes = 32 << 20

// recentRows has the rows that the tables of a source have written last.
type recentRows struct {
	newer, older map[recentKey]*sourcedb.Row
	bytes        int // of newer
	lastPass     int
}

type recentKey struct {
	pass int
	key  string
}

func (r *recentRows) put(key recentKey, row *sourcedb.Row) {
	const overhead = 200
	if r.newer == nil || r.bytes > recentBytes {
		r.newer, r.older, r.bytes = map[recentKey]*sourcedb.Row{}, r.newer, 0
	}
	if old := r.newer[key]; old != nil {
		r.bytes -= len(old.Data)
	} else {
		r.bytes += overhead + len(key.key) + 8*len(row.Ends)
	}

	r.newer[key] = &sourcedb.Row{
		Data:        slices.Clone(row.Data),
		Ends:        slices.Clone(row.Ends),
		Unavailable: slices.Clone(row.Unavailable),
	}
	r.bytes += len(row.Data)
}

// recall is a table's part in recentRows.
type recall struct {
	isNeeded bool
	pass     int // identifies one read of one topic; 0: no rows are remembered

	deleted   recentKey // by the last delete
	deletedAt Stamp
}

// Rewind is called before the topic is read from its start again.
func (t *Table) Rewind() {
	if t.ClearEvents(); t.recall.isNeeded {
		t.settings.recent.lastPass++
		t.recall = recall{isNeeded: true, pass: t.settings.recent.lastPass}
	}
}

// ForgetRows is called if that read is given up, since the rows that it has found are outdated.
func (t *Table) ForgetRows() { t.recall.pass, t.eventPass = 0, 0 }

// completeRow fills in the unavailable values of a row if the targets can't. isNew says that they have no row with its key.
func (t *Table) completeRow(e *Event, before, after *sourcedb.Row, isNew bool) error {
	r, p := &t.recall, t.projection
	lacksValues := after != nil && len(after.Unavailable) > 0
	targetLacksValues := lacksValues && (isNew || t.settings.NeedsWholeRows) && p.AppendUnavailable(nil, after) != nil
	needsValues := targetLacksValues || lacksValues && p.NeedsWholeRows()
	t.NeedsOldEvents = t.NeedsOldEvents || lacksValues

	if r.pass == 0 {
		if r.isNeeded = r.isNeeded || needsValues; needsValues {
			return ErrNeedsRecall
		}
		return nil
	}

	keyOf := func(row *sourcedb.Row) recentKey {
		key, _ := p.AppendKey(nil, row) // the caller meets the same error
		return recentKey{r.pass, string(key)}
	}
	if after == nil {
		r.deleted, r.deletedAt = keyOf(before), e.Stamp
		return nil
	}

	if recent, from := &t.settings.recent, keyOf(cmp.Or(before, after)); lacksValues {
		if e.op == table.Insert { // both halves of a change of the key have the same stamp
			if from = r.deleted; e.Stamp.compare(&r.deletedAt) != 0 || e.Stamp.Micros != r.deletedAt.Micros {
				from = recentKey{}
			}
		}
		fillIn(after, cmp.Or(recent.newer[from], recent.older[from], &sourcedb.Row{}))
	}
	t.settings.recent.put(keyOf(after), after)

	if needsValues && len(after.Unavailable) > 0 {
		column := t.Columns[after.Unavailable[0]].Name
		t.warnOfUnavailable(e, column)
		if isNew {
			after.Unavailable = after.Unavailable[:0]
		}
	}
	return nil
}

const snapshotAdvice = "and have Debezium take a snapshot of the table"

func (t *Table) warnOfUnavailable(e *Event, column string) {
	values, advice := "large values", "Have Debezium take a snapshot of the table"
	switch string(e.origin.connector) {
	case postgreSQL, "":
		values, advice = "unchanged TOAST values", "Set REPLICA IDENTITY FULL, "+snapshotAdvice
	case oracle:
		advice = "Set lob.enabled=true, " + snapshotAdvice
	case "mysql", "mariadb":
		advice = "Set binlog_row_image=FULL, " + snapshotAdvice
	}
	t.warnf(table.CodeUnavailable, column, "may lack %s in the column %s, which no recent event has. %s", values, column, advice)
}

// fillIn replaces the unavailable values of a row by those that an earlier row has.
func fillIn(row, earlier *sourcedb.Row) {
	var filled sourcedb.Row
	for i := range row.Ends {
		value := row.Value(i)
		switch {
		case !slices.Contains(row.Unavailable, i):
		case i < len(earlier.Ends) && !slices.Contains(earlier.Unavailable, i):
			value = earlier.Value(i)
		default:
			filled.Unavailable = append(filled.Unavailable, i)
		}

		filled.Data = append(filled.Data, value...)
		filled.Ends = append(filled.Ends, len(filled.Data))
	}
	*row = filled
}
