package mysql_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:long These tests run hand-written connectors with real servers.

func TestStatusWarnsOfStaleRowsAndStillAnswersSignals(t *testing.T) {
	for name, c := range map[string]struct{ statement, reloads, want string }{
		"truncate":                   {"TRUNCATE t", "true", "$db.t: a table was truncated"},
		"truncate with an event":     {"TRUNCATE t", "true", ""},
		"unsigned overflow":          {"INSERT INTO t VALUES (2, 18446744073709551615)", "true", "became negative"},
		"drop":                       {"DROP TABLE t", "true", "$db.t: a table was dropped"},
		"rename":                     {"RENAME TABLE t TO u", "true", "$db.t: a table was renamed"},
		"other key":                  {"ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY (n)", "true", "$db.t: ALTER TABLE"},
		"other type of the key":      {"ALTER TABLE t MODIFY id CHAR(9)", "true", "$db.t: ALTER TABLE"},
		"values without reload":      {"ALTER TABLE t ADD m INT DEFAULT 5", "false", "$db.t needs a snapshot: ALTER TABLE"},
		"column without reload":      {"ALTER TABLE t DROP n", "false", "$db.t needs a snapshot: ALTER TABLE has dropped n,"},
		"values that a reload mends": {"ALTER TABLE t ADD m INT DEFAULT 5", "true", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
			f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY, n BIGINT UNSIGNED NOT NULL)", "INSERT INTO t VALUES (1, 2)")
			skipped := "t"
			if strings.HasSuffix(name, "with an event") {
				skipped = "none"
			}
			f.run("reload.after.schema.change", c.reloads, "skipped.operations", skipped, "bigint.unsigned.handling.mode", "long")

			f.session.Exec(c.statement)
			f.MustCatchUp()
			f.Append("test-signal", []byte("test"), []byte(`{"channel":"rest","id":"s","type":"log","data":{}}`))
			testenv.Eventually(t, time.Minute, "the signal is answered", func() bool {
				signals := f.LastStatus().Signals
				return signals != nil && slices.Contains(signals.Accepted, "s")
			})

			got := f.LastStatus()
			isShown := slices.ContainsFunc(got.Conditions, func(c connectapi.Condition) bool { return c.Severity > connectapi.SeverityInfo })
			if isShown != (c.want != "") || !strings.Contains(got.Text(), f.expand(c.want)) {
				t.Errorf("the task reports %q, want the warning %q", got.Text(), c.want)
			}
		})
	}
}

func TestOnlyTablesWhoseRowsAreWantedAreSentAgain(t *testing.T) {
	const outbox = "transforms o transforms.o.type EventRouter "
	const predicate = outbox + "transforms.o.predicate p predicates p predicates.p.type TopicNameMatches predicates.p.pattern "

	for settings, isSent := range map[string]bool{
		"":                      true,
		"snapshot.mode no_data": false,
		"snapshot.mode no_data reload.after.schema.change true": true,
		"snapshot.include.collection.list $db.other":            false,
		outbox + "reload.after.schema.change true":              false,
		predicate + ".*[.]t":                                    false,
		predicate + ".*[.]outbox":                               true,
	} {
		f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
		f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)")
		delete(f.Config, "reload.after.schema.change")
		f.run(append(strings.Fields(settings), "connector.class", "io.debezium.connector.mysql.MySqlConnector")...)

		f.session.Exec("ALTER TABLE t ADD m INT DEFAULT 5")
		f.MustCatchUp()
		f.Stop()

		if got := strings.Contains(strings.Join(f.LogLines(), "\n"), "a table is sent again"); got != isSent {
			t.Errorf("with %q it is sent again: %v", settings, got)
		}
	}
}

// awaitActivity waits until the task's activity has a text, or no longer has it.
func (f *fixture) awaitActivity(t *testing.T, text string, isShown bool) {
	t.Helper()
	testenv.Eventually(t, time.Minute, fmt.Sprintf("%q is shown: %v", text, isShown), func() bool {
		return strings.Contains(f.Activity(), text) == isShown
	})
}

func TestStatusSaysHowToLoadATableThatWasAddedToTheList(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "CREATE TABLE u (id INT PRIMARY KEY)", "INSERT INTO u VALUES (1)",
		"CREATE TABLE keyless (n INT)")
	f.run("table.include.list", "$db.t")
	f.Restart()
	f.MustCatchUp()
	f.awaitActivity(t, "; at ", true)
	f.awaitActivity(t, "needs a snapshot", false)
	f.Stop()

	f.run("table.include.list", "$db.t,$db.u,$db.keyless", "name", "shop")
	f.awaitActivity(t, f.expand("Run penstock connector snapshot shop $db.u\n"), true)
	f.awaitActivity(t, f.expand("Run penstock connector snapshot shop $db.keyless --blocking"), true)
	f.awaitActivity(t, f.expand("$db.t needs"), false)

	f.signal("execute-snapshot", `{"data-collections": ["$db.u"], "additional-condition": "id > 1"}`)
	f.awaitLog(1, "incremental snapshot of a table is done")
	f.Restart()
	f.MustCatchUp()
	testenv.Eventually(t, time.Minute, "nothing is resolved", func() bool { return len(f.LastStatus().Resolved) == 0 })

	f.signal("execute-snapshot", `{"data-collections": ["$db.u"], "type": "blocking"}`)
	isOfTable := func(r connectapi.Resolution) bool {
		return strings.HasPrefix(r.MessagePrefix, f.expand("table $db.u needs a snapshot"))
	}
	testenv.Eventually(t, time.Minute, "the need is resolved", func() bool { return slices.ContainsFunc(f.LastStatus().Resolved, isOfTable) })
}

func TestStatusSaysHowToLoadATableThatTheUserCouldNotSee(t *testing.T) {
	onBothServers(t, func(t *testing.T, f *fixture) {
		user := f.database + "@'%'"
		f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "CREATE TABLE busy LIKE t", "CREATE TABLE quiet LIKE t",
			"CREATE USER "+user, "GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO "+user, "GRANT SELECT ON t TO "+user,
			"GRANT SELECT ON mysqltest.* TO "+user)
		f.run("database.user", "$db", "database.password", "")
		f.Stop()

		f.session.Exec(f.expand("GRANT SELECT ON $db.* TO "+user), "INSERT INTO busy VALUES (1)", "CREATE TABLE created LIKE t")
		f.run()

		f.awaitActivity(t, f.expand("$db.busy needs a snapshot: it was not among"), true)
		f.awaitActivity(t, f.expand("$db.quiet needs a snapshot: it was not among"), true)
		f.awaitActivity(t, f.expand("$db.created needs"), false)
	})
}

func TestStatusShowsAFailingHeartbeatQueryUntilItWorks(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)")

	f.run("heartbeat.interval.ms", "100", "heartbeat.action.query", "SELECT 1 FROM $db.beats")
	f.awaitActivity(t, "heartbeat.action.query has failed", true)

	f.session.Exec("CREATE TABLE beats (id INT PRIMARY KEY)")
	f.awaitActivity(t, "heartbeat.action.query has failed", false)
}

func TestStatusWarnsIfAFirstSnapshotFindsAnEarlierHistory(t *testing.T) {
	t.Parallel()
	const warning = "shows an earlier run with topic.prefix=test. Rows that were deleted"
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	hasWarned := func() bool { return strings.Contains(strings.Join(f.LogLines(), "\n"), "shows an earlier run") }

	f.run("schema.history.internal.kafka.topic", "history", "topic.prefix", "other")
	f.Stop()
	f.run("topic.prefix", "test")
	f.Restart()
	f.MustCatchUp()
	f.Stop()
	if hasWarned() {
		t.Fatal("a new prefix or a restart has caused the warning")
	}

	f.Commit(`{"server":"test"}`, "")
	f.run()

	f.awaitActivity(t, warning, true)
}

func TestAFirstStartThatSentNothingIsNoEarlierRun(t *testing.T) {
	t.Parallel()
	f := newFixture(t, mysqltest.SharedServer(t, mysqltest.MariaDB))
	f.session.Exec("CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)")
	hasWarned := func() bool { return strings.Contains(strings.Join(f.LogLines(), "\n"), "shows an earlier run") }
	f.run("include.schema.changes", "true", "schema.history.internal.kafka.topic", "history")

	f.Crash(0)
	f.run()
	f.Stop()
	if len(f.Topic("history")) == 0 || hasWarned() {
		t.Fatalf("the history has %d records, and the log is %q", len(f.Topic("history")), f.LogLines())
	}

	f.Commit(`{"server":"test"}`, "")
	f.run()
	if !hasWarned() {
		t.Error("there is no warning after a run that has sent rows")
	}
}
