package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	driver "modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// namespace is SQLite's own name for the file of a connection.
const namespace = "main"

// Config has the settings of the source.
type Config struct {
	Path string `connect:"sqlite.path,required,importance=high" doc:"The file of the database, on the worker's machine."`
}

// Source is the connector.
var Source = tablesource.Connector[Config]{
	Info: connectapi.Info{Name: "sqlite", Version: "1.0.0", Doc: "Polls or copies the tables of a SQLite file, as the source of a pipeline."},
	Endpoints: []connectapi.Endpoint{{
		Schemes:  []string{"sqlite"},
		Example:  "sqlite:///var/lib/shop.db",
		Needs:    []string{"path"},
		Settings: map[string]string{"sqlite.path": "{path}"},
	}},
	Open:           open,
	OnlyPolls:      true,
	QueryNamespace: namespace,
}

// session is one connection to the file.
type session struct {
	path    string
	file    os.FileInfo
	db      *sql.DB
	conn    *sql.Conn
	queries map[tablesource.Name]string

	isFrozen bool
}

var _ interface {
	tablesource.Splitter
	tablesource.CursorReader
	tablesource.CursorProber
	tablesource.WriteBlocker
	tablesource.Freezer
	tablesource.Querier
} = (*session)(nil)

func open(ctx context.Context, cfg Config) (_ tablesource.Source, err error) {
	s := &session{path: cfg.Path, queries: map[tablesource.Name]string{}}
	if s.file, err = os.Stat(s.path); err != nil {
		return nil, connectapi.NotConnectedError(err)
	}
	if err := checkOwner(s.path, s.file, account{os.Geteuid(), os.Getegid()}); err != nil {
		return nil, err
	}

	address := url.URL{Scheme: "file", Path: s.path, RawQuery: "mode=ro&_pragma=busy_timeout(5000)&_pragma=query_only(1)"}
	if s.db, err = sql.Open("sqlite", address.String()); err != nil {
		return nil, err
	}
	if s.conn, err = s.db.Conn(ctx); err != nil {
		return nil, errors.Join(explain(fmt.Errorf("opening %s: %w", s.path, err)), s.db.Close())
	}

	// The driver runs all statements in a text. Without this limit, a query could open and write other files.
	if _, err := driver.Limit(s.conn, sqlite3.SQLITE_LIMIT_ATTACHED, 0); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *session) Close() error { return errors.Join(s.conn.Close(), s.db.Close()) }

// explain marks the error of a file that a writer has locked, and adds a remedy to that of a read-only folder.
func explain(err error) error {
	const primaryCode = 0xff
	switch failed, ok := errors.AsType[*driver.Error](err); {
	case !ok:
	case failed.Code()&primaryCode == sqlite3.SQLITE_BUSY:
		return connectapi.Retry(err, 0)
	case failed.Code() == sqlite3.SQLITE_READONLY_DIRECTORY:
		return fmt.Errorf("%w. To read a file in WAL mode, SQLite must create two files beside it. Run Penstock as a user who "+
			"may write to its folder, or read a copy of the file", err)
	case strings.Contains(failed.Error(), "no such module"): // it has no code of its own
		return fmt.Errorf("%w. Penstock can't load that extension. Leave the virtual table out, with --exclude-tables or in "+
			"the pipeline file's tables", err)
	}
	return err
}

// each calls visit with the values of each row of a query.
func (s *session) each(ctx context.Context, visit func([]any) error, query string, args ...any) error {
	rows, err := s.conn.QueryContext(ctx, query, args...)
	if err != nil {
		return explain(err)
	}
	defer func() { _ = rows.Close() }() // Err has its error

	names, err := rows.Columns()
	values, targets := make([]any, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	for err == nil && rows.Next() {
		if err = rows.Scan(targets...); err == nil {
			err = visit(values)
		}
	}
	return explain(cmp.Or(err, rows.Err()))
}

// texts returns the values of all rows of a query, one after the other.
func (s *session) texts(ctx context.Context, query string, args ...any) (all []string, _ error) {
	err := s.each(ctx, func(values []any) error {
		for _, value := range values {
			all = append(all, textOf(value))
		}
		return nil
	}, query, args...)
	return all, err
}

// Freeze reads a row, since a transaction takes its snapshot at its first read.
func (s *session) Freeze(ctx context.Context) error {
	s.isFrozen = true
	_, err := s.conn.ExecContext(ctx, "BEGIN; SELECT count(*) FROM sqlite_schema")
	return explain(err)
}

func (s *session) Tables(ctx context.Context) ([]tablesource.Name, error) {
	if file, err := os.Stat(s.path); !s.isFrozen && (err != nil || !os.SameFile(file, s.file)) { // SQLite would read the old one
		return nil, connectapi.NotConnectedError(fmt.Errorf("the file %s was replaced or removed", s.path))
	}
	return s.list(ctx, "table")
}

// Views includes the virtual tables. One such as a full-text table may have rows that exist nowhere else, and like a view it may
// show the hidden columns of another table. The shadow tables in which it stores its rows are left out.
func (s *session) Views(ctx context.Context) ([]tablesource.Name, error) {
	views, err := s.list(ctx, "view")
	if err != nil {
		return nil, err
	}

	virtual, err := s.list(ctx, "virtual")
	return append(views, virtual...), err
}

func (s *session) list(ctx context.Context, kind string) (names []tablesource.Name, _ error) {
	const query = "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = ? AND name NOT GLOB 'sqlite_*' ORDER BY name"
	found, err := s.texts(ctx, query, kind)
	for _, name := range found {
		names = append(names, tablesource.Name{Namespace: namespace, Table: name})
	}
	return names, err
}

func (s *session) DefineQuery(name tablesource.Name, text string) { s.queries[name] = text }

// quote does not use double quotes, since SQLite takes those for a text if there is no such column.
func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func (s *session) from(name tablesource.Name) string {
	if text, isQuery := s.queries[name]; isQuery {
		return " FROM (" + text + "\n)" // it may end with a comment
	}
	return " FROM " + quote(name.Table)
}

func (s *session) Describe(ctx context.Context, name tablesource.Name) (t tablesource.Table, err error) {
	t.Name = name
	if text, isQuery := s.queries[name]; isQuery {
		if err := pollspec.CheckSubquery(text, pollspec.SQLite); err != nil {
			return t, err
		}
	} else {
		if found, err := s.texts(ctx, "SELECT name FROM sqlite_schema WHERE name = ?", name.Table); len(found) == 0 {
			return t, cmp.Or(err, error(tablesource.ErrChanged))
		}
		if t.Key, err = s.texts(ctx, "SELECT name FROM pragma_table_xinfo(?) WHERE pk > 0 ORDER BY pk", name.Table); err != nil {
			return t, err
		}
	}

	rows, err := s.conn.QueryContext(ctx, "SELECT *"+s.from(name)+" LIMIT 0")
	if err != nil {
		return t, explain(err)
	}
	columns, err := rows.ColumnTypes()
	for _, c := range columns {
		schemas := schemasOf(c.DatabaseTypeName())
		t.Columns = append(t.Columns, tablesource.Column{Name: c.Name(), Schema: schemas[0], Wider: schemas[1:]})
	}
	if err := errors.Join(err, rows.Close()); err != nil {
		return t, err
	}
	return t, s.addInputs(ctx, &t)
}
