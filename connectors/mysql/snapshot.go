package mysql

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// FirstSnapshot implements [cdc.Snapshots]. It also gives the task the definitions of the tables.
func (t *task) FirstSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	t.warnOfEarlierRun(ctx)
	ancestries, err := t.earlierAncestries(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.showWorkTables(); err != nil {
		return nil, err
	}

	v, err := t.openFirstView(ctx)
	if err != nil {
		return nil, err
	}
	v.definitions.ancestries = ancestries
	if err := t.beginAt(ctx, v); err != nil {
		v.close()
		return nil, err
	}
	return &snapshot{task: t, view: v}, nil
}

// beginAt gives the task its first offset.
func (t *task) beginAt(ctx context.Context, v *view) error {
	first, err := t.firstOffset(ctx, v)
	if err != nil {
		return err
	}
	t.offset = first

	if err := t.useDefinitions(ctx, v.definitions); err != nil {
		return err
	}
	if err := t.publishDefinitions(ctx, v); err != nil {
		return err
	}
	t.driver.AnnounceSnapshot(first.ConsistentJobs)
	return nil
}

func (t *task) openFirstView(ctx context.Context) (*view, error) {
	if t.settings.ReadsRows && !t.loadsRanges() {
		return t.openView(ctx, t.snapshotThreads, t.settings.WantsDefinition)
	}
	if t.settings.SnapshotMode != "never" {
		return t.openView(ctx, 0, t.settings.WantsDefinition)
	}

	// With snapshot.mode=never, the log is read from its start.
	files, err := t.conn.LogFiles()
	if err != nil {
		return nil, err
	}
	v := &view{position: binlog.Position{File: files[0].File, Pos: binlog.FirstEvent}}
	v.definitions, err = t.readDefinitions(ctx, v.position, t.settings.WantsDefinition)
	return v, err
}

func (t *task) firstOffset(ctx context.Context, v *view) (o offsets.Offset, err error) {
	o = offsets.Offset{
		Position: v.position,
		GTIDs:    v.gtids,
		Seconds:  time.Now().Unix(),
		Extension: offsets.Extension{
			Server:        t.conn.Identity,
			SnapshotState: t.offset.Cleared(),
			TableLists:    t.settings.TableLists(),
			DueSnapshots:  t.offset.DueSnapshots,
		},
	}
	if t.conn.Dialect.IsMariaDB {
		if o.GTIDs, err = t.conn.MariaDBGTIDsAt(v.position); err != nil {
			return o, err
		}
	}

	fileStart := binlog.Position{File: v.position.File, Pos: binlog.FirstEvent}
	if o.Fingerprint, err = t.conn.FingerprintAt(ctx, fileStart); err != nil {
		return o, err
	}

	var tables []sourcedb.TableID
	for _, definition := range v.definitions.tables {
		id := definition.Table.ID
		if definition.Table.IsSequence || !t.settings.IsCaptured(id) {
			continue
		}
		if t.settings.ReadsRows {
			tables = append(tables, schema.ToCDC(id))
		}
	}
	o.ConsistentJobs, err = t.driver.FirstJobs(tables)
	return o, err
}

// NextSnapshot implements [cdc.Snapshots].
func (t *task) NextSnapshot(ctx context.Context) (cdc.Snapshot, error) {
	if err := t.loadCatalog(ctx); err != nil {
		return nil, err
	}
	if t.offset.IsInFirstSnapshot() && !t.settings.ReadsRows && !t.settings.RecoversHistory {
		t.status.ShowCancelledSnapshot(t.offset.ConsistentJobs)
		t.offset.ConsistentJobs = nil
		return nil, nil
	}

	if t.loadsRanges() {
		return t.defineQueued(ctx)
	}

	// Most of the log is read before the view is opened, since the server has to keep old rows for a view.
	end, err := t.conn.LogEnd()
	if err != nil {
		return nil, err
	}
	if err := t.followLogTo(ctx, end); err != nil || len(t.offset.ConsistentJobs) == 0 {
		return nil, err
	}

	v, err := t.openView(ctx, t.snapshotThreads, t.settings.IsCaptured)
	if err != nil && isFinal(err) && !t.offset.IsInFirstSnapshot() {
		t.driver.AbandonSnapshots(err)
		return nil, t.out.Flush(ctx)
	}
	if err != nil {
		return nil, err
	}
	if err := t.followLogTo(ctx, v.position); err != nil {
		v.close()
		return nil, err
	}
	return &snapshot{task: t, view: v}, nil
}

// defineQueued returns a snapshot without readers. The stream waits for it, so it only has the tables that are new or in doubt.
func (t *task) defineQueued(ctx context.Context) (cdc.Snapshot, error) {
	const attempts = 5
	for range attempts {
		end, err := t.conn.LogEnd()
		if err != nil {
			return nil, err
		}
		if err := t.followLogTo(ctx, end); err != nil || len(t.offset.ConsistentJobs) == 0 {
			return nil, err
		}

		hasJob := map[sourcedb.TableID]bool{}
		for _, job := range t.replicas.Jobs() {
			hasJob[job.Table] = true
		}
		isWanted := func(id schema.TableID) bool {
			isSettled := t.tables.Catalog.Table(id) != nil && t.replicas.Wants(schema.ToCDC(id), 0) && !hasJob[schema.ToCDC(id)]
			return t.settings.IsCaptured(id) && !isSettled
		}
		// A table that is created after the position is left to the stream.
		isAwaited := func(id schema.TableID) bool {
			_, isKnown := t.replicas.Known(schema.ToCDC(id), 0)
			return isKnown && isWanted(id)
		}

		v := &view{position: end}
		if err = t.conn.AwaitVisible(); err == nil {
			v.definitions, err = t.readDefinitions(ctx, end, isWanted)
		}
		switch {
		case err != nil && isFinal(err):
			t.driver.AbandonSnapshots(err)
			return nil, t.out.Flush(ctx)
		case err != nil:
			return nil, err
		case !slices.ContainsFunc(v.definitions.changed, isAwaited):
			return &snapshot{task: t, view: v}, nil
		}
	}
	return nil, errSchemaChanged
}

// isFinal reports whether a snapshot is not tried again after an error.
func isFinal(err error) bool {
	return !server.IsTransient(err) && !errors.Is(err, errSchemaChanged) && !errors.Is(err, context.Canceled)
}

// snapshot is a view at the offset's position.
type snapshot struct {
	*task
	view         *view
	stopAborting func() bool // nil before Plan
}

// Close implements [cdc.Snapshot].
func (s *snapshot) Close() {
	if s.stopAborting != nil {
		s.stopAborting()
	}
	s.view.close()
}

// Plan implements [cdc.Snapshot]. It removes the jobs for tables that are gone, or no longer captured.
func (s *snapshot) Plan(ctx context.Context) (cdc.Plan, error) {
	s.stopAborting = context.AfterFunc(ctx, s.conn.Abort) // it looks for the bounds of chunks

	if err := s.readChildTablesIn(ctx, s.view); err != nil {
		return cdc.Plan{}, err
	}

	definitions := map[sourcedb.TableID]*schema.Table{}
	for _, definition := range s.view.definitions.tables {
		definitions[schema.ToCDC(definition.Table.ID)] = definition.Table
	}
	isGone := func(job sourcedb.Job) bool { return definitions[job.Table] == nil }
	s.offset.ConsistentJobs = slices.DeleteFunc(s.offset.ConsistentJobs, isGone)

	plan, guard := cdc.Plan{Readers: len(s.view.readers)}, newViewGuard(s.view, s.offset.ConsistentJobs)
	for _, job := range s.offset.ConsistentJobs {
		table, err := s.planTable(definitions[job.Table], job, guard)
		if server.IsMissing(err) {
			return plan, errSchemaChanged
		}
		if err != nil {
			return plan, &cdc.JobError{Job: job, Err: err}
		}
		plan.Tables = append(plan.Tables, table)
	}

	for _, conn := range s.view.readers {
		if err := conn.Exec(lockTimeoutSQL(s.settings), "SAVEPOINT no_tables"); err != nil {
			return plan, err
		}
	}
	return plan, nil
}

func (s *snapshot) planTable(definition *schema.Table, job sourcedb.Job, guard *viewGuard) (plan cdc.TablePlan, err error) {
	s.correctDefinition(definition)
	scan := &viewScan{readers: s.view.readers, guard: guard, ownSelect: s.settings.OwnSelect(job)}
	scan.conn = s.conn
	if scan.capture, err = s.tables.CaptureOf(definition); err != nil {
		return plan, err
	}
	if scan.chunker, err = s.chunkerFor(definition, definition.Key, &job); err != nil {
		return plan, err
	}

	rows, err := chunkRows(s.conn, definition)
	return cdc.TablePlan{
		Scan:          scan,
		Table:         scan.capture.Events,
		Order:         job.Order,
		ChunkRows:     cmp.Or(s.settings.SnapshotChunkRows, rows),
		HasIntegerKey: s.settings.SnapshotChunkRows == 0 && scan.chunker.HasIntegerKey(),
	}, err
}

// chunkRows returns how many rows of a table make about [cdc.ChunkBytes].
func chunkRows(conn *server.Conn, definition *schema.Table) (int, error) {
	size, err := conn.SizeOf(definition.ID)
	return rowsPerChunk(size, definition), err
}

func rowsPerChunk(size server.Size, definition *schema.Table) int {
	const minRowBytes, bytesPerColumn = 64, 8
	return cdc.ChunkBytes / (int(max(size.RowBytes, minRowBytes)) + bytesPerColumn*len(definition.Columns))
}

// chunkerFor returns the chunker for a job. The job starts again if the order of its table has changed.
func (t *task) chunkerFor(definition *schema.Table, key []string, job *sourcedb.Job) (*server.Chunker, error) {
	if job.SurrogateKey != "" {
		key = []string{job.SurrogateKey}
	}
	chunker, err := server.NewChunker(t.conn, definition, key, job.Condition)
	if err != nil {
		return nil, err
	}

	job.UseOrder(chunker.Order())
	return chunker, nil
}
