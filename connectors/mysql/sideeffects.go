package mysql

import (
	"regexp"
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// warnOfUncoveredColumns warns if a hidden column may have got a name, or a table, that its pattern does not match.
func (t *tables) warnOfUncoveredColumns(before, after *schema.Table) {
	if before == nil || after == nil || !t.settings.captures(after.ID) {
		return
	}
	countHidden := func(table *schema.Table) (hidden int) {
		for _, column := range table.Columns {
			if t.settings.Hides(toCDC(table.ID), column.Name) {
				hidden++
			}
		}
		return hidden
	}

	hiddenBefore, hiddenAfter := countHidden(before), countHidden(after)
	if hiddenAfter < hiddenBefore && len(after.Columns)-hiddenAfter > len(before.Columns)-hiddenBefore {
		t.status.host.Log().Warn("a column that was masked or left out seems to have another name now, and is sent in clear",
			"table", after.ID.String(), "before", before.String(), "after", after.String())
	}
}

// warnOfUnloggedRows warns of a schema change after which a copy of a captured table may differ from it.
func (t *tables) warnOfUnloggedRows(sql string, before *schema.Table, change schema.Change) {
	warn := func(id schema.TableID, effect string) {
		if t.settings.captures(id) {
			t.status.count(unloggedChanges, warning{effect + "; the log has no events for its rows", id.String()})
		}
	}

	switch {
	case change.IsForgotten:
	case change.Type == schema.Drop, change.Type == schema.Create && before != nil:
		warn(change.ID, "a table was dropped")
	case change.PreviousID != schema.TableID{}:
		warn(change.PreviousID, "a table was renamed")
		warn(change.ID, "a table has got this name")
	case before != nil && (recomputesColumn.MatchString(sql) || !keepsRows(before, change.Table)):
		warn(change.ID, "ALTER TABLE may have changed the values or keys of a table")
	}
}

// recomputesColumn matches the statements that may give a column other values although its definition looks the same.
var recomputesColumn = regexp.MustCompile(`(?is)\bDROP\b.*\bADD\b|\bADD\b.*\bDROP\b|\bAS\s*\(`)

// keepsRows reports whether it is certain that an ALTER TABLE has left the rows as they were.
func keepsRows(before, after *schema.Table) bool {
	if !slices.Equal(before.Key, after.Key) || after.Engine == "blackhole" {
		return false
	}

	kept := 0
	for _, now := range after.Columns {
		if i := before.Column(now.Name); i >= 0 {
			if kept++; !keepsValues(before.Columns[i], now) {
				return false
			}
		} else if isNullInOldRows := now.IsNullable && now.Default.Kind == schema.NoDefault; !isNullInOldRows {
			return false
		}
	}

	mayHaveRenamed := kept < len(before.Columns) && kept < len(after.Columns)
	return !mayHaveRenamed
}

func keepsValues(old, now schema.Column) bool {
	isSameType := now.Type == old.Type && now.Scale == old.Scale && now.Charset == old.Charset &&
		now.IsUnsigned == old.IsUnsigned && now.IsAutoIncrement == old.IsAutoIncrement
	keepsLength := now.Length == old.Length || now.Length > old.Length && now.Type != "binary"
	keepsNulls := now.IsNullable || !old.IsNullable
	losesLabel := slices.ContainsFunc(old.Labels, func(label string) bool { return !slices.Contains(now.Labels, label) })

	return isSameType && keepsLength && keepsNulls && !losesLabel
}
