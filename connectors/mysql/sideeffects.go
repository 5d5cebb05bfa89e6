package mysql

import (
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// warnOfUncoveredColumns warns if a hidden column has got a name, or a table, that its pattern does not match.
func (t *tables) warnOfUncoveredColumns(statement *schema.Statement, before, after *schema.Table) {
	if before == nil || after == nil || !t.settings.captures(after.ID) {
		return
	}

	for _, column := range after.Columns {
		old := statement.OldName(column.Name)
		if old != "" && t.settings.Hides(toCDC(before.ID), old) && !t.settings.Hides(toCDC(after.ID), column.Name) {
			t.status.host.Log().Warn("a column that was masked or left out has another name now, and is sent in clear",
				"before", before.ID.String()+"."+old, "now", after.ID.String()+"."+column.Name)
		}
	}
}

// warnOfUnloggedRows warns of a schema change after which a copy of a captured table may differ from it.
func (t *tables) warnOfUnloggedRows(statement *schema.Statement, before *schema.Table, change schema.Change) {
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
	case before != nil && !keepsRows(statement, before, change.Table):
		warn(change.ID, "ALTER TABLE may have changed the values or keys of a table")
	}
}

// keepsRows reports whether it is certain that an ALTER TABLE has left each value under its name.
func keepsRows(statement *schema.Statement, before, after *schema.Table) bool {
	if !slices.Equal(before.Key, after.Key) || after.Engine == "blackhole" || statement.ComputesColumn() {
		return false
	}

	for _, now := range after.Columns {
		namesake, origin := before.Column(now.Name), before.Column(statement.OldName(now.Name))
		isNullInOldRows := now.IsNullable && now.Default.Kind == schema.NoDefault

		switch {
		case namesake != origin:
			return false
		case origin < 0 && !isNullInOldRows:
			return false
		case origin >= 0 && !keepsValues(before.Columns[origin], now):
			return false
		}
	}
	return true
}

func keepsValues(old, now schema.Column) bool {
	isSameType := now.Type == old.Type && now.Scale == old.Scale && now.Charset == old.Charset &&
		now.IsUnsigned == old.IsUnsigned && now.IsAutoIncrement == old.IsAutoIncrement
	keepsLength := now.Length == old.Length || now.Length > old.Length && now.Type != "binary"
	keepsNulls := now.IsNullable || !old.IsNullable
	keepsLabels := slices.Equal(old.Labels, now.Labels[:min(len(old.Labels), len(now.Labels))])

	return isSameType && keepsLength && keepsNulls && keepsLabels
}

// warnIfMergeTable is called when rows of a table are changed. Those of a MERGE table belong to other tables.
func (t *task) warnIfMergeTable(id schema.TableID) {
	if known := t.tables.catalog.Table(id); known != nil && (known.Engine == "merge" || known.Engine == "mrg_myisam") {
		const text = "rows were changed through a MERGE table. The log does not say in which of its tables"
		t.status.count(unloggedChanges, warning{text, id.String()})
	}
}
