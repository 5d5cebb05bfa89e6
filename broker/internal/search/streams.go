package search

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/records"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

// parkedStream takes the place of a partition in the stream of the parked messages.
const parkedStream = -1

// The positions of a stream that are no offsets.
const (
	ended  = -1
	unread = -2
)

// stream is the messages of one queue that match a search, in the order of the search.
type stream struct {
	partition int32
	ahead     []found

	// position is where reading goes on: the next offset of a search by time, and otherwise the one after the next.
	position int64
	readSize int // how many messages were last read ahead
}

// found is a message, with the position from which it would be found again.
type found struct {
	message  *messages.Message
	position int64
}

// maxAhead bounds the messages that are read ahead in a stream. It begins with one, since most streams give no more.
const maxAhead = 32

// readAhead reads at least one more message of a stream, or ends it.
func (s *search) readAhead(ctx context.Context, st *stream) error {
	st.readSize = min(max(2*st.readSize, 1), maxAhead)
	if s.isByTime() {
		return s.readByTime(ctx, st)
	}
	return s.readByTerm(ctx, st)
}

// errEnough ends the walk through a batch.
var errEnough = errors.New("enough records were read")

// readByTime reads from the first record that is not before the time range, up to the first that is after it.
func (s *search) readByTime(ctx context.Context, st *stream) (err error) {
	q, _ := s.topic.Queue(st.partition)
	if st.position == unread {
		if st.position, _, err = s.backend.Store.OffsetForTime(ctx, q, max(s.minTime, -1)); err != nil {
			return err
		}
	}

	for st.position != ended {
		next, err := records.Next(ctx, s.backend.Store, q, st.position, func(b batch.Batch) error {
			return b.EachRaw(records.MaxDecompressed, func(r batch.Raw) error {
				return s.addByTime(st, b.BaseOffset()+int64(r.Delta), &r)
			})
		})
		if errors.Is(err, errEnough) {
			return nil
		}
		if err != nil && !isTooLarge(err) {
			return err
		}
		st.position = next
	}
	return nil
}

func isTooLarge(err error) bool {
	e, isOfBatch := errors.AsType[*batch.Error](err)
	return isOfBatch && e.Code == batch.CodeMessageTooLarge
}

func (s *search) addByTime(st *stream, offset int64, r *batch.Raw) error {
	switch {
	case offset < st.position || r.Time < s.minTime:
		return nil
	case r.Time > s.maxTime:
		st.position = ended
		return errEnough
	}

	st.ahead = append(st.ahead, found{viewOfRecord(s.topic, st.partition, offset, r, brief), offset})
	if st.position = offset + 1; len(st.ahead) == st.readSize {
		return errEnough
	}
	return nil
}

// source returns the queue of a stream, and false if it is not indexed.
func (s *search) source(st *stream) (keyindex.Source, bool) {
	if st.partition == parkedStream {
		return keyindex.Hidden(queue.Parked), true
	}
	return s.backend.Index.Partition(s.topic, st.partition)
}

// catchUp indexes what the streams' queues have. It returns how many offsets it had no time for.
func (s *search) catchUp(ctx context.Context, streams []*stream) (unindexed int64, err error) {
	limited, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()

	for _, st := range streams {
		source, isIndexed := s.source(st)
		if !isIndexed {
			continue
		}
		behind, err := s.backend.Index.CatchUp(limited, source)
		if err != nil {
			return 0, err
		}
		unindexed += behind

		// What leaves the hidden queue from here on is in a partition before that is indexed.
		if st.partition == parkedStream && st.position != ended {
			st.readSize = maxAhead
			if err := s.readByTerm(ctx, st); err != nil {
				return 0, err
			}
		}
	}
	return unindexed, nil
}

func (s *search) readByTerm(ctx context.Context, st *stream) (err error) {
	source, isIndexed := s.source(st)
	query := keyindex.All(source.Queue, keyindex.Term{Kind: keyindex.Key, Text: []byte(s.Key)})
	query.MinTime, query.MaxTime = s.minTime, s.maxTime
	if s.ID != "" {
		query.Term = keyindex.Term{Kind: keyindex.ID, Text: []byte(s.ID)}
	}
	if st.position != unread {
		query.Before = st.position
	}

	st.position = ended
	if !isIndexed {
		return nil
	}
	searchErr := s.backend.Index.Search(ctx, query, func(offset int64, r *batch.Raw) bool {
		var m *messages.Message
		if st.partition != parkedStream {
			m = viewOfRecord(s.topic, st.partition, offset, r, brief)
		} else {
			m, err = s.parkedAt(offset)
		}

		if m != nil {
			st.ahead = append(st.ahead, found{m, offset + 1})
		}
		if len(st.ahead) == st.readSize {
			st.position = offset
		}
		return err == nil && st.position == ended
	})
	return errors.Join(err, searchErr)
}

// parkedAt returns the message at an offset of the hidden queue, or nil unless it still waits and is one of the search's.
func (s *search) parkedAt(offset int64) (*messages.Message, error) {
	m, err := s.backend.Parked.At(s.topic, offset)
	if m == nil || !s.hasPartitionOf(m) {
		return nil, err
	}
	return viewOfParked(m, brief), nil
}

func (s *search) hasPartitionOf(m *parked.Message) bool {
	return s.Partition == nil || *s.Partition == m.Partition
}

// atOffset returns the message at an offset, or nil.
func (f *Finder) atOffset(
	ctx context.Context, t *topic.Topic, partition int32, offset int64, size viewSize,
) (m *messages.Message, err error) {
	q, exists := t.Queue(partition)
	if !exists {
		return nil, nil
	}

	err = records.WithBatch(ctx, f.backend.Store, q, offset, func(b batch.Batch) error {
		return b.EachRaw(records.MaxDecompressed, func(r batch.Raw) error {
			if b.BaseOffset()+int64(r.Delta) == offset {
				m = viewOfRecord(t, partition, offset, &r, size)
			}
			return nil
		})
	})
	return m, err
}
