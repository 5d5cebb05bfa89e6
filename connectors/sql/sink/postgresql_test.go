package sink

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:long These tests run hand-written connectors with real servers.

// manyRows returns enough records for upsertMany.
func manyRows(first int, v string) (records []record) {
	for i := range batches.MinCopiedUpserts {
		records = append(records, row(first+i, v))
	}
	return records
}

func TestManyUpsertsReplaceTheRowsThatExist(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	r := db.start(keepsCopy)

	r.write(manyRows(0, "a")...)
	r.write(manyRows(99, "b")...)

	db.Expect("SELECT count(*) FROM t WHERE v = 'a'", "99")
	db.Expect("SELECT count(*) FROM t WHERE v = 'b'", "100")
}

func TestCopiedUpsertsReplaceARowThatIsInsertedMeanwhile(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT)")
	other, err := db.BeginTx(t.Context(), nil)
	must(t, err)
	_, err = other.ExecContext(t.Context(), "INSERT INTO t VALUES (50, 'other')")
	must(t, err)

	r, written := db.start(keepsCopy), make(chan error, 1)
	go func() { written <- r.try(manyRows(0, "ours")...) }()
	testenv.Eventually(t, 20*time.Second, "COPY waits for the other transaction", func() bool {
		return db.Text("SELECT count(*) FROM pg_stat_activity "+
			"WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE 'COPY%'") == "1"
	})
	must(t, other.Commit())
	must(t, <-written)

	db.Expect("SELECT count(*) FROM t WHERE v = 'ours'", "100")
}

func TestANewTableIsClosedToSupabasesAnonymousRole(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("DO 'BEGIN CREATE ROLE anon; EXCEPTION WHEN duplicate_object THEN END'")
	db.MustExec("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon")

	db.start(keepsCopy).write(row(1, "a"))

	db.Expect("SELECT has_table_privilege('anon', 't', 'SELECT, INSERT')::text", "false")
}

func TestManyUpsertsNeedAUniqueKey(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT, v TEXT)")

	err := db.start(keepsCopy).try(manyRows(0, "a")...)

	expectText(t, err, "needs a primary key or a unique index")
}

func TestMergedUpsertsReplaceARowThatIsChangedMeanwhile(t *testing.T) {
	for _, statement := range []string{
		"INSERT INTO t VALUES (50, 'other')", "DELETE FROM t WHERE id = 1", "UPDATE t SET v = 'other'",
	} {
		db := newDatabase(t, sqldb.PostgreSQL)
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT)", "INSERT INTO t VALUES (1, 'old')")
		other, err := db.BeginTx(t.Context(), nil)
		must(t, err)
		_, err = other.ExecContext(t.Context(), statement)
		must(t, err)

		r, written := db.start(keepsCopy), make(chan error, 1)
		go func() { written <- r.try(manyRows(0, "ours")...) }()
		testenv.Eventually(t, 20*time.Second, "MERGE waits for the other transaction", func() bool {
			return db.Text("SELECT count(*) FROM pg_stat_activity "+
				"WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE 'MERGE%'") == "1"
		})
		must(t, other.Commit())
		must(t, <-written)

		db.Expect("SELECT count(*) FROM t WHERE v = 'ours'", "100")
	}
}

func TestManyUpsertsLeaveATableThatInheritsAlone(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	r := db.start(keepsCopy)
	r.write(manyRows(0, "a")...)
	db.MustExec("CREATE TABLE child () INHERITS (t)", "INSERT INTO child VALUES (150, 'child')")

	r.write(manyRows(99, "b")...)

	db.Expect("SELECT v FROM child", "child")
	db.Expect("SELECT v FROM ONLY t WHERE id = 150", "b")
}

func TestManyUpsertsAreRefusedLikeFewIfTheyLackARequiredColumn(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT, w TEXT NOT NULL)",
		"INSERT INTO t SELECT id, 'old', 'w' FROM generate_series(0, 200) AS id")

	must(t, db.start(keepsCopy).try(manyRows(0, "new")...))

	db.Expect("SELECT count(*) FROM t WHERE v = 'new'", "0")
}

func TestManyUpsertsReadAnIntervalLikeFew(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v INTERVAL DAY)")
	r := db.start(keepsCopy)

	r.write(row(-1, "1"))
	r.write(manyRows(0, "1")...)

	db.Expect("SELECT count(DISTINCT v) FROM t", "1")
}

func TestAlteredColumnIsNoticedWhateverTheDefaultIsolation(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, amount BIGINT)", "CREATE USER strict_user SUPERUSER PASSWORD 'secret'",
		"ALTER USER strict_user SET default_transaction_isolation = 'repeatable read'")
	t.Cleanup(func() { _, _ = db.ExecContext(context.Background(), "DROP USER strict_user") })
	amounts := structOf("id", integer, "amount", integer)
	r := db.start(keepsCopy + "insert.mode=insert connection.user=strict_user")
	r.write(rowOf(amounts, 0, int64(1000)))
	other, err := db.BeginTx(t.Context(), nil)
	must(t, err)
	_, err = other.ExecContext(t.Context(), "ALTER TABLE t ALTER amount TYPE double precision")
	must(t, err)

	written := make(chan error, 1)
	go func() { written <- r.try(rowOf(amounts, 1, int64(1000))) }()
	testenv.Eventually(t, 20*time.Second, "the sink waits for the other transaction", func() bool {
		return db.Text("SELECT count(*) FROM pg_stat_activity "+
			"WHERE usename = 'strict_user' AND wait_event_type = 'Lock'") == "1"
	})
	must(t, other.Commit())
	must(t, <-written)

	db.Expect("SELECT count(*) FROM t WHERE amount = 1000", "2")
}

func TestCommitsWaitForTheDiskAlsoIfTheDatabaseWouldNot(t *testing.T) {
	for given, want := range map[string]string{"off": "local", "remote_write": "remote_write"} {
		db := newDatabase(t, sqldb.PostgreSQL)
		db.MustExec("CREATE TABLE t (id BIGINT PRIMARY KEY, v TEXT, mode TEXT DEFAULT current_setting('synchronous_commit'))")
		db.Keys["connection.url"] += "&options=-c%20synchronous_commit%3D" + given

		db.start(keepsCopy).write(row(1, "a"))

		db.Expect("SELECT mode FROM t", want)
	}
}

func TestTableThatLosesChangesInSilenceGetsAWarning(t *testing.T) {
	db := newDatabase(t, sqldb.PostgreSQL)
	db.MustExec("CREATE UNLOGGED TABLE t (id BIGINT PRIMARY KEY, v TEXT)", "ALTER TABLE t ENABLE ROW LEVEL SECURITY",
		"CREATE POLICY everything ON t USING (true)")
	db.Keys["connection.url"] += "&options=-c%20role%3Dpg_write_all_data"
	r := db.start("insert.mode=insert")

	r.write(row(1, "a"))

	for _, want := range []string{"is UNLOGGED", "has row-level security"} {
		if !strings.Contains(r.activity, want) {
			t.Errorf("the activity %q lacks %q", r.activity, want)
		}
	}
}
