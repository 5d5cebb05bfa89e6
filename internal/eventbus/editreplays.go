package eventbus

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

const (
	maxReplays = 20 // of a bus

	// replayOverlap is how far a replay reads past its range, since records are not quite in the order of their timestamps.
	replayOverlap = time.Minute
)

// StartReplay stores a replay. Its range of offsets is fixed now.
func (s *Service) StartReplay(ctx context.Context, name string, replay api.BusReplay) error {
	if replay.To.IsZero() {
		replay.To = time.Now().UTC()
	}
	switch err := checkName("replay", replay.Name); {
	case err != nil:
		return err
	case replay.From.UnixMilli() < 0 || replay.To.Before(replay.From):
		return invalidf("a replay needs a time in from, which is not after that in to")
	case len(replay.Rules) == 0:
		return invalidf("a replay needs the names of its rules, since their targets get the events again")
	case replay.Rate < 0 || replay.Rate > 1_000_000:
		return invalidf("rate must be from 1 to 1000000 events a second, or 0 for no limit")
	}

	return s.editExisting(ctx, name, func(b *bus, record *busRecord) error {
		if err := b.checkReplay(replay); err != nil {
			return err
		}

		topics := record.inputs()
		if replay.OfDeadLetters {
			topics = []string{deadTopicOf(name)}
		} else if readable, denial := readableInputs(record, s.sessionOf(name, record.Owner)); denial != "" {
			topics = readable
		}
		for _, source := range topics[1:] { // the range may begin before it was added to the bus
			if err := require(ctx, access.Topic, source, access.Read); err != nil {
				return err
			}
		}

		positions, err := s.locateRange(ctx, topics, replay.From, replay.To.Add(replayOverlap))
		if err != nil {
			return err
		}
		return s.storeReplay(ctx, name, replay, positions)
	})
}

func (b *bus) checkReplay(replay api.BusReplay) error {
	b.mu.RLock()
	defer b.mu.RUnlock()

	for _, name := range replay.Rules {
		if r := b.rules[name]; r == nil || r.isDisabled {
			return invalidf("rule %.100s does not exist, or is disabled", name)
		}
	}
	if b.replays[replay.Name] != nil {
		return errs.Errorf(errs.AlreadyExists, "Replay %s exists: delete it, or choose another name", replay.Name)
	}
	if len(b.replays) >= maxReplays {
		return invalidf("a bus may have %d replays: delete those that have ended", maxReplays)
	}
	return nil
}

// locateRange returns the parts of topics from one time to another, without those that are empty.
func (s *Service) locateRange(ctx context.Context, topics []string, from, to time.Time) ([]position, error) {
	positions, err := s.locate(ctx, "", topics...)
	if len(positions) == 0 {
		return nil, err
	}

	starts, startsErr := s.admin.ListOffsetsAfterMilli(uncached(ctx), from.UnixMilli(), topicsOf(positions)...)
	ends, endsErr := s.admin.ListOffsetsAfterMilli(uncached(ctx), to.UnixMilli(), topicsOf(positions)...)
	if err := cmp.Or(startsErr, endsErr, starts.Error(), ends.Error()); err != nil {
		return nil, fmt.Errorf("finding the offsets of a time range: %w", err)
	}

	for i, p := range positions {
		positions[i].next = max(p.next, starts[p.topic][p.partition].Offset)
		positions[i].end = min(p.end, ends[p.topic][p.partition].Offset)
	}
	return slices.DeleteFunc(positions, func(p position) bool { return p.next >= p.end }), nil
}

func (s *Service) storeReplay(ctx context.Context, bus string, replay api.BusReplay, positions []position) error {
	stored := replayRecord{
		header: header{Version: recordVersion},
		Replay: replay,
		Group:  topicOf(bus) + ".replay." + newID(),
		Ends:   map[string]map[int32]int64{},
	}
	for _, p := range positions {
		if stored.Ends[p.topic] == nil {
			stored.Ends[p.topic] = map[int32]int64{}
		}
		stored.Ends[p.topic][p.partition] = p.end
	}

	record, err := newRecord(bus+replayKeyPart+replay.Name, stored)
	if err != nil {
		return err
	}
	if err := s.commit(ctx, stored.Group, positions); err != nil {
		return err
	}
	return s.host.Store(ctx, []table.Record{record}, nil)
}

// DeleteReplay cancels a replay, or forgets one that has ended. What it has queued is still delivered.
func (s *Service) DeleteReplay(ctx context.Context, busName, name string) error {
	return s.editExisting(ctx, busName, func(b *bus, record *busRecord) error {
		replay := b.allReplays()[name]
		if replay == nil {
			return errs.Errorf(errs.NotFound, "Replay %.100s not found", name)
		}

		c := &change{Service: s, bus: b, busRecord: record}
		c.deleteReplay(name, replay)
		return c.store(ctx)
	})
}

func (c *change) deleteReplay(name string, replay *replayRecord) {
	c.records = append(c.records, tombstone(c.bus.name+replayKeyPart+name))
	c.oldGroups = append(c.oldGroups, replay.Group)
}

func (b *bus) allReplays() map[string]*replayRecord {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return maps.Clone(b.replays)
}

// Replays returns the replays of a bus, sorted by name.
func (s *Service) Replays(ctx context.Context, name string) ([]api.BusReplayStatus, error) {
	b, _, err := s.find(ctx, name)
	if err != nil {
		return nil, err
	}

	statuses, replays := []api.BusReplayStatus{}, b.allReplays()
	for _, name := range slices.Sorted(maps.Keys(replays)) {
		positions, err := s.locateReplay(ctx, replays[name])
		if err != nil {
			return nil, err
		}
		statuses = append(statuses, api.BusReplayStatus{BusReplay: replays[name].Replay, Remaining: lagOf(positions)})
	}
	return statuses, nil
}
