package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

const sideEffectWarning = "a session logged a statement instead of rows (binlog_format). Its table is not captured, " +
	"but what it has done to other tables through a view, a trigger or a function gets no events"

func (s *sender) handleQuery(ctx context.Context, index int, e *binlog.Event) error {
	query, err := s.parser.Parse(e)
	if err != nil {
		return fmt.Errorf("reading the statement at %s: %w", s.origin.position, err)
	}

	s.placeChange(index, 0)
	isAboutTemporary := s.temporary.Observe(schema.SessionID{Server: e.ServerID, Thread: query.Thread}, query.Statement)
	if isAboutTemporary || query.Kind == schema.Other {
		if query.Kind == schema.RowChange || query.CopiesRows {
			s.status.Count(conditions.UnloggedChanges, cdc.Warning{Subject: "a temporary table", Message: sideEffectWarning})
		}
		return nil
	}

	if query.Kind == schema.RowChange || query.CopiesRows {
		if err := s.handleUnloggedRows(index, query); err != nil {
			return err
		}
	}
	if err := s.trackStatement(ctx, index, query); err != nil {
		return err
	}

	switch query.Kind {
	case schema.Truncate:
		if s.replicas != nil {
			s.trackMigrations(query.Statement, nil)
			for _, id := range query.Tables {
				s.replicateTruncate(query, id)
			}
			return nil
		}
		if query.UsesTemporaryTable && slices.ContainsFunc(query.Tables, s.settings.IsCaptured) {
			s.log.Warn("a TRUNCATE is taken to be about a captured table, but may be about a temporary one of that name",
				"tables", fmt.Sprint(query.Tables), "position", s.origin.position.String())
		}
		if !s.wasSentByDebezium() {
			return s.handleTruncate(query.Statement)
		}
	case schema.Definition:
		s.warnOfDroppedRows(query.Statement)

		if err := s.openChildKeysFor(ctx, query.Statement); err != nil {
			return err
		}
		changes, err := s.handleDefinition(ctx, query)
		if err != nil {
			return err
		}
		changesLinks := s.followChildTables(query, changes)
		s.noteSent(index+1, 0) // the statement is not read again after a later error
		s.noteAltered(query.Statement)
		if err := s.followForeignKeys(query); err != nil {
			return err
		}
		if changesLinks || slices.ContainsFunc(query.Tables, s.isLinked) {
			s.childReads.request()
			if err := s.trackChildTables(ctx); err != nil {
				return err
			}
		}
		return s.verifyDoubtful(ctx, query, changes)
	}
	return nil
}

// wasSentByDebezium reports whether Debezium has stopped after it sent a record for the transaction's statement. The
// GTIDs of such an offset lack that of the statement, so the statement is read again.
func (s *sender) wasSentByDebezium() bool {
	stop := s.offset.Partial
	isAtEnd := binlog.Position{File: stop.File, Pos: stop.Pos} == s.commit.End
	return stop.IsFromDebezium && (isAtEnd || s.sent.Events > 0)
}

// handleUnloggedRows handles a statement that was logged in place of the rows that it has changed.
func (s *sender) handleUnloggedRows(index int, statement binlog.Query) error {
	if !s.wantsRows {
		return nil
	}
	refuse := func(where string) error {
		return s.skipOrFail(s.origin.position, fmt.Errorf("a session logged a statement instead of rows in %s, "+
			"so its changes cannot be read; let no session set binlog_format, which has to be ROW", where))
	}

	if len(statement.Tables) == 0 {
		return refuse("tables that it does not name, as a stored function does")
	}
	for _, id := range statement.Tables {
		if s.replicas != nil {
			s.replicas.MissChanges(s.replicaName(id), 0)
		}
		switch {
		case s.isUndone(index, id) || s.settings.IsIgnoredBuiltin(id.Database):
		case s.settings.IsCaptured(id) && s.replicas != nil:
			s.skipReplicaRows(id, errors.New("a session logged a statement instead of rows (binlog_format)"))
		case s.settings.IsCaptured(id):
			return refuse("table " + id.String())
		default:
			s.status.Count(conditions.UnloggedChanges, cdc.Warning{Subject: id.String(), Message: sideEffectWarning})
		}
	}

	if s.replicas == nil {
		return nil
	}
	return s.resyncAfterSideEffects(statement)
}

func (s *sender) handleTruncate(statement *schema.Statement) error {
	if !s.conn.Dialect.IsMariaDB { // MySQL logs no BEGIN for it, so Debezium names no transaction
		s.out.AbandonTransaction()
	}

	for _, id := range statement.Tables {
		s.warnIfMergeTable(id)
		if !s.wantsRows || !s.settings.IsCaptured(id) {
			continue
		}
		if slices.Contains(s.settings.SkippedOperations, string(sourcedb.Truncate)) {
			const text = "a table was truncated, and no event says so (skipped.operations)"
			s.status.Count(conditions.UnloggedChanges, cdc.Warning{Subject: id.String(), Message: text})
			s.status.ShowWrongRows(relational.CodeTableTruncated, schema.ToCDC(id), relational.Rebuild, text)
		}

		definition := s.tables.Catalog.Table(id)
		if definition == nil { // the event has no rows, so any definition will do
			definition = &schema.Table{ID: id}
			if present, err := s.conn.DefinitionOf(id); err == nil {
				definition = present.Table
			}
		}

		capture, err := s.tables.CaptureOf(definition)
		if err != nil {
			return err
		}
		s.origin.table = id
		s.out.AddChange(&sourcedb.Change{Table: capture.Events, Operation: sourcedb.Truncate, Source: s.source.encode(s.origin)})
	}
	return nil
}

func (s *sender) warnOfDroppedRows(statement *schema.Statement) {
	for _, id := range statement.Tables {
		if statement.DropsRows && s.replicas == nil && s.settings.IsCaptured(id) {
			const text = "a statement such as DROP, TRUNCATE or EXCHANGE PARTITION may have removed or added rows. " +
				"The server does not log them, so they get no events"
			w := cdc.Warning{Subject: id.String(), Message: text}
			s.status.Count(conditions.UnloggedChanges, w, "position", s.origin.position.String())
			s.status.ShowWrongRows(conditions.RowsNotLogged, schema.ToCDC(id), relational.Rebuild, text)
		}
	}
}

func (s *sender) handleDefinition(ctx context.Context, query binlog.Query) ([]schema.Change, error) {
	before := s.tables.DefinitionsOf(query.Statement)
	record, err := s.applyDefinition(ctx, query)
	if err != nil {
		return nil, err
	}
	if record.Ancestries, err = s.tables.FollowStatement(query.Statement, before, record.Changes); err != nil {
		return nil, err
	}
	s.observeWorkTables(query.Statement)
	clear(s.tableMaps)
	s.discardChunk(func(id schema.TableID) bool { return query.MayChange(id) || slices.Contains(query.Tables, id) })

	for id, definition := range before {
		isRenamedOrCopied := len(before) > 1
		if (definition != nil || isRenamedOrCopied) && s.tables.Catalog.Table(id) == nil && s.settings.IsCaptured(id) {
			s.tables.NoteForgotten(id)
		}
	}
	if s.replicas == nil {
		s.followWithJobs(query.Statement, before, record.Changes)
	} else if !s.replicateSwap(before, record.Changes) {
		s.trackMigrations(query.Statement, before)
		s.replicateStatement(query, before, record.Changes)
	}

	if !s.wasSentByDebezium() {
		s.publishStatement(s.origin, query.Statement, record.Changes)
	} else if len(record.Changes) > 1 && len(query.Tables) > 0 { // its records have the same offset
		s.publishStatement(s.origin, query.Statement, record.Changes[1:])
	}

	if len(record.Changes) > 0 || len(record.Databases) > 0 || len(record.Ancestries) > 0 {
		after := offsets.Offset{Position: s.commit.End, GTIDs: s.offset.GTIDs, Seconds: int64(s.commit.Seconds)}
		after.ServerID = s.commit.ServerID
		record.Position = after.LogFields()
		s.history.Add(record)
	}
	return record.Changes, nil
}

// followWithJobs adapts the jobs of snapshots to what a statement has done.
func (s *sender) followWithJobs(statement *schema.Statement, before map[schema.TableID]*schema.Table, changes []schema.Change) {
	for _, change := range changes {
		if change.PreviousID != (schema.TableID{}) {
			from, to := schema.ToCDC(change.PreviousID), schema.ToCDC(change.ID)
			s.offset.ConsistentJobs = s.offset.ConsistentJobs.FollowRename(from, to)
			s.offset.IncrementalJobs = s.offset.IncrementalJobs.FollowRename(from, to)
		}
		s.reloadIfRewritten(statement, before[change.ID], change)
	}
	s.dropJobsOfWorkTables()
}

func (s *sender) applyDefinition(ctx context.Context, query binlog.Query) (*schema.Record, error) {
	isInWantedDatabase := func(id schema.TableID) bool {
		return s.settings.CapturesDatabase(id.Database) || s.settings.WantsDefinition(id)
	}
	isUnwanted := len(query.Tables) > 0 && !slices.ContainsFunc(query.Tables, isInWantedDatabase)
	if isUnwanted || query.HasFailed { // nobody knows how far a failed statement came
		return s.tables.Forget(query.Statement), nil
	}

	if isMisleading, err := s.renamesTemporaryTable(ctx, query); err != nil {
		return nil, err
	} else if isMisleading {
		return s.tables.Forget(query.Statement), nil
	}

	if err := s.learnDatabaseCharset(ctx, query.Statement); err != nil {
		return nil, err
	}
	if err := s.convertDefaultsToUTC(query); err != nil {
		return nil, err
	}

	record, err := s.tables.Apply(query.Statement)
	if err != nil {
		s.log.Warn("a schema statement could not be applied; its tables are looked up when their next rows come",
			"tables", fmt.Sprint(query.Tables), "position", s.origin.position.String(), "error", err)
	}
	return record, nil
}
