package postgres_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// reportRun is the state of one case.
type reportRun struct {
	t      *testing.T
	report cdctest.Situation

	db          *pgtest.Database
	standby     *testenv.Postgres // see @standby
	proxy       *cdctest.Proxy
	sessions    map[string]*pgtest.Session
	sessionName string
	stopWriter  func()          // ends @meanwhile
	gateKeeper  *pgtest.Session // see @hold-snapshot

	connector      *pgtest.Connector
	isRunning      bool // the connector was started, and has neither been stopped nor refused to go on
	checkedRecords int  // how many records have been compared with @expect
	firstStreamed  int  // how many positions there were after the first @start
}

func newReportRun(t *testing.T, report cdctest.Situation, server *testenv.Postgres) *reportRun {
	r := &reportRun{
		t:           t,
		report:      report,
		sessions:    map[string]*pgtest.Session{},
		sessionName: "main",
		stopWriter:  func() {},
	}

	if needsOwnServer(report) {
		server = r.startServer()
	} else {
		admin := pgtest.Connect(t, server, "postgres")
		t.Cleanup(func() { admin.Exec("DROP ROLE IF EXISTS cdc, owners") })
	}

	options, _ := report.Find("database")
	r.db = pgtest.NewDatabase(t, server, options)
	r.proxy = cdctest.StartProxy(t, "127.0.0.1:"+strconv.Itoa(server.PortForConnectors(t)))
	r.connector = pgtest.NewConnector(t, postgres.Source, r.db, map[string]string{
		"database.port": strconv.Itoa(r.proxy.Port),
		resendsKey:      "false",
	})
	if report.Has("replay") { // the slot has to keep what is read again
		r.connector.Config["lsn.flush.mode"] = "manual"
	}
	return r
}

// startServer starts a server as @version and @own-server ask.
func (r *reportRun) startServer() *testenv.Postgres {
	settings, _ := r.report.Find("own-server")
	options := testenv.PostgresOptions{Settings: strings.Fields(settings)}
	if version, ok := r.report.Find("version"); ok {
		options.Version = r.number(version)
	}
	return testenv.StartPostgresWith(r.t, options)
}

// run runs the steps until one of them fails.
func (r *reportRun) run() {
	defer func() { r.stopWriter() }()

	names := strings.NewReplacer("$db", r.db.Name, "$slot", r.connector.Slot())
	for _, step := range r.report.Steps {
		if err := r.runStep(step.Directive, names.Replace(step.Argument)); err != nil {
			r.t.Fatalf("%s.sql:%d: @%s: %v", r.report.Name, step.Line, step.Directive, err)
		}
	}

	if r.isRunning {
		if err := r.checkEnd(); err != nil {
			r.t.Fatalf("%s.sql: at the end: %v", r.report.Name, err)
		}
	}
}

func (r *reportRun) runStep(directive, argument string) error {
	switch directive {
	case "version", "own-server", "database", "slow", "show", "allow-repeats", "no-replica": // these apply to the whole file
		return nil
	case "direct":
		testenv.SkipBehindPgBouncer(r.t, argument)
		return nil
	case "since":
		if r.db.Server.Version < r.number(argument) {
			testenv.SkipForVersion(r.t, "the case needs PostgreSQL "+argument)
		}
		return nil
	case "sql":
		err := r.session().Try(argument)
		pgtest.SkipIfUnknownToVersion(r.t, err)
		return err
	}

	if r.runSessionStep(directive, argument) || r.runServerStep(directive, argument) {
		return nil
	}
	return r.runConnectorStep(directive, argument)
}

// runSessionStep runs a directive that concerns sessions, and reports whether it was one.
func (r *reportRun) runSessionStep(directive, argument string) bool {
	switch directive {
	case "session":
		r.sessionName = argument
	case "repeat":
		count, statement, _ := strings.Cut(argument, " ")
		for i := range r.number(count) {
			r.session().Exec(cdctest.NumberStatement(statement, i+1))
		}
	case "meanwhile":
		r.startWriter(argument)
	case "await":
		r.session().Await(argument)
	default:
		return false
	}
	return true
}

// runServerStep runs a directive that concerns servers or the network, and reports whether it was one.
func (r *reportRun) runServerStep(directive, argument string) bool {
	switch directive {
	case "cut-after":
		r.proxy.CutAfter(r.number(argument))
	case "cut":
		r.proxy.Cut()
	case "standby":
		r.standby = r.db.Server.StartStandby(r.t, strings.Fields(argument)...)
	case "await-standby":
		r.db.AwaitReplay(r.standby)
		pgtest.Connect(r.t, r.standby, r.db.Name).Await(argument)
	case "read-standby":
		r.db.AwaitReplay(r.standby)
		r.proxy.SwitchTo(r.standby.Addr())
	case "promote":
		r.db.AwaitReplay(r.standby)
		r.must(r.standby.Promote())
	default:
		return r.runOutageStep(directive, argument)
	}
	return true
}

// runOutageStep runs a directive that ends all sessions, and reports whether it was one.
func (r *reportRun) runOutageStep(directive, argument string) bool {
	switch directive {
	case "kill-connections":
		r.db.EndSessions()
	case "restart-server":
		r.restartServer()
	case "kill-server":
		r.db.Server.Kill()
		r.must(r.db.Server.Start())
	case "failover":
		r.switchTo(r.standby)
	case "foreign-server":
		r.switchTo(testenv.StartPostgresWith(r.t, testenv.PostgresOptions{Version: r.number(argument)}))
		pgtest.Connect(r.t, r.db.Server, "postgres").Exec("CREATE DATABASE " + r.db.Name)
	default:
		return false
	}

	clear(r.sessions)
	return true
}

func (r *reportRun) runConnectorStep(directive, argument string) error {
	switch directive {
	case "config":
		key, value, _ := strings.Cut(argument, "=")
		r.connector.Config[key] = value
	case "start":
		return r.start()
	case "launch":
		r.launch()
	case "stop":
		return r.stop()
	case "kill":
		r.connector.Stop()
		r.crash(len(r.connector.Positions()))
	case "forget-offsets":
		r.crash(0)
	case "withhold-acks":
		r.connector.WithholdAcks(true)
	case "hold-snapshot":
		r.holdSnapshot(argument)
	case "release-snapshot":
		r.gateKeeper.Close()
	case "signal":
		kind, data, _ := strings.Cut(argument, " ")
		r.connector.Signal(kind, data)
	default:
		return r.runCheck(directive, argument)
	}
	return nil
}

// launch starts the connector, and does not wait for it.
func (r *reportRun) launch() {
	r.connector.Start()
	r.isRunning = true
}

// start starts the connector and waits until it has caught up. If the task fails, the next check gets its error, since
// that check may expect a refusal.
func (r *reportRun) start() error {
	r.launch()
	if err := r.connector.CatchUp(); errors.Is(err, cdctest.ErrTimeout) {
		return err
	}

	if r.firstStreamed == 0 {
		r.firstStreamed = len(r.connector.Positions())
	}
	return nil
}

func (r *reportRun) stop() error {
	err := r.connector.CatchUp()
	r.connector.Stop()
	r.connector.AwaitFreeSlot()
	r.isRunning = false
	return err
}

// crash stops the connector at once, and keeps only what it has sent up to its nth position.
func (r *reportRun) crash(n int) {
	r.connector.Crash(n)
	r.connector.AwaitFreeSlot()
	r.isRunning = false
	r.checkedRecords = min(r.checkedRecords, len(r.connector.Records()))
}

// holdSnapshot creates a table, starts the connector, and returns when its snapshot waits at that table. It has no events.
func (r *reportRun) holdSnapshot(table string) {
	table = "public." + table
	r.gateKeeper = r.db.Session()
	r.gateKeeper.Exec("CREATE TABLE "+table+" (id int PRIMARY KEY)", "INSERT INTO "+table+" VALUES (1)",
		"SELECT pg_advisory_lock(1)")
	r.connector.Config["snapshot.select.statement.overrides"] = table
	r.connector.Config["snapshot.select.statement.overrides."+table] =
		"SELECT id FROM " + table + " WHERE pg_advisory_xact_lock_shared(id) IS NULL"

	r.launch()
	r.gateKeeper.Await("SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted")
}

// session returns the current session, which it opens at first use.
func (r *reportRun) session() *pgtest.Session {
	if r.sessions[r.sessionName] == nil {
		r.sessions[r.sessionName] = r.db.Session()
	}
	return r.sessions[r.sessionName]
}

// startWriter runs a statement again and again in a session of its own, until stopWriter is called.
func (r *reportRun) startWriter(statement string) {
	session := r.db.Session()
	ctx, cancel := context.WithCancel(r.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 1; ctx.Err() == nil; i++ {
			if err := session.Try(cdctest.NumberStatement(statement, i)); err != nil {
				r.t.Error(err)
				return
			}
		}
	})

	r.stopWriter = func() {
		cancel()
		writer.Wait()
	}
}

// restartServer fails the test if the connector keeps the server from stopping.
func (r *reportRun) restartServer() {
	const limit = 30 * time.Second

	began := time.Now()
	r.db.Server.Stop()
	if took := time.Since(began); took > limit {
		r.t.Fatalf("the server has taken %s to stop", took)
	}
	r.must(r.db.Server.Start())
}

func (r *reportRun) switchTo(server *testenv.Postgres) {
	r.db.Server = server
	r.proxy.SwitchTo(server.Addr())
}

func (r *reportRun) number(text string) int {
	n, err := strconv.Atoi(text)
	r.must(err)
	return n
}

func (r *reportRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
