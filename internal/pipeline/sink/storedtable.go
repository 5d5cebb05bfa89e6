package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// storedTable is a table of the target with its state. Each step of the target passes it, and stores the next revision (I1).
type storedTable struct {
	*setup
	catalog      *catalog
	calls        *caller
	status       *reporter
	background   *background
	task         *table.Task   // nil in a session
	transactions *transactions // nil unless the task keeps transactions whole

	topic       *topic // nil unless a task has opened the table
	name        replica.Name
	exists      bool               // the target has a table of that name
	found       replica.Inspection // as the table was when it was opened, without the data of its state
	inspectedAt time.Time
	storedAt    time.Time // of the task's last step

	state    tablestate.State // after all records so far, including those in the buffer
	stored   tablestate.State // as the target has it; for a table that is new or adopted, as it would have it
	revision int64

	moment string // the moment that the present write is for; see tags.go

	isContinued bool // the table follows one with past rows, so it needs all changes although it has had no load

	formerShape *shapes.Shape // of the table whose place it takes, for the names of its columns; may be nil
	awaitsName  bool          // one of our tables still has the name, and is expected to hand it over; see catalog.find

	wasAdoptedEmpty bool // it is prepared, had no rows, and no load of a former owner is left; see directloads.go

	formerFidelity string // that of an adopted table's former owner; it counts if the table is compared and not loaded

	encoder *rowbuffer.Encoder      // of state.Current(); nil if there is none
	fitted  *tablestream.Definition // the last definition that the table is known to fit, which need not be checked again
	feed    *feed                   // see rebuilds.go; may be nil
}

// isOurs reports whether the table exists, and this connector has written it for a topic.
func (t *storedTable) isOurs(topic string) bool {
	return t.exists && t.state.Version != 0 && t.state.Owner == t.cfg.Owner && t.state.Topic == topic
}

// mayHandOverName reports whether the table is ours, and is being renamed or may yet be. A dropped table keeps its name.
func (t *storedTable) mayHandOverName() bool {
	s := &t.state
	return s.Topic != "" && t.isOurs(s.Topic) && (!s.IsDropped || s.MovedTo != "")
}

// checkMode returns an error if a table that is ours has another mode than the connector.
func (t *storedTable) checkMode() error {
	if t.state.Mode != t.cfg.Mode {
		return &replica.BlockedError{Err: fmt.Errorf("it has the mode %s, which can't become %s. Set the mode back, or rename the table",
			t.state.Mode, t.cfg.Mode)}
	}
	return nil
}

// begin makes the state that of a table which has yet to be created or adopted.
func (t *storedTable) begin(topic string, source replica.Name) {
	former := t.state
	t.state = tablestate.State{
		Version: tablestate.Version,
		Owner:   t.cfg.Owner,
		Mode:    t.cfg.Mode,
		Topic:   topic,
		Offset:  tablestate.UnknownOffset,
		Clock:   former.Clock,
	}
	t.state.Fidelity, t.state.Claim = t.catalog.fidelity(), t.catalog.claimTo(source)
	t.state.Copy = t.firstCopyState(former)
	t.state.Originals.AreKept = true
	t.state.NeedLoad("")
	t.state.ChooseLayout(t.designer, source)
	if t.exists && former.Version != 0 {
		t.state.TakeFrom(former)
	}
	t.stored, t.encoder, t.fitted = t.state, nil, nil
}

// useShape makes the encoder fit the table's name and the present shape in its state.
func (t *storedTable) useShape() (err error) {
	s := t.state.Current()
	if s != nil && (t.encoder == nil || t.encoder.Shape != s || t.encoder.Name != t.name || t.encoder.IsStaged != t.state.IsStaging()) {
		t.fitted = nil
		t.encoder, err = t.newEncoder(t.name, s, t.state.IsStaging())
	}
	return err
}

// stepFunc is a call of the target.
type stepFunc = func(context.Context, *replica.Step) error

// store runs a step that stores a state.
func (t *storedTable) store(ctx context.Context, s tablestate.State, step replica.Step, run stepFunc) error {
	defer t.showIfSlow(&step)()

	data, err := tablestate.Encode(s)
	if err != nil {
		return err
	}
	step.State, step.IsLoading = replica.State{Revision: t.revision + 1, Data: data}, s.IsApplying()
	step.IsAwaited = !s.HasLoad() && (s.Barrier > t.stored.Barrier || t.stored.HasLoad())
	step.EndsRanges = t.stored.Load != nil && (s.Load == nil || s.Generation != t.stored.Generation)

	// The moment is only noted if the table still streams. The target may have refused rows before the moment, and a tag must
	// not name a version that lacks them.
	if isStreaming(&s) {
		step.Moment = t.moment
	}
	if s.TakesRanges() {
		step.IsLoading = step.Table.IsStaged || !s.IsFollowing() && !s.IsFeeding()
		step.AwaitsRanges, step.ExpectedRows = step.Table.IsStaged || s.Staged == nil, s.ExpectedRows
		step.Generation, step.PublishedRanges = s.Generation, s.Load.Done.Count()
	}
	if ctx, err = t.transactions.forDefinition(ctx, t); err != nil {
		return err
	}
	delete(t.catalog.prefetched, step.Table.Name)
	if err := run(ctx, &step); err != nil && replica.TransactionOf(ctx) != nil {
		return abort(t.interpret(err))
	} else if err != nil {
		return t.interpret(err)
	}

	hasLeftOut := len(visibleLeftOut(&t.stored))+len(visibleLeftOut(&s)) > 0
	hasOtherLostValues := !slices.Equal(t.stored.Originals.Members, s.Originals.Members)
	t.stored, t.revision, t.storedAt = s, t.revision+1, time.Now()
	if hasLeftOut && t.task != nil {
		t.warnOfLeftOut(step.Table.Name)
	}
	if hasOtherLostValues && t.task != nil {
		t.showLostValues()
	}
	t.status.noteChange()
	t.warnOfEmptied(step.EmptiedColumns)
	return nil
}

// subject returns the table as the subject of a condition.
func (t *storedTable) subject() connectapi.Subject {
	return connectapi.Subject{Topic: t.state.Topic, Table: t.name.String()}
}

// announce tells the user what has happened to the table; see [reporter.announce].
func (t *storedTable) announce(code, format string, args ...any) {
	t.status.announce(connectapi.Condition{Code: code, Subject: t.subject(), Message: fmt.Sprintf(format, args...)})
}

func (t *storedTable) warnOfEmptied(columns []string) {
	if len(columns) == 0 {
		return
	}

	t.announce(replica.CodeColumnsEmptied,
		"all rows of table %s were written again, so the columns that the source lacks are now null: %.500s. "+
			"Fill them again if you need their values", t.name, strings.Join(columns, ", "))
}

// showIfSlow shows a step as the task's activity if it has not ended soon. A write that takes very long is also shown as a wait,
// which means that the target does not respond. A step of a load or of a schema change is not, since it may copy the whole table.
func (t *storedTable) showIfSlow(step *replica.Step) (end func()) {
	const slowAfter, unresponsiveAfter = 3 * time.Second, 5 * time.Minute
	name := step.Table.Name
	endWait := func() {}
	if !t.stored.HasLoad() && step.From == nil {
		endWait = t.task.Meter.IfSlow(unresponsiveAfter, func() string { return "the target to write table " + name.String() })
	}

	shown := make(chan struct{})
	timer := time.AfterFunc(slowAfter, func() {
		defer close(shown)
		t.task.Status.SetActivity("the target is working on table " + name.String())
	})
	return func() {
		if endWait(); !timer.Stop() {
			<-shown
			t.task.Status.SetActivity("")
		}
	}
}

func (t *storedTable) write(ctx context.Context, s tablestate.State, batches []*replica.Batch) error {
	ctx, err := t.transactions.forRows(ctx, t, len(batches) > 0)
	if err != nil {
		return err
	}

	call := &replica.Call{Kind: replica.CallWrite, Batches: batches}
	write := func(ctx context.Context, step *replica.Step) error { return t.target.Write(ctx, step, batches) }
	alone := func(ctx context.Context, step *replica.Step) error {
		if call.Err != nil {
			return t.background.ifSlow(t.topic, retryPatience, write)(ctx, step)
		}
		if t.expectsQuickWrite(batches) {
			return t.background.ifLocked(t.topic, write)(ctx, step)
		}
		return t.asWrite(len(batches) > 0, write)(ctx, step)
	}
	return t.store(ctx, s, replica.Step{Table: t.encoder.Table, MayLeaveOut: t.mayLeaveOut()}, t.calls.grouped(call, alone))
}

// expectsQuickWrite reports whether a write is small, holds up other tables, and goes to a target that is usually quick.
func (t *storedTable) expectsQuickWrite(batches []*replica.Batch) bool {
	isQuick := t.calls.canGroup() && t.traits.Concurrency > 0
	return isQuick && t.transactions == nil && t.state.Load == nil && len(batches) > 0 && !isLarge(batches)
}

// asWrite returns a call of the target during which other tables are written, if several are flushed at once or it is slow.
func (t *storedTable) asWrite(hasRows bool, call stepFunc) stepFunc {
	switch {
	case t.state.Load != nil && !hasRows:
		return t.background.ifSlow(t.topic, loadStatePatience, call)
	case t.state.Load != nil:
		return t.background.ifSlow(t.topic, loadWritePatience, call)
	}
	return func(ctx context.Context, step *replica.Step) error {
		return t.calls.overlapWrite(ctx, func() error { return call(ctx, step) })
	}
}

// asLongStep returns a call of the target that goes on in the background if it is slow, since it may copy or index the whole table.
func (t *storedTable) asLongStep(call stepFunc) stepFunc {
	return t.background.ifSlow(t.topic, definitionPatience, call)
}

// stages reports whether the step that leads to a state makes a new staging table.
func (t *storedTable) stages(next *tablestate.State) bool {
	return next.Staged != nil && next.Staged != t.state.Staged
}

// change runs a step after which the table has the state next. Its buffer must be empty. from is the table's shape before, or nil.
func (t *storedTable) change(ctx context.Context, next tablestate.State, from *shapes.Shape, run stepFunc) error {
	return t.changeWith(ctx, next, from, t.asLongStep(run))
}

// changeWith is like change for a step that decides itself whether it goes on in the background.
func (t *storedTable) changeWith(ctx context.Context, next tablestate.State, from *shapes.Shape, run stepFunc) error {
	changed, isStaged := next.Current(), next.IsStaging()
	if t.stages(&next) {
		changed, isStaged = next.Staged, true
	}
	to, err := t.newEncoder(t.name, changed, isStaged)
	if err != nil {
		return err
	}

	step := replica.Step{Table: to.Table}
	if !t.exists || t.stages(&next) {
		step.ExpectedBytes = next.ExpectedBytes
	}
	if from != nil {
		l, err := t.newEncoder(t.name, from, false)
		if err != nil {
			return err
		}
		step.From = l.Table
	}

	t.forgetIdentity()
	if err := t.store(ctx, next, step, run); err != nil {
		return err
	}
	t.state, t.exists, t.encoder, t.fitted = next, true, to, nil
	t.checkIdentity(ctx) // with no identity known, this only notes the new one
	t.warnOfLayout()
	return t.useShape()
}

// define is like changeWith for a step that defines the columns of a table. It makes them compact if they are too wide.
func (t *storedTable) define(ctx context.Context, next tablestate.State, from *shapes.Shape, run stepFunc) error {
	defined := &next.Live
	if t.stages(&next) {
		defined = &next.Staged
	}

	err := t.changeWith(ctx, next, from, run)
	if !errclass.Is(err, errclass.TooWide) || (*defined).IsCompact || next.IsPrepared {
		return err
	}
	if err := t.rereadRevision(ctx); err != nil {
		return err
	}

	*defined = t.designer.Compact(*defined)
	return t.changeWith(ctx, next, from, run)
}

// rereadRevision is called after a step has failed. A failed Create may have stored its state, and the next step would then
// fail with a conflict unless it has that revision.
func (t *storedTable) rereadRevision(ctx context.Context) error {
	if t.exists {
		return nil
	}
	_, stored, err := t.target.Inspect(ctx, t.name)
	if err == nil {
		t.revision = stored.Revision
	}
	return err
}

// guard stores that the table needs a load, before a step that the target can't make atomically with its state (I1). The step
// stores a state without that need. So the table is loaded again exactly if the step is interrupted.
func (t *storedTable) guard(ctx context.Context) error {
	if t.traits.HasAtomicDDL {
		return nil
	}

	guarded := t.state
	guarded.NeedLoad(causeOfGuard)

	// After an interrupted swap, the table could have the fields of either shape. It can't be fed then.
	if guarded.Feed.IsOn && !guarded.Live.HasFieldsOf(guarded.Staged) {
		guarded.Feed = tablestate.RebuildFeed{}
	}
	return t.storeGuard(ctx, guarded)
}

const causeOfGuard = "a change of the target's table has begun, and has not ended"

func (t *storedTable) storeGuard(ctx context.Context, guarded tablestate.State) error {
	guarded.IsHalfChanged = true
	if err := t.write(ctx, guarded, nil); err != nil {
		return err
	}
	t.state = guarded
	return nil
}

// newBuilder returns what adds rows with the table's present columns to a buffer.
func (t *storedTable) newBuilder(b *rowbuffer.Buffer) *rowbuffer.Builder {
	return &rowbuffer.Builder{
		State:   &t.state,
		Encoder: b.Encoder,
		Buffer:  b,
		Losses:  t.lossesOf(b.Encoder.Table),
		Report: func(c connectapi.Condition) {
			c.Subject.Topic = t.state.Topic
			t.status.count(c)
		},
	}
}

// newEncoder returns an encoder for the table, with a name and a shape that it may not have yet.
func (t *storedTable) newEncoder(name replica.Name, s *shapes.Shape, isStaged bool) (*rowbuffer.Encoder, error) {
	described := &replica.Table{
		Name:       name,
		Key:        s.Key(),
		IsStaged:   isStaged,
		IsPrepared: t.state.IsPrepared,
		IsFallback: t.state.IsWayBack,
		IsFull:     s.IsFull && !t.state.IsPrepared,
		Layout:     s.Layout,
	}
	described.Arrangement, _ = t.designer.ResolveLayout(t.state.Layout, s)
	return rowbuffer.NewEncoder(t.target, described, s)
}

// checkExistence notices if somebody has dropped or created the table.
func (t *storedTable) checkExistence(ctx context.Context) error {
	// The open transaction has written the table, and that write has checked its revision. Inspect runs outside the
	// transaction, and would report the older revision as a conflict.
	if t.transactions.hasWritten(t) {
		return nil
	}

	found, err := t.calls.inspect(ctx, t.name)
	switch {
	case err != nil:
		return err
	case found.Exists != t.exists || found.State.Revision != t.revision:
		return fmt.Errorf("%w, or somebody has dropped or created it", replica.ErrConflict)
	}
	return nil
}

// firstShape returns the shape for a table that has none yet.
func (t *storedTable) firstShape(d *tablestream.Definition) *shapes.Shape {
	return t.designer.FirstShape(t.formerShape, d)
}

// inheritNames lets the columns of the table's first shape have the names that they have in a state.
func (t *storedTable) inheritNames(former *tablestate.State) {
	// Names are only inherited within one mode. Another mode adds other columns of its own, whose names the source's columns
	// must not take.
	if former.Live != nil && former.Mode == t.cfg.Mode {
		t.formerShape = former.Live
	}
}

// rename gives the table another name and state. If the target takes both names for the same, only the state changes.
func (t *storedTable) rename(ctx context.Context, name replica.Name, next tablestate.State) error {
	to, err := t.newEncoder(name, next.Live, false)
	if err != nil {
		return err
	}
	from, err := t.newEncoder(t.name, next.Live, false)
	if err != nil {
		return err
	}

	if t.catalog.isSameName(name, t.name) {
		write := func(ctx context.Context, step *replica.Step) error { return t.target.Write(ctx, step, nil) }
		return t.store(ctx, next, replica.Step{Table: from.Table}, write)
	}
	return t.store(ctx, next, replica.Step{Table: to.Table, From: from.Table}, t.target.Rename)
}
