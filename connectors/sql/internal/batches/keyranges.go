package batches

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// For an upsert of a row that exists, MySQL tries an insert, undoes it, looks the row up, and updates it. A backfill or another
// mass update changes neighbouring keys in their order, and an UPDATE that walks along such a range needs none of those searches.
// Its statement has a slot for each key of the range, and a mask of the slots that are in use. The rows that it does not find
// are upserted as usual.

const (
	minRangeRows    = 1000 // of a batch; fewer would not make up for the query of the highest key
	minRangePercent = 70   // of the slots that have to be in use
	minRangeWidth   = 20   // a few large rows must not cost a statement for each of the others
)

// keyRange has the rows whose keys follow a first one. The slot of a key without a change is nil.
type keyRange struct {
	first int64
	slots []*Change
	rows  int64
}

// hasRangeShape reports whether the key is one integer, and all values mean the same as texts.
func hasRangeShape(s statements.Statement) bool {
	needsOwnType := func(c *cells.Column) bool {
		isOriginal := c.IsLenient || c.CellCharset != ""
		return isOriginal || c.IsPrepared || c.IsBinary(sqldb.MySQL) || c.Kind == table.Bits || c.Type == "year"
	}

	key := s.Columns[0]
	hasIntegerKey := s.KeyCount == 1 && strings.HasSuffix(key.Type, "int") &&
		slices.Equal(s.Table.Description.Key, []string{key.Name})
	return hasIntegerKey && len(s.Columns) > 1 && !slices.ContainsFunc(s.Columns, needsOwnType)
}

// planRanges divides rows into ranges without changing their order. It returns nil if their keys are too far apart.
func (b *Batch) planRanges(s statements.Statement, rows []*Change) (ranges []keyRange, highest int64) {
	const keyBits = 62 // no sum overflows
	width := min(b.rowsPerStatement(s, rows), maxMySQLParameters/len(s.Columns)-1)
	if width < minRangeWidth {
		return nil, 0
	}

	var previous int64
	var size int
	for _, row := range rows {
		text, _ := b.value(row, 0)
		key, err := strconv.ParseInt(string(text), 10, keyBits)
		if err != nil {
			return nil, 0
		}

		size += row.size
		if ranges == nil || key <= previous || key-ranges[len(ranges)-1].first >= int64(width) || size > maxMySQLBytes {
			if len(ranges)*width*minRangePercent > 100*len(rows) {
				return nil, 0
			}
			ranges, size = append(ranges, keyRange{first: key, slots: make([]*Change, width)}), row.size
		}

		r := &ranges[len(ranges)-1]
		r.slots[key-r.first] = row
		r.rows++
		previous, highest = key, max(highest, key)
	}
	return ranges, highest
}

// upsertRanges upserts rows into MySQL, by ranges if their keys allow it.
func (b *Batch) upsertRanges(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) error {
	ranges, highest := b.planRanges(s, rows)
	if ranges != nil {
		mayUpdate, err := mayUpdateUpTo(ctx, tx, s, highest)
		if err != nil {
			return err
		}
		if !mayUpdate {
			ranges = nil
		}
	}

	var args []any
	for _, r := range ranges {
		args = b.appendRangeArguments(args[:0], s, r)
		missing, err := updateRange(ctx, tx, s, r, args)
		if err != nil {
			return err
		}

		rows = rows[r.rows:]
		if len(missing) > 0 { // the later ranges are likely to lack rows too
			rows = append(missing, rows...)
			break
		}
	}

	_, err := b.runPrepared(ctx, tx, s, rows)
	return err
}

// mayUpdateUpTo reports whether ranges up to a key are allowed, and likely to exist. New rows usually have the highest keys.
func mayUpdateUpTo(ctx context.Context, tx *Transaction, s statements.Statement, highest int64) (bool, error) {
	found, err := sqldb.Texts(ctx, tx, s.SelectKeysFrom(highest, 1))
	if err != nil || len(found) == 0 {
		return false, err
	}
	return tx.AllowsRanges()
}

// appendRangeArguments appends the arguments of [statements.UpdateRange].
func (b *Batch) appendRangeArguments(args []any, s statements.Statement, r keyRange) []any {
	mask := bytes.Repeat([]byte{'0'}, len(r.slots))
	for column := 1; column < len(s.Columns); column++ {
		args = append(args, r.first)
		for i, row := range r.slots {
			var arg any
			if row != nil {
				mask[i] = '1'
				if text, isNull := b.value(row, column); !isNull {
					arg = text
				}
			}
			args = append(args, arg)
		}
	}

	used := bytes.TrimRight(mask, "0")
	return append(args, r.first, r.first+int64(len(used))-1, used, r.first)
}

// updateRange returns the rows that the table lacks.
func updateRange(
	ctx context.Context, tx *Transaction, s statements.Statement, r keyRange, args []any,
) (missing []*Change, _ error) {
	s.Verb = statements.UpdateRange
	prepared, err := tx.prepare(ctx, sqldb.MySQL, s, len(r.slots))
	if err != nil {
		return nil, err
	}
	result, err := prepared.ExecContext(ctx, args...)
	if err != nil {
		return nil, err
	}
	if found, err := result.RowsAffected(); err != nil || found == r.rows {
		return nil, err
	}

	present, err := sqldb.Texts(ctx, tx, s.SelectKeysFrom(r.first, len(r.slots))+" FOR UPDATE") // a snapshot may be outdated
	keys := slices.Concat(present...)
	for i, row := range r.slots {
		if row != nil && !slices.Contains(keys, strconv.FormatInt(r.first+int64(i), 10)) {
			missing = append(missing, row)
		}
	}
	return missing, err
}
