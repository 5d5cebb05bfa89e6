package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// hasColumn reports whether a surveyed table has a column. It ignores the case of the name.
func hasColumn(s replica.Survey, column string) bool {
	return slices.ContainsFunc(s.Columns, func(name string) bool { return strings.EqualFold(name, column) })
}

// hasPastRows reports whether the table has rows, and the columns of a history or of the mode soft_delete.
func hasPastRows(s replica.Survey) bool {
	hasRoles := func(a, b replica.Role) bool { return hasColumn(s, "_"+string(a)) && hasColumn(s, "_"+string(b)) }
	return s.HasRows && (hasRoles(replica.RoleOp, replica.RoleID) || hasRoles(replica.RoleDeleted, replica.RoleGeneration))
}

// adopt takes over a table that exists in the target. The past rows of a table exist nowhere else (I6), so they must not be
// replaced. A table that has some is continued if new rows fit beside them, and is archived otherwise.
func (t *tableReplica) adopt(ctx context.Context, topic string, d *tablestream.Definition) error {
	former := t.table.state
	if err := t.checkWithheld(&former, d); err != nil {
		return err
	}
	t.table.begin(topic, d.Name)

	if !former.KeepsPastRows() {
		return t.table.adoptCurrentRows(ctx, &former, d)
	}

	// The former owner's writers may have stored rows with higher numbers than its state has. ForgetRanges moves LastID past
	// those numbers, or new rows would get them again.
	if former.TakesRanges() {
		former.ForgetRanges("")
	}

	// The ids of columns mean nothing in another pipeline. Without an epoch, the columns are matched by their names.
	fresh, live := t.table.state, *former.Live
	live.Epoch = ""
	t.table.state.Live, t.table.state.LastID, t.table.state.IsPrepared = &live, former.LastID, former.IsPrepared
	if reason := t.catalog.whyNotContinued(former, d); reason != "" {
		t.table.state.Mode = former.Mode
		err := t.schema.archive(ctx, reason)
		t.table.state, t.table.stored, t.table.isContinued = fresh, fresh, false
		return err
	}

	t.table.state.SkipChanges(former.ChangeMillis)
	t.table.noteGap(tablestate.CauseAdopted)
	t.table.inheritRows(&former)
	t.table.stored = t.table.state
	t.table.announce(replica.CodeContinued, "table %s was adopted with its past rows, which stay. It is resynced", t.table.name)
	return t.table.useShape()
}

// adoptCurrentRows is the part of adopt for a table without past rows. It changes nothing in the target.
func (t *storedTable) adoptCurrentRows(ctx context.Context, former *tablestate.State, d *tablestream.Definition) error {
	// The former owner may have been lost in the middle of a step (see guard). Other columns than those of its state are then no
	// sign that a user has created the table, and their types must not be kept.
	mayBeHalfChanged := former.IsHalfChanged && !former.IsSound()
	if former.Live != nil && !former.IsPrepared && (mayBeHalfChanged || !t.isAltered(ctx, former.Live)) {
		t.inheritRows(former)
		return nil
	}

	hasRows, err := t.survey(ctx, d)
	if err == nil && hasRows && t.state.IsPrepared {
		t.inheritRows(former)
	}

	// The writers of an unfinished load may still add rows, and only the next Stage would drop its staging table.
	t.wasAdoptedEmpty = err == nil && !hasRows && t.state.IsPrepared && !former.HasLoad() && former.Staged == nil
	return err
}

// whyNotContinued returns why the rows of a definition can't be added to the past rows of a former owner, or "" if they can.
func (c *catalog) whyNotContinued(former tablestate.State, d *tablestream.Definition) string {
	switch {
	case former.Copy == tablestate.CopyCreating:
		return "was left by a copy that has failed"
	case former.Mode != c.cfg.Mode:
		return fmt.Sprintf("was adopted in the mode %s, and had the mode %s", c.cfg.Mode, former.Mode)
	case former.Live.HasOtherSecretThan(d):
		return "has hashed columns, and was adopted without the secret of its former pipeline, so new hashes would not match " +
			"its past rows. Set mask_secret in the pipeline file, so that the secret outlasts a data directory"
	}
	return ""
}

// isAltered reports whether the table no longer has the columns that a pipeline has given it, as when a user has created it again.
func (t *storedTable) isAltered(ctx context.Context, s *shapes.Shape) bool {
	scanner := t.target.Scanner
	l, err := t.newEncoder(t.name, s, false)
	return scanner != nil && err == nil && errors.Is(scanner.CheckColumns(ctx, l.Table, l.Columns), tablescan.ErrAltered)
}

// survey finds out whether a user has prepared the table for a definition. A table that has none of its columns only has
// the same name, and is replaced.
func (t *storedTable) survey(ctx context.Context, d *tablestream.Definition) (hasRows bool, _ error) {
	adopter := t.target.Adopter
	if adopter == nil {
		return false, nil
	}
	found, err := adopter.Survey(ctx, t.name)
	if err != nil {
		return false, err
	}
	if hasPastRows(found) {
		return true, &replica.BlockedError{Err: fmt.Errorf("table %s has the past rows of a pipeline, but not its state, so adopting it "+
			"would erase them. Rename the table", t.name)}
	}

	// A copy replaces the columns of a table too, so no table counts as prepared for it.
	if t.catalog.isCopy() {
		return found.HasRows, nil
	}

	isShared := func(c shapes.Column) bool { return hasColumn(found, c.Name) }
	t.state.IsPrepared = found.HasConstraints || slices.ContainsFunc(t.firstShape(d).SourceColumns(), isShared)
	t.stored = t.state
	return found.HasRows, nil
}

// misfitPause is how long after the start of its load a table waits for a user to alter it.
const misfitPause = 10 * time.Minute

// unlessMisfit returns the error of a step, unless a prepared table has refused a row or a definition.
//
// The user has two remedies: to alter the table, or to correct the source. After the first, the same step succeeds, so the
// table pauses and retries the step. After the second, the refused change is still in the topic, and only a load gets past it.
// So the table asks for a load, unless its last load is recent, or a load would skip changes that the table keeps as past rows.
func (t *storedTable) unlessMisfit(err error) error {
	// A table of the way back can look damaged while its user alters it. So it pauses and retries, instead of giving its rows
	// up.
	if errclass.Is(err, errclass.NeedsLoad) && t.stopsForLoad() {
		return errclass.Reclassify(errclass.Blocked, &replica.BlockedError{Err: needsResyncError{err.Error()}})
	}
	if !t.state.IsPrepared || !errclass.Is(err, errclass.Rejected) {
		return err
	}

	text, remedy := describeMisfit(err)
	if t.isLoadedDirectly() {
		return errclass.Reclassify(errclass.NeedsLoad, fmt.Errorf("%w: %s: %w", replica.ErrNeedsLoad, text, err))
	}

	mayLoad := !t.state.KeepsPastRows() && !t.state.IsWayBack
	if t.state.IsWayBack {
		remedy = "Alter the table in the old database, or correct the new one and run penstock pipeline resync for the table"
	}

	if topic := t.topic; topic != nil && mayLoad && time.Since(topic.loadBeganAt) > misfitPause {
		topic.awaitsLoad = true
		return errclass.Reclassify(errclass.NeedsLoad, fmt.Errorf("%w: %s: %w", replica.ErrNeedsLoad, text, err))
	}
	return errclass.Reclassify(errclass.Blocked, &replica.BlockedError{Err: fmt.Errorf("%s: %w. %s", text, err, remedy)})
}

// describeMisfit returns what it means that a prepared table has refused a step with an error, and what the user can do.
func describeMisfit(err error) (text, remedy string) {
	if _, isOfDefinition := errors.AsType[replica.DefinitionError](err); isOfDefinition {
		return "the prepared table does not fit its source",
			"The pipeline does not change its types or constraints. Alter the table, or rename it to have a new one created"
	}
	return "a row does not fit the prepared table", "Alter the table so that it holds the row"
}

// noteLoad notes when a load has begun, for unlessMisfit. A load from before the task was opened does not count unless the
// table has asked for it, since it may lack the user's correction of the source.
func (ld *loader) noteLoad(r *streamformat.Record) {
	topic := ld.table.topic
	if r.Generation != topic.generation && (topic.awaitsLoad || r.Time().After(ld.openedAt)) {
		topic.loadBeganAt, topic.awaitsLoad = time.Now(), false
	}
	topic.generation = r.Generation
}
