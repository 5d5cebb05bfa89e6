package pgtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const timeout = time.Minute

// Session is a connection as the superuser, with the encoding UTF-8. It is not safe for concurrent use.
type Session struct {
	t    testing.TB
	conn *pgconn.PgConn
}

// Connect opens a session in a database. It is closed when the test ends, at the latest.
func Connect(t testing.TB, server *testenv.Postgres, database string) *Session {
	t.Helper()
	s := connect(t, server, database)
	t.Cleanup(s.Close)
	return s
}

// connect opens a session that the caller has to close.
func connect(t testing.TB, server *testenv.Postgres, database string) *Session {
	t.Helper()
	config, err := pgconn.ParseConfig(fmt.Sprintf("host=127.0.0.1 port=%d sslmode=disable", server.Port))
	must(t, err)
	config.User, config.Password, config.Database = testenv.PostgresUser, testenv.PostgresPassword, database
	config.RuntimeParams = map[string]string{"application_name": "pgtest", "client_encoding": "UTF8"}

	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, config)
	must(t, err)
	return &Session{t: t, conn: conn}
}

// Try runs a statement and returns its error.
func (s *Session) Try(statement string) error {
	_, err := s.run(statement)
	return err
}

// Exec runs statements. If there is an error, the test fails.
func (s *Session) Exec(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		err := s.Try(statement)
		SkipIfUnknownToVersion(s.t, err)
		must(s.t, err)
	}
}

// SkipIfUnknownToVersion calls [testenv.SkipForVersion] if the error of a test's own statement says that the server does
// not know some syntax, type or function.
func SkipIfUnknownToVersion(t testing.TB, err error) {
	t.Helper()
	const syntaxError, undefinedObject, undefinedFunction = "42601", "42704", "42883"

	refusal, isOfServer := errors.AsType[*pgconn.PgError](err)
	if isOfServer && slices.Contains([]string{syntaxError, undefinedObject, undefinedFunction}, refusal.Code) {
		testenv.SkipForVersion(t, err)
	}
}

// Query returns the rows of a query as text. NULL is an empty string. If there is an error, the test fails.
func (s *Session) Query(query string) [][]string {
	s.t.Helper()
	result, err := s.run(query)
	must(s.t, err)

	rows := make([][]string, len(result.Rows))
	for i, row := range result.Rows {
		for _, value := range row {
			rows[i] = append(rows[i], string(value))
		}
	}
	return rows
}

// Value returns the first column of the first row of a query, or an empty string if it has no rows.
func (s *Session) Value(query string) string {
	s.t.Helper()
	if rows := s.Query(query); len(rows) > 0 {
		return rows[0][0]
	}
	return ""
}

// Await waits until a query returns true.
func (s *Session) Await(query string) {
	s.t.Helper()
	testenv.Eventually(s.t, timeout, query, func() bool { return s.Value(query) == "t" })
}

// CopyFrom runs a statement COPY FROM STDIN. If there is an error, the test fails.
func (s *Session) CopyFrom(statement string, data io.Reader) {
	s.t.Helper()
	_, err := s.conn.CopyFrom(s.t.Context(), data, statement)
	must(s.t, err)
}

// run returns the result of the last statement in a text.
func (s *Session) run(text string) (*pgconn.Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	results, err := s.conn.Exec(ctx, text).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("running SQL (%.200s): %w", text, err)
	}
	if len(results) == 0 {
		return &pgconn.Result{}, nil
	}
	return results[len(results)-1], nil
}

// Close closes the connection. It may be called more than once.
func (s *Session) Close() {
	_ = s.conn.Close(context.Background())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
