package mysql_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/wait"
)

// workload changes the tables of a database at random, from several sessions. Statements may fail, and the server may
// go away.
type workload struct {
	server   *mysqltest.Server
	database string
	rows     int // of each table at first
	pause    time.Duration
	hasDDL   bool

	columns    atomic.Int64 // that were added; no name is used twice
	statements atomic.Int64 // that have succeeded
	alters     atomic.Int64
}

var workloadTables = []string{"a", "b", "c"}

func (w *workload) createTables(t *testing.T) {
	session := w.server.Session(t)
	session.Exec("CREATE DATABASE IF NOT EXISTS "+w.database, "USE "+w.database,
		"CREATE TABLE signals (id VARCHAR(42) PRIMARY KEY, type VARCHAR(32), data TEXT)")

	for _, table := range workloadTables {
		session.Exec("CREATE TABLE " + table + " (id INT PRIMARY KEY, n BIGINT, note VARCHAR(50) CHARSET latin1)")
		insertRows(session, table, w.rows, "(%[1]d, 0, 'é%[1]d')")
	}
}

// insertRows inserts rows whose values are a format for the numbers from 1 to count.
func insertRows(session *mysqltest.Session, table string, count int, format string) {
	rows := make([]string, count)
	for i := range rows {
		rows[i] = fmt.Sprintf(format, i+1)
	}
	session.Exec("INSERT INTO " + table + " VALUES " + strings.Join(rows, ","))
}

// start runs sessions until the result is called.
func (w *workload) start(t *testing.T, sessions int) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	seed := testenv.Seed(t)

	var running sync.WaitGroup
	for i := range sessions {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		running.Go(func() {
			for wait.Sleep(ctx, 10*time.Millisecond) {
				w.runSession(ctx, random, fmt.Sprintf("'%s-%d'", w.database, i))
			}
		})
	}

	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// runSession runs statements until one fails.
func (w *workload) runSession(ctx context.Context, random *rand.Rand, xid string) {
	conn, err := client.Connect(w.server.Addr(), "root", "", w.database)
	if err != nil {
		return
	}
	defer conn.Close()

	_, _ = conn.Execute("XA COMMIT " + xid) // of this session before the server was killed
	statements := []string{"SET NAMES utf8mb4, lock_wait_timeout = 1, innodb_lock_wait_timeout = 1"}
	for ; wait.Sleep(ctx, w.pause); statements = w.nextStatements(random, xid) {
		for _, statement := range statements {
			if _, err := conn.Execute(statement); err != nil {
				return
			}
			if w.statements.Add(1); strings.HasPrefix(statement, "ALTER") {
				w.alters.Add(1)
			}
		}
	}
}

func (w *workload) nextStatements(random *rand.Rand, xid string) []string {
	change := func() string { return w.change(random) }

	switch n := random.IntN(100); {
	case n < 2 && w.hasDDL:
		return w.alter(random)
	case n < 10:
		end := pick(random, "XA COMMIT ", "XA ROLLBACK ")
		return []string{"XA START " + xid, change(), "XA END " + xid, "XA PREPARE " + xid, "DO SLEEP(0.01)", end + xid}
	case n < 30:
		return []string{"BEGIN", change(), "SAVEPOINT s", change(), "ROLLBACK TO s", change(), pick(random, "COMMIT", "ROLLBACK")}
	}
	return []string{change()}
}

func (w *workload) change(random *rand.Rand) string {
	table, id := pick(random, workloadTables...), random.IntN(w.rows*5/4)
	return pick(random,
		fmt.Sprintf("INSERT IGNORE INTO %s (id, n, note) VALUES (%d, 1, 'ß')", table, id),
		fmt.Sprintf("REPLACE INTO %s (id, n) VALUES (%d, %d)", table, id, random.Int32()),
		fmt.Sprintf("UPDATE %s SET n = n + 1 WHERE id BETWEEN %d AND %d", table, id, id+random.IntN(20)),
		fmt.Sprintf("UPDATE IGNORE %s SET id = %d WHERE id = %d", table, random.IntN(w.rows*5/4), id),
		fmt.Sprintf("DELETE FROM %s WHERE id = %d", table, id),
	)
}

// alter returns DDL that changes no value of an existing row, since that would have no event.
func (w *workload) alter(random *rand.Rand) []string {
	table, place := pick(random, workloadTables...), pick(random, "FIRST", "AFTER id", "")
	alter := "ALTER TABLE " + table

	if random.IntN(2) == 0 {
		return []string{alter + pick(random,
			" MODIFY n BIGINT "+place,
			" MODIFY note VARCHAR(50) CHARSET "+pick(random, "latin1", "utf8mb4", "utf16")+" "+place,
		)}
	}

	column, id := w.columns.Add(1), random.IntN(w.rows)
	statements := []string{
		fmt.Sprintf("%s ADD x%d %s %s", alter, column, pick(random, "BIGINT", "CHAR(3)", "ENUM('p', 'q')"), place),
		fmt.Sprintf("UPDATE %s SET x%d = 2 WHERE id BETWEEN %d AND %d", table, column, id, id+100),
	}
	if random.IntN(10) > 0 {
		statements = append(statements, fmt.Sprintf("%s DROP x%d", alter, column))
	}
	return statements
}

func pick(random *rand.Rand, choices ...string) string {
	return choices[random.IntN(len(choices))]
}
