package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
)

// The broker creates queues in the same append as the record of their topic, see AppendOpenEntries. It drops those of a
// small topic in the same way, see AppendDropEntries. Those of a large topic do not fit into one append, so it drops them
// after the topic's record, with DropQueues.
//
// OpenQueues and DropQueue, which takes a single queue, are for tests that use a store without topics.

// OpenQueues makes queues, or gives them another policy, in one append: all of them or none.
func (s *Store) OpenQueues(p Policy, queues ...queue.ID) error {
	if len(queues) == 0 {
		return nil
	}
	record := queueRecord{operation: queueOpened, policy: p}
	return s.appendRecord(commitlog.ForData, commitlog.KindQueue, record.encode(), queues...)
}

// Policy returns the policy of a queue, and false if there is no such queue.
func (s *Store) Policy(q queue.ID) (Policy, bool) {
	_, p, ok := s.queues.Get(q)
	return p, ok
}

// CloseForWriting makes queues refuse new records with ErrQueueClosed. They still take transaction markers, and answer
// duplicates. An append that is under way may get through, but is in the log before any that begins afterwards.
//
// That queues are closed is not stored: whoever closes them does so again after each start.
func (s *Store) CloseForWriting(queues ...queue.ID) {
	for _, q := range queues {
		s.queues.SetClosed(q, true)
	}
}

// OpenForWriting undoes CloseForWriting.
func (s *Store) OpenForWriting(queues ...queue.ID) {
	for _, q := range queues {
		s.queues.SetClosed(q, false)
	}
}

// AppendOpenEntries adds entries that make queues, or give them another policy. With them, queues can be made in the
// same append as the metadata that names them. They can be used when the append is durable.
func AppendOpenEntries(entries []Entry, p Policy, queues ...queue.ID) []Entry {
	record := queueRecord{operation: queueOpened, policy: p}
	payload := record.encode() // shared: nobody writes to it
	for _, q := range queues {
		entries = append(entries, Entry{Kind: commitlog.KindQueue, Queue: q, Payload: payload, isOwn: true})
	}
	return entries
}

// AppendDropEntries adds entries that drop queues, so that they are dropped in the same append as the
// metadata that names them. From that append on the queues accept nothing, and when it is applied their
// records are gone. Queues that are gone already are ignored.
func AppendDropEntries(entries []Entry, queues ...queue.ID) []Entry {
	record := queueRecord{operation: queueDropped}
	payload := record.encode() // shared: nobody writes to it
	for _, q := range queues {
		entries = append(entries, Entry{
			Kind:       commitlog.KindQueue,
			Queue:      q,
			Payload:    payload,
			FreesSpace: true,
			isOwn:      true,
			dropsQueue: true,
		})
	}
	return entries
}

// DropQueue deletes a queue with its records. It fails if there is no such queue.
func (s *Store) DropQueue(q queue.ID) error {
	if state, _, ok := s.queues.Get(q); !ok || state.IsDropping() {
		return fmt.Errorf("dropping queue %d: %w", q, ErrNoQueue)
	}
	return s.drop(q)
}

func (s *Store) drop(queues ...queue.ID) error {
	return s.Append(Durable, AppendDropEntries(nil, queues...)...).Wait()
}

// maxDropsAtOnce bounds how many queues one append drops: the log bounds what an append may hold.
const maxDropsAtOnce = 4096

// DropQueues drops queues; those that are gone already are ignored. What can't be dropped now is tried again in the
// background.
func (s *Store) DropQueues(queues ...queue.ID) error {
	for len(queues) > 0 {
		n := min(len(queues), maxDropsAtOnce)
		if err := s.drop(queues[:n]...); err != nil {
			s.failedDrops.add(queues)
			return fmt.Errorf("dropping %d queues, which is tried again: %w", len(queues), err)
		}
		queues = queues[n:]
	}
	return nil
}

// RetryFailedDrops drops the queues that DropQueues could not drop. If it returns nil, none is left.
func (s *Store) RetryFailedDrops() error {
	s.failedDrops.retrying.Lock()
	defer s.failedDrops.retrying.Unlock()
	return s.DropQueues(s.failedDrops.take()...)
}

// failedDrops are queues that could not be dropped, because the store refused writes.
type failedDrops struct {
	retrying sync.Mutex // held by RetryFailedDrops

	mu     sync.Mutex
	queues []queue.ID
}

func (f *failedDrops) add(queues []queue.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queues = append(f.queues, queues...)
}

// take returns the queues and forgets them.
func (f *failedDrops) take() []queue.ID {
	f.mu.Lock()
	defer f.mu.Unlock()
	queues := f.queues
	f.queues = nil
	return queues
}

// DeleteRecords deletes the records of a queue below an offset, see [API].
func (s *Store) DeleteRecords(q queue.ID, before int64) (logStart int64, err error) {
	state, _, ok := s.queues.Get(q)
	if !ok || state.IsDropping() {
		return 0, fmt.Errorf("trimming queue %d: %w", q, ErrNoQueue)
	}
	if before == -1 {
		before = state.HighWatermark
	}
	if before < 0 || before > state.HighWatermark {
		err := &OffsetError{Queue: q, Offset: before, LogStart: state.LogStart, End: state.HighWatermark}
		return state.LogStart, err
	}

	for state.LogStart < before {
		step, err := s.nextLogStart(q, state.LogStart, before)
		if err != nil {
			return state.LogStart, err
		}
		record := encodeLogStart(step, causeDeleteRecords)
		if err := s.appendRecord(commitlog.ForFreeing, commitlog.KindLogStart, record, q); err != nil {
			return state.LogStart, err
		}
		if state, _, ok = s.queues.Get(q); !ok { // dropped meanwhile
			return 0, fmt.Errorf("trimming queue %d: %w", q, ErrNoQueue)
		}
	}
	return state.LogStart, nil
}

// maxLogStartsAtOnce bounds how many log starts DeletePassedRecords moves with one append.
const maxLogStartsAtOnce = 256

// DeletePassedRecords deletes the records of transit topics: for each queue, those below an offset, which must not be
// above its high watermark. It leaves the records that the retention hold keeps. Queues that are gone are ignored, and one
// that fails does not hold up the others. It returns by how many offsets the log starts have moved.
func (s *Store) DeletePassedRecords(ctx context.Context, before map[queue.ID]int64) (deleted int64, err error) {
	var queueErr error
	for waiting := slices.Collect(maps.Keys(before)); len(waiting) > 0 && ctx.Err() == nil; {
		part := waiting[:min(len(waiting), maxLogStartsAtOnce)]
		waiting = waiting[len(part):]

		var moves []logStartMove
		var offsets int64
		for _, q := range part {
			state, _, ok := s.queues.Get(q)
			if !ok || state.IsDropping() {
				continue
			}
			heldFrom, err := maintainedStore{s}.HeldFrom(q)
			if err != nil {
				queueErr = fmt.Errorf("looking for held records in queue %d: %w", q, err)
				continue
			}
			end := min(before[q], heldFrom)
			if state.LogStart >= end {
				continue
			}
			step, err := s.nextLogStart(q, state.LogStart, end)
			if err != nil {
				queueErr = fmt.Errorf("trimming queue %d: %w", q, err)
				continue
			}

			moves = append(moves, logStartMove{q, step, causeTransit})
			offsets += step - state.LogStart
			if step < end {
				waiting = append(waiting, q)
			}
		}

		if err := s.moveLogStarts(moves); err != nil {
			return deleted, err
		}
		deleted += offsets
	}
	return deleted, errors.Join(queueErr, ctx.Err())
}

// logStartMove deletes the records of a queue below an offset.
type logStartMove struct {
	queue    queue.ID
	logStart int64
	cause    logStartCause
}

// moveLogStarts returns when the moves are durable and applied. Each one is an append group of its own.
func (s *Store) moveLogStarts(moves []logStartMove) error {
	if len(moves) == 0 {
		return nil
	}

	records := make([][]byte, len(moves))
	size := int64(0)
	for i, move := range moves {
		records[i] = encodeLogStart(move.logStart, move.cause)
		size += commitlog.FrameSize(len(records[i]))
	}

	if err := s.beginAppend(commitlog.ForFreeing, size, waitForMemory); err != nil {
		return err
	}
	for i, move := range moves {
		s.dir.Log.Put(commitlog.KindLogStart, uint32(move.queue), records[i], false)
	}
	return s.endAppend().Wait()
}

// nextLogStart returns how far a log start moves with one record: not over too many batches, since everything else
// waits while it is applied.
func (s *Store) nextLogStart(q queue.ID, from, to int64) (int64, error) {
	it := s.batches.Iterator()
	defer it.CloseQuietly()

	count := 0
	ok, err := it.Seek(q, from)
	for ; ok && err == nil && it.Entry.Last < to; ok, err = it.Next() {
		if count++; count > maintenance.MaxBatchesAtOnce {
			return it.Entry.Base, it.Close()
		}
	}
	return to, errors.Join(err, it.Close())
}
