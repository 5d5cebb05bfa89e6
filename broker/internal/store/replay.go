package store

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// maxIndexBatchItems bounds one index batch during a replay or a rebuild. An item is what the step at hand works
// through: a frame, a queue or an index entry.
const maxIndexBatchItems = 4096

// load reads the state from the index, and brings the state and the index up to the ends of the logs.
func (s *Store) load(ctx context.Context, r *recovered) (err error) {
	isRebuild := r.indexed.Position < r.log.CompleteFrom
	if isRebuild {
		if r.indexed, err = s.restoreSnapshot(ctx, r.log); err != nil {
			return err
		}
	}

	if err := s.loadIndexed(r.indexed); err != nil {
		return err
	}
	s.applier.isRebuilding = isRebuild
	if err := s.replayLog(ctx, r.indexed.Position, r.log.End); err != nil {
		return err
	}
	if err := s.replayColdLog(ctx, r.indexed.Cold); err != nil {
		return err
	}

	if isRebuild {
		if err := s.completeRebuild(); err != nil {
			return err
		}
	}
	s.maintenance.NoteMissingSegments()
	return nil
}

// loadIndexed reads what the index holds as of a checkpoint.
func (s *Store) loadIndexed(c index.Checkpoint) error {
	if err := s.usage.Load(); err != nil {
		return err
	}
	if err := s.loadQueues(c.UsagePosition); err != nil {
		return err
	}
	for _, o := range s.machines.owners {
		if err := o.machine.Load(s.batches.Index); err != nil {
			return fmt.Errorf("loading the state under %q from the index: %w", byte(o.prefix), err)
		}
	}

	s.sequencer.producers.index = s.batches.Index
	s.applier.continueFrom(c)
	if c.Snapshot > 0 {
		s.applier.lastSnapshot.Store(&maintenance.SnapshotLocation{
			Position: c.Snapshot,
			End:      c.SnapshotEnd,
			Size:     c.SnapshotBytes,
		})
	}
	return s.applier.loadOpenTransactions()
}

// replayLog applies the frames of the main log that the index has not seen.
func (s *Store) replayLog(ctx context.Context, from, to int64) error {
	if from >= to {
		return nil
	}

	began := time.Now()
	frames := 0
	err := s.dir.Log.Replay(from, func(f commitlog.Frame, isGroupEnd bool, end int64) error {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("replaying the log: %w", err)
		}
		if err := s.applier.replayProducer(f); err != nil {
			return err
		}
		if err := s.applier.applyFrame(f); err != nil {
			return err
		}

		frames++
		if !isGroupEnd {
			return nil
		}
		s.applier.noteApplied(end)
		if !s.applier.isBatchFull() {
			return nil
		}
		return s.applier.commit()
	})
	if err != nil {
		return err
	}
	if err := s.applier.commit(); err != nil {
		return err
	}
	s.logger.Info("replayed the log", "from", from, "to", to, "frames", frames, "took", time.Since(began))
	return nil
}

// replayProducer adds a batch to the state of its idempotent producer. In normal operation the sequencer does that.
func (a *applier) replayProducer(f commitlog.Frame) error {
	if f.Kind != commitlog.KindData {
		return nil
	}
	b := batch.Batch(f.Payload)
	key := producerKey{queue.ID(f.Queue), b.ProducerID()}
	if b.ProducerID() < 0 || a.change(key.queue) == nil {
		return nil
	}

	state, ok := a.producers[key]
	if !ok {
		known, err := a.store.sequencer.producers.get(key)
		if err != nil {
			return err
		}
		state = known.Producer
	}
	logAppendTime := int64(-1) // the queue keeps the producer's timestamps
	if b.AppendTime() {
		logAppendTime = b.MaxTime()
	}
	state.Add(b, b.BaseOffset(), logAppendTime, f.Time)
	a.producers[key] = state
	return nil
}

// replayColdLog applies the relocations that the index has not seen. The main log must have been applied to its end.
func (s *Store) replayColdLog(ctx context.Context, from int64) error {
	var relocations relocation.Reader
	return s.dir.ColdLog.Replay(from, func(f commitlog.Frame, _ bool, end int64) error {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("replaying the cold log: %w", err)
		}

		complete, missing, err := relocations.Add(f)
		if err == nil && complete != nil {
			if missing > 0 {
				s.logger.Warn("a relocation in the cold log lacks batches that a repair took out; they are lost",
					"position", complete.Start, "batches", missing)
			}
			complete.End = end
			err = s.applier.applyRelocation(complete)
		}
		if err != nil {
			return fmt.Errorf("applying the cold log at position %d: %w", f.Position, err)
		}
		return nil
	})
}
