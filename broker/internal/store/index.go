package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// openIndex opens the index and returns its checkpoint. An index that is damaged, incomplete, or belongs to other data
// is thrown away: the logs have everything that it had.
func (s *Store) openIndex(ctx context.Context) (index.Checkpoint, error) {
	if s.options.RebuildIndex {
		return index.Checkpoint{}, s.resetIndex("it was asked for")
	}

	err := index.VerifyFiles(ctx, s.dir.Options().IndexFS, s.dir.IndexPath())
	if ctx.Err() != nil {
		return index.Checkpoint{}, fmt.Errorf("checking the index: %w", ctx.Err())
	}
	if err == nil {
		s.batches.Index, err = index.Open(s.indexOptions())
	}
	if err != nil {
		s.logger.Warn("the index cannot be opened and will be rebuilt from the log", "error", err)
		return index.Checkpoint{}, s.resetIndex("it could not be opened")
	}

	checkpoint, problem := s.readCheckpoint()
	if problem != "" {
		return index.Checkpoint{}, s.resetIndex(problem)
	}
	return checkpoint, nil
}

func (s *Store) indexOptions() index.Options {
	o := s.dir.IndexOptions()
	o.OnFailing = s.onIndexFailing
	o.OnDamage = s.onIndexDamage
	o.GiveReserve = s.dir.GiveReserve
	return o
}

// readCheckpoint returns the checkpoint: up to which positions the logs were applied to the index. If the index can't
// be used, problem says why.
func (s *Store) readCheckpoint() (c index.Checkpoint, problem string) {
	value, err := s.batches.Index.Get(index.CheckpointKey())
	if errors.Is(err, index.ErrNotFound) {
		if isEmpty, err := s.isIndexEmpty(); err != nil || !isEmpty {
			return c, "it was not completed"
		}
		return c, ""
	}
	if err != nil {
		return c, err.Error()
	}
	if c, err = index.DecodeCheckpoint(value); err != nil {
		return c, err.Error()
	}

	switch {
	case c.Format != index.Format:
		return c, fmt.Sprintf("its format is %d, not %d", c.Format, index.Format)
	case c.LogUUID != s.dir.Meta.LogUUID:
		return c, "it belongs to another log"
	case c.History != s.dir.Meta.History:
		return c, "it belongs to another history of this log"
	}
	for _, o := range s.machines.owners {
		// A machine that the checkpoint does not name is new. The index is complete without it, since a program refuses
		// a log with records for which it has no machine.
		if version, ok := c.Machines[o.prefix]; ok && version != o.machine.Version() {
			return c, fmt.Sprintf("keys %q were written by version %d, now it is %d",
				byte(o.prefix), version, o.machine.Version())
		}
	}
	return c, ""
}

func (s *Store) isIndexEmpty() (bool, error) {
	it, err := s.batches.Index.Iter([]byte{0}, nil)
	if err != nil {
		return false, err
	}
	isEmpty := !it.First()
	return isEmpty, errors.Join(it.Error(), it.Close())
}

// resetIndex deletes the index and opens an empty one.
func (s *Store) resetIndex(reason string) error {
	s.logger.Info("rebuilding the index from the log", "reason", reason)
	if s.batches.Index != nil {
		if err := s.batches.Index.Abandon(); err != nil {
			s.logger.Debug("closing the old index", "error", err)
		}
		s.batches.Index = nil
	}
	s.health.indexDamaged.Store(nil)
	if err := s.dir.RemoveIndex(); err != nil {
		return err
	}

	s.metrics.rebuilds.Inc()
	db, err := index.Open(s.indexOptions())
	if err != nil {
		return err
	}
	s.batches.Index = db
	return nil
}

// closeIndex flushes and closes the index. One that failed is deleted, and built again by the next start.
func (s *Store) closeIndex() error {
	db := s.batches.Index
	if s.health.indexFailed.Load() == nil && db.Failed() == nil {
		return db.Close()
	}
	return errors.Join(db.Abandon(), s.dir.RemoveIndex())
}

// failIndex fences writing, because the index does not follow the log any more.
func (s *Store) failIndex(cause error) *StorageError {
	e := &StorageError{Failed, fmt.Errorf("writing is fenced until a restart, which rebuilds the index: %w", cause)}
	s.health.indexFailed.Store(e)
	s.logger.Error("the index failed", "error", cause)
	s.dir.Log.Fence(cause)
	return e
}

// onIndexDamage notes that a file of the index is damaged. Whoever needs the file gets an error until the next start,
// which checks all files and rebuilds the index.
func (s *Store) onIndexDamage(damage *index.DamageError) {
	e := &StorageError{Damaged, fmt.Errorf(
		"%w; what needs this file fails. No record is lost: restart the broker, which rebuilds the index from the log",
		damage)}
	if s.health.indexDamaged.CompareAndSwap(nil, e) {
		s.logger.Error("the index is damaged; restart the broker, which rebuilds it from the log",
			"file", damage.File, "reason", damage.Reason)
	}
}

// onIndexFailing refuses appends while the index cannot be written to disk: it would grow in memory until it
// blocks. A nil error means that it can be written again.
func (s *Store) onIndexFailing(err error) {
	if err == nil {
		s.health.indexBlocked.Store(nil)
		s.logger.Info("the index can be written again")
		return
	}
	e := &StorageError{
		Reason: reasonOf(err),
		Err:    fmt.Errorf("writing the index in %s, which is tried again: %w", s.dir.IndexPath(), err),
	}
	s.health.indexBlocked.Store(e)
	s.logger.Warn("the index cannot be written; appends are refused until it can", "reason", e.Reason, "error", err)
}

// loadQueues fills the queue table from the index. It makes up for what was deferred: see deferredheads.go.
func (s *Store) loadQueues(usagePosition int64) error {
	defer s.usage.Publish()
	return s.batches.EachHead(func(q queue.ID, head *index.Head, added []index.Entry) error {
		state, policy := decodeHead(head)
		state.IsHeadDeferred = len(added) > 0
		s.queues.Put(q, state, policy)
		s.applier.deferred.entries += len(added)

		for i := range added {
			if added[i].Position < usagePosition {
				continue
			}
			if err := s.usage.Add(q, &added[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

// decodeHead returns the state and the policy of a queue as the index has them.
func decodeHead(h *index.Head) (queue.State, Policy) {
	state := queue.State{
		LogStart:      h.LogStart,
		HighWatermark: h.Next,
		NextOffset:    h.Next,
		Epoch:         h.Epoch,
		Bytes:         h.Bytes,
		MaxTime:       h.MaxTime,
		MaxTimeOffset: h.MaxTimeOffset,
		HasAborts:     h.HasAborts,
		CompactedTo:   h.CompactedTo,
	}

	policy := Policy{
		LogAppendTime:      h.LogAppendTime,
		RetentionMs:        h.RetentionMs,
		RetentionBytes:     h.RetentionBytes,
		Compact:            h.Compact,
		Delete:             h.Delete,
		MinCompactionLagMs: h.MinCompactionLagMs,
		MaxCompactionLagMs: h.MaxCompactionLagMs,
		DeleteRetentionMs:  h.DeleteRetentionMs,
		MinDirtyPermille:   h.MinDirtyPermille,
	}

	return state, policy
}

// encodeHead is the reverse of decodeHead.
func encodeHead(state *queue.State, p Policy) index.Head {
	return index.Head{
		LogStart:      state.LogStart,
		Next:          state.HighWatermark,
		LocalStart:    state.LogStart,
		TierEnd:       -1,
		Epoch:         state.Epoch,
		Bytes:         state.Bytes,
		MaxTime:       state.MaxTime,
		MaxTimeOffset: state.MaxTimeOffset,
		HasAborts:     state.HasAborts,
		CompactedTo:   state.CompactedTo,

		LogAppendTime:      p.LogAppendTime,
		RetentionMs:        p.RetentionMs,
		RetentionBytes:     p.RetentionBytes,
		Compact:            p.Compact,
		Delete:             p.Delete,
		MinCompactionLagMs: p.MinCompactionLagMs,
		MaxCompactionLagMs: p.MaxCompactionLagMs,
		DeleteRetentionMs:  p.DeleteRetentionMs,
		MinDirtyPermille:   p.MinDirtyPermille,
	}
}
