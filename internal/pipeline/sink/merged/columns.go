package merged

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// refusal records why the target has not taken a server's columns in place.
type refusal struct {
	shape *shapes.Shape
	cause error
}

func indexOf(d *tablestream.Definition, column string) int {
	return slices.IndexFunc(d.Columns, func(c tablestream.Column) bool { return c.Name == column })
}

func keyNames(d *tablestream.Definition) (names []string) {
	for _, i := range d.Key {
		names = append(names, d.Columns[i].Name)
	}
	return names
}

// join returns the columns of a table, which may be nil, together with those of a server. Each has room for both.
func (e *environment) join(present, added *tablestream.Definition) (*tablestream.Definition, error) {
	present = cmp.Or(present, added)
	joined := &tablestream.Definition{Columns: slices.Clone(present.Columns), Key: present.Key}
	if own, others := keyNames(added), keyNames(present); !slices.Equal(own, others) && e.cfg.Mode != replica.History {
		return nil, fmt.Errorf("it has the key %q on this server, and %q in the merged table", own, others)
	}

	for _, c := range added.Columns {
		at := indexOf(joined, c.Name)
		if at < 0 {
			joined.Columns = append(joined.Columns, c)
			continue
		}

		known := &joined.Columns[at].Schema
		common, exists := e.commonType(*known, c.Schema)
		if !exists {
			return nil, fmt.Errorf("its column %s has the type %s on this server, and %s in the merged table",
				c.Name, e.describeType(c.Schema), e.describeType(*known))
		}
		*known = common
	}
	return joined, nil
}

// commonType returns the type for a column that has one, and gets the values of another. It reports whether there is one.
func (e *environment) commonType(known, added tablestream.Schema) (_ tablestream.Schema, exists bool) {
	switch isWider := fits(added, known); {
	case fits(known, added):
		return known, !isWider || e.describeType(known) == e.describeType(added)
	case isWider:
		return added, true
	}
	return commonNumber(known, added)
}

// describeType names a type, and what the target makes of it.
func (e *environment) describeType(s tablestream.Schema) string {
	t := table.TypeOf(s.Schema)
	native, _ := e.real.ColumnType(replica.Column{Type: t})
	return fmt.Sprintf("%s (%s)", t, cmp.Or(conversionIn(s.Schema).To, native))
}

// holds reports whether a table, which may be nil, has columns for all values of a part.
func holds(whole, of *shapes.Shape) bool {
	if whole == nil || of.HasOriginals() && !whole.HasOriginals() {
		return false
	}

	d := whole.Definition()
	return !slices.ContainsFunc(definitionOf(of).Columns, func(c tablestream.Column) bool {
		at := indexOf(d, c.Name)
		return at < 0 || !fits(d.Columns[at].Schema, c.Schema)
	})
}

func isAltered(from, to *shapes.Shape) bool {
	return len((&replica.Step{From: from.Table(), Table: to.Table()}).Alterations()) > 0
}

// noteLatest notes the columns that a server has now.
func (t *sharedTable) noteLatest(server string, d *tablestream.Definition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latest[server] = d
}

func (t *sharedTable) noteRefusal(server string, r refusal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refusals[server] = r
}

// shapeInPlace returns the shape with which a table also holds the rows of a server, or why it can't get that in place.
func (t *sharedTable) shapeInPlace(s *state, d *tablestream.Definition) (*shapes.Shape, error) {
	joined, err := t.join(s.Current().Definition(), d)
	if err != nil {
		return nil, err
	}

	switch e := t.designer.Evolve(s.Current(), joined); {
	case s.Damage != "" || e.WhyLoad != "":
		return nil, errors.New(cmp.Or(s.Damage, e.WhyLoad))
	case s.IsStaging() && isAltered(s.Staged, e.Next):
		return nil, errors.New("it has got other columns during a rebuild")
	default:
		return e.Next, nil
	}
}

// awaitsFit is the suffix of the cause that is stored when a part waits for a change on some server. It is the only sign of
// that in a stored state, so it must not be reworded.
const awaitsFit = "It goes on when all servers have columns that fit together"

// shapeForRebuild returns the shape for the latest columns of all servers. Its error is the obstacle of the server that
// needs the rebuild for some cause.
func (t *sharedTable) shapeForRebuild(s *state, server string, cause error) (*shapes.Shape, error) {
	t.mu.Lock()
	latest := maps.Clone(t.latest)
	t.mu.Unlock()

	joined, _ := t.join(nil, latest[server]) // a single definition has no other to conflict with
	for _, other := range s.servers() {
		p := s.Parts[other]
		if other == server {
			continue
		}
		if err := t.checkLoadable(s, other); err != nil {
			return nil, fmt.Errorf("%w. That needs a rebuild, but %w", cause, err)
		}

		var err error
		loaded, _ := p.State.Loaded()
		if joined, err = t.join(joined, cmp.Or(latest[other], definitionOf(loaded))); err != nil {
			return nil, fmt.Errorf("%.800w. %s", cause, awaitsFit)
		}
	}

	if t.real.Traits().StagesInPlace && !s.KeepsPastRows() {
		return nil, fmt.Errorf("%w. %s", cause, t.adviseRename())
	}

	// A table with past rows is never replaced. It can only get a new column in the place of one with another type.
	e := t.designer.Evolve(s.Live, joined)
	if s.KeepsPastRows() && (e.WhyLoad == "" || !slices.Equal(s.Live.KeyIDs(s.Live.Key()), e.Next.KeyIDs(e.Next.Key()))) {
		return nil, fmt.Errorf("%w. %s", cause, t.adviseRename())
	}
	return e.Next, nil
}

// checkLoadable returns an error if the table has the only copy of a server's rows.
func (t *sharedTable) checkLoadable(s *state, server string) error {
	switch {
	case !slices.Contains(t.cfg.Servers, server):
		return fmt.Errorf("the table has the rows of the removed server %s. %s", server, t.adviseRename())
	case s.Parts[server].State.IsDropped:
		return fmt.Errorf("the table has the rows of server %s, which has dropped it. %s", server, t.adviseRename())
	}
	return nil
}

func (t *sharedTable) adviseRename() string {
	return fmt.Sprintf("Rename table %s in the target to keep its rows, and a new one is loaded", t.name)
}

// obstacleOf returns why a load of a server with its latest definition would be refused, or nil. It calls no target.
func (t *sharedTable) obstacleOf(s *state, server string, d *tablestream.Definition) error {
	t.mu.Lock()
	refused, latest := t.refusals[server], t.latest[server]
	t.mu.Unlock()

	_, err := t.shapeInPlace(s, latest)
	if refused.shape != nil && refused.shape.HasColumnsOf(d) {
		err = refused.cause
	}
	if err != nil {
		_, err = t.shapeForRebuild(s, server, err)
	}
	return err
}

// admit makes the table hold the columns that a part has after a step, and stores the step.
func (t *sharedTable) admit(ctx context.Context, step *partStep) error {
	t.stepping.Lock()
	defer t.stepping.Unlock()
	if err := t.prepare(ctx, step); err != nil {
		return err
	}

	s, own := t.stored.Load(), step.shape()
	t.noteLatest(step.server, definitionOf(own))
	t.noteRefusal(step.server, refusal{})
	t.amended.Delete(step.server)
	if !s.exists || t.isForeign(s) {
		return t.create(ctx, step, s.exists)
	}

	next, cause := t.shapeInPlace(s, definitionOf(own))
	if cause == nil && own.HasOriginals() && s.IsStaging() && !s.Staged.HasOriginals() {
		cause = errors.New("it needs the column _originals during a rebuild")
	}
	if cause == nil {
		if cause = t.admitInPlace(ctx, step, next); cause == nil {
			return t.commitTogether(ctx, []*partStep{step})
		} else if !errclass.Is(cause, errclass.NeedsLoad) {
			return cause
		}
		cause = errors.New(cause.Error())
		t.noteRefusal(step.server, refusal{own, cause})
	}

	switch next, err := t.shapeForRebuild(t.stored.Load(), step.server, cause); {
	case step.beginsLoad && step.state.LoadScope() != nil:
		// The load has only a scope, but a rebuild needs all rows of the part. So the part is made to ask for a whole load.
		edited := t.stored.Load().clone()
		edited.needLoad(step.server, cause.Error())
		return cmp.Or(t.write(ctx, edited, partStep{}), replica.ErrConflict)
	case t.cfg.Mode == replica.Mirror && !step.beginsLoad:
		return fmt.Errorf("%w: %w", replica.ErrNeedsLoad, cause)
	case err != nil && step.beginsLoad:
		// After a rejection the engine skips this load, and reaches later definitions, which may fit. If the part paused here,
		// it would never see them.
		return table.Reject(err)
	case err != nil:
		return &replica.BlockedError{Err: err}
	default:
		return t.rebuild(ctx, step, t.adapted(own, next))
	}
}

// adapted gives the next shape of the table what the engine has given to a part besides its source's columns. That is the column
// _originals, and compact columns if the table has become too wide.
func (t *sharedTable) adapted(own, next *shapes.Shape) *shapes.Shape {
	needsOriginals := own.HasOriginals()
	for _, p := range t.stored.Load().Parts {
		needsOriginals = needsOriginals || p.State.Live.HasOriginals() || p.State.Staged.HasOriginals()
	}
	if needsOriginals && !next.IsFull {
		next = t.designer.WithOriginals(next)
	}

	if own.IsCompact && !next.IsCompact {
		return t.designer.Compact(next)
	}
	return next
}

// create creates the table for its first part, or a staging table that will replace a foreign one.
func (t *sharedTable) create(ctx context.Context, step *partStep, replaces bool) error {
	next, own := &state{Parts: map[string]part{}}, step.shape()
	next.take(step)
	t.identity = ""
	t.forgetRefusals()

	shape := t.adapted(own, t.designer.Evolve(nil, t.widenForOthers(definitionOf(own))).Next)
	if replaces {
		next.Staged = shape
		return t.store(ctx, next, t.sizedFor(step), t.real.Stage)
	}
	next.Live = shape
	return t.store(ctx, next, t.sizedFor(step), t.real.Create)
}

// sizedFor returns the step that makes a table for the load of a part. It takes the other servers to be as large as that one.
func (t *sharedTable) sizedFor(step *partStep) replica.Step {
	return replica.Step{ExpectedBytes: step.bytes * int64(len(t.cfg.Servers))}
}

// widenForOthers returns the columns of a server with types that also hold the known values of the other servers.
func (t *sharedTable) widenForOthers(d *tablestream.Definition) *tablestream.Definition {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, server := range slices.Sorted(maps.Keys(t.latest)) {
		if joined, err := t.join(d, t.latest[server]); err == nil {
			d.Columns = joined.Columns[:len(d.Columns)]
		}
	}
	return d
}

func (t *sharedTable) forgetRefusals() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.refusals)
}

// admitInPlace alters the table to a shape from shapeInPlace. It returns [replica.ErrNeedsLoad] if that needs a rebuild.
func (t *sharedTable) admitInPlace(ctx context.Context, step *partStep, shape *shapes.Shape) error {
	s := t.stored.Load()
	if step.beginsLoad && s.Parts[step.server].HasRows && (s.IsStaging() || !t.canSweep()) {
		return fmt.Errorf("%w: it has rows of an earlier load", replica.ErrNeedsLoad)
	}
	if step.beginsLoad && !s.IsStaging() {
		if err := t.checkColumns(ctx, s); errors.Is(err, tablescan.ErrAltered) {
			return fmt.Errorf("%w: %w", replica.ErrNeedsLoad, err)
		}
	}

	switch next := s.clone(); {
	case holds(s.Current(), step.shape()) && s.Current().HasSyncedAt() == shape.HasSyncedAt():
		return nil
	case s.IsStaging():
		next.Staged = shape
		return t.write(ctx, next, partStep{})
	default:
		return t.alter(ctx, next, t.adapted(step.shape(), shape))
	}
}

// checkColumns returns an error unless the table is known to have the columns of a state.
func (t *sharedTable) checkColumns(ctx context.Context, s *state) error {
	e, err := t.describe(s)
	if err != nil || t.real.Scanner == nil {
		return cmp.Or(err, errors.ErrUnsupported)
	}
	return t.real.Scanner.CheckColumns(ctx, e.Table, e.Columns)
}

// alter stores a state, and gives the table another shape. The engine would load a table again whose alteration was
// interrupted. That would take all servers, so the alteration is noted first, and can then be finished.
func (t *sharedTable) alter(ctx context.Context, next *state, shape *shapes.Shape) error {
	if !isAltered(next.Live, shape) {
		next.Live = shape
		return t.write(ctx, next, partStep{})
	}

	next.Altering = shape
	if err := t.write(ctx, next, partStep{}); err != nil {
		return err
	}
	return t.finishAlter(ctx)
}

// finishAlter carries out the alteration in the stored state, or gives it up if the target refuses it.
func (t *sharedTable) finishAlter(ctx context.Context) error {
	before, after := t.stored.Load().clone(), t.stored.Load().clone()
	after.Live, after.Altering, before.Altering = before.Altering, nil, nil

	// The writers of a load that is under way still have the former columns, so that load begins again (I5).
	for _, server := range after.copying() {
		after.needLoad(server, "the merged table was altered during its load")
	}

	err := t.redefine(ctx, after, t.real.Alter)
	if err == nil || errclass.Is(err, errclass.Away|errclass.Conflict) {
		return err
	}

	// An earlier attempt may have altered the table without storing the state, and the target may refuse to repeat that. So the
	// table's columns decide whether the alteration is done.
	onlyDrops := len(after.Live.Columns) < len(before.Live.Columns)
	mayBeDone := !t.real.Traits().HasAtomicDDL && (!errclass.Is(err, errclass.NeedsLoad) || onlyDrops)
	if mayBeDone && t.checkColumns(ctx, after) == nil {
		if !onlyDrops || errors.Is(t.checkColumns(ctx, before), tablescan.ErrAltered) {
			return t.write(ctx, after, partStep{})
		}
	}
	return cmp.Or(t.write(ctx, before, partStep{}), err)
}

// dropUnusedColumns drops the columns that no part has any more (I2). They have only nulls, so they may stay if the
// target refuses that.
func (t *sharedTable) dropUnusedColumns(ctx context.Context) error {
	s := t.stored.Load()
	used := t.withoutUnusedColumns(s)
	if used == nil {
		return nil
	}

	t.unprunable.Store(s.Live)
	if err := t.alter(ctx, s.clone(), t.designer.Evolve(s.Live, used).Next); errclass.Is(err, errclass.Away) {
		return err
	}
	return nil
}

// withoutUnusedColumns returns the columns that some part has. It returns nil if no column can be dropped now.
func (t *sharedTable) withoutUnusedColumns(s *state) *tablestream.Definition {
	if s.IsStaging() || s.KeepsPastRows() || t.cfg.SchemaChanges == replica.KeepColumns || s.Live == t.unprunable.Load() {
		return nil
	}

	// Dropping a column would make the loads that are under way begin again, so it waits for their end.
	if len(s.copying()) > 0 {
		return nil
	}

	isUsed := map[string]bool{}
	for _, p := range s.Parts {
		for _, shape := range p.shapes() {
			for _, c := range (*shape).SourceColumns() {
				isUsed[c.Source] = true
			}
		}
	}

	all, used := s.Live.Definition(), s.Live.Definition()
	used.Columns = slices.DeleteFunc(used.Columns, func(c tablestream.Column) bool { return !isUsed[c.Name] })
	if used.Key = nil; len(used.Columns) == len(all.Columns) {
		return nil
	}
	for _, name := range keyNames(all) {
		used.Key = append(used.Key, indexOf(used, name))
	}
	return used
}

// rebuild has all servers loaded again, into a staging table with a shape. A table with past rows gets the shape itself.
func (t *sharedTable) rebuild(ctx context.Context, step *partStep, shape *shapes.Shape) error {
	next := t.stored.Load().clone()
	next.needLoads("", "the merged table is rebuilt for a change on server "+step.server)
	t.forgetRefusals()

	// The conflict makes the engine open the part again and repeat its step, which then fits the altered table.
	if next.KeepsPastRows() {
		return cmp.Or(t.alter(ctx, next, shape), replica.ErrConflict)
	}

	for server, p := range next.Parts {
		p.HasRows, p.HasOlderRows = false, false
		next.Parts[server] = p
	}

	// Stage discards the rows of the present staging table, even if it is interrupted. So that loss is stored first.
	if next.IsStaging() {
		if err := t.guardStaging(ctx, step.server); err != nil {
			return err
		}
	}

	next.take(step)
	next.Staged, next.Damage = shape, ""
	return t.store(ctx, next, t.sizedFor(step), t.real.Stage)
}

// guardStaging makes sure that a rebuild begins again if the next step is interrupted.
func (t *sharedTable) guardStaging(ctx context.Context, server string) error {
	if t.real.Traits().HasAtomicDDL {
		return nil
	}
	return t.abandonStaging(ctx, server, "a rebuild of the merged table was interrupted")
}

// abandonStaging makes the next load begin another rebuild, and makes all parts ask for one.
func (t *sharedTable) abandonStaging(ctx context.Context, server, cause string) error {
	next := t.stored.Load().clone()
	next.Damage = cause
	next.needLoads(server, cause)
	return t.write(ctx, next, partStep{})
}

// finishRebuild swaps the staging table in, and stores a state in which all parts are loaded (I3).
func (t *sharedTable) finishRebuild(ctx context.Context, next *state) error {
	if err := t.keepConstraints(ctx, next); err != nil {
		return err
	}
	if err := t.guardStaging(ctx, ""); err != nil {
		return err
	}

	next.Live, next.Staged = next.Staged, nil
	err := t.redefine(ctx, next, t.real.Swap)
	switch {
	case errclass.Is(err, errclass.NeedsLoad):
		return cmp.Or(t.abandonStaging(ctx, "", fmt.Sprintf("%.500s", err)), replica.ErrConflict)
	case errclass.Is(err, errclass.Rejected):
		// Another load would end at the same rows, so the table pauses instead.
		return errclass.Reclassify(errclass.Blocked, &replica.BlockedError{Err: err})
	}
	return err
}
