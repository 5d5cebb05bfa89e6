package postgres_test

import (
	"sync"
	"testing"

	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestASurveySeesTablesAndPublicationsAtOneMoment(t *testing.T) {
	c := connectorFor(t, nil, "CREATE TABLE ev (id int)", "CREATE PUBLICATION p")
	s, err := config.New(c.Config)
	must(t, err)
	conn, err := s.Connect(t.Context())
	must(t, err)
	defer conn.Close()
	must(t, conn.Exec("SET lock_timeout = 0"))

	// The lock stops the survey between the tables and the members of the publication.
	other := c.Database.Session()
	other.Exec("BEGIN", "ALTER TABLE ev REPLICA IDENTITY FULL", "ALTER PUBLICATION p ADD TABLE ev", "LOCK pg_publication_rel")

	var survey *server.Survey
	var surveying sync.WaitGroup
	surveying.Go(func() { survey, err = conn.Survey("p") })
	other.Await("SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))")
	other.Exec("COMMIT")
	surveying.Wait()
	must(t, err)

	ev := survey.Tables[0]
	if isPublished := survey.Publications["p"].Covers(ev); isPublished != ev.HasIdentity() {
		t.Errorf("the table is published: %t; it has a replica identity: %t", isPublished, ev.HasIdentity())
	}
}

func TestOnlyAHalfFlushedRecordCallsForAnEmptyCommit(t *testing.T) {
	c := connectorOnOwnServer(t, testenv.PostgresOptions{Settings: []string{"autovacuum=off"}}, nil)
	db := c.Database
	s, err := config.New(c.Config)
	must(t, err)
	conn, err := s.Connect(t.Context())
	must(t, err)
	defer conn.Close()

	const nextID, pageBytes = "SELECT pg_snapshot_xmax(pg_current_snapshot())", 8192
	for _, end := range []string{"ROLLBACK", "CREATE TABLE t (); COMMIT"} { // only a commit flushes the last page
		db.FlushLog()
		db.Exec("BEGIN; SELECT pg_logical_emit_message(false, 'x', repeat('x', 20000)); " + end)
		db.Await("SELECT pg_current_wal_insert_lsn() - pg_current_wal_flush_lsn() < 8192")
		before := db.Value(nextID)

		position, err := conn.ReachableEnd(0)

		if hasCommitted := db.Value(nextID) != before; err != nil || hasCommitted != (position%pageBytes == 0) {
			t.Errorf("after %s, the WAL is flushed up to %s, and the session has committed: %t (%v)", end, position, hasCommitted, err)
		}
	}

	// A commit after each switch would make an idle server archive a segment in each archive_timeout.
	db.Exec("SELECT pg_switch_wal()")
	before := db.Value(nextID)
	streamed, err := conn.LogEnd()
	must(t, err)
	if _, err := conn.ReachableEnd(streamed); err != nil || db.Value(nextID) != before {
		t.Errorf("the session has committed for a stream at the end of a segment (%v)", err)
	}
}
