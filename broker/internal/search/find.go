package search

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"math"
	"time"

	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

const (
	// maxPartitions bounds the streams of a search, and so its cursor.
	maxPartitions = 1024

	// catchUpTime is how much of its time a search spends on records that are not indexed yet.
	catchUpTime = 5 * time.Second
)

var errCursor = messages.Errorf(messages.Invalid, "The cursor must be that of an earlier response to the same search")

// Find implements [messages.Finder].
func (f *Finder) Find(ctx context.Context, topicName string, q messages.Query) (page messages.Page, err error) {
	if q.ID != "" && q.Key != "" {
		return page, messages.Errorf(messages.Invalid, "Search for an id or for a key, not for both")
	}

	err = f.inTopic(ctx, topicName, func(ctx context.Context, t *topic.Topic) error {
		s := &search{Finder: f, Query: q, topic: t, minTime: math.MinInt64, maxTime: math.MaxInt64}
		if !q.From.IsZero() {
			s.minTime = q.From.UnixMilli()
		}
		if !q.To.IsZero() {
			s.maxTime = q.To.UnixMilli()
		}
		page, err = s.page(ctx)
		return err
	})
	return page, err
}

// search is one call of Find.
type search struct {
	*Finder
	messages.Query
	topic            *topic.Topic
	minTime, maxTime int64 // Unix ms
}

func (s *search) isByTime() bool { return s.ID == "" && s.Key == "" }

func (s *search) page(ctx context.Context) (page messages.Page, err error) {
	// The id of a Kafka producer's record says where it is, and needs no index.
	if partition, offset, ok := message.ParseID(s.ID, s.topic.ID); ok && s.Cursor == "" {
		m, err := s.atOffset(ctx, s.topic, partition, offset, brief)
		if err != nil {
			return page, err
		}
		if m != nil && m.ID == s.ID {
			return messages.Page{Items: []messages.Message{*m}}, nil
		}
	}

	streams, err := s.streams()
	if err == nil && !s.isByTime() {
		page.Unindexed, err = s.catchUp(ctx, streams)
	}
	if err == nil {
		page.Items, err = s.merge(ctx, streams)
	}
	if err != nil {
		return page, err
	}
	page.Next = encodeCursor(streams)

	if s.ID != "" && s.Cursor == "" && len(page.Items) == 0 {
		var events []trace.Event
		events, _, err = s.backend.Traces.Read(ctx, trace.Subject{Topic: s.topic.ID, MessageID: s.ID, Offset: -1})
		page.Trace = viewOfEvents(events)
	}
	return page, err
}

// streams returns the streams of the search, at the positions of its cursor. That of the parked messages is first, and is read
// first: a message that is published meanwhile is found twice, instead of not at all.
func (s *search) streams() ([]*stream, error) {
	first, end := int32(0), s.topic.Partitions()
	if p := s.Partition; p != nil {
		if *p < 0 || *p >= end {
			return nil, messages.Errorf(messages.Invalid, "Topic %s has the partitions 0 to %d", s.topic.Name, end-1)
		}
		first, end = *p, *p+1
	}
	if end-first > maxPartitions {
		return nil, messages.Errorf(messages.Invalid, "Topic %s has more than %d partitions: name one", s.topic.Name, maxPartitions)
	}

	var streams []*stream
	if !s.isByTime() {
		streams = append(streams, &stream{partition: parkedStream, position: unread})
	}
	for partition := first; partition < end; partition++ {
		streams = append(streams, &stream{partition: partition, position: unread})
	}
	return streams, decodeCursor(s.Cursor, streams)
}

// encodeCursor returns the positions of streams, or "" if all have ended.
func encodeCursor(streams []*stream) string {
	var cursor []byte
	hasMore := false
	for _, st := range streams {
		position := st.position
		if len(st.ahead) > 0 {
			position = st.ahead[0].position
		}
		cursor, hasMore = binary.AppendVarint(cursor, position), hasMore || position != ended
	}

	if !hasMore {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(cursor)
}

// decodeCursor sets the positions of streams. Those of partitions that were added since stay unread.
func decodeCursor(text string, streams []*stream) error {
	cursor, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return errCursor
	}

	for i := 0; len(cursor) > 0; i++ {
		position, size := binary.Varint(cursor)
		if size <= 0 || position < unread || i == len(streams) {
			return errCursor
		}
		streams[i].position, cursor = position, cursor[size:]
	}
	return nil
}

// merge takes a page of messages from the fronts of streams. Afterwards each stream has a message ahead, or has ended.
func (s *search) merge(ctx context.Context, streams []*stream) ([]messages.Message, error) {
	items := []messages.Message{}
	for {
		var first *stream
		for _, st := range streams {
			if len(st.ahead) == 0 && st.position != ended {
				if err := s.readAhead(ctx, st); err != nil {
					return nil, err
				}
			}
			if len(st.ahead) > 0 && (first == nil || s.comesBefore(st.ahead[0].message, first.ahead[0].message)) {
				first = st
			}
		}
		if first == nil || len(items) == s.Limit {
			return items, nil
		}

		items, first.ahead = append(items, *first.ahead[0].message), first.ahead[1:]
	}
}

func (s *search) comesBefore(a, b *messages.Message) bool {
	if s.isByTime() {
		return a.StoreTime.Before(b.StoreTime)
	}
	return a.StoreTime.After(b.StoreTime)
}
