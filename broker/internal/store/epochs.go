package store

import (
	"errors"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// A single broker elects no leaders. It begins a new leader epoch only when it may give out offsets a second time:
// after its data was restored from a backup, or repaired.

// epochStart is a leader epoch of a queue, and the offset at which it began.
type epochStart struct {
	epoch int32
	start int64
}

// epochs returns a queue's leader epochs, lowest first.
func (s *Store) epochs(q queue.ID) ([]epochStart, error) {
	it, err := s.batches.Index.Iter(index.QueueRange(index.PrefixEpoch, uint32(q)))
	if err != nil {
		return nil, err
	}

	var all []epochStart
	for ok := it.First(); ok; ok = it.Next() {
		start, err := index.DecodeEpochStart(it.Value())
		if err != nil {
			return nil, errors.Join(err, it.Close())
		}
		all = append(all, epochStart{index.EpochOf(it.Key()), start})
	}
	return all, it.Close()
}

// epochAt returns the leader epoch of the record at an offset.
func (s *Store) epochAt(q queue.ID, offset int64) (int32, error) {
	state, _, _ := s.queues.Get(q)
	if state.Epoch == 0 {
		return 0, nil // the queue never had another one
	}

	epochs, err := s.epochs(q)
	if err != nil {
		return 0, err
	}
	epoch := int32(0)
	for _, e := range epochs {
		if e.start <= offset {
			epoch = e.epoch
		}
	}
	return epoch, nil
}

// EndOfEpoch returns the largest leader epoch that is not above the given one, and the offset at which it ended. A
// consumer compares that with its own offset to notice that records it has read are gone (KIP-101, KIP-279).
func (s *Store) EndOfEpoch(q queue.ID, epoch int32) (largest int32, end int64, err error) {
	state, _, ok := s.queues.Get(q)
	if !ok {
		return -1, -1, ErrNoQueue
	}
	current := leaderEpoch(s.dir, &state)
	if epoch < 0 || epoch > current {
		return -1, -1, nil
	}
	if epoch == current {
		return epoch, state.HighWatermark, nil
	}

	epochs, err := s.epochs(q)
	if err != nil {
		return -1, -1, err
	}
	largest, end = -1, state.HighWatermark
	for _, e := range epochs {
		if e.epoch > epoch {
			end = e.start // the next epoch begins where the last one ended
			break
		}
		largest = e.epoch
	}
	return largest, end, nil
}
