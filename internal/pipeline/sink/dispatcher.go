package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/wave"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Open returns a sink task that keeps replicas in a target, and closes that with itself. ctx is that of connectapi.Sink.Open.
func Open(ctx context.Context, host connectapi.SinkContext, cfg replica.Config, target replica.Target) (connectapi.SinkTask, error) {
	waiting, err := readWaitingDecisions(cfg)
	if err = errors.Join(err, checkClaim(cfg.Claim)); err != nil {
		return nil, errors.Join(err, target.Close(ctx))
	}

	unwrapped := abilities.Of(target)
	p := newParts(cfg, unwrapped)
	if p.traits.KeepsTransactions && unwrapped.Transactor == nil {
		return nil, errors.Join(errors.New("a target that keeps transactions whole must be a replica.Transactor"), target.Close(ctx))
	}

	if p.pacer, err = newPacer(cfg, p.traits); err != nil {
		return nil, errors.Join(err, target.Close(ctx))
	}

	options := table.Options{ReaderOptions: table.ReaderOptions{Raw: true}, IsolatesTables: true, HidesTopics: true}
	return table.Open(ctx, host, options, func(task *table.Task) (table.Writer, error) {
		d := p.startTask(task, waiting)
		if p.traits.KeepsTransactions {
			return p.startTransactions(d, unwrapped.Transactor), nil
		}
		return d, nil
	})
}

// dispatcher passes the records of each topic to its replica, and decides when those are flushed.
type dispatcher struct {
	*setup
	catalog      *catalog
	calls        *caller
	status       *reporter
	memory       *memory
	background   *background
	pacer        *pacer
	task         *table.Task
	waiting      waitingDecisions
	transactions *transactions // nil unless the task keeps transactions whole
	newReplica   func(*storedTable) *tableReplica

	topics     map[string]*topic
	sorted     []*topic // see topicsInOrder; nil after a change of topics
	inbox      inbox
	inspection inspection
	flushedAt  time.Time // when tables that were due were last flushed

	skippedRenames map[string]*skippedRename // by topic
}

// topic is what the task keeps of a table for as long as its topic is assigned. Unlike the replica, it outlasts errors.
type topic struct {
	partition  connectapi.TopicPartition
	definition *tablestream.Definition // of the last record
	isIgnored  bool                    // replica.tables does not name it
	replica    *tableReplica           // nil before the first record, and after an error
	hold       *table.Hold             // nil if all records are durable
	heldFrom   int64                   // the offset of the hold's first record
	last       int64                   // the offset of the last record

	record *streamformat.Record // the record that the table is taking, or nil
	work   *coroutine           // nil unless some work on the table runs or is suspended

	refusal *refusal // nil unless the table looks for a later load; see lookahead.go

	failure        error // the last error; kept until the table has stored the record at failedAt
	failedAt       int64
	failedAttempts int64     // in a row, since the table last got past a failure
	waitsFrom      time.Time // since when a renamed table waits for the changes under another name

	needsOriginals bool // see originals.go

	pendingFrom time.Time // of the first ErrPending since the table last got past its failure

	// These are for the status.
	former        connectapi.TableStatus // of the last replica that was discarded, see rememberStatus
	isInFirstLoad bool                   // the task has found the table without a load, and has not reported it as streaming since

	// These are for a prepared table, see storedTable.unlessMisfit.
	generation  int64     // of the last load
	loadBeganAt time.Time // zero if no load has begun since the task was opened
	awaitsLoad  bool
}

func compareTopics(a, b *topic) int { return cmp.Compare(a.partition.Topic, b.partition.Topic) }

// topicsInOrder returns the topics by name. The target is called in this order, so that a seed of the model test repeats its run.
func (d *dispatcher) topicsInOrder() []*topic {
	if d.sorted == nil {
		d.sorted = slices.SortedFunc(maps.Values(d.topics), compareTopics)
	}
	return d.sorted
}

// Write takes a record.
func (d *dispatcher) Write(ctx context.Context, c *table.Change) error {
	origin := c.Record.Original
	if err := checkPartition(origin); err != nil {
		return err
	}

	// The topic of the source's commits can match a user's pattern for topics. This task does not keep transactions whole, so
	// it skips them.
	if streamformat.IsCommit(c.Row.Encoded()) {
		return nil
	}

	var last *tablestream.Definition
	if waiting := d.inbox.byTopic[origin.Topic]; len(waiting) > 0 {
		last = waiting[len(waiting)-1].Definition
	} else if t := d.topics[origin.Topic]; t != nil {
		last = t.definition
	}
	r, err := streamformat.Decode(c.Row.Encoded(), last)
	if err != nil {
		return table.Reject(err)
	}
	return d.receive(ctx, origin, r)
}

func checkPartition(origin connectapi.Origin) error {
	if origin.Partition != 0 {
		return table.Reject(fmt.Errorf("topic %s has several partitions, but that of a table stream must have one", origin.Topic))
	}
	return nil
}

// accept passes a record to its table. It only returns errors of the connection, and errDeferred.
func (d *dispatcher) accept(ctx context.Context, origin connectapi.Origin, r *streamformat.Record) error {
	t := d.topics[origin.Topic]
	if t == nil {
		t = &topic{partition: origin.TopicPartition()}
	}
	if t.definition != r.Definition {
		t.definition, t.isIgnored = r.Definition, d.catalog.ignores(r.Definition.Name)
		d.topics[origin.Topic], d.sorted = t, nil
	}
	if t.isIgnored || d.waiting.isSkipped(origin) {
		d.skip(origin, r)
		return nil
	}
	if t.refusal != nil && !d.skipToLoad(t, origin.Offset, r) {
		return nil
	}
	defer d.reportIfDue()

	if t.replica != nil && t.replica.writer.buffer != nil && t.replica.writer.buffer.IsSealed {
		// A sealed buffer takes no more rows, so it is written first. If that fails the table, its topic is read again,
		// including this record.
		if err := d.flush(ctx, t); err != nil || t.replica == nil {
			return err
		}
	}

	d.holdRecord(t, origin)
	t.last = origin.Offset

	hasEnded, err := d.run(ctx, t, origin.Offset, func(ctx context.Context) error { return d.take(ctx, t, origin, r) })
	if !hasEnded {
		return nil
	}
	if err != nil {
		return d.settle(t, err)
	}
	d.moveHoldToLoad(t, origin)
	d.moveHoldOfIdleTable(t, origin)

	if isFull, err := t.replica.writer.spoolRows(ctx); err != nil {
		return d.fail(t, err)
	} else if isFull {
		return d.flush(ctx, t)
	}

	// The table has taken the record by now. If the connection fails below and the worker passes the record again, the table
	// skips it as a repeat.
	if err := d.schedule(ctx, t, r); err != nil {
		return err
	}
	return d.makeRoom(ctx)
}

func (d *dispatcher) take(ctx context.Context, t *topic, origin connectapi.Origin, r *streamformat.Record) (err error) {
	t.record = r
	defer func() { t.record = nil }()

	if t.replica == nil {
		if t.replica, err = d.openReplica(ctx, t, origin, r.Definition); err != nil {
			t.replica = nil
			return err
		}
		t.replica.table.checkFoundIdentity(ctx)
		d.status.noteChange()
	}

	if err := d.followRename(ctx, t, origin, r); err != nil {
		return err
	}
	if err := d.transactions.admit(t, r); err != nil {
		return err
	}
	return t.replica.take(ctx, origin, r)
}

// holdRecord keeps the topic's committed offset before a record until that is durable. A hold on an earlier record stays.
func (d *dispatcher) holdRecord(t *topic, origin connectapi.Origin) {
	if t.hold == nil {
		t.hold, t.heldFrom = d.task.NewHold(t.definition.Name.String()), origin.Offset
	}
	t.hold.Add(origin)
}

// moveHoldToLoad lets the committed offset pass the records before a mark that has begun a round of ranges. The table has
// stored its state at that mark, and the hold would otherwise keep those records for the whole round. If only the target's open
// transaction has that state, the hold stays, since a rollback needs the earlier records again.
func (d *dispatcher) moveHoldToLoad(t *topic, origin connectapi.Origin) {
	if q := d.transactions.memberFor(t.replica.table); q != nil && q.isWritten {
		return
	}

	if s := &t.replica.table.stored; s.TakesRanges() && s.Load.Start == origin.Offset+1 {
		d.moveHold(t, origin)
	}
}

// moveHold lets the offset of a table pass the records before one.
func (d *dispatcher) moveHold(t *topic, origin connectapi.Origin) {
	earlier := t.hold
	t.hold = nil
	d.holdRecord(t, origin)
	earlier.Release()
}

// settle handles the result of some work on a table. It only returns errors of the connection.
func (d *dispatcher) settle(t *topic, err error) error {
	switch _, isRefusedLoad := errors.AsType[refusedLoadError](err); {
	case err == nil, errors.Is(err, errDeferred):
		return err
	case isRefusedLoad:
		d.lookAhead(t, err)
		return nil
	case errors.Is(err, rowbuffer.ErrLacksOriginals):
		d.reopenForOriginals(t)
		return nil
	case errors.Is(err, errRewound):
		d.postpone(t, t.replica.table.state.Offset)
		d.task.Resume(t.partition)
		d.flushAt(t, time.Now())
		return nil
	}
	return d.fail(t, err)
}

// postpone ignores the records of a table until its topic is resumed. They then come again from an offset.
func (d *dispatcher) postpone(t *topic, offset int64) {
	d.task.Postpone(t.partition, offset)
	d.transactions.noteRewind(t)
}

// schedule sets the time at which a table is flushed. It flushes at once after a drop, or if there is nothing to store.
func (d *dispatcher) schedule(ctx context.Context, t *topic, r *streamformat.Record) error {
	const lingersInLoad = 20
	linger := d.traits.Linger
	switch {
	case !t.replica.writer.isDirty, r.Kind == streamformat.Drop:
		return d.flush(ctx, t)
	case t.replica.writer.isIdle && t.failure == nil:
		linger = d.idleLinger()
		d.status.noteChange()

		// An idle table answers a barrier without a commit. One report after this batch of records answers the barriers of all
		// such tables.
		if r.Barrier != 0 {
			d.task.FlushAt(time.Now())
		}
	case d.isPaced(t) && t.replica.writer.mayHoldBack(r):
		d.schedulePaced(t)
		return nil
	case r.Barrier != 0:
		// Somebody waits for the barrier, so the table is committed right after this batch of records. That commit also answers
		// later barriers in the batch.
		linger = 0
	case r.Kind == streamformat.Block, r.Kind == streamformat.LoadBegin:
		linger *= lingersInLoad
	case r.Ranges != nil && r.Ranges.Step == streamformat.StepRanges:
		// Nothing waits for a mark of ranges to be stored, and a commit for each would delay the other tables.
		linger = rangesLinger
	case r.Ranges != nil, r.Scope != nil:
		// The status only shows what is stored. After any other mark, or a scope, users should soon see that the table streams
		// or needs a load.
		linger = min(linger, maxMarkLinger)
	case r.Kind == streamformat.Changes && linger <= shortLinger:
		linger = max(linger-time.Since(d.flushedAt), linger/10)
	case t.replica.writer.shownCommits.HoldsBack():
		d.showHeldChanges()
	}

	d.flushAt(t, time.Now().Add(linger))
	return nil
}

const maxMarkLinger, rangesLinger = 100 * time.Millisecond, time.Second

// A target with at most shortLinger wants a low latency. The source has already gathered its changes, so the linger only keeps the
// target's commits apart, and counts from the last one.
const shortLinger = 20 * time.Millisecond

// flushAt has a table flushed at a time, or earlier.
func (d *dispatcher) flushAt(t *topic, due time.Time) {
	if t.replica.writer.due.IsZero() || due.Before(t.replica.writer.due) {
		t.replica.writer.due = due
	}
	d.task.FlushAt(t.replica.writer.due)
}

// makeRoom flushes the largest buffers until the rest are within their bound (I5). It does nothing during a wave, whose other
// tables are in the middle of their work. The caller of the wave makes room afterwards.
func (d *dispatcher) makeRoom(ctx context.Context) (err error) {
	for err == nil && d.memory.bufferedBytes >= d.traits.BatchBytes && !d.calls.waves.IsActive() {
		switch largest := d.largestBuffers(); {
		case len(largest) == 0:
			// The tables that have rows are busy, or wait for the target's transaction, so none can be flushed now.
			return nil
		case d.calls.isConcurrent() && d.transactions == nil:
			err = d.flushTogether(ctx, largest)
		default:
			err = d.flush(ctx, largest[0])
		}
	}
	return err
}

// largestBuffers returns the fewest tables whose flush frees a third of the memory, with the largest first.
func (d *dispatcher) largestBuffers() []*topic {
	tables := slices.DeleteFunc(slices.Clone(d.topicsInOrder()), func(t *topic) bool {
		return t.replica == nil || t.replica.writer.counted == 0 || t.isBusy() || d.transactions.mustWait(t)
	})
	slices.SortStableFunc(tables, func(a, b *topic) int { return b.replica.writer.counted - a.replica.writer.counted })

	freed := 0
	for i, t := range tables {
		if freed += t.replica.writer.counted; freed >= d.traits.BatchBytes/3 {
			return tables[:i+1]
		}
	}
	return tables
}

// flush makes the records of a table durable, or leaves that to the background. It only returns errors of the connection.
func (d *dispatcher) flush(ctx context.Context, t *topic) error {
	if t.replica.writer.isDirty {
		// If the flush goes on in the background, the topic is postponed at its last record. That record comes again
		// afterwards, which calls flush once more, so that the hold is released.
		if hasEnded, err := d.run(ctx, t, min(t.last, t.replica.table.state.Offset), t.replica.writer.flush); !hasEnded || err != nil {
			return d.settle(t, err)
		}
	}

	if !d.transactions.isMember(t) {
		d.noteDurable(t)
	}
	return nil
}

// noteDurable is called when the target has committed all records that a table has taken.
func (d *dispatcher) noteDurable(t *topic) {
	// While a table takes ranges, its hold stays. The replay has to read the records again, also after a restart.
	if t.hold != nil && !t.replica.table.state.TakesRanges() {
		t.hold.Release()
		t.hold = nil
	}
	if t.last >= t.failedAt {
		t.waitsFrom = time.Time{}
	}
	if t.failure != nil && t.last >= t.failedAt {
		t.failure, t.failedAttempts, t.pendingFrom = nil, 0, time.Time{}

		// Recover is called explicitly, since the committed offset may stay at the start of a load, and would not show that the
		// table has got past its failure.
		d.task.Recover(t.partition)
		d.status.noteChange()
	}
}

// fail makes a table begin again from its stored state, after a pause (I4). It returns an error of the connection instead.
func (d *dispatcher) fail(t *topic, err error) error {
	d.transactions.noteError(t, err)
	if errclass.Is(err, errclass.Away) {
		return err
	}

	failure := &table.Error{Table: t.definition.Name.String(), Err: err}
	if blocked, isBlocked := errors.AsType[*replica.BlockedError](err); isBlocked && errclass.Is(err, errclass.Blocked) {
		failure.Remedy = blocked.Remedy
	}
	hold := t.hold
	t.forget()
	t.failure, t.failedAt = err, t.last
	t.failedAttempts++
	d.status.noteChange()
	return d.task.Abandon(hold, failure)
}

// forget discards the table's replica with all that it has not stored. The next record opens it again from the stored state.
func (t *topic) forget() {
	if t.replica != nil {
		t.rememberStatus()
		t.replica.writer.dropBuffer()
	}
	t.replica, t.hold, t.refusal = nil, nil, nil
}

// Flush flushes the tables that are due, or all.
func (d *dispatcher) Flush(ctx context.Context, all bool) error {
	defer d.report()
	if err := d.emptyInbox(ctx); err != nil {
		return err
	}
	if err := d.resumeFinished(ctx); err != nil {
		return err
	}
	if err := d.storeSkippedRenames(ctx); err != nil {
		return err
	}
	if !all {
		d.inspectIdleTables(ctx)
		d.followSchedule()
	}

	var due, soon []*topic
	for _, t := range d.topicsInOrder() {
		switch {
		case t.refusal != nil:
			if err := d.endLookahead(t, all); err != nil {
				return err
			}
		case t.replica == nil || !t.replica.writer.isDirty || t.isBusy() || d.transactions.isMember(t):
		case (!all || t.replica.writer.isIdle && t.failure == nil) && time.Now().Before(t.replica.writer.due):
			if d.task.FlushAt(t.replica.writer.due); time.Until(t.replica.writer.due) <= d.traits.Linger {
				soon = append(soon, t)
			}
		case t.replica.table.state.Load != nil && !d.calls.isConcurrent():
			// A write during a load may be slow, and is then left to the background. A target without concurrent calls gets it
			// alone, outside the wave below.
			if err := d.flush(ctx, t); err != nil {
				return err
			}
		default:
			due = append(due, t)
		}
	}

	// Tables that are due soon join this commit. Otherwise they would wait for it, and then cost another one.
	if len(due) > 0 && (d.calls.canGroup() || d.shared != nil) {
		due = append(due, soon...)
	}

	err := d.flushTogether(ctx, due)
	if len(due) > 0 {
		d.flushedAt = time.Now()
	}
	if err == nil && !all {
		d.retrySwaps(ctx)
	}
	return err
}

// flushTogether flushes tables, as many at once as the target allows.
func (d *dispatcher) flushTogether(ctx context.Context, due []*topic) error {
	return wave.Run(d.calls.waves, max(d.calls.width(), d.traits.Writers), due, func(t *topic) error {
		defer d.reportIfDue()
		return d.flush(ctx, t)
	})
}

// Assigned lets topics begin at their committed offsets, which are never after those in the target (I3).
func (d *dispatcher) Assigned(_ context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	for tp := range committed {
		d.remove(tp.Topic)
	}
	return nil, nil
}

// Revoked forgets tables, which another task may write now.
func (d *dispatcher) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, tp := range partitions {
		d.topics[tp.Topic].interrupt()
	}
	for _, tp := range partitions {
		d.remove(tp.Topic)
		delete(d.catalog.identities, tp.Topic)
	}
	d.report()
	return nil
}

func (d *dispatcher) remove(name string) {
	delete(d.inbox.byTopic, name)
	d.forgetSkippedRename(name)
	t := d.topics[name]
	if t == nil {
		return
	}

	d.background.leave(t)
	if t.hold != nil {
		t.hold.Release()
	}
	t.forget()
	delete(d.topics, name)
	d.sorted = nil
	d.status.noteChange()
}

// Close closes the target. It discards the buffered rows, which the next task reads again, since they were never reported as
// durable.
func (d *dispatcher) Close(ctx context.Context) error {
	for _, t := range d.topics {
		t.interrupt()
	}
	for _, t := range d.topics {
		d.background.leave(t)
		t.forget()
	}
	return d.target.Close(ctx)
}

// openReplica returns the replica for a topic whose next record has an origin and a definition.
func (d *dispatcher) openReplica(ctx context.Context, of *topic, origin connectapi.Origin, def *tablestream.Definition) (*tableReplica, error) {
	stored, err := d.catalog.find(ctx, origin.Topic, def)
	if err != nil {
		return nil, err
	}

	stored.topic = of
	of.isInFirstLoad = of.isInFirstLoad || !stored.stored.HasLoaded
	t := d.newReplica(stored)
	t.writer.pace = d.pacer.newTable(def.Name)
	d.pacer.noteTraffic(time.Now())
	return t, t.open(ctx, origin, def)
}
