package cdc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/wait"
)

// FirstJobs returns the jobs for those of the tables that snapshot.include.collection.list has. They are ordered by size
// if the user has asked for that, and else as table.include.list names them. For table streams it returns the loads that are queued.
func (d *Driver) FirstJobs(tables []sourcedb.TableID) (jobs Jobs, err error) {
	if d.settings.IsReplica {
		return d.state.ConsistentJobs, nil
	}

	s, rank := d.settings, map[sourcedb.TableID]int64{}
	for _, id := range tables {
		if !s.IsInFirstSnapshot(id) {
			continue
		}
		jobs = append(jobs, sourcedb.Job{Table: id})

		if s.SnapshotOrder == "disabled" {
			rank[id] = int64(slices.IndexFunc(s.includedTables, func(matches Matcher) bool { return matches(id.String()) }))
		} else if rank[id], err = d.db.EstimateRows(id); err != nil {
			return nil, err
		}
		if s.SnapshotOrder == "descending" {
			rank[id] = -rank[id]
		}
	}

	slices.SortStableFunc(jobs, func(a, b sourcedb.Job) int { return cmp.Compare(rank[a.Table], rank[b.Table]) })
	return jobs, nil
}

// AnnounceSnapshot logs that the first snapshot begins with these jobs, and adds the notification for that.
func (d *Driver) AnnounceSnapshot(jobs Jobs) {
	d.status.log.Info("snapshot begins", "tables", len(jobs), "position", d.db.Position())
	d.out.notifyOfSnapshot("STARTED", map[string]string{"data_collections": jobs.Names()})
}

// AbandonSnapshots removes the consistent jobs and fails their signals, so that the stream goes on.
func (d *Driver) AbandonSnapshots(reason error) {
	if r := d.Replicator(); r != nil {
		failLoads(r.engine, d.state.ConsistentJobs, reason)
		return
	}

	haveSameSignal := func(a, b sourcedb.Job) bool { return a.SignalID == b.SignalID }
	for _, job := range slices.CompactFunc(d.state.ConsistentJobs, haveSameSignal) {
		d.status.signalFailed(job.SignalID, reason)
	}

	d.state.ConsistentJobs = nil
	d.out.notifyOfSnapshot("ABORTED", nil)
}

func (d *Driver) takeFirstSnapshot(ctx context.Context) error {
	d.pause(ctx, "snapshot.delay.ms", d.settings.SnapshotDelay)
	snapshot, err := d.db.FirstSnapshot(ctx)
	if err != nil || snapshot == nil {
		return err
	}

	// With this offset, rows that are deleted after they were sent get their events, even if the task is killed.
	if err := d.out.Flush(ctx); err != nil {
		snapshot.Close()
		return err
	}
	if err := d.readSnapshot(ctx, snapshot); err != nil {
		return err
	}

	d.pause(ctx, "streaming.delay.ms", d.settings.StreamingDelay)
	return nil
}

func (d *Driver) pause(ctx context.Context, key string, length time.Duration) {
	if length > 0 {
		d.status.SetWaiting("the end of " + key)
		wait.Sleep(ctx, length)
		d.status.SetWaiting("")
	}
}

// takeNextSnapshot reads the tables of a blocking snapshot, or those that an interrupted snapshot has left.
func (d *Driver) takeNextSnapshot(ctx context.Context) error {
	snapshot, err := d.db.NextSnapshot(ctx)
	switch hasJobs := len(d.state.ConsistentJobs) > 0; {
	case err != nil:
		return err
	case snapshot == nil:
		if hasJobs { // the source may be asked again at once
			wait.Sleep(ctx, idleWait)
		}
		return nil
	case !hasJobs:
		snapshot.Close()
		return nil
	}

	d.status.log.Info("snapshot goes on", "tables", len(d.state.ConsistentJobs), "position", d.db.Position())
	return d.readSnapshot(ctx, snapshot)
}

// readSnapshot does all consistent jobs, and closes the snapshot.
func (d *Driver) readSnapshot(ctx context.Context, snapshot Snapshot) error {
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	defer snapshot.Close()
	if r := d.Replicator(); r != nil {
		definer, ok := snapshot.(TableDefiner)
		if !ok {
			return errNoTableStreams
		}
		if err := r.engine.DefineTables(ctx, definer.DefineTables); err != nil {
			return err
		}
		return r.runJobs(ctx, snapshot)
	}
	if !d.state.IsInFirstSnapshot() {
		defer d.signals.allowInterruption(interrupt)()
	}

	plan, err := snapshot.Plan(ctx)
	if err == nil {
		err = d.readPlan(ctx, plan, func(p progress) rowWriter { return newSnapshotWriter(d, p) })
	}

	// A mistake in a signal, such as in its condition, must not stop the connector for good.
	if failed, ok := errors.AsType[*JobError](err); ok && d.endsOnlyJob(failed) {
		d.giveUp(failed)
		d.state.ConsistentJobs = slices.DeleteFunc(d.state.ConsistentJobs, failed.Job.IsSame)
		return nil
	}
	return err
}

func (d *Driver) readPlan(ctx context.Context, plan Plan, newWriter func(progress) rowWriter) error {
	jobs := slices.Clone(d.state.ConsistentJobs)
	if len(plan.Tables) != len(jobs) {
		return fmt.Errorf("the connector has planned %d tables for a snapshot of %d", len(plan.Tables), len(jobs))
	}
	for i, job := range jobs {
		if job.Replaces && plan.Tables[i].Table == nil {
			return &JobError{Job: job, Err: errors.New("the connector can't replace tables; use the type blocking")}
		}
	}
	progress, err := d.estimateProgress(jobs)
	if err != nil {
		return err
	}

	w := newWriter(progress)
	return w.finish(ctx, readChunks(ctx, divideTables(jobs, plan.Tables), max(plan.Readers, 1), w))
}

// divideTables yields the chunks of the jobs. Any bounds are correct, so they need not come from the snapshot.
func divideTables(jobs Jobs, tables []TablePlan) iter.Seq[*plannedChunk] {
	return func(yield func(*plannedChunk) bool) {
		for i, table := range tables {
			job := &jobs[i]
			job.UseOrder(table.Order)

			bounds := tableread.BoundFinder{Scan: table.Scan, ChunkRows: table.ChunkRows, HasIntegerKey: table.HasIntegerKey}
			for after := job.After; ; {
				c := &plannedChunk{Chunk: sourcedb.Chunk{After: after}, job: job, table: table.Table, scan: table.Scan, watcher: table.watcher}
				c.Last, c.boundErr = bounds.Next(after)
				if !yield(c) || c.boundErr != nil {
					return
				}
				if after = c.Last; after == nil {
					break
				}
			}
		}
	}
}

// estimateProgress returns the progress of a snapshot that starts or resumes now.
func (d *Driver) estimateProgress(jobs Jobs) (progress, error) {
	p := progress{started: time.Now()}
	for _, job := range jobs {
		rows, err := d.db.EstimateRows(job.Table)
		if err != nil {
			return progress{}, err
		}
		p.expect(job, rows)
	}
	return p, nil
}

// errorOf returns the JobError for an error in a job.
func errorOf(job sourcedb.Job, err error) *JobError {
	if failed, ok := errors.AsType[*JobError](err); ok {
		return failed
	}
	return &JobError{Job: job, Err: err}
}

// endsOnlyJob reports whether a job is given up after an error. The first snapshot must not end without one of its
// tables. Nor may any snapshot end at a value that a setting would let it send.
func (d *Driver) endsOnlyJob(failed *JobError) bool {
	failure := d.db.Classify(failed)
	isFinal := (failure == sourcedb.Fatal || failure == sourcedb.Unclear) && !errors.Is(failed, context.Canceled)
	return isFinal && failed.Job.SignalID != "" && !IsLoss(failed)
}

// giveUp tells the user that a job has failed for good. That lasts if consumers have wrong rows until the job is repeated.
func (d *Driver) giveUp(failed *JobError) {
	job := failed.Job
	if job.SignalID != sourcedb.NewTableSignal {
		d.status.signalFailed(job.SignalID, fmt.Errorf("the snapshot of table %s is given up: %s", job.Table, failed.cause()))
	}

	var effect string
	flag, remedy := "--blocking", connectapi.Remedy{Action: connectapi.ActionResync}
	switch {
	case job.SignalID == sourcedb.NewTableSignal:
		effect = "the earlier rows of a new table are not sent"
	case job.SignalID == sourcedb.SchemaChangeSignal && !errors.Is(failed, ErrTableGone):
		effect = "a table is not sent again after its schema change"
	case job.Replaces:
		effect, flag, remedy.Action = "a table may be truncated and not filled again", "--replace", connectapi.ActionRebuildFromSnapshot
	default:
		return
	}

	if failed.Statement != "" {
		remedy = connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: failed.Statement}
	}
	d.status.Set(connectapi.Condition{
		Code:     CodeSnapshotIncomplete,
		Subject:  connectapi.Subject{Table: job.Table.String()},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("%s: %.600s. Then run %s %s", effect, failed, SnapshotCommand(d.settings.ConnectorName(), job.Table.String()), flag),
		Remedy:   remedy,
	})
}

// AllTables is the pattern of a signal that means all captured tables.
const AllTables = ".*"

var plainWord = regexp.MustCompile(`^[\w.,:/@+-]+$`)

// SnapshotCommand returns the command that has a source send a table again, as a user can paste it into a shell.
func SnapshotCommand(connector, table string) string {
	quote := func(text string) string {
		if plainWord.MatchString(text) {
			return text
		}
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return "penstock connector snapshot " + quote(connector) + " " + quote(table)
}

// noteJobDone is called when a job has sent all its rows.
func (d *Driver) noteJobDone(job sourcedb.Job) {
	if observer, ok := d.db.(JobObserver); ok {
		observer.JobDone(job)
	}
}
