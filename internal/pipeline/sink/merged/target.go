package merged

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Target is a [replica.Target] whose tables are the parts of another target's tables.
// [Target.NameOf] names them.
type Target struct {
	environment

	mu     sync.Mutex
	tables map[replica.Name]*sharedTable
}

// environment is what all tables share. It does not change.
type environment struct {
	cfg      replica.Config
	real     *abilities.Target
	designer *shapes.Designer // of the tables
	ofParts  *shapes.Designer
}

// New returns a target that closes the real one with itself.
func New(cfg replica.Config, target *abilities.Target) *Target {
	carrying := *target
	carrying.Converter = carriedConversions{}

	e := environment{cfg: cfg, real: target, ofParts: shapes.NewDesigner(cfg, target, target.Traits())}
	if e.designer = shapes.NewDesigner(cfg, &carrying, target.Traits()); e.canSweep() {
		e.designer = e.designer.WithGenerations()
	}
	return &Target{environment: e, tables: map[replica.Name]*sharedTable{}}
}

// NameOf returns the name of the part that a topic has in a table. If g is nil, it returns the name of the table.
func (g *Target) NameOf(name replica.Name, topic string) replica.Name {
	if g == nil {
		return name
	}
	server, _ := streamspec.CutServer(topic)
	name.Table = streamspec.PartName(name.Table, server)
	return name
}

// tableOf returns the table and the server of a part.
func (g *Target) tableOf(name replica.Name) (_ *sharedTable, server string) {
	g.mu.Lock()
	defer g.mu.Unlock()

	name.Table, server = streamspec.CutPartName(name.Table)
	if g.tables[name] == nil {
		g.tables[name] = &sharedTable{
			environment: &g.environment,
			name:        name,
			latest:      map[string]*tablestream.Definition{},
			refusals:    map[string]refusal{},
		}
		g.tables[name].stored.Store(&state{})
	}
	return g.tables[name], server
}

func (g *Target) stepOf(s *replica.Step) (*sharedTable, *partStep, error) {
	t, server := g.tableOf(s.Table.Name)
	decoded, err := tablestate.Decode(s.State.Data)
	step := &partStep{server: server, revision: s.State.Revision, state: decoded}
	step.isAwaited, step.bytes = s.IsAwaited, s.ExpectedBytes
	return t, step, err
}

// Traits returns those of the real target, except that each step on a part can be repeated, and that none fills a column.
func (g *Target) Traits() replica.Traits {
	traits := g.real.Traits()
	traits.HasAtomicDDL, traits.FillsColumns, traits.Stamping = true, false, replica.StampsMarkedRows
	traits.ErasesColumns = false
	traits.HasScopes = traits.HasScopes && g.canSweep()
	return traits
}

// Inspect returns the state of a part. The parts of another owner's table all count as existing, and as that owner's.
func (g *Target) Inspect(ctx context.Context, name replica.Name) (exists bool, found replica.State, err error) {
	t, server := g.tableOf(name)
	if !t.isDefining.Load() {
		t.stepping.Lock()
		defer t.stepping.Unlock()
		if err := t.read(ctx); err != nil {
			return false, found, err
		}
	}

	s := t.stored.Load()
	p, isPart := s.Parts[server]
	switch isOurs := s.Owner == g.cfg.Owner; {
	case s.revision == 0:
		return s.exists, found, nil
	case !isPart && (isOurs || !s.exists):
		return false, found, nil
	case !isPart || t.isForeign(s):
		p = part{Revision: 1, State: tablestate.State{Mode: s.Mode}}
		fallthrough
	case !isOurs:
		p.State.Ownership = s.Ownership
	}

	found.Revision = p.Revision
	found.Data, err = tablestate.Encode(p.State)
	return s.exists, found, err
}

// Create adds a part to its table.
func (g *Target) Create(ctx context.Context, s *replica.Step) error { return g.Stage(ctx, s) }

// Stage begins a load of a part.
func (g *Target) Stage(ctx context.Context, s *replica.Step) error {
	t, step, err := g.stepOf(s)
	if err != nil {
		return err
	}
	step.beginsLoad = true
	return t.admit(ctx, step)
}

// Alter changes the columns of a part.
func (g *Target) Alter(ctx context.Context, s *replica.Step) error {
	t, step, err := g.stepOf(s)
	if err != nil {
		return err
	}
	return t.admit(ctx, step)
}

// errDefining makes a part wait in its topic, where it holds up no other table.
var errDefining = errclass.Reclassify(errclass.Waiting, errors.New("it waits while the merged table is altered or rewritten"))

// Write writes rows of a part.
func (g *Target) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	t, step, err := g.stepOf(s)
	getsRows := len(batches) > 0 || step.state.TakesRanges() && step.state.Staged == nil
	switch step.batches = batches; {
	case err != nil:
		return err
	case t.isDefining.Load():
		return errDefining
	case getsRows && !holds(t.stored.Load().Current(), step.state.Current()):
		// The table can't hold the part's columns. The engine calls Alter only if a native type changes, so other changes first
		// show here.
		return t.admit(ctx, step)
	}
	return t.commit(ctx, step)
}

// Swap ends a load of a part. After one in blocks, it removes the rows that the load has not replaced.
func (g *Target) Swap(ctx context.Context, s *replica.Step) error {
	_, step, err := g.stepOf(s)
	if err != nil {
		return err
	}
	return g.Sweep(ctx, s, step.state.Generation)
}

// Sweep removes the rows of a part that have another generation, or marks them as deleted.
func (g *Target) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	t, step, err := g.stepOf(s)
	if err == nil && (g.cfg.Mode != replica.Mirror || t.stored.Load().Parts[step.server].HasOlderRows) {
		err = t.sweep(ctx, step, olderRows{server: step.server, generation: generation, part: s.Table, scope: s.Scope})
	}
	if err != nil {
		return err
	}
	step.hasSwept = true
	return t.commit(ctx, step)
}

// Truncate asks for a load, as a source does when a table of a merged table is truncated.
func (*Target) Truncate(context.Context, *replica.Step) error { return replica.ErrNeedsLoad }

// Rename refuses to archive the past rows of a part, since those of other servers are in the same table.
func (g *Target) Rename(_ context.Context, s *replica.Step) error {
	t, _ := g.tableOf(s.From.Name)
	return &replica.BlockedError{Err: errors.New("new rows do not fit beside its past rows. " + t.adviseRename())}
}

// Find finds rows of a part. No other part has their hashes, since those include the shard.
func (g *Target) Find(ctx context.Context, of *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	t, server := g.tableOf(of.Name)
	if t.isDefining.Load() {
		return nil, errDefining
	}
	whole, err := t.current()
	if err != nil {
		return nil, err
	}

	// A rebuild has given the table a key, so it no longer has hashes. The conflict makes the engine open the part again.
	if whole.ColumnWith(replica.RoleHash) == nil {
		return nil, replica.ErrConflict
	}

	t.stepping.Lock()
	defer t.stepping.Unlock()

	found, err := g.real.Find(ctx, whole, wanted)
	p := t.stored.Load().Parts[server]
	for _, ids := range found {
		for i := range ids {
			ids[i] = p.ownNumber(ids[i])
		}
	}
	return found, err
}

// IndexHashes builds the index of the shared table. That only lacks it if it was adopted from a pipeline with one server.
func (g *Target) IndexHashes(ctx context.Context, of *replica.Table) error {
	t, _ := g.tableOf(of.Name)
	if t.isDefining.Load() {
		return errDefining
	}
	whole, err := t.current()
	if err != nil || whole.ColumnWith(replica.RoleHash) == nil {
		return err
	}

	t.stepping.Lock()
	defer t.stepping.Unlock()
	return g.real.HashIndexer.IndexHashes(ctx, whole)
}

// IsTaken reports whether an inspected table has the parts of another table than that of a topic.
func (g *Target) IsTaken(name replica.Name, topic string) bool {
	t, _ := g.tableOf(name)
	return t.isOfOtherStream(topic)
}

// AwaitsAlteration reports whether the next write of an inspected part would also alter its table. That is so if a task has
// ended during an alteration, or before it has dropped the columns that no server has any more. A refusal to drop them
// is not stored, so each task tries once. g may be nil.
func (g *Target) AwaitsAlteration(name replica.Name) bool {
	if g == nil {
		return false
	}
	t, _ := g.tableOf(name)
	s := t.stored.Load()
	if !s.exists || t.isForeign(s) || t.isDefining.Load() {
		return false
	}
	return s.Altering != nil || t.withoutUnusedColumns(s) != nil
}

// Plan returns a [replica.BlockedError] if a part does not fit those for which Plan was called before.
func (g *Target) Plan(name replica.Name, d *tablestream.Definition) error {
	t, _ := g.tableOf(name)
	joined, err := g.join(t.planned, definitionOf(g.ofParts.Evolve(nil, d).Next))
	if err != nil {
		return &replica.BlockedError{Err: err}
	}
	t.planned = joined
	return nil
}

// Amend adds to the status of a part what the other parts mean for it. d is the part's latest definition.
//
// A mirror whose columns do not fit shows as paused, so that it gets no load. It still reads its topic, and so notices if
// its server takes the change back.
func (g *Target) Amend(name replica.Name, d *tablestream.Definition, status *connectapi.TableStatus) {
	t, server := g.tableOf(name)
	s := t.stored.Load()
	if d == nil {
		return
	}
	if last, _ := t.amended.Swap(server, d); last != d {
		t.noteLatest(server, definitionOf(g.ofParts.Evolve(nil, d).Next))
	}
	if !s.exists || t.isForeign(s) {
		return
	}

	if own := s.Parts[server].State; own.NeedsLoad && status.State == connectapi.TableStreaming {
		status.State, status.NeedsLoad, status.Cause = connectapi.TableResyncing, true, own.Cause
	}

	var obstacle error
	switch {
	case status.NeedsLoad:
		obstacle = t.obstacleOf(s, server, d)

		// The part's last load was refused, since another server did not have the same columns yet. That cause is outdated
		// unless there is an obstacle now.
		if strings.HasSuffix(status.Cause, awaitsFit) {
			status.State, status.Cause = connectapi.TableResyncing, "the servers have columns that fit together again"
		}
	case s.IsStaging() && status.State == connectapi.TableStreaming && g.cfg.Copy != copies.Loads:
		cause := "the rebuild of the merged table waits for " + cmp.Or(strings.Join(s.unloaded(), ", "), "its swap")
		status.State, status.Loads = connectapi.TableResyncing, load.EncodeProgress(load.Progress{Cause: cause})
		for _, other := range s.unloaded() {
			obstacle = cmp.Or(obstacle, t.checkLoadable(s, other))
		}
	}

	if obstacle != nil {
		status.State, status.NeedsLoad, status.Cause = connectapi.TablePaused, false, obstacle.Error()
	}
}
