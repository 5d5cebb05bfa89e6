package sink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// penstock copy runs a pipeline in two steps, which replica.copy names. In the first, a table that exists keeps its rows: its
// staging table waits like one whose swap was refused (lateswap.go). When all tables of all targets are loaded, the command
// starts the sinks again for the second step, which swaps the tables in.

const maxFormerCopies = 8

func (c *catalog) isCopy() bool { return c.cfg.Copy != "" }

func (c *catalog) holdsSwaps() bool { return c.cfg.Copy == copies.Loads }

// copyObstacle returns why a copy may not take a table that exists, or nil.
func (c *catalog) copyObstacle(s *tablestate.State, source replica.Name) error {
	switch {
	case slices.Contains(s.FormerOwners, c.cfg.Owner):
		return errors.New("was taken over by another copy or pipeline. Run only one at a time")
	case s.Copy == tablestate.CopyCreating:
		return nil
	case s.Version != 0 && s.Copy == "":
		return fmt.Errorf("belongs to a pipeline (%.200s), and a copy never replaces such a table. Drop it, or choose another target",
			s.Owner)
	case c.cfg.Mode != replica.Mirror || s.KeepsPastRows():
		return errors.New("can't be replaced, since this target only appends rows. Remove the table, or choose another target")
	case !matchesAny(c.cfg.Adopted, source):
		return errors.New("exists already. To replace it, add --replace. A SQL target also takes --append or --upsert")
	}
	return nil
}

// firstCopyState returns the CopyState of a table that is about to be created or taken.
func (t *storedTable) firstCopyState(former tablestate.State) tablestate.CopyState {
	switch {
	case !t.catalog.isCopy():
		return ""
	case !t.exists || former.Copy == tablestate.CopyCreating:
		return tablestate.CopyCreating
	}
	return tablestate.CopyReplacing
}

// holdSwap lets a complete staging table wait for the second step.
func (ld *loader) holdSwap(ctx context.Context) error {
	if replacer := ld.target.Replacer; replacer != nil {
		keep := func(ctx context.Context, s *replica.Step) error { return replacer.KeepConstraints(ctx, s.Table) }
		if err := ld.table.asLongStep(keep)(ctx, &replica.Step{Table: ld.table.encoder.Table}); err != nil {
			return err
		}
	}

	ld.table.state.HoldSwap()
	ld.writer.isDirty = true
	return nil
}

// finishCopy does the second step of a copy for a table. It is called for each record of the table, and does nothing in the
// first step.
func (ld *loader) finishCopy(ctx context.Context) error {
	if ld.cfg.Copy != copies.Finishes {
		return nil
	}
	// Each copy has an owner of its own. The list of former owners is cut, or it would grow with each copy into a lake, whose
	// tables keep their state.
	ld.table.state.FormerOwners = ld.table.state.FormerOwners[max(len(ld.table.state.FormerOwners)-maxFormerCopies, 0):]
	if ld.table.state.Copy = tablestate.CopyFinished; ld.table.state.IsHeld() {
		return ld.swapCopy(ctx)
	}
	return nil
}

// swapCopy swaps a table in, and names what that has dropped or changed.
func (ld *loader) swapCopy(ctx context.Context) error {
	replacer := ld.target.Replacer
	if replacer == nil {
		return ld.swap(ctx)
	}

	before, err := replacer.ListParts(ctx, ld.table.name)
	if err != nil {
		return err
	}
	if err := ld.swap(ctx); err != nil {
		return err
	}
	after, err := replacer.ListParts(ctx, ld.table.name)
	if err != nil {
		return err
	}

	// A message has a limited length, so a wide table gets several.
	const changesPerMessage = 15
	for changes := range slices.Chunk(describeChanges(before, after), changesPerMessage) {
		ld.task.Status.Set(connectapi.Condition{
			Code:     replica.CodeRedefined,
			Subject:  connectapi.Subject{Topic: ld.table.state.Topic, Table: ld.table.name.String(), Column: changes[0].part},
			Severity: connectapi.SeverityWarning,
			Message:  fmt.Sprintf("in table %s, the copy has %s", ld.table.name, joinChanges(changes)),
		})
	}
	return nil
}

// partChange is what a swap has done to a part of a table.
type partChange struct{ part, text string }

// describeChanges compares two results of [replica.Replacer.ListParts].
func describeChanges(before, after map[string]string) (changes []partChange) {
	isDropped := func(part string) bool {
		_, existed := before[part]
		_, exists := after[part]
		return existed && !exists
	}

	for _, part := range slices.Sorted(maps.Keys(before)) {
		switch _, owner, _ := strings.Cut(part, " of "); {
		case isDropped(owner):
		case isDropped(part):
			changes = append(changes, partChange{part, "dropped " + part})
		case !strings.EqualFold(before[part], after[part]):
			changes = append(changes, partChange{part, fmt.Sprintf("changed %s from %.60s to %.60s", part, before[part], after[part])})
		}
	}
	return changes
}

func joinChanges(changes []partChange) string {
	texts := make([]string, len(changes))
	for i, c := range changes {
		texts[i] = c.text
	}
	return strings.Join(texts, "; ")
}

// describeCopy shows a table as streaming exactly if it has done the present step of the copy. The command takes that state as
// the sign that it can go on.
func (t *tableReplica) describeCopy(s *tablestate.State, status *connectapi.TableStatus) {
	switch {
	case s.IsHeld() && t.catalog.holdsSwaps():
		status.State = connectapi.TableStreaming
	case s.IsHeld(), t.cfg.Copy == copies.Finishes && s.Copy != tablestate.CopyFinished && status.State == connectapi.TableStreaming:
		status.State = connectapi.TableLoading
	}
}
