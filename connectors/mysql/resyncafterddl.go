package mysql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// reloadIfRewritten adds an incremental snapshot for a table whose rows a schema change has altered without events. If it
// must not or cannot, it tells the user.
func (s *sender) reloadIfRewritten(statement *schema.Statement, before *schema.Table, change schema.Change) {
	after, id := s.tables.Catalog.Table(change.ID), schema.ToCDC(change.ID)
	if change.Type != schema.Alter || after == nil || !s.settings.IsCaptured(change.ID) || s.settings.IsOutbox(id) {
		return
	}
	if !s.settings.ResendsAfterDDL(id, s.settings.ReadsRows) {
		s.warnIfRewritten(statement, before, change)
		return
	}

	isRenamed := change.PreviousID != schema.TableID{}
	if !isRenamed && (before == nil || captures.KeepsRows(statement, before, after) && captures.KeepsColumns(before, after)) {
		return
	}

	job := sourcedb.Job{Table: id, SignalID: sourcedb.SchemaChangeSignal}
	if i := slices.IndexFunc(s.offset.IncrementalJobs, job.IsSame); i >= 0 {
		job.SignalID = s.offset.IncrementalJobs[i].SignalID // it begins again, and its sender may wait for its end
	}

	// An incremental snapshot would send the rows that the user's SELECT leaves out. That may be under an earlier name.
	hasOverride := s.settings.HasOverride(change.ID) ||
		isRenamed && slices.ContainsFunc(statement.Tables, s.settings.HasOverride)

	switch {
	case hasOverride && job.SignalID == sourcedb.SchemaChangeSignal:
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
	if change.IsForgotten || captures.LeavesStaleRows(statement, before, change) {
		return
	}

	text := "ALTER TABLE may have changed its values, and the binlog has no events for that"
	if captures.KeepsRows(statement, before, change.Table) {
		dropped := s.droppedColumns(before, change.Table)
		if len(dropped) == 0 {
			return
		}
		text = fmt.Sprintf("ALTER TABLE has dropped %.200s, and consumers keep the old values", strings.Join(dropped, ", "))
	}

	if len(change.Table.Key) == 0 { // a snapshot would add its rows to the old ones
		s.status.ShowWrongRows(relational.CodeTableRewritten, schema.ToCDC(change.ID), relational.Rebuild, text)
	} else {
		s.askForSnapshot(change.Table, text)
	}
}

// droppedColumns returns the columns that a table has lost, and that consumers were sent.
func (s *sender) droppedColumns(before, after *schema.Table) (names []string) {
	rules := s.tables.RulesOf(before)
	for _, column := range before.Columns {
		if after.Column(column.Name) < 0 && rules.Sends(column.Name) {
			names = append(names, column.Name)
		}
	}
	return names
}

// warnIfMergeTable is called when rows of a table are changed. Those of a MERGE table belong to other tables.
func (t *task) warnIfMergeTable(id schema.TableID) {
	if known := t.tables.Catalog.Table(id); known != nil && (known.Engine == "merge" || known.Engine == "mrg_myisam") {
		const text = "rows were changed through a MERGE table. The binlog does not say in which of its tables"
		t.status.Count(conditions.UnloggedChanges, cdc.Warning{Subject: id.String(), Message: text})
	}
}
