package mysql

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// MySQL parses each JSON value that it gets, even if the row has that value already. That is most of its work for an update
// of another column. So the rows of a batch are divided by their unchanged columns, and each part is upserted without those.
//
// Such an upsert would insert an incomplete row if the table lacked it. So the rows of a part are first counted and locked,
// and the part is written whole if one is missing. A table with triggers always gets whole rows: a trigger would see a row
// without its large values, or would process a stored value a second time.

// minPartBytes is the size from which the rows of a part make up for its further round trips.
const minPartBytes = 32 << 10

// part is some rows of a batch that leave out the same columns, which may be none.
type part struct {
	leftOut []int
	rows    [][]byte
}

// writeWithoutUnchanged writes a batch that has [replica.Batch.Unchanged].
func (d *Dialect) writeWithoutUnchanged(
	ctx context.Context, tx *batches.Transaction, t *replica.Table, l *batches.Layout, b *replica.Batch,
) error {
	known, err := d.writer.LayoutsOf(ctx, tx, t)
	if err != nil {
		return err
	}

	// A further unique index, or a constraint of a prepared table, might refuse the rows in another order.
	order := make([]int, len(b.Rows))
	for i := range order {
		order[i] = i
	}
	if !known.HasUniqueIndex && !t.IsPrepared {
		slices.SortStableFunc(order, func(x, y int) int { return slices.Compare(b.Unchanged[x], b.Unchanged[y]) })
	}

	parts := divide(b, order)
	mayLeaveOut := slices.ContainsFunc(parts, func(p part) bool { return len(p.leftOut) > 0 })
	if mayLeaveOut {
		if mayLeaveOut, err = d.lacksTriggers(ctx, tx, d.NameOf(t), anyTrigger); err != nil {
			return err
		}
	}
	if !mayLeaveOut {
		return d.writeRows(ctx, tx, t, l, rowwriter.RowsOf(b))
	}

	for _, p := range parts {
		some := &replica.Batch{Op: b.Op, Columns: b.Columns, Schema: b.Schema, Rows: p.rows, ReplacesByKey: b.ReplacesByKey}

		// Besides a missing row, a constraint may refuse the incomplete row that the server would insert. The whole rows then
		// replace any that were written, and their error is the one that counts.
		if len(p.leftOut) > 0 {
			if err = d.updateWithout(ctx, tx, t, l, some, p.leftOut); err == nil {
				continue
			} else if store.IsTransient(ctx, err) {
				return err
			}
		}
		if err := d.writeRows(ctx, tx, t, l, rowwriter.RowsOf(some)); err != nil {
			return err
		}
	}
	return nil
}

// divide returns the rows of a batch in an order, as parts. Successive rows with the same unchanged columns leave those
// out if they are large enough together.
func divide(b *replica.Batch, order []int) (parts []part) {
	for len(order) > 0 {
		next, size := part{leftOut: b.Unchanged[order[0]]}, 0
		for len(order) > 0 && slices.Equal(b.Unchanged[order[0]], next.leftOut) {
			row := b.Rows[order[0]]
			next.rows, size, order = append(next.rows, row), size+len(row), order[1:]
		}
		if size < minPartBytes {
			next.leftOut = nil
		}

		if last := len(parts) - 1; last >= 0 && slices.Equal(parts[last].leftOut, next.leftOut) {
			parts[last].rows = append(parts[last].rows, next.rows...)
		} else {
			parts = append(parts, next)
		}
	}
	return parts
}

// updateWithout writes rows without some of their columns. It fails, and writes nothing, unless the table has all rows.
func (d *Dialect) updateWithout(
	ctx context.Context, tx *batches.Transaction, t *replica.Table, whole *batches.Layout, b *replica.Batch, leftOut []int,
) error {
	present, keyCount := whole.Shape.Table, whole.Shape.KeyCount
	key := whole.Encoders[:keyCount]

	keys := rowwriter.RowsOf(b)
	keys.Verb = statements.Lock
	if err := d.writer.RunRows(ctx, tx, new(batches.NewLayout(present, key, keyCount)), keys); err != nil {
		return err
	}

	written := slices.Clone(key)
	var required []*cells.Column
	for _, e := range whole.Encoders[keyCount:] {
		if !slices.Contains(leftOut, e.Field().Index) {
			written = append(written, e)
		} else if !e.Column().IsNullable {
			required = append(required, e.Column())
		}
	}

	rows := rowwriter.RowsOf(b)
	rows.StandIns = present.ShapeOf(required, 0)
	return d.writeRows(ctx, tx, t, new(batches.NewLayout(present, written, keyCount)), rows)
}
