package mqtt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/aborted"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	// dispatchBytes is how much of one partition is dispatched before the others get their turn.
	dispatchBytes = 256 << 10

	// dispatchedAtOnce is how many messages are dispatched without letting go of the server's lock.
	dispatchedAtOnce = 256

	// maxDecodedBytes is how large a batch may be when it is decompressed.
	maxDecodedBytes = 64 << 20
)

// source is a partition of a mapped topic.
type source struct {
	topic    string
	queue    queue.ID
	position int64 // the first offset that is not dispatched; changed under the server's lock
}

// sources are the partitions of the mapped topics, and which of them have news. It is safe for concurrent use.
type sources struct {
	work wait.Signal

	mu      sync.Mutex
	byQueue map[queue.ID]*source // the map is never modified
	topics  []*topic.Topic       // from which it was made
	news    map[*source]struct{}
	isBusy  bool
	idle    latch // is set when all is dispatched that there is now; nil: nobody waits
}

// noteAdvances is called by the store.
func (ss *sources) noteAdvances(advances []store.Advance) {
	ss.mu.Lock()
	defer ss.mu.Unlock()

	for _, a := range advances {
		if src := ss.byQueue[a.Queue]; src != nil {
			put(&ss.news, src, struct{}{})
			ss.work.Set()
		}
	}
}

func (ss *sources) noteNews(src *source) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	put(&ss.news, src, struct{}{})
	ss.work.Set()
}

func (ss *sources) all() map[queue.ID]*source {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return ss.byQueue
}

// awaitDispatch waits until the records that are durable now have been dispatched, but not for long if there is a backlog.
func (ss *sources) awaitDispatch(stop <-chan struct{}) {
	const patience = time.Second

	ss.mu.Lock()
	if !ss.isBusy && len(ss.news) == 0 {
		ss.mu.Unlock()
		return
	}
	if ss.idle == nil {
		ss.idle = make(latch)
		ss.work.Set()
	}
	idle := ss.idle
	ss.mu.Unlock()

	select {
	case <-idle:
	case <-stop:
	case <-time.After(patience):
	}
}

// findSources brings the sources up to date with the topics. One that is new begins where begin says.
func (s *Server) findSources(begin func(topicName string, q queue.ID) int64) {
	var topics []*topic.Topic
	for _, name := range s.mappedTopics {
		if t := s.Topics.Get(name); t != nil {
			topics = append(topics, t)
		}
	}
	ss := &s.sources
	if slices.Equal(topics, ss.topics) {
		return
	}

	known, found := ss.all(), map[queue.ID]*source{}
	for _, t := range topics {
		for partition := range t.AllPartitions() {
			q, _ := t.QueueEvenIfClosed(partition)
			if found[q] = known[q]; found[q] == nil {
				found[q] = &source{topic: t.Name, queue: q, position: begin(t.Name, q)}
			}
		}
	}

	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.byQueue, ss.topics = found, topics
	for _, src := range found {
		put(&ss.news, src, struct{}{})
	}
	ss.work.Set()
}

// loadSources finds the sources and their stored positions. Of a topic that was not mapped before, only new records count.
func (s *Server) loadSources() (c changes, err error) {
	positions, wasMapped := map[queue.ID]int64{}, map[string]bool{}
	err = errors.Join(
		s.State.scanAll(keyOf(keyPosition), func(k key, v []byte) error {
			r := valueReader{rest: v}
			positions[queue.ID(k.numberAt(0))] = r.number()
			return r.err
		}),
		s.State.scanAll(keyOf(keyMapped), func(k key, _ []byte) error {
			if wasMapped[string(k[keyStart:])] = true; !slices.Contains(s.mappedTopics, string(k[keyStart:])) {
				c.delete(k)
			}
			return nil
		}))

	s.findSources(func(topicName string, q queue.ID) int64 {
		position := positions[q]
		if delete(positions, q); !wasMapped[topicName] {
			bounds, _ := s.Store.Bounds(q) // the topic can't be deleted yet
			position = bounds.LastStable
			c.set(keyOf(keyPosition).number(uint64(q)), value{}.numbers(position))
		}
		return position
	})
	for q := range positions {
		c.delete(keyOf(keyPosition).number(uint64(q)))
	}
	for _, name := range s.mappedTopics {
		if !wasMapped[name] {
			c.set(keyOf(keyMapped).text(name), nil)
		}
	}
	return c, err
}

// dispatchAll dispatches records as they come, until the server drains.
func (s *Server) dispatchAll() {
	ss, ticks := &s.sources, time.NewTicker(time.Second)
	defer ticks.Stop()

	const maxWaiting = 1000 // during a long backlog; the others give up by themselves
	var waiting []latch
	for {
		isTick := false
		select {
		case <-s.draining.Done():
			return
		case <-ss.work:
		case <-ticks.C:
			isTick = true
		}
		s.findSources(func(string, queue.ID) int64 { return 0 })
		if isTick {
			s.releaseStaleReservations()
		}

		ss.mu.Lock()
		news := slices.Collect(maps.Keys(ss.news))
		clear(ss.news)
		if ss.idle != nil && len(waiting) < maxWaiting {
			waiting = append(waiting, ss.idle)
		}
		ss.idle, ss.isBusy = nil, true
		ss.mu.Unlock()

		if s.dispatchRound(news) {
			for _, idle := range waiting {
				idle.set()
			}
			waiting = nil
		}
		ss.mu.Lock()
		ss.isBusy = false
		ss.mu.Unlock()
	}
}

// dispatchRound dispatches some records of each source, and reports whether those were all.
func (s *Server) dispatchRound(news []*source) (isComplete bool) {
	isComplete = true
	for _, src := range news {
		hasMore, err := s.dispatchFrom(src)
		if err != nil && !errors.Is(err, store.ErrNoQueue) && s.draining.Err() == nil {
			s.failureLog.Log(s.log, slog.LevelError, "records can't be read for MQTT clients", "topic", src.topic, "error", err)
			time.AfterFunc(time.Second, func() { s.sources.noteNews(src) })
		} else if hasMore {
			isComplete = false
			s.sources.noteNews(src)
		}
	}
	return isComplete
}

func (s *Server) dispatchFrom(src *source) (hasMore bool, err error) {
	cursor := store.Cursor{Queue: src.queue, Offset: src.position, MaxBytes: dispatchBytes, ReadCommitted: true}
	result, err := s.Store.Read(s.draining, dispatchBytes, cursor)
	if err != nil {
		return false, err
	}
	defer result.Release()

	part := &result.Parts[0]
	if _, isOutside := errors.AsType[*store.OffsetError](part.Err); isOutside {
		s.metrics.count(outcomeDeleted, int(max(part.LogStart-src.position, 0)))
		s.dispatch(src, nil, min(max(src.position, part.LogStart), part.LastStable))
		return true, nil
	}

	hidden := aborted.NewFilter(part.Aborted)
	for rest := batch.Batch(part.Batches); len(rest) > 0 && s.journal.awaitRoom(s.draining.Done()); rest = rest[rest.Size():] {
		if b := rest[:rest.Size()]; hidden.Hides(b) {
			s.dispatch(src, nil, b.LastOffset()+1)
		} else {
			s.dispatchBatch(src, b)
		}
	}
	return len(part.Batches) > 0 && src.position < part.LastStable, part.Err
}

func (s *Server) dispatchBatch(src *source, b batch.Batch) {
	messages, unnamed := make([]*message, 0, min(b.Count(), dispatchedAtOnce)), 0
	err := b.EachRaw(maxDecodedBytes, func(r batch.Raw) error {
		offset := b.BaseOffset() + int64(r.Delta)
		if offset < src.position {
			return nil
		}
		m := s.config.TopicMap.newMessage(src.topic, &r)
		if m == nil {
			unnamed++
			return nil
		}

		m.queue, m.offset = src.queue, offset
		if messages = append(messages, m); len(messages) == dispatchedAtOnce {
			s.dispatch(src, messages, offset+1)
			messages = messages[:0]
		}
		return nil
	})
	s.dispatch(src, messages, b.LastOffset()+1)

	if err != nil {
		unnamed = int(b.Count())
	} else if unnamed > 0 {
		err = fmt.Errorf("neither their keys nor their header %s give a name that is mapped to their topic", headerTopic)
	}
	if err != nil {
		s.metrics.count(outcomeUnnamed, unnamed)
		s.lossLog.Log(s.log, slog.LevelWarn, "records do not go to MQTT clients",
			"topic", src.topic, "offset", b.BaseOffset(), "records", unnamed, "error", err)
	}
}

// dispatch gives messages their numbers, and hands them to the filters that match. Then the source is at a position.
func (s *Server) dispatch(src *source, messages []*message, position int64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	var woken []*feed
	for _, m := range messages {
		s.number++
		m.number, m.filters = s.number, s.filters.match(m.name)
		if m.isRetained {
			s.retain(m)
		}

		for _, id := range m.filters {
			feeds := s.filters.feeds[id]
			if m.qos > 0 || len(feeds) > 0 { // offline sessions get no messages of QoS 0
				s.unstored.addLink(id, m.link)
			}
			for _, f := range feeds {
				if s.offer(f, m) {
					woken = append(woken, f)
				}
			}
		}
	}

	src.position = position
	s.retained.releaseBefore(src.queue, position)
	put(&s.unstored.moved, src, struct{}{})
	if s.unstored.size >= maxUnstoredBytes {
		s.store(nil)
	}
	for _, f := range woken {
		f.wake()
	}
}

// readMessages returns the messages of the first links, by their numbers: about so many bytes of them. That of a record which is
// gone, or can't be read, is nil.
func (s *Server) readMessages(ctx context.Context, links []link, most int) (map[int64]*message, error) {
	found, sources := map[int64]*message{}, s.sources.all()
	for size, i := 0, 0; size < most && i < len(links); i++ {
		l := links[i]
		if _, isRead := found[l.number]; isRead {
			continue
		}
		if found[l.number] = nil; sources[l.queue] == nil {
			continue
		}

		read, err := s.readBatch(ctx, sources[l.queue], links[i:], found, most-size)
		if _, isDamaged := errors.AsType[*commitlog.CorruptError](err); err != nil && !isDamaged {
			return nil, err
		}
		size += read
	}
	return found, nil
}

// readBatch adds the messages of those links that are in the batch of the first one, until they have so many bytes.
func (s *Server) readBatch(
	ctx context.Context, src *source, links []link, found map[int64]*message, most int,
) (size int, err error) {
	result, err := s.Store.Read(ctx, 1, store.Cursor{Queue: src.queue, Offset: links[0].offset, MaxBytes: 1})
	if err != nil {
		return 0, err
	}
	defer result.Release()

	part := &result.Parts[0]
	if links[0].offset < part.LogStart || errors.Is(part.Err, store.ErrNoQueue) {
		return 0, nil
	}
	if len(part.Batches) == 0 {
		return 0, cmp.Or(part.Err, ctx.Err()) // a read that is cut off is empty too
	}

	b := batch.Batch(part.Batches)
	b = s.plainBatches.of(src.queue, b[:b.Size()])
	_ = b.EachRaw(maxDecodedBytes, func(r batch.Raw) error { // the dispatcher has decoded it, so the only error is errStop
		offset := b.BaseOffset() + int64(r.Delta)
		for len(links) > 0 && (links[0].queue != src.queue || links[0].offset < offset) {
			links = links[1:]
		}
		if len(links) == 0 || size >= most {
			return errStop
		}

		if links[0].offset != offset {
			return nil
		}
		m := s.config.TopicMap.newMessage(src.topic, &r)
		if found[links[0].number] = m; m != nil {
			m.link = links[0]
			m.detach()
			size += m.size()
		}
		return nil
	})
	return size, nil
}
