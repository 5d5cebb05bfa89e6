package store

import (
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// applyTransactionalBatch applies what a batch means for the transactions of its queue: data opens the producer's
// transaction there, and a marker ends it. Aborted ones are remembered for readers of committed records.
func (a *applier) applyTransactionalBatch(q queue.ID, state *queue.State, b batch.Batch) error {
	open, producer := a.openTransactions[q], b.ProducerID()
	if !b.Control() {
		isNew := open.Begin(producer, b.BaseOffset())
		if !isNew {
			return nil
		}
		a.openTransactions[q] = open
		a.value = index.AppendOpen(a.value[:0], producer)
		return a.indexBatch().Set(index.OpenKey(uint32(q), b.BaseOffset()), a.value)
	}

	isCommit, ok := b.Marker()
	if !ok {
		return nil
	}
	ended, ok := open.End(producer)
	if !ok {
		return nil // the producer wrote nothing to this queue, or the marker is a repeated one
	}
	if len(open) == 0 {
		delete(a.openTransactions, q)
	} else {
		a.openTransactions[q] = open
	}
	if err := a.indexBatch().Delete(index.OpenKey(uint32(q), ended.First)); err != nil {
		return err
	}
	if isCommit {
		return nil
	}

	state.HasAborts = true
	aborted := index.Aborted{
		Producer: producer,
		First:    ended.First,
		Last:     b.LastOffset(),
		Stable:   open.First(), // the last stable offset after the marker
	}
	if aborted.Stable < 0 {
		aborted.Stable = b.LastOffset() + 1
	}
	a.value = index.AppendAborted(a.value[:0], &aborted)
	return a.indexBatch().Set(index.AbortedKey(uint32(q), aborted.Last), a.value)
}

// loadOpenTransactions reads the open transactions from the index.
func (a *applier) loadOpenTransactions() error {
	it, err := a.store.batches.Index.Iter(index.PrefixRange(index.PrefixOpen))
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		id, first := index.KeyOffset(it.Key())
		producer, err := index.DecodeOpen(it.Value())
		if err != nil {
			err = fmt.Errorf("reading the transaction open at %d in queue %d: %w", first, id, err)
			return errors.Join(err, it.Close())
		}
		open := a.openTransactions[queue.ID(id)]
		open.Begin(producer, first)
		a.openTransactions[queue.ID(id)] = open
	}

	// Each queue learns where its oldest open transaction begins. Nothing else of its state changes.
	for q, open := range a.openTransactions {
		a.store.queues.Advance(q, open.First(), func(*queue.State) {})
	}
	return it.Close()
}
