package cdc

import (
	"context"
	"errors"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/source/topicloads"
)

// A load is a consistent job for each source table of a stream. Its jobs have the SignalID NewTableSignal if the source
// knows that replicas are wrong without it. The changes before such a load are dropped.

// failLoads fails the streams of some jobs.
func failLoads(e *source.Engine, jobs Jobs, cause error) {
	for _, job := range slices.Clone(jobs) {
		e.Loads().Fail(job.Load.Topic, cause, "")
	}
}

// snapshotLoads reads consistent snapshots for the loads of package topicloads.
type snapshotLoads struct {
	driver *Driver
	engine *source.Engine
	loader *topicloads.Loader
}

// run does the jobs that are queued.
func (l snapshotLoads) run(ctx context.Context, snapshot Snapshot) error {
	d := l.driver
	l.postponeDocuments()
	queued := slices.Clone(d.state.ConsistentJobs)
	plan, err := snapshot.Plan(ctx)
	if len(d.state.ConsistentJobs) != len(queued) { // no load may end without one of its tables
		left := d.state.ConsistentJobs
		d.state.ConsistentJobs = slices.Clone(queued)
		missing := slices.DeleteFunc(queued, func(job sourcedb.Job) bool { return slices.ContainsFunc(left, job.IsSame) })
		failLoads(l.engine, missing, ErrTableGone)
		return nil
	}
	if err == nil {
		for i := range plan.Tables {
			plan.Tables[i].watcher, _ = plan.Tables[i].Scan.(sourcedb.LockWatcher)
		}
		defer l.joinScans(plan)()
		err = d.readPlan(ctx, plan, l.newWriter)
	}
	if errors.Is(err, tableread.ErrYielded) {
		d.status.log.Info("a load has given way to a statement that needs its table, and resumes afterwards")
		return d.out.Flush(ctx)
	}
	if l.loader.ShouldRetry(err) {
		return d.out.Flush(ctx)
	}

	failed, isOfJob := errors.AsType[*JobError](err)
	switch repeated, isRepeated := errors.AsType[*tableread.RepeatedKeyError](err); {
	case isOfJob && isRepeated:
		l.engine.Loads().Fail(failed.Job.Load.Topic, repeated, "")
	case isOfJob && d.endsOnlyJob(failed):
		l.engine.Loads().Fail(failed.Job.Load.Topic, errors.New(failed.cause()), failed.Statement)
	default:
		return err
	}
	return d.out.Flush(ctx)
}

// postponeDocuments has documents loaded last. Until the load of one of their tables has begun, its changes are dropped.
func (l snapshotLoads) postponeDocuments() {
	isOfTable := func(job sourcedb.Job) bool { return l.engine.OutputOf(job.Load.Topic).Document() == nil }
	jobs := &l.driver.state.ConsistentJobs
	last := slices.DeleteFunc(slices.Clone(*jobs), isOfTable)
	*jobs = append(slices.DeleteFunc(*jobs, func(job sourcedb.Job) bool { return !isOfTable(job) }), last...)
}

// joinScans replaces the scans of documents and of silent streams in a plan. It returns the function that closes their sessions.
func (l snapshotLoads) joinScans(plan Plan) (closeAll func()) {
	readers := make([]tableread.JoinReader, max(plan.Readers, 1))
	for i, job := range l.driver.state.ConsistentJobs[:min(len(plan.Tables), len(l.driver.state.ConsistentJobs))] {
		out, planned := l.engine.OutputOf(job.Load.Topic), &plan.Tables[i]
		if out.IsSilent() {
			planned.Scan, planned.HasIntegerKey = emptyScan{}, false
		}
		if out.Document() == nil {
			continue
		}

		scan := documentScan{Scan: planned.Scan, plan: out.Document().Plan}
		for n := range readers {
			readers[n].Open = out.OpenJoin()
			scan.builders = append(scan.builders, out.Document().NewBuilder(&readers[n]))
		}
		const maxChunkRows = 20_000 // documents are larger than their roots
		planned.Scan, planned.ChunkRows = scan, min(planned.ChunkRows, maxChunkRows)
	}

	return func() {
		for i := range readers {
			readers[i].Close()
		}
	}
}

// documentScan is the [sourcedb.Scan] of a load. Its roots come from the snapshot, and the other rows are newer. The stream goes on at the
// snapshot's position, so it has the changes in between.
type documentScan struct {
	sourcedb.Scan
	plan     *documents.Plan
	builders []*documents.Builder // for each reader
}

// wholeDocuments describes rows whose only value is a document.
var wholeDocuments = &sourcedb.Table{Described: make([]sourcedb.Column, 1)}

func (s documentScan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	row := sourcedb.Row{Ends: make([]int, 1)}
	readRoots := func(ctx context.Context, emit tableread.Emit) error { return s.Scan.Read(ctx, c, emit) }
	return tableread.Documents(ctx, s.plan, s.builders[c.Reader], readRoots, func(document []byte, originals tablestream.Originals) error {
		row.Data, row.Ends[0], row.Originals = document, len(document), originals
		return emit(wholeDocuments, &row)
	})
}

// emptyScan is that of a silent stream, whose load only defines its table.
type emptyScan struct{}

func (emptyScan) NextBound(sourcedb.Chunk, int) (sourcedb.Bound, error) { return nil, nil }

func (emptyScan) Read(context.Context, sourcedb.Chunk, func(*sourcedb.Table, *sourcedb.Row) error) error {
	return nil
}

// loadWriter is the rowWriter of loads. It keeps the progress of their jobs.
type loadWriter struct {
	snapshotLoads
	progress progress

	job    *sourcedb.Job      // whose rows are coming
	rows   *topicloads.Writer // of that job
	source []byte             // the source block of its events; nil if none are sent
}

func (l snapshotLoads) newWriter(p progress) rowWriter {
	expected := map[string]int64{}
	for i, job := range l.driver.state.ConsistentJobs {
		expected[job.Load.Topic] += p.estimates[i]
	}
	for topic, rows := range expected {
		l.engine.OutputOf(topic).Expect(rows)
	}

	w := &loadWriter{snapshotLoads: l, progress: p}
	l.engine.Statuses.Publish()
	w.report()
	return w
}

// enter is called for each row and chunk. It begins their job, unless that has begun.
func (w *loadWriter) enter(job *sourcedb.Job) error {
	if w.job == job {
		return nil
	}
	rows, begun, err := w.loader.Begin(job)
	if err != nil {
		return errorOf(*job, err)
	}
	w.rows.Close()
	w.job, w.rows = job, rows
	if w.driver.settings.SendsEvents {
		w.source = w.driver.db.SnapshotSource(job.Table, "true")
	}
	if begun == nil {
		return nil
	}

	jobs := w.driver.state.ConsistentJobs
	for i := 0; i < len(jobs) && (i == 0 || rows.IsMerged()); i++ {
		if jobs[i].Load.Topic == begun.Topic {
			jobs[i].Load = *begun
		}
	}
	return nil
}

func (w *loadWriter) addRow(ctx context.Context, c *plannedChunk, t *sourcedb.Table, row *sourcedb.Row) error {
	if err := w.enter(c.job); err != nil {
		return err
	}

	var origin connectapi.Value
	if w.source != nil {
		origin = connectapi.NewValue(t.SourceSchema, w.source)
	}
	if t == wholeDocuments {
		w.rows.AddDocument(row.Data, row.Originals)
	} else if err := w.rows.AddRow(t, row, origin); err != nil {
		return errorOf(*c.job, err)
	}
	c.rows++
	w.progress.rows++

	if !w.driver.out.IsFull() {
		return nil
	}
	w.report()
	return w.driver.out.FlushIfFull(ctx)
}

func (w *loadWriter) endChunk(ctx context.Context, c *plannedChunk) error {
	if err := w.enter(c.job); err != nil {
		return err
	}

	jobs := &w.driver.state.ConsistentJobs
	job := &(*jobs)[0]
	job.UseOrder(c.job.Order)
	job.After, job.Rows = c.Last, job.Rows+c.rows
	if c.Last == nil {
		if err := w.rows.Finish(func() { *jobs = (*jobs)[1:] }); err != nil {
			return errorOf(*c.job, err)
		}
	}

	// An offset has all jobs, so it is not worth its cost after each small table.
	const offsetInterval = 100 * time.Millisecond
	if out := w.driver.out; c.Last != nil || out.IsFull() || time.Since(out.box.FlushedAt) > offsetInterval {
		w.report()
		return out.Flush(ctx)
	}
	return nil
}

func (w *loadWriter) finish(ctx context.Context, readErr error) error {
	if w.rows.Close(); readErr != nil {
		return readErr
	}

	w.report()
	return w.driver.out.Flush(ctx)
}

func (w *loadWriter) report() {
	d, metrics := w.driver, map[string]float64{}
	d.status.report("snapshot: "+w.progress.describe(d.state.ConsistentJobs, metrics), d.db.Position(), metrics)
	w.engine.Statuses.NoteProgress()
}
