package mysqltest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// Session is a connection as root, with the character set utf8mb4 and the time zone UTC. It is not safe for concurrent
// use.
type Session struct {
	t    testing.TB
	conn *client.Conn
}

// Session opens a session. It is closed when the test ends, at the latest.
func (s *Server) Session(t testing.TB) *Session {
	t.Helper()
	conn, err := client.Connect(s.Addr(), "root", "", "")
	must(t, err)

	session := &Session{t: t, conn: conn}
	t.Cleanup(session.Close)
	session.Exec("SET NAMES utf8mb4, time_zone = '+00:00', lock_wait_timeout = 30")
	return session
}

// Try runs a statement and returns its error.
func (s *Session) Try(statement string) error {
	result, err := s.conn.Execute(statement)
	if err != nil {
		return fmt.Errorf("running SQL (%.200s): %w", statement, err)
	}
	result.Close()
	return nil
}

// Exec runs statements. If there is an error, the test fails.
func (s *Session) Exec(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		err := s.Try(statement)
		if isUnknownToVersion(err) {
			testenv.SkipForVersion(s.t, err)
		}
		must(s.t, err)
	}
}

// isUnknownToVersion reports whether an error says that the server does not know some syntax or name, or has no GTIDs for
// CREATE TABLE ... SELECT.
func isUnknownToVersion(err error) bool {
	refusal, isOfServer := errors.AsType[*mysql.MyError](err)
	return isOfServer && slices.Contains([]uint16{
		mysql.ER_PARSE_ERROR, mysql.ER_UNKNOWN_SYSTEM_VARIABLE, mysql.ER_UNKNOWN_COLLATION, mysql.ER_UNKNOWN_CHARACTER_SET,
		mysql.ER_UNKNOWN_ALTER_ALGORITHM, mysql.ER_GTID_UNSAFE_CREATE_SELECT,
	}, refusal.Code)
}

// Query returns the rows of a query as text. NULL is an empty string. If there is an error, the test fails.
func (s *Session) Query(query string) [][]string {
	s.t.Helper()
	result, err := s.conn.Execute(query)
	if err != nil {
		s.t.Fatalf("running SQL (%.200s): %v", query, err)
	}
	defer result.Close()

	rows := make([][]string, result.RowNumber())
	for i := range rows {
		for column := range result.ColumnNumber() {
			text, err := result.GetString(i, column)
			must(s.t, err)
			rows[i] = append(rows[i], strings.Clone(text))
		}
	}
	return rows
}

// Close closes the connection. It may be called more than once.
func (s *Session) Close() {
	_ = s.conn.Close()
}
