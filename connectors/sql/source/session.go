package source

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// marker begins all statements. A task waits for open transactions, and by the marker it leaves out those of other tasks.
const marker = "/* penstock jdbc-source */ "

// session is a connection whose results are text. No driver holds more of a result than it has to (I4).
type session struct {
	db   *sqldb.DB
	conn *sql.Conn

	isolation string
}

// connectError is the error of a session that could not begin.
type connectError struct{ error }

func (e connectError) Unwrap() error { return e.error }

// withSession calls use with a connection of the pool.
func withSession(ctx context.Context, db *sqldb.DB, cfg Config, use func(*session) error) error {
	err := checkFile(db)
	var conn *sql.Conn
	if err == nil {
		conn, err = db.Conn(ctx)
	}
	if err != nil {
		return connectError{fmt.Errorf("connecting to %s: %w", db, err)}
	}
	defer func() { _ = conn.Close() }()

	for _, statement := range setupStatements(db.Dialect, cfg.Isolation) {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return connectError{fmt.Errorf("running %s in %s: %w", statement, db, err)}
		}
	}
	return use(&session{db, conn, cfg.Isolation})
}

// query runs a statement. It calls onColumns once, and then onRow for each row, unless they are nil. A value is nil for
// NULL, and is valid until onRow returns. If either returns an error, the session can't be used any more.
func (s *session) query(
	ctx context.Context, statement string, onColumns func([]sqldb.Column) error, onRow func([][]byte) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	handler := resultHandler{onColumns, onRow, cancel}
	if onColumns == nil {
		handler.onColumns = func([]sqldb.Column) error { return nil }
	}
	if onRow == nil {
		handler.onRow = func([][]byte) error { return nil }
	}

	if s.db.Dialect.IsMySQL() {
		return handler.readPrepared(ctx, s.conn, marker+statement)
	}
	if s.db.Dialect != sqldb.PostgreSQL {
		return handler.readRows(s.conn.QueryContext(ctx, marker+statement))
	}
	// This avoids the allocations of database/sql, which cost more than everything else.
	return s.conn.Raw(func(conn any) error {
		return handler.readInTransaction(ctx, conn.(*stdlib.Conn).Conn().PgConn(), beginStatements(s.isolation), statement)
	})
}

// queryRow returns the last row of a small result, with "" for NULL. It returns nil if there is none.
func (s *session) queryRow(ctx context.Context, statement string) (values []string, err error) {
	err = s.query(ctx, statement, nil, func(row [][]byte) error {
		values = values[:0]
		for _, value := range row {
			values = append(values, string(value))
		}
		return nil
	})
	return values, err
}

type resultHandler struct {
	onColumns func([]sqldb.Column) error
	onRow     func([][]byte) error
	cancel    func() // without it, closing a result would read all the rest
}

// readInTransaction sends a query of PostgreSQL together with the beginning and the end of its transaction.
func (h resultHandler) readInTransaction(ctx context.Context, conn *pgconn.PgConn, begin []string, query string) error {
	batch := &pgconn.Batch{}
	for _, statement := range append(begin, query, "COMMIT") {
		batch.ExecParams(marker+statement, nil, nil, nil, nil)
	}

	results := conn.ExecBatch(ctx, batch)
	var err error
	for i := 0; err == nil && results.NextResult(); i++ {
		if i == len(begin) {
			err = h.readPostgreSQL(results.ResultReader())
		} else {
			_, err = results.ResultReader().Close()
		}
	}
	err = cmp.Or(err, results.Close())

	if hasFailed := conn.TxStatus() == 'E'; hasFailed {
		_ = conn.Exec(ctx, marker+"ROLLBACK").Close() // this fails only with the connection
	}
	return err
}

func (h resultHandler) readPostgreSQL(result *pgconn.ResultReader) error {
	var err error
	if fields := result.FieldDescriptions(); fields != nil {
		columns := make([]sqldb.Column, len(fields))
		for i, field := range fields {
			columns[i] = postgreSQLColumn(field)
		}
		err = h.onColumns(columns)
	}
	for err == nil && result.NextRow() {
		err = h.onRow(result.Values())
	}

	if err != nil {
		h.cancel()
		_, _ = result.Close()
		return err
	}
	_, err = result.Close()
	return err
}

// postgreSQLTypes has the types that Confluent's connector knows, under the names that [sqldb.Column] has for them.
var postgreSQLTypes = map[uint32]string{
	pgtype.BoolOID: "boolean", pgtype.BitOID: "bit", pgtype.ByteaOID: "bytea",
	pgtype.Int2OID: "smallint", pgtype.Int4OID: "integer", pgtype.Int8OID: "bigint", pgtype.OIDOID: "bigint",
	pgtype.Float4OID: "real", pgtype.Float8OID: "double precision", pgtype.NumericOID: "numeric",
	pgtype.DateOID: "date", pgtype.TimeOID: "time", pgtype.TimetzOID: "time with time zone",
	pgtype.TimestampOID: "timestamp", pgtype.TimestamptzOID: "timestamp with time zone",
	pgtype.TextOID: "text", pgtype.VarcharOID: "text", pgtype.BPCharOID: "text", pgtype.QCharOID: "text",
	pgtype.NameOID: "text", pgtype.JSONOID: "text", pgtype.JSONBOID: "text",
	pgtype.UUIDOID: "text", pgtype.XMLOID: "text",
}

func postgreSQLColumn(field pgconn.FieldDescription) sqldb.Column {
	const firstOIDOfUsers = 16384
	c := sqldb.Column{Name: field.Name, Type: postgreSQLTypes[field.DataTypeOID], Size: -1, Scale: -1, IsNullable: true}
	switch modifier := int(field.TypeModifier); {
	case field.DataTypeOID >= firstOIDOfUsers: // mostly an enum
		c.Type = "text"
	case c.Type == "":
		c.Type = otherType
	case c.Type == "bit":
		c.Size = modifier
	case c.Type == "numeric" && modifier >= 4:
		c.Size, c.Scale = numericSize(modifier)
	}
	return c
}

// numericSize decodes PostgreSQL's type modifier of a numeric. Less 4, it has the precision in its upper 16 bits, and
// the scale as a signed number in its lowest 11.
func numericSize(modifier int) (precision, scale int) {
	bits := modifier - 4
	precision, scale = bits>>16, bits&0x7ff
	if scale >= 0x400 {
		scale -= 0x800
	}
	return precision, scale
}

// readPrepared is for MySQL, which sends only six digits of a FLOAT unless the statement is prepared.
func (h resultHandler) readPrepared(ctx context.Context, conn *sql.Conn, statement string) error {
	prepared, err := conn.PrepareContext(ctx, statement)
	if err != nil {
		return err
	}
	defer func() { _ = prepared.Close() }()
	return h.readRows(prepared.QueryContext(ctx))
}

// readRows reads the result of a query, unless that has failed.
func (h resultHandler) readRows(rows *sql.Rows, err error) error {
	if err != nil {
		return err
	}
	if err = h.scanRows(rows); err != nil {
		h.cancel()
	}
	_ = rows.Close()
	return err
}

func (h resultHandler) scanRows(rows *sql.Rows) error {
	types, err := rows.ColumnTypes()
	if err != nil {
		return err
	}
	columns, targets, row := make([]sqldb.Column, len(types)), make([]any, len(types)), make([][]byte, len(types))
	for i, t := range types {
		columns[i], targets[i] = columnOf(t), &textScanner{value: &row[i], buffer: []byte{}}
	}
	if err := h.onColumns(columns); err != nil {
		return err
	}

	for rows.Next() {
		if err := rows.Scan(targets...); err != nil {
			return err
		}
		if err := h.onRow(row); err != nil {
			return err
		}
	}
	return rows.Err()
}

func columnOf(t *sql.ColumnType) sqldb.Column {
	isNullable, isKnown := t.Nullable()
	c := sqldb.Column{Name: t.Name(), IsNullable: isNullable || !isKnown}
	c.Type, c.Size, c.Scale = sqldb.ParseType(t.DatabaseTypeName())
	c.Scale = max(c.Scale, 0) // as in NUMERIC(10)
	if precision, scale, ok := t.DecimalSize(); ok && precision > 0 && precision <= 1000 {
		c.Size, c.Scale = int(precision), int(scale)
	}

	// An expression of SQLite has only the type of its first value.
	if c.Type == "" && t.ScanType() != nil {
		c.Type = map[string]string{"int64": "bigint", "float64": "double", "[]uint8": "blob"}[t.ScanType().String()]
	}
	return c
}

// textScanner copies the values of a column as text.
type textScanner struct {
	value  *[]byte
	buffer []byte
}

// Scan sets the value.
func (s *textScanner) Scan(value any) error {
	switch text := s.buffer[:0]; v := value.(type) {
	case nil:
		*s.value = nil
		return nil
	case []byte:
		s.buffer = append(text, v...)
	case string:
		s.buffer = append(text, v...)
	case int64:
		s.buffer = strconv.AppendInt(text, v, 10)
	case float64:
		s.buffer = strconv.AppendFloat(text, v, 'f', -1, 64)
	case time.Time:
		s.buffer = v.AppendFormat(text, "2006-01-02 15:04:05.999999999")
		if v.Location() != time.UTC { // which the drivers also give to a time without a zone
			s.buffer = v.AppendFormat(s.buffer, "-07:00")
		}
	default:
		s.buffer = fmt.Append(text, v)
	}

	*s.value = slices.Clip(s.buffer)
	return nil
}
