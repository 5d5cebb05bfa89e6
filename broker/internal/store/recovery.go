package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
)

// recovered holds the state of the data directory that a start has found.
type recovered struct {
	indexed index.Checkpoint   // up to which positions the index holds the logs
	log     commitlog.Recovery // where the main log ends
	coldLog commitlog.Recovery
}

// recoverAndLoad does the work of a start: afterwards the store can read and append.
func (s *Store) recoverAndLoad(ctx context.Context) error {
	if err := s.dir.DetectCopy(); err != nil {
		return err
	}

	var r recovered
	var err error
	if r.indexed, err = s.openIndex(ctx); err != nil {
		return err
	}
	if err := s.recoverLog(&r); err != nil {
		return err
	}
	if err := s.recoverColdLog(&r); err != nil {
		return err
	}
	if err := s.resetIndexIfSegmentsAreMissing(&r); err != nil {
		return err
	}
	if err := s.prepareTier(); err != nil {
		return err
	}

	if err := s.load(ctx, &r); err != nil {
		return err
	}
	return s.openForWriting(&r)
}

// recoverLog finds the end of the main log and cuts off what a crash left after it. If the log is shorter than the
// index says, it also throws the index away.
func (s *Store) recoverLog(r *recovered) (err error) {
	r.log, err = s.dir.Log.Recover(commitlog.Checkpoint{
		Position:      r.indexed.Position,
		Epoch:         r.indexed.Epoch,
		Time:          r.indexed.Time,
		Closed:        r.indexed.Closed,
		IsLatestEpoch: r.indexed.Epoch == s.dir.Meta.Epoch,
	})
	if err != nil {
		return s.explainRefusal("log", err)
	}
	s.logCutEnd("log", r.log)

	if r.log.EndsBeforeCheckpoint {
		if err := s.beginHistoryAfterLoss(r, "log", r.log.End, r.indexed.Position); err != nil {
			return err
		}
		if r.log, err = s.dir.Log.Recover(commitlog.Checkpoint{}); err != nil {
			return s.explainRefusal("log", err)
		}
	}
	return nil
}

// recoverColdLog does the same with the cold log.
func (s *Store) recoverColdLog(r *recovered) (err error) {
	r.coldLog, err = s.dir.ColdLog.Recover(commitlog.Checkpoint{Position: r.indexed.Cold})
	if err != nil {
		return s.explainRefusal("cold log", err)
	}
	s.logCutEnd("cold log", r.coldLog)

	if r.coldLog.EndsBeforeCheckpoint {
		if err := s.beginHistoryAfterLoss(r, "cold log", r.coldLog.End, r.indexed.Cold); err != nil {
			return err
		}
		if r.coldLog, err = s.dir.ColdLog.Recover(commitlog.Checkpoint{}); err != nil {
			return s.explainRefusal("cold log", err)
		}
	}
	return nil
}

// resetIndexIfSegmentsAreMissing throws the index away if log segments may be missing that were never applied to it. It
// then scans the whole log again, so that r.log.CompleteFrom tells load whether it needs a snapshot to build the index.
func (s *Store) resetIndexIfSegmentsAreMissing(r *recovered) (err error) {
	if r.indexed.Position >= r.log.CompleteFrom {
		return nil
	}

	r.indexed = index.Checkpoint{}
	if err := s.resetIndex("log segments it has not seen are gone"); err != nil {
		return err
	}
	if r.log, err = s.dir.Log.Recover(commitlog.Checkpoint{}); err != nil {
		return s.explainRefusal("log", err)
	}
	return nil
}

func (s *Store) logCutEnd(name string, r commitlog.Recovery) {
	if r.Lost != "" {
		s.logger.Warn("the "+name+" had an incomplete end, as after a crash; it was cut off and moved to a file",
			"position", r.End, "bytes", r.Cut, "file", r.Lost)
	}
}

// explainRefusal adds to the error of a damaged log what can be done about it.
func (s *Store) explainRefusal(name string, err error) error {
	if errors.As(err, new(*commitlog.CorruptError)) {
		return fmt.Errorf("recovering the %s in %s: %w; "+
			"`penstock log verify` names all that is damaged, `penstock log repair` takes it out",
			name, s.dir.Path, err)
	}
	return fmt.Errorf("recovering the %s in %s: %w", name, s.dir.Path, err)
}

// beginHistoryAfterLoss is called for a log that ends before the position up to which the index had applied it: storage
// lost synced bytes. It reports that through Health, begins a new history, throws the index away and clears r.indexed.
func (s *Store) beginHistoryAfterLoss(r *recovered, name string, end, indexed int64) error {
	loss := fmt.Errorf("the %s ends at %d, before the %d the index had seen: "+
		"bytes that were synced are gone; the index was rebuilt",
		name, end, indexed)
	s.logger.Error("storage lost synced bytes", "error", loss)
	s.health.logTruncated.Store(&StorageError{Truncated, loss})

	s.dir.BeginHistory()
	if err := s.dir.SaveMeta(); err != nil {
		return err
	}
	r.indexed = index.Checkpoint{}
	return s.resetIndex("the " + name + " is shorter than the index")
}

// openForWriting begins the next writer epoch, and opens the log for appends.
func (s *Store) openForWriting(r *recovered) error {
	meta := &s.dir.Meta
	meta.Epoch = max(meta.Epoch, r.log.Epoch, r.coldLog.Epoch) + 1
	if err := s.dir.SaveMeta(); err != nil {
		return err
	}
	s.maintenance.SetColdLogEnd(r.coldLog)

	s.applier.position.Store(r.log.End)
	s.applier.start()
	epoch := commitlog.EpochRecord{
		Epoch:   meta.Epoch,
		Node:    meta.NodeUUID,
		Reason:  commitlog.ReasonStart,
		History: meta.History,
	}
	err := s.dir.Log.Start(r.log, epoch, commitlog.Hooks{
		Written: func(b *commitlog.SyncBatch) {
			if p := progressOf(b); p != nil {
				p.reach(stageWritten, nil)
			}
		},
		Synced: func(b *commitlog.SyncBatch) { s.applier.synced <- b },
		Failed: func(b *commitlog.SyncBatch, err error) {
			if p := progressOf(b); p != nil {
				p.reach(stageFailed, fromLog(err))
			}
		},
	})
	if err != nil {
		err = errors.Join(fmt.Errorf("opening the log in %s for writing: %w", s.dir.Path, err), s.dir.Log.Close())
		s.applier.stop()
	}
	return err
}

// raiseNextOffsets writes the ends of queues that a repair has noted in the meta file into the log, so that offsets
// which were given once are not given again. Nothing else appends yet.
func (s *Store) raiseNextOffsets() error {
	ends := s.dir.Meta.MinNextOffsets
	if len(ends) == 0 {
		return nil
	}

	for _, q := range slices.Sorted(maps.Keys(ends)) {
		if state, _, ok := s.queues.Get(q); !ok || state.NextOffset >= ends[q] {
			continue
		}
		record := queueRecord{operation: queueNextOffsetRaised, nextOffset: ends[q]}
		if err := s.appendRecord(commitlog.ForFreeing, commitlog.KindQueue, record.encode(), q); err != nil {
			return fmt.Errorf("making the end of queue %d known: %w", q, err)
		}
	}
	s.dir.Meta.MinNextOffsets = nil
	return s.dir.SaveMeta()
}
