package pipelines

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const (
	createShadow = "CREATE TABLE _t_gho LIKE t; ALTER TABLE _t_gho "
	swapShadow   = "RENAME TABLE t TO _t_del, _t_gho TO t; DROP TABLE _t_del"
)

// migrated is a pipeline of the table t, with 1,000 rows and a hashed column, into a history and a mirror.
type migrated struct {
	*server
	db, history, mirror *database
}

func startMigrated(t *testing.T, db *database) migrated {
	m := migrated{db: db, history: newDatabase(t, postgres), mirror: newDatabase(t, postgres)}
	m.db.exec("CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, n INT, email VARCHAR(20))",
		`INSERT INTO t WITH RECURSIVE s (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 9)
		SELECT 1 + a.i + 10 * b.i + 100 * c.i, 0, 'secret' FROM s a, s b, s c`)

	m.server = startServer(m.db)
	m.file.Tables = []api.TableRule{{Match: "t", To: "public.t", Mask: map[string]string{"email": "hash"}}}
	m.file.Targets["copy"] = api.PipelineTarget{URL: m.history.url, Mode: "history"}
	m.file.Targets["mirror"] = api.PipelineTarget{URL: m.mirror.url}
	m.apply()
	m.awaitBarrier()
	return m
}

// expectHistory waits for the targets, and counts the history's loaded rows, its deletes and its gaps.
func (m migrated) expectHistory(want string) {
	m.t.Helper()
	if status := fmt.Sprint(m.awaitBarrier()); strings.Contains(status, "data-loss") {
		m.t.Errorf("the status reports lost data: %s", status)
	}
	expectRows(m.t, m.history.DB, `SELECT count(*) FILTER (WHERE _op = 'r') AS r, count(*) FILTER (WHERE _op = 'd') AS d,
		count(*) FILTER (WHERE _unavailable = '*') AS gaps FROM t`, want)
}

// expectMirrored compares the sum of an expression in the source and in the mirror.
func (m migrated) expectMirrored(expression string) {
	m.t.Helper()
	var want string
	must(m.t, m.db.QueryRow("SELECT sum("+expression+") FROM t").Scan(&want))
	expectRows(m.t, m.mirror.DB, "SELECT sum("+expression+") FROM t", want)
}

func TestPtOnlineSchemaChangeLoadsNoRows(t *testing.T) {
	tier.In(t, tier.Full)
	program := testenv.Program(t, "percona-toolkit", "pt-online-schema-change")
	testMigrationLoadsNoRows(t, newDatabase(t, mariaDB), func(port, database string) *exec.Cmd {
		return exec.CommandContext(t.Context(), program, "--no-version-check", "--recursion-method=none", "--no-check-alter",
			"--max-load=Threads_running=1000", "--critical-load=Threads_running=1000",
			"h=127.0.0.1,u=root,t=t,P="+port+",D="+database)
	})
}

func TestGhostLoadsNoRows(t *testing.T) {
	tier.In(t, tier.Oracle)
	program := os.Getenv("PENSTOCK_GH_OST")
	if program == "" {
		t.Skip("PENSTOCK_GH_OST does not name the program gh-ost")
	}
	server, err := testenv.StartMySQL("--performance-schema=ON") // gh-ost looks up metadata locks there
	must(t, err)
	t.Cleanup(server.Stop)

	testMigrationLoadsNoRows(t, newDatabaseAt(t, mySQL, server.Port, newName()), func(port, database string) *exec.Cmd {
		return exec.CommandContext(t.Context(), program, "--host=127.0.0.1", "--port="+port, "--user=root",
			"--database="+database, "--table=t", "--allow-on-master", "--assume-master-host=127.0.0.1:"+port, "--assume-rbr",
			"--approve-renamed-columns", "--ok-to-drop-table", "--serve-socket-file="+filepath.Join(t.TempDir(), "s"))
	})
}

func testMigrationLoadsNoRows(t *testing.T, db *database, tool func(port, database string) *exec.Cmd) {
	m := startMigrated(t, db)
	m.file.Tables[0].NewColumns = "allow"
	m.apply()
	m.awaitBarrier()
	migrate := func(alter string) {
		command := tool(strconv.Itoa(portOf(t, m.db.url)), m.db.name)
		command.Args = append(command.Args, "--execute", "--alter", alter)
		if printed, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, printed)
		}
	}
	m.mirror.exec("CREATE TABLE versions AS SELECT id, xmin::text AS version, email AS hash FROM t")

	stop := m.db.keepWriting(100, func() string { return "UPDATE t SET n = n + 1 WHERE id = 1" })
	migrate("CHANGE email address VARCHAR(40), ADD note INT, ADD INDEX (n)")
	stop()
	m.db.exec("UPDATE t SET note = 5 WHERE id = 2")

	m.expectHistory("1000,0,0")
	expectRows(t, m.history.DB, "SELECT count(*) - max(n) FROM t WHERE id = 1", "1")

	t.Log("As after an ALTER TABLE, only a history needs a load for a default.")
	migrate("ADD rating INT NOT NULL DEFAULT 4")

	m.expectHistory("2000,0,0")
	m.expectMirrored("id * (n + rating + coalesce(note, 0))")
	expectRows(t, m.mirror.DB, "SELECT id FROM t JOIN versions USING (id) WHERE t.xmin::text != version ORDER BY id", "1 2")
	expectRows(t, m.mirror.DB, "SELECT count(*) FROM t JOIN versions USING (id) WHERE address = hash", "1000")
}

func TestAMigrationIsVerifiedAcrossRestarts(t *testing.T) {
	tier.In(t, tier.Full)
	m := startMigrated(t, newDatabase(t, mariaDB))
	restart := func() {
		must(t, m.Stop())
		m.Start(t)
	}
	m.file.Loads.RowsPerSecond = 1
	m.apply()

	t.Log("The table streams while it is verified, and the copy's missing row is deleted everywhere.")
	m.db.exec(createShadow + "CHANGE n amount BIGINT")
	m.awaitBarrier()
	restart()
	m.db.exec("INSERT INTO _t_gho SELECT * FROM t WHERE id != 7", swapShadow, "UPDATE t SET amount = 5 WHERE id = 1")
	m.awaitValue(m.mirror.DB, "SELECT sum(amount) FROM t", 5)
	m.await("the table waits for its verification", func(status api.PipelineStatus) bool {
		isPending := func(c api.ConditionGroup) bool { return c.Code == "migration-unverified" }
		return status.State == api.TableStreaming && slices.ContainsFunc(status.Source.Conditions, isPending)
	})
	restart()
	expectRows(t, m.mirror.DB, "SELECT count(*) FROM t", "1000")
	m.file.Loads.RowsPerSecond = 0
	m.apply()
	m.expectHistory("1000,1,0")
	m.expectMirrored("id + amount")

	t.Log("A new unique key, and a truncation of the original, lead to resyncs without gaps.")
	m.db.exec(createShadow+"ADD UNIQUE (amount)", "INSERT IGNORE INTO _t_gho SELECT * FROM t", swapShadow,
		"UPDATE t SET amount = 77 WHERE id = 1", "UPDATE t SET amount = 6 WHERE id = 1")
	m.expectHistory("1002,1,0")
	expectRows(t, m.history.DB, "SELECT count(*) FROM t WHERE amount = 77", "1")
	m.db.exec(createShadow+"FORCE", "INSERT INTO _t_gho SELECT * FROM t", "TRUNCATE t", swapShadow)
	m.expectHistory("1004,1,0")
	m.expectMirrored("id + amount")

	t.Log("A history alone can't be verified.")
	delete(m.file.Targets, "mirror")
	m.apply()
	m.db.exec(createShadow+"FORCE", "INSERT INTO _t_gho SELECT * FROM t", swapShadow)
	m.expectHistory("1006,1,0")

	t.Log("A new column may have the values of a hidden one that was dropped.")
	m.db.exec(createShadow+"DROP email, ADD address TEXT", "INSERT INTO _t_gho SELECT * FROM t", swapShadow)
	m.await("the new column waits", func(status api.PipelineStatus) bool {
		return strings.Contains(fmt.Sprint(status.Problems), "column address of table public.t waits")
	})
}

func TestSyncOnceRepairsWhatEarlierMigrationsHaveLost(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.fill("t", 100)
	p := newPipeline(db, sqlite, postgres)
	p.once()

	db.exec(createShadow+"DROP note", "INSERT INTO _t_gho SELECT id, n FROM t WHERE id > 3", swapShadow,
		"UPDATE t SET n = id", createShadow+"RENAME COLUMN n TO m", "INSERT INTO _t_gho (id) SELECT id FROM t", swapShadow)
	p.once()

	expectEqual(db, p.targets...)
}
