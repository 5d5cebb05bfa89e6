package batches

import (
	"context"
	"errors"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/statements"
)

// rowsPerBulk is the number of rows in a statement of a load into SQLite.
const rowsPerBulk = 16

// upsertInBulk writes rows into SQLite. It leaves the last ones to the driver, and all from a large or a refused row on.
func (b *Batch) upsertInBulk(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) error {
	err := tx.Conn.Raw(func(conn any) error {
		bulk, err := sqldb.PrepareBulk(conn, s.SQL(sqldb.SQLite, rowsPerBulk))
		if err != nil {
			return err
		}
		defer bulk.Close()

		isText := make([]bool, len(s.Columns))
		for i, c := range s.Columns {
			isText[i] = c.TakesOnlyText(sqldb.SQLite)
		}
		for ; len(rows) >= rowsPerBulk && ctx.Err() == nil; rows = rows[rowsPerBulk:] {
			size := 0
			for _, row := range rows[:rowsPerBulk] {
				if size += row.size; size > sqldb.BulkBytes {
					return nil
				}
				b.bindRow(bulk, row, isText)
			}
			if err := bulk.Exec(); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
	if err == nil || errors.Is(err, sqldb.ErrNeedsDriver) {
		_, err = b.runPrepared(ctx, tx, s, rows)
	}
	return err
}

// bindRow binds the values of [cells.Argument], and saves its allocations for texts and integers.
func (b *Batch) bindRow(bulk *sqldb.BulkStatement, row *Change, isText []bool) {
	for i, c := range row.Columns {
		value, isNull := b.value(row, i)
		if !isNull && isText[i] {
			bulk.BindText(value)
			continue
		}
		if !isNull && c.Kind == table.Int64 {
			if n, err := strconv.ParseInt(string(value), 10, 64); err == nil {
				bulk.Bind(n)
				continue
			}
		}
		bulk.Bind(cells.Argument(sqldb.SQLite, c, value, isNull))
	}
}
