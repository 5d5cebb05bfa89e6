package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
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

		forgotten, err := s.forgetPage(ctx, idle, before)
		expired += forgotten
		if err != nil {
			return expired, err
		}
	}
	return expired, nil
}

// forgetPage forgets those of some producers that are still idle, and returns how many they are. It appends all records
// before it waits for one, so that they share their fsyncs.
func (s *Store) forgetPage(ctx context.Context, idle []producerKey, before int64) (forgotten int, err error) {
	var appends []*PendingAppend
	for len(idle) > 0 {
		if err := ctx.Err(); err != nil {
			return forgotten, err
		}
		q, n := idle[0].queue, 1
		for n < len(idle) && n < maxExpiredAtOnce && idle[n].queue == q {
			n++
		}

		count, pending, err := s.forgetProducers(q, idle[:n], before)
		if err != nil {
			return forgotten, fmt.Errorf("forgetting idle producers of queue %d: %w", q, err)
		}
		if count > 0 {
			forgotten += count
			appends = append(appends, pending)
		}
		idle = idle[n:]
	}

	for _, pending := range appends {
		if err := pending.Wait(); err != nil {
			return forgotten, fmt.Errorf("forgetting idle producers: %w", err)
		}
	}
	return forgotten, nil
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
// they are. If none is, nothing is appended.
func (s *Store) forgetProducers(q queue.ID, idle []producerKey, before int64) (int, *PendingAppend, error) {
	size := commitlog.FrameSize(maxExpiredRecordSize(len(idle)))
	if err := s.beginAppend(commitlog.ForData, size, appendAnyway); err != nil {
		return 0, nil, err
	}

	// The sequencer may know newer states than the index.
	var ids []int64
	for _, k := range idle {
		state, err := s.sequencer.producers.get(k)
		if err != nil {
			s.dir.Log.End()
			return 0, nil, err
		}
		if state.IdleSince(before) {
			ids = append(ids, k.id)
		}
	}
	if len(ids) == 0 {
		s.dir.Log.End()
		return 0, nil, nil
	}

	placed := s.dir.Log.Put(commitlog.KindExpired, uint32(q), encodeExpired(ids), false)
	for _, id := range ids {
		s.sequencer.producers.put(producerKey{q, id}, &cachedProducer{}, placed.Position, s.applier.position.Load())
	}
	return len(ids), s.endAppend(), nil
}
