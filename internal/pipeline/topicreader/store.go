package topicreader

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Other sources repeat their last changes after a crash, and sinks know those by their positions. That needs the same
// order each time, which several partitions do not have. And a table stream can't be written in transactions.
//
// So the state is written ahead of the records, with a checkpoint for each of them (I1). The end of a stream then says
// which checkpoint holds, even if its records were deleted since. The state is written in a transaction, which a
// replaced task can't commit.

const (
	flushInterval   = 100 * time.Millisecond
	flushBytes      = 8 << 20
	maxFlushRecords = 32 // of one stream, since its state has a checkpoint for each

	// safeBatchBytes is half of what a topic takes by default. A stream whose topics have many partitions is flushed
	// before its checkpoints exceed it.
	safeBatchBytes = 512 << 10

	lossTime = 30 * time.Second // after which the runtime has stored a condition
)

// store writes the table streams and the state. One batch is written in the background while the task makes the next.
type store struct {
	task                    *Task
	producer, transactional *kgo.Client
	admin                   *kadm.Client

	letters         []*kgo.Record
	pendingBytes    int
	isOwnStateDirty bool
	flushAt         time.Time
	lastTables      []connectapi.TableStatus
	lastRead        kadm.Offsets

	writing chan error // has the result of the batch that is being written; nil if there is none
	cancel  context.CancelFunc
	failure error // after which nothing more may be written
}

// batch is what one flush writes.
type batch struct {
	states  []*kgo.Record // with the dead letters
	records map[*stream][]*kgo.Record
	tables  []connectapi.TableStatus
	read    kadm.Offsets
}

func (w *store) stateTopic() string { return w.task.Spec.Prefix + streamformat.StateTopicSuffix }

func (w *store) open(ctx context.Context) (err error) {
	k, prompt := w.task, kgo.MetadataMinAge(10*time.Millisecond)
	if w.producer, err = k.Clients.Internal("topics-writer-"+k.Connector, prompt); err != nil {
		return err
	}
	w.admin = kadm.NewClient(w.producer)
	w.transactional, err = k.Clients.TransactionalProducer("topics-state-"+k.Connector, nil, k.TransactionalID, prompt)
	if err != nil {
		return err
	}

	for topic, policy := range map[string]string{w.stateTopic(): "compact", k.Spec.DeadLetterTopic: "delete"} {
		settings := map[string]string{"partitions": "1", "cleanup.policy": policy, "segment.bytes": "16777216"}
		if topic != "" {
			if err := k.EnsureTopic(ctx, topic, settings); err != nil {
				return err
			}
		}
	}
	if _, _, err := w.transactional.ProducerID(ctx); err != nil {
		return fmt.Errorf("fencing earlier tasks: %w", kafka.ExplainTransactionalID(err))
	}

	values := map[string][]byte{}
	err = k.Clients.ReadTopic(ctx, w.admin, w.stateTopic(), kafka.ReadOptions{}, func(r *kgo.Record) error {
		if r != nil { // else a fetch has ended
			values[string(r.Key)] = slices.Clone(r.Value)
		}
		return nil
	})
	if err == nil {
		err = k.restore(values)
	}
	for i := 0; i < len(k.streams) && err == nil; i++ {
		err = w.recover(ctx, k.streams[i])
	}
	return err
}

// recover chooses the checkpoint of a stream. If records are missing, the earlier task may still be sending one. So
// this task sends an empty record with a higher position. Sinks take the changes before that record, and skip the older
// ones after it.
func (w *store) recover(ctx context.Context, s *stream) error {
	if err := w.findEnd(ctx, s); err != nil {
		return err
	}
	stored := s.streamState
	s.goOnFrom(stored.checkpointAt(s.end))
	if s.isDirty = true; s.end >= stored.Offset+int64(len(stored.Checkpoints)-1) || s.Definition == nil || s.needsLoad() {
		return nil
	}

	if err := w.commit(ctx, w.stateOf(s)); err != nil { // a later task must not count the empty record
		return err
	}
	fence := s.encode(streamformat.Header{Kind: streamformat.Changes, Position: s.nextPosition()}, nil)
	if err := w.produce(ctx, w.producer, fence); err != nil {
		return err
	}

	s.goOnFrom(stored.checkpointAt(fence.Offset))
	s.end = fence.Offset + 1
	return w.commit(ctx, w.stateOf(s))
}

// findEnd creates the topic of a stream unless it exists, and notes where it ends.
func (w *store) findEnd(ctx context.Context, s *stream) error {
	if err := w.task.EnsureTopic(ctx, s.topic, nil); err != nil {
		return err
	}

	for retries := wait.NewRetries(listTimeout, time.Second); ; {
		ends, err := w.admin.ListEndOffsets(ctx, s.topic)
		if err = cmp.Or(err, ends.Error()); err == nil {
			s.end = ends[s.topic][0].Offset
			return nil
		}
		if !kafka.IsTransient(err) || !retries.Pause(ctx, 0) {
			return fmt.Errorf("finding the end of topic %s: %w", s.topic, err)
		}
	}
}

func (w *store) close() {
	if w.writing != nil {
		w.cancel()
		<-w.writing //nolint:errcheck // the next task repeats a failed write
	}
	for _, client := range []*kgo.Client{w.producer, w.transactional} {
		if client != nil {
			client.Close()
		}
	}
}

func (w *store) addLetter(letter *kgo.Record) {
	w.letters, w.pendingBytes = append(w.letters, letter), w.pendingBytes+sizeOf(letter)
}

func (w *store) stateOf(s *stream) *kgo.Record {
	s.Offset = s.end
	return w.stateRecord(s.topic, &s.streamState)
}

func (w *store) stateRecord(key string, state any) *kgo.Record {
	value, _ := json.Marshal(state) // texts, numbers and schemas always can be
	return &kgo.Record{Topic: w.stateTopic(), Key: []byte(key), Value: value}
}

// await waits until the last batch is written.
func (w *store) await(ctx context.Context) error {
	if w.writing != nil {
		select {
		case w.failure = <-w.writing:
			w.cancel()
			w.writing = nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return w.failure
}

func (w *store) flushIfDue(ctx context.Context) error {
	if time.Now().Before(w.flushAt) {
		return nil
	}
	return w.flush(ctx)
}

// flush begins to write all that waits.
func (w *store) flush(ctx context.Context) error {
	if err := w.await(ctx); err != nil {
		return err
	}
	for _, s := range w.task.streams {
		if s.end < 0 {
			if err := w.findEnd(ctx, s); err != nil {
				return err
			}
		}
	}

	w.task.measureLag()
	b := w.takeBatch()
	if len(b.states) == 0 && b.read == nil && w.lastTables != nil && slices.Equal(b.tables, w.lastTables) {
		return nil
	}

	writing := make(chan error, 1)
	ctx, w.cancel = context.WithCancel(context.WithoutCancel(ctx)) // a task that stops waits for it
	w.writing, w.lastTables, w.flushAt = writing, b.tables, time.Now().Add(flushInterval)
	go func() { writing <- w.write(ctx, b) }()
	return nil
}

func (w *store) takeBatch() batch {
	k := w.task
	b := batch{states: w.letters, records: map[*stream][]*kgo.Record{}, tables: k.listTables()}
	for _, s := range k.streams {
		if s.Losses != nil && time.Since(s.lossAt) > lossTime {
			s.forgetLosses()
		}
		if !s.isDirty {
			s.data = nil
			continue
		}

		s.cut()
		last := s.checkpoint() // it also has the messages that have led to no change
		s.Checkpoints[len(s.records)] = last
		b.states, b.records[s] = append(b.states, w.stateOf(s)), s.records

		// A state with one checkpoint follows, which holds even if somebody deletes the stream's topic.
		s.Checkpoints, s.records, s.isDirty = []checkpoint{last}, nil, len(s.records) > 0
	}

	if w.isOwnStateDirty {
		b.states = append(b.states, w.stateRecord(taskKey, k.own))
	}
	if k.Spec.HasConnector {
		if read := k.readOffsets(); !reflect.DeepEqual(read, w.lastRead) {
			b.read, w.lastRead = read, read
		}
	}
	w.letters, w.pendingBytes, w.isOwnStateDirty = nil, 0, false
	return b
}

func (w *store) write(ctx context.Context, b batch) error {
	defer w.task.ownWaits.Begin("the broker to take the records of table streams")()

	if err := w.commit(ctx, b.states...); err != nil {
		return err
	}

	// A stream has one record in flight. If a later one could be stored after an earlier one has failed, it would take its
	// checkpoint.
	for i := 0; ; i++ {
		var round []*kgo.Record
		for _, records := range b.records {
			round = append(round, records[min(i, len(records)):min(i+1, len(records))]...)
		}
		if len(round) == 0 {
			break
		}
		if err := w.produce(ctx, w.producer, round...); err != nil {
			return err
		}
	}
	for s, records := range b.records {
		if len(records) > 0 {
			s.end = max(records[len(records)-1].Offset+1, s.end+int64(len(records))) // a retried record may have no offset
		}
	}

	w.task.status.SetTables(b.tables)
	if len(b.read) > 0 {
		return w.admin.CommitAllOffsets(ctx, w.task.Group, b.read)
	}
	return nil
}

// commit writes records in one transaction.
func (w *store) commit(ctx context.Context, records ...*kgo.Record) error {
	if len(records) == 0 {
		return nil
	}

	err := w.transactional.BeginTransaction()
	for rest := records; len(rest) > 0 && err == nil; {
		count := countForBatch(rest)
		err, rest = w.produce(ctx, w.transactional, rest[:count]...), rest[count:]
	}
	if err == nil {
		err = kafka.CommitTransaction(ctx, w.transactional, kafka.TopicsOf(records)...)
	}
	if err != nil {
		return fmt.Errorf("storing how far the topics are read: %w", err)
	}
	return nil
}

// countForBatch returns how many of some records are sent together. The producer would make a larger batch of the states
// of many streams, or of many dead letters, than their topic takes.
func countForBatch(records []*kgo.Record) int {
	size := 0
	for i, r := range records {
		if size += sizeOf(r); i > 0 && size > safeBatchBytes {
			return i
		}
	}
	return len(records)
}

// produce writes records once the worker is sure that no other worker runs the task.
func (w *store) produce(ctx context.Context, client *kgo.Client, records ...*kgo.Record) error {
	for check := w.task.CheckLease; check != nil; {
		err := check()
		if err == nil {
			break
		}
		if !wait.Sleep(ctx, pollTime) {
			return errors.Join(err, ctx.Err())
		}
	}

	for i, err := range kafka.ProduceAll(ctx, client, records...) {
		if err != nil {
			return fmt.Errorf("writing to topic %s: %w", records[i].Topic, err)
		}
	}
	return nil
}
