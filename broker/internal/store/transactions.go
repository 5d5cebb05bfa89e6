package store

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// Any number of aborted transactions can overlap one small batch. A client needs only those whose producers have batches
// in the answer. So a long list is cut down to those, and every list counts for the budget of its read.
const (
	maxUnfilteredAborted = 256
	abortedMemory        = 80 // of one transaction: here, in the response, and encoded
)

var errManyAborted = errors.New("many aborted transactions overlap the batches")

// producersOf returns the producer ids of batches that stand side by side.
func producersOf(batches []byte) map[int64]bool {
	producers := map[int64]bool{}
	for b := batch.Batch(batches); len(b) > 0; b = b[b.Size():] {
		producers[b.ProducerID()] = true
	}
	return producers
}

// abortedTransactions returns the aborted transactions that overlap the offsets from one up to another
// (exclusive), by their first offset. It sees the index as it was when the batches were looked up: retention or
// compaction may have removed a transaction since, and its records would then pass for committed ones.
//
// If producers is not nil, only their transactions are returned. Otherwise the error is errManyAborted if there are more
// than maxUnfilteredAborted.
func (r *reading) abortedTransactions(
	q queue.ID, from, to int64, producers map[int64]bool,
) (aborted []AbortedTransaction, err error) {
	if state, _, exists := r.store.queues.Get(q); exists && !state.HasAborts {
		return nil, nil
	}

	// The keys are the offsets of markers.
	_, end := index.QueueRange(index.PrefixAborted, uint32(q))
	it, err := r.it.Fork(index.AbortedKey(uint32(q), from), end)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return nil, err
		}
		t, err := index.DecodeAborted(value)
		if err != nil {
			return nil, fmt.Errorf("reading the aborted transactions of queue %d: %w", q, err)
		}
		if t.First < to {
			r.abortedBytes += abortedMemory // also if it is left out, which bounds the time of a read
			if producers == nil || producers[t.Producer] {
				aborted = append(aborted, AbortedTransaction{t.Producer, t.First})
			}
		}
		if producers == nil && len(aborted) > maxUnfilteredAborted {
			return nil, errManyAborted
		}
		if t.Stable >= to { // transactions with later markers begin at t.Stable or later
			break
		}
	}
	slices.SortFunc(aborted, func(a, b AbortedTransaction) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return aborted, it.Error()
}

// Producers returns the idempotent producers of a queue, see [API].
func (s *Store) Producers(q queue.ID, hasRoom func() bool) (producers []ProducerState, err error) {
	if _, _, ok := s.queues.Get(q); !ok {
		return nil, ErrNoQueue
	}

	it, err := s.batches.Index.Iter(index.QueueRange(index.PrefixProducer, uint32(q)))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok && (hasRoom == nil || hasRoom()); ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return nil, err
		}
		state, err := queue.DecodeProducer(value)
		if err != nil {
			return nil, fmt.Errorf("reading the producers of queue %d: %w", q, err)
		}
		producers = append(producers, producerState(index.ProducerID(it.Key()), &state))
	}
	return producers, it.Error()
}

func producerState(id int64, state *queue.Producer) ProducerState {
	p := ProducerState{
		ID:               id,
		Epoch:            state.Epoch,
		LastSequence:     -1,
		LastTimestamp:    state.Updated,
		TransactionStart: -1,
	}
	if state.N > 0 {
		p.LastSequence = state.Batches[state.N-1].Last
	}
	if first, isOpen := state.Open(); isOpen {
		p.TransactionStart = first
	}
	return p
}
