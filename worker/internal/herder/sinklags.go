package herder

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// groupLagInterval is how often the lag of a sink is measured while somebody asks for it.
	groupLagInterval = 5 * time.Second

	// maxGroupLagAge is the age up to which a caller takes a lag without waiting for a newer one.
	maxGroupLagAge = 15 * time.Second

	groupLagTimeout = 10 * time.Second // of a round
	maxLagsInRound  = 50
	maxLagCalls     = 4 // at a time
)

// groupLags measures the lag of sinks from their consumer groups. A running task measures its own, so this is for sinks that
// have none. It measures only on request, in rounds of a limited size, and is safe for concurrent use.
type groupLags struct {
	measure func(ctx context.Context, sink string) (int64, error)

	mu    sync.Mutex
	last  map[string]measuredLag
	round chan struct{} // closed at the end of the current round; nil: none is under way
}

type measuredLag struct {
	records int64
	isKnown bool
	at      time.Time
}

// SinkLags returns the number of records that some sinks have yet to write, by the offsets of their consumer groups. It
// waits for fresh numbers until ctx ends, and leaves out the sinks whose lag is not known then.
func (s *statusReader) SinkLags(ctx context.Context, sinks []string) map[string]int64 {
	s.groupLags.forget(func(sink string) bool {
		_, exists := s.configs.Get(sink)
		return !exists
	})

	if round, mustWait := s.groupLags.refresh(s.loop.ctx, sinks); mustWait {
		select {
		case <-round:
		case <-ctx.Done():
		}
	}
	return s.groupLags.known(sinks)
}

func (s *statusReader) measureGroupLag(ctx context.Context, sink string) (int64, error) {
	connector, exists := s.configs.Get(sink)
	if !exists {
		return 0, notFoundError(sink)
	}
	return s.runtime.SinkLag(ctx, sink, connector.Config)
}

func (g *groupLags) forget(isDeleted func(sink string) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.last, func(sink string, _ measuredLag) bool { return isDeleted(sink) })
}

// refresh begins a round for the sinks with the oldest numbers, unless one is under way or none is due. mustWait is set if a
// number is missing or too old to be shown.
func (g *groupLags) refresh(ctx context.Context, sinks []string) (round <-chan struct{}, mustWait bool) {
	g.mu.Lock()
	defer g.mu.Unlock()

	due := slices.DeleteFunc(slices.Clone(sinks), func(sink string) bool { return time.Since(g.last[sink].at) < groupLagInterval })
	if len(due) == 0 {
		return nil, false
	}
	slices.SortFunc(due, func(a, b string) int { return g.last[a].at.Compare(g.last[b].at) })

	if g.round == nil {
		g.round = make(chan struct{})
		go g.runRound(ctx, due[:min(len(due), maxLagsInRound)])
	}
	return g.round, time.Since(g.last[due[0]].at) > maxGroupLagAge
}

func (g *groupLags) runRound(ctx context.Context, sinks []string) {
	ctx, cancel := context.WithTimeout(ctx, groupLagTimeout)
	defer cancel()

	var calls errgroup.Group
	calls.SetLimit(maxLagCalls)
	for _, sink := range sinks {
		calls.Go(func() error {
			records, err := g.measure(ctx, sink)

			g.mu.Lock()
			defer g.mu.Unlock()
			g.last[sink] = measuredLag{records: records, isKnown: err == nil, at: time.Now()}
			return nil
		})
	}
	_ = calls.Wait() // a lag that can't be measured is not known

	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.round)
	g.round = nil
}

func (g *groupLags) known(sinks []string) map[string]int64 {
	g.mu.Lock()
	defer g.mu.Unlock()

	lags := map[string]int64{}
	for _, sink := range sinks {
		if lag := g.last[sink]; lag.isKnown {
			lags[sink] = lag.records
		}
	}
	return lags
}
