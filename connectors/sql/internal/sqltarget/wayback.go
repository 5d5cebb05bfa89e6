package sqltarget

import (
	"context"
	"errors"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// IsAttaching implements [replica.FallbackTarget].
func (r *Target) IsAttaching() bool { return r.Attaches }

// Attach implements [replica.FallbackTarget].
func (r *Target) Attach(ctx context.Context, s *replica.Step) error {
	if err := r.Dialect.PrepareNamespaceOnce(ctx, s.Table.Name); err != nil {
		return err
	}
	mark, err := r.FindCutoverMark(ctx, s.Table.Name)
	if err != nil {
		return err
	}

	return r.Define(ctx, s, func(tx *batches.Transaction) error {
		if mark == nil {
			return nil
		}
		return tx.ExecAll(ctx, mark.Removal)
	})
}

// CheckFallback implements [replica.FallbackTarget].
func (r *Target) CheckFallback(ctx context.Context, t *replica.Table) error {
	var obstacles []string
	err := r.InTransaction(ctx, func(tx *batches.Transaction) (err error) {
		if obstacles, err = r.Dialect.FindObstacles(ctx, tx, t); err != nil {
			return err
		}

		if _, err = r.fit(ctx, tx, &replica.Step{Table: t}); table.IsRejection(err) {
			obstacles, err = append(obstacles, err.Error()), nil
		}
		return err
	})
	if err != nil || len(obstacles) == 0 {
		return err
	}
	return &replica.BlockedError{Err: errors.New("the way back can't write it: " + strings.Join(obstacles, "; "))}
}

// fillOldColumn is for a column that both the source and the user have added to a table of the way back. It gives the older
// rows the value that they have in the source. If that is null, it removes no value, and the table waits for the user.
func (f *fitting) fillOldColumn(ctx context.Context, tx *batches.Transaction, s *replica.Step, i int) error {
	r, column := f.target, f.columns[i]
	for c, v := range s.Fills() {
		if c.ID != s.Table.Columns[i].ID {
			continue
		}

		constant, isExact := catalog.Constant(r.DB, column, v)
		if !isExact {
			return replica.Misfit([]string{"only a resync can give the older rows their value in column " + column.Name})
		}
		err := tx.ExecAll(ctx, r.Dialect.FillColumn(f.present, column, constant))
		if r.IsBadValue(err) {
			return table.Reject(err)
		}
		return err
	}

	hasValues, err := sqldb.HasRows(ctx, tx, "FROM "+r.Quoted(s.Table)+" WHERE "+r.Quote(column.Name)+" IS NOT NULL")
	if hasValues {
		return replica.Misfit([]string{"the new column " + column.Name + " must be null in all rows, as it was in the source"})
	}
	return err
}

// PrepareSwap runs the DDL for the swap of a table of the way back. The swap itself shares a transaction with other tables,
// which DDL would commit in some databases.
func (r *Target) PrepareSwap(ctx context.Context, step *replica.Step) error {
	return r.Define(ctx, step, func(tx *batches.Transaction) error {
		if err := r.addMissingColumns(ctx, tx, step); err != nil {
			return err
		}

		live := *step.Table
		live.IsStaged = false
		return r.Dialect.DefineAhead(ctx, r.NewSwap(tx, &replica.Step{Table: &live}))
	})
}

// CleanUpSwap drops the tables that a swap has left after [Target.PrepareSwap].
func (r *Target) CleanUpSwap(ctx context.Context, name replica.Name) error {
	quote := r.QuoteTable
	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		return tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+quote(r.OwnName("new", name))+", "+quote(r.OwnName("old", name)))
	})
}
