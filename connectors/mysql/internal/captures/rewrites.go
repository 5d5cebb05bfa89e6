package captures

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// warnOfUnloggedRows warns of a schema change after which a copy of a captured table may differ from it.
func (t *Tables) warnOfUnloggedRows(statement *schema.Statement, before *schema.Table, change schema.Change) {
	isBeyondReload := LeavesStaleRows(statement, before, change)
	warn := func(code string, id schema.TableID, effect string) {
		if !t.settings.IsCaptured(id) {
			return
		}

		w := cdc.Warning{Subject: id.String(), Message: effect + "; the binlog has no events for its rows"}
		t.status.Count(conditions.UnloggedChanges, w)
		switch {
		case t.Catalog.Table(id) == nil:
			t.status.ShowOrphanedRows(code, schema.ToCDC(id), w.Message)
		case isBeyondReload:
			t.status.ShowWrongRows(code, schema.ToCDC(id), relational.Rebuild, w.Message)
		}
	}

	wasDropped := t.status.Has(relational.CodeTableDropped, connectapi.Subject{Table: schema.ToCDC(change.ID).String()})
	switch {
	case change.IsForgotten:
	case change.Type == schema.Create && before == nil && wasDropped && t.Catalog.Table(change.ID) != nil:
		t.status.ShowWrongRows(relational.CodeTableDropped, schema.ToCDC(change.ID), relational.Rebuild,
			"it was dropped and created again, and the binlog has no events for its former rows")
	case change.Type == schema.Drop, change.Type == schema.Create && before != nil:
		warn(relational.CodeTableDropped, change.ID, "a table was dropped")
	case change.PreviousID != schema.TableID{}:
		warn(relational.CodeTableRenamed, change.PreviousID, "a table was renamed")
		warn(relational.CodeTableRenamed, change.ID, "a table has got this name")
	case before != nil && !KeepsRows(statement, before, change.Table):
		warn(relational.CodeKeyChanged, change.ID, "ALTER TABLE may have changed the values or keys of a table")
	}
}

// LeavesStaleRows reports whether no reload makes up for the events that a schema change lacks. A reload only replaces
// the rows whose table and key are still the same.
func LeavesStaleRows(statement *schema.Statement, before *schema.Table, change schema.Change) bool {
	isAlteredInPlace := change.Type == schema.Alter && change.PreviousID == schema.TableID{}
	if !isAlteredInPlace || before == nil || change.Table == nil {
		return true
	}

	after := change.Table
	mayHaveChanged := func(name string) bool {
		old, now := before.Column(name), after.Column(name)
		isSameColumn := old >= 0 && now >= 0 && old == before.Column(statement.OldName(name))
		return !isSameColumn || !keepsValues(before.Columns[old], after.Columns[now])
	}
	return !slices.Equal(before.Key, after.Key) || slices.ContainsFunc(after.Key, mayHaveChanged)
}

// KeepsColumns reports whether no column was dropped. Its values would stay in a copy, and come back with its name.
func KeepsColumns(before, after *schema.Table) bool {
	return !slices.ContainsFunc(before.Columns, func(c schema.Column) bool { return after.Column(c.Name) < 0 })
}

// KeepsRows reports whether it is certain that an ALTER TABLE has left each value under its name.
func KeepsRows(statement *schema.Statement, before, after *schema.Table) bool {
	if !slices.Equal(before.Key, after.Key) || after.Engine == "blackhole" || statement.ComputesValues(before) {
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
	keepsType := now.Type == old.Type || isLongerType(old.Type, now.Type) && now.IsJSON == old.IsJSON
	isSameType := keepsType && now.Scale == old.Scale && now.Charset == old.Charset &&
		now.IsUnsigned == old.IsUnsigned && now.IsAutoIncrement == old.IsAutoIncrement
	keepsLength := now.Length == old.Length || now.Length > old.Length && now.Type != "binary"
	keepsNulls := now.IsNullable || !old.IsNullable
	keepsLabels := slices.Equal(old.Labels, now.Labels[:min(len(old.Labels), len(now.Labels))])

	return isSameType && keepsLength && keepsNulls && keepsLabels
}

// isLongerType reports whether a type of text or of bytes is a longer one of the same kind.
func isLongerType(old, now string) bool {
	for _, kind := range []string{"text", "blob"} {
		byLength := []string{"tiny" + kind, kind, "medium" + kind, "long" + kind}
		if i := slices.Index(byLength, old); i >= 0 {
			return slices.Index(byLength, now) > i
		}
	}
	return false
}
