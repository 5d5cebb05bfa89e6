package sqltarget

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
)

// Create implements [replica.Target].
func (r *Target) Create(ctx context.Context, s *replica.Step) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}
	if err := r.Dialect.PrepareNamespaceOnce(ctx, s.Table.Name); err != nil {
		return err
	}

	if err := r.Full.PrepareTypesFor(ctx, s); err != nil {
		return err
	}

	r.ForgetIndexes(s.Table)
	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		if !lockstep.IsMember(ctx) { // if somebody has dropped the namespace, a member fails and tries again alone
			if err := r.PrepareNamespace(ctx, tx, s.Table.Name); err != nil {
				return err
			}
		}
		if err := r.StoreState(ctx, tx, s); err != nil {
			return err
		}
		if err := r.Full.TakeNameOfPartition(ctx, tx, s.Table.Name); err != nil {
			return err
		}
		if err := r.Dialect.FreeName(ctx, tx, s.Table.Name); err != nil {
			return err
		}
		return r.Dialect.AllowingWidth(ctx, tx, s.Table, func() error { return r.Full.CreateFor(ctx, tx, s, s.Table) })
	})
}

// Stage implements [replica.Target].
func (r *Target) Stage(ctx context.Context, s *replica.Step) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}
	if s.State.Revision == 1 {
		if err := r.Dialect.PrepareNamespaceOnce(ctx, s.Table.Name); err != nil {
			return err
		}
	}

	if err := r.Full.PrepareTypesFor(ctx, s); err != nil {
		return err
	}
	if types := r.Dialect.UserTypes(); types != nil {
		if err := types.FollowComposites(ctx, s); err != nil {
			return err
		}
	}

	return r.Define(ctx, s, func(tx *batches.Transaction) error {
		staged := s.Table
		if staged.IsPrepared {
			f, err := r.fit(ctx, tx, s)
			if err != nil {
				return err
			}
			if staged, err = f.stagingTable(ctx, tx); err != nil {
				return err
			}
		}

		if err := tx.ExecAll(ctx, "DROP TABLE IF EXISTS "+r.Quoted(s.Table)); err != nil {
			return err
		}
		return r.Full.CreateFor(ctx, tx, s, staged)
	})
}

// Alter implements [replica.Target].
func (r *Target) Alter(ctx context.Context, s *replica.Step) error {
	if err := r.ReadServer(ctx); err != nil {
		return err
	}

	defaults, err := r.defaultsFor(s)
	if err != nil {
		return err
	}

	alterations, err := r.Full.ClearForAlter(ctx, s)
	if err != nil {
		return err
	}

	err = r.Define(ctx, s, func(tx *batches.Transaction) error {
		if s.Table.IsPrepared {
			return r.alterPrepared(ctx, tx, s)
		}
		return r.Dialect.AlterTable(ctx, tx, s, alterations, defaults)
	})
	return r.Full.UnlessTypeIsInTheWay(ctx, s, err)
}

// defaultsFor returns the clauses that give older rows the values of a step's fills, by the IDs of their columns.
func (r *Target) defaultsFor(s *replica.Step) (map[string]string, error) {
	clauses := map[string]string{}
	for c, v := range s.Fills() {
		constant, isExact := catalog.Constant(r.DB, cells.Declare(r.DB.Dialect, c.Name, c.Native), v)
		if !isExact {
			return nil, fmt.Errorf("%w: the value of the new column %s can't be a default", replica.ErrNeedsLoad, c.Name)
		}
		clauses[c.ID] = " DEFAULT " + constant
	}
	return clauses, nil
}

// Rename implements [replica.Target].
func (r *Target) Rename(ctx context.Context, s *replica.Step) error {
	from, to := s.From.Name, s.Table.Name
	statements := slices.Insert(r.Dialect.RenameTable(s.From, s.Table), 0, "DROP TABLE IF EXISTS "+r.QuoteTable(r.OwnName("new", from)))

	r.Cache.Layouts.Clear()
	r.ForgetIndexes(s.Table)
	return r.InTransaction(ctx, func(tx *batches.Transaction) error {
		for _, step := range []func() error{
			func() error { return r.PrepareNamespace(ctx, tx, to) },
			func() error { return r.Dialect.FreeName(ctx, tx, to) },
			func() error { return r.CheckRevision(ctx, tx, from, s.State) },
			func() error { return r.ForgetRanges(ctx, tx, from) },
			func() error { return r.Full.MoveRecord(ctx, tx, from, to) },
			func() error { return r.DeleteState(ctx, tx, to) },
			func() error { return r.InsertState(ctx, tx, to, s.State) },
			func() error { return tx.ExecAll(ctx, statements...) },
		} {
			if err := step(); err != nil {
				return err
			}
		}
		return r.DeleteState(ctx, tx, from)
	})
}

// Truncate implements [replica.Target].
func (r *Target) Truncate(ctx context.Context, s *replica.Step) error {
	return r.Define(ctx, s, func(tx *batches.Transaction) error { return r.Dialect.TruncateTable(ctx, tx, s.Table) })
}

// Swap implements [replica.Target]. The swaps themselves are in the file swap.go of each dialect.
func (r *Target) Swap(ctx context.Context, step *replica.Step) error {
	if step.Scope != nil {
		return r.Full.UnlessViolation(step.Table, r.Dialect.SwapScope(ctx, r.NewSwap(nil, step)))
	}
	if r.IsCopy { // two swaps at once could drop the same foreign key
		r.swapping.Lock()
		defer r.swapping.Unlock()
	}

	record, err := r.Full.ClearForSwap(ctx, step)
	if err != nil {
		return err
	}

	err = r.Define(ctx, step, func(tx *batches.Transaction) error {
		s := r.NewSwap(tx, step)
		s.Record = record
		if err := r.swap(ctx, s); err != nil {
			return err
		}
		return r.Full.UpdateRecord(ctx, s)
	})
	return r.Full.UnlessViolation(step.Table, err)
}

func (r *Target) swap(ctx context.Context, s *dialect.Swap) (err error) {
	if s.Present, err = r.Describe(ctx, s.Tx, r.NameOf(s.Table)); err != nil {
		return err
	}
	if s.Present.Description.IsView {
		return &replica.BlockedError{Err: fmt.Errorf("%s is a view, which can't be adopted. Drop it", s.Present.Name)}
	}

	if s.From != nil {
		isGone := func(a replica.Alteration) bool { return a.From == nil || s.Present.Columns[a.From.Name] == nil }
		s.Altered = slices.DeleteFunc(s.Alterations(), isGone)
	}
	if r.IsCopy {
		if err := r.clearForCopy(ctx, s); err != nil {
			return err
		}
	}

	if !s.Table.IsPrepared {
		return r.Dialect.SwapTable(ctx, s)
	}
	if err := r.addMissingColumns(ctx, s.Tx, s.Step); err != nil {
		return err
	}
	return r.Dialect.SwapPrepared(ctx, s)
}
