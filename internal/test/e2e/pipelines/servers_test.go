package pipelines

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// fleet is a pipeline with several servers.
type fleet struct {
	*pipeline
	servers   map[string]*database // whose rows the targets should have
	namespace string               // of the tables in the targets
	options   string               // further keys of each target
	rules     string               // further lines of the file
}

func newFleet(eu, us *database, targets ...string) *fleet {
	f := &fleet{pipeline: newPipeline(eu, targets...), servers: map[string]*database{"eu": eu, "us": us}}
	if f.namespace = "shop"; eu.namespace == us.namespace {
		f.namespace = eu.namespace
	}
	f.read("eu", "us")
	return f
}

// read writes the pipeline's file with some of the servers.
func (f *fleet) read(servers ...string) {
	text := "name: shop\nsources:\n"
	for _, name := range servers {
		text += fmt.Sprintf("  %s: {url: %q}\n", name, f.servers[name].url)
	}
	text += "targets:\n"
	for i, target := range f.targets {
		text += fmt.Sprintf("  t%d: {url: %q, %s}\n", i, target.url, f.options)
	}
	f.useFile(f.servers["eu"], text+f.rules)
}

func (f *fleet) execOnAll(statements ...string) {
	for _, db := range f.servers {
		db.exec(statements...)
	}
}

// expectRun runs a command with the pipeline's file, and checks its exit code and its output.
func (f *fleet) expectRun(command string, code int, words ...string) {
	f.t.Helper()
	got, printed := f.run(append(strings.Fields(command), f.args...)...)
	if got != code || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(printed, word) }) {
		f.t.Fatalf("penstock %s has exited with %d, want %d and the words %q", command, got, code, words)
	}
}

// expectMerged fails the test unless each target has the columns and the rows of all servers, and no others.
func (f *fleet) expectMerged() {
	f.t.Helper()
	columns, rows := map[string][]column{}, map[string][]row{}
	for name, db := range f.servers {
		for _, table := range db.tables() {
			_, own := query(f.t, db.DB, "SELECT * FROM "+db.quote(table.name))
			for _, r := range own {
				r["_shard"] = name + "/" + db.namespace + "." + table.name
			}
			isKnown := func(c column) bool { return slices.Contains(columns[table.name], c) }
			columns[table.name] = append(columns[table.name], slices.DeleteFunc(table.columns, isKnown)...)
			rows[table.name] = append(rows[table.name], own...)
		}
	}

	for name := range columns {
		shard := column{name: "_shard", isKey: true}
		for _, target := range f.targets {
			target.expect(f.t, sourceTable{f.namespace, name, append(columns[name], shard)}, rows[name])
		}
	}
	if f.t.Failed() {
		f.t.FailNow()
	}
}

func (f *fleet) syncAndCompare() {
	f.t.Helper()
	f.once()
	f.expectMerged()
}

const createOrders = `CREATE TABLE orders (id INT PRIMARY KEY, total DECIMAL(6,2), code INT);
	INSERT INTO orders VALUES (1, 1.5, 10), (2, -2.25, 20)`

func TestServersShareATable(t *testing.T) {
	eu, us := newDatabase(t, postgres), newDatabase(t, postgres)
	f := newFleet(eu, us, postgres)
	f.execOnAll(createOrders)
	f.expectRun("plan", 0, "public.orders@eu", "public.orders@us")
	f.syncAndCompare()

	t.Log("A truncation and a migration reach one server.")
	eu.exec("TRUNCATE orders", "ALTER TABLE orders DROP code, ADD note TEXT, ALTER total TYPE DECIMAL(12,4)",
		"INSERT INTO orders VALUES (3, 0.0001, 'new')")
	us.exec("UPDATE orders SET total = 7.75 WHERE id = 1")
	f.syncAndCompare()

	t.Log("A repair finds the server of each wrong row.")
	f.targets[0].exec("DELETE FROM orders WHERE id = 2")
	f.expectRun("verify --repair", 0, "repaired", "equal")
	f.expectMerged()

	t.Log("A removed server keeps its rows and its columns.")
	f.read("eu")
	eu.exec("TRUNCATE orders")
	f.expectRun("sync --once", 0, "us: the server is removed", "drop the replication slot penstock_")
	f.expectMerged()
}

func TestATruncationRemovesKeysInAnySpelling(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{sqlite, iceberg} { // they store these keys as strings
		t.Run(kind, func(t *testing.T) {
			eu, us := newDatabase(t, postgres), newDatabase(t, postgres)
			f := newFleet(eu, us, kind)
			f.execOnAll("CREATE TABLE rates (n NUMERIC PRIMARY KEY); INSERT INTO rates VALUES (1.50), (100), (-0.10)",
				"CREATE TABLE terms (i INTERVAL PRIMARY KEY); INSERT INTO terms VALUES ('1 year 2 hours')")
			f.once()

			eu.exec("TRUNCATE rates, terms; INSERT INTO rates VALUES (1.5)")
			f.once()

			f.expectRun("verify", 0)
		})
	}
}

func TestAMigrationReachesServersOneByOne(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{sqlite, postgres, mariaDB, iceberg, delta, hudi, clickHouse, mongoDB, redis, elasticsearch} {
		t.Run(kind, func(t *testing.T) {
			eu, us := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
			f := newFleet(eu, us, kind)
			f.execOnAll(createOrders, "CREATE TABLE visits (page TEXT); INSERT INTO visits VALUES ('a'), ('a'), ('b')")
			f.syncAndCompare()

			for _, db := range []*database{eu, us} {
				db.exec("ALTER TABLE orders RENAME COLUMN total TO amount, MODIFY code BIGINT",
					"DELETE FROM orders WHERE id = 1")
				eu.exec("TRUNCATE visits; INSERT INTO visits VALUES ('c')")
				us.exec("DELETE FROM visits WHERE page = 'a' LIMIT 1")
				f.syncAndCompare()
			}

			t.Log("A type that does not fit pauses one server, until the other has it too.")
			eu.exec("ALTER TABLE orders MODIFY code TEXT")
			us.exec("INSERT INTO orders VALUES (5, 5, 5)")
			f.expectRun("sync --once", 1, "orders@eu is paused", "column code")
			f.expectMerged()
			us.exec("ALTER TABLE orders MODIFY code TEXT", "UPDATE orders SET code = 'text'")
			f.syncAndCompare()
			f.expectRun("verify", 0)
		})
	}
}

func TestCascadesAndLargeTruncationsStayOnTheirServer(t *testing.T) {
	tier.In(t, tier.Oracle)
	eu, us := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
	f := newFleet(eu, us, iceberg, mariaDB)
	f.execOnAll(createOrders,
		`CREATE TABLE items (id INT PRIMARY KEY, o INT, FOREIGN KEY (o) REFERENCES orders (id) ON DELETE CASCADE);
		INSERT INTO items VALUES (1, 1), (2, 2);
		CREATE TABLE events (id BINARY(16), at DATETIME(3), PRIMARY KEY (at, id));
		INSERT INTO events VALUES (unhex(md5(0)), '2026-01-01')`)
	eu.exec("INSERT INTO events SELECT unhex(md5(seq)), now(3) FROM seq_1_to_150000") // their keys take several writes
	f.once()

	eu.exec("TRUNCATE events")
	us.exec("DELETE FROM orders WHERE id = 1", "CREATE TABLE taxes (id INT PRIMARY KEY); INSERT INTO taxes VALUES (1)")
	f.syncAndCompare()

	if _, printed := f.run("pipeline", "status", "shop"); !strings.Contains(printed, "server us ("+us.url+"): lag") {
		t.Errorf("the status lacks the lag of a server:\n%s", printed)
	}
}

func TestRowsOfAbsentServersAreKept(t *testing.T) {
	tier.In(t, tier.Oracle)
	far := testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	eu, us, target := newDatabase(t, postgres), newDatabaseAt(t, postgres, far.Port, newName()), newDatabase(t, postgres)
	eu.exec(createOrders)
	us.exec(createOrders)

	s := startServer(eu)
	s.file.Source, s.file.Sources = api.PipelineSource{}, map[string]api.PipelineSource{"eu": {URL: eu.url}, "us": {URL: us.url}}
	s.file.Targets["copy"] = api.PipelineTarget{URL: target.url}
	s.apply()
	s.awaitBarrier()
	awaitState := func(state, cause string) {
		t.Helper()
		s.await("the part of eu is "+state, func(status api.PipelineStatus) bool {
			return slices.ContainsFunc(status.Tables, func(table api.PipelineTable) bool {
				return table.Server == "eu" && table.Targets["copy"].State == state &&
					strings.Contains(table.Targets["copy"].Cause, cause)
			})
		})
	}

	t.Log("A database is not read twice, and there is neither a cutover nor a tag.")
	s.file.Sources["twin"] = api.PipelineSource{URL: strings.Replace(eu.url, "127.0.0.1", "localhost", 1)}
	if _, err := s.Client().ApplyPipeline(t.Context(), s.file); !strings.Contains(fmt.Sprint(err), "same database") {
		t.Errorf("a second address of a database gives %v", err)
	}
	delete(s.file.Sources, "twin")
	_, err := s.Client().StartCutover(t.Context(), "shop", api.CutoverRequest{})
	if !strings.Contains(fmt.Sprint(err), "can't be used with sources") {
		t.Errorf("a cutover gives %v", err)
	}
	_, err = s.Client().TagPipeline(t.Context(), "shop", api.TagRequest{Tag: "now"})
	if !strings.Contains(fmt.Sprint(err), "can't be used with sources") {
		t.Errorf("a tag gives %v", err)
	}

	t.Log("A server that is down holds up no other.")
	far.Stop()
	eu.exec("TRUNCATE orders", "ALTER TABLE orders ADD extra INT", "INSERT INTO orders VALUES (10)")
	s.command("pipeline", "wait", "shop", "orders@eu")
	expectRows(t, target.DB, "SELECT id FROM orders ORDER BY id", "1 2 10")
	s.await("only us lags", func(status api.PipelineStatus) bool {
		return status.Sources[0].LagMillis == 0 && status.Sources[1].LagMillis > 0
	})

	t.Log("Its part stays in the status after a restart.")
	must(t, s.Stop())
	s.Start(t)
	s.await("the part of us has failed", func(status api.PipelineStatus) bool {
		return strings.Contains(stateOf(status, "orders@us", "copy").Cause, "server us is down")
	})

	t.Log("A rebuild waits for it.")
	eu.exec("ALTER TABLE orders ALTER extra TYPE TEXT")
	awaitState(api.TableResyncing, "waits for us")
	s.awaitIDs(target.DB, "orders", 3, 1+2+10)
	must(t, far.Start())
	s.command("pipeline", "wait", "shop", "orders")
	expectRows(t, target.DB, "SELECT pg_typeof(extra)::text FROM orders", "text text text")

	t.Log("With a removed server, a change that needs a rebuild pauses until it is taken back.")
	delete(s.file.Sources, "us")
	s.apply()
	eu.exec("ALTER TABLE orders ALTER code TYPE TEXT", "INSERT INTO orders VALUES (20)")
	awaitState(api.TablePaused, "removed server us")
	eu.exec("ALTER TABLE orders ALTER code TYPE INT USING code::int")
	s.awaitIDs(target.DB, "orders", 4, 1+2+10+20)
	s.awaitValue(us.DB, "SELECT count(*) FROM pg_replication_slots", 0)

	t.Log("A server that is added again replaces its rows.")
	us.exec("DELETE FROM orders WHERE id = 1")
	s.file.Sources["us"] = api.PipelineSource{URL: us.url}
	s.apply()
	s.awaitIDs(target.DB, "orders", 3, 2+10+20)

	t.Log("A resync can name one server, and a table that is renamed in the target is loaded again.")
	s.awaitBarrier()
	target.exec("DELETE FROM orders")
	s.command("pipeline", "resync", "shop", "orders@us")
	s.awaitIDs(target.DB, "orders", 1, 2)
	target.exec("ALTER TABLE orders RENAME TO former")
	s.awaitIDs(target.DB, "orders", 3, 2+10+20)
}

func TestPastRowsOfServersStayApart(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, c := range []struct{ mode, query, want string }{
		{"soft_delete", "SELECT _shard, id FROM orders WHERE _is_deleted", "eu/public.orders,1"},
		{"history", "SELECT _shard, _unavailable FROM orders WHERE _op = 't'", "eu/,*"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			eu, us := newDatabase(t, postgres), newDatabase(t, postgres)
			f := newFleet(eu, us, sqlite)
			f.options = "mode: " + c.mode
			f.read("eu", "us")
			f.execOnAll(createOrders)
			f.once()

			t.Log("One server has a gap.")
			eu.dropSlots()
			eu.exec("DELETE FROM orders WHERE id = 1")
			f.expectRun("sync --once", 1, "orders@eu may lack changes")
			f.onceWithGaps()
			expectRows(t, openTarget(t, f.targets[0]), c.query, c.want)

			t.Log("Past rows keep their values when all servers change a type.")
			f.execOnAll("ALTER TABLE orders ALTER code TYPE TEXT USING 'text'")
			f.once()
			expectRows(t, openTarget(t, f.targets[0]), "SELECT sum(code = 'text') >= 3, min(code_2) FROM orders", "1,10")
		})
	}
}

func TestANewPipelineAdoptsTheTablesOfServers(t *testing.T) {
	tier.In(t, tier.Oracle)
	eu, us := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
	f := newFleet(eu, us, sqlite)
	f.execOnAll(createOrders)
	loseState := func() { must(t, os.RemoveAll(filepath.Join(f.folder, "state"))) }

	t.Log("A pipeline with one source gets a second.")
	f.args = []string{eu.url, f.targets[0].url}
	f.once()
	loseState()
	f.read("eu", "us")
	f.expectRun("sync --once --adopt", 0)
	f.expectMerged()

	t.Log("After a lost data directory, a removed server still keeps its rows.")
	loseState()
	f.read("eu")
	eu.exec("DELETE FROM orders WHERE id = 1")
	f.expectRun("sync --once --changes poll", 1, "belongs to another pipeline")
	f.expectRun("sync --once --adopt --changes poll", 0)
	f.expectMerged()
}

func TestCopyMergesServers(t *testing.T) {
	tier.In(t, tier.Oracle)
	eu, us := newDatabase(t, mariaDB), newDatabase(t, mariaDB)
	f := newFleet(eu, us, sqlite, iceberg, parquet)
	f.execOnAll(createOrders)
	us.exec("ALTER TABLE orders ADD note INT DEFAULT 1")
	eu.exec("ALTER TABLE orders ADD other INT DEFAULT 2")
	f.expectRun("copy", 0)
	f.expectMerged()

	f.targets = f.targets[:2]
	f.read("eu", "us")
	eu.exec("DELETE FROM orders WHERE id = 1")
	f.expectRun("copy", 1, "--replace")
	f.expectRun("copy --replace", 0)
	f.expectMerged()
	expectRows(t, openTarget(t, f.targets[0]), "SELECT name FROM sqlite_master WHERE type = 'table'", "orders")

	t.Log("One file gets several tables of each server.")
	file := filepath.Join(t.TempDir(), "orders.csv")
	f.execOnAll("CREATE TABLE orders_2 (id INT PRIMARY KEY); INSERT INTO orders_2 VALUES (1)")
	f.targets, f.rules = []*target{{url: file}}, `tables: [{match: "orders*", to: all.orders}]`
	f.read("eu", "us")
	f.expectRun("copy", 0)
	if text, err := os.ReadFile(file); strings.Count(string(text), "eu/") != 2 || strings.Count(string(text), "us/") != 3 {
		t.Errorf("the file has %q, with the error %v", text, err)
	}
}

func TestRandomChangesAndKillsOnTwoServers(t *testing.T) {
	tier.In(t, tier.Chaos)
	secondMySQL, err := testenv.StartMySQL("--server-id=2")
	must(t, err)
	t.Cleanup(secondMySQL.Stop)
	ports := map[string]int{mySQL: secondMySQL.Port, postgres: testenv.StartPostgresWith(t, testenv.PostgresOptions{}).Port}

	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		kind := []string{mySQL, postgres}[seed%2]
		t.Run(fmt.Sprint(seed, "-", kind), func(t *testing.T) {
			eu := newDatabase(t, kind)
			sqlTarget := []string{postgres, mySQL, sqlite}[seed%3]
			runModelOfServers(newFleet(eu, newDatabaseAt(t, kind, ports[kind], eu.name), iceberg, sqlTarget), seed)
		})
	}
}

// runModelOfServers changes rows on both servers. Each schema change reaches one server some steps before the other.
func runModelOfServers(f *fleet, seed uint64) {
	const rounds, steps = 2, 40

	eu, us := &model{db: f.servers["eu"], rows: 200}, &model{db: f.servers["us"], rows: 100}
	defer func() {
		if f.t.Failed() {
			f.t.Logf("the statements were, on eu:\n%s\non us:\n%s", strings.Join(eu.story, "\n"), strings.Join(us.story, "\n"))
		}
	}()

	for _, m := range []*model{eu, us} { // both begin with the same tables and keys
		m.Rand = rand.New(rand.NewPCG(seed, 0))
		for form := range 3 {
			m.createTable(form)
		}
	}
	us.Rand, us.counter = eu.Rand, 1000

	ahead, behind := eu, us
	var pending []string
	migrate := func() {
		if _, err := behind.db.Exec(pending[0]); err != nil { // its rows do not allow the change
			behind.try("TRUNCATE %s", strings.Fields(pending[0])[2])
			behind.db.exec(pending[0])
		}
		behind.story, pending = append(behind.story, pending[0]), pending[1:]
	}

	f.syncAndCompare()
	for range rounds {
		f.start()
		f.letWork(patience)
		for range steps {
			switch n, table := eu.IntN(10), pick(eu, ahead.db.tables()...); {
			case n < 2:
				done := len(ahead.story)
				ahead.alter(table, pick(eu, table.columns...))
				pending = append(pending, ahead.story[done:]...)
			case n < 4 && len(pending) > 0:
				migrate()
			default:
				pick(eu, eu, us).changeSomeRows()
			}
			f.letWork(time.Duration(eu.IntN(400)) * time.Millisecond)
			eu.mayKill(f.pipeline, steps)
		}

		for len(pending) > 0 {
			migrate()
		}
		f.syncAndCompare()
		ahead, behind = behind, ahead
	}
	f.expectRun("verify", 0)
}

func (m *model) changeSomeRows() {
	t := pick(m, m.db.tables()...)
	c, some := pick(m, t.columns...), t.columns[0].name+pick(m, " = ", " < ", " > ")+m.value(t.columns[0].dataType)

	switch n := m.IntN(12); {
	case n < 5:
		m.insert(t)
	case n < 9:
		m.try("UPDATE %s SET %s = %s WHERE %s", t.name, c.name, m.value(c.dataType), some)
	case n < 11:
		m.try("DELETE FROM %s WHERE %s", t.name, some)
	default:
		m.try("TRUNCATE %s", t.name)
	}
}
