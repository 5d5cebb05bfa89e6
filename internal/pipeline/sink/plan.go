package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/sink/erasure"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// A plan says what a task would do with a table. It makes the decisions with the task's own functions, and stops before the
// first step. So it does not know of the obstacles that only a step meets, such as a row that a prepared table refuses.

// planner makes plans.
type planner struct {
	*setup
	catalog *catalog
}

// plan answers [plans.OfSource].
func (pl *planner) plan(ctx context.Context, r *plans.PlanRequest) (map[string]plans.PlannedReplica, error) {
	if r == nil {
		return nil, errors.New("the request has no tables to plan")
	}

	var names []replica.Name
	for _, stream := range r.Streams {
		if stream.Definition != nil && !pl.catalog.ignores(stream.Definition.Name) {
			names = append(names, stream.Definition.Name)
		}
	}
	pl.catalog.prefetch(ctx, names)
	pl.catalog.isPlanning = true
	defer pl.catalog.forgetPrefetched()

	replicas := map[string]plans.PlannedReplica{}
	for _, stream := range r.Streams {
		if stream.Definition == nil || pl.catalog.ignores(stream.Definition.Name) {
			continue
		}
		if err := stream.Definition.Seal(); err != nil {
			return nil, err
		}

		pl.designer.NoteLineages(stream.Definition.Name, stream.Structure)
		planned, err := pl.planTable(ctx, stream, r.Databases)
		if err == nil && pl.catalog.isCopy() {
			err = pl.planExisting(ctx, &planned, stream, r.Databases)
		}
		err = cmp.Or(err, pl.designer.CheckCasts(stream.Definition))
		if errclass.Is(err, errclass.Blocked) {
			planned.Action, planned.Cause = plans.ActionPause, err.Error()
		} else if err != nil {
			return nil, fmt.Errorf("%w: table %s: %w", plans.ErrNoPlan, stream.Definition.Name, err)
		}
		if err := pl.planStructure(ctx, &planned, stream); err != nil {
			return nil, fmt.Errorf("%w: table %s: %w", plans.ErrNoPlan, stream.Definition.Name, err)
		}
		pl.checkDefinition(ctx, &planned, stream)
		replicas[stream.Topic] = planned
	}
	return replicas, nil
}

// planTable returns a *BlockedError if the table would pause, together with as much of its plan as is known.
func (pl *planner) planTable(
	ctx context.Context, stream plans.PlannedStream, sources []string,
) (p plans.PlannedReplica, err error) {
	if stream.Definition, err = pl.designer.Customize(stream.Definition); err != nil {
		return p, err
	}

	d := stream.Definition
	t, err := pl.catalog.find(ctx, stream.Topic, d)
	if err != nil {
		p.Table, p.Columns = pl.designer.TableNames(d.Name)[0].String(), pl.describeColumns(pl.designer.Evolve(nil, d).Next, stream.Domain)
		return p, err
	}
	p.Table = t.name.String()
	if err := pl.checkIsNotIn(ctx, t, sources); err != nil {
		return p, err
	}

	if pl.shared != nil {
		if err := pl.shared.Plan(t.name, d); err != nil {
			return p, err
		}
	}

	former, err := pl.findFormer(ctx, t, d)
	switch {
	case err != nil:
		return p, err
	case former != nil:
		if err = pl.planChange(former, &p, stream); p.Action == plans.ActionKeep {
			p.Action, p.Cause = plans.ActionAlter, "table "+former.name.String()+" is renamed"
		}
		return p, err
	case t.mayAttach():
		err = pl.planAttachment(ctx, t, &p, stream)
		return p, err
	case t.isOurs(stream.Topic):
		if err = pl.planChange(t, &p, stream); err == nil && p.Action == plans.ActionResync {
			err = pl.planComparison(ctx, t, &p, stream)
		}
		if err != nil {
			return p, err
		}
		err = pl.planPast(ctx, t, &p, d)
		return p, err
	}

	shape := t.firstShape(d)
	p.Action, p.Columns = plans.ActionCreate, pl.describeColumns(shape, stream.Domain)
	pl.planLayout(&p, tablestate.State{}, d.Name, shape)
	if !t.exists {
		return p, nil
	}

	p.Action, p.Cause = plans.ActionAdopt, "the rows of the existing table are replaced"
	if former := t.state; !former.KeepsPastRows() {
		t.begin(stream.Topic, d.Name)
		if err := t.adoptCurrentRows(ctx, &former, d); err != nil {
			return p, err
		}
		if err = pl.planPrepared(ctx, t, &p, d); err == nil {
			err = pl.planComparison(ctx, t, &p, stream)
		}
		return p, err
	}

	p.Cause = "the past rows of the existing table are kept"
	if reason := pl.catalog.whyNotContinued(t.state, d); reason != "" {
		p.Cause = "the existing table is archived, because it " + reason
	}
	return p, nil
}

// planPrepared returns a *BlockedError if a table that is adopted is a prepared one, and does not fit. Otherwise it adds the
// columns that a load would empty.
func (pl *planner) planPrepared(ctx context.Context, t *storedTable, p *plans.PlannedReplica, d *tablestream.Definition) error {
	checker := t.target.PreparedChecker
	if checker == nil || !t.state.IsPrepared {
		return nil
	}
	encoder, err := t.newEncoder(t.name, t.firstShape(d), false)
	if err != nil {
		return err
	}

	emptied, err := checker.CheckPrepared(ctx, encoder.Table)
	if errclass.Is(err, errclass.Rejected) {
		text, remedy := describeMisfit(err)
		return &replica.BlockedError{Err: fmt.Errorf("%s: %w. %s", text, err, remedy)}
	}
	if len(emptied) > 0 {
		p.Cause = fmt.Sprintf("the columns that the pipeline does not write (%.500s) become null, and %s", strings.Join(emptied, ", "), p.Cause)
	}
	return err
}

// planPast adds what becomes of the clear values that the past rows of a table have of newly hidden columns. It does not look at
// archives.
func (pl *planner) planPast(ctx context.Context, t *storedTable, p *plans.PlannedReplica, d *tablestream.Definition) error {
	s := &t.state
	if s.Mode == replica.Mirror || s.Live == nil || t.cfg.PastValues == streamspec.KeepPastValues {
		return nil
	}

	past := pastTable{t, d, s.Past == nil && s.Live.Epoch == d.Epoch}
	hidden := s.Past.Within(s.Live, d.Hidden).Unsettled(d.Hidden)
	var erased []string
	err := past.eachClearColumn(ctx, hidden, func(h tablestream.HiddenColumn, c erasure.ClearColumn) error {
		erased = append(erased, s.Live.Columns[c.Index].Name)
		return past.checkMayErase(h, c)
	})
	if err != nil || len(erased) == 0 {
		return err
	}

	effect := "past values of " + strings.Join(erased, ", ") + " are erased"
	if p.Action == plans.ActionKeep {
		p.Action, p.Cause = plans.ActionAlter, "the "+effect
	} else {
		p.Cause += ". The " + effect
	}
	return nil
}

// planComparison notes whether the sink would accept a comparison in the place of a table's load.
func (pl *planner) planComparison(ctx context.Context, t *storedTable, p *plans.PlannedReplica, stream plans.PlannedStream) error {
	if !t.state.IsSound() {
		return nil
	}

	why, err := t.checkComparability(ctx, stream.Definition, stream.Hidden)
	p.IsCompared, p.WhyLoaded = why == "" && err == nil, why
	return err
}

// findFormer returns the table that [schemaChanger.takeOver] would rename, or nil.
func (pl *planner) findFormer(ctx context.Context, t *storedTable, d *tablestream.Definition) (*storedTable, error) {
	if t.exists || d.FormerTopic == "" {
		return nil, nil
	}

	for _, name := range pl.designer.TableNames(d.FormerName) {
		if former, err := pl.catalog.inspect(ctx, name); err != nil || former.isOurs(d.FormerTopic) {
			return former, err
		}
	}
	return nil, nil
}

// planChange fills in the plan of a table that is ours.
func (pl *planner) planChange(t *storedTable, p *plans.PlannedReplica, stream plans.PlannedStream) error {
	d, s := stream.Definition, &t.state
	if t.isTakenBackBy(d) && stream.LoadReason == "" {
		s.CancelRebuild()
	}

	live := s.Live

	// A resync is under way, after which the table has the shape of its staging table.
	if s.Staged != nil {
		live = s.Staged
	}
	live = cmp.Or(t.shapeForErasure(d, stream.BaseEpoch), live)

	e := pl.designer.Evolve(live, live.WithoutNewMarks(d))
	pl.designer.FillFor(&e, d, t.state.IsPrepared)
	planned := pl.designer.PlanAlter(live, &e)
	p.Columns = pl.describeColumns(e.Next, stream.Domain)
	hasOtherLayout := pl.planLayout(p, *s, d.Name, e.Next)
	if err := errors.Join(t.checkMode(), t.awaitApproval(d)); err != nil {
		return err
	}

	switch {
	case live != nil && e.WhyLoad != "":
		p.Action, p.Cause = plans.ActionResync, e.WhyLoad
	case s.IsDropped:
		p.Action, p.Cause = plans.ActionResync, "the table is copied again after it was dropped or left out"
	case stream.LoadReason != "":
		p.Action, p.Cause = plans.ActionResync, stream.LoadReason
	case s.HasLoad():
		p.Action, p.Cause = plans.ActionKeep, "its load goes on"
	case s.NeedsLoad || s.NeedsScope() || live == nil:
		p.Action, p.Cause = plans.ActionResync, s.Cause
	case planned.WhyRebuilt != "":
		p.Action, p.Cause = plans.ActionResync, planned.WhyRebuilt+". It is filled from the present one"
	case planned.InPlace != "":
		p.Action, p.Cause = plans.ActionAlter, planned.InPlace
	case pl.rebuildsShared(live, e.Next):
		p.Action, p.Cause = plans.ActionResync, "the merged table is rebuilt"
	case len((&replica.Step{From: live.Table(), Table: e.Next.Table()}).Alterations()) > 0:
		p.Action, p.Cause = plans.ActionAlter, "the table gets other columns"
	case hasOtherLayout:
		p.Action, p.Cause = plans.ActionAlter, "the table gets another layout, for which the target rewrites its own rows"
	default:
		p.Action = plans.ActionKeep
	}
	return nil
}

// rebuildsShared reports whether a table of several servers needs a rebuild, as it does for any other type in a [replica.Rebuilder].
func (pl *planner) rebuildsShared(from, to *shapes.Shape) bool {
	step := &replica.Step{From: from.Table(), Table: to.Table()}
	return pl.shared != nil && pl.shared.Unwrap().Rebuilder != nil && slices.ContainsFunc(step.Alterations(), step.Retypes)
}

// checkDefinition has a [replica.Rebuilder] check the table that a plan would create or change.
func (pl *planner) checkDefinition(ctx context.Context, p *plans.PlannedReplica, stream plans.PlannedStream) {
	rebuilder := pl.wholeTables().Rebuilder
	if rebuilder == nil || p.Action == plans.ActionKeep || p.Action == plans.ActionPause {
		return
	}

	planned, err := pl.plannedTable(ctx, stream)
	if err == nil {
		err = rebuilder.CheckDefinition(ctx, planned)
	}
	if errclass.Is(err, errclass.Rejected) {
		p.Refusal = err.Error()
	} else if err != nil {
		p.WhyUnchecked = err.Error()
	}
}

// plannedTable returns the table that a load of a stream would fill.
func (pl *planner) plannedTable(ctx context.Context, stream plans.PlannedStream) (*replica.Table, error) {
	d, err := pl.designer.Customize(stream.Definition)
	if err != nil {
		return nil, err
	}
	t, err := pl.catalog.find(ctx, stream.Topic, d)
	if err != nil {
		return nil, err
	}

	name := t.name
	if pl.shared != nil {
		name.Table, _ = streamspec.CutPartName(name.Table)
	}
	encoder, err := t.newEncoder(name, pl.designer.Evolve(t.state.Live, d).Next, false)
	if err != nil {
		return nil, err
	}
	return encoder.Table, nil
}

func (pl *planner) describeColumns(s *shapes.Shape, source table.Domain) (columns []plans.ReplicaColumn) {
	for _, stored := range s.Columns {
		described := plans.ReplicaColumn{Name: stored.Name, Type: stored.Native, Role: string(stored.Role)}
		for _, former := range append(slices.Clone(stored.FormerNames), stored.Source) {
			if former = pl.designer.ColumnName(former); former != stored.Name && pl.cfg.Mode == replica.History {
				described.FormerNames = append(described.FormerNames, former)
			}
		}
		if stored.IsOfSource() {
			c := stored.Column()
			c.Native = ""
			_, limits := pl.target.ColumnType(c)
			described.Source, described.Losses = stored.Source, limits.Losses(c.Type, source)
			described.IsConverted = stored.Conversion.To != "" || isConverted(c.Type, stored.Native)
			described.Zone = stored.Conversion.Zone

			// A value that does not fit the type of a cast stops the table, so no value is changed silently.
			if stored.IsCast() {
				described.Losses = nil
			}
		}
		columns = append(columns, described)
	}
	return columns
}

var nativeArray = regexp.MustCompile(`(?i)\[\]|array|list|nested`)

// plainTypes are the native types in which targets store the values for which they have no type of their own. Each comes with
// the kinds that it is meant for. The first match counts.
var plainTypes = []struct {
	native *regexp.Regexp
	isFor  func(table.Kind) bool
}{
	{regexp.MustCompile(`(?i)text|string|char|keyword`), func(k table.Kind) bool { return k == table.String }},
	{regexp.MustCompile(`(?i)json`), func(k table.Kind) bool { return k == table.JSON }},
	{regexp.MustCompile(`(?i)blob|binary|bytea`), func(k table.Kind) bool { return k == table.Bytes }},
	{regexp.MustCompile(`(?i)decimal|numeric`), func(k table.Kind) bool { return k == table.Decimal }},
	{regexp.MustCompile(`(?i)\b(tiny|small|big|u)?int(eger|\d*)\b|\blong\b`), table.Kind.IsInteger},
}

// isConverted reports whether a native type is meant for another kind of values, as text is for a UUID. A type that is only
// wider, or has another name, is no conversion.
func isConverted(t *table.Type, native string) bool {
	for ; t.Kind == table.Array; t = t.Elem {
		if !nativeArray.MatchString(native) {
			return true
		}
	}
	if hasParts := t.Kind == table.Struct || t.Kind == table.Map; hasParts && strings.ContainsAny(native, "<(") {
		return false // the native type names the types of its parts, which would match the patterns below
	}

	for _, plain := range plainTypes {
		if plain.native.MatchString(native) {
			return !plain.isFor(t.Kind)
		}
	}
	return false
}

// checkIsNotIn returns a *BlockedError if a copy would replace a table in one of the databases that it reads.
func (pl *planner) checkIsNotIn(ctx context.Context, t *storedTable, sources []string) error {
	identifier := t.target.DatabaseIdentifier
	if identifier == nil || !t.exists || t.state.Copy == tablestate.CopyCreating || len(sources) == 0 {
		return nil
	}

	identity, err := identifier.IdentifyDatabase(ctx, t.name.Namespace)
	at := slices.IndexFunc(strings.Split(identity, "\n"), func(line string) bool { return slices.Contains(sources, line) })
	if err != nil || at < 0 {
		return err
	}

	where := "the source's own database"

	// The first line of an identity names the database itself. The further lines name the links of a primary to its replicas.
	if at > 0 {
		where = "the primary of the replica that the copy reads"
	}
	return &replica.BlockedError{Err: fmt.Errorf("table %s is in %s, and --replace would overwrite it. "+
		"Choose another target", t.name, where)}
}

// planAttachment fills in the plan of a table that would be attached.
func (pl *planner) planAttachment(
	ctx context.Context, t *storedTable, p *plans.PlannedReplica, stream plans.PlannedStream,
) error {
	// The source of the way back is still the target of the first pipeline. The cutover will drop the columns which that
	// pipeline has added, so the plan leaves them out.
	d := *stream.Definition
	if len(d.Key) == 1 && d.Columns[d.Key[0]].Name == "_"+string(replica.RoleID) {
		d.Key = nil
	}
	if len(d.Key) == 0 {
		d.Columns = slices.DeleteFunc(slices.Clone(d.Columns), func(c tablestream.Column) bool {
			return c.Name == "_"+string(replica.RoleID) || c.Name == "_"+string(replica.RoleHash)
		})
	}

	p.Action, p.Cause = plans.ActionKeep, "the table gets the changes from the cutover on, without a load"
	t.beginWayBack(stream.Topic, d.Name)
	l, err := t.newEncoder(t.name, pl.designer.Evolve(nil, &d).Next, false)
	if err != nil {
		return err
	}
	return pl.catalog.attacher().CheckFallback(ctx, l.Table)
}

// planStructure adds to the plan of a table the types of its full schema, and what the target would leave out of that.
func (pl *planner) planStructure(ctx context.Context, p *plans.PlannedReplica, stream plans.PlannedStream) error {
	reconciler := pl.target.SchemaReconciler
	if stream.Structure == nil || reconciler == nil || !reconciler.WantsFullSchema() {
		return nil
	}
	t, err := pl.catalog.find(ctx, stream.Topic, stream.Definition)
	if errclass.Is(err, errclass.Blocked) {
		return nil
	} else if err != nil {
		return err
	}
	if t.mayAttach() || t.state.IsWayBack {
		return nil
	}
	if t.exists && !t.isOurs(stream.Topic) && t.state.Live == nil {
		if _, err := t.survey(ctx, stream.Definition); err != nil {
			return nil //nolint:nilerr // the plan of the table has that obstacle
		}
	}
	if t.exists && t.state.IsPrepared {
		p.LeftOut = []tablestream.Omission{{Object: "the schema", Reason: "a prepared table keeps its own"}}
		return nil
	}

	t.state.IsPrepared = false
	l, err := t.newEncoder(t.name, pl.designer.Evolve(nil, stream.Definition).Next, false)
	if err != nil {
		return err
	}
	structure := *stream.Structure

	// The source's plan already lists its own omissions, and only the target's are wanted here.
	structure.Omissions, structure.ReferencedBy = nil, nil
	if err := pl.catalog.nameRelatives(ctx, &structure); err != nil {
		return err
	}

	types, omitted := reconciler.PlanStructure(l.Table, &structure)
	p.LeftOut = append(structure.Omissions, omitted...)
	for i, c := range l.Columns {
		at := slices.IndexFunc(p.Columns, func(planned plans.ReplicaColumn) bool { return planned.Source == c.Source })
		if at >= 0 && c.Role == "" {
			p.Columns[at].Type = cmp.Or(types[i], p.Columns[at].Type)
			p.Columns[at].IsConverted = p.Columns[at].IsConverted && types[i] == ""
		}
	}
	return nil
}

// planLayout adds the layout of a table with some shape to its plan. It reports whether that is another than the state has.
func (pl *planner) planLayout(p *plans.PlannedReplica, s tablestate.State, source replica.Name, next *shapes.Shape) (isEdited bool) {
	before := s.Layout
	s.ChooseLayout(pl.designer, source)

	var l replica.Layout
	l, p.LayoutProblems = pl.designer.ResolveLayout(s.Layout, next)
	for _, f := range l.PartitionBy {
		p.PartitionBy = append(p.PartitionBy, f.String())
	}
	for _, f := range l.SortBy {
		p.SortBy = append(p.SortBy, f.String())
	}
	return !slices.Equal(before.PartitionBy, s.Layout.PartitionBy) || !slices.Equal(before.SortBy, s.Layout.SortBy)
}
