package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// With replica.enabled the driver's replicator is told of each definition that the catalog gets. A table whose definition
// the log does not settle is left to the next snapshot.

func placeOf(server string, p binlog.Position) sourcedb.Place {
	if p.File == "" {
		return sourcedb.Place{}
	}
	name, number := p.SplitFile()
	return sourcedb.Place{Log: server + " " + name, File: uint32(number), Offset: p.Pos}
}

// Place implements [sourcedb.Placer].
func (t *task) Place() sourcedb.Place {
	return placeOf(t.offset.Server, t.offset.Position)
}

// FindEnd implements [sourcedb.EndFinder].
func (s *stream) FindEnd() (func() (bool, error), error) {
	end, err := s.conn.LogEnd()
	return func() (bool, error) { return s.scanner.HasReached(end) && !s.childReads.isUnderWay(), nil }, err
}

// placeChange tells the replicator, if there is one, that a row of an event of the transaction comes next.
func (s *sender) placeChange(event, row int) {
	if s.replicas != nil {
		s.replicas.At(s.place, uint64(event)<<28|uint64(row), time.UnixMicro(s.origin.micros))
	}
}

// defineReplica tells the replicator, if there is one, of a definition. alteration is nil unless a statement has made it.
func (t *task) defineReplica(table *schema.Table, alteration *captures.Alteration) {
	if t.replicas == nil || !t.settings.IsCaptured(table.ID) {
		return
	}
	id := schema.ToCDC(table.ID)
	if table.IsSequence {
		t.replicas.Drop(id, 0)
		return
	}

	known, _ := t.replicas.Known(id, 0)
	known.ID = id
	capture, err := t.tables.CaptureOf(table)
	if err != nil {
		t.replicas.Define(sourcedb.Version{ID: id, Problem: err.Error(), Note: known.Note})
		return
	}
	v := capture.NextVersion(known, alteration)
	t.addLaterNames(&v, table)
	t.replicas.Define(v)
	t.tables.Release(table.ID) // of thousands of tables, most have no changes
}

// defineCatalog tells the replicator of all tables at the offset. The configuration may have changed since they were stored.
func (t *task) defineCatalog() {
	if t.replicas == nil || t.definedCatalog == t.tables.Catalog {
		return
	}
	t.definedCatalog = t.tables.Catalog

	t.replicas.DropUnless(func(id sourcedb.TableID, _ uint32) bool { return t.settings.IsCaptured(schema.FromCDC(id)) })
	for _, table := range t.tables.Catalog.Tables() {
		t.defineReplica(t.withInputs(table), nil)
	}
}

// withInputs returns a stored definition with the inputs of its generated columns. It asks the server for those that the history
// lacks. If that fails, the rules take such a column for one that may reveal any other.
func (t *task) withInputs(table *schema.Table) *schema.Table {
	lacksInputs := slices.ContainsFunc(table.Columns, func(c schema.Column) bool { return c.LacksInputs() })
	if !lacksInputs || !t.settings.CompiledRules().HidesColumns() {
		return table
	}

	present, err := t.conn.DefinitionUnlessLocked(table.ID)
	if err != nil {
		return table
	}
	return table.WithInputsOf(present.Table)
}

// DefineTables implements [cdc.TableDefiner].
func (s *snapshot) DefineTables() error {
	isInView, isDefined := map[sourcedb.TableID]bool{}, map[schema.TableID]bool{}
	for _, definition := range s.view.definitions.tables {
		table := definition.Table
		isInView[schema.ToCDC(table.ID)] = true
		if s.settings.IsCaptured(table.ID) && !s.replicas.Wants(schema.ToCDC(table.ID), 0) {
			s.correctDefinition(table)
			s.defineReplica(table, nil)
			isDefined[table.ID] = true
		}
	}
	for _, id := range s.view.definitions.denied {
		if _, isKnown := s.replicas.Known(schema.ToCDC(id), 0); !isKnown {
			s.doubtReplica(id)
		}
	}

	// The server does not list a table that the user may not read.
	isHidden := func(id sourcedb.TableID) bool {
		table := schema.FromCDC(id)
		return !isInView[id] && (s.tables.Catalog.Table(table) != nil || slices.Contains(s.view.definitions.denied, table))
	}
	s.replicas.DropUnless(func(id sourcedb.TableID, _ uint32) bool {
		return s.settings.IsCaptured(schema.FromCDC(id)) && (isInView[id] || isHidden(id))
	})

	hasJob := map[sourcedb.TableID]bool{}
	for _, job := range s.replicas.Jobs() {
		if hasJob[job.Table] = true; isHidden(job.Table) {
			grant := s.conn.Grant("SELECT", server.QuoteTable(schema.FromCDC(job.Table)))
			s.replicas.Fail(job.Table, 0, fmt.Errorf("the user can't see it. Run %s", grant), grant)
		}
	}
	for _, definition := range s.view.definitions.tables {
		if id := definition.Table.ID; hasJob[schema.ToCDC(id)] && !isDefined[id] {
			s.correctDefinition(definition.Table)
			s.defineReplica(definition.Table, nil)
		}
	}
	s.failInexactLoads()
	return nil
}

// replicateStatement tells the replicator what a statement has done. before has the definitions that its tables had.
func (s *sender) replicateStatement(query binlog.Query, before map[schema.TableID]*schema.Table, changes []schema.Change) {
	isExplained, former := map[schema.TableID]bool{}, maps.Clone(before)
	for _, change := range changes {
		id, from := schema.ToCDC(change.ID), change.PreviousID
		if from == (schema.TableID{}) {
			from = change.ID
		}
		isExplained[change.ID], isExplained[from] = !change.IsForgotten, !change.IsForgotten

		switch {
		case change.IsForgotten:
			s.doubtReplica(change.ID)
		case change.Type == schema.Drop || !s.settings.IsCaptured(change.ID):
			s.replicas.Drop(schema.ToCDC(from), 0)
		case change.Type == schema.Create:
			s.replicas.Drop(id, 0) // it may replace a table
			s.defineReplica(change.Table, nil)
		default:
			s.replicas.Rename(schema.ToCDC(from), id)
			s.defineReplica(change.Table, &captures.Alteration{Statement: query.Statement, Before: before[from]})
		}
		before[change.ID] = change.Table
	}

	for _, id := range query.Tables {
		switch table := s.tables.Catalog.Table(id); {
		case table == nil && !query.HasFailed && dropTablePrefix.MatchString(query.Text):
			s.replicas.Drop(schema.ToCDC(id), 0)
		case table == nil && !isExplained[id]:
			s.doubtReplica(id)
		case table != nil:
			s.replicatePartitions(query, cmp.Or(former[table.ID], former[id]), table)
		}
	}
}

// showOmissions names what the rules match, but is not replicated.
func (t *task) showOmissions(workTables []sourcedb.TableID) error {
	others, err := t.conn.ViewsAndSequences(t.settings.IsCaptured)
	if err != nil {
		return err
	}

	omissions := relational.OmitWorkTables(workTables)
	for _, id := range others {
		const reason = "it is a view or a sequence. A cutover with schema: database copies views"
		omissions = append(omissions, sourcedb.Omission{Table: schema.ToCDC(id), Reason: reason})
	}
	t.replicas.ShowOmissions(omissions)
	return t.showPartialGrant()
}

// showPartialGrant warns if the rules may match tables that the server hides from the user.
func (t *task) showPartialGrant() error {
	database := t.settings.Database
	if database == "" || !t.settings.HasPatternRules() {
		return nil
	}

	subject := connectapi.Subject{Table: database + ".*"}
	seesAll, err := t.conn.SeesAllTablesIn(database)
	if seesAll {
		t.status.Clear(streamformat.CodeNotReplicated, subject)
		return err
	}

	grant := t.conn.Grant("SELECT", server.QuoteName(database)+".*")
	t.status.Set(connectapi.Condition{
		Code:     streamformat.CodeNotReplicated,
		Subject:  subject,
		Severity: connectapi.SeverityWarning,
		Message: fmt.Sprintf("the user may read only the tables of database %s that were granted one by one, so any other table "+
			"is not replicated. Name the tables that you want in a pipeline file, or run %s", database, grant),
		Remedy: connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: grant},
	})
	return nil
}

func (t *task) doubtReplica(id schema.TableID) {
	if t.replicas != nil && t.settings.IsCaptured(id) {
		t.replicas.MarkUnknown(schema.ToCDC(id), 0)
	}
}

// replicateTruncate sends the truncation of a table.
func (s *sender) replicateTruncate(query binlog.Query, id schema.TableID) {
	definition := s.tables.Catalog.Table(id)
	if definition == nil {
		s.doubtReplica(id)
		return
	}

	capture, err := s.tables.CaptureOf(definition)
	if err != nil || query.UsesTemporaryTable || query.HasFailed {
		s.replicas.Invalidate(schema.ToCDC(definition.ID), 0, "the binlog does not settle whether a TRUNCATE has emptied the table")
		return
	}
	s.origin.table = id
	s.out.AddChange(&sourcedb.Change{Table: capture.Events, Operation: sourcedb.Truncate, Source: s.source.encode(s.origin)})
}

// isLeftToLoad reports whether the rows of a table need not be read from the log, since its replicas wait for a load.
func (s *sender) isLeftToLoad(table *mappedTable) bool {
	if s.replicas == nil || table.isPrepared || s.settings.IsSignalTable(schema.ToCDC(table.id)) {
		return false
	}

	id := s.replicaName(table.id)
	_, isKnown := s.replicas.Known(id, 0)
	return isKnown && !s.replicas.Wants(id, 0)
}

// replicaName returns the name of a table as the catalog spells it.
func (t *task) replicaName(id schema.TableID) sourcedb.TableID {
	if table := t.tables.Catalog.Table(id); table != nil {
		id = table.ID
	}
	return schema.ToCDC(id)
}

// skipReplicaRows handles rows of a table that can't be read from the log.
func (s *sender) skipReplicaRows(id schema.TableID, problem error) {
	s.status.Warn(cdc.Warning{Subject: id.String(), Message: "changes can't be read, so the table needs a load"}, "error", problem)
	if errors.Is(problem, errUnknownSchema) {
		s.doubtReplica(id)
	} else {
		s.replicas.Invalidate(s.replicaName(id), 0, fmt.Sprintf("changes can't be read from the binlog: %.500s", problem))
	}
}

// recoverReplicas goes on from the end of the log, and loads all tables. If the server may have lost data, it asks first.
func (t *task) recoverReplicas(ctx context.Context, lost *lostLogError) error {
	if lost.isReplaced {
		if isAccepted, err := t.replicas.AwaitAcceptance(ctx, lost.reason); !isAccepted {
			return err
		}
	}

	t.replicas.LoseLog(lost.reason)
	t.forgetOffset()
	return nil
}
