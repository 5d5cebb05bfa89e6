package mysql

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// maxTableMaps limits the table maps that are remembered. A server gives a table a new number whenever it opens it.
const maxTableMaps = 10_000

// mappedTable is what a table map has announced.
type mappedTable struct {
	id  schema.TableID
	raw []byte // the body of the event

	// These are set at the first rows, since a server also announces tables that a statement does not change.
	isPrepared bool
	problem    error                      // why the rows can't be read
	capture    *captures.Capture          // nil if the table is not captured
	decoded    *replication.TableMapEvent // for capture
	images     *values.ImageReader        // for capture
	signals    *signalReader              // nil unless it is the signal table

	linked *linkedRows // nil before its first rows, and without a store of child keys
}

// sender makes the events for one transaction.
type sender struct {
	*stream
	commit  *binlog.Transaction
	content *binlog.Transaction // the same, except for XA

	sent       offsets.PartialTransaction // before a restart
	wantsRows  bool
	origin     origin
	place      sourcedb.Place // for table streams
	sourceData []byte         // reused
}

func (s *stream) handleTransaction(ctx context.Context, t *binlog.Transaction) error {
	if len(s.tableMaps) > maxTableMaps {
		clear(s.tableMaps)
	}

	switch {
	case t.Outcome == binlog.XAPrepared:
		s.prepared.add(t)
	case t.Outcome == binlog.XARolledBack:
		s.prepared.take(t.XID)
	case t.GTID.IsIn(s.offset.GTIDs): // it was read from another server, in another order
	case t.Outcome == binlog.Committed:
		return s.send(ctx, t, t)

	case t.Outcome == binlog.XACommitted:
		prepared, err := s.findPrepared(ctx, t)
		if err != nil {
			return err
		}
		if prepared == nil {
			return s.skipOrFail(t.Start,
				s.lostLog("XA transaction %s is committed, but its rows are purged, or were never logged", t.XID))
		}
		if prepared.Outcome == binlog.XACommitted {
			s.log.Warn("the server has logged an XA COMMIT twice; its rows were sent the first time", "xid", t.XID)
			return nil
		}
		return s.send(ctx, t, prepared)
	}
	return nil
}

func (s *stream) send(ctx context.Context, commit, content *binlog.Transaction) (err error) {
	s.sender = sender{
		stream:     s,
		commit:     commit,
		content:    content,
		sent:       s.sentPartOf(commit),
		wantsRows:  s.settings.CapturesRowsOf(commit.GTID),
		origin:     origin{gtid: commit.GTID.String(), thread: content.Thread},
		sourceData: s.sender.sourceData,
	}
	defer s.out.AbandonTransaction()
	if s.replicas != nil {
		s.sender.place = placeOf(s.conn.Identity, commit.Start)
	}

	each := func(index int, e *binlog.Event) error { return s.sender.handleEvent(ctx, index, e) }
	if content.IsInMemory() {
		err = content.Visit(each)
	} else {
		reread := func(r *binlog.Reader) error { return content.Reread(r, each) }
		err = s.conn.ReadLog(ctx, binlog.Request{From: content.Start}, reread)
	}

	if err == nil {
		s.out.EndTransaction()
	}
	return err
}

// sentPartOf returns how much of a transaction was sent before. In doubt that is nothing.
func (s *stream) sentPartOf(t *binlog.Transaction) offsets.PartialTransaction {
	sent := s.offset.Partial
	isSameLog := s.offset.Server == "" || s.offset.Server == s.conn.Identity
	isSameTransaction := sent.File == t.Start.File && t.Start.Pos <= sent.Pos && sent.Pos < t.End.Pos
	isCountedOtherwise := sent.IsFromDebezium && (t.IsCompressed || t.XID != "")

	if !isSameLog || !isSameTransaction || isCountedOtherwise {
		return offsets.PartialTransaction{}
	}
	return sent
}

// skipOrFail handles changes that can't be read, as the configuration says.
func (s *stream) skipOrFail(at binlog.Position, problem error) error {
	if _, isLost := errors.AsType[*lostLogError](problem); s.replicas != nil && isLost {
		return problem
	} else if s.replicas != nil {
		s.replicas.InvalidateAll(problem.Error())
		s.forgetAllChildRows()
		return nil
	}

	key, mode := "event.processing.failure.handling.mode", s.settings.OnBadEvent
	if errors.Is(problem, errUnknownSchema) {
		key, mode = "inconsistent.schema.handling.mode", s.settings.OnUnknownSchema
	}

	if mode == "fail" {
		return fmt.Errorf("reading the binlog at %s: %w. To go on without these changes, set %s=warn. Otherwise %s",
			at, problem, key, s.settings.NewSnapshotAdvice())
	}
	if _, isLost := errors.AsType[*lostLogError](problem); isLost {
		s.forgetAllChildRows()
	}
	w := cdc.Warning{Subject: problem.Error(), Message: "changes are left out (" + key + ")"}
	s.status.Count(conditions.SkippedEvents, w, "position", at.String())
	s.status.ShowTaskLoss(relational.CodeChangesSkipped, relational.NoRemedy, "changes were left out, as %s asks, so "+
		"consumers may have wrong rows. To see which: penstock connector logs %s", key, s.settings.ConnectorName())
	return nil
}

func (s *sender) handleEvent(ctx context.Context, index int, e *binlog.Event) error {
	s.origin.position = binlog.Position{File: s.content.Start.File, Pos: e.Start}
	s.origin.micros = cmp.Or(s.commit.CommitMicros, int64(e.Seconds)*1e6)
	s.origin.serverID = e.ServerID
	if index == 0 && s.settings.SendsTransactions {
		id := cmp.Or(s.origin.gtid, fmt.Sprintf("file=%s,pos=%d", s.origin.position.File, e.Start))
		s.out.BeginTransaction(id, time.UnixMicro(s.origin.micros))
	}

	switch {
	case e.HasRows():
		if s.wantsRows {
			if err := s.handleRows(ctx, index, e); err != nil {
				return err
			}
		}
		return s.trackRows(ctx, index, e)
	case e.Type == replication.TABLE_MAP_EVENT:
		return s.handleTableMap(e)
	case e.IsQuery() && (index >= s.sent.Events || s.sent.IsFromDebezium):
		return s.handleQuery(ctx, index, e)
	case e.IsAnnotation():
		s.handleAnnotation(index, e)
	case e.Type == replication.INCIDENT_EVENT:
		return s.skipOrFail(s.origin.position, s.lostLog("the server has logged an incident: it could not log some changes"))
	}
	return nil
}

func (s *sender) handleAnnotation(index int, e *binlog.Event) {
	if s.settings.SendsQueries {
		s.origin.query = e.Annotation(s.content.Charset)
		return
	}

	// Without include.query, MariaDB has not sent this event to Debezium, so Debezium has not counted it.
	if s.sent.IsFromDebezium && s.conn.Dialect.IsMariaDB && index <= s.sent.Events {
		s.sent.Events++
	}
}

func (s *sender) handleTableMap(e *binlog.Event) error {
	if known := s.tableMaps[e.TableNumber()]; known != nil && bytes.Equal(known.raw, e.Body) {
		return nil
	}

	id, err := e.MappedTable()
	if err != nil {
		return fmt.Errorf("reading the table map at %s: %w", s.origin.position, err)
	}
	s.tableMaps[e.TableNumber()] = &mappedTable{id: s.conn.Dialect.Normalize(id), raw: bytes.Clone(e.Body)}
	return nil
}

// prepare makes the readers for the rows of a table, if they are needed.
func (s *sender) prepare(ctx context.Context, table *mappedTable) error {
	if !s.settings.NeedsDefinition(table.id) {
		s.warnIfMergeTable(table.id)
		return nil
	}
	m, err := values.DecodeTableMap(table.raw, s.conn.Dialect.IsMariaDB)
	if err != nil {
		return fmt.Errorf("reading the table map of %s: %w", table.id, err)
	}
	definition, err := s.definitionFor(ctx, table.id, m)
	if err != nil || definition.IsSequence {
		return err
	}
	definition = s.completeLabels(definition, m)

	if s.settings.IsSignalTable(schema.ToCDC(table.id)) {
		if table.signals, err = newSignalReader(definition, m, s.tables.OptionsFor(definition)); err != nil {
			return err
		}
	}
	if !s.settings.IsCaptured(table.id) {
		return nil
	}
	s.defineReplica(definition, nil)
	if table.capture, err = s.tables.CaptureOf(definition); err != nil {
		return err
	}
	table.decoded = m
	table.images, err = table.capture.Values.NewImageReader(m)
	return err
}

func (s *sender) handleRows(ctx context.Context, index int, e *binlog.Event) error {
	table := s.tableMaps[e.TableNumber()]
	s.placeChange(index, 0)
	if table == nil {
		return s.skipOrFail(s.origin.position, errors.New("there are rows without a table map before them"))
	}
	if s.isLeftToLoad(table) {
		s.noteUnreadRows(table.id, e)
		return nil
	}
	if !table.isPrepared {
		table.isPrepared, table.problem = true, s.prepare(ctx, table)
	}

	err := table.problem
	if err == nil {
		err = s.readRows(ctx, index, e, table)
	}
	if err != nil || table.capture == nil {
		s.noteUnreadRows(table.id, e)
	}

	switch {
	case err == nil || ctx.Err() != nil || server.IsTransient(err):
		return err
	case s.replicas != nil:
		s.skipReplicaRows(table.id, err)
		return nil
	case connectapi.KindOf(err) == connectapi.Config: // no mode for failures makes up for the configuration
		return err
	case errors.Is(err, values.ErrIncompleteImage):
		err = fmt.Errorf("a session logged only some columns of table %s: %w; "+
			"let no session set binlog_row_image, which has to be FULL", table.id, err)
	}
	return s.skipOrFail(s.origin.position, err)
}

func (s *sender) readRows(ctx context.Context, index int, e *binlog.Event, table *mappedTable) error {
	if table.capture == nil && table.signals == nil {
		return nil
	}

	// The engine does not matter here. Rows that cannot be rolled back are logged as a transaction of their own.
	if s.content.IsRolledBack(index) {
		return nil
	}
	rows, err := e.Rows()
	if err != nil {
		return err
	}

	if table.signals != nil && !s.sent.Covers(index, 0) {
		if err := table.signals.read(rows, s.driver.HandleSignal); err != nil {
			return err
		}
	}
	if table.capture == nil {
		return nil
	}
	return s.sendRows(ctx, index, rows, table)
}

// isUndone reports whether a rollback has undone what a logged statement did to a table.
func (s *sender) isUndone(index int, id schema.TableID) bool {
	if !s.content.IsRolledBack(index) {
		return false
	}

	definition := s.tables.Catalog.Table(id)
	return definition == nil || definition.IsTransactional()
}

func (s *sender) sendRows(ctx context.Context, index int, rows values.Rows, table *mappedTable) error {
	s.origin.table = table.id
	s.sourceData = s.source.appendBeforeRow(s.sourceData[:0], &s.origin)
	beforeRow, row := len(s.sourceData), 0

	return s.readChanges(ctx, table, rows, func(before, after *sourcedb.Row) error {
		s.sourceData = s.source.appendFromRow(s.sourceData[:beforeRow], &s.origin, row)
		change := sourcedb.Change{
			Table:      table.capture.Events,
			Operation:  cdc.OperationOf(before, after),
			Before:     before,
			After:      after,
			Source:     s.sourceData,
			IsRepeated: s.sent.Covers(index, row),

			MayBeUnfinished: s.sent.MayEndWithin(index, row),
		}
		s.placeChange(index, row)
		s.out.AddChange(&change)

		if row++; change.IsRepeated {
			return nil
		}
		s.noteSent(index, row)
		if s.out.IsFull() {
			return s.out.Flush(ctx)
		}
		return nil
	})
}

// noteSent notes in the offset that so many events of the transaction were sent, and so many rows of the next one.
func (s *sender) noteSent(events, rows int) {
	s.offset.Partial = offsets.PartialTransaction{File: s.commit.Start.File, Pos: s.commit.Start.Pos, Events: events, Rows: rows}
}
