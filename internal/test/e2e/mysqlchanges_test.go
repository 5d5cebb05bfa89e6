package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:long These tests run hand-written connectors with real servers.

// awaitOnlyTask waits until a condition holds for the status of a connector with one task.
func awaitOnlyTask(t *testing.T, s *testenv.Penstock, name, what string, holds func(api.StateInfo, api.TaskState) bool) {
	t.Helper()
	testenv.Eventually(t, 2*time.Minute, what, func() bool {
		status, err := s.Client().Status(t.Context(), name)
		return err == nil && len(status.Tasks) == 1 && !status.Tasks[0].IsOutdated && holds(status, status.Tasks[0])
	})
}

func isStreaming(_ api.StateInfo, task api.TaskState) bool {
	return strings.HasPrefix(task.Activity, "streaming")
}

func TestChangedSourceWarnsUntilTheSnapshotIsDone(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE grown; CREATE TABLE grown.t (id INT PRIMARY KEY, ssn TEXT); CREATE TABLE grown.u LIKE grown.t")
	s := server(t, "mysql")
	s.Create(t, "grown", mysqlSource(db, "grown", "grown", config{"table.include.list": "grown.t"}))
	awaitOnlyTask(t, s, "grown", "it streams", isStreaming)

	changed := mysqlSource(db, "grown", "grown", config{"table.include.list": "grown.t,grown.u", "column.exclude.list": "grown.t.ssn"})
	info, err := s.Client().PutConfig(t.Context(), "grown", api.Config(changed))
	if err != nil || !strings.Contains(strings.Join(info.Warnings, "\n"), "column.exclude.list only applies to new records") {
		t.Fatalf("the answer has the warnings %q (%v)", info.Warnings, err)
	}

	const command = "connector snapshot grown grown.u"
	namesCommand := func(warning string) bool { return strings.Contains(warning, command) }
	awaitOnlyTask(t, s, "grown", "the task names the new table", func(_ api.StateInfo, task api.TaskState) bool {
		return strings.Contains(task.Warning, command)
	})
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "connector restart grown")
	awaitOnlyTask(t, s, "grown", "the warning outlasts a restart", func(status api.StateInfo, _ api.TaskState) bool {
		return slices.ContainsFunc(status.EarlierWarnings, namesCommand)
	})

	sh.expect(0, command)
	awaitOnlyTask(t, s, "grown", "the warning is gone", func(status api.StateInfo, task api.TaskState) bool {
		return task.Warning == "" && !slices.ContainsFunc(status.EarlierWarnings, namesCommand)
	})
}

func TestChangedSourceWaitsForAServerThatIsAway(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	testenv.NeedServers(t)
	db, err := testenv.StartMariaDB()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		db.Kill()
		_ = os.RemoveAll(db.Dir)
	})
	db.Exec(t, "CREATE DATABASE away; CREATE TABLE away.t (id INT PRIMARY KEY)")
	s := server(t, "mysql")
	s.Create(t, "away", mysqlSource(db, "away", "away", nil))
	awaitOnlyTask(t, s, "away", "it streams", isStreaming)
	db.Stop()

	put := func(name string, more config) (api.ConnectorInfo, error) {
		return s.Client().PutConfig(t.Context(), name, api.Config(mysqlSource(db, "away", "away", more)))
	}
	if _, err := put("new", nil); err == nil {
		t.Error("a new connector was accepted")
	}
	if _, err := put("away", config{"database.user": "other"}); err == nil {
		t.Error("another user was accepted")
	}
	info, err := put("away", config{"table.include.list": "away.typo"})
	if err != nil || len(info.Warnings) == 0 || !strings.Contains(info.Warnings[0], "not checked against the server") {
		t.Fatalf("the answer has the warnings %q (%v)", info.Warnings, err)
	}
	awaitOnlyTask(t, s, "away", "the new task waits", func(_ api.StateInfo, task api.TaskState) bool {
		return task.State == api.Running && strings.Contains(task.WaitingFor, "starting the task: ")
	})

	if err := db.Start(); err != nil {
		t.Fatal(err)
	}
	awaitOnlyTask(t, s, "away", "it streams, and the check is made up for", func(status api.StateInfo, task api.TaskState) bool {
		namesTypo := func(warning string) bool { return strings.Contains(warning, "no table of the server matches") }
		return isStreaming(status, task) && task.WaitingFor == "" && slices.ContainsFunc(status.Warnings, namesTypo)
	})
}

func TestAWarningOutlastsAStopRightAfterItsCause(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE emptied; CREATE TABLE emptied.t (id INT PRIMARY KEY); INSERT INTO emptied.t VALUES (1)")
	s := server(t, "mysql")
	s.Create(t, "emptied", mysqlSource(db, "emptied", "emptied", config{"skipped.operations": "t"}))
	rows := newTap(t, s, "emptied.emptied.t")
	rows.count(t, time.Minute, 1)

	db.Exec(t, "TRUNCATE emptied.t; INSERT INTO emptied.t VALUES (2)")
	rows.count(t, time.Minute, 2)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s.Start(t)

	awaitOnlyTask(t, s, "emptied", "the status has the warning", func(status api.StateInfo, _ api.TaskState) bool {
		return len(status.EarlierWarnings) == 1 && strings.Contains(status.EarlierWarnings[0], "emptied.t")
	})
}
