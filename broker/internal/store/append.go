package store

import (
	"fmt"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// Append writes entries into the log as one append group, see [API].
func (s *Store) Append(d Durability, entries ...Entry) *PendingAppend {
	pending := &PendingAppend{}
	size, batches, err := s.measure(entries)
	if err == nil {
		// A state machine appends under a lock that applying needs, too. So only record batches wait for memory.
		onFull := appendAnyway
		if batches == len(entries) {
			onFull = waitForMemory
		}
		err = s.beginAppend(purposeOf(entries), size, onFull)
	}
	if err != nil {
		pending.finish(err)
		return pending
	}

	if batches > 0 {
		pending.results = make([]AppendResult, batches)
	}
	progress := s.sequencer.sequence(entries, pending.results)
	s.dir.Log.End()

	if progress == nil {
		pending.finish(nil)
	} else {
		progress.finishWhen(d, pending)
	}
	return pending
}

// measure returns the room that entries take in the log, and how many of them are record batches. It refuses what may
// not be appended from outside.
func (s *Store) measure(entries []Entry) (size int64, batches int, err error) {
	for i := range entries {
		e := &entries[i]
		if e.Kind == commitlog.KindData {
			if len(e.Batch) < batch.HeaderSize || e.Batch.Size() != len(e.Batch) {
				return 0, 0, fmt.Errorf("appending to queue %d: %d bytes are no record batch", e.Queue, len(e.Batch))
			}
			batches++
			size += commitlog.FrameSize(len(e.Batch))
			continue
		}

		if !e.isOwn && s.machines.byKind[e.Kind] == nil {
			return 0, 0, fmt.Errorf("appending a record of kind 0x%02x: no machine is registered for it", byte(e.Kind))
		}
		size += commitlog.FrameSize(len(e.Payload))
	}
	return size, batches, nil
}

// purposeOf returns what an append is for. One that frees space must be possible on a full disk.
func purposeOf(entries []Entry) commitlog.Purpose {
	for i := range entries {
		if entries[i].FreesSpace {
			return commitlog.ForFreeing
		}
	}
	return commitlog.ForData
}

// onFullMemory is the behaviour of an append while the memory for what is not yet durable is full.
type onFullMemory bool

const (
	appendAnyway  onFullMemory = false
	waitForMemory onFullMemory = true
)

// beginAppend takes the commit log's lock and reserves room for frames of size bytes. If it returns no error, the
// caller must call dir.Log.End.
func (s *Store) beginAppend(purpose commitlog.Purpose, size int64, onFull onFullMemory) error {
	if e := s.health.indexBlocked.Load(); e != nil {
		return e
	}
	if purpose == commitlog.ForData {
		if e := s.reserveInUse(); e != nil {
			return e
		}
	}
	return fromLog(s.dir.Log.BeginAs(purpose, size, bool(onFull)))
}

// endAppend releases the commit log's lock after the store has placed frames of its own. They are applied when the
// returned append is done.
func (s *Store) endAppend() *PendingAppend {
	pending := &PendingAppend{}
	progress := s.sequencer.currentProgress()
	s.dir.Log.End()
	progress.finishWhen(Durable, pending)
	return pending
}

// appendRecord appends one of the store's own records for each queue, all of them or none, and waits until they are
// applied.
func (s *Store) appendRecord(purpose commitlog.Purpose, k commitlog.Kind, payload []byte, queues ...queue.ID) error {
	size := commitlog.FrameSize(len(payload)) * int64(len(queues))
	if err := s.beginAppend(purpose, size, appendAnyway); err != nil {
		return err
	}
	for i, q := range queues {
		isLast := i == len(queues)-1
		s.dir.Log.Put(k, uint32(q), payload, !isLast)
	}
	return s.endAppend().Wait()
}
