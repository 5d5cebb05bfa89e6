package batches

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// MinCopiedUpserts is the number of rows from which it pays to ask whether their keys are new.
const MinCopiedUpserts = 100

// upsertsPerQuestion is how many statements are not copied after one of them has had a key that exists.
const upsertsPerQuestion = 8

// upsertMany copies the rows if none of their keys is in the table, as during a snapshot. That takes the server half the
// time of an upsert. Otherwise it merges them, which saves a tenth. If somebody else inserts one of the keys meanwhile,
// the error is that of a record, and the next attempt upserts.
func (b *Batch) upsertMany(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) (int64, error) {
	if s.Table.UnaskedUpserts == 0 {
		existing, err := b.runWithArrays(ctx, tx, s.FindKeySQL(), s.KeyShape.Columns, rows)
		if err != nil {
			return 0, err
		}
		if existing == 0 {
			return b.runCopy(ctx, tx, s, rows)
		}
		s.Table.UnaskedUpserts = upsertsPerQuestion
	}

	s.Table.UnaskedUpserts--
	if s.Table.AllowsMerge && s.HasRequiredColumns() {
		return b.runWithArrays(ctx, tx, s.MergeSQL(), s.Columns, rows)
	}
	return b.runWithArrays(ctx, tx, s.SQL(sqldb.PostgreSQL, len(rows)), s.Columns, rows)
}

// mayCopyUpserts reports whether COPY does what an upsert would, provided that all keys are new.
func mayCopyUpserts(s statements.Statement, rows []*Change) bool {
	return s.Table.AllowsCopy && !s.Table.IsLinked && len(rows) >= MinCopiedUpserts && s.HasPrimaryKey() &&
		!slices.ContainsFunc(rows, func(c *Change) bool { return c.hasLooseKey })
}

// runWithArrays sends the first columns of the rows to PostgreSQL, each as one array. It returns the number of rows
// that the statement has found.
func (b *Batch) runWithArrays(
	ctx context.Context, tx *Transaction, sql string, columns []*cells.Column, rows []*Change,
) (int64, error) {
	arrays, types, size := b.encodeArrays(columns, rows)
	formats := []int16{pgtype.BinaryFormatCode}
	if lockstep.IsMember(ctx) {
		result, err := lockstep.Exec(ctx, lockstep.Statement{SQL: sql, Values: arrays, Types: types, Formats: formats})
		if err != nil {
			return 0, err
		}
		return result.CommandTag.RowsAffected(), nil
	}

	var found int64
	err := tx.withPostgreSQL(func(server *pgconn.PgConn) error {
		const framingBytes, bytesPerParameter = 128, 8
		server.Frontend().Send(reservation(framingBytes + len(sql) + bytesPerParameter*len(arrays) + size))

		result, err := server.ExecParams(ctx, sql, arrays, types, formats, nil).Close()
		found = result.RowsAffected()
		return err
	})
	return found, err
}

// reservation is an empty message that makes room for so many bytes in the driver's buffer. The driver starts each request
// with a small buffer, and would otherwise copy all earlier parameters for nearly each one that it adds.
type reservation int

func (reservation) Frontend()                           {}
func (reservation) Decode([]byte) error                 { return errors.ErrUnsupported }
func (r reservation) Encode(dst []byte) ([]byte, error) { return slices.Grow(dst, int(r)), nil }

// runCopy inserts rows with COPY.
func (b *Batch) runCopy(ctx context.Context, tx *Transaction, s statements.Statement, rows []*Change) (int64, error) {
	buffer := b.buffer[:0]
	for _, row := range rows {
		if s.IsBinary {
			buffer = append(buffer, b.binaryRow(row)...)
		} else {
			buffer = b.appendTextRow(buffer, row)
		}
	}
	b.keepBuffer(buffer)

	return int64(len(rows)), tx.copyRows(ctx, s, bytes.NewReader(buffer))
}

// copyRows runs COPY with rows in the format of the statement's shape.
func (tx *Transaction) copyRows(ctx context.Context, s statements.Statement, rows io.Reader) error {
	if s.IsBinary {
		const signature, noFlags, noExtension = "PGCOPY\n\xff\r\n\x00", "\x00\x00\x00\x00", "\x00\x00\x00\x00"
		rows = io.MultiReader(strings.NewReader(signature+noFlags+noExtension), rows, strings.NewReader("\xff\xff"))
	}
	return tx.withPostgreSQL(func(server *pgconn.PgConn) error {
		_, err := server.CopyFrom(ctx, rows, s.CopySQL())
		return err
	})
}

// appendTextRow appends a line for COPY or LOAD DATA.
func (b *Batch) appendTextRow(dst []byte, row *Change) []byte {
	for i, c := range row.Columns {
		switch value, isNull := b.value(row, i); {
		case isNull:
			dst = append(dst, `\N`...)
		case b.db.Dialect.IsMySQL() && c.IsBinary(b.db.Dialect):
			dst = hex.AppendEncode(dst, value)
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
func (b *Batch) keepBuffer(buffer []byte) {
	if cap(buffer) <= 2*maxBatchBytes {
		b.buffer = buffer
	}
}

// withPostgreSQL calls use with the driver's connection, which takes parameters as they are encoded.
func (tx *Transaction) withPostgreSQL(use func(*pgconn.PgConn) error) error {
	return tx.Conn.Raw(func(conn any) error { return use(conn.(*stdlib.Conn).Conn().PgConn()) })
}

// RunGroup is [lockstep.Run] in the transaction.
func (tx *Transaction) RunGroup(ctx context.Context, first []string, jobs []lockstep.Job) (errs []error, _ error) {
	err := tx.withPostgreSQL(func(server *pgconn.PgConn) (err error) {
		errs, err = lockstep.Run(ctx, server, first, jobs)
		return err
	})
	return errs, err
}
