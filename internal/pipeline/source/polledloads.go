package source

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// HashKeeper is a polled source, which keeps the hashes of the rows that are loaded in ranges. BeginLoad, EndLoad and
// PollSoon run under the scheduler's lock, so they must not call the engine.
type HashKeeper interface {
	// DescribePolling returns what the readers need to know about the source.
	DescribePolling() tableread.Polling

	// BeginLoad and EndLoad precede the first and the last mark of a load.
	BeginLoad(l PolledLoad) error
	EndLoad(l PolledLoad) error

	// StoreHashes is the [load.HashFunc].
	StoreHashes(ctx context.Context, h load.Hashes) error

	// PollSoon asks for a read of a table, and then for a call of [Engine.NotePolled].
	PollSoon(table tablestream.Name)
}

// PolledLoad is the load of one polled table.
type PolledLoad struct {
	Table      tablestream.Name
	Version    string // see [Feed.Version]
	Generation int64
	Targets    []string
	IsForAll   bool // no other target keeps the table
	HasKey     bool
}

// polledLoads is what a polled stream knows of its loads.
//
// A load with a log ends with a replay, so its targets then satisfy all barriers so far. The ranges of a polled table
// only satisfy the barriers that were requested before their load began. The later ones wait for the next poll.
type polledLoads struct {
	keepers []string         // the targets that keep the table
	begunAt map[string]int64 // by target, the barrier that had been requested when this task began its load

	unpolled []*sourceTable // the members that the later barriers wait for
	barrier  int64          // the last one that does not wait
}

// UseHashes sets the keeper of a polled source. It is called before [Engine.Open].
func (e *Engine) UseHashes(k HashKeeper) {
	e.loads.hashes = k
	e.scheduler.Dispatcher.StoreHashesWith(k.StoreHashes)
}

// HasRangesToLoad reports whether any table has a load in ranges.
func (e *Engine) HasRangesToLoad() bool { return e.scheduler.Loads.IsBusy() }

// NeedsNoPoll reports whether a load of a table into all targets has yet to begin.
func (f *Feed) NeedsNoPoll() bool {
	s, scheduler := f.table.stream, f.out.out.scheduler
	if s.load.hasJobs() {
		return len(s.load.Targets) == 0
	}
	return scheduler.Loads.LoadsFor(s.route.Topic) == connectapi.AllTargets
}

// HasNoTarget reports whether no target kept the table during the last load. A target that gets it later asks for its own load.
func (f *Feed) HasNoTarget() bool {
	keepers, areKnown := f.out.out.scheduler.TargetsOf(f.table.stream.name)
	return areKnown && len(keepers) == 0
}

// NotePolled is called when the changes of a table are sent, or when it waits for a load or shows a problem instead.
func (e *Engine) NotePolled(name tablestream.Name) {
	t := e.Streams().tables.find(name, 0)
	if t == nil || t.stream == nil {
		return
	}

	p := &t.stream.polled
	if i := slices.Index(p.unpolled, t); i >= 0 {
		p.unpolled = slices.Delete(p.unpolled, i, i+1)
		e.streams.describeLater(t.stream)
	}
}

func (s *tableStream) awaitsPoll() bool {
	return slices.ContainsFunc(s.polled.unpolled, func(t *sourceTable) bool { return t.stream == s })
}

// describePolling returns nil unless the rows of a stream have to be hashed.
func (r *RangeLoader) describePolling(s *tableStream) *tableread.Polling {
	if r.loads.hashes == nil {
		return nil
	}
	s.polled.keepers, _ = r.scheduler.TargetsOf(s.name)
	return new(r.loads.hashes.DescribePolling())
}

// notePolledMark tells the keeper of the hashes, if there is one, that a load is about to begin or to end.
func (r *RangeLoader) notePolledMark(s *tableStream, h streamformat.Header) error {
	var tell func(PolledLoad) error
	switch {
	case r.loads.hashes == nil:
		return nil
	case h.Ranges.Step == streamformat.StepBegin:
		tell = r.loads.hashes.BeginLoad
		s.polled.noteBegin(h.Targets, r.state.AskedBarrier)
	case h.Ranges.Step == streamformat.StepEnd:
		tell = r.loads.hashes.EndLoad
	default:
		return nil
	}

	l := PolledLoad{
		Version:    versionOf(s.definition),
		Generation: h.Generation,
		Targets:    h.Targets,
		IsForAll:   !slices.ContainsFunc(s.polled.keepers, func(name string) bool { return !slices.Contains(h.Targets, name) }),
		HasKey:     len(s.definition.Key) > 0,
	}
	for _, t := range s.members {
		l.Table = t.Name
		if err := tell(l); err != nil {
			return err
		}
	}
	return nil
}

func (p *polledLoads) noteBegin(targets []string, barrier int64) {
	if p.begunAt == nil {
		p.begunAt = map[string]int64{}
	}
	for _, target := range targets {
		p.begunAt[target] = barrier
	}
}

// holdLaterBarriers is called when some targets have all ranges of a stream. They have begun their load together.
func (r *RangeLoader) holdLaterBarriers(s *tableStream, targets []string) {
	barrier := s.polled.begunAt[targets[0]]
	if r.loads.hashes == nil || barrier >= r.state.AskedBarrier {
		return
	}

	if s.awaitsPoll() {
		barrier = min(barrier, s.polled.barrier)
	}
	s.polled.barrier, s.polled.unpolled = barrier, slices.Clone(s.members)
	for _, t := range s.members {
		r.loads.hashes.PollSoon(t.Name)
	}
}
