package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/internal/wait"
)

// runSnapshot calls snapshot. If the server refuses it a connection, the next attempt has half as many threads, since
// the snapshot's own readers may be what has used up the limit.
func (t *task) runSnapshot(ctx context.Context, snapshot func(context.Context) error) error {
	err := snapshot(ctx)

	switch {
	case err == nil:
		t.snapshotThreads = t.settings.SnapshotThreads
	case server.IsOutOfConnections(err) && t.snapshotThreads > 1:
		t.snapshotThreads /= 2
		t.log.Warn("the server allows too few connections for snapshot.max.threads, so the snapshot has fewer threads",
			"threads", t.snapshotThreads)
	}
	return err
}

// takeFirstSnapshot gives the task its first offset and the definitions of the tables, and reads their rows.
func (t *task) takeFirstSnapshot(ctx context.Context) error {
	t.warnOfEarlierRun(ctx)
	t.pause(ctx, "snapshot.delay.ms", t.settings.SnapshotDelay)
	ancestries, err := t.earlierAncestries(ctx)
	if err != nil {
		return err
	}
	if err := t.showWorkTables(); err != nil {
		return err
	}

	v, err := t.openFirstView(ctx)
	if err != nil {
		return err
	}
	defer v.close()
	v.definitions.ancestries = ancestries

	first, err := t.firstOffset(ctx, v)
	if err != nil {
		return err
	}
	t.offset = first
	t.log.Info("snapshot begins", "tables", len(first.ConsistentJobs), "position", v.position.String(), "gtids", first.gtidText())

	if err := t.useDefinitions(ctx, v.definitions); err != nil {
		return err
	}
	if err := t.publishDefinitions(ctx, v); err != nil {
		return err
	}
	t.out.NotifyOfSnapshot("STARTED", map[string]string{"data_collections": first.ConsistentJobs.Names()})

	// With this offset, rows that are deleted after they were sent get their events, even if the task is killed.
	if err := t.flush(ctx); err != nil {
		return err
	}
	if err := t.readTables(ctx, v); err != nil {
		return err
	}

	v.close()
	t.pause(ctx, "streaming.delay.ms", t.settings.StreamingDelay)
	return nil
}

func (t *task) pause(ctx context.Context, key string, length time.Duration) {
	if length > 0 {
		t.status.SetWaiting("the end of " + key)
		wait.Sleep(ctx, length)
		t.status.SetWaiting("")
	}
}

func (t *task) openFirstView(ctx context.Context) (*view, error) {
	if t.settings.ReadsRows {
		return t.openView(ctx, t.snapshotThreads, t.settings.wantsDefinition)
	}
	if t.settings.SnapshotMode != "never" {
		return t.openView(ctx, 0, t.settings.wantsDefinition)
	}

	// With snapshot.mode=never, the log is read from its start.
	files, err := t.conn.LogFiles()
	if err != nil {
		return nil, err
	}
	v := &view{position: binlog.Position{File: files[0].File, Pos: binlog.FirstEvent}}
	v.definitions, err = t.readDefinitions(ctx, v.position, t.settings.wantsDefinition)
	return v, err
}

func (t *task) firstOffset(ctx context.Context, v *view) (o offset, err error) {
	o = offset{
		position: v.position,
		gtids:    v.gtids,
		seconds:  time.Now().Unix(),
		extension: extension{
			Server:        t.conn.Identity,
			SnapshotState: cdc.SnapshotState{Signals: t.offset.Signals},
			TableLists:    t.settings.TableLists(),
			DueSnapshots:  t.offset.DueSnapshots,
		},
	}
	if t.conn.Dialect.IsMariaDB {
		if o.gtids, err = t.conn.MariaDBGTIDsAt(v.position); err != nil {
			return o, err
		}
	}

	fileStart := binlog.Position{File: v.position.File, Pos: binlog.FirstEvent}
	if o.Fingerprint, err = t.conn.FingerprintAt(ctx, fileStart); err != nil {
		return o, err
	}

	for _, definition := range v.definitions.tables {
		id := definition.Table.ID
		if definition.Table.IsSequence || !t.settings.captures(id) {
			continue
		}
		if err := t.warnOfCascades(id, definition.SQL); err != nil {
			return o, err
		}
		if t.settings.ReadsRows && t.settings.IsInFirstSnapshot(toCDC(id)) {
			o.ConsistentJobs = append(o.ConsistentJobs, cdc.Job{Table: toCDC(id)})
		}
	}
	return o, t.settings.SortJobs(o.ConsistentJobs, t.estimateRows)
}

func (t *task) estimateRows(table cdc.TableID) (int64, error) {
	size, err := t.conn.SizeOf(fromCDC(table))
	return size.Rows, err
}

// continueSnapshot reads the tables of a blocking snapshot, or those that an interrupted snapshot has left.
func (t *task) continueSnapshot(ctx context.Context) error {
	if t.offset.IsInFirstSnapshot() && !t.settings.ReadsRows && !t.settings.RecoversHistory {
		t.status.WarnOfData("the snapshot is not finished, because snapshot.mode was changed. To send the missing rows, run "+
			"penstock connector snapshot %s with these tables: %.500s", t.settings.name(), fmt.Sprint(t.offset.ConsistentJobs.Names()))
		t.offset.ConsistentJobs = nil
		return nil
	}

	// Most of the log is read before the view is opened, since the server has to keep old rows for a view.
	end, err := t.conn.LogEnd()
	if err != nil {
		return err
	}
	if err := t.followLogTo(ctx, end); err != nil || len(t.offset.ConsistentJobs) == 0 {
		return err
	}

	v, err := t.openView(ctx, t.snapshotThreads, t.settings.captures)
	if err != nil && isFinal(err) && !t.offset.IsInFirstSnapshot() {
		t.signals.AbandonBlockingSnapshots(&t.offset.SnapshotState, err)
		return t.flush(ctx)
	}
	if err != nil {
		return err
	}
	defer v.close()
	if err := t.followLogTo(ctx, v.position); err != nil {
		return err
	}

	t.log.Info("snapshot goes on", "tables", len(t.offset.ConsistentJobs), "position", v.position.String())
	return t.readTables(ctx, v)
}

// readTables does all jobs from a view at the offset's position.
func (t *task) readTables(ctx context.Context, v *view) error {
	if !t.offset.IsInFirstSnapshot() {
		defer t.signals.AllowInterruption(t.conn.Abort)()
	}

	tables, err := t.planTables(v)
	if err == nil {
		err = t.readChunks(ctx, v, tables)
	}

	// A mistake in a signal, such as in its condition, must not stop the connector for good.
	if failed, ok := errors.AsType[*jobError](err); ok && isFinal(failed) && failed.job.SignalID != "" {
		t.status.SignalFailed(failed.job.SignalID, err)
		t.offset.ConsistentJobs = slices.DeleteFunc(t.offset.ConsistentJobs, failed.job.IsSame)
		return nil
	}
	return err
}

// jobError is an error in reading one table.
type jobError struct {
	job cdc.Job
	err error
}

func (e *jobError) Error() string {
	return fmt.Sprintf("reading table %s in the snapshot: %v", e.job.Table, e.err)
}

func (e *jobError) Unwrap() error {
	return e.err
}

// isFinal reports whether a snapshot is not tried again after an error.
func isFinal(err error) bool {
	return !server.IsTransient(err) && !errors.Is(err, errSchemaChanged) && !errors.Is(err, context.Canceled)
}

// planTables returns a plan for each job. It removes the jobs for tables that are gone, or no longer captured.
func (t *task) planTables(v *view) ([]*tablePlan, error) {
	definitions := map[cdc.TableID]*schema.Table{}
	for _, definition := range v.definitions.tables {
		definitions[toCDC(definition.Table.ID)] = definition.Table
	}
	t.offset.ConsistentJobs = slices.DeleteFunc(t.offset.ConsistentJobs, func(j cdc.Job) bool { return definitions[j.Table] == nil })

	plans := make([]*tablePlan, len(t.offset.ConsistentJobs))
	for i, job := range t.offset.ConsistentJobs {
		var err error
		if plans[i], err = t.planTable(definitions[job.Table], job); server.IsMissing(err) {
			return nil, errSchemaChanged
		} else if err != nil {
			return nil, &jobError{job, err}
		}
	}
	return plans, nil
}

func (t *task) planTable(definition *schema.Table, job cdc.Job) (plan *tablePlan, err error) {
	t.correctDefinition(definition)
	plan = &tablePlan{job: job}
	if plan.capture, err = t.tables.captureOf(definition); err != nil {
		return nil, err
	}

	// The condition of a blocking snapshot may be a whole statement, as Debezium has it.
	if job.HasOwnSelect() {
		plan.ownSelect = job.Condition
	} else if job.Condition == "" {
		plan.ownSelect = t.settings.SelectFor(job.Table)
	}
	if plan.chunker, err = t.chunkerFor(definition, definition.Key, &plan.job); err != nil {
		return nil, err
	}

	const minRowBytes, bytesPerColumn = 64, 8
	size, err := t.conn.SizeOf(definition.ID)
	rowBytes := int(max(size.RowBytes, minRowBytes)) + bytesPerColumn*len(definition.Columns)
	plan.chunkRows = cmp.Or(t.settings.SnapshotChunkRows, max(cdc.ChunkBytes/rowBytes, 1))
	return plan, err
}

// chunkerFor returns the chunker for a job. The job starts again if the order of its table has changed.
func (t *task) chunkerFor(definition *schema.Table, key []string, job *cdc.Job) (*server.Chunker, error) {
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

// estimateProgress returns the progress of a snapshot that starts or resumes now.
func (t *task) estimateProgress(jobs cdc.Jobs) (cdc.Progress, error) {
	progress := cdc.Progress{Started: time.Now()}
	for _, job := range jobs {
		size, err := t.conn.SizeOf(fromCDC(job.Table))
		if err != nil {
			return cdc.Progress{}, err
		}
		progress.Expect(job, size.Rows)
	}
	return progress, nil
}
