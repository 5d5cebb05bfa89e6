package mysql

import (
	"context"
	"errors"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
	"github.com/penstockio/penstock/internal/wait"
)

// tableScan is the [sourcedb.Scan] for one definition of a table.
type tableScan struct {
	conn       *server.Conn
	capture    *captures.Capture
	chunker    *server.Chunker
	filter     string // a further condition, which means the same in any time zone; may be empty
	lockClause string

	columns *sourcedb.ColumnOutput // takes the usual rows, unless it is nil
}

func (s *tableScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	return s.chunker.NextBound(s.conn, server.Range{After: within.After, Last: within.Last}, rows)
}

func (s *tableScan) Read(_ context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.selectRange(s.conn, c, func(row *sourcedb.Row) error { return emit(s.capture.Events, row) })
}

// selectRange calls each with the rows.
func (s *tableScan) selectRange(conn *server.Conn, c sourcedb.Chunk, each func(*sourcedb.Row) error) error {
	table, keys := s.capture.Values, server.Range{After: c.After, Last: c.Last}
	needs := queryNeeds{utc: s.chunker.NeedsUTC(), invalidDates: s.chunker.NeedsInvalidDates()}

	return needs.run(conn, table, func(columns string) error {
		query := s.chunker.Select(columns, keys)
		if s.filter != "" {
			query += " AND " + s.filter
		}
		return table.SelectColumns(conn.Client, query+s.lockClause, s.columns, each)
	})
}

// AwaitLockRequest implements [sourcedb.LockWatcher]. A query of the table has to wait only if such a request is queued before it.
func (s *tableScan) AwaitLockRequest(ctx context.Context) error {
	const interval = 100 * time.Millisecond
	conn, err := s.conn.Another(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()

	err = conn.UnlessLocked(func() error {
		for wait.Sleep(ctx, interval) {
			if err := conn.Exec(s.touchSQL()); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
	if errors.Is(err, server.ErrLocked) {
		return nil
	}
	return err
}

// touchTableSQL returns a query that takes the metadata lock of a table, and reads no row.
func touchTableSQL(id schema.TableID) string {
	return "SELECT 1 FROM " + server.QuoteTable(id) + " LIMIT 0"
}

// touchSQL is like touchTableSQL for what a scan reads, which may be a query.
func (s *tableScan) touchSQL() string { return "SELECT 1 FROM " + s.chunker.From() + " LIMIT 0" }

// queryNeeds are the settings of the session that the condition of a query depends on.
type queryNeeds struct {
	utc, invalidDates bool
}

// run calls read with the select list of a table. A virtual column such as DATE(created_at) is computed in the session's
// time zone. The log has it in that of the application, which is usually the server's, so the query uses that zone too.
// The same holds for whether a text such as '2023-02-30' counts as a date.
func (n queryNeeds) run(conn *server.Conn, table *values.Table, read func(columns string) error) error {
	if !table.HasComputedColumns() || n.utc {
		return read(table.SelectList())
	}

	readInServerZone := func() error {
		return conn.InServerZone(func() error { return read(table.SelectListForAnyZone()) })
	}
	if n.invalidDates {
		return readInServerZone()
	}
	return conn.WithServerDates(readInServerZone)
}

// viewScan is the [sourcedb.Scan] that reads a table over the connections of a view.
type viewScan struct {
	tableScan
	readers   []*server.Conn
	guard     *viewGuard
	ownSelect string // the user's statement, whose result is one chunk
	boundErr  error  // why the last chunk has no upper bound
}

// NextBound leaves an error to the chunk's reader, which can tell whether the table was altered.
func (s *viewScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	if s.ownSelect != "" {
		return nil, nil
	}

	bound, err := s.tableScan.NextBound(within, rows)
	if err != nil {
		bound, s.boundErr = nil, err
	}
	return bound, nil
}

func (s *viewScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	conn := s.readers[c.Reader]
	defer context.AfterFunc(ctx, conn.Abort)()

	err := s.holdDefinition(ctx, conn)
	if c.Last == nil {
		err = errors.Join(err, s.boundErr)
	}
	if err == nil {
		err = s.selectRows(conn, c, func(row *sourcedb.Row) error { return emit(s.capture.Events, row) })
	}
	if err != nil {
		// The view is only closed when the earlier rows have been taken, and the table must not stay locked until then. The
		// AfterFunc is not enough: emit can see the end of ctx, and Read can return, before that function has started.
		conn.Abort()
		if server.Code(err) == mysql.ER_TABLE_DEF_CHANGED {
			return errSchemaChanged
		}
		return err
	}

	// An ALTER TABLE that waits for the snapshot would make all writers wait, so the table is released after each chunk.
	return conn.Exec("ROLLBACK TO SAVEPOINT no_tables")
}

func (s *viewScan) selectRows(conn *server.Conn, c sourcedb.Chunk, each func(*sourcedb.Row) error) error {
	if s.ownSelect == "" {
		return s.selectRange(conn, c, each)
	}

	table := s.capture.Values
	query, err := table.AdaptQuery(conn.Client, conn.Dialect, s.ownSelect, s.capture.Events.KeyNames)
	if err != nil {
		return err
	}
	return table.Select(conn.Client, query, each)
}

// holdDefinition keeps others from altering the table, and checks that nobody has. A view shows old rows, but always
// under the present definition.
func (s *viewScan) holdDefinition(ctx context.Context, conn *server.Conn) error {
	planned := s.capture.Definition
	if err := conn.Exec(touchTableSQL(planned.ID)); server.IsMissing(err) {
		return errSchemaChanged
	} else if err != nil {
		return err
	}

	present, err := conn.DefinitionOf(planned.ID)
	if err != nil {
		return err
	}
	if !present.Table.Equal(planned) {
		return errSchemaChanged
	}
	return s.guard.check(ctx, conn, planned.ID)
}
