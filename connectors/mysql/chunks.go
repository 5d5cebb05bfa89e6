package mysql

import (
	"context"
	"errors"
	"iter"
	"time"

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
	keys server.Range
	err  error // why its upper bound is not known
	rows int64 // that were passed on
}

// readChunks reads and sends the rows of the tables.
func (t *task) readChunks(ctx context.Context, v *view, tables []*tablePlan) error {
	progress, err := t.estimateProgress(t.offset.snapshotJobs)
	if err != nil {
		return err
	}
	w := &snapshotWriter{task: t, progress: progress}
	w.report()

	plan := cdc.ChunkPlan[*chunk]{
		Chunks: divideTables(t.conn, tables),
		OnRow:  func(c *chunk, row *cdc.Row) error { return w.addRow(ctx, c, row) },
		OnEnd:  w.endChunk,
	}
	guard := newViewGuard(v, tables)
	for _, conn := range v.readers {
		if err := conn.Exec(t.settings.lockTimeoutSQL(), "SAVEPOINT no_tables"); err != nil {
			return err
		}
		plan.Readers = append(plan.Readers, chunkReader{conn, guard}.read)
	}

	if err := cdc.ReadChunks(ctx, plan); err != nil {
		w.sendHeldRow("true")
		w.noteEndedChunks()
		return err
	}

	w.sendHeldRow("last")
	w.noteEndedChunks()
	w.report()
	t.notifySnapshot("COMPLETED", nil)
	t.log.Info("snapshot is done", "rows", w.progress.Rows, "seconds", time.Since(progress.Started).Seconds())
	return t.flush(ctx)
}

// divideTables yields the chunks of the tables. Any bounds are correct, so they need not come from the view.
func divideTables(conn *server.Conn, tables []*tablePlan) iter.Seq[*chunk] {
	return func(yield func(*chunk) bool) {
		for _, table := range tables {
			for after := table.job.After; ; {
				c := &chunk{tablePlan: table, keys: server.Range{After: after}}
				if table.ownSelect == "" {
					c.keys.Last, c.err = table.chunker.NextBound(conn, c.keys, table.chunkRows)
				}

				if !yield(c) {
					return
				}
				if after = c.keys.Last; after == nil {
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
		return rangeQuery{table: table, chunker: c.chunker, keys: c.keys}.run(r.conn, each)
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

// snapshotWriter makes the events for the rows of a consistent snapshot. It holds each row back until the next one
// comes, because the last row of a table, and of the snapshot, is marked as such.
type snapshotWriter struct {
	*task
	progress cdc.Progress

	held      cdc.Row
	heldTable *tablePlan // nil if no row is held
	heldMark  string     // unless the row turns out to be a last one

	ended []*chunk // whose rows were all sent, except perhaps the held one

	// The source of an event is the same as that of the one before, unless its table or its mark is another.
	change     cdc.Change
	changeMark string
}

func (w *snapshotWriter) addRow(ctx context.Context, c *chunk, row *cdc.Row) error {
	mark := "true"
	switch w.heldTable {
	case c.tablePlan:
		w.sendHeldRow(w.heldMark)
	case nil:
		if c.keys.After == nil {
			mark = "first"
		}
	default:
		if w.heldMark != "first" {
			w.heldMark = "last_in_data_collection"
		}
		w.sendHeldRow(w.heldMark)
		mark = "first_in_data_collection"
	}

	w.held.Data, w.held.Ends = append(w.held.Data[:0], row.Data...), append(w.held.Ends[:0], row.Ends...)
	w.heldTable, w.heldMark = c.tablePlan, mark
	c.rows++

	if len(w.ended) > 0 {
		w.noteEndedChunks()
		w.report()
		return w.flush(ctx)
	}
	if w.out.IsFull() {
		w.report()
	}
	return flushIfFull(ctx, w.out)
}

func (w *snapshotWriter) sendHeldRow(mark string) {
	if w.heldTable == nil {
		return
	}

	if capture := w.heldTable.capture; w.change.Table != capture.events || w.changeMark != mark {
		source := w.source.encode(snapshotOrigin(capture.definition.ID, w.offset.position, mark))
		w.change = cdc.Change{Table: capture.events, Operation: cdc.Read, After: &w.held, Source: source}
		w.changeMark = mark
	}

	w.out.AddChange(&w.change)
	w.progress.Rows++
}

func (w *snapshotWriter) endChunk(c *chunk) error {
	w.ended = append(w.ended, c)
	return nil
}

// noteEndedChunks moves the jobs in the offset after the chunks that have ended. None of their rows may be held.
func (w *snapshotWriter) noteEndedChunks() {
	for _, c := range w.ended {
		job := &w.offset.snapshotJobs[0]
		job.UseOrder(c.job.Order)
		job.After = c.keys.Last
		job.Rows += c.rows

		if c.keys.Last == nil {
			w.log.Info("snapshot of a table is done", "table", job.Table.String(), "rows", job.Rows)
			w.notifySnapshot("TABLE_SCAN_COMPLETED", scanDetails(*job, "SUCCEEDED"))
			w.noteSnapshotDone(*job)
			w.offset.snapshotJobs = w.offset.snapshotJobs[1:]
		}
	}
	w.ended = nil
}

func (w *snapshotWriter) report() {
	metrics := map[string]float64{}
	w.status.report("snapshot: "+w.progress.Describe(w.offset.snapshotJobs, metrics), &w.offset, metrics)
}
