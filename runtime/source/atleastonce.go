package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/wait"
)

// connectorFailure is an error with which the connector itself has ended its task. The records that it has sent before
// are still written and committed, for failureDrainTime at most. Otherwise a connector that fails at the same place
// after each restart might never deliver what comes before that place.
type connectorFailure struct{ error }

const failureDrainTime = 5 * time.Second

// hurriedInterval is the least time between two commits of a task that is hurried.
const hurriedInterval = 20 * time.Millisecond

// runAtLeastOnce produces records in this goroutine, and commits source offsets in another one.
func (t *Task) runAtLeastOnce(ctx, work context.Context, cutOff context.CancelFunc) error {
	produceEnded := make(chan struct{})
	commitEnded := make(chan struct{})
	go func() {
		defer close(commitEnded)
		t.commitLoop(ctx, work, produceEnded)
	}()

	err := t.produceLoop(ctx, work)
	close(produceEnded)
	if failure, ok := err.(connectorFailure); ok {
		err = failure.error
		defer time.AfterFunc(failureDrainTime, cutOff).Stop()
	} else if err != nil {
		cutOff()
	}

	<-commitEnded
	return err
}

// produceLoop receives batches and produces their records until the plugin has closed the task.
func (t *Task) produceLoop(ctx, work context.Context) error {
	pacer := newPacer(t.producers)
	for {
		_ = t.cfg.Pause.Wait(ctx) // when ctx ends, a paused task drains, too

		batch, err := t.stream.Recv(work)
		switch {
		case isEndOfInput(err):
			t.waitForStop(ctx, work)
			continue
		case errors.Is(err, io.EOF):
			return nil // the plugin has closed the task
		case errors.As(err, new(*connectapi.Error)):
			return connectorFailure{err}
		case err != nil:
			return err
		}

		_ = t.cfg.Pause.Wait(ctx) // the task may have been paused while it waited for the batch
		if err := t.produceBatch(work, batch, pacer); err != nil {
			return err
		}
	}
}

// produceBatch submits the records of a batch to the producer. The batch stays in memory until all of them are
// acknowledged (I3).
func (t *Task) produceBatch(work context.Context, batch *host.SourceBatch, pacer *pacer) error {
	if err := t.waitForLease(work); err != nil {
		return err
	}
	if err := t.submitted.waitForRoom(work); err != nil {
		return err
	}

	defer t.endTurn()
	memory := &recordMemory{rowsLeft: batch.Count}
	produced := t.produced.add(batch)
	submitted := t.submitted.add(batch.ID, batch.Marks, func() {
		batch.Release()
		memory.release()
	})

	// A record that was not written is never counted as acknowledged, so that no source offset passes it (I1).
	onProduced := func(record *kgo.Record, err error) {
		switch {
		case err == nil:
			t.countAcknowledged(record)
			record.Key, record.Value = nil, nil // large ones must not stay until the whole batch is acknowledged
			submitted.noteAcknowledged()
		case work.Err() == nil:
			t.fail(produceError(record, err))
		default: // the task was cut off, which is no failure of the record
		}
	}

	t.cfg.Metrics.polled.Add(float64(batch.Count))
	t.cfg.Metrics.bytes.Add(float64(batch.Size()))
	t.cfg.Log.Debug("records came from the plugin", "count", batch.Count)
	now := time.Now()
	clock := func() time.Time { return now } // saves reading the time for every record
	rows, hasEnsuredTopics := batch.Rows(), false
	var row connectapi.RawRow
	for i := 0; rows.Next(&row); i++ {
		if row.Route.Raw {
			if err := t.produceRaw(work, &row); err != nil {
				return err
			}
			continue
		}

		if topic := row.Route.Topic; !hasEnsuredTopics && topic != t.lastTopic.name && t.topicRules[topic] == nil {
			hasEnsuredTopics = true
			t.ensureTopicsOf(work, batch)
		}

		record, err := t.prepareRecord(work, &row, rowPlace{batch.Marks, i}, memory, clock)
		if err != nil {
			return err
		}
		if record == nil {
			continue
		}

		submitted.addRecord()
		pacer.produce(work, record, t.notingPlace(produced, i, onProduced))
	}
	if err := rows.Err(); err != nil {
		return err
	}

	t.cfg.Trace.Submitted(batch.ID)
	submitted.finishSubmission() // not after an error, so that no source offset passes the batch (I1)
	return nil
}

// commitLoop commits source offsets until the produce loop has ended and nothing is left to commit, or until work ends.
//
// It commits once in an interval. The first commit after a quiet interval, or after the start, does not wait, so that
// even a worker that is killed again and again makes progress. A task that stops commits at once.
func (t *Task) commitLoop(ctx, work context.Context, produceEnded <-chan struct{}) {
	tick := time.NewTicker(t.cfg.CommitInterval)
	defer tick.Stop()

	stopped := ctx.Done()
	isStopping := false
	var lastCommit time.Time
	for {
		isDue := true
		select {
		case <-work.Done():
			return
		case <-tick.C:
		case <-stopped:
			stopped, isStopping = nil, true
		case <-produceEnded:
			produceEnded, isStopping = nil, true
		case <-t.submitted.hasCommittable:
			t.reportProduced(work, t.submitted.lastAcknowledgedBatch())
			isDue = isStopping || time.Since(lastCommit) >= t.cfg.CommitInterval
			if !isDue && t.cfg.IsHurried != nil && t.cfg.IsHurried() {
				isDue = wait.Sleep(work, hurriedInterval-time.Since(lastCommit))
			}
		}

		if isDue {
			hasCommitted, err := t.commit(work)
			if err != nil {
				t.fail(err)
				return
			}
			if hasCommitted {
				lastCommit = time.Now()
			}
		}

		hasProduceEnded := produceEnded == nil
		if hasProduceEnded && t.submitted.isEmpty() {
			return
		}
	}
}

// commit writes the source offsets that are committable, and then acknowledges their batches to the plugin (I2). It
// reports whether it wrote any.
func (t *Task) commit(work context.Context) (hasCommitted bool, err error) {
	if t.cfg.CheckLease != nil && t.cfg.CheckLease() != nil {
		return false, nil // another worker may run the task already; a later commit takes what is committable
	}

	c := t.submitted.takeCommittable()
	if len(c.positions) > 0 {
		start := time.Now()
		endWait := t.waits.Begin("the broker to store the source's positions")
		err := t.writeOffsets(work, c.positions)
		endWait()

		if err != nil {
			t.submitted.putBack(c)
			if work.Err() != nil {
				return false, nil // the task was cut off while it drained; Run returns that
			}
			return false, fmt.Errorf("committing %d source positions: %w", len(c.positions), err)
		}
		t.cfg.Metrics.commit.Observe(time.Since(start).Seconds())
		t.logCommitted(work, c.positions)
	}

	t.acknowledgeToPlugin(work, c.lastBatch)
	return len(c.positions) > 0, nil
}

// acknowledgeToPlugin tells the plugin that all batches up to one are durable. 0 stands for none.
func (t *Task) acknowledgeToPlugin(work context.Context, lastBatch uint64) {
	if lastBatch == 0 {
		return
	}
	if !t.awaitUpload(work) {
		return
	}

	// If the stream is broken, Recv returns why.
	if t.stopped.Err() != nil {
		_ = t.stream.Stop() // first, since a connector may treat the acknowledgements of a stop differently
	}
	t.reportProduced(work, lastBatch)
	_ = t.stream.Ack(lastBatch)
}

// awaitUpload waits for Config.AwaitUpload. It returns false if the task is cut off first.
func (t *Task) awaitUpload(work context.Context) bool {
	if t.cfg.AwaitUpload == nil {
		return true
	}
	defer t.waits.Begin("the object store to accept the records")()
	return t.cfg.AwaitUpload(work) == nil
}
