package source

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:slowrace These tests go through long lists of cases.
//tier:full These tests are for the connector outside pipelines.

const patience = time.Minute

// replaces is the setting with which a value that its field can't hold is replaced.
const replaces = "event.converting.failure.handling.mode=warn"

// asPlugin in the environment makes the test binary a plugin, which saves building one.
const asPlugin = "PENSTOCK_TEST_AS_PLUGIN"

func TestMain(m *testing.M) {
	if os.Getenv(asPlugin) != "" {
		serve.Main(Source)
		return
	}
	flag.Set("test.parallel", "6") // they mostly wait for the next poll
	testenv.Main(m)
}

var (
	servers    = []sqldb.Dialect{sqldb.PostgreSQL, sqldb.MySQL, sqldb.MariaDB}
	allEngines = append(slices.Clone(servers), sqldb.SQLite)

	databaseCount atomic.Int32
)

// oneMySQL leaves MySQL out of a test for which MariaDB is enough, except in make oracle and make matrix.
func oneMySQL(dialects []sqldb.Dialect) []sqldb.Dialect {
	isLeftOut := func(d sqldb.Dialect) bool { return d == sqldb.MySQL && !tier.IsLong() && testenv.MatrixServer() == "" }
	return slices.DeleteFunc(slices.Clone(dialects), isLeftOut)
}

// database is an empty database for one test.
type database struct {
	*sqldb.DB
	t        testing.TB
	name     string
	settings map[string]string
}

// onEach runs a test with a new database of each dialect.
func onEach(t *testing.T, dialects []sqldb.Dialect, test func(*testing.T, *database)) {
	t.Parallel()
	for _, d := range dialects {
		t.Run(d.String(), func(t *testing.T) {
			t.Parallel()
			test(t, newDatabase(t, d))
		})
	}
}

func newDatabase(t testing.TB, d sqldb.Dialect) *database {
	testenv.SkipUnlessInMatrix(t, d.String())
	name := fmt.Sprint("db", databaseCount.Add(1))
	server, user, password := "", "root", ""
	switch d {
	case sqldb.SQLite:
		return connect(t, name, "jdbc:sqlite:"+filepath.Join(t.TempDir(), name), "", "")
	case sqldb.PostgreSQL:
		server = fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/", testenv.SharedPostgres(t).Port)
		user, password = "postgres", "secret"
	case sqldb.MySQL:
		server = fmt.Sprintf("jdbc:mysql://127.0.0.1:%d/", testenv.SharedMySQL(t).Port)
	case sqldb.MariaDB:
		server = fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/", testenv.SharedMariaDB(t).Port)
	}

	admin := connect(t, "", server, user, password)
	admin.exec("CREATE DATABASE " + name)
	admin.Close()

	db := connect(t, name, server+name, user, password)
	if d == sqldb.PostgreSQL {
		db.moveTo(testenv.SharedPostgres(t).PortForConnectors(t))
	}
	return db
}

// moveTo makes connectors reach a database of PostgreSQL at another port. The test's own connections stay.
func (db *database) moveTo(port int) {
	db.settings["connection.url"] = fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/%s", port, db.name)
}

func connect(t testing.TB, name, url, user, password string) *database {
	db := &database{t: t, name: name, settings: map[string]string{
		"connection.url": url, "connection.user": user, "connection.password": password,
		"mode": "bulk", "topic.prefix": "p.", "poll.interval.ms": "20",
		"timestamp.granularity": "connect_logical", // most tables have the microseconds of the server's clock
	}}
	var err error
	if db.DB, err = sqldb.Open(db.config().Config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// values returns the configuration, with more settings of the form key=value.
func (db *database) values(settings ...string) map[string]string {
	values := maps.Clone(db.settings)
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		values[key] = value
	}
	return values
}

func (db *database) config(settings ...string) Config {
	db.t.Helper()
	definition, err := connectapi.ConfigOf[Config]()
	if err != nil {
		db.t.Fatal(err)
	}
	cfg, err := connectapi.DecodeConfig[Config](definition, db.values(settings...))
	if err != nil {
		db.t.Fatal(err)
	}
	return cfg
}

func (db *database) exec(statements ...string) {
	db.t.Helper()
	for _, statement := range statements {
		if _, err := db.Exec(statement); err != nil {
			db.t.Fatalf("%.200s: %v", statement, err)
		}
	}
}

// createEvents creates the table events. It sets id and changed by itself.
func (db *database) createEvents() {
	db.t.Helper()
	columns := "id int AUTO_INCREMENT PRIMARY KEY, changed datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)"
	switch db.Dialect {
	case sqldb.PostgreSQL:
		columns = "id serial PRIMARY KEY, changed timestamp NOT NULL DEFAULT now()"
	case sqldb.SQLite:
		columns = "id integer PRIMARY KEY AUTOINCREMENT, changed timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP"
	}
	db.exec("CREATE TABLE events (" + columns + ", note text)")
	db.settings["timestamp.column.name"] = "changed"
}

// insert adds rows with one time to events. Their ids go from first to last.
func (db *database) insert(first, last int, changed string) {
	db.t.Helper()
	var rows []string
	for id := first; id <= last; id++ {
		rows = append(rows, fmt.Sprintf("(%d, '%s')", id, changed))
	}
	db.exec("INSERT INTO events (id, changed) VALUES " + strings.Join(rows, ","))
}

// begin returns an open transaction that has run a statement.
func (db *database) begin(statement string) *sql.Tx {
	db.t.Helper()
	tx, err := db.Begin()
	if err == nil {
		_, err = tx.Exec(statement)
	}
	if err != nil {
		db.t.Fatal(err)
	}
	db.t.Cleanup(func() { tx.Rollback() })
	return tx
}

type offsets = map[connectapi.Partition]connectapi.Offset

// run is a task with the worker that runs it.
type run struct {
	connectapi.SourceContext
	t         testing.TB
	task      *task
	catalog   *connectapi.Catalog
	directory *connectapi.Directory
	committed offsets
	records   []*connectapi.Record

	mu                 sync.Mutex
	activity, waitsFor string
}

func (r *run) Committed() offsets { return r.committed }
func (r *run) Log() *slog.Logger  { return slog.Default() }

func (r *run) Report(waitsFor string, _ map[string]float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waitsFor = waitsFor
}

func (r *run) ReportActivity(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.activity = text
}

// hasWarning reports whether the status has a condition that needs attention.
func (r *run) hasWarning() bool {
	return regexp.MustCompile(`(?m)^(warning|data-loss|error): `).MatchString(r.activity)
}

// start opens the only task of a connector.
func (db *database) start(committed offsets, settings ...string) *run {
	db.t.Helper()
	r := &run{t: db.t, catalog: connectapi.NewCatalog(), directory: connectapi.NewDirectory(), committed: offsets{}}
	maps.Copy(r.committed, committed)

	configs, err := tasks(db.t.Context(), db.config(settings...), 1)
	if err != nil {
		db.t.Fatal(err)
	}
	opened, err := open(db.t.Context(), configs[0], r)
	if err != nil {
		db.t.Fatal(err)
	}
	r.task = opened.(*task)
	db.t.Cleanup(r.close)
	return r
}

func (r *run) close() { r.task.Close(context.Background()) }

// read calls Read once, and keeps its records and positions.
func (r *run) read() error {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	batch := connectapi.NewBatch(r.catalog)
	readErr := r.task.Read(ctx, batch)

	schemas, routes := r.catalog.Announce()
	for _, s := range schemas {
		r.directory.AddSchema(s.ID, s.Schema)
	}
	for _, route := range routes {
		r.directory.AddRoute(route.ID, route.Route)
	}
	for record := range connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), r.directory, nil).All() {
		r.records = append(r.records, record.Clone())
	}
	for _, mark := range batch.Marks() {
		r.committed[mark.Partition] = mark.Offset
	}
	return readErr
}

// until reads until a condition holds.
func (r *run) until(what string, holds func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(patience); !holds(); {
		if err := r.read(); err != nil || time.Now().After(deadline) {
			r.t.Fatalf("waiting for %s: %v; there are %d records, and the status is %q",
				what, err, len(r.records), r.activity)
		}
	}
}

func (r *run) await(count int) {
	r.t.Helper()
	r.until(fmt.Sprint(count, " records"), func() bool { return len(r.records) >= count })
}

func (r *run) awaitStatus(text string) {
	r.t.Helper()
	r.until(text, func() bool { return strings.Contains(r.activity, text) })
}

// pollAgain reads three more times, in which whatever should not happen would.
func (r *run) pollAgain() {
	r.t.Helper()
	reads := 0
	r.until("more polls", func() bool { reads++; return reads > 3 })
}

// failure reads until that fails.
func (r *run) failure() (err error) {
	r.t.Helper()
	for deadline := time.Now().Add(patience); err == nil; err = r.read() {
		if time.Now().After(deadline) {
			r.t.Fatalf("the task does not fail; its status is %q", r.activity)
		}
	}
	return err
}

// ids returns the field id of all records.
func (r *run) ids() (ids []int) {
	for _, record := range r.records {
		value, _ := record.Value.Field("id")
		id, _ := value.Int64()
		ids = append(ids, int(id))
	}
	return ids
}

// expect waits for the records with these ids, and checks that no others come.
func (r *run) expect(ids ...int) {
	r.t.Helper()
	r.await(len(ids))
	r.pollAgain()
	if got := r.ids(); !slices.Equal(got, ids) {
		r.t.Fatalf("the ids are %v, want %v", got, ids)
	}
}

func textOf(v connectapi.Value) string {
	text, _ := v.AppendText(nil)
	return string(text)
}

func checkContains(t *testing.T, got any, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(got), text) {
			t.Errorf("%q does not contain %q", fmt.Sprint(got), text)
		}
	}
}
