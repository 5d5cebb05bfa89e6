package mysql

import (
	"context"
	"errors"
	"fmt"
	"time"
	"uuid"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// lockedPause is how long the stream goes on before a statement is tried again that has met a lock.
const lockedPause = 3 * time.Second

// incremental is the stream's [cdc.ChunkReader]. Before each chunk it notes where the log ends, and makes sure that a
// query sees all transactions up to there. If the table's definition changes before the fence, the chunk is read again.
type incremental struct {
	scan    *tableScan     // of the first job; nil before its first chunk
	highest sourcedb.Bound // rows after it are new, and come from the log
	fence   *fence         // of the last chunk; nil before the first
}

// fence is the [cdc.Fence] of a chunk.
type fence struct {
	*stream
	seen    binlog.Position // the chunk contains all transactions up to here
	end     binlog.Position // of the log after it was read
	err     error           // why it could not be read; a schema change before the fence would explain that
	isStale bool            // the table's definition has changed since

	// correction is the server's definition if that differs from the catalog's. The chunk has no rows then. Unless a
	// statement in the log explains the difference, the correction is valid at the fence.
	correction *schema.Table
}

// ReadChunk implements [cdc.ChunkReader].
func (s *stream) ReadChunk(ctx context.Context, w *cdc.Window) (_ cdc.Fence, err error) {
	defer context.AfterFunc(ctx, s.conn.Abort)()
	if w.IsFirst {
		s.incremental.scan = nil
	}

	f := &fence{stream: s}
	f.err = s.conn.UnlessLocked(func() error { return s.fillWindow(ctx, w, f) })
	if server.IsTransient(f.err) {
		return nil, f.err
	}
	if errors.Is(f.err, server.ErrLocked) {
		const text = "an incremental snapshot waits for a lock of another session"
		s.status.Warn(cdc.Warning{Subject: w.Job.Table.String(), Message: text})
		return nil, &sourcedb.WaitError{Reason: "a lock of another session", Pause: lockedPause}
	}

	s.incremental.fence = f
	f.end, err = s.conn.LogEnd()
	return f, err
}

// MayLack is false for a change that the chunk is known to contain. To apply it again could undo a later change that is
// not logged, or remove an equal row.
func (f *fence) MayLack() bool {
	// MariaDB logs an XA COMMIT before it carries it out, so the chunk may lack it.
	commit := f.sender.commit
	return f.conn.Order.IsBefore(f.seen, commit.End) || commit.Outcome == binlog.XACommitted
}

func (f *fence) IsReached() (bool, error) {
	return f.isStale || f.scanner.HasReached(f.end), nil
}

func (f *fence) Pass() error {
	switch {
	case f.isStale:
	case f.correction != nil:
		f.applyCorrection(f.correction)
	case server.IsMissing(f.err):
		return fmt.Errorf("%w: %w", cdc.ErrTableGone, f.err)
	default:
		return f.err
	}
	return &sourcedb.WaitError{}
}

// discardChunk has the chunk read again, with a new scan, if its table is one that has changed.
func (s *stream) discardChunk(hasChanged func(schema.TableID) bool) {
	if jobs := s.offset.IncrementalJobs; len(jobs) == 0 || !hasChanged(schema.FromCDC(jobs[0].Table)) {
		return
	}

	s.incremental.scan = nil
	if f := s.incremental.fence; f != nil {
		f.isStale = true
	}
}

// findCorrection returns the server's definition of a table if the catalog has another one, and else nil.
func (s *stream) findCorrection(id schema.TableID) (*schema.Table, error) {
	known := s.tables.Catalog.Table(id)
	if known == nil {
		return nil, nil
	}

	present, err := s.conn.DefinitionOf(id)
	if err != nil || known.ReadsLike(present.Table) {
		return nil, err
	}
	return present.Table, nil
}

func (s *stream) applyCorrection(table *schema.Table) {
	s.log.Warn("the server has another definition of a table than the binlog has led to, and it is used from here on",
		"table", table.ID.String(), "position", s.offset.Position.String())
	s.replaceDefinition(table)
	clear(s.tableMaps)
}

func (s *stream) beginScan(ctx context.Context, job *sourcedb.Job) (_ *tableScan, err error) {
	id := schema.FromCDC(job.Table)
	if !s.settings.IsCaptured(id) {
		return nil, cdc.ErrTableGone
	}
	if job.SignalID == sourcedb.SchemaChangeSignal && s.settings.HasOverride(id) { // the job is older than the override
		return nil, errors.New("it would send the rows that snapshot.select.statement.overrides leaves out")
	}

	definition := s.tables.Catalog.Table(id)
	if definition == nil {
		if definition, err = s.presentDefinition(ctx, id, s.offset.Position); err != nil {
			return nil, err
		}
		s.correctDefinition(definition)
	}

	scan := &tableScan{conn: s.conn}
	if scan.capture, err = s.tables.CaptureOf(definition); err != nil {
		return nil, err
	}

	key := definition.Key
	if len(key) == 0 {
		key = scan.capture.Events.KeyNames
	}
	if scan.chunker, err = s.chunkerFor(definition, key, job); err != nil {
		return nil, err
	}
	if !scan.chunker.HasKey() {
		return nil, cdc.ErrNoKey
	}

	if s.incremental.highest, err = scan.chunker.HighestKey(s.conn); err != nil {
		return nil, err
	}
	return scan, nil
}

func (s *stream) fillWindow(ctx context.Context, w *cdc.Window, f *fence) (err error) {
	if f.seen, err = s.conn.LogEnd(); err != nil {
		return err
	}
	lockClause, err := s.awaitVisibility()
	if err != nil {
		return err
	}

	n := &s.incremental
	if n.scan == nil {
		if f.correction, err = s.findCorrection(schema.FromCDC(w.Job.Table)); f.correction != nil || err != nil {
			return err
		}
		if n.scan, err = s.beginScan(ctx, w.Job); err != nil {
			return err
		}
	}

	n.scan.lockClause = lockClause
	return w.Fill(ctx, n.scan, n.highest)
}

// awaitVisibility waits until queries see all logged transactions. It may leave the waiting to the query, and then
// returns the clause for that.
func (s *stream) awaitVisibility() (lockClause string, err error) {
	if isCertain, err := s.conn.AwaitLoggedCommits(); isCertain || err != nil {
		return "", err
	}

	// Transactions are committed in the order of the log, so one of our own waits for all others.
	if id, ok := s.settings.WritableSignalTable(); ok {
		if definition := s.tables.Catalog.Table(id); definition != nil {
			table, mark := server.QuoteTable(id), server.QuoteText(uuid.New().String())
			err := s.conn.Exec("INSERT INTO " + table + " VALUES (" + mark + ", 'snapshot-window-open', '{}')")
			if err == nil { // without the right to delete, the row stays, as Debezium's do
				_ = s.conn.Exec("DELETE FROM " + table + " WHERE " + server.QuoteName(definition.Columns[0].Name) + " = " + mark)
				return "", nil
			}
		}
	}

	// A transaction keeps the locks on its rows until it is committed.
	return " LOCK IN SHARE MODE", s.conn.Exec("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
}
