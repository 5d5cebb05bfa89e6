package merged

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// sharedTable is a table of the real target. The engine may work on several of its parts at once.
type sharedTable struct {
	*environment
	name    replica.Name
	planned *tablestream.Definition // belongs to Target.Plan
	amended sync.Map                // has the definition that Target.Amend has got last for each server

	stored     atomic.Pointer[state]        // as it was last read or written; never nil
	isDefining atomic.Bool                  // a step is under way that may take hours
	unprunable atomic.Pointer[shapes.Shape] // the target has refused to drop columns of it

	// stepping is held during each call of the real target but a scan, and protects these.
	stepping     sync.Mutex
	isKnown      bool // the target has the state in stored
	encoder      *rowbuffer.Encoder
	schemas      map[string]*connectapi.Schema // of batches, by the IDs of their columns in the encoder
	identity     string                        // see replica.TableIdentifier; empty after a step that may change it
	replacements int                           // how often somebody else has changed the identity

	// mu is never held during a call, and protects these.
	mu       sync.Mutex
	waiting  []*partStep                        // writes
	latest   map[string]*tablestream.Definition // by server, also if the table could not take it; see definitionOf
	refusals map[string]refusal                 // by server
}

// partStep is a [replica.Step] on a part.
type partStep struct {
	server     string
	revision   int64
	state      tablestate.State
	isAwaited  bool
	beginsLoad bool
	hasSwept   bool
	batches    []*replica.Batch
	bytes      int64    // see replica.Step.ExpectedBytes
	run        stepFunc // is called instead of Write, or nil

	// These are the result of a write, and are protected by sharedTable.stepping.
	isDone bool
	err    error
}

// shape returns the columns for which the table needs room after the step.
func (step *partStep) shape() *shapes.Shape {
	if loaded, _ := step.state.Loaded(); step.beginsLoad {
		return loaded
	}
	return step.state.Current()
}

type stepFunc = func(context.Context, *replica.Step) error

// read reads the table's state.
func (t *sharedTable) read(ctx context.Context) error {
	exists, found, err := t.real.Inspect(ctx, t.name)
	if err != nil {
		return err
	}
	if s := t.stored.Load(); t.isKnown && s.exists == exists && s.revision == found.Revision {
		return nil
	}

	s := &state{}
	if found.Revision != 0 {
		if decoded, err := decodeState(found.Data); err == nil {
			s = decoded
		} else if exists {
			return err
		}
	}

	s.exists, s.revision, t.isKnown = exists, found.Revision, true
	t.stored.Store(s)
	return nil
}

// isForeign reports whether a table exists whose rows can only be replaced as a whole.
func (t *sharedTable) isForeign(s *state) bool {
	return s.exists && (s.Parts == nil || s.Owner != t.cfg.Owner && (t.cfg.Copy != "" || s.Mode != t.cfg.Mode))
}

// prepare finishes what an earlier step has left undone, and returns an error unless a step may follow the part's last one.
func (t *sharedTable) prepare(ctx context.Context, step *partStep) error {
	if !t.isKnown {
		if err := t.read(ctx); err != nil {
			return err
		}
	}

	s := t.stored.Load()
	if err := t.check(s, step); err != nil || s.Altering == nil || !s.exists || t.isForeign(s) {
		return err
	}
	if err := t.finishAlter(ctx); t.stored.Load().Altering != nil {
		return err
	}

	// The alteration may have ended the part's load, so the step is checked again.
	return t.check(t.stored.Load(), step)
}

func (t *sharedTable) check(s *state, step *partStep) error {
	p, isPart := s.Parts[step.server]
	takesTable := step.beginsLoad && step.state.Staged != nil

	var mayFollow bool
	switch {
	case !s.exists:
		mayFollow = step.beginsLoad && !takesTable
	case t.isForeign(s) && (t.cfg.Mode != replica.Mirror || s.KeepsPastRows() || step.state.IsPrepared):
		return &replica.BlockedError{Err: fmt.Errorf("a pipeline with several servers can't adopt table %s, since it was "+
			"prepared by a user, or one of the two has past rows. Rename the table", t.name)}
	case t.isForeign(s), !isPart && s.Owner != t.cfg.Owner:
		mayFollow = takesTable
	case !isPart:
		mayFollow = step.beginsLoad && !t.isOfOtherStream(step.state.Topic)
	default:
		mayFollow = step.revision == p.Revision+1
	}

	if !mayFollow {
		return replica.ErrConflict
	}
	return nil
}

func (t *sharedTable) isOfOtherStream(topic string) bool {
	s := t.stored.Load()
	_, stream := streamspec.CutServer(topic)
	return s.Owner == t.cfg.Owner && s.Topic != stream
}

// describe returns the table that is written in a state.
func (t *sharedTable) describe(s *state) (*rowbuffer.Encoder, error) {
	layout, _ := t.designer.ResolveLayout(s.Layout, s.Current())
	e := t.encoder
	if e != nil && e.Shape == s.Current() && e.IsStaged == s.IsStaging() && reflect.DeepEqual(e.Arrangement, layout) {
		return e, nil
	}

	described := &replica.Table{Name: t.name, Key: s.Current().Key(), IsStaged: s.IsStaging(), Arrangement: layout}
	e, err := rowbuffer.NewEncoder(t.real, described, s.Current())
	t.encoder, t.schemas = e, map[string]*connectapi.Schema{}
	return e, err
}

// current is like describe for the stored state, and for a caller that does not hold stepping.
func (t *sharedTable) current() (*replica.Table, error) {
	t.stepping.Lock()
	defer t.stepping.Unlock()

	s := t.stored.Load()
	if s.Current() == nil {
		return nil, replica.ErrConflict
	}
	e, err := t.describe(s)
	if err != nil {
		return nil, err
	}
	return e.Table, nil
}

// store runs a step of the real target after which the table has a state (I1).
func (t *sharedTable) store(ctx context.Context, next *state, step replica.Step, run stepFunc) error {
	e, err := t.describe(next)
	if err = cmp.Or(err, t.checkNumbers(next)); err != nil {
		return err
	}
	data, err := next.encode()
	if err != nil {
		return err
	}

	next.exists, next.revision = true, t.stored.Load().revision+1
	step.Table, step.State = e.Table, replica.State{Revision: next.revision, Data: data}
	describeLoads(&step, t.stored.Load(), next)
	err = run(ctx, &step)
	if t.isKnown = err == nil; t.isKnown {
		t.stored.Store(next)
	}
	return err
}

// redefine is like store for Alter and Swap.
func (t *sharedTable) redefine(ctx context.Context, next *state, run stepFunc) error {
	step, before := replica.Step{IsAwaited: true}, t.stored.Load().clone()
	if before.Staged = nil; before.Live != nil {
		e, err := t.describe(before)
		if err != nil {
			return err
		}
		step.From = e.Table
	}

	t.identity = ""
	t.isDefining.Store(true)
	defer t.isDefining.Store(false)
	return t.store(ctx, next, step, run)
}

// write stores a state with the rows of a step, which must have the table's columns. If the target finds that the table
// was rolled back or altered, it says so only once. So all parts are told here.
func (t *sharedTable) write(ctx context.Context, next *state, step partStep) error {
	run := func(ctx context.Context, s *replica.Step) error { return t.real.Write(ctx, s, step.batches) }
	if step.run == nil {
		step.run = run
	}
	if err := t.storeClock(ctx, next); err != nil {
		return err
	}
	err := t.store(ctx, next, replica.Step{IsAwaited: step.isAwaited}, step.run)
	if !errclass.Is(err, errclass.NeedsLoad) {
		return err
	}

	cause := fmt.Sprintf("%.500s", err)
	if next = t.stored.Load().clone(); next.IsStaging() {
		next.Damage = cause
	}
	next.needLoads(step.server, cause)
	for server, p := range next.Parts {
		if p.State.KeepsPastRows() {
			p.State.AddGap(cause)
			next.Parts[server] = p
		}
	}

	step.batches = nil
	return cmp.Or(t.store(ctx, next, replica.Step{}, run), err)
}

// storeClock precedes a write with a new stamp. A target without atomic writes may show its rows and then lose its state.
func (t *sharedTable) storeClock(ctx context.Context, next *state) error {
	if next.Clock == t.stored.Load().Clock || t.real.Traits().HasAtomicWrites {
		return nil
	}

	ahead := t.stored.Load().clone()
	ahead.Clock = next.Clock
	t.stored.Store(ahead)
	return t.write(ctx, ahead.clone(), partStep{})
}

// commit writes a step. The steps of other servers that have waited for the table go into the same commit, so that a lake
// does not get a snapshot for each server.
func (t *sharedTable) commit(ctx context.Context, own *partStep) error {
	t.mu.Lock()
	t.waiting = append(t.waiting, own)
	t.mu.Unlock()

	t.stepping.Lock()
	defer t.stepping.Unlock()
	if own.isDone {
		return own.err
	}

	t.mu.Lock()
	others := slices.DeleteFunc(t.waiting, func(step *partStep) bool { return step == own })
	t.waiting = nil
	t.mu.Unlock()

	err := t.commitTogether(ctx, append(others, own))

	// The error may be caused by any of the steps. Each is repeated alone, so that only the one at fault fails.
	if err != nil && len(others) > 0 && !errclass.Is(err, errclass.Away) {
		return t.commitTogether(ctx, []*partStep{own})
	}
	for _, step := range others {
		step.isDone, step.err = true, err
	}
	return err
}

func (t *sharedTable) commitTogether(ctx context.Context, steps []*partStep) error {
	for _, step := range steps {
		if err := t.prepare(ctx, step); err != nil {
			return err
		}
	}

	next, all := t.stored.Load().clone(), partStep{}
	for server, p := range next.Parts {
		// Nobody will end the load of a server that was removed from the pipeline. It is given up, or the target would wait for
		// its ranges for good.
		if p.State.Load != nil && !slices.Contains(t.cfg.Servers, server) {
			next.needLoad(server, "the server was removed during its load")
		}
	}
	if len(steps) == 1 {
		all.server, all.run = steps[0].server, steps[0].run
	}
	if slices.ContainsFunc(steps, func(step *partStep) bool { return len(step.batches) > 0 }) {
		next.tick()
	}
	for _, step := range steps {
		next.take(step)
		all.isAwaited = all.isAwaited || step.isAwaited

		// Another server has altered the table since these rows were made. The conflict makes the engine open the part again.
		if len(step.batches) > 0 && !holds(next.Current(), step.shape()) {
			return replica.ErrConflict
		}
		for _, b := range step.batches {
			converted, err := t.convert(next, step.server, b)
			if err != nil {
				return err
			}
			all.batches = append(all.batches, converted)
		}
	}

	// The state that completes a rebuild is only stored by the swap. If it were stored before and the swap failed, the step
	// would not be repeated.
	endsRebuild := next.IsStaging() && next.Damage == "" && len(next.unloaded()) == 0
	if !endsRebuild || len(all.batches) > 0 || all.run != nil {
		if err := t.write(ctx, next, all); err != nil {
			return err
		}
	}
	if endsRebuild {
		if err := t.finishRebuild(ctx, next.clone()); err != nil {
			return err
		}
	}
	return t.dropUnusedColumns(ctx)
}
