package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
	"github.com/penstockio/penstock/broker/repair"
)

// restoreSnapshot fills an empty index from the newest snapshot in the log, and with the batches that older segments
// still hold. It returns the checkpoint from which the rest of the log is to be applied.
func (s *Store) restoreSnapshot(ctx context.Context, log commitlog.Recovery) (index.Checkpoint, error) {
	began := time.Now()
	newest, err := snapshot.FindNewest(ctx, s.dir.Log, log.CompleteFrom, log.End, s.logger)
	if err != nil {
		return index.Checkpoint{}, err
	}
	if newest == nil || newest.Position < log.CompleteFrom {
		return index.Checkpoint{}, fmt.Errorf(
			"rebuilding the index in %s: log segments before position %d are missing "+
				"and no whole snapshot after them says what they held; restore the index or the log from a copy",
			s.dir.Path, log.CompleteFrom)
	}

	if err := newest.Restore(ctx, s.dir.Log, s.batches.Index, s.machines.snapshotOwners()); err != nil {
		return index.Checkpoint{}, fmt.Errorf("restoring the snapshot at log position %d: %w", newest.Begin, err)
	}
	if err := s.loadQueues(newest.Position); err != nil {
		return index.Checkpoint{}, err
	}

	s.applier.continueFrom(index.Checkpoint{
		Position:      newest.Position,
		UsagePosition: newest.Position,
		Epoch:         newest.Epoch,
		Time:          newest.Time,
		Snapshot:      newest.Position,
		SnapshotEnd:   newest.End,
		SnapshotBytes: newest.Size,
	})
	s.applier.isRebuilding = true
	if err := s.applier.restoreBatches(ctx, newest.Position); err != nil {
		return index.Checkpoint{}, err
	}
	s.logger.Info("restored a snapshot from the log",
		"position", newest.Position, "bytes", newest.Size, "took", time.Since(began))
	return s.applier.checkpoint, nil
}

// restoreBatches adds the batches of the segments before a snapshot's position to the index: those that are not below
// their queue's log start, of queues that still exist.
func (a *applier) restoreBatches(ctx context.Context, end int64) error {
	if err := a.resetQueueSizes(); err != nil {
		return err
	}

	maxTimes := map[queue.ID]int64{} // the highest timestamp of each queue so far
	err := a.store.dir.Log.ReplayTo(0, end, func(f commitlog.Frame, isGroupEnd bool, _ int64) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if f.Kind == commitlog.KindData {
			if err := a.restoreBatch(f, maxTimes); err != nil {
				return err
			}
		}
		if isGroupEnd && a.isBatchFull() {
			return a.commit()
		}
		return nil
	})
	if err != nil {
		return err
	}
	return a.commit()
}

// resetQueueSizes sets the bytes of all queues to 0: they are counted again as batches are added.
func (a *applier) resetQueueSizes() error {
	for _, q := range a.store.queues.IDs() {
		c := a.change(q)
		c.state.Bytes = 0
		c.isModified = true
		if len(a.queues) >= maxIndexBatchItems {
			if err := a.commit(); err != nil {
				return err
			}
		}
	}
	return a.commit()
}

func (a *applier) restoreBatch(f commitlog.Frame, maxTimes map[queue.ID]int64) error {
	q, b := queue.ID(f.Queue), batch.Batch(f.Payload)
	c := a.change(q)
	if c == nil || b.LastOffset() < c.state.LogStart {
		return nil
	}
	a.frames++
	c.isModified = true

	maxTime, ok := maxTimes[q]
	if !ok {
		maxTime = -1
	}
	maxTime = max(maxTime, b.MaxTime())
	maxTimes[q] = maxTime
	return a.addEntry(q, c, &index.Entry{
		Last:     b.LastOffset(),
		Base:     b.BaseOffset(),
		Position: f.Position,
		Size:     len(b),
		Count:    b.Count(),
		MaxTime:  maxTime,
	})
}

// completeRebuild finishes an index that was built from a snapshot and the logs. It returns an error if log segments
// are missing that held records which were not deleted. Its last commit gives the index a checkpoint, which marks the
// rebuild as complete.
func (s *Store) completeRebuild() error {
	check := repair.NewLossCheck(s.dir, s.queues, s.logger) // nil if no segment is missing
	if err := s.applier.checkEntriesAndRaiseTimes(check); err != nil {
		return err
	}
	if check != nil {
		if err := check.Finish(); err != nil {
			return err
		}
	}
	s.applier.isRebuilding = false
	return s.applier.commit()
}

// checkEntriesAndRaiseTimes does two jobs in one pass over the index. It passes every entry to check, unless that is nil.
// And it makes sure that Entry.MaxTime never falls along a queue, as lookups by time need it.
//
// In an index that was rebuilt without some segments, MaxTime may fall after a relocated batch: that one still has the
// value from when it was written, and those of the batches around it were computed from what is left.
func (a *applier) checkEntriesAndRaiseTimes(check *repair.LossCheck) error {
	it, err := a.store.batches.Index.Iter(index.PrefixRange(index.PrefixBatch))
	if err != nil {
		return err
	}

	var current uint32
	maxTime := int64(-1)
	raised := 0
	for ok := it.First(); ok; ok = it.Next() {
		q, last := index.BatchLast(it.Key())
		e, err := index.DecodeEntry(last, it.Value())
		if err != nil {
			return errors.Join(err, it.Close())
		}
		if check != nil {
			check.Add(queue.ID(q), &e)
		}

		if q != current {
			current, maxTime = q, -1
		}
		if e.MaxTime >= maxTime {
			maxTime = e.MaxTime
			continue
		}
		e.MaxTime = maxTime
		a.value = index.AppendEntry(a.value[:0], &e)
		if err := a.indexBatch().Set(it.Key(), a.value); err != nil {
			return errors.Join(err, it.Close())
		}
		if raised++; raised%maxIndexBatchItems == 0 {
			if err := a.commit(); err != nil {
				return errors.Join(err, it.Close())
			}
		}
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		return err
	}
	return a.commit()
}
