package store

import (
	"errors"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// sequencer assigns offsets to record batches, checks the sequences of idempotent producers, and places frames in the
// log.
//
// Its methods may only be called between commitlog.Log.BeginAs and End, where there is one append at a time. BeginAs
// has reserved the room for all frames, so placing them can't fail (invariant 6).
type sequencer struct {
	dir        *datadir.Dir
	log        *commitlog.Log
	queues     *queue.Table
	applied    *atomic.Int64 // the log position up to which the index holds everything
	duplicates prometheus.Counter

	producers producerCache
	check     func(queue.ID, batch.Batch) error // set by SetAppendCheck; nil: everything is allowed
	latest    *syncProgress                     // of the last sync batch that frames were placed in
}

func newSequencer(s *Store) *sequencer {
	return &sequencer{
		dir:        s.dir,
		log:        s.dir.Log,
		queues:     s.queues,
		applied:    &s.applier.position,
		duplicates: s.metrics.duplicates,
		producers:  producerCache{limit: s.options.MaxProducers, states: map[producerKey]*cachedProducer{}},
	}
}

// SetAppendCheck sets a function that may refuse batches of idempotent producers, see [API].
func (s *Store) SetAppendCheck(check func(q queue.ID, b batch.Batch) error) {
	s.sequencer.check = check
}

// placement is the decision on one entry.
type placement struct {
	isAccepted bool
	isBatch    bool
	patch      commitlog.Patch // what is written into the batch

	producer *cachedProducer // the producer's state right after the batch; nil if the batch has no producer id
	key      producerKey
}

// sequence decides on entries and places those that are accepted, as one append group. It fills in a result for each
// record batch.
//
// It returns the progress that the append has to wait for, nil if there is nothing to wait for. If no entry is accepted
// but some are duplicates, that is the latest sync batch: the originals are in that one or before it (invariant 5).
func (s *sequencer) sequence(entries []Entry, results []AppendResult) *syncProgress {
	var few [8]placement
	placements := few[:0]
	last := -1 // the last entry that is accepted
	hasDuplicate := false
	batches := 0
	for i := range entries {
		e := &entries[i]
		p := placement{isAccepted: true}
		if e.Kind == commitlog.KindData {
			p = s.decide(e, &results[batches])
			hasDuplicate = hasDuplicate || results[batches].Duplicate
			batches++
		} else if e.dropsQueue {
			p.isAccepted = s.queues.MarkDropping(e.Queue)
		} else if e.DependsOnPrevious && i > 0 {
			p.isAccepted = placements[i-1].isAccepted
		}

		if p.producer != nil { // at once: the next entry may be of the same producer
			s.remember(&p, e.Batch)
		}
		if p.isAccepted {
			last = i
		}
		placements = append(placements, p)
	}

	if last >= 0 {
		return s.place(entries, placements, last)
	}
	if hasDuplicate {
		return s.latest
	}
	return nil
}

// place puts the accepted entries into the log as one append group. last is the index of the last one.
func (s *sequencer) place(entries []Entry, placements []placement, last int) *syncProgress {
	var progress *syncProgress
	for i := range entries {
		e, p := &entries[i], &placements[i]
		if !p.isAccepted {
			continue
		}

		var placed *commitlog.Placed
		hasMore := i != last
		if p.isBatch {
			placed = s.log.PutBatch(uint32(e.Queue), e.Batch, p.patch, hasMore)
		} else {
			placed = s.log.Put(e.Kind, uint32(e.Queue), e.Payload, hasMore)
		}
		if progress == nil {
			progress = s.currentProgress()
		}
		if p.producer != nil {
			progress.producers = append(progress.producers, producerChange{placed.Position, p.key, p.producer.Producer})
		}
	}
	return progress
}

// currentProgress returns the progress of the sync batch that takes frames.
func (s *sequencer) currentProgress() *syncProgress {
	current := s.log.Current()
	if current.Tag == nil {
		current.Tag = &syncProgress{}
	}
	s.latest = progressOf(current)
	return s.latest
}

// decide refuses a record batch, recognizes it as a duplicate, or gives it offsets.
func (s *sequencer) decide(e *Entry, r *AppendResult) placement {
	*r = AppendResult{BaseOffset: -1, AppendTime: -1}
	state, _, ok := s.queues.Get(e.Queue)
	if !ok || state.IsDropping() {
		r.Err = ErrNoQueue
		return placement{}
	}
	r.LogStart = state.LogStart

	if state.IsClosed() && !e.Batch.Control() {
		s.refuseUnlessDuplicate(e, r)
		return placement{}
	}

	p := placement{isAccepted: true, isBatch: true}
	if e.Batch.ProducerID() >= 0 {
		p.key = producerKey{e.Queue, e.Batch.ProducerID()}
		p.producer = s.checkProducer(p.key, e.Batch, r)
		if p.producer == nil {
			return placement{}
		}
	}

	state, policy, _ := s.queues.AssignOffsets(e.Queue, int64(e.Batch.LastDelta())+1)
	p.patch = commitlog.Patch{
		BaseOffset:  state.NextOffset,
		LeaderEpoch: leaderEpoch(s.dir, &state),
		AppendTime:  policy.LogAppendTime || e.GetsAppendTime,
	}
	r.BaseOffset = state.NextOffset
	if p.patch.AppendTime {
		r.AppendTime = s.log.Now()
	}
	return p
}

// refuseUnlessDuplicate decides on a batch for a closed queue. A producer that repeats a batch must learn that it was
// stored. Batches that follow a refused one are out of sequence, but their producer should learn the real reason.
func (s *sequencer) refuseUnlessDuplicate(e *Entry, r *AppendResult) {
	if id := e.Batch.ProducerID(); id >= 0 {
		s.checkProducer(producerKey{e.Queue, id}, e.Batch, r)
	}
	if !r.Duplicate && !errors.Is(r.Err, ErrStorage) {
		r.Err = ErrQueueClosed
	}
}

// checkProducer returns the state of a batch's idempotent producer if the batch may be appended. Otherwise it returns
// nil, and the result says why: the batch was refused, or is a duplicate.
func (s *sequencer) checkProducer(key producerKey, b batch.Batch, r *AppendResult) *cachedProducer {
	producer, err := s.producers.get(key)
	if err != nil {
		r.Err = &StorageError{Damaged, err}
		return nil
	}
	original, err := producer.Check(key.queue, b)
	if err != nil {
		r.Err = err
		return nil
	}
	if original != nil {
		r.BaseOffset, r.AppendTime, r.Duplicate = original.Base, original.Time, true
		s.duplicates.Inc()
		return nil
	}

	if s.check != nil && !b.Control() {
		if r.Err = s.check(key.queue, b); r.Err != nil {
			return nil
		}
	}
	return producer
}

// remember adds a batch that is about to be placed to the state of its producer.
func (s *sequencer) remember(p *placement, b batch.Batch) {
	now := s.log.Now()
	logAppendTime := int64(-1) // the queue keeps the producer's timestamps
	if p.patch.AppendTime {
		logAppendTime = now
	}
	p.producer.Add(b, p.patch.BaseOffset, logAppendTime, now)
	s.producers.put(p.key, p.producer, s.log.Position(), s.applied.Load())

	after := *p.producer // a copy, since the producer's next batch changes the cached state
	p.producer = &after
}

// leaderEpoch returns the epoch that the next record of a queue gets.
func leaderEpoch(dir *datadir.Dir, state *queue.State) int32 {
	return max(state.Epoch, dir.Meta.LeaderEpoch)
}
