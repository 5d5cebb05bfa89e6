package sink

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// shortcutsQuery asks whether COPY does what INSERT would. It does not for views, rules and the security of rows, and it
// reads "1" as a day where the column is an INTERVAL DAY. The query also asks whether MERGE INTO ONLY can be used.
const shortcutsQuery = `
SELECT COALESCE(bool_and(relkind IN ('r', 'p') AND NOT relhasrules AND NOT relrowsecurity AND NOT EXISTS (
		SELECT FROM pg_attribute WHERE attrelid = pg_class.oid AND format_type(atttypid, atttypmod) LIKE 'interval %')),
		false),
	COALESCE(bool_and(relkind = 'r'), false) AND current_setting('server_version_num')::int >= 150000
FROM pg_class WHERE oid = to_regclass($1)`

// minCopiedUpserts is the number of rows from which it pays to ask whether their keys are new.
const minCopiedUpserts = 100

// upsertsPerQuestion is how many statements are not copied after one of them has had a key that exists.
const upsertsPerQuestion = 8

// upsertMany copies the rows if none of their keys is in the table, as during a snapshot. That takes the server half the
// time of an upsert. Otherwise it merges them, which saves a tenth. If somebody else inserts one of the keys meanwhile,
// the error is that of a record, and the next attempt upserts.
func (t *task) upsertMany(ctx context.Context, tx *transaction, s statement, rows []*change) (int64, error) {
	if s.table.unaskedUpserts == 0 {
		existing, err := t.runWithArrays(ctx, tx, s.findKeySQL(), s.keyShape.columns, rows)
		if err != nil {
			return 0, err
		}
		if existing == 0 {
			return t.runCopy(ctx, tx, s, rows)
		}
		s.table.unaskedUpserts = upsertsPerQuestion
	}

	s.table.unaskedUpserts--
	if s.table.allowsMerge && s.hasRequiredColumns() {
		return t.runWithArrays(ctx, tx, s.mergeSQL(), s.columns, rows)
	}
	return t.runWithArrays(ctx, tx, s.sql(sqldb.PostgreSQL, len(rows)), s.columns, rows)
}

// hasRequiredColumns reports whether a row of the shape can be inserted. An upsert refuses any other, but MERGE would
// take it if its key exists.
func (s *shape) hasRequiredColumns() bool {
	return !slices.ContainsFunc(s.table.description.Columns, func(c sqldb.Column) bool {
		isRequired := !c.IsNullable && !c.HasDefault && !c.IsAutoIncrement && !c.IsGenerated
		return isRequired && !slices.Contains(s.columns, s.table.columns[c.Name])
	})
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
	ctx context.Context, tx *transaction, sql string, columns []*cells.Column, rows []*change,
) (int64, error) {
	arrays, types := make([][]byte, len(columns)), make([]uint32, len(columns))
	buffer := t.buffer[:0]
	for i, c := range columns {
		start := len(buffer)
		buffer, types[i] = t.batch.appendArray(buffer, c, rows, i)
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

// appendArray appends one column of the rows as an array, and returns its type.
func (b *batch) appendArray(dst []byte, c *cells.Column, rows []*change, index int) (_ []byte, oid uint32) {
	element := cells.ArrayType(c, rows[0].isBinary)

	const dimensions, mayHaveNulls, firstIndex = 1, 1, 1
	for _, n := range [...]uint32{dimensions, mayHaveNulls, element.OID, uint32(len(rows)), firstIndex} {
		dst = binary.BigEndian.AppendUint32(dst, n)
	}
	for _, row := range rows {
		if value, isNull := b.value(row, index); isNull {
			dst = binary.BigEndian.AppendUint32(dst, nullLength)
		} else {
			dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(value))), value...)
		}
	}
	return dst, element.ArrayOID
}

// runCopy inserts rows with COPY.
func (t *task) runCopy(ctx context.Context, tx *transaction, s statement, rows []*change) (int64, error) {
	buffer := t.buffer[:0]
	for _, row := range rows {
		if s.isBinary {
			buffer = append(buffer, t.batch.binaryRow(row)...)
		} else {
			buffer = t.batch.appendTextRow(buffer, row)
		}
	}
	t.keepBuffer(buffer)

	return int64(len(rows)), tx.copyRows(ctx, s, bytes.NewReader(buffer))
}

// copyRows runs COPY with rows in the format of the statement's shape.
func (tx *transaction) copyRows(ctx context.Context, s statement, rows io.Reader) error {
	if s.isBinary {
		const signature, noFlags, noExtension = "PGCOPY\n\xff\r\n\x00", "\x00\x00\x00\x00", "\x00\x00\x00\x00"
		rows = io.MultiReader(strings.NewReader(signature+noFlags+noExtension), rows, strings.NewReader("\xff\xff"))
	}
	return tx.withPostgreSQL(func(server *pgconn.PgConn) error {
		_, err := server.CopyFrom(ctx, rows, s.copySQL())
		return err
	})
}

func (b *batch) appendTextRow(dst []byte, row *change) []byte {
	for i, c := range row.columns {
		switch value, isNull := b.value(row, i); {
		case isNull:
			dst = append(dst, `\N`...)
		case c.Kind == table.Bytes:
			dst = hex.AppendEncode(append(dst, `\\x`...), value)
		default:
			dst = appendEscaped(dst, value)
		}
		dst = append(dst, '\t')
	}
	dst[len(dst)-1] = '\n'
	return dst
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
