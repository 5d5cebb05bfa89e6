package table

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Writer is a sink task that takes changes. It may also be a [Flusher], a [BatchWriter], an [Admitter] and a
// connectapi.Assigner. Its methods are never called at the same time.
type Writer interface {
	// Write takes one change, also one whose Op is None. When it returns an error it has taken nothing of it. See [Reject]
	// and [UnfitError] for errors of the record.
	Write(ctx context.Context, c *Change) error

	Close(ctx context.Context) error
}

// Flusher is a [Writer] that keeps changes for later, under a [Hold]. Any other one has made them durable when the batch of
// records ends.
type Flusher interface {
	// Flush makes the changes durable whose time has come, or all. It is called at the worker's commit interval, and after
	// [Task.FlushAt].
	Flush(ctx context.Context, all bool) error
}

// BatchWriter is a [Writer] that needs to know where the worker's batches of records begin and end.
type BatchWriter interface {
	// BeginBatch is called before each attempt at a batch. It may look at the records, and must not keep them.
	BeginBatch(ctx context.Context, records *connectapi.Records) error

	// EndBatch is called after each attempt, with the error that has ended it or nil. It returns the error for the worker.
	EndBatch(ctx context.Context, err error) error
}

// Admitter is a [Writer] that sees each record before it is read, as one does that stores offsets with its data.
type Admitter interface {
	// Admit reports whether the record is to be written. If not, it counts as done.
	Admit(record *connectapi.Record) (bool, error)
}

// Options configure a [Task].
type Options struct {
	ReaderOptions

	// IsTransactional says that the writer discards its changes since the last [Task.Checkpoint] after an error, so that
	// they have to be passed again.
	IsTransactional bool

	// StopsAtFailure says that a failed record ends the task, even if the worker is too old to tell. No later record of its partition
	// is then written, which a sink needs that stores offsets with its data.
	StopsAtFailure bool

	// IsolatesTables keeps the task running when a table fails with an [Error], or when a record does for which the worker would end
	// the task. Only the partition of that record waits, with the condition [CodeTableSuspended].
	IsolatesTables bool

	// HidesTopics leaves the partition and the offset out of that condition. It is for a sink whose users know only its tables.
	HidesTopics bool
}

// Task is what the toolkit offers to a [Writer].
type Task struct {
	Host   connectapi.SinkContext
	Status *connectapi.Status
	Meter  *Meter
	Reader *Reader

	options        Options
	endsAtFailure  bool
	replacesValues bool
	writer         Writer
	admitter       Admitter // may be nil

	ledger      ledger
	suspensions map[connectapi.TopicPartition]*suspension
	stops       connectapi.Offsets // of the failed records for which the worker ends the task
	replacer    replacer
	replaced    map[conditionKey]*connectapi.Condition // since the last report

	// These count the records of a batch, and last while Write is called again after an error.
	current int // the number of the record that the writer has
	done    int // the records that need not be passed again

	flushTimer *time.Timer
	flushDue   time.Time // zero if the timer does not run
}

type conditionKey struct {
	code    string
	subject connectapi.Subject
}

// Open returns a sink task that passes changes to the writer which open makes. ctx is that of connectapi.Sink.Open.
func Open(
	ctx context.Context, host connectapi.SinkContext, options Options, open func(*Task) (Writer, error),
) (connectapi.SinkTask, error) {
	t := &Task{
		Host:           host,
		Status:         connectapi.NewStatus(host),
		Meter:          NewMeter(host),
		Reader:         NewReader(connectapi.ShapeOf(ctx), options.ReaderOptions),
		options:        options,
		endsAtFailure:  options.StopsAtFailure || connectapi.EndsAtFailure(host),
		replacesValues: replacesValues(host),
		suspensions:    map[connectapi.TopicPartition]*suspension{},
		stops:          connectapi.Offsets{},
		replaced:       map[conditionKey]*connectapi.Condition{},
		flushTimer:     time.AfterFunc(math.MaxInt64, host.RequestCommit),
	}
	t.ledger.init()

	var err error
	if t.writer, err = open(t); err != nil {
		t.flushTimer.Stop()
		return nil, err
	}
	t.admitter, _ = t.writer.(Admitter)

	if _, isFlusher := t.writer.(Flusher); isFlusher || options.IsolatesTables {
		return committingTask{sinkTask{t}}, nil
	}
	return sinkTask{t}, nil
}

// FlushAt has [Flusher.Flush] called at a time, or earlier. Each call of Flush forgets the times that were asked for.
func (t *Task) FlushAt(due time.Time) {
	if t.flushDue.IsZero() || due.Before(t.flushDue) {
		t.flushDue = due
		t.flushTimer.Reset(time.Until(due))
	}
}

// Checkpoint says that the change which [Writer.Write] has now, and all before it, are committed. See [Options.IsTransactional].
func (t *Task) Checkpoint() {
	t.done = t.current
}

// Fail fails a record that a writer has taken earlier, or with [Options.IsolatesTables] may suspend its partition instead. It may only
// be called from the writer's methods; other goroutines use connectapi.Record.Fail.
func (t *Task) Fail(record *connectapi.Record, err error) {
	if t.options.IsolatesTables && t.endsAtFailure {
		t.suspend(record.Original.TopicPartition(), record.Original.Offset, err)
		return
	}

	if tp := record.Original.TopicPartition(); t.endsAtFailure && !t.IsStoppedAt(record.Original) {
		t.stops[tp] = record.Original.Offset
	}
	if rejected, isRejection := err.(rejection); isRejection {
		err = rejected.error
	}
	record.Fail(connectapi.DataError(err))
}

// IsStoppedAt reports whether a record will come again, because one before it has suspended its partition or ends the task.
// A writer that has kept it must not write it.
func (t *Task) IsStoppedAt(o connectapi.Origin) bool {
	if !t.hasStops() {
		return false
	}

	tp := o.TopicPartition()
	stop, hasStop := t.stops[tp]
	s := t.suspensions[tp]
	return hasStop && o.Offset >= stop || s.isWaiting() && o.Offset >= s.from
}

func (t *Task) hasStops() bool { return len(t.stops) > 0 || len(t.suspensions) > 0 }

// sinkTask has the methods that the SDK calls.
type sinkTask struct{ *Task }

// Write passes the records to the writer. After an error it is called with the same records.
func (t sinkTask) Write(ctx context.Context, records *connectapi.Records) (err error) {
	const maxAttempts = 3
	defer t.report()

	for range maxAttempts {
		if err = t.attempt(ctx, records); !errors.Is(err, ErrAgain) {
			break
		}
	}
	if err == nil {
		t.done = 0
	}
	return err
}

func (t *Task) attempt(ctx context.Context, records *connectapi.Records) error {
	batches, wantsBatches := t.writer.(BatchWriter)
	if !wantsBatches {
		return t.writeRecords(ctx, records)
	}

	err := batches.BeginBatch(ctx, records)
	if err == nil {
		err = t.writeRecords(ctx, records)
	}
	return batches.EndBatch(ctx, err)
}

func (t *Task) writeRecords(ctx context.Context, records *connectapi.Records) error {
	var tp connectapi.TopicPartition
	next := int64(-1) // of tp; it goes into the ledger's map only when the partition changes
	noteNext := func() {
		if next >= 0 {
			t.ledger.next[tp] = next
		}
	}
	defer noteNext()

	t.current = 0
	for record := range records.All() {
		if t.current++; t.current <= t.done {
			continue
		}
		if of := record.Original.TopicPartition(); of != tp {
			noteNext()
			tp, next = of, -1
		}

		isStopped := t.options.StopsAtFailure && t.IsStoppedAt(record.Original)
		if !isStopped && (len(t.suspensions) == 0 || !t.suspensions[tp].ignores(record.Original.Offset)) {
			if err := t.writeRecord(ctx, record); err != nil {
				return err
			}
			next = record.Original.Offset + 1
		}
		if !t.options.IsTransactional {
			t.done = t.current
		}
	}
	return records.Err()
}

// writeRecord passes a record to the writer, or fails it. It returns the errors that concern the task.
func (t *Task) writeRecord(ctx context.Context, record *connectapi.Record) error {
	if t.admitter != nil {
		if isAdmitted, err := t.admitter.Admit(record); !isAdmitted || err != nil {
			return err
		}
	}

	c, err := t.Reader.Read(record)
	if err != nil {
		err = Reject(err)
	} else if err = t.writer.Write(ctx, c); err != nil {
		err = t.writeWithinLimits(ctx, c, err)
	}

	switch {
	case err == nil:
	case IsRejection(err):
		t.Fail(record, err)
	case t.isIsolated(err):
		t.suspend(record.Original.TopicPartition(), record.Original.Offset, err)
	default:
		return err
	}
	return nil
}

// writeWithinLimits replaces values and passes the change again, for as long as the writer's error is an UnfitError. That ends,
// since a value that was replaced is within the limits. Unless the user has asked for that, it rejects the change instead.
func (t *Task) writeWithinLimits(ctx context.Context, c *Change, err error) error {
	var conditions []connectapi.Condition
	for err != nil {
		unfit, isUnfit := errors.AsType[*UnfitError](err)
		if !isUnfit {
			return err
		}

		if refusal := t.CheckUnfit(c, unfit); refusal != nil {
			return refusal
		}

		found := t.replacer.fit(c, unfit)
		if found == nil {
			return Reject(err)
		}
		for _, r := range found {
			conditions = append(conditions, unfit.condition(r))
		}
		err = t.writer.Write(ctx, c)
	}

	for _, condition := range conditions {
		t.count(condition)
	}
	return nil
}

// count counts a replaced value. The first of its kind is reported at once (I3), and the others after the batch.
func (t *Task) count(c connectapi.Condition) {
	key := conditionKey{c.Code, c.Subject}
	if t.replaced[key] == nil {
		t.Status.Add(c)
		t.replaced[key] = &c
	}
	t.replaced[key].Count++
}

func (t *Task) report() {
	for _, c := range t.replaced {
		t.Status.Add(*c)
	}
	clear(t.replaced)
	t.Meter.Report()
}

// Assigned passes the partitions on, except for those that come back after a suspension.
func (t sinkTask) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	assigned := connectapi.Offsets{}
	for tp, offset := range committed {
		if !t.resume(tp, offset) {
			assigned[tp] = offset
		}
	}
	t.ledger.forget(slices.Collect(maps.Keys(assigned)))

	if assigner, isAssigner := t.writer.(connectapi.Assigner); isAssigner && len(assigned) > 0 {
		return assigner.Assigned(ctx, assigned)
	}
	return nil, nil
}

// Revoked forgets partitions.
func (t sinkTask) Revoked(ctx context.Context, partitions []connectapi.TopicPartition, areLost bool) error {
	t.ledger.forget(partitions)
	for _, tp := range partitions {
		t.endSuspension(tp)
	}

	if assigner, isAssigner := t.writer.(connectapi.Assigner); isAssigner {
		return assigner.Revoked(ctx, partitions, areLost)
	}
	return nil
}

// Close closes the writer.
func (t sinkTask) Close(ctx context.Context) error {
	t.flushTimer.Stop()
	return t.writer.Close(ctx)
}

// committingTask is a sinkTask that says itself what is durable.
type committingTask struct{ sinkTask }

// Commit flushes the writer, and returns what is durable (I1).
func (t committingTask) Commit(ctx context.Context, all bool) (connectapi.Offsets, error) {
	defer t.report()
	t.flushTimer.Stop()
	t.flushDue = time.Time{}

	if flusher, isFlusher := t.writer.(Flusher); isFlusher {
		if err := flusher.Flush(ctx, all); err != nil {
			return nil, err
		}
	}

	durable := t.ledger.durable()
	for tp, stop := range t.stops {
		if offset, isKnown := durable[tp]; isKnown {
			durable[tp] = min(offset, stop)
		}
	}
	t.reviewSuspensions(durable, all)
	return durable, nil
}
