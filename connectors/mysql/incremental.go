package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// maxWindowBytes limits the chunk of an incremental snapshot. A larger one is read again with fewer rows.
const maxWindowBytes = 32 << 20

// lockedPause is how long the stream goes on before a statement is tried again that has met a lock.
const lockedPause = 3 * time.Second

// incremental reads tables chunk by chunk while the log is followed. For each chunk it does this:
//
//  1. It notes where the log ends, and makes sure that a query sees all transactions up to there.
//  2. It reads the chunk into a window, and notes where the log ends then. That position is the fence.
//  3. The stream goes on to the fence. It applies the changes between the two positions to the window, too.
//  4. The rows in the window are sent. They are now exactly as the table has them at the stream's position.
//
// If the table's definition changes before the fence, the chunk is read again.
type incremental struct {
	*stream
	scan     *tableScan    // of the first job; nil before its first chunk
	pending  *pendingChunk // nil between step 4 and step 2
	progress cdc.Progress
	lockedAt time.Time // when a lock kept the last chunk from being read; zero if none did
}

// tableScan is what stays the same for the chunks of one definition of a table.
type tableScan struct {
	capture   *capture
	chunker   *server.Chunker
	highest   cdc.Bound // rows after it are new, and come from the log
	chunkRows int
}

// pendingChunk is a chunk that waits for the stream.
type pendingChunk struct {
	seen   binlog.Position // the chunk contains all transactions up to here
	fence  binlog.Position
	window *cdc.Window
	last   cdc.Bound
	err    error // why it could not be read; a schema change before the fence would explain that

	// correction is the server's definition if that differs from the catalog's. The chunk has no rows then. Unless a
	// statement in the log explains the difference, the correction is valid at the fence.
	correction *schema.Table
}

// isDue reports whether step has something to do.
func (n *incremental) isDue() bool {
	if len(n.offset.IncrementalJobs) == 0 || n.offset.IsPaused {
		return false
	}
	if n.pending == nil {
		return time.Since(n.lockedAt) >= lockedPause
	}
	return n.scanner.HasReached(n.pending.fence)
}

// step reads a chunk, or sends the one that the stream has reached.
func (n *incremental) step(ctx context.Context) error {
	job := &n.offset.IncrementalJobs[0]
	if chunk := n.pending; chunk != nil {
		n.pending = nil
		if chunk.correction != nil {
			n.applyCorrection(chunk.correction)
			return nil
		}
		return n.sendChunk(ctx, job, chunk)
	}

	defer n.signals.AllowInterruption(n.conn.Abort)()
	chunk := &pendingChunk{}
	chunk.err = n.conn.UnlessLocked(func() error { return n.readChunk(ctx, job, chunk) })
	if server.IsTransient(chunk.err) {
		return chunk.err
	}
	if errors.Is(chunk.err, server.ErrLocked) {
		n.status.Warn(cdc.Warning{Subject: job.Table.String(), Message: "an incremental snapshot waits for a lock of another session"})
		n.lockedAt = time.Now()
		return nil
	}
	n.lockedAt = time.Time{}

	var err error
	chunk.fence, err = n.conn.LogEnd()
	n.pending = chunk
	return err
}

// observeChange applies a change to the window, unless the chunk is known to contain it. To apply it again could undo a
// later change that is not logged, or remove an equal row.
func (n *incremental) observeChange(change *cdc.Change, commit *binlog.Transaction) {
	chunk := n.pending
	if chunk == nil || chunk.window == nil {
		return
	}

	// MariaDB logs an XA COMMIT before it carries it out, so the chunk may lack it.
	if n.conn.Order.IsBefore(chunk.seen, commit.End) || commit.Outcome == binlog.XACommitted {
		chunk.window.Apply(change)
	}
}

func (n *incremental) observeStatement(statement *schema.Statement) {
	if jobs := n.offset.IncrementalJobs; len(jobs) > 0 {
		if id := fromCDC(jobs[0].Table); statement.MayChange(id) || slices.Contains(statement.Tables, id) {
			n.scan, n.pending = nil, nil
		}
	}
}

// findCorrection returns the server's definition of a table if the catalog has another one, and else nil.
func (n *incremental) findCorrection(id schema.TableID) (*schema.Table, error) {
	known := n.tables.catalog.Table(id)
	if known == nil {
		return nil, nil
	}

	present, err := n.conn.DefinitionOf(id)
	if err != nil || known.ReadsLike(present.Table) {
		return nil, err
	}
	return present.Table, nil
}

func (n *incremental) applyCorrection(table *schema.Table) {
	n.log.Warn("the server has another definition of a table than the log has led to, and it is used from here on",
		"table", table.ID.String(), "position", n.offset.position.String())
	n.replaceDefinition(table)
	clear(n.tableMaps)
}

func (n *incremental) beginScan(ctx context.Context, job *cdc.Job) (_ *tableScan, err error) {
	if n.progress.Started.IsZero() {
		if n.progress, err = n.estimateProgress(n.offset.IncrementalJobs); err != nil {
			return nil, err
		}
	}

	id := fromCDC(job.Table)
	if !n.settings.captures(id) {
		return nil, errors.New("the table is not captured")
	}
	if job.SignalID == schemaChangeSignal && n.settings.hasOverride(id) { // the job is older than the override
		return nil, errors.New("it would send the rows that snapshot.select.statement.overrides leaves out")
	}

	definition := n.tables.catalog.Table(id)
	if definition == nil {
		if definition, err = n.presentDefinition(ctx, id, n.offset.position); err != nil {
			return nil, err
		}
		n.correctDefinition(definition)
	}

	scan := &tableScan{chunkRows: n.settings.ChunkRows}
	if scan.capture, err = n.tables.captureOf(definition); err != nil {
		return nil, err
	}

	key := definition.Key
	if len(key) == 0 {
		key = scan.capture.events.KeyNames
	}
	if scan.chunker, err = n.chunkerFor(definition, key, job); err != nil {
		return nil, err
	}
	if !scan.chunker.HasKey() {
		return nil, errors.New("the table has no key to divide it by; name a surrogate-key, or use the type blocking " +
			"(penstock connector snapshot with --blocking)")
	}

	if scan.highest, err = scan.chunker.HighestKey(n.conn); err != nil {
		return nil, err
	}
	return scan, nil
}

func (n *incremental) readChunk(ctx context.Context, job *cdc.Job, chunk *pendingChunk) (err error) {
	if chunk.seen, err = n.conn.LogEnd(); err != nil {
		return err
	}
	lockClause, err := n.awaitVisibility()
	if err != nil {
		return err
	}
	if n.scan == nil {
		if chunk.correction, err = n.findCorrection(fromCDC(job.Table)); chunk.correction != nil || err != nil {
			return err
		}
		if n.scan, err = n.beginScan(ctx, job); err != nil {
			return err
		}
	}

	for scan := n.scan; ; scan.chunkRows /= 2 {
		keys := server.Range{After: job.After, Last: scan.highest}
		if chunk.last, err = scan.chunker.NextBound(n.conn, keys, scan.chunkRows); err != nil {
			return err
		}
		if chunk.last != nil {
			keys.Last = chunk.last
		}

		chunk.window, err = n.readWindow(rangeQuery{scan.capture.values, scan.chunker, keys, lockClause})
		if chunk.window != nil || err != nil {
			return err
		}
		if scan.chunkRows == 1 {
			return errors.New("too many rows have the same surrogate-key")
		}
	}
}

// readWindow returns the rows of a query, or nil if they are too large.
func (n *incremental) readWindow(query rangeQuery) (*cdc.Window, error) {
	window := cdc.NewWindow(n.scan.capture.events)
	isTooLarge := false

	err := query.run(n.conn, func(row *cdc.Row) error {
		if isTooLarge = window.Size() > maxWindowBytes; !isTooLarge {
			window.Add(row)
		}
		return nil
	})
	if err != nil || isTooLarge {
		return nil, err
	}
	return window, nil
}

// awaitVisibility is step 1. It may leave the waiting to the query, and then returns the clause for that.
func (n *incremental) awaitVisibility() (lockClause string, err error) {
	if isCertain, err := n.conn.AwaitLoggedCommits(); isCertain || err != nil {
		return "", err
	}

	// Transactions are committed in the order of the log, so one of our own waits for all others.
	if id, ok := n.settings.writableSignalTable(); ok {
		if definition := n.tables.catalog.Table(id); definition != nil {
			table, mark := server.QuoteTable(id), server.QuoteText(uuid.NewString())
			err := n.conn.Exec("INSERT INTO " + table + " VALUES (" + mark + ", 'snapshot-window-open', '{}')")
			if err == nil { // without the right to delete, the row stays, as Debezium's do
				_ = n.conn.Exec("DELETE FROM " + table + " WHERE " + server.QuoteName(definition.Columns[0].Name) + " = " + mark)
				return "", nil
			}
		}
	}

	// A transaction keeps the locks on its rows until it is committed.
	return " LOCK IN SHARE MODE", n.conn.Exec("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
}

func (n *incremental) sendChunk(ctx context.Context, job *cdc.Job, chunk *pendingChunk) error {
	if chunk.err != nil {
		n.status.SignalFailed(job.SignalID, fmt.Errorf("the snapshot of table %s is given up: %w", job.Table, chunk.err))
		n.finishJob(cdc.JobFailed)
		return n.flush(ctx)
	}

	change := cdc.Change{
		Table:     n.scan.capture.events,
		Operation: cdc.Read,
		Source:    n.source.encode(snapshotOrigin(fromCDC(job.Table), n.offset.position, "incremental")),
	}
	for change.After = range chunk.window.Rows() {
		n.out.AddChange(&change)
		job.Rows++
		n.progress.Rows++
		if err := n.out.FlushIfFull(ctx); err != nil {
			return err
		}
	}

	if job.After = chunk.last; chunk.last == nil {
		n.log.Info("incremental snapshot of a table is done", "table", job.Table.String(), "rows", job.Rows)
		n.noteSnapshotDone(*job)
		n.finishJob(cdc.JobSucceeded)
	}
	return n.flush(ctx)
}

func (n *incremental) finishJob(result string) {
	n.offset.FinishIncrementalJob(n.out, result)
	n.scan = nil
}

// describe returns the progress as a part of the task's activity, and adds it to metrics.
func (n *incremental) describe(metrics map[string]float64) string {
	switch {
	case n.offset.IsPaused:
		return "; incremental snapshot: paused"
	case !n.lockedAt.IsZero():
		return "; incremental snapshot: waits for a lock of another session"
	case n.progress.Started.IsZero():
		return ""
	}
	return "; incremental snapshot: " + n.progress.Describe(n.offset.IncrementalJobs, metrics)
}
