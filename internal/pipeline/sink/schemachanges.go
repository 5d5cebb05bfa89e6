package sink

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// schemaChanger gives a table the columns of its source, and its name (renames.go).
type schemaChanger struct {
	*setup
	catalog      *catalog
	calls        *caller
	status       *reporter
	transactions *transactions // nil unless the task keeps transactions whole

	table         *storedTable
	writer        *tableWriter
	customization customization
}

// follow brings the table to the definition of a record that is no repeat, or makes it wait for a load.
func (sc *schemaChanger) follow(ctx context.Context, r *streamformat.Record) error {
	if err := sc.finishRenames(ctx); err != nil {
		return err
	}

	d := r.Definition

	// The source has renamed this table, and has a new one of the same name whose definition is not final. The state must stay
	// as it is, since the task of the new name may still have to take the stored table over.
	if d.IsProvisional && sc.table.state.MovedTo != "" {
		return nil
	}
	if sc.table.state.IsDropped {
		sc.table.state.NoteReturned()
		sc.table.state.NeedResync("the source has a table of this name again")
	}
	if d.IsProvisional {
		return nil
	}
	if err := sc.returnTo(ctx, d.Epoch); err != nil {
		return err
	}
	if err := sc.reviewFeed(ctx, r); err != nil {
		return err
	}
	if sc.checkSchemaOption(); sc.table.state.IsFollowing() && sc.table.fitted != d && !sc.designer.IsUpToDate(sc.table.state.Current(), d) {
		if err := sc.table.awaitApproval(d); err != nil {
			return err
		}
		sc.table.warnOfDepartures(d)
		if err := sc.writer.flushRows(ctx); err != nil {
			return err
		}
		if sc.table.state.IsApplying() {
			sc.table.state.NeedLoad("the table was altered during its load")
		}
		if !sc.table.state.IsFollowing() {
			return nil
		}
		sc.table.state.NoteAlteration(r)
		if err := sc.alter(ctx, r); err != nil {
			return err
		}
		if sc.table.state.IsFeeding() && !sc.table.state.Live.HasRowsOf(d) {
			sc.table.state.Feed.IsIntact = false
		}
	}

	if err := sc.addOriginals(ctx); err != nil { // it may archive the table, so the successor comes after it
		return err
	}
	if err := sc.createSuccessor(ctx, r); err != nil {
		return err
	}
	if sc.table.state.IsFollowing() {
		sc.table.fitted = d
		sc.table.noteBase(r)
		sc.table.state.NoteFills(d)
		if sc.target.Rebuilder != nil && !sc.table.state.IsStaging() {
			sc.table.state.FieldIDs = r.FieldIDs
		}
	}
	return nil
}

// approvalError is the obstacle of a table that waits for a user to approve a change.
type approvalError struct{ text, approval string }

func (e approvalError) Error() string { return e.text + " (" + e.approval + ")" }

// awaitApproval returns an error if a definition is a schema change that a user has to approve first.
func (t *storedTable) awaitApproval(d *tablestream.Definition) error {
	if t.cfg.SchemaChanges != replica.Pause || t.state.Live == nil {
		return nil
	}

	var changes []string
	if departed := t.state.Live.DepartedIn(d); departed != "" {
		changes = append(changes, "it would lose the rows of "+departed+", which the source no longer merges into it")
	}
	if !t.state.Live.HasSourceColumnsOf(d) {
		changes = append(changes, "the source has changed its columns")
	}
	if len(changes) == 0 {
		return nil
	}

	approval := approvalOf(d)
	if slices.Contains(t.cfg.Approved, approval) {
		return nil
	}
	text := strings.Join(changes, ", ") + ", and schema changes need approval. Resume the table to accept that"
	return t.blockUntil(approvalError{text, approval})
}

// blockUntil returns the error with which the table pauses until it gets an approval.
func (t *storedTable) blockUntil(e approvalError) error {
	settings := map[string]string{"replica.approved": strings.Join(append(slices.Clone(t.cfg.Approved), e.approval), ",")}
	return &replica.BlockedError{Err: e, Remedy: connectapi.Remedy{Action: connectapi.ActionConfigure, Settings: settings}}
}

// warnOfDepartures names the merged tables whose rows the table loses with a definition.
func (t *storedTable) warnOfDepartures(d *tablestream.Definition) {
	departed := t.state.Live.DepartedIn(d)
	if departed == "" {
		return
	}

	effect := "removes those rows"
	if t.state.KeepsPastRows() {
		effect = "keeps those rows only as past rows"
	}
	t.announce(replica.CodeShardRemoved,
		"table %s has had the rows of %s, which the source has dropped or renamed, or which no rule merges "+
			"any more. Its resync %s. With schema_changes: pause, it waits for your approval first", t.name, departed, effect)
}

// alter gives the table the columns of a record. If that is not possible, a mirror waits for a load, and any other table
// is put aside with its past rows. The buffer must be empty.
func (sc *schemaChanger) alter(ctx context.Context, r *streamformat.Record) error {
	old, d := sc.table.state.Live, r.Definition
	if sc.designer.IsUpToDate(old, d) {
		return nil
	}

	erased := sc.table.shapeForErasure(d, r.BaseEpoch)
	old = cmp.Or(erased, old)

	if sc.table.state.KeepsPastRows() && old.SecretID != "" && old.HasOtherSecretThan(d) {
		return sc.archive(ctx, "has hashes of another secret than the pipeline now has, which new hashes would not match")
	}

	// The alteration forgets the table's identity. So it is checked now, or a restore since the last check would go unnoticed.
	sc.table.checkIdentity(ctx)
	e, next := sc.designer.Evolve(old, old.WithoutNewMarks(d)), sc.table.state
	fill := sc.designer.FillFor(&e, d, sc.allowsFills(d))
	planned := sc.designer.PlanAlter(old, &e)
	if name := next.OutdatedOriginal(old, e.Next, d.IsOnlyCopy); name != "" {
		e.NeedLoad("its column %s is renamed or dropped, and has values in _originals", name)
	}
	next.NoteFills(d)
	if next.Live = e.Next; e.WhyLoad != "" {
		if d.IsOnlyCopy && next.Mode == replica.Mirror {
			return holdChanges(fmt.Errorf("it can't be changed in place: %s", e.WhyLoad))
		}
		need := (*tablestate.State).NeedResync
		if e.WhyRebuild != "" {
			need = (*tablestate.State).NeedLoad
		}
		sc.table.awaitLoad(func() { need(&sc.table.state, e.WhyLoad) })
		if next.Mode == replica.Mirror {
			return nil
		}
		need(&next, e.WhyLoad)
	}
	if !slices.Equal(old.KeyIDs(old.Key()), e.Next.KeyIDs(e.Next.Key())) {
		return sc.archiveForSchemaChange(ctx)
	}
	if next.Mode == replica.History && !slices.Equal(old.KeyIDs(old.SourceKey), e.Next.KeyIDs(d.Key)) {
		e.Next.FormerKeyUntil = next.LastID
	}

	sc.postponeRenames(&next)
	step := replica.Step{From: old.Table(), Table: e.Next.Table()}
	if len(step.Alterations()) == 0 && planned == (replica.AlterPlan{}) {
		sc.table.state = next
		return sc.table.useShape()
	}
	ctx, err := sc.beginAlter(ctx, &step)
	if err != nil {
		return err
	}

	err = sc.table.define(ctx, next, old, sc.table.asLongStep(func(ctx context.Context, s *replica.Step) error {
		s.Fill, s.Erases = fill, erased != nil && len(d.Columns) < len(old.SourceColumns())
		return sc.target.Alter(ctx, s)
	}))
	if errclass.Is(err, errclass.NeedsLoad) && next.Mode != replica.Mirror {
		return sc.archiveForSchemaChange(ctx)
	}
	if errclass.Is(err, errclass.Rejected) && sc.failRebuild(r, err) {
		return nil
	}
	return sc.writer.unlessLoadIsNeeded(err)
}

// allowsFills reports whether the older rows of the table may get the value of a new column without a load. A table without a
// key finds its rows by a hash of all their values, which a fill would make wrong. The columns of a prepared table belong to
// its user. A table of the way back has no such hashes and is never loaded by itself, so it always allows fills.
func (sc *schemaChanger) allowsFills(d *tablestream.Definition) bool {
	return sc.table.state.IsWayBack || len(d.Key) > 0 && !sc.table.state.IsPrepared
}

// beginAlter guards the table against an interruption of a step, and returns the context for that step.
//
// A table of the way back must not need a load because it has waited for its user. Its only DDL renames columns, which can
// be repeated unless another column takes the old name. Without DDL, the step can be a part of the source's transaction.
func (sc *schemaChanger) beginAlter(ctx context.Context, step *replica.Step) (context.Context, error) {
	switch renames, reusesName := findRenames(step); {
	case sc.table.canBeFed():
		return ctx, sc.table.guardWithFeed(ctx)
	case !sc.table.state.IsWayBack || reusesName:
		return ctx, sc.table.guard(ctx)
	case renames:
		return ctx, nil
	}
	return sc.transactions.forRows(ctx, sc.table, false)
}

// findRenames reports whether a step renames a column, and whether another column then takes the old name.
func findRenames(step *replica.Step) (renames, reusesName bool) {
	for _, a := range step.Alterations() {
		if a.From != nil && a.To != nil && a.From.Name != a.To.Name {
			hasOldName := func(c replica.Column) bool { return c.ID != a.To.ID && strings.EqualFold(c.Name, a.From.Name) }
			renames, reusesName = true, reusesName || slices.ContainsFunc(step.Table.Columns, hasOldName)
		}
	}
	return renames, reusesName
}

// archiveForSchemaChange archives a table whose past rows can't get its new columns or key.
func (sc *schemaChanger) archiveForSchemaChange(ctx context.Context) error {
	return sc.archive(ctx, "can't follow a schema change in place")
}

// archive renames a table with past rows, and makes way for a new one. The reason follows the table's name in a sentence.
func (sc *schemaChanger) archive(ctx context.Context, reason string) error {
	var name replica.Name
	for number, isTaken := 1, true; isTaken; number++ {
		name = sc.table.archiveName(number)
		exists, stored, err := sc.target.Inspect(ctx, name)
		if err != nil {
			return err
		}
		isTaken = exists || stored.Revision != 0
	}

	archived := sc.table.state
	archived.Topic, archived.IsDropped = "", true
	if err := sc.table.rename(ctx, name, archived); err != nil {
		return fmt.Errorf("renaming it to %s: %w", name, err)
	}
	sc.table.announce(replica.CodeArchived, "table %s %s. Its past rows are now in %s", sc.table.name, reason, name)

	sc.table.exists, sc.table.revision, sc.table.encoder, sc.table.fitted, sc.table.isContinued = false, 0, nil, nil, true
	sc.table.inheritNames(&archived)
	sc.table.state.Live, sc.table.state.Staged, sc.table.state.IsPrepared = nil, nil, false
	sc.table.state.NeedLoad("the table " + reason)
	sc.table.stored = sc.table.state
	return nil
}

// takeLineages calls NoteLineages if a record has a structure.
func (sc *schemaChanger) takeLineages(r *streamformat.Record) {
	if !sc.designer.Converts() {
		return
	}

	// A damaged structure is ignored here. takeStructure reports it when the table is described.
	if structure, _ := r.Structure(); structure != nil {
		sc.designer.NoteLineages(r.Definition.Name, structure)
		sc.table.fitted = nil
	}
}

// customization is the last definition that a table has received, and what [shapes.Designer.Customize] has made of it.
type customization struct{ received, customized *tablestream.Definition }

// customizeRecord replaces the definition of a record by the result of [shapes.Designer.Customize]. It keeps the last result,
// since other code compares definitions by their pointers.
func (sc *schemaChanger) customizeRecord(r *streamformat.Record) error {
	if last := sc.customization; r.Definition != last.received && r.Definition != last.customized {
		customized, err := sc.designer.Customize(r.Definition)
		if err != nil {
			return err
		}
		sc.customization = customization{r.Definition, customized}
	}

	r.Definition = sc.customization.customized
	return nil
}

// createSuccessor creates a table that continues another, so that it can take changes before its load.
func (sc *schemaChanger) createSuccessor(ctx context.Context, r *streamformat.Record) error {
	if !sc.table.isContinued || sc.table.exists {
		return nil
	}

	next := sc.table.state
	next.FirstID = next.LastID + 1
	return sc.createOrStage(ctx, next, r)
}

// createOrStage makes the empty table that a load fills.
func (sc *schemaChanger) createOrStage(ctx context.Context, next tablestate.State, r *streamformat.Record) error {
	d := r.Definition
	var shape *shapes.Shape
	if next.Live == nil || !sc.table.exists {
		shape = sc.table.firstShape(d)
		sc.table.warnOfCollisions(shape)
	} else {
		shape = sc.designer.Evolve(next.Live, d).Next
	}

	if shape = sc.table.withOriginals(shape); !sc.table.exists {
		next.Live, next.LeftOut = shape, tablestate.LeftOut{}
		if next.Claim.Millis != 0 {
			next.CreatedMillis = time.Now().UnixMilli()
		}
		create := sc.calls.grouped(&replica.Call{Kind: replica.CallCreate}, sc.table.asLongStep(sc.target.Create))
		return sc.unlessRejected(ctx, sc.table.define(ctx, next, nil, sc.withStructure(r, next.Live, create)))
	}

	if isTried, err := sc.tryDirectLoad(ctx, next, shape, d); isTried {
		return err
	}

	next.Staged, next.LeftOut.Staged = shape, nil
	next.Staged.Layout = ""
	var from *shapes.Shape
	if next.IsPrepared {
		from = next.Live
	}
	stage := sc.table.asLongStep(sc.target.Stage)
	err := sc.table.define(ctx, next, from, sc.withStructure(r, next.Staged, stage))

	// The staging table can't be made, but the old table is fed. No error is returned, or the changes would wait behind this
	// record.
	if sc.failRebuild(r, err) {
		return nil
	}
	return sc.unlessRejected(ctx, err)
}

// warnOfCollisions says how the first shape of a table has named columns whose names collide. An earlier table whose state is
// lost may have named them the other way around.
func (t *storedTable) warnOfCollisions(s *shapes.Shape) {
	descriptions := t.designer.DescribeCollisions(t.formerShape, s)
	if len(descriptions) == 0 {
		return
	}

	t.announce(replica.CodeColumnsCollide,
		"the names of some columns collide in table %s, so %.800s. If the target had this table before, "+
			"check the queries that read these columns. To choose their names, use rename", t.name, strings.Join(descriptions, ", and "))
}

// unlessRejected skips a load whose definition the target has refused, so that a later one with a corrected definition is reached.
func (sc *schemaChanger) unlessRejected(ctx context.Context, err error) error {
	if isMisfit := sc.table.state.IsPrepared && errclass.Is(err, errclass.NeedsLoad); !isMisfit && !errclass.Is(err, errclass.Rejected) {
		return err
	}

	if err := sc.table.rereadRevision(ctx); err != nil {
		return err
	}
	return sc.writer.giveUpRows(err)
}

// approvalOf returns the text with which a user approves a definition.
func approvalOf(d *tablestream.Definition) string {
	text, _ := json.Marshal(d) // it was decoded from JSON, so it can be encoded
	return approvalFor(text)
}

// approvalFor returns the short hash by which a user approves what a text describes.
func approvalFor(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:6])
}

// warnOfLayout reports the fields of the table's layout that are left out.
func (t *storedTable) warnOfLayout() {
	s := t.state.Current()
	if s == nil {
		return
	}
	if _, problems := t.designer.ResolveLayout(t.state.Layout, s); problems != nil {
		t.announce(replica.CodeLayoutIgnored, "table %s: %s. Correct its rule", t.name, strings.Join(problems, "; "))
	}
}
