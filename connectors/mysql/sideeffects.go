package mysql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// warnOfUnloggedRows warns of a schema change after which a copy of a captured table may differ from it.
func (t *tables) warnOfUnloggedRows(statement *schema.Statement, before *schema.Table, change schema.Change) {
	isBeyondReload := leavesStaleRows(statement, before, change)
	warn := func(code string, id schema.TableID, effect string) {
		if !t.settings.captures(id) {
			return
		}

		w := cdc.Warning{Subject: id.String(), Message: effect + "; the log has no events for its rows"}
		t.status.Count(unloggedChanges, w)
		if isBeyondReload {
			t.status.ShowWrongRows(code, toCDC(id), relational.Rebuild, w.Message)
		}
	}

	switch {
	case change.IsForgotten:
	case change.Type == schema.Drop, change.Type == schema.Create && before != nil:
		warn(relational.CodeTableDropped, change.ID, "a table was dropped")
	case change.PreviousID != schema.TableID{}:
		warn(relational.CodeTableRenamed, change.PreviousID, "a table was renamed")
		warn(relational.CodeTableRenamed, change.ID, "a table has got this name")
	case before != nil && !keepsRows(statement, before, change.Table):
		warn(relational.CodeKeyChanged, change.ID, "ALTER TABLE may have changed the values or keys of a table")
	}
}

// leavesStaleRows reports whether no reload makes up for the events that a schema change lacks. A reload only replaces
// the rows whose table and key are still the same.
func leavesStaleRows(statement *schema.Statement, before *schema.Table, change schema.Change) bool {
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

// schemaChangeSignal stands for the signal in the jobs that reloadIfRewritten adds.
const schemaChangeSignal = "schema-change"

// reloadIfRewritten adds an incremental snapshot for a table whose rows a schema change has altered without events. If it
// must not or cannot, it tells the user.
func (s *sender) reloadIfRewritten(statement *schema.Statement, before *schema.Table, change schema.Change) {
	after := s.tables.catalog.Table(change.ID)
	if change.Type != schema.Alter || after == nil || !s.settings.captures(change.ID) || s.settings.isOutbox(change.ID) {
		return
	}
	if !s.settings.reloads(change.ID) {
		s.warnIfRewritten(statement, before, change)
		return
	}

	isRenamed := change.PreviousID != schema.TableID{}
	if !isRenamed && (before == nil || keepsRows(statement, before, after) && keepsColumns(before, after)) {
		return
	}

	job := cdc.Job{Table: toCDC(change.ID), SignalID: schemaChangeSignal}
	if i := slices.IndexFunc(s.offset.IncrementalJobs, job.IsSame); i >= 0 {
		job.SignalID = s.offset.IncrementalJobs[i].SignalID // it begins again, and its sender may wait for its end
	}

	// An incremental snapshot would send the rows that the user's SELECT leaves out. That may be under an earlier name.
	hasOverride := s.settings.hasOverride(change.ID) ||
		isRenamed && slices.ContainsFunc(statement.Tables, s.settings.hasOverride)

	switch {
	case hasOverride && job.SignalID == schemaChangeSignal:
		s.askForSnapshot(after, "it is not sent again after its schema change, since "+
			"snapshot.select.statement.overrides limits its rows. Check that key first")
	case len(after.Key) == 0:
		s.status.ShowWrongRows(relational.CodeTableRewritten, job.Table, relational.Rebuild,
			"a table is not sent again after its schema change, since it has no key")
	case !slices.Concat(s.offset.ConsistentJobs, s.offset.IncrementalJobs, cdc.Jobs{job}).FitIntoOffset():
		s.askForSnapshot(after, "it is not sent again after its schema change, since too many wait")
	default:
		s.log.Info("a table is sent again, since a schema change has altered its rows", "table", change.ID.String())
		s.offset.IncrementalJobs = s.offset.IncrementalJobs.Add(job)
	}
}

// warnIfRewritten warns of the schema changes that a reload would make up for. warnOfUnloggedRows warns of the others.
func (s *sender) warnIfRewritten(statement *schema.Statement, before *schema.Table, change schema.Change) {
	if change.IsForgotten || leavesStaleRows(statement, before, change) {
		return
	}

	text := "ALTER TABLE may have changed its values, and the log has no events for that"
	if keepsRows(statement, before, change.Table) {
		dropped := s.droppedColumns(before, change.Table)
		if len(dropped) == 0 {
			return
		}
		text = fmt.Sprintf("ALTER TABLE has dropped %.200s, and consumers keep the old values", strings.Join(dropped, ", "))
	}

	if len(change.Table.Key) == 0 { // a snapshot would add its rows to the old ones
		s.status.ShowWrongRows(relational.CodeTableRewritten, toCDC(change.ID), relational.Rebuild, text)
	} else {
		s.askForSnapshot(change.Table, text)
	}
}

// droppedColumns returns the columns that a table has lost, and that consumers were sent.
func (s *sender) droppedColumns(before, after *schema.Table) (names []string) {
	rules := s.tables.rulesOf(before)
	for _, column := range before.Columns {
		if after.Column(column.Name) < 0 && rules.Sends(column.Name) {
			names = append(names, column.Name)
		}
	}
	return names
}

// keepsColumns reports whether no column was dropped. Its values would stay in a copy, and come back with its name.
func keepsColumns(before, after *schema.Table) bool {
	return !slices.ContainsFunc(before.Columns, func(c schema.Column) bool { return after.Column(c.Name) < 0 })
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

// warnIfMergeTable is called when rows of a table are changed. Those of a MERGE table belong to other tables.
func (t *task) warnIfMergeTable(id schema.TableID) {
	if known := t.tables.catalog.Table(id); known != nil && (known.Engine == "merge" || known.Engine == "mrg_myisam") {
		const text = "rows were changed through a MERGE table. The log does not say in which of its tables"
		t.status.Count(unloggedChanges, cdc.Warning{Subject: id.String(), Message: text})
	}
}
