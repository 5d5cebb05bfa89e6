package sink

import (
	"bytes"
	"context"
	"encoding/hex"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// allowsCopyQuery asks whether COPY does what INSERT would. It does not for views, rules and the security of rows.
const allowsCopyQuery = `
SELECT COALESCE(bool_and(relkind IN ('r', 'p') AND NOT relhasrules AND NOT relrowsecurity), false)
FROM pg_class WHERE oid = to_regclass($1)`

// minCopiedUpserts is the number of rows from which it pays to ask whether their keys are new.
const minCopiedUpserts = 100

// upsertMany copies the rows if none of their keys is in the table, as during a snapshot. That takes the server half the
// time of an upsert. If somebody else inserts one of the keys meanwhile, the error is that of a record, and the next
// attempt upserts.
func (t *task) upsertMany(ctx context.Context, tx *transaction, s statement, rows []*change) (int64, error) {
	existing, err := t.runWithArrays(ctx, tx, s.findKeySQL(), s.keyShape.columns, rows)
	switch {
	case err != nil:
		return 0, err
	case existing == 0:
		return t.runCopy(ctx, tx, s, rows)
	}
	return t.runWithArrays(ctx, tx, s.sql(sqldb.PostgreSQL, len(rows)), s.columns, rows)
}

// mayCopyUpserts reports whether COPY does what an upsert would, provided that all keys are new.
func mayCopyUpserts(s statement, rows []*change) bool {
	return s.table.allowsCopy && !s.table.isLinked && len(rows) >= minCopiedUpserts &&
		hasSameNames(namesOf(s.keyShape.columns), s.table.description.Key) &&
		!slices.ContainsFunc(rows, func(c *change) bool { return c.hasLooseKey })
}

// runWithArrays sends the first columns of the rows to PostgreSQL, each as one array. It returns the number of rows
// that the statement has found.
func (t *task) runWithArrays(
	ctx context.Context, tx *transaction, sql string, columns []*column, rows []*change,
) (int64, error) {
	arrays, types := make([][]byte, len(columns)), make([]uint32, len(columns))
	buffer := t.buffer[:0]
	for i, c := range columns {
		start := len(buffer)
		buffer, types[i] = t.batch.appendArray(buffer, c.Type, rows, i)
		arrays[i] = buffer[start:]
	}
	t.keepBuffer(buffer)

	var found int64
	err := tx.withPostgreSQL(func(server *pgconn.PgConn) error {
		formats := []int16{pgtype.BinaryFormatCode}
		result, err := server.ExecParams(ctx, sql, arrays, types, formats, nil).Close()
		found = result.RowsAffected()
		return err
	})
	return found, err
}

// runCopy inserts rows with COPY, in its text format.
func (t *task) runCopy(ctx context.Context, tx *transaction, s statement, rows []*change) (int64, error) {
	buffer := t.buffer[:0]
	for _, row := range rows {
		for i, c := range s.columns {
			switch value, isNull := t.batch.value(row, i); {
			case isNull:
				buffer = append(buffer, `\N`...)
			case c.kind == bytesKind:
				buffer = hex.AppendEncode(append(buffer, `\\x`...), value)
			default:
				buffer = appendEscaped(buffer, value)
			}
			buffer = append(buffer, '\t')
		}
		buffer[len(buffer)-1] = '\n'
	}
	t.keepBuffer(buffer)

	return int64(len(rows)), tx.withPostgreSQL(func(server *pgconn.PgConn) error {
		_, err := server.CopyFrom(ctx, bytes.NewReader(buffer), s.copySQL())
		return err
	})
}

// copyEscapes has the letter that follows a backslash in the place of a byte, or 0.
var copyEscapes = [256]byte{'\\': '\\', '\t': 't', '\n': 'n', '\r': 'r'}

func appendEscaped(dst, text []byte) []byte {
	start := 0
	for i, b := range text {
		if letter := copyEscapes[b]; letter != 0 {
			dst, start = append(append(dst, text[start:i]...), '\\', letter), i+1
		}
	}
	return append(dst, text[start:]...)
}

// keepBuffer keeps a buffer for the next statement, unless it is unusually large.
func (t *task) keepBuffer(buffer []byte) {
	if cap(buffer) <= 2*maxBatchBytes {
		t.buffer = buffer
	}
}

// withPostgreSQL calls use with the driver's connection, which takes parameters as they are encoded.
func (tx *transaction) withPostgreSQL(use func(*pgconn.PgConn) error) error {
	return tx.conn.Raw(func(conn any) error { return use(conn.(*stdlib.Conn).Conn().PgConn()) })
}
