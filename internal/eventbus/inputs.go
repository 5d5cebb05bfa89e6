package eventbus

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	routerFetchBytes = 1 << 20

	// minRoundTime lets events collect while they come fast, since each round takes several requests to the broker.
	// Above some thousand events a second, that is busyRoundTime.
	minRoundTime    = 5 * time.Millisecond
	busyRoundTime   = 20 * time.Millisecond
	busyRoundEvents = 20

	// inputCheckInterval is the time in which a router notices new topics, new partitions and changed ACLs.
	inputCheckInterval = 2 * time.Second
)

// route routes the events of a bus. It returns nil when its inputs have changed, so that it is started again.
func (r *runner) route(ctx context.Context, record *busRecord) error {
	owner := r.sessionOf(r.bus.name, record.Owner)
	topics, denial := readableInputs(record, owner)
	positions, err := r.locate(ctx, record.group(), topics...)
	if err != nil {
		return err
	}
	if !slices.Contains(topicsOf(positions), topics[0]) {
		return fmt.Errorf("topic %s is missing: store the bus again to create it", topics[0])
	}

	c := &cursor{positions: slices.Clone(positions)}
	c.update(func(p *position) { p.note.Problem = denial })
	defer r.keepCommitted(record.group(), c)()

	routing, restart := context.WithCancel(ctx)
	defer restart()
	go func() {
		defer restart()
		isSame := func(a, b position) bool { return a.topic == b.topic && a.note.TopicID == b.note.TopicID }
		for wait.Sleep(routing, inputCheckInterval) {
			topics, denialNow := readableInputs(record, owner)
			now, err := r.listPartitions(routing, topics)
			if denialNow != denial || err == nil && !slices.EqualFunc(now, positions, isSame) {
				return
			}
		}
	}()

	err = r.newRouter(ctx, record, nil).follow(ctx, routing, c)
	if err != nil && ctx.Err() == nil {
		c.update(func(p *position) { p.note.Problem = messageOf(err) })
	}
	return err
}

// readableInputs returns the topic of a bus, the sources that its owner may read, and what to say about the others.
func readableInputs(record *busRecord, owner *access.Session) (topics []string, denial string) {
	for i, topic := range record.inputs() {
		if i == 0 || owner.IsAllowed(access.Read, access.Topic, topic) {
			topics = append(topics, topic)
		} else {
			denial = fmt.Sprintf("the source %s is not read, since the owner of the bus lacks the right read on it", topic)
		}
	}
	return topics, denial
}

// replay routes the range of a replay. Then it keeps its offsets from expiring, until the replay is deleted.
func (r *runner) replay(ctx context.Context, replay *replayRecord) error {
	positions, err := r.locateReplay(ctx, replay)
	if err != nil {
		return err
	}
	record := r.bus.record.Load()
	if record == nil {
		return NotFound(r.bus.name)
	}
	c := &cursor{positions: positions}
	defer r.keepCommitted(replay.Group, c)()

	router := r.newRouter(ctx, record, replay)
	if replay.Replay.Rate > 0 {
		router.pace = rate.NewLimiter(rate.Limit(replay.Replay.Rate), 1+replay.Replay.Rate/10)
	}
	if err := router.follow(ctx, ctx, c); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// locateReplay returns the positions of a replay, with the ends of its ranges. A range whose offset is gone has ended.
func (s *Service) locateReplay(ctx context.Context, replay *replayRecord) ([]position, error) {
	if len(replay.Ends) == 0 {
		return nil, nil
	}

	positions, err := s.locate(ctx, replay.Group, slices.Collect(maps.Keys(replay.Ends))...)
	for i, p := range positions {
		positions[i].end = min(p.end, replay.Ends[p.topic][p.partition])
	}
	return slices.DeleteFunc(positions, func(p position) bool { return !p.isCommitted }), err
}

// follow routes the records from a cursor on, until polling ends or a replay is at its end. It finishes the records
// that it has begun, unless ctx ends.
func (r *router) follow(ctx, polling context.Context, c *cursor) error {
	isOver := func() bool { return polling.Err() != nil || r.replaying != nil && lagOf(c.get()) == 0 }
	if isOver() {
		return nil
	}
	consumer, err := r.newConsumer(topicOf(r.bus.name)+"-router", c.get(), routerFetchBytes)
	if err != nil {
		return err
	}
	defer consumer.Close()

	limit := 0 // all that was fetched
	if r.pace != nil {
		limit = r.pace.Burst()
	}
	for !isOver() {
		fetches := consumer.PollRecords(polling, limit)
		began := time.Now()
		if err := r.routeAll(ctx, fetches); err != nil {
			return err
		}
		c.advance(fetches)
		if err := fetches.Err(); err != nil && polling.Err() == nil {
			return fmt.Errorf("reading events: %w", err)
		}

		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if last := len(p.Records) - 1; last >= 0 && r.isPastEnd(p.Records[last]) {
				consumer.PauseFetchPartitions(map[string][]int32{p.Topic: {p.Partition}})
			}
		})
		wait.Sleep(polling, roundTimeAfter(fetches)-time.Since(began))
	}
	return nil
}

// roundTimeAfter returns the least time from the start of a round to the next. A router with a backlog is never held back
// for long.
func roundTimeAfter(fetches kgo.Fetches) time.Duration {
	hasBacklog := false
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if last := len(p.Records) - 1; last >= 0 && p.Records[last].Offset+1 < p.HighWatermark {
			hasBacklog = true
		}
	})

	if hasBacklog || fetches.NumRecords() < busyRoundEvents {
		return minRoundTime
	}
	return busyRoundTime
}

// advance moves a cursor past some records.
func (c *cursor) advance(fetches kgo.Fetches) {
	next := map[string]map[int32]int64{}
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if next[p.Topic] == nil {
			next[p.Topic] = map[int32]int64{}
		}
		if len(p.Records) > 0 {
			next[p.Topic][p.Partition] = p.Records[len(p.Records)-1].Offset + 1
		}
	})

	c.update(func(p *position) {
		if offset, hasMoved := next[p.topic][p.partition]; hasMoved {
			p.next = offset
		}
	})
}
