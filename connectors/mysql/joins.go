package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// PrepareJoin implements [sourcedb.Joiner].
func (t *task) PrepareJoin() sourcedb.OpenJoin {
	return joinOver(t.settings, t.conn.Another)
}

// EndOfLog implements [sourcedb.Joiner].
func (t *task) EndOfLog() (sourcedb.Place, error) {
	end, err := t.conn.LogEnd()
	return placeOf(t.conn.Identity, end), err
}

// checkDocuments leaves wrong settings and an unreachable server to the other checks.
func checkDocuments(ctx context.Context, raw map[string]string) error {
	s, err := config.New(raw)
	if err != nil {
		return nil
	}
	conn, err := server.Connect(ctx, &s.Connection)
	if err != nil {
		return nil
	}
	defer conn.Close()
	return s.CheckDocuments(ctx, joinOver(s, conn.Another))
}

// joinSession is the [sourcedb.JoinSession].
type joinSession struct {
	settings     *config.Settings
	conn         *server.Conn
	stopAborting func() bool
}

func joinOver(s *config.Settings, connect func(context.Context) (*server.Conn, error)) sourcedb.OpenJoin {
	return func(ctx context.Context) (sourcedb.JoinSession, error) {
		conn, err := connect(ctx)
		if err != nil {
			return nil, err
		}

		j := &joinSession{settings: s, conn: conn, stopAborting: context.AfterFunc(ctx, conn.Abort)}
		err = conn.Exec("SET lock_wait_timeout=1, innodb_lock_wait_timeout=1", "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
		if err != nil {
			j.Close()
			return nil, err
		}
		return j, nil
	}
}

func (j *joinSession) Close() {
	j.stopAborting()
	j.conn.Close()
}

func (j *joinSession) Tables() (tables []sourcedb.TableID, _ error) {
	ids, err := j.conn.Tables(j.settings.IsCaptured)
	for _, id := range ids {
		tables = append(tables, schema.ToCDC(id))
	}
	return tables, err
}

func (j *joinSession) AwaitCommits() error { return j.conn.AwaitVisible() }

func (j *joinSession) Open(v sourcedb.Version) (*sourcedb.JoinedTable, error) {
	t, err := j.open(v.ID)
	if server.IsMissing(err) {
		return nil, tablescan.ErrChanged
	}
	return t, err
}

func (j *joinSession) open(id sourcedb.TableID) (*sourcedb.JoinedTable, error) {
	present, err := j.conn.DefinitionOf(schema.FromCDC(id))
	if err != nil {
		return nil, err
	}
	keys, err := j.conn.ForeignKeysOf(present.Table.ID)
	if err != nil {
		return nil, err
	}

	s, definition, scan := j.settings, present.Table, tableScan{conn: j.conn}
	rules := s.RulesFor(id, definition.ColumnNames(), relational.Lineage{})
	if scan.capture, err = captures.NewCapture(s, definition, rules, s.ValueOptions(j.conn.Dialect), connectapi.StringSchema); err != nil {
		return nil, err
	}
	if scan.chunker, err = server.NewChunker(j.conn, definition, definition.Key, ""); err != nil {
		return nil, err
	}

	t := &sourcedb.JoinedTable{Table: scan.capture.Events, Key: definition.Key, Indexes: indexesOf(definition), Quote: server.QuoteName}
	t.Scan = func(r sourcedb.TableRead) sourcedb.Scan {
		lookup := joinScan{scan}
		lookup.filter = lookupCondition(r, scan.capture, scan.chunker)
		return lookup
	}
	for _, key := range keys {
		parent := schema.ToCDC(j.conn.Dialect.Normalize(key.Parent))
		t.ForeignKeys = append(t.ForeignKeys, sourcedb.ForeignKey{Table: id, Parent: parent, Columns: key.Columns, ParentColumns: key.ParentColumns})
	}
	for _, name := range definition.ColumnNames() {
		collation := scan.chunker.CollationOf(name)
		if strings.HasSuffix(collation, "_ci") {
			t.IgnoresCase = append(t.IgnoresCase, name)
		}
		if strings.Contains(collation, "_") && !strings.Contains(collation, "_0900_") && !strings.Contains(collation, "_nopad_") {
			t.IgnoresPadding = append(t.IgnoresPadding, name)
		}
	}
	return t, nil
}

// indexesOf ends each index before its first expression.
func indexesOf(table *schema.Table) (indexes []sourcedb.Index) {
	for _, index := range table.Indexes {
		var columns []string
		for _, part := range index.Parts {
			if part.Column == "" {
				break
			}
			columns = append(columns, part.Column)
		}
		if len(columns) > 0 {
			indexes = append(indexes, sourcedb.Index{Columns: columns, IsUnique: index.IsUnique && len(columns) == len(index.Parts)})
		}
	}
	return indexes
}

// joinScan is the [sourcedb.Scan] of the rows that meet its filter.
type joinScan struct {
	tableScan
}

func (s joinScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	bound, err := s.chunker.Where(s.filter).NextBound(s.conn, server.Range{After: within.After, Last: within.Last}, rows)
	if err != nil {
		return nil, s.explain(err)
	}
	return bound, nil
}

// CountRows implements [sourcedb.RowCounter].
func (s joinScan) CountRows(within sourcedb.Chunk, limit int) (int, error) {
	rows := s.chunker.Where(s.filter).Select("1", server.Range{After: within.After, Last: within.Last})
	count, err := s.conn.Row(1, fmt.Sprintf("SELECT COUNT(*) FROM (%s LIMIT %d) AS counted", rows, limit))
	if err != nil {
		return 0, s.explain(err)
	}
	return strconv.Atoi(count[0])
}

func (s joinScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.explain(s.tableScan.Read(ctx, c, emit))
}

func (s joinScan) explain(err error) error {
	switch code := server.Code(err); {
	case slices.Contains(refusalsOfLookups, code):
		return sourcedb.ErrLookupRefused
	case code == mysql.ER_TABLE_DEF_CHANGED:
		return tablescan.ErrChanged
	}
	return explainRead(s.conn, s.capture.Definition, err)
}
