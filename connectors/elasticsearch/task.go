package elasticsearch

import (
	"cmp"
	"context"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/checks"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/delivery"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/indices"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/taskenv"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/versions"
	"github.com/penstockio/penstock/connectors/internal/truncations"
)

// task is a table.Writer. The SDK calls its methods from one goroutine, and each lane has a goroutine of its own.
type task struct {
	*table.Task
	timings
	env       *taskenv.Env
	sender    *delivery.Sender
	conflicts *versions.Conflicts

	writeMu sync.Mutex
	intake  // belongs to whoever holds writeMu: the goroutine of the SDK, or the one that watches idle indices

	ctx       context.Context // ends when the task fails or is closed
	workers   sync.WaitGroup
	startOnce sync.Once // for the workers that begin with the first assignment
}

// intake is what a task needs to turn records into actions for its sender.
type intake struct {
	transcoder *action.Transcoder
	indices    *indices.Manager
	histories  *versions.Histories

	truncations *truncations.Filter

	batchCtx    context.Context // of the current batch of records; it also ends with the task
	cancelBatch func()
	batchStart  time.Time

	assigned   map[connectapi.TopicPartition]bool
	assignedAt time.Time                          // when the task last got partitions
	resumed    map[connectapi.TopicPartition]bool // began at a committed offset, and have had no document yet

	// These only watch the records, and warn.
	keyChanges  *checks.KeyChanges
	unmatched   *checks.UnmatchedEntries
	staleFields *checks.StaleFields
	rows        *checks.Rows
	origins     *versions.OriginSample
}

// timings are fields so that tests can shorten them.
type timings struct {
	stuckAfter time.Duration // how long a commit of all waits for a server that takes nothing; the next task reads the rest again
	watchPause time.Duration // between two rounds of watchIndices
	quietTime  time.Duration // how long a partition must have sent nothing to count as read to its end
	mendedTime time.Duration // for the worker to see that warnings are withdrawn; it looks once a second
}

var (
	_ table.Flusher       = (*task)(nil)
	_ table.BatchWriter   = (*task)(nil)
	_ connectapi.Assigner = (*task)(nil)
)

// tableOptions leave records as they are: an envelope is a document like any other, and only a tombstone deletes one.
var tableOptions = table.Options{ReaderOptions: table.ReaderOptions{Raw: true}}

func newTask(set *config.Settings, base *table.Task) (*task, error) {
	env, err := taskenv.New(set, base)
	if err != nil {
		return nil, err
	}

	t := &task{
		Task: base,
		env:  env,
		timings: timings{
			stuckAfter: 5 * time.Second,
			watchPause: 10 * time.Second,
			quietTime:  10 * time.Second,
			mendedTime: 5 * time.Second,
		},
	}
	t.intake = newIntake(env, &t.writeMu)
	t.conflicts = versions.NewConflicts(env, t.histories)
	t.sender = delivery.Start(base, env, t.histories, t.conflicts)
	t.ctx = t.sender.Queue.Context()

	t.workers.Go(t.sender.KeepPulse)
	if set.ReloadID != "" {
		t.workers.Go(t.commitOften)
	}
	return t, nil
}

func newIntake(env *taskenv.Env, lock sync.Locker) intake {
	transcoder := action.NewTranscoder(env.Set)
	parts := indices.Parts{
		Histories:  versions.NewHistories(env),
		KeyChanges: checks.NewKeyChanges(env),
		Unmatched:  checks.NewUnmatchedEntries(env),
		Lock:       lock,
	}

	return intake{
		transcoder:  transcoder,
		indices:     indices.New(env, parts),
		histories:   parts.Histories,
		truncations: truncations.NewFilter(env.Set.Raw),
		assigned:    map[connectapi.TopicPartition]bool{},
		assignedAt:  time.Now(),
		resumed:     map[connectapi.TopicPartition]bool{},
		keyChanges:  parts.KeyChanges,
		unmatched:   parts.Unmatched,
		staleFields: checks.NewStaleFields(env, transcoder),
		rows:        checks.NewRows(env, transcoder),
		origins:     versions.NewOriginSample(env),
	}
}

// BeginBatch makes sure that the requests for a batch of records stop waiting if a lane fails.
func (t *task) BeginBatch(ctx context.Context, _ *connectapi.Records) error {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.ctx, cancel)
	t.batchCtx, t.cancelBatch = ctx, func() { stop(); cancel() }
	t.batchStart = time.Now()
	t.indices.BeginWrite()
	return t.sender.Queue.Err()
}

// EndBatch returns the failure of a lane before any other error, which that may have caused.
func (t *task) EndBatch(_ context.Context, err error) error {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	t.cancelBatch()
	t.indices.EndWrite()
	if err != nil {
		return cmp.Or(t.sender.Queue.Err(), err)
	}
	return nil
}

// Write puts a record into its lane. It waits while the task holds as much as it may (I2).
func (t *task) Write(_ context.Context, c *table.Change) error {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	err := t.write(t.batchCtx, c)
	if err != nil && table.IsRejection(err) {
		t.sender.TellFailures()
	}
	return err
}

func (t *task) write(ctx context.Context, c *table.Change) error {
	r := c.Record
	if t.truncations.Is(r) {
		return t.truncate(ctx, c)
	}

	var a action.Action
	if err := t.transcoder.Begin(&a, r); err != nil {
		return t.sender.Invalid(r, err)
	}

	encoder, err := t.prepareIndex(ctx, c, &a)
	if err != nil {
		return err
	}
	if err := t.transcoder.Complete(&a, r, c.Row, encoder); err != nil {
		return t.sender.Invalid(r, err)
	}

	if a.Op != cluster.OpDelete {
		for _, replaced := range encoder.Conditions {
			if err := t.CheckReplacement("the record would be changed: " + replaced.Message); err != nil {
				return err
			}
		}
		t.checkDocument(ctx, c, &a, encoder)
	}
	t.rows.Check(c, &a)
	if err := t.checkIdentity(ctx, r, &a); err != nil {
		return err
	}

	isNew := r.Time.After(t.assignedAt) && !r.Time.After(t.batchStart)
	return t.sender.Add(ctx, r, &a, t.transcoder.Document, isNew)
}

// prepareIndex makes the index of an action ready for a change, and returns the encoder for its document, if it has one. A
// delete needs its index too: Elasticsearch would create it, to remember the version.
func (t *task) prepareIndex(ctx context.Context, c *table.Change, a *action.Action) (*document.Encoder, error) {
	r := c.Record
	if len(t.resumed) > 0 && t.resumed[c.Partition()] {
		delete(t.resumed, c.Partition())
		if err := t.indices.CheckResumed(ctx, a.Index, r.Original); err != nil {
			return nil, err
		}
	}

	need := indices.Need{
		Index:       a.Index,
		Topic:       r.Original.Topic,
		HasDocument: a.Op != cluster.OpDelete,
		IsKeyed:     !t.env.Set.IgnoresKey(r),
	}
	if need.HasDocument {
		need.Schema, need.IsIgnored = c.Row.Schema(), t.env.Set.IgnoresSchema(r)
	}
	return t.indices.Ensure(ctx, need)
}

// checkDocument reports what is special about the document that was just encoded, and keeps the values that it lacks.
func (t *task) checkDocument(ctx context.Context, c *table.Change, a *action.Action, encoder *document.Encoder) {
	r := c.Record
	for _, condition := range encoder.Conditions {
		t.Status.Set(condition)
	}
	if encoder.Fields == nil {
		t.indices.ReportRenamed(a.Index, encoder)
	}
	if r.Value.Schema() == nil {
		t.indices.NoteFractions(ctx, a.Index, r.Original.Topic, t.transcoder.Document)
	}

	t.unmatched.NoteRecord(r)
	t.sender.KeepLeftOutValues(c, a, encoder, t.transcoder.Document)
	t.staleFields.Check(ctx, c, a.Index, encoder.Fields)
}

// checkIdentity completes the id and the version of an action, and warns if they do not go with those of earlier records.
func (t *task) checkIdentity(ctx context.Context, r *connectapi.Record, a *action.Action) error {
	history, err := t.histories.Of(ctx, r, a)
	if err != nil {
		return err
	}
	a.SetHistory(history)

	if err := t.origins.Check(r, a); err != nil {
		return err
	}
	return t.keyChanges.Check(ctx, a.Index, r.Original.Topic, t.transcoder.Keys.IDFields)
}

// Flush waits for the lanes if all is set. Otherwise they go by linger.ms.
func (t *task) Flush(ctx context.Context, all bool) error {
	defer t.sender.Report()
	t.unmatched.Warn()
	if err := t.sender.Flush(); !all {
		return err
	}

	isEmpty, err := t.sender.Queue.Drain(ctx, t.stuckAfter)
	if isEmpty {
		t.indices.RestoreAllNotes(ctx)
	}
	return err
}

// Assigned notes which partitions were read before. All begin at their committed offsets.
func (t *task) Assigned(_ context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	if t.env.Set.ReloadID != "" { // a reload from a snapshot begins at the end, and without an index
		return nil, nil
	}

	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	t.assignedAt = time.Now()
	t.histories.ForgetNewcomers()
	for tp, offset := range committed {
		t.assigned[tp] = true
		if offset > 0 {
			t.resumed[tp] = true
			t.indices.ExpectIndexOf(tp.Topic)
		}
	}

	t.startOnce.Do(func() {
		t.workers.Go(func() { t.indices.RecallWarnings(t.ctx, t.mendedTime) })
		t.workers.Go(t.watchIndices)
	})
	return nil, nil
}

// Revoked drops the queued records of partitions that another task has now.
func (t *task) Revoked(_ context.Context, gone []connectapi.TopicPartition, _ bool) error {
	t.sender.Queue.Revoke(gone)

	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	for _, tp := range gone {
		delete(t.assigned, tp)
		delete(t.resumed, tp)
		t.staleFields.Forget(tp)
		t.rows.Forget(tp)
	}
	return nil
}

// Close ends the lanes and the other goroutines.
func (t *task) Close(context.Context) error {
	t.sender.Close()
	t.workers.Wait()
	t.env.Client.Close()
	return nil
}
