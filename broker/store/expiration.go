package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/index"
	"github.com/penstockio/penstock/broker/queue"
)

const (
	// expirationPage bounds how many producers are looked at with one iterator of the index.
	expirationPage = 4096
	// maxExpiredAtOnce bounds how many producers one record names. Appends wait while it is decided.
	maxExpiredAtOnce = 64
)

// ExpireProducers forgets idempotent producers that have been idle, see [API]. What is forgotten is in the log, so that
// a rebuilt index forgets the same.
func (s *Store) ExpireProducers(ctx context.Context, before int64) (expired int, err error) {
	next, end := index.PrefixRange(index.PrefixProducer)
	for next != nil {
		var idle []producerKey
		if idle, next, err = s.idleProducers(next, end, before); err != nil {
			return expired, err
		}

		for len(idle) > 0 {
			if err := ctx.Err(); err != nil {
				return expired, err
			}
			q, n := idle[0].queue, 1
			for n < len(idle) && n < maxExpiredAtOnce && idle[n].queue == q {
				n++
			}
			forgotten, err := s.forgetProducers(q, idle[:n], before)
			expired += forgotten
			if err != nil {
				return expired, fmt.Errorf("forgetting idle producers of queue %d: %w", q, err)
			}
			idle = idle[n:]
		}
	}
	return expired, nil
}

// idleProducers returns the idle ones of one page of producers, and the key at which the next page begins, nil after
// the last.
func (s *Store) idleProducers(from, to []byte, before int64) (idle []producerKey, next []byte, err error) {
	it, err := s.batches.Index.Iter(from, to)
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()

	seen := 0
	for ok := it.First(); ok; ok = it.Next() {
		if seen++; seen > expirationPage {
			return idle, append([]byte(nil), it.Key()...), nil
		}
		value, err := it.ValueAndErr()
		if err != nil {
			return nil, nil, err
		}
		state, err := queue.DecodeProducer(value)
		if err != nil {
			return nil, nil, err
		}
		if state.IdleSince(before) {
			idle = append(idle, producerKey{queue.ID(index.KeyQueue(it.Key())), index.ProducerID(it.Key())})
		}
	}
	return idle, nil, it.Error()
}

// forgetProducers appends a record that names those of a queue's producers that are still idle, and returns how many
// they are.
func (s *Store) forgetProducers(q queue.ID, idle []producerKey, before int64) (forgotten int, err error) {
	size := commitlog.FrameSize(maxExpiredRecordSize(len(idle)))
	if err := s.beginAppend(commitlog.ForData, size, appendAnyway); err != nil {
		return 0, err
	}

	// The sequencer may know newer states than the index.
	var ids []int64
	for _, k := range idle {
		state, err := s.sequencer.producers.get(k)
		if err != nil {
			s.dir.Log.End()
			return 0, err
		}
		if state.IdleSince(before) {
			ids = append(ids, k.id)
		}
	}
	if len(ids) == 0 {
		s.dir.Log.End()
		return 0, nil
	}

	placed := s.dir.Log.Put(commitlog.KindExpired, uint32(q), encodeExpired(ids), false)
	for _, id := range ids {
		s.sequencer.producers.put(producerKey{q, id}, &cachedProducer{}, placed.Position, s.applier.position.Load())
	}
	return len(ids), s.endAppend().Wait()
}
