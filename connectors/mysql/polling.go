package mysql

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/dbidentity"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/polling"
)

// polledSystem returns the database as package polling reads it: with SELECT alone, and without a binlog.
func polledSystem(raw map[string]string) (*polling.System, error) {
	s, err := config.New(raw)
	if err != nil {
		return nil, err
	}

	return &polling.System{
		Settings: s.Settings.Settings,
		Connect: func(ctx context.Context, status *cdc.Status) (polling.Session, error) {
			return openPolled(ctx, s, status)
		},
		OpenPool: func(ctx context.Context, wanted int) (polling.Pool, error) {
			return openSnapshotPool(ctx, s, wanted)
		},
		Classify:  classify,
		Name:      "mysql",
		Address:   s.Connection.Address(),
		Namespace: s.Database,
		Dialect:   tablestream.MySQL,
		Domain:    table.Domain{HasInvalidDates: true, OnlyFiniteNumbers: true, OnlyUsualYears: true},
	}, nil
}

// polledSession is the [polling.Session].
type polledSession struct {
	*rangeSession
	isFrozen bool

	// These are set if the connection is borrowed.
	pool    *snapshotPool
	release func()
}

// polledSettings returns the statements that prepare a connection, besides those of rangeSettings.
func polledSettings(s *config.Settings) []string {
	statements := []string{"SET SESSION TRANSACTION READ ONLY"}
	if s.Database != "" { // for the names in queries
		statements = append(statements, "USE "+server.QuoteName(s.Database))
	}
	return statements
}

func openPolled(ctx context.Context, s *config.Settings, status *cdc.Status) (polling.Session, error) {
	opened, err := openRangeSession(ctx, s, status)
	if err != nil {
		return nil, err
	}

	session := &polledSession{rangeSession: opened.(*rangeSession)}
	if err := session.conn.Exec(polledSettings(s)...); err != nil {
		session.Close()
		return nil, err
	}
	return session, nil
}

func (s *polledSession) Close() {
	if s.release != nil {
		s.release()
	} else {
		s.conn.Close()
	}
}

func (s *polledSession) Structures() sourcedb.StructureReader {
	return &task{settings: s.settings, conn: s.conn, tables: s.tables.WithCatalog(schema.NewCatalog(s.conn.Dialect))}
}

// IdentifyDatabase implements [polling.Identifier].
func (s *polledSession) IdentifyDatabase(_ context.Context, namespace string) (string, error) {
	switch row, err := s.conn.Row(1, dbidentity.MySQL(namespace)); {
	case err == nil:
		return dbidentity.MySQLReplica(row[0], func(columns int, statement string) [][]string {
			rows, _ := s.conn.Rows(columns, statement) // MySQL and MariaDB each lack some variables
			return rows
		}), nil
	case server.Code(err) == 0:
		return "", err
	}
	return "", nil // the server only speaks MySQL's protocol
}

func (s *polledSession) Freeze(context.Context, string) (string, error) {
	s.isFrozen = true
	return "", freeze(s.conn)
}

func (s *polledSession) List(context.Context) (objects []polling.Object, _ error) {
	isInScope := func(id schema.TableID) bool { return s.settings.CapturesDatabase(id.Database) }
	tables, err := s.conn.Tables(isInScope)
	if err != nil {
		return nil, err
	}
	views, err := s.conn.Views(isInScope)

	for i, id := range slices.Concat(tables, views) {
		objects = append(objects, polling.Object{ID: schema.ToCDC(id), IsView: i >= len(tables), IsLeftOut: !s.settings.IsCaptured(id)})
	}
	return objects, err
}

// DescribeAhead prefetches the queries of Describe.
func (s *polledSession) DescribeAhead(_ context.Context, objects []polling.Object) iter.Seq2[int, polling.Object] {
	return server.Prefetching(s.conn, objects, func(o polling.Object) []string {
		if o.IsView || o.SQL != "" {
			return nil
		}
		id := schema.FromCDC(o.ID)
		return []string{server.DefinitionQuery(id), server.ColumnsQuery(id), server.SizeQuery(id)}
	})
}

var autoIncrement = regexp.MustCompile(` AUTO_INCREMENT=\d+`)

func (s *polledSession) Describe(_ context.Context, o polling.Object) (*polling.Table, error) {
	scan := &polledScan{object: o}
	scan.conn, scan.isPooled = s.conn, s.pool != nil
	t, err := s.describe(scan)
	return t, scan.explain(err)
}

func (s *polledSession) describe(scan *polledScan) (*polling.Table, error) {
	present, err := scan.readDefinition()
	if err != nil {
		return nil, err
	}
	d := present.Table
	if scan.capture, err = s.captureOf(d); err != nil {
		return nil, err
	}

	scan.key = scan.capture.NextVersion(sourcedb.Version{}, nil).Key
	if scan.object.SQL != "" {
		scan.chunker = server.NewQueryChunker(d, scan.object.SQL)
	} else if scan.chunker, err = server.NewChunker(s.conn, d, scan.key, ""); err != nil {
		return nil, err
	}

	size, err := s.conn.SizeOf(d.ID)
	if err != nil {
		return nil, err
	}
	return &polling.Table{
		RangeScan: s.asRangeScan(scan, scan.chunker, rowsPerChunk(size, d)),
		Encoding:  scan.capture.Events,
		Key:       scan.key,
		Size:      tablescan.Size{Rows: size.Rows, Bytes: size.Rows * size.RowBytes},
		Structure: autoIncrement.ReplaceAllString(present.SQL, ""),
	}, nil
}

func (s *polledSession) Begin(_ context.Context, scans ...sourcedb.Scan) (err error) {
	if !s.isFrozen {
		err = s.conn.Exec("START TRANSACTION READ ONLY")
	}
	for i := 0; i < len(scans) && err == nil; i++ {
		scan := scans[i].(*polledScan)
		if err = scan.explain(scan.hold()); err == nil && s.pool != nil {
			s.pool.held.note(scan.touchSQL())
		}
	}
	return err
}

func (s *polledSession) End() error {
	if s.isFrozen {
		return releaseTables(s.conn)
	}
	return s.rangeSession.End()
}

// These are found by type assertions.
var _ interface {
	polling.CursorScan
	sourcedb.LockWatcher
	sourcedb.ColumnScan
} = (*polledScan)(nil)

// polledScan is a rangeScan for the present definition of a table. It is also the [polling.CursorScan].
type polledScan struct {
	rangeScan
	object polling.Object
}

// explain keeps the server's words about a query, since they name the table that is missing or forbidden.
func (s *polledScan) explain(err error) error {
	if s.isPooled && server.Code(err) == mysql.ER_TABLE_DEF_CHANGED {
		return errAfterSnapshot
	}

	explained := explainRange(s.conn, schema.FromCDC(s.object.ID), err)
	if _, isWait := errors.AsType[*sourcedb.WaitError](explained); s.object.SQL != "" && !isWait {
		return err
	}
	return explained
}

func (s *polledScan) readDefinition() (server.Definition, error) {
	switch id := schema.FromCDC(s.object.ID); {
	case s.object.SQL != "":
		return s.conn.DefinitionOfQuery(id, s.object.SQL)
	case s.object.IsView:
		return s.conn.DefinitionOfView(id)
	default:
		return s.conn.DefinitionOf(id)
	}
}

// hold takes the metadata locks, and checks the definition under them.
func (s *polledScan) hold() error {
	if err := s.conn.Exec(s.touchSQL()); err != nil {
		return err
	}
	if !s.object.IsView {
		return s.checkDefinition()
	}

	present, err := s.readDefinition()
	if err == nil && !s.capture.Definition.ReadsLike(present.Table) {
		return tablescan.ErrChanged
	}
	return err
}

func (s *polledScan) Highest(_ context.Context, column string) (string, error) {
	d, name, rows := s.capture.Definition, server.QuoteName(column), s.chunker
	switch d.Columns[d.Column(column)].Type {
	case "timestamp":
		rows = rows.Where(name + " <= NOW(6)")
	case "datetime", "date": // they may be in any time zone
		rows = rows.Where(name + " <= NOW(6) + INTERVAL 14 HOUR")
	}
	return s.highestIn(rows, name)
}

// HighestBelow implements [polling.CursorProber].
func (s *polledScan) HighestBelow(_ context.Context, column, limit string) (string, error) {
	name := server.QuoteName(column)
	return s.highestIn(s.chunker.Where(name+" < "+server.QuoteText(limit)), name)
}

func (s *polledScan) highestIn(rows *server.Chunker, name string) (string, error) {
	row, err := s.conn.Row(1, rows.Select("CONCAT(MAX("+name+"))", server.Range{}))
	if err != nil {
		return "", s.explain(err)
	}
	return row[0], nil
}

func (s *polledScan) ReadFrom(ctx context.Context, column, lowest string, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	d, narrowed := s.capture.Definition, s.rangeScan
	narrowed.filter = server.QuoteName(column) + " >= " + server.QuoteText(lowest)
	if d.Columns[d.Column(column)].Type == "timestamp" && s.capture.Values.HasComputedColumns() {
		// The session may then be in the server's time zone, in which an hour can occur twice.
		narrowed.filter = fmt.Sprintf("%s >= CONVERT_TZ(%s, '+00:00', @@time_zone) - INTERVAL 1 HOUR",
			server.QuoteName(column), server.QuoteText(lowest))
	}
	return narrowed.Read(ctx, sourcedb.Chunk{}, emit)
}

func (s *polledScan) IsIndexed(_ context.Context, column string) (bool, error) {
	return slices.ContainsFunc(indexesOf(s.capture.Definition), func(i sourcedb.Index) bool { return i.Columns[0] == column }), nil
}
