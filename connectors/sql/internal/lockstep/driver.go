package lockstep

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// Session is a pool of connections, or a transaction.
type Session interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// Or returns the session of a context's group, or the usual one if it has no group.
func Or(ctx context.Context, usual Session) Session {
	if IsMember(ctx) {
		return groups()
	}
	return usual
}

// groups has no connections of its own. Only a driver can make the results of package sql.
var groups = sync.OnceValue(func() *sql.DB {
	db := sql.OpenDB(relay{})

	// Reading a result locks its connection. If another member had that by then, and waited for the group, neither could go on.
	db.SetMaxIdleConns(0)
	return db
})

// relay is a driver that passes each statement to the group in its context.
type relay struct{}

func (r relay) Driver() driver.Driver                        { return r }
func (r relay) Open(string) (driver.Conn, error)             { return r, nil }
func (r relay) Connect(context.Context) (driver.Conn, error) { return r, nil }
func (relay) Prepare(string) (driver.Stmt, error)            { return nil, errors.ErrUnsupported }
func (relay) Begin() (driver.Tx, error)                      { return nil, errors.ErrUnsupported }
func (relay) CheckNamedValue(*driver.NamedValue) error       { return nil }
func (relay) Close() error                                   { return nil }

func (r relay) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	result, err := r.run(ctx, query, args)
	if err != nil {
		return nil, err
	}
	return driver.RowsAffected(result.CommandTag.RowsAffected()), nil
}

func (r relay) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	result, err := r.run(ctx, query, args)
	return rows{result}, err
}

var typeMaps = sync.Pool{New: func() any { return pgtype.NewMap() }}

func (relay) run(ctx context.Context, query string, args []driver.NamedValue) (_ *pgconn.Result, err error) {
	types := typeMaps.Get().(*pgtype.Map)
	s := Statement{SQL: query, Values: make([][]byte, len(args))}
	for i, arg := range args {
		if s.Values[i], err = types.Encode(0, pgtype.TextFormatCode, arg.Value, []byte{}); err != nil {
			return nil, err
		}
	}

	typeMaps.Put(types)
	return Exec(ctx, s)
}

// rows has texts, which package sql converts to numbers. Booleans are converted here, so that they print as with the usual driver.
type rows struct{ result *pgconn.Result }

func (rows) Close() error { return nil }

func (r rows) Columns() (names []string) {
	for _, field := range r.result.FieldDescriptions {
		names = append(names, field.Name)
	}
	return names
}

func (r rows) Next(values []driver.Value) error {
	if len(r.result.Rows) == 0 {
		return io.EOF
	}

	for i, text := range r.result.Rows[0] {
		switch {
		case text == nil:
			values[i] = nil
		case r.result.FieldDescriptions[i].DataTypeOID == pgtype.BoolOID:
			values[i] = string(text) == "t"
		default:
			values[i] = string(text)
		}
	}
	r.result.Rows = r.result.Rows[1:]
	return nil
}
