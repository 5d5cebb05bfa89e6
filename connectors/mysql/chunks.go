package mysql

import (
	"context"
	"errors"
	"iter"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// tablePlan describes how a consistent snapshot reads a table.
type tablePlan struct {
	job       cdc.Job
	capture   *capture
	chunker   *server.Chunker
	chunkRows int
	ownSelect string // the user's statement, whose result is one chunk
}

// chunk is a part of a table. The last one has no upper bound.
type chunk struct {
	*tablePlan
	cdc.Chunk
	err error // why its upper bound is not known
}

func (c *chunk) keys() server.Range {
	return server.Range{After: c.After, Last: c.Last}
}

// readChunks reads and sends the rows of the tables.
func (t *task) readChunks(ctx context.Context, v *view, tables []*tablePlan) error {
	progress, err := t.estimateProgress(t.offset.ConsistentJobs)
	if err != nil {
		return err
	}
	w := t.newSnapshotWriter(progress)
	plan := cdc.ChunkPlan[*chunk]{
		Chunks: divideTables(t.conn, tables),
		OnRow:  func(c *chunk, row *cdc.Row) error { return w.AddRow(ctx, &c.Chunk, row) },
		OnEnd:  func(c *chunk) error { w.EndChunk(&c.Chunk); return nil },
	}
	guard := newViewGuard(v, tables)
	for _, conn := range v.readers {
		if err := conn.Exec(t.settings.lockTimeoutSQL(), "SAVEPOINT no_tables"); err != nil {
			return err
		}
		plan.Readers = append(plan.Readers, chunkReader{conn, guard}.read)
	}

	return w.Finish(ctx, cdc.ReadChunks(ctx, plan))
}

func (t *task) newSnapshotWriter(progress cdc.Progress) *cdc.SnapshotWriter {
	return cdc.NewSnapshotWriter(t.out, t.status, cdc.SnapshotTask{
		State:    &t.offset.SnapshotState,
		Progress: progress,
		Position: t.offset.describe(),
		Source: func(table cdc.TableID, mark string) []byte {
			return t.source.encode(snapshotOrigin(fromCDC(table), t.offset.position, mark))
		},
		Flush:     t.flush,
		OnJobDone: t.noteSnapshotDone,
	})
}

// divideTables yields the chunks of the tables. Any bounds are correct, so they need not come from the view.
func divideTables(conn *server.Conn, tables []*tablePlan) iter.Seq[*chunk] {
	return func(yield func(*chunk) bool) {
		for _, table := range tables {
			for after := table.job.After; ; {
				c := &chunk{tablePlan: table, Chunk: cdc.Chunk{Job: &table.job, Table: table.capture.events, After: after}}
				if table.ownSelect == "" {
					c.Last, c.err = table.chunker.NextBound(conn, c.keys(), table.chunkRows)
				}

				if !yield(c) {
					return
				}
				if after = c.Last; after == nil {
					break
				}
			}
		}
	}
}

// chunkReader reads chunks over one connection of a view.
type chunkReader struct {
	conn  *server.Conn
	guard *viewGuard
}

func (r chunkReader) read(ctx context.Context, c *chunk, each func(*cdc.Row) error) error {
	defer context.AfterFunc(ctx, r.conn.Abort)()

	err := errors.Join(r.holdDefinition(ctx, c), c.err)
	if err == nil {
		err = r.selectRows(c, each)
	}
	if server.Code(err) == mysql.ER_TABLE_DEF_CHANGED {
		err = errSchemaChanged
	}
	if err != nil {
		return &jobError{c.job, err}
	}

	// An ALTER TABLE that waits for the snapshot would make all writers wait, so the table is released after each chunk.
	return r.conn.Exec("ROLLBACK TO SAVEPOINT no_tables")
}

func (r chunkReader) selectRows(c *chunk, each func(*cdc.Row) error) error {
	table := c.capture.values
	if c.ownSelect == "" {
		return rangeQuery{table: table, chunker: c.chunker, keys: c.keys()}.run(r.conn, each)
	}

	query, err := table.AdaptQuery(r.conn.Client, r.conn.Dialect, c.ownSelect, c.capture.events.KeyNames)
	if err != nil {
		return err
	}
	return table.Select(r.conn.Client, query, each)
}

// rangeQuery reads the rows of a table in a range of keys.
type rangeQuery struct {
	table      *values.Table
	chunker    *server.Chunker
	keys       server.Range
	lockClause string
}

// run calls each with the rows. A virtual column such as DATE(created_at) is computed in the session's time zone. The
// log has it in that of the application, which is usually the server's, so the query uses that zone too. The same
// holds for whether a text such as '2023-02-30' counts as a date.
func (q rangeQuery) run(conn *server.Conn, each func(*cdc.Row) error) error {
	read := func(columns string) error {
		return q.table.Select(conn.Client, q.chunker.Select(columns, q.keys)+q.lockClause, each)
	}

	if !q.table.HasComputedColumns() || q.chunker.NeedsUTC() {
		return read(q.table.SelectList())
	}

	readInServerZone := func() error {
		return conn.InServerZone(func() error { return read(q.table.SelectListForAnyZone()) })
	}
	if q.chunker.NeedsInvalidDates() {
		return readInServerZone()
	}
	return conn.WithServerDates(readInServerZone)
}

// holdDefinition keeps others from altering the table, and checks that nobody has. A view shows old rows, but always
// under the present definition.
func (r chunkReader) holdDefinition(ctx context.Context, c *chunk) error {
	planned := c.capture.definition
	if err := r.conn.Exec("SELECT 1 FROM " + server.QuoteTable(planned.ID) + " LIMIT 0"); server.IsMissing(err) {
		return errSchemaChanged
	} else if err != nil {
		return err
	}

	present, err := r.conn.DefinitionOf(planned.ID)
	if err != nil {
		return err
	}
	if !present.Table.Equal(planned) {
		return errSchemaChanged
	}
	return r.guard.check(ctx, r.conn, planned.ID)
}
