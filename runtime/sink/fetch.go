package sink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	maxBatchBytes  = 1 << 20 // the size at which a batch is sent
	maxPollRecords = 10_000

	fetchRetryPause = 100 * time.Millisecond

	// fetchFailureLifetime is longer than the client's pause between two attempts, so a failure that lasts recurs within it.
	fetchFailureLifetime = 10 * time.Second
)

// ErrFullOfSchemas ends a task that has to be started again, so that it and its plugin forget their schemas. That is no
// failure: all that it has sent is committed.
var ErrFullOfSchemas = errors.New("the schemas of its records take too much memory")

// outgoingBatch is a batch for the plugin, with how far the task will have come in its partitions when it has been sent.
type outgoingBatch struct {
	*host.SinkBatch
	read connectapi.Offsets // after the last record that was read
	sent connectapi.Offsets // after the last record that is in the batch; later records were dropped or skipped
}

// fetchLoop reads records and sends them to the plugin until ctx ends.
func (t *Task) fetchLoop(ctx context.Context) error {
	batch := &outgoingBatch{
		SinkBatch: t.stream.NewBatch(),
		read:      connectapi.Offsets{},
		sent:      connectapi.Offsets{},
	}

	for {
		if err := t.cfg.Pause.Wait(ctx); err != nil {
			return nil // stopped while it was paused
		}

		fetches, err := t.poll(ctx)
		if err != nil {
			return err
		}
		if ctx.Err() != nil || fetches.IsClientClosed() {
			t.client.AllowRebalance()
			return nil
		}

		pause := t.cfg.fetchPause(t.fetchedPartitions(), fetches)
		err = t.checkFetchErrors(ctx, fetches)
		if err == nil {
			err = t.sendRecords(ctx, batch, fetches)
		}
		t.client.AllowRebalance()
		if err != nil {
			return err
		}

		if t.endFetchFailure.Load() != nil {
			wait.Sleep(ctx, fetchRetryPause)
		}
		if pause > 0 {
			wait.Sleep(ctx, pause)
		}
	}
}

// poll carries out pending seeks, and waits for records. It returns none if ctx ends, if the task is paused, or if
// another seek comes.
func (t *Task) poll(ctx context.Context) (kgo.Fetches, error) {
	polling, interrupt := context.WithCancel(ctx)
	defer interrupt()
	t.cfg.Pause.InterruptOnPause(interrupt)

	if offsets := t.seeks.take(interrupt); len(offsets) > 0 {
		if err := t.seek(ctx, offsets); err != nil {
			return nil, err
		}
	}

	t.held.interruptWhenPrepared(interrupt)
	fetches := kafka.Poll(polling, t.client, maxPollRecords)
	if polling.Err() != nil && errors.Is(fetches.Err0(), polling.Err()) && fetches.Empty() {
		return nil, nil
	}
	return fetches, nil
}

// checkFetchErrors returns the first error after which the task has to fail, since the client can't read on by itself.
// After other errors it can. The first of those is logged, and then no more until fetches work again.
func (t *Task) checkFetchErrors(ctx context.Context, fetches kgo.Fetches) error {
	var fatal error
	leaving := map[string]bool{} // deleted topics that followPattern will drop
	fetches.EachError(func(topic string, partition int32, err error) {
		isTransient := kafka.IsTransient(err)
		switch {
		case topic == "": // not of a partition: the client could not join its group, or not stay in it
			err = fmt.Errorf("consumer group %s: %w", t.cfg.Group, err)

		case errors.Is(err, kerr.UnknownTopicID):
			if leaving[topic] || fatal == nil && t.isDeletedMatch(ctx, topic) {
				leaving[topic] = true
				return
			}
			isTransient = false // the client never reads the new topic
			err = recreatedError(topic, err)

		case errors.Is(err, kerr.OffsetOutOfRange):
			if t.cfg.NoticesGaps && t.readOnAfterRemoval(ctx, connectapi.TopicPartition{Topic: topic, Partition: partition}) {
				return
			}
			err = fmt.Errorf("reading topic %s, partition %d: its records were removed before they were read, or were replaced; "+
				"the task has to start again, with what the topic holds now: %w", topic, partition, err)

		default:
			err = fmt.Errorf("reading topic %s, partition %d: %w", topic, partition, err)
		}

		if isTransient {
			t.noteFetchFailure(err)
		} else if fatal == nil {
			fatal = err
		}
	})

	if len(leaving) > 0 {
		wait.Sleep(ctx, fetchRetryPause) // their fetches fail at once
	}
	return fatal
}

func recreatedError(topic string, cause error) error {
	return fmt.Errorf("topic %s was deleted, and perhaps created again, while the task read it; "+
		"the task has to start again: %w", topic, cause)
}

// noteFetchFailure shows in the log and in the task's status that it waits for fetches to work again.
func (t *Task) noteFetchFailure(err error) {
	t.lastFetchFailure.Store(time.Now().UnixMilli())
	if t.endFetchFailure.Load() != nil {
		return
	}

	endWait := t.waits.Begin("reading to work again: " + err.Error())
	t.endFetchFailure.Store(&endWait)
	t.cfg.Log.Warn("reading failed, trying again until it works", "error", err)
}

// noteFetchSuccess ends what noteFetchFailure began.
func (t *Task) noteFetchSuccess() {
	if endWait := t.endFetchFailure.Swap(nil); endWait != nil {
		(*endWait)()
		t.cfg.Log.Info("reading again")
	}
}

// expireFetchFailure ends a failure that has not recurred, if a broker answers. The client does not tell of fetches
// without records, so on an idle topic nothing else shows that they work again.
func (t *Task) expireFetchFailure(ctx context.Context, now time.Time) {
	if t.endFetchFailure.Load() == nil || now.Sub(time.UnixMilli(t.lastFetchFailure.Load())) < fetchFailureLifetime {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, fetchFailureLifetime)
	defer cancel()
	if t.client.Ping(ctx) == nil {
		t.noteFetchSuccess()
	}
}

// sendRecords converts fetched records and sends them to the plugin.
func (t *Task) sendRecords(ctx context.Context, batch *outgoingBatch, fetches kgo.Fetches) error {
	t.held.sending.Lock()
	defer t.held.sending.Unlock()
	defer t.endTurn()

	err := t.converter.noteTopicIDs(fetches)
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if err == nil {
			err = t.addRecords(ctx, batch, t.hold(ctx, p))
		}
	})
	if err == nil {
		err = t.addPrepared(ctx, batch)
	}

	hasRead := len(batch.read) > 0
	isStopped := ctx.Err() != nil && batch.Len() == 0
	if err == nil && hasRead && !isStopped {
		err = t.send(batch)
	}
	return t.unlessStreamEnded(err)
}

// noteUse reports that the task reads a topic. By its id, the worker later tells that the topic was created again, and stores a
// condition of data loss. A plugin that notices gaps resyncs its table then, which would leave that condition behind.
func (t *Task) noteUse(topic string) {
	var id [16]byte
	if !t.cfg.NoticesGaps {
		id = t.converter.topicIDs[topic]
	}
	t.cfg.OnTopicUsed(topic, id, t.partitionCount(topic))
}

// addRecords converts the records of a partition into the batch, and sends the batch whenever it is full.
func (t *Task) addRecords(ctx context.Context, batch *outgoingBatch, p kgo.FetchTopicPartition) error {
	if len(p.Records) == 0 {
		return nil
	}
	tp := connectapi.TopicPartition{Topic: p.Topic, Partition: p.Partition}
	t.cfg.Metrics.read.Add(float64(len(p.Records)))
	t.cfg.Trace.Read(p.Records)
	t.noteUse(p.Topic)
	if t.cfg.Log.Enabled(ctx, slog.LevelDebug) {
		t.cfg.Log.Debug("records were read", "topic", p.Topic, "partition", p.Partition,
			"first", p.Records[0].Offset, "last", p.Records[len(p.Records)-1].Offset)
	}

	// The offsets go into the batch's maps once for all records, not for each. -1 stands for none.
	read, sent := int64(-1), int64(-1)
	noteOffsets := func() {
		if read >= 0 {
			batch.read[tp] = read
		}
		if sent >= 0 {
			batch.sent[tp] = sent
		}
		read, sent = -1, -1
	}

	for i, record := range p.Records {
		lengthBefore := batch.Len()
		if err := t.convert(ctx, batch.SinkBatch, record); err != nil {
			noteOffsets()
			if len(batch.read) > 0 { // the records before it are not at fault
				err = errors.Join(err, t.send(batch))
			}
			return err
		}

		read = record.Offset + 1
		if batch.Len() > lengthBefore {
			sent = read
		}
		if i == len(p.Records)-1 {
			t.lastRecordTime.Store(record.Timestamp.UnixMilli())
			t.partitions.noteEpoch(tp, record.LeaderEpoch)
		}
		record.Recycle() // the batch has a copy, and the record's fields are cleared now

		if isFull := t.isFullOfSchemas(); isFull || batch.Size() >= maxBatchBytes {
			noteOffsets()
			if err := t.send(batch); err != nil {
				return err
			}
			if isFull {
				return ErrFullOfSchemas
			}
		}
	}

	noteOffsets()
	t.noteFetchSuccess()
	return nil
}

// send sends the batch to the plugin, as soon as that takes it, and empties it.
func (t *Task) send(batch *outgoingBatch) error {
	t.partitions.noteSent(batch.read, batch.sent)
	t.cfg.Metrics.sent.Add(float64(batch.Len()))
	t.sentRecords.Add(uint64(batch.Len()))
	t.cfg.Metrics.bytes.Add(float64(batch.Size()))

	t.cfg.Log.Debug("records go to the plugin", "count", batch.Len(), "bytes", batch.Size())
	defer t.chargeOutgoing(batch.Size())()
	t.endTurn()

	endWait := t.waits.Begin("the plugin to take more records")
	err := t.stream.Send(t.work, batch.SinkBatch, batch.read)
	endWait()

	clear(batch.read)
	clear(batch.sent)
	return err
}

// unlessStreamEnded returns err, or nil if the plugin's stream has ended: eventLoop knows better why than a failed send
// does.
func (t *Task) unlessStreamEnded(err error) error {
	if err != nil && wait.IsClosed(t.stream.Done()) {
		return nil
	}
	return err
}
