package tabletarget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
)

var errOtherColumns = fmt.Errorf("%w: its source has other columns now", replica.ErrNeedsLoad)

func (a *adapter) Alter(ctx context.Context, s *replica.Step) error {
	alterer, canAlter := a.target.(Alterer)
	alteration, isRepeatable := alterationOf(s)
	if !canAlter || !isRepeatable {
		return errOtherColumns
	}

	err := a.change(ctx, s, func(rows rowStore) error { return alterer.Alter(ctx, rows.described, alteration) })
	if errors.Is(err, errors.ErrUnsupported) {
		return errOtherColumns
	}
	return err
}

// alterationOf returns what a step changes. It reports false if a column gets another type, or the former name of another column.
func alterationOf(s *replica.Step) (_ Alteration, isRepeatable bool) {
	alteration := Alteration{Renamed: map[string]string{}}
	for _, change := range s.Alterations() {
		hadName := func(c replica.Column) bool { return strings.EqualFold(c.Name, change.To.Name) }
		switch {
		case change.To == nil:
			alteration.Dropped = append(alteration.Dropped, change.From.Name)
		case s.Retypes(change), slices.ContainsFunc(s.From.Columns, hadName):
			return alteration, false
		case change.From == nil:
			alteration.Added = append(alteration.Added, Column{Name: change.To.Name, Type: change.To.Type})
		default:
			alteration.Renamed[change.From.Name] = change.To.Name
		}
	}
	return alteration, true
}

// Rename copies a table with past rows, which exist nowhere else. A mirror only passes on its settings, and is then
// loaded under its new name.
func (a *adapter) Rename(ctx context.Context, s *replica.Step) error {
	from := s.From.Name.Table
	if _, err := a.states.check(ctx, from, s); err != nil {
		return err
	}

	hasPastRows := s.From.ColumnWith(replica.RoleOp) != nil || s.From.ColumnWith(replica.RoleDeleted) != nil
	if !hasPastRows {
		if err := a.createSuccessor(ctx, s); err != nil {
			return err
		}
		return cmp.Or(a.remove(ctx, from), errors.ErrUnsupported)
	}
	if err := a.copyTable(ctx, s); err != nil {
		return err
	}
	return a.remove(ctx, from)
}

// remove removes a table, its staging tables and its state.
func (a *adapter) remove(ctx context.Context, name string) error {
	for _, dropped := range []string{stagingPrefix + name, emptyPrefix + name, name} {
		if err := a.target.Drop(ctx, dropped); err != nil {
			return err
		}
	}
	return a.states.write(ctx, name, storedState{})
}

// createSuccessor creates the empty table for a rename, which does not count as existing until it gets a state. It does
// nothing if an earlier attempt has already dropped the old table.
func (a *adapter) createSuccessor(ctx context.Context, s *replica.Step) error {
	to := a.describe(s.Table)
	to.FormerName = s.From.Name.Table
	if exists, err := a.target.Exists(ctx, to.FormerName); err != nil || !exists {
		return err
	}

	if err := a.states.write(ctx, to.Name, storedState{IsPartial: true}); err != nil {
		return err
	}
	return a.recreate(ctx, to)
}

func (a *adapter) copyTable(ctx context.Context, s *replica.Step) error {
	if a.reader == nil {
		return &replica.BlockedError{Err: fmt.Errorf("the target can't move rows to another table. Save the rows of %s elsewhere, "+
			"and drop that table", s.From.Name)}
	}

	if err := a.createSuccessor(ctx, s); err != nil {
		return err
	}
	if err := a.rowsOf(s.From).copyTo(ctx, a.describe(s.Table)); err != nil {
		return err
	}
	return a.states.store(ctx, s)
}
