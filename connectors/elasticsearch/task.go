package elasticsearch

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/table/lanes"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// task is a table.Writer. The SDK calls its methods from one goroutine, and each lane has a goroutine of its own.
type task struct {
	*table.Task
	set        *settings
	log        *slog.Logger
	client     *cluster.Client
	admin      *cluster.Admin
	quietAdmin *cluster.Admin // for requests that no document waits for; the status does not show them
	keptNotes  *notes.Kept

	writeMu sync.Mutex
	intake  // belongs to whoever holds writeMu: the goroutine of the SDK, or the one that watches idle indices
	orderChecks
	timings

	queue        *lanes.Queue[itemState]
	lanes        []lane
	requestLimit *lanes.Limiter
	lastPulse    atomic.Int64 // in Unix milliseconds; see freeze.go
	reportMu     sync.Mutex

	hasFailures  atomic.Bool // a record has failed since the last commit
	failureTimer *time.Timer // asks for a commit

	ctx       context.Context // ends when the task fails or is closed
	workers   sync.WaitGroup
	startOnce sync.Once // for the workers that begin with the first assignment
}

// intake is what a task needs to turn records into items for its lanes.
type intake struct {
	transcoder *transcoder
	indices    *indices
	histories  *histories
	lines      []byte            // of the last record
	anyRecord  connectapi.Record // an empty copy of the first record, through which others are failed later

	batchCtx    context.Context // of the current batch of records; it also ends with the task
	cancelBatch func()

	assigned   map[connectapi.TopicPartition]bool
	assignedAt time.Time                          // when the task last got partitions
	resumed    map[connectapi.TopicPartition]bool // began at a committed offset, and have had no document yet

	// These only watch the records, and warn.
	keyChanges *keyChanges
	unmatched  *unmatchedEntries
	origins    *originSample
	columns    map[connectapi.TopicPartition]*seenColumns
	rows       map[connectapi.TopicPartition]*rowWatch
}

// orderChecks is what tells a harmless version conflict from a record that was overtaken. It is safe for concurrent use.
type orderChecks struct {
	conflicts        conflicts
	conflictLoggedAt atomic.Int64 // in Unix nanoseconds
	latestHistories  sync.Map     // the highest number of a history that an index notes for a topic; by historyKey without history
	sharedIndices    sync.Map     // the names of the topics of an index that has had several, as a string; by index

	// newcomers has an indexTopic for each topic that the task has brought into an index of other topics since it
	// last got partitions. No record of these was sent before.
	newcomers sync.Map
}

// timings are fields so that tests can shorten them.
type timings struct {
	stuckAfter time.Duration // how long a commit of all waits for a server that takes nothing; the next task reads the rest again
	slowAfter  time.Duration // how long a request may take before the status shows it
	watchPause time.Duration
	quietTime  time.Duration
	mendedTime time.Duration
}

var (
	_ table.Flusher       = (*task)(nil)
	_ table.BatchWriter   = (*task)(nil)
	_ connectapi.Assigner = (*task)(nil)
)

// tableOptions leave records as they are: an envelope is a document like any other, and only a tombstone deletes one.
var tableOptions = table.Options{ReaderOptions: table.ReaderOptions{Raw: true}}

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	if cfg.IsEnabled {
		return openReplicas(ctx, cfg, host)
	}
	return table.Open(ctx, host, tableOptions, func(base *table.Task) (table.Writer, error) { return newTask(ctx, cfg, base) })
}

func newTask(ctx context.Context, cfg Config, base *table.Task) (*task, error) {
	set, err := check(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, err
	}
	client, err := set.newClient(set.urls...)
	if err != nil {
		return nil, err
	}

	t := &task{
		Task:         base,
		set:          set,
		log:          base.Host.Log(),
		client:       client,
		keptNotes:    &notes.Kept{},
		requestLimit: lanes.NewLimiter(int(set.InFlight)),
		failureTimer: time.AfterFunc(math.MaxInt64, base.Host.RequestCommit),
		timings: timings{
			stuckAfter: 5 * time.Second,
			slowAfter:  5 * time.Second,
			watchPause: watchPause,
			quietTime:  quietTime,
			mendedTime: mendedTime,
		},
	}
	t.admin, t.quietAdmin = t.newAdmin(), &cluster.Admin{Client: client, Kept: t.keptNotes}
	t.intake = newIntake(t)
	t.lastPulse.Store(time.Now().UnixMilli())
	t.startCounters()
	t.startLanes()

	t.workers.Go(t.keepPulse)
	if set.ReloadID != "" {
		t.workers.Go(t.commitOften)
	}
	return t, nil
}

func newIntake(t *task) intake {
	return intake{
		transcoder: newTranscoder(t.set),
		indices:    &indices{t: t, states: map[string]*indexState{}, watched: map[string]watchedIndex{}},
		histories:  &histories{t: t, numbers: map[historyKey]int64{}, lost: map[historyKey]int64{}},
		assigned:   map[connectapi.TopicPartition]bool{},
		assignedAt: time.Now(),
		resumed:    map[connectapi.TopicPartition]bool{},
		keyChanges: &keyChanges{t: t, notes: map[indexTopic]notes.Key{}},
		unmatched:  newUnmatchedEntries(t),
		origins:    &originSample{seed: maphash.MakeSeed()},
		columns:    map[connectapi.TopicPartition]*seenColumns{},
		rows:       map[connectapi.TopicPartition]*rowWatch{},
	}
}

// newAdmin returns an admin for one goroutine, whose waits the status shows.
func (t *task) newAdmin() *cluster.Admin {
	wait := t.Meter.NewWait()
	logIfFirst := func(reason string) string {
		if reason != "" && t.Meter.WaitingFor() == "" {
			t.log.Warn("waiting: nothing is lost", "for", reason)
		}
		return reason
	}

	return &cluster.Admin{
		Client: t.client,
		Kept:   t.keptNotes,
		OnWait: func(reason string) { wait.Set(logIfFirst(reason)) },
		OnAttempt: func(doing string) func() { // read.timeout.ms may be minutes
			return t.Meter.IfSlow(t.slowAfter, func() string {
				return logIfFirst(fmt.Sprintf("Elasticsearch at %s, which has not answered for more than %v (%s)",
					t.client.Hosts(), t.slowAfter, doing))
			})
		},
	}
}

// BeginBatch makes sure that the requests for a batch of records stop waiting if a lane fails.
func (t *task) BeginBatch(ctx context.Context, _ *connectapi.Records) error {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.ctx, cancel)
	t.batchCtx, t.cancelBatch = ctx, func() { stop(); cancel() }
	t.indices.beginWrite()
	return t.queue.Err()
}

// EndBatch returns the failure of a lane before any other error, which that may have caused.
func (t *task) EndBatch(_ context.Context, err error) error {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	t.cancelBatch()
	t.indices.endWrite()
	if err != nil {
		return cmp.Or(t.queue.Err(), err)
	}
	return nil
}

// Write puts a record into its lane. It waits while the task holds as much as it may (I5).
func (t *task) Write(_ context.Context, c *table.Change) error {
	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	err := t.write(t.batchCtx, c)
	if err != nil && table.IsRejection(err) {
		t.tellFailures()
	}
	return err
}

func (t *task) write(ctx context.Context, c *table.Change) error {
	r := c.Record
	var a action
	if err := t.transcoder.begin(&a, r); err != nil {
		return t.invalid(r, err)
	}

	encoder, err := t.prepareIndex(ctx, c, &a)
	if err != nil {
		return err
	}
	if err := t.transcoder.complete(&a, r, c.Row, encoder); err != nil {
		return t.invalid(r, err)
	}

	if a.op != cluster.OpDelete {
		t.checkDocument(ctx, c, &a, encoder)
	}
	t.checkRows(r, &a)
	if err := t.checkIdentity(ctx, r, &a); err != nil {
		return err
	}
	return t.enqueue(ctx, r, &a)
}

// prepareIndex makes the index of an action ready for a change, and returns the encoder for its document, if it has one. A
// delete needs its index too: Elasticsearch would create it, to remember the version.
func (t *task) prepareIndex(ctx context.Context, c *table.Change, a *action) (*document.Encoder, error) {
	r := c.Record
	if len(t.resumed) > 0 && t.resumed[c.Partition()] {
		delete(t.resumed, c.Partition())
		if err := t.indices.checkResumed(ctx, a.index, r.Original); err != nil {
			return nil, err
		}
	}

	need := indexNeed{index: a.index, topic: r.Original.Topic, hasDocument: a.op != cluster.OpDelete, isKeyed: !t.set.ignoresKey(r)}
	if need.hasDocument {
		need.schema, need.isIgnored = c.Row.Schema(), t.set.ignoresSchema(r)
	}
	return t.indices.ensure(ctx, need)
}

// checkDocument reports what is special about the document that was just encoded, and keeps the values that it lacks.
func (t *task) checkDocument(ctx context.Context, c *table.Change, a *action, encoder *document.Encoder) {
	r := c.Record
	for _, condition := range encoder.Conditions {
		t.Status.Set(condition)
	}
	if encoder.Fields == nil {
		t.reportRenamed(a.index, encoder)
	}
	if r.Value.Schema() == nil {
		t.indices.noteFractions(ctx, indexTopic{a.index, r.Original.Topic}, t.transcoder.document)
	}

	t.unmatched.noteRecord(r)
	t.keepLeftOutValues(c, a, encoder)
	t.checkStaleFields(ctx, r, a.index, encoder.Fields)
}

// checkIdentity completes the id and the version of an action, and warns if they do not go with those of earlier records.
func (t *task) checkIdentity(ctx context.Context, r *connectapi.Record, a *action) error {
	history, err := t.historyOf(ctx, r, a)
	if err != nil {
		return err
	}
	a.setHistory(history)

	if err := t.checkOrigin(r, a); err != nil {
		return err
	}
	return t.keyChanges.check(ctx, indexTopic{a.index, r.Original.Topic}, t.transcoder.keys.IDFields)
}

func (t *task) enqueue(ctx context.Context, r *connectapi.Record, a *action) error {
	if t.anyRecord.Original.Topic == "" {
		t.anyRecord = *r
		t.anyRecord.Key, t.anyRecord.Value, t.anyRecord.Headers = connectapi.Value{}, connectapi.Value{}, connectapi.Headers{}
	}

	it := item{
		Table:  a.index,
		Key:    a.id,
		Origin: r.Original,
		Value: itemState{
			op:        a.op,
			versioned: a.versionType != "",
			isNew:     r.Time.After(t.assignedAt) && !r.Time.After(t.indices.writeStart),
			isPartial: a.changes != nil,
			history:   a.history,
			leftOut:   a.leftOut,
			routing:   a.routing,
		},
	}
	retriesOnConflict := int(min(t.set.InFlight, 5))
	t.lines = a.append(t.lines[:0], t.transcoder.document, retriesOnConflict)
	err := t.queue.Add(ctx, &it, t.lines)

	if wasLargeRecord := cap(t.lines) > 1<<20 && len(t.lines) < 64<<10; wasLargeRecord {
		t.lines, t.transcoder.document = nil, nil
	}
	return err
}

// Flush waits for the lanes if all is set. Otherwise they go by linger.ms.
func (t *task) Flush(ctx context.Context, all bool) error {
	defer t.report()
	t.hasFailures.Store(false)
	t.unmatched.warn()
	if !all {
		return t.queue.Err()
	}

	isEmpty, err := t.queue.Drain(ctx, t.stuckAfter)
	if isEmpty {
		t.restoreAllNotes(ctx)
	}
	return err
}

// Assigned notes which partitions were read before. All begin at their committed offsets.
func (t *task) Assigned(_ context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	if t.set.ReloadID != "" { // a reload from a snapshot begins at the end, and without an index
		return nil, nil
	}

	t.writeMu.Lock()
	defer t.writeMu.Unlock()

	t.assignedAt = time.Now()
	t.newcomers.Clear()
	for tp, offset := range committed {
		t.assigned[tp] = true
		if offset > 0 {
			t.resumed[tp] = true
			t.indices.expectIndexOf(tp.Topic)
		}
	}

	t.startOnce.Do(func() {
		t.workers.Go(t.recallWarnings)
		t.workers.Go(t.watchIndices)
	})
	return nil, nil
}

// Revoked drops the queued records of partitions that another task has now.
func (t *task) Revoked(_ context.Context, gone []connectapi.TopicPartition, _ bool) error {
	t.queue.Revoke(gone)

	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	for _, tp := range gone {
		delete(t.assigned, tp)
		delete(t.resumed, tp)
		delete(t.columns, tp)
		delete(t.rows, tp)
	}
	return nil
}

// Close ends the lanes. Queued records are dropped: their offsets were not committed.
func (t *task) Close(context.Context) error {
	t.queue.Close()
	t.workers.Wait()
	t.failureTimer.Stop()
	t.client.Close()
	return nil
}
