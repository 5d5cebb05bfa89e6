package mysql

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/objects"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// A pipeline loads a table in key ranges, which any worker can read while the task follows the binlog. The task passes the
// definition in its catalog to the readers, so that they encode each value as the stream does.
//
// A reader begins a transaction for each range. It takes the table's metadata lock, checks the definition, and then asks where
// the binlog ends. Each statement that has altered the table is before that position, so the stream meets the statement before
// the range is published.

// loadsRanges reports whether the task's snapshots only define tables, and leave their rows to the readers of ranges.
func (t *task) loadsRanges() bool {
	return t.replicas != nil && t.replicas.LoadsRanges()
}

// DescribeRanges implements [sourcedb.RangeStream].
func (s *stream) DescribeRanges(id sourcedb.TableID, _ uint32) (json.RawMessage, error) {
	return json.Marshal(s.tables.Catalog.Table(schema.FromCDC(id)))
}

// HasPassed implements [sourcedb.RangeStream]. The scanner is ahead of the offset where the server has skipped transactions.
func (s *stream) HasPassed(p sourcedb.Place) bool {
	base, _ := s.offset.Position.SplitFile()
	return s.scanner.HasReached(binlog.Position{File: fmt.Sprintf("%s%06d", base, p.File), Pos: p.Offset})
}

// NoteRangeError implements [sourcedb.RangeStream]. No error of this connector has details.
func (s *stream) NoteRangeError([]byte) bool { return false }

// openScanner returns the session in which a worker reads ranges and previews documents.
func openScanner(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	s, err := config.New(cfg.Raw)
	if err != nil {
		return nil, err
	}

	connect := func(ctx context.Context) (*server.Conn, error) { return server.Connect(ctx, &s.Connection) }
	openRanges := func(ctx context.Context, status *cdc.Status) (sourcedb.RangeSession, error) {
		return openRangeSession(ctx, s, status)
	}
	session := cdc.WithPlans(s.NewSession(openRanges, joinOver(s, connect)), openPlanner(s))
	return dbobjects.WithHandler(session, objects.NewHandler(&s.Connection)), nil
}

// rangeSession is the [sourcedb.RangeSession].
type rangeSession struct {
	settings *config.Settings
	conn     *server.Conn
	tables   *captures.Tables // without a catalog
	visible  sourcedb.Place   // queries are known to see all transactions before it
}

// rangeSettings returns the statements that prepare the connection of a reader.
func rangeSettings() []string {
	return []string{"SET lock_wait_timeout=1", "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"}
}

func openRangeSession(ctx context.Context, s *config.Settings, status *cdc.Status) (sourcedb.RangeSession, error) {
	conn, err := server.Connect(ctx, &s.Connection)
	if err != nil {
		return nil, err
	}
	if err := conn.Exec(rangeSettings()...); err != nil {
		conn.Close()
		return nil, err
	}
	return newRangeSession(s, conn, status), nil
}

func newRangeSession(s *config.Settings, conn *server.Conn, status *cdc.Status) *rangeSession {
	shown := &relational.Status{Status: status, Connector: s.ConnectorName(), IsReplica: true}
	tables := captures.NewTables(s, conn.Dialect, connectapi.StringSchema, nil, shown)
	return &rangeSession{settings: s, conn: conn, tables: tables}
}

func (s *rangeSession) Close() { s.conn.Close() }

func (s *rangeSession) Classify(err error) sourcedb.Failure { return classify(err) }

func (s *rangeSession) End() error { return s.conn.Exec("ROLLBACK") }

func (s *rangeSession) Open(_ context.Context, t sourcedb.RangeTable) (sourcedb.RangeScan, error) {
	var definition *schema.Table
	if err := json.Unmarshal(t.Details, &definition); err != nil || definition == nil {
		return sourcedb.RangeScan{}, errors.Join(tablescan.ErrChanged, err)
	}

	scan, err := s.open(t, definition)
	return scan, explainRange(s.conn, definition.ID, err)
}

func (s *rangeSession) open(t sourcedb.RangeTable, definition *schema.Table) (none sourcedb.RangeScan, err error) {
	if err := s.awaitPlace(t.Place); err != nil {
		return none, err
	}

	scan := &rangeScan{tableScan: tableScan{conn: s.conn}, key: t.Key}
	scan.capture, err = s.captureOf(definition)
	if err != nil {
		return none, err
	}
	if slices.ContainsFunc(t.Key, func(name string) bool { return definition.Column(name) < 0 }) {
		return none, tablescan.ErrChanged
	}
	if scan.chunker, err = server.NewChunker(s.conn, definition, t.Key, ""); err != nil {
		return none, err
	}

	rows, err := chunkRows(s.conn, definition)
	return s.asRangeScan(scan, scan.chunker, rows), err
}

func (s *rangeSession) captureOf(definition *schema.Table) (*captures.Capture, error) {
	rules := s.settings.RulesFor(schema.ToCDC(definition.ID), definition.ColumnNames(), relational.Lineage{})
	return captures.NewCapture(s.settings, definition, rules, s.tables.OptionsFor(definition), connectapi.StringSchema)
}

func (s *rangeSession) asRangeScan(scan sourcedb.Scan, chunker *server.Chunker, rows int) sourcedb.RangeScan {
	return sourcedb.RangeScan{
		Scan:          scan,
		Order:         chunker.Order(),
		Rows:          cmp.Or(s.settings.SnapshotChunkRows, rows),
		HasIntegerKey: s.settings.SnapshotChunkRows == 0 && chunker.HasIntegerKey(),
	}
}

// awaitPlace returns when queries see all transactions before a place of the stream.
func (s *rangeSession) awaitPlace(p sourcedb.Place) error {
	if s.visible.Covers(p) {
		return nil
	}

	end, err := s.logEnd()
	if err != nil {
		return err
	}
	if !end.Covers(p) {
		return sourcedb.ErrOtherLog
	}
	if err := s.conn.AwaitVisible(); err != nil {
		return err
	}
	s.visible = end
	return nil
}

func (s *rangeSession) logEnd() (sourcedb.Place, error) {
	end, err := s.conn.LogEnd()
	return placeOf(s.conn.Identity, end), err
}

// Begin reads one row, since InnoDB takes the snapshot of a transaction at its first read. So the snapshot is newer than the
// lock, and no table can be rebuilt or replaced in between.
func (s *rangeSession) Begin(_ context.Context, opened sourcedb.RangeScan) (sourcedb.Place, error) {
	scan := opened.Scan.(*rangeScan)
	err := s.conn.Exec("START TRANSACTION READ ONLY", "SELECT 1 FROM "+server.QuoteTable(scan.id())+" LIMIT 1")
	if err == nil {
		err = scan.checkDefinition()
	}
	if err != nil {
		return sourcedb.Place{}, explainRange(s.conn, scan.id(), err)
	}
	return s.logEnd()
}

// BeginExact opens a view as keyless.go describes.
func (s *rangeSession) BeginExact(ctx context.Context, opened []sourcedb.RangeScan) (sourcedb.Place, error) {
	v := &view{readers: []*server.Conn{s.conn}}
	for _, o := range opened {
		v.mustBeExact = append(v.mustBeExact, o.Scan.(*rangeScan).id())
	}

	err := v.beginExact(ctx, s.conn, s.settings, func() (err error) {
		if !s.conn.Dialect.IsMariaDB {
			return v.beginMySQLReaders(s.conn, s.conn.AwaitVisible)
		}
		v.position, err = s.conn.BeginView()
		v.latest = v.position
		return err
	})
	if err != nil {
		return sourcedb.Place{}, explainRange(s.conn, v.mustBeExact[0], err)
	}
	if len(v.inexact) > 0 {
		return sourcedb.Place{}, v.explainInexact(s.conn, s.settings, v.inexact[0])
	}

	for _, o := range opened {
		scan := o.Scan.(*rangeScan)
		if !scan.capture.Definition.IsTransactional() {
			scan.exactAt = v.position
		}
		if err = s.conn.Exec(touchTableSQL(scan.id())); err == nil {
			err = scan.checkDefinition()
		}
		if err != nil {
			return sourcedb.Place{}, explainRange(s.conn, scan.id(), err)
		}
	}

	// The view is older than the locks. A statement in between would come after the place, and the stream would meet it too late.
	changes, err := s.conn.ChangesSince(ctx, v.position)
	if err == nil && slices.ContainsFunc(v.mustBeExact, changes.Affect) {
		err = &sourcedb.WaitError{Reason: "a statement has changed the table while its load began"}
	}
	return placeOf(s.conn.Identity, v.position), err
}

// rangeScan is the [sourcedb.Scan] of a rangeSession.
type rangeScan struct {
	tableScan
	key      []string
	isPooled bool // its connection belongs to a snapshotPool

	exactAt binlog.Position // of a view that does not cover the table's engine; otherwise zero
}

func (s *rangeScan) id() schema.TableID { return s.capture.Definition.ID }

func (s *rangeScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	bound, err := s.tableScan.NextBound(within, rows)
	if s.isPooled && server.Code(err) == mysql.ER_TABLE_DEF_CHANGED {
		return nil, errAfterSnapshot
	}
	if server.Code(err) != 0 && !server.IsTransient(err) { // the bound may no longer fit the key
		err = cmp.Or(s.checkDefinition(), err)
	}
	return bound, explainRange(s.conn, s.id(), err)
}

func (s *rangeScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	defer context.AfterFunc(ctx, s.conn.Abort)()
	if s.exactAt.File != "" {
		return explainRange(s.conn, s.id(), s.readWithoutView(ctx, c, emit))
	}

	err := s.tableScan.Read(ctx, c, emit)

	switch code := server.Code(err); {
	case !s.isPooled || err == nil:
	case code == 0: // it may be within a result, so the pool can't use it again
		s.conn.Abort()
	case code == mysql.ER_TABLE_DEF_CHANGED:
		return errAfterSnapshot
	}
	return explainRange(s.conn, s.id(), err)
}

// Table implements [sourcedb.ColumnScan].
func (s *rangeScan) Table() *sourcedb.Table { return s.capture.Events }

// ReadColumns implements [sourcedb.ColumnScan].
func (s *rangeScan) ReadColumns(ctx context.Context, c sourcedb.Chunk, out *sourcedb.ColumnOutput, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	s.columns = out
	defer func() { s.columns = nil }()

	return s.Read(ctx, c, emit)
}

// checkDefinition returns an error if the server has another definition than the stream, or orders the key in another way than
// when the scan was opened. A definition does not have the collations that the order depends on.
func (s *rangeScan) checkDefinition() error {
	definition := s.capture.Definition
	if err := explainRead(s.conn, definition, nil); err != nil {
		return err
	}
	if !slices.ContainsFunc(s.key, func(name string) bool { return definition.Columns[definition.Column(name)].Charset != "" }) {
		return nil
	}

	present, err := server.NewChunker(s.conn, definition, s.key, "")
	if err == nil && present.Order() != s.chunker.Order() {
		return sourcedb.ErrOtherOrder
	}
	return err
}

// explainRange returns what an error of the server means for the load of a table.
func explainRange(conn *server.Conn, id schema.TableID, err error) error {
	switch code := server.Code(err); {
	case errors.Is(err, server.ErrUncommitted):
		return &sourcedb.WaitError{Reason: "a transaction is in the binlog but not yet visible. Check the semi-synchronous replicas"}
	case code == mysql.ER_LOCK_WAIT_TIMEOUT:
		return &sourcedb.WaitError{Reason: "another session has locked table " + id.String()}
	case server.IsMissing(err), code == mysql.ER_BAD_FIELD_ERROR, code == mysql.ER_TABLE_DEF_CHANGED:
		return tablescan.ErrChanged
	case code == mysql.ER_TABLEACCESS_DENIED_ERROR, code == mysql.ER_COLUMNACCESS_DENIED_ERROR,
		code == mysql.ER_DBACCESS_DENIED_ERROR:
		return &sourcedb.RangeError{Err: err, Statement: conn.Grant("SELECT", server.QuoteTable(id))}
	}
	return err
}
