package sink

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// checkOwnColumns returns the error that pauses a table before a load, if that would lose the values in columns which a user has
// added in the target, or other objects of the user. No source can send those again.
func (t *storedTable) checkOwnColumns(ctx context.Context, d *tablestream.Definition) error {
	checker, s := t.target.OwnColumnChecker, &t.state

	// A history keeps all its rows, and a copy is told to replace its table. After an interrupted step, an unknown column may
	// well be one of the source.
	if checker == nil || !t.exists || s.Live == nil || s.Mode == replica.History || t.catalog.isCopy() || s.IsHalfChanged {
		return nil
	}

	// To adopt a table is to have its rows replaced. That also holds if a comparison is tried first, and is given up.
	if s.IsAdopting {
		return nil
	}

	from, err := t.newEncoder(t.name, s.Live, false)
	if err != nil {
		return err
	}
	to, err := t.newEncoder(t.name, t.designer.Evolve(s.Live, d).Next, false)
	if err != nil {
		return err
	}

	var lost []string
	step := &replica.Step{From: from.Table, Table: to.Table}
	err = t.asLongStep(func(ctx context.Context, step *replica.Step) (err error) {
		lost, err = checker.LostColumns(ctx, step)
		return err
	})(ctx, step)
	if err != nil || len(lost) == 0 {
		return err
	}
	return step.LosesColumns(lost)
}
