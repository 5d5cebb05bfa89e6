package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/kafka"
)

// An exactly-once task (KIP-618) produces records and source offsets in the same transactions. Whoever reads committed
// data sees both or neither, and a task that starts again goes on exactly after the last committed record. The
// protocol:
//
//  1. Open takes the task's transactional id before it reads the committed source offsets. From then on no earlier
//     instance of the task can commit anything.
//  2. The first record after a commit begins a transaction, and further records join it.
//  3. Between its rows the plugin sends source offsets. The latest of each source partition is kept for the commit.
//  4. At a boundary, which the user chooses, the kept source offsets are produced into the transaction, and it is
//     committed.
//  5. Then the plugin is told that its batches are durable.
//
// A transaction is committed only while a source offset covers all of its records. Records after the last source
// offset would be read and written again after a restart. Such a transaction stays open until the next source offset
// comes, or is aborted when the task ends. There is one exception: the first batch after maxUncoveredTime is committed
// without a source offset, because the broker would abort the transaction soon. A transaction that is still open at its
// timeout fails the task.

// Boundary is where a task commits its transactions: the values of transaction.boundary.
type Boundary string

// The boundaries.
const (
	BoundaryPoll      Boundary = "poll"      // after each batch
	BoundaryInterval  Boundary = "interval"  // when some time is over
	BoundaryConnector Boundary = "connector" // where the plugin marks the end of a transaction
)

// ExactlyOnce makes a task write records and source offsets in the same transactions.
type ExactlyOnce struct {
	Boundary Boundary
	Interval time.Duration // between commits with BoundaryInterval; 0: the task's commit interval
}

// stopIdleTime is how long the plugin of a stopping task may send nothing until the task takes it to wait for
// acknowledgements.
const stopIdleTime = 100 * time.Millisecond

// exactlyOnceLoop receives batches and writes them in transactions. Only the goroutine of Run uses it.
type exactlyOnceLoop struct {
	*Task
	boundary Boundary
	interval time.Duration

	// The open transaction:
	isOpen    bool // it was begun, and has records to commit or to abort
	begunAt   time.Time
	isCovered bool            // a source offset follows after all of its records
	topics    map[string]bool // that records were produced to

	offsets      latestOffsets // to write with the next commit
	lastBatch    uint64        // the last batch whose records were all produced; 0: none
	lastCommitAt time.Time
}

func (t *Task) runExactlyOnce(ctx, work context.Context) error {
	l := &exactlyOnceLoop{
		Task:         t,
		boundary:     t.cfg.ExactlyOnce.Boundary,
		interval:     t.cfg.ExactlyOnce.Interval,
		topics:       map[string]bool{},
		lastCommitAt: time.Now(),
	}
	l.interval = cmp.Or(l.interval, t.cfg.CommitInterval)

	err := l.run(ctx, work)
	if l.isOpen {
		err = errors.Join(err, t.abortTransaction())
	}
	return err
}

// run returns when the plugin has closed the task, after a failure, or when the task stops and the open transaction
// must not be committed.
func (l *exactlyOnceLoop) run(ctx, work context.Context) error {
	for {
		if err := l.waitWhilePaused(ctx, work); err != nil {
			return err
		}

		batch, event, err := l.receive(ctx, work)
		if err != nil {
			return err
		}

		switch event {
		case batchReceived:
			// The task may have been paused while it waited for the batch.
			if err := l.waitWhilePaused(ctx, work); err != nil {
				return err
			}
			l.cfg.Metrics.bytes.Add(float64(batch.Size()))
			if err := l.produceBatch(work, batch); err != nil {
				return err
			}
			if err := l.commitAtBoundary(work); err != nil {
				return err
			}

		case commitDue:
			if err := l.commit(work); err != nil {
				return err
			}

		case timedOut:
			if l.boundary == BoundaryConnector {
				return l.timeoutError("the connector has not ended it")
			}
			return l.timeoutError("the connector has given no source offset for its last records")

		case inputEnded:
			if err := l.commit(work); err != nil {
				return err
			}
			l.waitForStop(ctx, work)

		case stopping:
			canContinue, err := l.finishForStop(work)
			if !canContinue || err != nil {
				return err
			}

		case pluginClosed:
			return l.commit(work)
		}
	}
}

// waitWhilePaused commits what it can before the task pauses.
func (l *exactlyOnceLoop) waitWhilePaused(ctx, work context.Context) error {
	if !l.cfg.Pause.IsPaused() {
		return nil
	}

	if err := l.commit(work); err != nil {
		return err
	}
	_ = l.cfg.Pause.Wait(ctx) // when ctx ends, a paused task drains, too
	return nil
}

// receiveEvent is why receive returned.
type receiveEvent int

const (
	batchReceived receiveEvent = iota
	commitDue                  // the interval is over, and no batch came
	timedOut                   // the open transaction can't be committed yet, and its timeout is over
	inputEnded                 // the plugin has nothing more to read; the task stays open
	stopping                   // the task is to stop, and no batch came
	pluginClosed               // the plugin has closed the task
)

// receive returns the next batch, or what happened before one came.
func (l *exactlyOnceLoop) receive(ctx, work context.Context) (*host.SourceBatch, receiveEvent, error) {
	waiting, cancel := l.receiveContext(ctx, work)
	defer cancel()

	batch, err := l.stream.Recv(waiting)
	hasWaitEnded := err != nil && waiting.Err() != nil && errors.Is(err, waiting.Err())
	switch {
	case err == nil:
		return batch, batchReceived, nil
	case isEndOfInput(err):
		return nil, inputEnded, nil
	case errors.Is(err, io.EOF):
		return nil, pluginClosed, nil
	case !hasWaitEnded || work.Err() != nil:
		return nil, 0, err
	case ctx.Err() != nil:
		return nil, stopping, nil
	case l.commitsAfterInterval():
		return nil, commitDue, nil
	}
	return nil, timedOut, nil
}

// receiveContext returns a context that ends when receive must return without a batch.
func (l *exactlyOnceLoop) receiveContext(ctx, work context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return context.WithTimeout(work, stopIdleTime)
	}

	var waiting context.Context
	var cancel context.CancelFunc
	switch {
	case l.commitsAfterInterval():
		waiting, cancel = context.WithDeadline(work, l.lastCommitAt.Add(l.interval))
	case l.isOpen:
		waiting, cancel = context.WithDeadline(work, *l.timesOutAt.Load())
	default:
		waiting, cancel = context.WithCancel(work)
	}
	stopFollowing := context.AfterFunc(ctx, cancel)

	return waiting, func() {
		stopFollowing()
		cancel()
	}
}

// produceBatch produces the records of a batch into the open transaction, and applies the marks that stand between
// them.
func (l *exactlyOnceLoop) produceBatch(work context.Context, batch *host.SourceBatch) error {
	if err := l.waitForLease(work); err != nil {
		return err
	}

	defer l.endTurn()
	marks := batch.Marks
	applyMarks := func(rowsBefore int) error {
		for len(marks) > 0 && marks[0].RowsBefore <= rowsBefore {
			mark := marks[0]
			marks = marks[1:]
			if err := l.applyMark(work, mark); err != nil {
				return err
			}
		}
		return nil
	}

	memory := &recordMemory{rowsLeft: batch.Count} // left to the garbage collector
	produced := l.produced.add(batch)
	onProduced := func(record *kgo.Record, err error) { l.handleProduced(work, record, err) }
	rows := batch.Rows()
	var row connectapi.RawRow
	for i := 0; rows.Next(&row); i++ {
		if err := applyMarks(i); err != nil {
			return err
		}

		record, err := l.prepareRow(work, &row, rowPlace{batch.Marks, i}, memory)
		if err == nil && record != nil {
			err = l.produceRecord(work, record, l.notingPlace(produced, i, onProduced))
		}
		if err != nil {
			return err
		}
	}
	if err := rows.Err(); err != nil {
		return err
	}
	if err := applyMarks(batch.Count); err != nil {
		return err
	}

	l.cfg.Trace.Submitted(batch.ID)
	l.lastBatch = batch.ID
	batch.Release() // records hold copies of its bytes, which the producer's own limit bounds
	return nil
}

// applyMark keeps a source offset for the next commit, or ends the transaction where the plugin wants that.
func (l *exactlyOnceLoop) applyMark(work context.Context, mark connectapi.Mark) error {
	if mark.Transaction == connectapi.NoMark {
		l.offsets.apply(mark)
		l.isCovered = true
		return nil
	}
	if l.boundary != BoundaryConnector {
		return nil
	}

	switch mark.Transaction {
	case connectapi.CommitMark:
		return l.commit(work)
	case connectapi.AbortMark:
		if l.isOpen {
			l.isOpen, l.isCovered = false, true
			return l.abortTransaction()
		}
	}
	return nil // the first record begins a transaction, whether the plugin marked that or not
}

// prepareRow returns the record for a row, or nil if there is none. It produces a raw row itself.
func (l *exactlyOnceLoop) prepareRow(
	work context.Context, row *connectapi.RawRow, place rowPlace, memory *recordMemory,
) (*kgo.Record, error) {
	l.cfg.Metrics.polled.Inc()
	if row.Route.Raw {
		return nil, l.produceRaw(work, row) // outside of the transaction: it must last even if that is aborted
	}
	return l.prepareRecord(work, row, place, memory, time.Now)
}

// produceRecord produces a record into the transaction, which it begins if none is open.
func (l *exactlyOnceLoop) produceRecord(work context.Context, record *kgo.Record, onProduced promise) error {
	if err := l.begin(); err != nil {
		return err
	}
	l.isCovered = false
	l.topics[record.Topic] = true
	l.cfg.TransactionalProducer.Produce(work, record, onProduced)
	return nil
}

// handleProduced is called by the producer with the outcome for a record.
func (l *exactlyOnceLoop) handleProduced(work context.Context, record *kgo.Record, err error) {
	switch {
	case err == nil:
		l.countAcknowledged(record)
		record.Key, record.Value = nil, nil // large ones must not stay as long as the memory of their batch
	case errors.Is(err, kgo.ErrAborting): // abortTransaction has dropped it before it was sent
	case work.Err() == nil:
		l.fail(l.explainRefusal(produceError(record, err)))
	}
}

// begin begins a transaction unless one is open.
func (l *exactlyOnceLoop) begin() error {
	if l.isOpen {
		return nil
	}

	if err := l.beginTransaction(); err != nil {
		return err
	}
	l.isOpen, l.begunAt = true, time.Now()
	return nil
}

// canCommit reports whether there is anything to commit, and a source offset covers all of it.
func (l *exactlyOnceLoop) canCommit() bool {
	hasContent := l.isOpen || !l.offsets.isEmpty()
	return hasContent && l.isCovered
}

// commitsAfterInterval reports whether the task commits when its interval is over, even if no batch comes.
func (l *exactlyOnceLoop) commitsAfterInterval() bool {
	switch l.boundary {
	case BoundaryInterval:
		return l.canCommit()
	case BoundaryConnector:
		return !l.isOpen && !l.offsets.isEmpty() // the plugin marks no end where there are only source offsets
	default:
		return false
	}
}

// maxUncoveredTime returns how long a transaction waits for a source offset while batches come: half of the time from when
// it is due until it times out.
func (l *exactlyOnceLoop) maxUncoveredTime() time.Duration {
	if l.boundary == BoundaryInterval {
		return (l.interval + l.transactionTimeout()) / 2
	}
	return l.transactionTimeout() / 2
}

// commitAtBoundary commits after a batch if the boundary is there.
func (l *exactlyOnceLoop) commitAtBoundary(work context.Context) error {
	if !l.isOpen && l.offsets.isEmpty() { // the batch has ended with a commit, or has nothing to commit
		l.acknowledgeToPlugin(work, l.lastBatch)
		return nil
	}

	isUncovered := l.isOpen && !l.isCovered
	if isUncovered && time.Since(l.begunAt) > l.maxUncoveredTime() {
		l.cfg.Log.Warn("the source gives no position (a snapshot?): what it wrote so far is committed, "+
			"and comes again if the task stops before its next position", "for", l.maxUncoveredTime())
		l.isCovered = true
		return l.commit(work)
	}

	isIntervalOver := time.Since(l.lastCommitAt) >= l.interval
	if l.boundary == BoundaryPoll || isIntervalOver && l.commitsAfterInterval() {
		return l.commit(work)
	}
	return nil
}

// finishForStop ends the transaction of a stopping task and acknowledges its batches, because the plugin closes only
// when all that it sent is acknowledged. It returns false if the transaction must not be committed, since no source
// offset covers it, or since the plugin did not mark its end. The task ends then, and what is aborted is read again.
func (l *exactlyOnceLoop) finishForStop(work context.Context) (canContinue bool, err error) {
	isOfConnector := l.isOpen && l.boundary == BoundaryConnector
	if l.canCommit() && !isOfConnector {
		return true, l.commit(work)
	}

	if l.isOpen {
		return false, nil
	}
	l.acknowledgeToPlugin(work, l.lastBatch)
	return true, nil
}

// commit writes the kept source offsets into the transaction, commits it, and acknowledges its batches to the plugin.
// It does nothing if canCommit returns false.
func (l *exactlyOnceLoop) commit(work context.Context) error {
	if !l.canCommit() {
		return nil
	}
	l.endTurn()
	if err := l.waitForLease(work); err != nil {
		return err
	}

	positions := l.offsets.positions()
	records, err := l.cfg.OffsetStore.Records(l.cfg.Connector, positions)
	if err != nil {
		return err
	}

	start := time.Now()
	if err := l.begin(); err != nil {
		return err
	}
	producer := l.cfg.TransactionalProducer
	for _, r := range records {
		l.topics[r.Topic] = true
		producer.Produce(work, r, func(_ *kgo.Record, err error) {
			if err != nil && work.Err() == nil {
				l.fail(fmt.Errorf("writing source positions: %w", l.explainRefusal(err)))
			}
		})
	}

	defer l.waits.Begin("the broker to commit a transaction")()
	if err := producer.Flush(work); err != nil {
		return err
	}
	if failure := context.Cause(l.failed); failure != nil {
		return failure // a record was not written
	}
	if err := kafka.CommitTransaction(work, producer, slices.Collect(maps.Keys(l.topics))...); err != nil {
		return fmt.Errorf("committing a transaction with %d source positions: %w", len(positions), l.explainRefusal(err))
	}
	l.cfg.Metrics.commit.Observe(time.Since(start).Seconds())
	l.logCommitted(work, positions)

	l.isOpen = false
	l.lastCommitAt = time.Now()
	l.offsets.clear()
	clear(l.topics)
	l.acknowledgeToPlugin(work, l.lastBatch)
	return nil
}
