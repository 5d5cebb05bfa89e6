package elasticsearch

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// task is a sink task. The SDK calls its methods from one goroutine, and each lane has a goroutine of its own.
type task struct {
	set        *settings
	host       connectapi.SinkContext
	log        *slog.Logger
	client     *client
	admin      *admin
	quietAdmin *admin // for requests that no document waits for; the status does not show them
	keptNotes  *keptNotes

	writeMu sync.Mutex
	intake  // belongs to whoever holds writeMu: the goroutine of the SDK, or the one that watches idle indices
	sending
	orderChecks
	reporting
	timings

	ctx       context.Context
	stop      context.CancelFunc
	workers   sync.WaitGroup
	startOnce sync.Once // for the workers that begin with the first assignment

	failOnce sync.Once
	failed   chan struct{} // closed when failure is set
	failure  error
}

// intake is what a task needs to turn records into items for its lanes.
type intake struct {
	transcoder *transcoder
	indices    *indices
	histories  *histories
	seed       maphash.Seed      // for choosing a lane
	lines      []byte            // of the last record
	anyRecord  connectapi.Record // an empty copy of the first record, through which others are failed later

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

// sending is what the lanes of a task share.
type sending struct {
	lanes        []*lane
	tracker      *tracker
	budget       *budget
	requestLimit *limiter
	bulkBytes    atomic.Int64 // bulk.size.bytes, or less if the server takes less
	pushes       atomic.Int32 // while it is above 0, lanes do not linger; see push
	lastPulse    atomic.Int64 // in Unix milliseconds; see freeze.go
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

// reporting is what a task tells the worker.
type reporting struct {
	warnings    *warnings
	counters    counters
	indexCounts *indexCounts
	reportMu    sync.Mutex
	anyFailed   atomic.Bool // a record has failed since commitAskedAt

	waitMu        sync.Mutex
	waitOf        map[int]string // what each lane waits for
	commitAskedAt time.Time      // when the worker was last asked for a commit
}

// timings have the values of the constants of the same names. Tests shorten them.
type timings struct {
	longPause  time.Duration // the first pause if the server needs an operator
	stuckAfter time.Duration // how long a Commit of all waits while nothing moves
	slowAfter  time.Duration // how long a request may take before the status shows it
	watchPause time.Duration // between two rounds of watchIndices
	quietTime  time.Duration
	mendedTime time.Duration
}

var (
	_ connectapi.Committer = (*task)(nil)
	_ connectapi.Assigner  = (*task)(nil)
)

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (*task, error) {
	set, err := check(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, err
	}
	client, err := newClient(set)
	if err != nil {
		return nil, err
	}

	t := &task{
		set:       set,
		host:      host,
		log:       host.Log(),
		client:    client,
		keptNotes: &keptNotes{byIndex: map[string]map[noteID]keptNote{}},
		failed:    make(chan struct{}),
		sending: sending{
			tracker:      newTracker(),
			budget:       newBudget(int(set.Buffered), int(set.BufferBytes)),
			requestLimit: newLimiter(int(set.InFlight)),
		},
		reporting: reporting{
			warnings:    &warnings{host: host, bySubject: map[string]string{}},
			indexCounts: newIndexCounts(),
			waitOf:      map[int]string{},
		},
		timings: timings{
			longPause:  longPause,
			stuckAfter: stuckAfter,
			slowAfter:  slowAfter,
			watchPause: watchPause,
			quietTime:  quietTime,
			mendedTime: mendedTime,
		},
	}
	t.admin = &admin{
		kept:        t.keptNotes,
		set:         set,
		client:      client,
		newPause:    t.pause,
		reportWait:  func(why string) { t.waits(adminWaiter, why) },
		watchAnswer: func(doing string) func() { return t.watchAnswer(adminWaiter, doing) },
	}
	t.quietAdmin = &admin{set: set, client: client, newPause: t.pause, reportWait: func(string) {}, kept: t.keptNotes}
	t.intake = newIntake(t)
	t.bulkBytes.Store(set.BulkBytes)
	t.lastPulse.Store(time.Now().UnixMilli())

	t.ctx, t.stop = context.WithCancel(context.Background()) // ends with Close
	for i := range int(set.InFlight) {
		t.lanes = append(t.lanes, newLane(t, i))
	}
	for _, l := range t.lanes {
		t.workers.Go(func() { l.run(t.ctx) })
	}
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
		seed:       maphash.MakeSeed(),
		assigned:   map[connectapi.TopicPartition]bool{},
		assignedAt: time.Now(),
		resumed:    map[connectapi.TopicPartition]bool{},
		keyChanges: &keyChanges{t: t, notes: map[indexTopic]keyNote{}},
		unmatched:  newUnmatchedEntries(t),
		origins:    new(originSample),
		columns:    map[connectapi.TopicPartition]*seenColumns{},
		rows:       map[connectapi.TopicPartition]*rowWatch{},
	}
}

// Write queues records, which are durable when Commit says so. It waits while the task holds as much as it may (I5).
func (t *task) Write(ctx context.Context, rs *connectapi.Records) error {
	if err := t.err(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)() // if a lane fails, Write stops waiting

	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	t.indices.beginWrite()
	defer t.indices.endWrite()

	b := t.tracker.begin()
	var tp connectapi.TopicPartition
	next, isResumed := int64(-1), false
	for r := range rs.All() {
		if o := r.Original; o.Topic != tp.Topic || o.Partition != tp.Partition {
			if next >= 0 {
				b.next[tp] = next
			}
			tp = connectapi.TopicPartition{Topic: o.Topic, Partition: o.Partition}
			isResumed = t.resumed[tp]
		}
		next = r.Original.Offset + 1

		if isResumed {
			if err := t.checkResumed(ctx, r, tp); err != nil {
				return cmp.Or(t.err(), err)
			}
			isResumed = t.resumed[tp]
		}
		if err := t.take(ctx, r, b); err != nil {
			return cmp.Or(t.err(), err)
		}
	}
	if next >= 0 {
		b.next[tp] = next
	}
	b.done(1)
	if t.anyFailed.Load() {
		t.tellFailures()
	}
	return nil
}

// checkResumed checks that the index of a resumed partition is still there, if the record is written to one.
func (t *task) checkResumed(ctx context.Context, r *connectapi.Record, tp connectapi.TopicPartition) error {
	a, err := t.transcoder.action(r)
	if err != nil {
		return nil //nolint:nilerr // take deals with the record
	}

	delete(t.resumed, tp)
	return t.indices.checkResumed(ctx, a.index, r.Original)
}

// askEvery is the least time between two requests for a commit because of failed records.
const askEvery = 200 * time.Millisecond

// tellFailures asks for a commit, so that the worker learns of failed records before the next interval.
func (t *task) tellFailures() {
	t.waitMu.Lock()
	due := time.Since(t.commitAskedAt) >= askEvery
	if due {
		t.commitAskedAt = time.Now()
		t.anyFailed.Store(false)
	}
	t.waitMu.Unlock()
	if due {
		t.host.RequestCommit()
	}
}

// take puts one record into its lane, or fails it. An error ends the task.
func (t *task) take(ctx context.Context, r *connectapi.Record, b *batch) error {
	a, err := t.transcoder.action(r)
	if err == errSkip {
		return nil
	}
	if err != nil {
		t.invalid(r, err)
		return nil
	}

	// A delete needs its index too: Elasticsearch would create it, to remember the version.
	need := indexNeed{index: a.index, topic: r.Original.Topic, hasDocument: a.op != opDelete, isKeyed: !t.set.ignoresKey(r)}
	if need.hasDocument && !t.set.ignoresSchema(r) {
		need.schema = r.Value.Schema()
	} else if need.hasDocument {
		need.ignored = r.Value.Schema()
	}
	if err := t.indices.ensure(ctx, need); err != nil {
		return t.failIfRecordError(r, err)
	}
	if need.hasDocument && need.schema == nil && need.ignored == nil {
		t.indices.noteFractions(ctx, need, t.transcoder.document)
	}
	if need.hasDocument {
		t.unmatched.noteRecord(r)
		t.keepLeftOutValues(r, &a)
		t.checkStaleFields(ctx, r, a.index)
	}
	t.checkRows(r, &a)

	history, err := t.historyOf(ctx, r, &a)
	if err != nil {
		return err
	}
	a.setHistory(history)
	if err := t.checkOrigin(r, &a); err != nil {
		return err
	}

	if err := t.keyChanges.check(ctx, indexTopic{a.index, r.Original.Topic}, t.transcoder.idFields); err != nil {
		return err
	}

	retriesOnConflict := int(min(t.set.InFlight, 5))
	t.lines = a.append(t.lines[:0], t.transcoder.document, retriesOnConflict)
	if err := t.reserve(ctx, len(t.lines)); err != nil {
		return err
	}
	if t.anyRecord.Original.Topic == "" {
		t.anyRecord = *r
		t.anyRecord.Key, t.anyRecord.Value, t.anyRecord.Headers = connectapi.Value{}, connectapi.Value{}, connectapi.Headers{}
	}

	b.pending.Add(1)
	t.laneOf(&a, b).add(&item{
		index:     a.index,
		id:        a.id,
		op:        a.op,
		versioned: a.versionType != "",
		isNew:     r.Time.After(t.assignedAt) && !r.Time.After(t.indices.writeStart),
		isPartial: a.changes != nil,
		history:   a.history,
		origin:    r.Original,
		batch:     b,
		leftOut:   a.leftOut,
		routing:   a.routing,
	}, t.lines)

	if wasLargeRecord := cap(t.lines) > 1<<20 && len(t.lines) < 64<<10; wasLargeRecord {
		t.lines, t.transcoder.document = nil, nil
	}
	return nil
}

// failIfRecordError fails a record for a [recordError], and returns all other errors. The keys that drop single bad
// records don't apply, because they would drop all records of a changed table.
func (t *task) failIfRecordError(r *connectapi.Record, err error) error {
	if asRecordError(err) == nil {
		return err
	}

	r.Fail(connectapi.DataError(err))
	t.anyFailed.Store(true)
	return nil
}

// historyOf returns the number of the record's history in the index, if the document's id or version depends on it. An index
// notes the history in any case, because a reload has to know whether its topic still has all records.
func (t *task) historyOf(ctx context.Context, r *connectapi.Record, a *action) (int64, error) {
	isVersionOffset := a.versionType != "" && t.set.versionsByOffset()
	isIDOffset := a.id != "" && t.set.ignoresKey(r)
	isNeeded := isVersionOffset || isIDOffset
	if !isNeeded && t.set.writeOp == opCreate { // a data stream is never reloaded
		return 0, nil
	}

	number, err := t.histories.number(ctx, a.index, r.Original.Topic, r.Original.History)
	if !isNeeded {
		return 0, err
	}
	return number, err
}

// laneOf returns the lane of a document's id. Documents without an id stay together with their batch.
func (t *task) laneOf(a *action, b *batch) *lane {
	count := uint32(len(t.lanes))
	if count == 1 || a.id == "" {
		return t.lanes[uint32(b.seq)%count]
	}
	return t.lanes[uint32(maphash.String(t.seed, a.id))%count]
}

// reserve waits until the task may hold one more record of n bytes.
func (t *task) reserve(ctx context.Context, n int) error {
	if t.budget.try(n) {
		return nil
	}
	defer t.push()()
	for !t.budget.try(n) {
		select {
		case <-t.budget.given:
		case <-t.failed:
			return t.failure
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// push makes lanes send what they have, until the function it returns is called.
func (t *task) push() (end func()) {
	t.pushes.Add(1)
	for _, l := range t.lanes {
		l.nudge()
	}
	return func() { t.pushes.Add(-1) }
}

const (
	longPause = time.Second

	// stuckAfter is how long a Commit of all waits for a server that takes nothing. Then it returns what is durable, and
	// the next task reads the rest again.
	stuckAfter = 5 * time.Second

	slowAfter = 5 * time.Second
)

func (t *task) pause() pause { return pause{first: t.set.Backoff, long: t.longPause} }

// Commit returns the offsets below which all records are durable.
func (t *task) Commit(ctx context.Context, all bool) (connectapi.Offsets, error) {
	if err := t.err(); err != nil {
		return nil, err
	}
	t.report()
	t.unmatched.warn()
	o, idle, moved := t.tracker.state()
	if !all {
		return o, nil
	}
	defer t.push()()
	for !idle {
		stuck := time.NewTimer(t.stuckAfter)
		select {
		case <-moved:
		case <-t.failed:
		case <-ctx.Done():
		case <-stuck.C:
			if t.waiting() != "" {
				stuck.Stop()
				o, _, _ = t.tracker.state()
				return o, t.err()
			}
		}
		stuck.Stop()
		if err := cmp.Or(t.err(), ctx.Err()); err != nil {
			return nil, err
		}
		o, idle, moved = t.tracker.state()
	}

	t.restoreAllNotes(ctx)
	return o, nil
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
	t.tracker.revoke(gone)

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
	t.stop()
	t.workers.Wait()
	t.client.close()
	return nil
}

// fail ends the lanes, and makes the worker's next call return the error.
func (t *task) fail(err error) {
	t.failOnce.Do(func() {
		t.failure = err
		close(t.failed)
		t.stop()
		t.host.RequestCommit() // its answer brings the error
	})
}

func (t *task) err() error {
	select {
	case <-t.failed:
		return t.failure
	default:
		return nil
	}
}

// failItem fails the record an item came from.
func (t *task) failItem(it *item, err error) {
	t.indexCounts.addFailed(it)

	r := t.anyRecord
	r.Original = it.origin
	r.Topic, r.Partition, r.Offset = it.origin.Topic, it.origin.Partition, it.origin.Offset
	r.Fail(connectapi.DataError(err))
	t.anyFailed.Store(true)
}

// shrink remembers that the server takes smaller requests only.
func (t *task) shrink(to int64) {
	to = max(to, leastBulkBytes)
	for {
		now := t.bulkBytes.Load()
		if to >= now {
			return
		}
		if t.bulkBytes.CompareAndSwap(now, to) {
			t.log.Warn("Elasticsearch takes smaller requests only (its http.max_content_length): lower bulk.size.bytes", "bytes", to)
			return
		}
	}
}

// adminWaiter stands in the place of a lane's number for requests about indices.
const adminWaiter = -1

// waits notes and reports what a lane waits for. An empty reason ends the wait.
func (t *task) waits(lane int, why string) {
	if t.anyFailed.Load() {
		t.tellFailures()
	}
	t.waitMu.Lock()
	before := t.waitOf[lane]
	if why == "" {
		delete(t.waitOf, lane)
	} else {
		t.waitOf[lane] = why
	}
	first := before == "" && why != "" && len(t.waitOf) == 1
	t.waitMu.Unlock()
	if first {
		t.log.Warn("waiting: nothing is lost", "for", why)
	}
	t.report()
}

// watchAnswer reports a wait if a request takes long, since read.timeout.ms may be minutes. The caller calls stop when
// the request has ended, and later ends the wait like any other.
func (t *task) watchAnswer(lane int, doing string) (stop func()) {
	reported := make(chan struct{})
	timer := time.AfterFunc(t.slowAfter, func() {
		defer close(reported)
		t.waits(lane, fmt.Sprintf("Elasticsearch at %s, which has not answered for more than %v (%s)",
			t.set.hosts(), t.slowAfter, doing))
	})

	return func() {
		if !timer.Stop() {
			<-reported
		}
	}
}

// waiting returns what the task waits for. If several lanes wait, it returns the reason of the first.
func (t *task) waiting() string {
	t.waitMu.Lock()
	defer t.waitMu.Unlock()
	for i := adminWaiter; i < len(t.lanes); i++ {
		if why := t.waitOf[i]; why != "" {
			return why
		}
	}
	return ""
}
