package sqlite

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// SwapTable replaces the table, and creates its indexes and triggers again. Views refer to the table's name, so they stay.
func (d *Dialect) SwapTable(ctx context.Context, s *dialect.Swap) error {
	// The columns are first renamed in the old table, since SQLite then renames them in its indexes and triggers too. A
	// dropped column gets a free name if another column takes its own.
	var freeNames []replica.Alteration
	for _, a := range s.Altered {
		if a.To == nil {
			a.To = &replica.Column{ID: a.From.ID, Name: store.OwnPrefix + "dropped_" + a.From.ID}
			takesName := func(other replica.Alteration) bool {
				return other.To != nil && strings.EqualFold(other.To.Name, a.From.Name)
			}
			if slices.ContainsFunc(s.Altered, takesName) {
				freeNames = append(freeNames, a)
			}
		}
	}
	if err := s.Tx.ExecAll(ctx, d.RenameColumns(s.Table, append(freeNames, s.Altered...))...); err != nil {
		return err
	}

	objects, err := sqldb.List(ctx, s.Tx, objectsQuery+" AND instr(name, '"+store.OwnPrefix+"') <> 1", s.Table.Name.Table)
	if err != nil {
		return err
	}
	if err := replace(ctx, s.Tx, s.Live, s.Staged); err != nil {
		return err
	}
	return store.RestoreObjects(ctx, s.Tx, objects)
}

// CanKeepOwnColumns reports false, since a swap always creates the table again.
func (*Dialect) CanKeepOwnColumns() bool { return false }

// replace drops a table, and gives its name to another, without a change to any view. Both names are in quotes.
func replace(ctx context.Context, tx *batches.Transaction, dropped, renamed string) error {
	err := tx.ExecAll(ctx, "DROP TABLE "+dropped, "PRAGMA legacy_alter_table = ON", "ALTER TABLE "+renamed+" RENAME TO "+dropped)
	return errors.Join(err, tx.ExecAll(ctx, "PRAGMA legacy_alter_table = OFF"))
}

func (d *Dialect) SwapPrepared(ctx context.Context, s *dialect.Swap) error {
	r, err := d.ReplacementOf(ctx, s)
	if err != nil {
		return err
	}
	return d.RejectingRows(s.Tx.ExecAll(ctx, slices.Concat(r.Create, r.Rows(), r.Drop)...))
}

func (d *Dialect) SwapScope(ctx context.Context, s *dialect.Swap) error {
	return d.DefineScope(ctx, s, func(c store.RowCopy) error {
		if len(c.Own) > 0 {
			return store.ErrOwnColumns
		}
		return s.Tx.ExecAll(ctx, d.DeleteScope(s), c.Insert, "DROP TABLE "+s.Staged)
	})
}

// DDL is part of a transaction, and a foreign key goes with its table.

func (*Dialect) DefineAhead(context.Context, *dialect.Swap) error             { return nil }
func (*Dialect) DropReplacedForeignKeys(context.Context, *dialect.Swap) error { return nil }
