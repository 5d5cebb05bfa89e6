package pipelines

import (
	"database/sql"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// tens creates a table with a partition and a row for each of 0 to 9, 10 to 19, and 100 to 109.
const tens = `CREATE TABLE @ (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
	CREATE TABLE @_a PARTITION OF @ FOR VALUES FROM (0) TO (10);
	CREATE TABLE @_b PARTITION OF @ FOR VALUES FROM (10) TO (20);
	CREATE TABLE @_c PARTITION OF @ FOR VALUES FROM (100) TO (110);
	INSERT INTO @ VALUES (1), (11), (101);`

func TestAScopeCoversRowsThatAPartitionHadOutsideItsKnownBounds(t *testing.T) {
	tier.In(t, tier.Full)
	const (
		detach = "ALTER TABLE @ DETACH PARTITION @_b;"
		widen  = detach + "ALTER TABLE @ ATTACH PARTITION @_b FOR VALUES FROM (10) TO (30); INSERT INTO @ VALUES (25);"
		nested = `CREATE TABLE @ (id int PRIMARY KEY) PARTITION BY RANGE (id);
			CREATE TABLE @_a PARTITION OF @ FOR VALUES FROM (0) TO (10);
			CREATE TABLE @_b PARTITION OF @ FOR VALUES FROM (10) TO (20) PARTITION BY RANGE (id);
			CREATE TABLE @_leaf PARTITION OF @_b DEFAULT;
			INSERT INTO @ VALUES (1), (11);`
		others = "CREATE TABLE @_others PARTITION OF @ DEFAULT; INSERT INTO @ VALUES (50);"
	)
	db := newDatabase(t, postgres)
	p := newPipelineOf(t, db.url, postgres, append(newTargetsInAllModes(t), newTarget(t, iceberg))...)
	cases := []scopeCase{
		{name: "widened", setUp: tens, event: widen + "DROP TABLE @_b"},
		{name: "defaulted", setUp: tens, event: detach + "ALTER TABLE @ ATTACH PARTITION @_b DEFAULT; INSERT INTO @ VALUES (25);" + detach},
		{name: "narrowed", setUp: tens, has: 1, event: widen + detach +
			"TRUNCATE @_b; INSERT INTO @_b VALUES (11); ALTER TABLE @ ATTACH PARTITION @_b FOR VALUES FROM (10) TO (20)"},
		{name: "nested", setUp: nested, event: widen + detach},
		{name: "borrowed", setUp: tens + others, event: widen + "DROP TABLE @_b", has: 1},
		{name: "crowded", setUp: tens, event: "CREATE TABLE @_others PARTITION OF @ DEFAULT; INSERT INTO @ VALUES (35); TRUNCATE @_others;" +
			"CREATE TABLE @_d PARTITION OF @ FOR VALUES FROM (30) TO (40)"},
		{name: "untouched", setUp: tens + others, event: "INSERT INTO @ VALUES (2), (102); DROP TABLE @_b"},
	}
	setUpScopeCases(db, p, cases)
	p.once()

	for _, c := range cases {
		for statement := range strings.SplitSeq(strings.ReplaceAll(c.event, "@", c.name), ";") {
			db.exec(statement)
		}
	}
	read := p.countLoadedRows()

	for _, c := range cases {
		expectScopeCase(db, c, p.targets...)
		if got := read["public."+c.name]; got != c.has {
			t.Errorf("%d rows of table %s were read, and its scope has %d", got, c.name, c.has)
		}
	}
}

func TestAPartitionThatNoLookHasSeenLeavesNoRowsBehind(t *testing.T) {
	tier.In(t, tier.Full)
	const (
		refill = "CREATE TABLE @_d PARTITION OF @ FOR VALUES FROM (20) TO (30); INSERT INTO @ VALUES (21); TRUNCATE @_d;" +
			"INSERT INTO @ VALUES (22);"
		attach = "CREATE TABLE @_d (LIKE @); INSERT INTO @_d VALUES (21); ALTER TABLE @ ATTACH PARTITION @_d FOR VALUES FROM (20) TO (30);"
	)
	db := newDatabase(t, postgres)
	p := newPipelineOf(t, db.url, postgres, newTargetsInAllModes(t)...)
	cases := []scopeCase{
		{name: "truncated", setUp: tens, event: refill},
		{name: "nested", setUp: tens, event: "DO $$BEGIN " + refill + " EXCEPTION WHEN division_by_zero THEN NULL; END$$"},
		{name: "visited", setUp: tens, event: attach + "UPDATE @ SET v = 1; ALTER TABLE @ DETACH PARTITION @_d"},
	}
	setUpScopeCases(db, p, cases)
	p.once()

	for _, c := range cases {
		db.exec(strings.ReplaceAll(c.event, "@", c.name))
	}
	p.once()

	for _, c := range cases {
		expectScopeCase(db, c, p.targets...)
	}
}

// beginWith returns a transaction that has run a statement.
func (db *database) beginWith(statement string) *sql.Tx {
	tx, err := db.Begin()
	must(db.t, err)
	db.t.Cleanup(func() { _ = tx.Rollback() })
	_, err = tx.Exec(statement)
	must(db.t, err)
	return tx
}

func TestADetachThatWaitsResyncsItsBoundsOnceAndCostsAHistoryNothing(t *testing.T) {
	tier.In(t, tier.Full)
	const versions = 5
	db := newDatabase(t, postgres)
	if _, rows := query(t, db.DB, "SELECT current_setting('server_version_num')::int < 140000 AS old"); rows[0]["old"] == "true" {
		t.Skip("PostgreSQL 14 has added DETACH CONCURRENTLY")
	}
	p, c := newPipelineOf(t, db.url, postgres, newTargetsInAllModes(t)...), scopeCase{name: "t", setUp: tens}
	setUpScopeCases(db, p, []scopeCase{c})
	p.once()
	earlier, mirror := len(p.output.String()), openTargetFile(t, p.targets[0])
	awaitMirror := func(what, condition string) {
		testenv.Eventually(t, patience, what, func() bool { return mirror.QueryRow("SELECT 1 WHERE "+condition).Scan(new(int)) == nil })
	}
	p.start()
	db.exec("UPDATE t SET v = -1 WHERE id = 101") // until sync has the data directory, pipeline status would take it
	awaitMirror("sync runs", "EXISTS (SELECT 1 FROM t WHERE v = -1)")

	// The detach waits for both transactions. The writer's row reaches the WAL only after the detach has begun.
	reader, writer := db.beginWith("SELECT count(*) FROM t"), db.beginWith("INSERT INTO t VALUES (2)")
	detached := make(chan error, 1)
	go func() {
		_, err := db.Exec("ALTER TABLE t DETACH PARTITION t_a CONCURRENTLY")
		detached <- err
	}()
	testenv.Eventually(t, patience, "the resync is due", func() bool {
		_, printed := p.run("pipeline", "status")
		return strings.Contains(printed, "resyncing")
	})
	db.exec("UPDATE t SET v = 1 WHERE id = 11")
	must(t, writer.Commit())
	awaitMirror("the mirror lacks the partition", "NOT EXISTS (SELECT 1 FROM t WHERE id < 10)")

	db.exec("INSERT INTO t_a VALUES (3)")
	for v := 2; v <= versions; v++ {
		db.exec(fmt.Sprintf("UPDATE t SET v = %d WHERE id = 11", v))
	}
	awaitMirror("the mirror has the last update", fmt.Sprintf("EXISTS (SELECT 1 FROM t WHERE v = %d)", versions))
	p.once()
	expectScopeCase(db, c, p.targets...)

	must(t, reader.Commit())
	must(t, <-detached)
	p.once()

	expectScopeCase(db, c, p.targets...)
	_, rows := query(t, openTargetFile(t, p.targets[2]), "SELECT sum(_op = 'u') AS u, sum(_op = 'r') AS r, sum(_op = 't') AS t FROM t")
	if want := (row{"u": strconv.Itoa(versions + 1), "r": "3", "t": "0"}); !maps.Equal(rows[0], want) {
		t.Errorf("the history has the operations %v, and not %v", rows[0], want)
	}
	if loads := strings.Count(p.output.String()[earlier:], "a table is loaded"); loads != 1 {
		t.Errorf("there were %d resyncs", loads)
	}
}

func TestAForeignPartitionPausesItsTableUnlessItsRowsMayBeLoadedOnce(t *testing.T) {
	tier.In(t, tier.Full)
	folder := testenv.TempDir("psforeign") // the server reads it as another user
	must(t, os.Chmod(folder, 0o755))
	must(t, os.WriteFile(filepath.Join(folder, "old.csv"), []byte("11\n"), 0o644))
	db := newDatabase(t, postgres)
	p, c := newPipeline(db, sqlite), scopeCase{name: "t", setUp: `CREATE EXTENSION file_fdw; CREATE SERVER files FOREIGN DATA WRAPPER file_fdw;
		CREATE TABLE t (id int) PARTITION BY RANGE (id); CREATE TABLE a PARTITION OF t FOR VALUES FROM (0) TO (10);
		ALTER TABLE t REPLICA IDENTITY FULL; ALTER TABLE a REPLICA IDENTITY FULL; INSERT INTO t VALUES (1)`}
	setUpScopeCases(db, p, []scopeCase{c})
	p.useFile(db, `{name: shop, source: {url: "SOURCE", config: {}}, targets: {copy: {url: "TARGET0"}}}`)
	p.once()

	db.exec("CREATE FOREIGN TABLE archive PARTITION OF t FOR VALUES FROM (10) TO (20) SERVER files " +
		"OPTIONS (filename '" + filepath.Join(folder, "old.csv") + "', format 'csv')")
	p.expectFailure("has the foreign partition public.archive", "replica.foreign.partitions: load")

	p.editFile("config: {}", "config: {replica.foreign.partitions: load}")
	p.once()
	expectScopeCase(db, c, p.targets...)
	p.expectOutput("public.archive is not replicated")

	db.exec("DROP FOREIGN TABLE archive")
	p.once()
	expectScopeCase(db, c, p.targets...)
}

func TestRowsThatAReorganizationDiscardsLeaveTheTargets(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mySQL, mariaDB} {
		t.Run(kind, func(t *testing.T) { reorganizeIntoLess(t, newDatabase(t, kind)) })
	}
}

func reorganizeIntoLess(t *testing.T, db *database) {
	p, c := newPipeline(db, sqlite), scopeCase{name: "t", setUp: `CREATE TABLE t (id BIGINT UNSIGNED PRIMARY KEY) PARTITION BY RANGE (id)
		(PARTITION a VALUES LESS THAN (10), PARTITION z VALUES LESS THAN (18000000000000000000)); INSERT INTO t VALUES (1), (20), (30)`}
	setUpScopeCases(db, p, []scopeCase{c})
	p.once()

	if _, err := db.Exec("ALTER TABLE t REORGANIZE PARTITION z INTO (PARTITION c VALUES LESS THAN (25))"); err != nil {
		t.Skipf("this server refuses to discard the rows: %v", err)
	}
	read := p.countLoadedRows()

	expectScopeCase(db, c, p.targets...)
	if rows := read[db.namespace+".t"]; rows != 0 {
		t.Errorf("%d rows were read", rows)
	}
}

func TestDroppingTheOldestPartitionOfATimestampScansNoOtherOne(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mySQL, mariaDB} {
		t.Run(kind, func(t *testing.T) { dropOldestPartition(t, newDatabase(t, kind)) })
	}
}

func dropOldestPartition(t *testing.T, db *database) {
	const rows = 40_000
	p, c := newPipeline(db, sqlite), scopeCase{name: "t", setUp: "CREATE TABLE t (id INT, at TIMESTAMP NOT NULL, PRIMARY KEY (id, at)) " +
		"PARTITION BY RANGE (UNIX_TIMESTAMP(at)) (" + months("PARTITION p$m VALUES LESS THAN (UNIX_TIMESTAMP('2024-0$n-01'))", ",") + ");" +
		"INSERT INTO t SELECT 1000 * series.seq + units.seq, concat('2024-0', 1 + units.seq % 8, '-15') " +
		"FROM " + db.series(rows/1000) + ", (SELECT seq FROM " + db.series(1000) + ") units"}
	setUpScopeCases(db, p, []scopeCase{c})
	countFetched := func() (sum int) {
		_, counters := query(t, db.DB, "SHOW GLOBAL STATUS WHERE variable_name IN ('Handler_read_next', 'Handler_read_rnd_next')")
		for _, counter := range counters {
			n, err := strconv.Atoi(counter["Value"])
			must(t, err)
			sum += n
		}
		return sum
	}
	p.once()

	db.exec("ALTER TABLE t DROP PARTITION p1")
	before := countFetched()
	p.once()
	fetched := countFetched() - before

	// The partition that is now the first one has taken over the bounds, so it may be read.
	if expectScopeCase(db, c, p.targets...); fetched > rows/2 {
		t.Errorf("the server has fetched %d of %d rows", fetched, rows)
	}
}
