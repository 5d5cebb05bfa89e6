package postgres_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func ownDatabase(t *testing.T, serverSettings ...string) *pgtest.Database {
	return pgtest.NewDatabase(t, testenv.StartPostgresWith(t, testenv.PostgresOptions{Settings: serverSettings}))
}

// awaitRecords waits until a topic has so many records.
func awaitRecords(t *testing.T, penstock *testenv.Penstock, topic string, count int64) {
	t.Helper()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(penstock.Broker), kgo.MetadataMinAge(50*time.Millisecond))
	must(t, err)
	defer admin.Close()

	testenv.Eventually(t, 10*time.Minute, fmt.Sprintf("%s has %d records", topic, count), func() bool {
		ends, _ := admin.ListEndOffsets(t.Context(), topic)
		var sum int64
		ends.Each(func(end kadm.ListedOffset) { sum += max(end.Offset, 0) })
		return sum >= count
	})
}

// pluginMegabytes returns a field of /proc/PID/status for the process of the connector's task.
func pluginMegabytes(t *testing.T, penstock *testenv.Penstock, field string) (most float64) {
	t.Helper()
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", penstock.PID()))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for pid := range strings.FieldsSeq(string(children)) {
			status, _ := os.ReadFile("/proc/" + pid + "/status")
			if _, rest, ok := strings.Cut(string(status), field+":"); ok {
				kilobytes, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
				most = max(most, kilobytes/1024)
			}
		}
	}

	if most == 0 {
		t.Fatal("the plugin has no process")
	}
	return most
}

func TestIdleConnectorKeepsNoLogAndNeedsLittle(t *testing.T) {
	tier.In(t, tier.Oracle)
	// Without a limit for the slot there is a warning, and the worker repeats the validation until that is gone.
	db := ownDatabase(t, "log_statement=all", "max_slot_wal_keep_size=50GB")
	db.Exec(keyedTable)
	penstock := startPenstockFor(t, db, "", nil)
	other := pgtest.NewDatabase(t, db.Server)

	other.Exec("CREATE TABLE busy AS SELECT repeat('x', 1000) FROM generate_series(1, 100000)")
	end := db.FlushLog()

	testenv.Eventually(t, 10*time.Second, "the slot is confirmed with the default intervals", func() bool { return isConfirmed(db, end) })
	testenv.Eventually(t, time.Minute, "the slot keeps at most one segment", func() bool {
		return db.Value("SELECT pg_current_wal_lsn() - restart_lsn < 16 << 20 FROM pg_replication_slots") == "t"
	})

	countQueries := func() int {
		log, err := os.ReadFile(filepath.Join(db.Server.Dir, "log"))
		must(t, err)
		return strings.Count(string(log), "LOG:  statement")
	}
	before := countQueries()
	time.Sleep(30 * time.Second)
	queries, megabytes := countQueries()-before, pluginMegabytes(t, penstock, "RssAnon")
	t.Logf("%d queries in 30 s, %.1f MB", queries, megabytes)
	if queries > 4*5 || megabytes > 15 { // each check has five
		t.Errorf("the idle connector has made %d queries in 30 s, and has %.1f MB", queries, megabytes)
	}
}

func TestTransactionOfAGigabyteNeedsLittleMemory(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := ownDatabase(t, "max_wal_size=4GB")
	db.Exec("CREATE TABLE t (id int PRIMARY KEY, body text)")
	penstock := startPenstockFor(t, db, "", nil)
	db.Await("SELECT count(*) = 1 FROM pg_stat_replication")

	writer := db.Session()
	writer.Exec("BEGIN")
	for part := range 10 {
		writer.Exec(fmt.Sprintf("INSERT INTO t SELECT %d * 107400 + i, repeat('x', 1000) FROM generate_series(1, 107400) i", part))
	}
	writer.Exec("COMMIT")

	awaitRecords(t, penstock, "test.public.t", 1_074_000)
	megabytes := pluginMegabytes(t, penstock, "VmHWM")
	t.Logf("the plugin had at most %.0f MB", megabytes)
	if megabytes > 200 {
		t.Errorf("the plugin had %.0f MB", megabytes)
	}
}

// stallTime returns how long a connector is held up.
func stallTime() time.Duration {
	if tier.IsSelected(tier.Chaos) {
		return 10 * time.Minute
	}
	return 25 * time.Second
}

// manyRows are more than all buffers between the server and the broker hold.
const manyRows = "INSERT INTO t SELECT i, 0, repeat('x', 1000) FROM generate_series(2, 120000) i"

// awaitCommittedChange changes the table t once the connector streams, and waits until the offset of that is stored.
func awaitCommittedChange(t *testing.T, db *pgtest.Database) {
	db.Await("SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'")
	db.Exec("UPDATE t SET n = 1")

	end := db.FlushLog()
	testenv.Eventually(t, time.Minute, "the change is committed", func() bool { return isConfirmed(db, end) })
}

// The worker's group is on another broker than the topic, so that only the records stand still.
func TestConnectorKeepsItsStreamWhileTheBrokerTakesNoRecords(t *testing.T) {
	tier.In(t, tier.Chaos, tier.Oracle)
	t.Parallel()
	db := ownDatabase(t, "wal_sender_timeout=10s")
	db.Exec(creationOf("t", 1))
	broker := testenv.NewBroker(t)
	broker.Start(t)
	penstock := startPenstockFor(t, db, "connector.client.config.override.policy=All", settings{"producer.override.bootstrap.servers": broker.Addr})
	awaitCommittedChange(t, db)
	sender := db.Value("SELECT active_pid FROM pg_replication_slots")

	broker.Hang(t)
	db.Exec(manyRows)
	time.Sleep(stallTime())
	broker.Continue(t)

	db.Exec(fmt.Sprintf("INSERT INTO t (id) VALUES (%d)", lastRowID))
	compareWithSource(t, readReplica(t, broker.Addr, "test.public.t", false), db, "t")
	if got := db.Value("SELECT active_pid FROM pg_replication_slots"); got != sender {
		t.Errorf("the stream of process %s was replaced by %q\n%s", sender, got, penstock.Log())
	}
}

// Such a worker can't tell whether its task was given to another one, which then needs the slot.
func TestWorkerWithoutItsGroupFreesTheSlotAndLosesNothing(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	db := ownDatabase(t)
	db.Exec(creationOf("t", 1))
	broker := testenv.NewBroker(t)
	broker.Start(t)
	worker := testenv.NewWorker(t, broker.Addr, []string{"postgres"})
	worker.Start(t)
	createSource(t, worker, db, nil)
	awaitCommittedChange(t, db)

	broker.Hang(t)
	db.Exec(manyRows)
	db.Await("SELECT NOT active FROM pg_replication_slots")
	broker.Continue(t)

	db.Exec(fmt.Sprintf("INSERT INTO t (id) VALUES (%d)", lastRowID))
	compareWithSource(t, readReplica(t, broker.Addr, "test.public.t", false), db, "t")
}

func TestPausedConnectorKeepsItsStreamAndWatchesItsSlot(t *testing.T) {
	tier.In(t, tier.Chaos, tier.Oracle)
	t.Parallel()
	db := ownDatabase(t, "wal_sender_timeout=10s", "max_slot_wal_keep_size=200MB")
	db.Exec("CREATE TABLE t (id int PRIMARY KEY, body text)")
	penstock := startPenstockFor(t, db, "", settings{"slot.check.interval.ms": "1000"})
	db.Await("SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'")
	sender := db.Value("SELECT active_pid FROM pg_replication_slots")

	must(t, penstock.Client().Do(t.Context(), http.MethodPut, "shop", "/pause"))
	awaitStatus(t, penstock, "PAUSED")
	db.Exec("INSERT INTO t SELECT i, repeat('x', 1000) FROM generate_series(1, 120000) i")
	awaitStatus(t, penstock, "slot test keeps")
	testenv.Eventually(t, time.Minute, "the lag grows", func() bool {
		response, err := http.Get(penstock.REST + "/metrics")
		must(t, err)
		defer response.Body.Close()
		metrics, _ := io.ReadAll(response.Body)
		return regexp.MustCompile(`metric="seconds_behind_source".* ([5-9]|\d\d+)\.`).Match(metrics)
	})
	time.Sleep(stallTime())
	must(t, penstock.Client().Do(t.Context(), http.MethodPut, "shop", "/resume"))

	awaitRecords(t, penstock, "test.public.t", 120_000)
	if got := db.Value("SELECT active_pid FROM pg_replication_slots"); got != sender {
		t.Errorf("the stream of process %s was replaced by %q", sender, got)
	}
}

func TestPausedConnectorLetsTheServerShutDown(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := ownDatabase(t)
	db.Exec(keyedTable)
	penstock := startPenstockFor(t, db, "", settings{"slot.check.interval.ms": "1000"})
	db.Await("SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'")
	must(t, penstock.Client().Do(t.Context(), http.MethodPut, "shop", "/pause"))
	awaitStatus(t, penstock, "PAUSED")
	db.Exec("INSERT INTO t VALUES (1)")

	started := time.Now()
	db.Server.Stop()

	if took := time.Since(started); took > 30*time.Second {
		t.Errorf("the server took %s to stop", took)
	}
}

func awaitStatus(t *testing.T, penstock *testenv.Penstock, text string) {
	t.Helper()
	testenv.Eventually(t, time.Minute, "the task's status has "+text, func() bool {
		status, err := penstock.Client().Status(t.Context(), "shop")
		return err == nil && strings.Contains(fmt.Sprint(status.Tasks), text)
	})
}

func TestValueAndRowThatAreTooLargeAreNamed(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := ownDatabase(t)
	db.Exec("CREATE TABLE t (id int PRIMARY KEY, body text)")
	penstock := startPenstockFor(t, db, "", settings{onUnfitKey: "warn"})

	db.Exec("INSERT INTO t VALUES (1, repeat('x', 64 << 20))")
	awaitRecords(t, penstock, "test.public.t", 1)
	awaitStatus(t, penstock, "public.t.body: a value is sent as null")

	db.Exec("INSERT INTO t SELECT 4711, string_agg(md5(i::text), '') FROM generate_series(1, 1000000) i")
	awaitStatus(t, penstock, "FAILED")

	status, err := penstock.Client().Status(t.Context(), "shop")
	must(t, err)
	wantError(t, fmt.Errorf("%v", status.Tasks), "test.public.t 4711 bytes max.message.bytes")
}

func TestTablesWhoseTopicsCollideAreExplained(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := ownDatabase(t)
	db.Exec(creationOf("a_b", 1))
	penstock := startPenstockFor(t, db, "", nil)
	awaitRecords(t, penstock, "test.public.a_b", 1)

	db.Exec(creationOf(`"a.b"`, 1))

	awaitStatus(t, penstock, "the same name but for '.' and '_'")
}

func TestManyTablesAndColumnsAndLargeValues(t *testing.T) {
	tier.In(t, tier.Oracle)
	var columns []string
	for i := range 1599 {
		columns = append(columns, fmt.Sprintf("c%d smallint DEFAULT %[1]d", i))
	}
	c := connectorFor(t, settings{"slot.check.interval.ms": "2000"},
		"CREATE TABLE wide (id int PRIMARY KEY, "+strings.Join(columns, ", ")+"); INSERT INTO wide VALUES (1)",
		"CREATE TABLE large (id int PRIMARY KEY, body text); INSERT INTO large VALUES (1, repeat('x', 60 << 20))",
		`DO $$ BEGIN FOR i IN 1..2000 LOOP
			EXECUTE format('CREATE TABLE t%s (id int PRIMARY KEY); INSERT INTO t%1$s VALUES (1)', i); COMMIT; END LOOP; END $$`)
	c.Timeout = 5 * time.Minute

	c.Start()
	c.MustCatchUp()
	c.Database.Exec("INSERT INTO wide VALUES (2)", "INSERT INTO large SELECT 2, body FROM large",
		"DO $$ BEGIN FOR i IN 1..2000 LOOP EXECUTE format('INSERT INTO t%s VALUES (2)', i); COMMIT; END LOOP; END $$")

	c.WantTables("public.wide", "public.large", "public.t1", "public.t2000")
	if got := len(c.Records()); got != 2*2002 {
		t.Errorf("got %d records, want %d", got, 2*2002)
	}
}

func TestRowsReachASinkAndDeletionCleansUp(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := ownDatabase(t)
	target := pgtest.NewDatabase(t, db.Server)
	db.Exec(creationOf("t", 30))
	penstock := startPenstockFor(t, db, "", settings{"value.converter.schemas.enable": "true"})
	penstock.Create(t, "copy", settings{
		"connector.class":     "jdbc-sink",
		"topics":              "test.public.t",
		"value.converter":     "JsonConverter",
		"connection.url":      "jdbc:postgresql://" + db.Server.Addr() + "/" + target.Name,
		"connection.user":     testenv.PostgresUser,
		"connection.password": testenv.PostgresPassword,
		"table.name.format":   "${source.table}",
		"insert.mode":         "upsert",
		"pk.mode":             "record_key",
		"delete.enabled":      "true",
		"auto.create":         "true",
	})
	awaitRecords(t, penstock, "test.public.t", 30)

	db.Exec("UPDATE t SET n = 1", "UPDATE t SET id = -id WHERE id = 20", "DELETE FROM t WHERE id = 3")

	const checksum = "SELECT md5(string_agg(concat(id, n, body), ' ' ORDER BY id)) FROM t"
	target.Await("SELECT to_regclass('t') IS NOT NULL")
	target.Await("SELECT (" + checksum + ") = '" + db.Value(checksum) + "'")

	result, err := penstock.Client().Delete(t.Context(), "shop", api.DeleteOptions{})
	must(t, err)
	if left := db.Value("SELECT (SELECT count(*) FROM pg_publication) + count(*) FROM pg_replication_slots"); left != "0" {
		t.Errorf("%s slots and publications are left: %+v", left, result)
	}
}
