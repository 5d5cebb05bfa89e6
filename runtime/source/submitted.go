package source

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// submittedBatches tracks the batches whose records were submitted to the producer, until the broker has acknowledged
// all of them. It releases source offsets in order: those of a batch can be committed only when all batches up to it
// are acknowledged (I1). Kafka Connect has the same in its class SubmittedRecords.
type submittedBatches struct {
	hasCommittable wait.Signal // there may be more to commit
	hasRoom        wait.Signal // for a goroutine in waitForRoom

	mu        sync.Mutex
	batches   []*submittedBatch // in the order in which they came; acknowledged ones leave from the front
	markCount int               // of all batches

	lastAcknowledged uint64        // id of the last batch up to which all are acknowledged
	offsets          latestOffsets // of acknowledged batches, not yet taken by takeCommittable
}

// The plugin's credit bounds the rows that are on their way, but neither batches without rows nor source offsets. These
// limits do.
const (
	maxSubmittedBatches = 1 << 14
	maxSubmittedMarks   = 1 << 20
)

// submittedBatch is one batch.
type submittedBatch struct {
	all         *submittedBatches
	id          uint64
	submittedAt time.Time
	marks       []connectapi.Mark
	release     func()

	// pending counts the records that are not acknowledged, and one more until finishSubmission is called.
	pending atomic.Int64
}

func newSubmittedBatches() *submittedBatches {
	return &submittedBatches{hasCommittable: wait.NewSignal(), hasRoom: wait.NewSignal()}
}

// waitForRoom waits until another batch may be added, or until work ends.
func (s *submittedBatches) waitForRoom(work context.Context) error {
	for {
		s.mu.Lock()
		isFull := len(s.batches) >= maxSubmittedBatches || s.markCount >= maxSubmittedMarks
		s.mu.Unlock()
		if !isFull {
			return nil
		}

		select {
		case <-s.hasRoom:
		case <-work.Done():
			return work.Err()
		}
	}
}

// add adds a batch. The caller calls addRecord for each of its records, and finishSubmission after the last one.
// release is called once, when all records are acknowledged.
func (s *submittedBatches) add(id uint64, marks []connectapi.Mark, release func()) *submittedBatch {
	s.mu.Lock()
	defer s.mu.Unlock()

	b := &submittedBatch{
		all:         s,
		id:          id,
		submittedAt: time.Now(),
		marks:       marks,
		release:     release,
	}
	b.pending.Store(1)
	s.batches = append(s.batches, b)
	s.markCount += len(marks)
	return b
}

// addRecord counts one more record that must be acknowledged.
func (b *submittedBatch) addRecord() { b.pending.Add(1) }

// noteAcknowledged is called when the broker has acknowledged one of the records.
func (b *submittedBatch) noteAcknowledged() { b.decrement() }

// finishSubmission is called when all records were submitted.
func (b *submittedBatch) finishSubmission() { b.decrement() }

func (b *submittedBatch) decrement() {
	if b.pending.Add(-1) > 0 {
		return
	}

	b.all.mu.Lock()
	b.all.removeAcknowledged()
	b.all.mu.Unlock()
	b.release()
}

// removeAcknowledged removes acknowledged batches from the front and keeps their source offsets. The caller holds the
// lock.
func (s *submittedBatches) removeAcknowledged() {
	removed := 0
	for removed < len(s.batches) && s.batches[removed].pending.Load() == 0 {
		b := s.batches[removed]
		for _, mark := range b.marks {
			s.offsets.apply(mark)
		}
		s.markCount -= len(b.marks)
		s.lastAcknowledged = b.id

		s.batches[removed] = nil // for the garbage collector
		removed++
	}
	if removed == 0 {
		return
	}

	s.batches = s.batches[removed:]
	s.hasRoom.Set()
	s.hasCommittable.Set()
}

// committable is what can be committed, and what is to be acknowledged to the plugin afterwards.
type committable struct {
	positions []connectapi.Position
	lastBatch uint64 // all batches up to this one can be acknowledged; 0: none
}

// takeCommittable returns the source offsets that became committable since the last call, and the last acknowledged
// batch, which may be the same as then.
func (s *submittedBatches) takeCommittable() committable {
	s.mu.Lock()
	defer s.mu.Unlock()

	c := committable{positions: s.offsets.positions(), lastBatch: s.lastAcknowledged}
	s.offsets.clear()
	return c
}

// lastAcknowledgedBatch returns the id of the batch up to which all are acknowledged, or 0.
func (s *submittedBatches) lastAcknowledgedBatch() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.lastAcknowledged
}

// putBack returns source offsets that could not be committed. Newer offsets of the same partitions win. The task
// is about to end then, but without them one more commit would acknowledge their batches to the plugin (I2).
func (s *submittedBatches) putBack(c committable) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, p := range c.positions {
		s.offsets.setIfAbsent(p.Partition, p.Offset)
	}
}

// oldest returns when the oldest batch was submitted that is not acknowledged, or the zero time if there is none.
func (s *submittedBatches) oldest() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.batches) == 0 {
		return time.Time{}
	}
	return s.batches[0].submittedAt
}

// isEmpty reports whether every batch is acknowledged and its source offsets were taken.
func (s *submittedBatches) isEmpty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return len(s.batches) == 0 && s.offsets.isEmpty()
}
