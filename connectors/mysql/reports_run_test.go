package mysql_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/text/encoding/htmlindex"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/mysql"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	reportDatabase     = "shop"
	reportHistoryTopic = "history"
	reportTimeout      = time.Minute
)

// reportRun is the state of one report that runs on one flavor.
type reportRun struct {
	t      *testing.T
	report cdctest.Situation

	server      *mysqltest.Server // the one behind the proxy
	standby     *mysqltest.Server // see @replica
	backup      string            // see @backup
	proxy       *cdctest.Proxy
	sessions    map[string]*mysqltest.Session
	sessionName string
	undoGlobals []string           // statements that undo each @global
	stopWriter  func()             // ends @meanwhile
	gateKeeper  *mysqltest.Session // see @hold-snapshot

	definition     *connectapi.Definition
	connector      *mysqltest.Connector
	isRunning      bool // the connector was started, and has neither been stopped nor refused to go on
	checkedRecords int  // how many records have been compared with @expect
	firstStreamed  int  // how many positions there were after the first @start
}

func newReportRun(t *testing.T, report cdctest.Situation, server *mysqltest.Server) *reportRun {
	r := &reportRun{
		t:           t,
		report:      report,
		server:      server,
		sessions:    map[string]*mysqltest.Session{},
		sessionName: "main",
		stopWriter:  func() {},
	}

	if args, ok := report.Find("own-server"); ok {
		r.server = mysqltest.StartServer(t, server.Flavor, strings.Fields(args)...)
	} else {
		t.Cleanup(r.cleanServer)
	}
	r.server.Exec(t, "CREATE DATABASE "+reportDatabase)

	var err error
	r.definition, err = mysql.Source.Definition()
	r.must(err)
	r.proxy = cdctest.StartProxy(t, r.server.Addr())
	r.connector = mysqltest.NewConnector(t, r.definition, r.server, map[string]string{
		"database.port":                       strconv.Itoa(r.proxy.Port),
		"database.include.list":               reportDatabase,
		"schema.history.internal.kafka.topic": reportHistoryTopic,
		"reload.after.schema.change":          "false",
	})
	r.connector.Timeout = reportTimeout
	return r
}

// run runs all steps. After the connector has failed a check, the steps for the server still run. That shows whether the
// SQL of a pending case is valid.
func (r *reportRun) run() {
	defer func() { r.stopWriter() }()
	for _, step := range r.report.Steps {
		if err := r.runStep(step.Directive, step.Argument); err != nil {
			r.t.Errorf("%s.sql:%d: @%s: %v", r.report.Name, step.Line, step.Directive, err)
			r.connector.Stop()
		}
	}

	if r.isRunning && !r.t.Failed() {
		if err := r.checkEnd(); err != nil {
			r.t.Errorf("%s.sql: at the end: %v", r.report.Name, err)
		}
	}
}

func (r *reportRun) runStep(directive, argument string) error {
	switch directive {
	case "only", "own-server", "slow", "show", "allow-repeats", "no-replica": // these apply to the whole file
		return nil
	case "since":
		release, reason, _ := strings.Cut(argument, " ")
		r.server.NeedMySQL(r.t, release, reason)
		return nil
	case "except":
		if release, reason, _ := strings.Cut(argument, " "); r.server.IsRelease(r.t, release) {
			testenv.SkipForVersion(r.t, reason)
		}
		return nil
	}

	if r.runSessionStep(directive, argument) || r.runServerStep(directive, argument) || r.t.Failed() {
		return nil
	}
	return r.runConnectorStep(directive, argument)
}

// runSessionStep runs a directive that concerns sessions, and reports whether it was one.
func (r *reportRun) runSessionStep(directive, argument string) bool {
	switch directive {
	case "sql":
		r.session().Exec(argument)
	case "mysql", "mariadb":
		if directive == string(r.server.Flavor) {
			r.session().Exec(argument)
		}
	case "fails":
		code, statement, _ := strings.Cut(argument, " ")
		if err := r.session().Try(statement); err == nil || !strings.Contains(err.Error(), "ERROR "+code) {
			r.t.Fatalf("running SQL (%s): got %v, want error %s", statement, err, code)
		}
	case "repeat":
		count, statement, _ := strings.Cut(argument, " ")
		for i := range r.number(count) {
			r.session().Exec(cdctest.NumberStatement(statement, i+1))
		}
	case "encoded":
		charset, statement, _ := strings.Cut(argument, " ")
		r.session().Exec(r.encode(charset, statement))
	case "meanwhile":
		r.startWriter(argument)
	case "session":
		r.sessionName = argument
	case "disconnect":
		r.disconnect()
	default:
		return false
	}
	return true
}

// runServerStep runs a directive that concerns servers or the network, and reports whether it was one.
func (r *reportRun) runServerStep(directive, argument string) bool {
	switch directive {
	case "global":
		name, value, _ := strings.Cut(argument, "=")
		r.setGlobal(name, value)
	case "gtids-off":
		for _, mode := range []string{"ON_PERMISSIVE", "OFF_PERMISSIVE", "OFF"} {
			r.setGlobal("gtid_mode", mode)
		}
	case "cut-after":
		r.proxy.CutAfter(r.number(argument))
	case "flip-after":
		r.proxy.FlipAfter(r.number(argument))
	case "stall-after":
		r.proxy.StallAfter(r.number(argument))
	case "replica":
		r.standby = r.server.StartReplica(r.t, strings.Fields(argument)...)
	case "read-replica":
		r.standby.AwaitReplication(r.t, r.server)
		r.proxy.SwitchTo(r.standby.Addr())
	case "detach-replica":
		r.standby.AwaitReplication(r.t, r.server)
		r.standby.Exec(r.t, "STOP REPLICA")
	case "on-replica":
		r.standby.Exec(r.t, argument)
	case "make-directory":
		r.server.MakeDirectory(r.t, argument)
	default:
		return r.runOutageStep(directive, argument)
	}
	return true
}

// runOutageStep runs a directive that ends all sessions, and reports whether it was one.
func (r *reportRun) runOutageStep(directive, argument string) bool {
	switch directive {
	case "kill-connections":
		r.server.KillConnections(r.t)
	case "purge-log":
		r.server.KillConnections(r.t)
		r.server.PurgeLog(r.t)
	case "reset-log":
		r.server.KillConnections(r.t)
		r.server.ResetLog(r.t)
	case "restart-server":
		r.server.Stop()
		r.must(r.server.StartWith(strings.Fields(argument)...))
	case "damage-log":
		r.server.DamageLog(r.t, argument)
	case "kill-server":
		r.server.Kill()
		r.must(r.server.Start())
	case "load-keyring":
		r.server.LoadKeyring(r.t)
	case "backup":
		r.backup = r.server.Backup(r.t)
	case "restore":
		r.server.Restore(r.t, r.backup)
	case "failover":
		testenv.Eventually(r.t, reportTimeout, "the connection stalls", func() bool {
			return !r.proxy.HasPendingFault() || r.t.Failed()
		})
		r.switchTo(r.standby)
	case "foreign-server":
		r.switchTo(mysqltest.StartServer(r.t, r.server.Flavor))
		r.server.Exec(r.t, "CREATE DATABASE "+reportDatabase)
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
		return nil
	case "delete-history":
		r.connector.DeleteTopic(reportHistoryTopic)
		return nil
	case "start":
		return r.start()
	case "hold-snapshot":
		return r.holdSnapshot()
	case "release-snapshot":
		r.releaseSnapshot()
		return nil
	case "stop":
		return r.stop()
	case "restart":
		return errors.Join(r.stop(), r.start())
	case "replay":
		return r.checkReplay()
	case "expect":
		return r.checkEvents(strings.Split(argument, "\n"))
	case "refused":
		return r.checkRefusal(argument)
	case "warning":
		return r.checkWarning(argument)
	case "await-log":
		r.awaitLogLine(argument)
		return nil
	case "invalid":
		return r.checkValidation(argument)
	case "secret":
		return r.checkSecret(argument)
	}
	return errors.New("unknown directive")
}

// start starts the connector and waits until it has caught up. If the task fails, the next check gets its error, since
// that check may expect a refusal.
func (r *reportRun) start() error {
	r.connector.Start()
	r.isRunning = true
	if err := r.connector.CatchUp(); errors.Is(err, cdctest.ErrTimeout) {
		return err
	}

	if r.firstStreamed == 0 {
		r.firstStreamed = len(r.connector.Positions())
	}
	return nil
}

// holdSnapshot starts the connector, and returns when its first snapshot has a position. The snapshot then waits at a
// table that comes before the others, and sends no rows.
func (r *reportRun) holdSnapshot() error {
	const gate = reportDatabase + ".0_gate"
	r.gateKeeper = r.server.Session(r.t)
	r.gateKeeper.Exec("CREATE TABLE "+gate+" (id INT PRIMARY KEY)", "INSERT INTO "+gate+" VALUES (1)", "DO GET_LOCK('gate', 0)")
	r.connector.Config["snapshot.select.statement.overrides"] = gate
	r.connector.Config["snapshot.select.statement.overrides."+gate] =
		"SELECT id FROM " + gate + " WHERE GET_LOCK('gate', 60) + RELEASE_LOCK('gate') < 0"

	r.connector.Start()
	r.isRunning = true
	return r.connector.Await(func() bool { return len(r.connector.Positions()) > 0 })
}

func (r *reportRun) releaseSnapshot() {
	_ = r.gateKeeper.Try("DO RELEASE_LOCK('gate')") // the lock ends with its session, which an outage may have killed
}

func (r *reportRun) stop() error {
	err := r.connector.CatchUp()
	r.connector.Stop()
	r.isRunning = false
	return err
}

// session returns the current session, which it opens at first use.
func (r *reportRun) session() *mysqltest.Session {
	if r.sessions[r.sessionName] == nil {
		r.sessions[r.sessionName] = r.openSession()
	}
	return r.sessions[r.sessionName]
}

func (r *reportRun) openSession() *mysqltest.Session {
	session := r.server.Session(r.t)
	session.Exec("USE " + reportDatabase)
	return session
}

// disconnect closes the current session, and waits until the server has noticed it.
func (r *reportRun) disconnect() {
	id := r.session().Query("SELECT CONNECTION_ID()")[0][0]
	r.session().Close()
	delete(r.sessions, r.sessionName)

	testenv.Eventually(r.t, reportTimeout, "the session ends", func() bool {
		return len(r.server.Query(r.t, "SELECT 1 FROM information_schema.processlist WHERE id = "+id)) == 0
	})
}

// startWriter runs a statement again and again in a session of its own, until stopWriter is called.
func (r *reportRun) startWriter(statement string) {
	session := r.openSession()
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

func (r *reportRun) switchTo(server *mysqltest.Server) {
	r.server, r.connector.Server = server, server
	r.proxy.SwitchTo(server.Addr())
}

// setGlobal sets a global variable until the case ends.
func (r *reportRun) setGlobal(name, value string) {
	previous := r.server.Query(r.t, "SELECT @@global."+name)[0][0]
	if _, err := strconv.ParseFloat(previous, 64); err != nil {
		previous = "'" + previous + "'"
	}

	r.server.Exec(r.t, fmt.Sprintf("SET GLOBAL %s = %s", name, value))
	r.undoGlobals = append(r.undoGlobals, fmt.Sprintf("SET GLOBAL %s = %s", name, previous))
}

// cleanServer prepares the server for the next case.
func (r *reportRun) cleanServer() {
	r.server.KillConnections(r.t)
	session := r.server.Session(r.t)
	defer session.Close()

	for _, prepared := range session.Query("XA RECOVER") {
		format, split, id := prepared[0], r.number(prepared[1]), prepared[3]
		_ = session.Try(fmt.Sprintf("XA ROLLBACK X'%x', X'%x', %s", id[:split], id[split:], format))
	}
	for _, statement := range slices.Backward(r.undoGlobals) {
		session.Exec(statement)
	}

	session.Exec("SET foreign_key_checks = 0, sql_select_limit = DEFAULT", "DELETE FROM "+mysqltest.MarkerTable)
	session.Exec("DROP USER IF EXISTS cdc")
	_ = session.Try("DROP ROLE IF EXISTS readers") // MySQL 5.7 has no roles
	kept := []string{"information_schema", "mysql", "performance_schema", "sys", mysqltest.MarkerDatabase}
	for _, database := range session.Query("SHOW DATABASES") {
		if !slices.Contains(kept, database[0]) {
			session.Exec("DROP DATABASE `" + database[0] + "`")
		}
	}
	r.server.ResetLog(r.t)
}

func (r *reportRun) encode(charset, text string) string {
	encoding, err := htmlindex.Get(charset)
	r.must(err)
	encoded, err := encoding.NewEncoder().String(text)
	r.must(err)
	return encoded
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
