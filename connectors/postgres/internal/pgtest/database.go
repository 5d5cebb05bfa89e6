package pgtest

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var databaseCount atomic.Int64

// Database is a database that belongs to one test. Its methods open a new session each time, so they also work after a
// restart of the server.
type Database struct {
	Server *testenv.Postgres // change it after a failover
	Name   string

	t testing.TB
}

// NewDatabase creates an empty database. options are added to CREATE DATABASE. When the test ends, the database is dropped
// with its slots.
func NewDatabase(t testing.TB, server *testenv.Postgres, options ...string) *Database {
	t.Helper()
	d := &Database{Server: server, Name: fmt.Sprintf("db%d", databaseCount.Add(1)), t: t}

	// By default the copy is written to the log, which each connector on the server would have to read.
	if server.Version >= 15 {
		options = append(options, "STRATEGY file_copy")
	}
	admin := connect(t, server, "postgres")
	defer admin.Close()
	admin.Exec("CREATE DATABASE " + d.Name + " TEMPLATE template0 " + strings.Join(options, " "))

	t.Cleanup(func() { d.drop(server) })
	return d
}

// drop drops the database, unless the test has stopped the server.
func (d *Database) drop(server *testenv.Postgres) {
	probe, err := net.Dial("tcp", server.Addr())
	if err != nil {
		return
	}
	_ = probe.Close()

	admin := connect(d.t, server, "postgres")
	defer admin.Close()
	d.endSessions(admin)

	if prepared := admin.Query("SELECT quote_literal(gid) FROM pg_prepared_xacts WHERE database = '" + d.Name + "'"); len(prepared) > 0 {
		session := connect(d.t, server, d.Name)
		for _, row := range prepared {
			session.Exec("ROLLBACK PREPARED " + row[0])
		}
		session.Close()
	}
	admin.Exec("DROP DATABASE IF EXISTS " + d.Name) // this also drops its slots
}

// EndSessions ends all sessions in the database, including those that read a slot, and waits until they are gone.
func (d *Database) EndSessions() {
	d.t.Helper()
	admin := connect(d.t, d.Server, "postgres")
	defer admin.Close()
	d.endSessions(admin)
}

func (d *Database) endSessions(admin *Session) {
	pids := admin.Value("SELECT coalesce(array_agg(pid), '{}') FROM pg_stat_activity WHERE datname = '" + d.Name + "'")
	admin.Await("SELECT count(pg_terminate_backend(pid)) = 0 FROM pg_stat_activity WHERE pid = ANY ('" + pids + "')")
}

// Session opens a session. It is closed when the test ends, at the latest.
func (d *Database) Session() *Session {
	d.t.Helper()
	return Connect(d.t, d.Server, d.Name)
}

// Exec runs statements in a new session. If there is an error, the test fails.
func (d *Database) Exec(statements ...string) {
	d.t.Helper()
	session := connect(d.t, d.Server, d.Name)
	defer session.Close()
	session.Exec(statements...)
}

// Query runs a query in a new session, see [Session.Query].
func (d *Database) Query(query string) [][]string {
	d.t.Helper()
	session := connect(d.t, d.Server, d.Name)
	defer session.Close()
	return session.Query(query)
}

// Value runs a query in a new session, see [Session.Value].
func (d *Database) Value(query string) string {
	d.t.Helper()
	session := connect(d.t, d.Server, d.Name)
	defer session.Close()
	return session.Value(query)
}

// Await waits until a query returns true.
func (d *Database) Await(query string) {
	d.t.Helper()
	session := connect(d.t, d.Server, d.Name)
	defer session.Close()
	session.Await(query)
}

// FlushLog flushes the server's log, and returns an LSN in it that follows all transactions that have been committed.
//
// It writes a message in another database and returns the end of that record. What pg_current_wal_flush_lsn returns can be
// in the middle of a record, and no reader gets there until the rest is flushed.
func (d *Database) FlushLog() int64 {
	d.t.Helper()
	admin := connect(d.t, d.Server, "postgres")
	defer admin.Close()

	// Since the commit is local, this also works while a synchronous standby is away.
	admin.Exec("SET synchronous_commit = local")
	var lsn int64
	_, err := fmt.Sscan(admin.Value("SELECT pg_logical_emit_message(true, 'pgtest', '') - '0/0'"), &lsn)
	must(d.t, err)
	return lsn
}

// AwaitReplay waits until a standby has replayed all transactions that have been committed.
func (d *Database) AwaitReplay(standby *testenv.Postgres) {
	d.t.Helper()
	admin := connect(d.t, standby, "postgres")
	defer admin.Close()
	admin.Await(fmt.Sprintf("SELECT pg_last_wal_replay_lsn() - '0/0' >= %d", d.FlushLog()))
}
