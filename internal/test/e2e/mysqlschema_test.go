package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// TestMySQLSourceOfEmptyDatabaseRestarts also deletes the history, since older versions wrote none without tables.
func TestMySQLSourceOfEmptyDatabaseRestarts(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := startMariaDB(t) // the history also has the tables of other databases
	db.Exec(t, "CREATE DATABASE empty_at_first")
	s := server(t, "mysql")
	s.Create(t, "empty", mysqlSource(db, "empty", "empty_at_first", nil))
	testenv.Eventually(t, 30*time.Second, "a position is stored", func() bool {
		return strings.Contains(call(t, s, "GET", "/connectors/empty/offsets", "").body, `"pos":`)
	})

	restart := func() {
		t.Helper()
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
		s.Start(t)
	}
	restart()
	awaitTask(t, s, "empty", 20*time.Second, "RUNNING")
	if _, err := kadm.NewClient(client(t, s)).DeleteTopic(t.Context(), "empty.schema-history"); err != nil {
		t.Fatal(err)
	}
	restart()
	newTap(t, s, "empty.schema-history").count(t, 20*time.Second, 1)

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	db.Exec(t, "CREATE TABLE empty_at_first.t (id INT PRIMARY KEY); INSERT INTO empty_at_first.t VALUES (1)")
	s.Start(t)
	recs := newTap(t, s, "empty.empty_at_first.t").count(t, 30*time.Second, 1)
	if got := shown(t, recs[0]); got != `t c {"id":1} null {"id":1}` {
		t.Errorf("the first row is %s", got)
	}
}

// TestMySQLTablesThatTheHistoryDoesNotKnow creates tables without logging that. The server's present schema is used for their
// rows if no later statement changed it, and then the next statement is applied once. Otherwise the task fails.
func TestMySQLTablesThatTheHistoryDoesNotKnow(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	const swap = "ALTER TABLE %s RENAME COLUMN a TO x; ALTER TABLE %s RENAME COLUMN b TO a; ALTER TABLE %s RENAME COLUMN x TO b; "
	create := func(table string) string {
		return "SET sql_log_bin=0; CREATE TABLE " + table + " (id INT PRIMARY KEY, a INT, b INT); SET sql_log_bin=1; " +
			"INSERT INTO " + table + " (id, a, b) VALUES (1, 100, 200); "
	}
	db.Exec(t, "CREATE DATABASE unlogged; CREATE TABLE unlogged.other (id INT PRIMARY KEY); INSERT INTO unlogged.other VALUES (1)")
	s := server(t, "mysql")
	s.Create(t, "unlogged", mysqlSource(db, "unlogged", "unlogged", nil))
	newTap(t, s, "unlogged.unlogged.other").count(t, 30*time.Second, 1)

	db.Exec(t, create("unlogged.live"))
	p := newTap(t, s, "unlogged.unlogged.live")
	p.count(t, 30*time.Second, 1)
	db.Exec(t, strings.ReplaceAll(swap, "%s", "unlogged.live")+"INSERT INTO unlogged.live (id, a, b) VALUES (2, 100, 200)")
	recs := p.count(t, 30*time.Second, 2)
	for i, want := range []string{`live c {"id":1} null {"id":1,"a":100,"b":200}`, `live c {"id":2} null {"id":2,"b":200,"a":100}`} {
		if got := shown(t, recs[i]); got != want {
			t.Errorf("record %d is %s, not %s", i, got, want)
		}
	}

	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	db.Exec(t, create("unlogged.behind")+strings.ReplaceAll(swap, "%s", "unlogged.behind"))
	s.Start(t)
	trace := awaitTask(t, s, "unlogged", 30*time.Second, "FAILED")
	for _, part := range []string{"table unlogged.behind", "changed the table since", "table.exclude.list", "offsets reset"} {
		if !strings.Contains(trace, part) {
			t.Errorf("the trace does not say %q: %s", part, trace)
		}
	}
}

// TestMySQLNewTablesHaveTheirDatabasesCharacterSet creates tables in databases that a source knows from the snapshot, from the
// log, and from before a restart.
func TestMySQLNewTablesHaveTheirDatabasesCharacterSet(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE charset_old CHARACTER SET latin1; CREATE TABLE charset_old.first (id INT PRIMARY KEY); INSERT INTO charset_old.first VALUES (1)")
	s := server(t, "mysql")
	s.Create(t, "charset", mysqlSource(db, "charset", "charset_old,charset_new", nil))
	newTap(t, s, "charset.charset_old.first").count(t, 30*time.Second, 1)
	check := func(database, table string) {
		t.Helper()
		name := database + "." + table
		db.Exec(t, "CREATE TABLE "+name+" (v VARCHAR(9)); INSERT INTO "+name+" VALUES ('é')")
		recs := newTap(t, s, "charset."+name).count(t, 30*time.Second, 1)
		if got, want := shown(t, recs[0]), table+` c null null {"v":"é"}`; got != want {
			t.Errorf("%s: %s, not %s", database, got, want)
		}
	}

	check("charset_old", "a")
	db.Exec(t, "CREATE DATABASE charset_new CHARACTER SET latin1")
	check("charset_new", "b")
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s.Start(t)
	check("charset_old", "c")
	check("charset_new", "d")
}

// TestMySQLRenamesWhileTheSourceIsAway renames columns of a table whose types the parser does not know.
func TestMySQLRenamesWhileTheSourceIsAway(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE away; CREATE TABLE away.other (id INT PRIMARY KEY); INSERT INTO away.other VALUES (1)")
	s := server(t, "mysql")
	s.Create(t, "away", mysqlSource(db, "away", "away", nil))
	newTap(t, s, "away.away.other").count(t, 30*time.Second, 1)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}

	db.Exec(t, "USE away; CREATE TABLE m (id INT PRIMARY KEY, u UUID, p POINT, a INT, b INT); INSERT INTO m (id, a, b) VALUES (1, 100, 200); "+
		"ALTER TABLE m RENAME COLUMN a TO x; ALTER TABLE m RENAME COLUMN b TO a; ALTER TABLE m RENAME COLUMN x TO b; "+
		"INSERT INTO m (id, a, b) VALUES (2, 100, 200); ALTER TABLE m RENAME COLUMN a TO b, RENAME COLUMN b TO a; "+
		"INSERT INTO m (id, a, b) VALUES (3, 100, 200)")
	s.Start(t)

	recs := newTap(t, s, "away.away.m").count(t, 30*time.Second, 3)
	for i, want := range []string{
		`m c {"id":1} null {"id":1,"u":null,"p":null,"a":100,"b":200}`,
		`m c {"id":2} null {"id":2,"u":null,"p":null,"b":200,"a":100}`,
		`m c {"id":3} null {"id":3,"u":null,"p":null,"a":100,"b":200}`,
	} {
		if got := shown(t, recs[i]); got != want {
			t.Errorf("record %d is %s, not %s", i, got, want)
		}
	}
}
