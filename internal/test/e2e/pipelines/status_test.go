package pipelines

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func lagOf(status api.PipelineStatus, table string) time.Duration {
	return time.Duration(stateOf(status, table, "copy").LagMillis) * time.Millisecond
}

// metric returns a series of the target named copy.
func (s *server) metric(name string) float64 {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, s.REST+"/metrics", nil)
	must(s.t, err)
	response, err := http.DefaultClient.Do(request)
	must(s.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(s.t, err)

	found := regexp.MustCompile(name + `\{pipeline="shop",target="copy"\} (\S+)`).FindSubmatch(text)
	if found == nil {
		s.t.Fatalf("there is no metric %s", name)
	}
	value, err := strconv.ParseFloat(string(found[1]), 64)
	must(s.t, err)
	return value
}

// awaitProblem waits until the status, /health and the commands all name a problem. With "", none of them may have one.
func (s *server) awaitProblem(words string) {
	s.t.Helper()
	bin, err := testenv.Build()
	must(s.t, err)
	agrees := func(text string, hasProblem bool) bool {
		return hasProblem == (words != "") && strings.Contains(text, words)
	}
	commandAgrees := func(args ...string) bool {
		printed, err := exec.CommandContext(s.t.Context(), filepath.Join(bin, "penstock"), append(args, "--url", s.REST)...).CombinedOutput()
		return agrees(string(printed), err != nil)
	}

	s.await(fmt.Sprintf("all name the problem %q", words), func(status api.PipelineStatus) bool {
		health, err := s.Client().Health(s.t.Context())
		warnings := slices.DeleteFunc(health.Warnings, func(w string) bool { return !strings.HasPrefix(w, "pipeline shop: ") })
		return agrees(strings.Join(status.Problems, "\n"), status.Problems != nil) &&
			err == nil && agrees(strings.Join(warnings, "\n"), len(warnings) > 0) &&
			commandAgrees("pipeline", "status", "--check") && commandAgrees("doctor")
	})
}

// awaitAlert waits until an alert about the pipeline fires. With "", it waits until none does.
func (s *server) awaitAlert(rule string) {
	s.t.Helper()
	s.await(fmt.Sprintf("the alert %q fires", rule), func(api.PipelineStatus) bool {
		alerts, err := s.Client().Alerts(s.t.Context())
		isWanted := func(alert api.Alert) bool {
			return (alert.Pipeline != "" || alert.Connector != "") && (rule == "" || alert.Rule == rule)
		}
		return err == nil && slices.ContainsFunc(alerts.Firing, isWanted) == (rule != "")
	})
}

// awaitTroubled waits until the console would list these tables as having problems, and no others.
func (s *server) awaitTroubled(names ...string) {
	s.t.Helper()
	s.await(fmt.Sprintf("the tables with problems are %q", names), func(api.PipelineStatus) bool {
		var list api.PipelineTables
		err := s.Client().Get(s.t.Context(), "/pipelines/shop/tables?show=problems", &list)
		hasName := func(table api.TableInTarget, name string) bool { return table.Name == "public."+name }
		return err == nil && slices.EqualFunc(list.Items, names, hasName)
	})
}

// awaitLag waits until a table has been behind for some seconds, and checks that its lag is not more than the time since a moment.
func (s *server) awaitLag(table string, since time.Time) api.PipelineStatus {
	s.t.Helper()
	const least = 3 * time.Second
	status := s.await(table+" is behind", func(status api.PipelineStatus) bool { return lagOf(status, table) >= least })
	if lag := lagOf(status, table); lag > time.Since(since) {
		s.t.Errorf("the lag is %v after %v", lag, time.Since(since))
	}
	if lag := s.metric("penstock_pipeline_lag_seconds"); lag < least.Seconds() {
		s.t.Errorf("the metric says %v", lag)
	}
	return status
}

// awaitRecovery returns a time at which the target had everything.
func (s *server) awaitRecovery() (at time.Time) {
	s.t.Helper()
	s.awaitProblem("")
	s.awaitAlert("")
	s.awaitTroubled()
	s.await("nothing is missing", func(status api.PipelineStatus) bool {
		return status.State == api.TableStreaming && status.LagMillis == 0
	})
	const slack = 30 * time.Second // for the last measurement, and the source's last report
	return time.Now().Add(-slack)
}

func TestTheStatusSaysWhatIsMissing(t *testing.T) {
	tier.In(t, tier.Full)
	source, target := testenv.StartPostgresWith(t, testenv.PostgresOptions{}), testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	db, copied := newDatabaseAt(t, postgres, source.Port, newName()), newDatabaseAt(t, postgres, target.Port, newName())
	db.SetMaxIdleConns(0) // the servers restart
	copied.SetMaxIdleConns(0)
	db.fill("busy", 3)
	db.fill("idle", 3)
	s := startServer(db, "PENSTOCK_ALERTS_SPEED=30")
	s.file.Targets["copy"] = api.PipelineTarget{URL: copied.url}
	s.apply()
	s.awaitIDs(copied.DB, "idle", 3, 6)
	since := s.awaitRecovery()
	admin := kadm.NewClient(s.kafkaClient())
	testenv.Eventually(t, time.Minute, "the sink to commit the offsets of its loads", func() bool {
		lags, err := admin.Lag(t.Context(), "connect-shop.copy")
		group := lags["connect-shop.copy"]
		return err == nil && !group.Lag.IsEmpty() && group.Lag.Total() == 0
	})

	t.Log("The target is down.")
	target.Stop()
	db.exec("UPDATE busy SET n = 1")
	s.awaitLag("busy", since)
	s.await("only the table with a change is behind", func(status api.PipelineStatus) bool { return lagOf(status, "idle") == 0 })
	s.awaitProblem("target copy does not respond")
	s.awaitTroubled("busy")
	s.awaitAlert("PenstockPipelineBehind")
	must(t, target.Start())
	s.awaitValue(copied.DB, "SELECT sum(n) FROM busy", 3)
	since = s.awaitRecovery()

	t.Log("The source is down.")
	source.Stop()
	s.awaitLag("idle", since)
	s.awaitProblem("the source does not respond")
	s.awaitTroubled("busy", "idle")
	s.awaitAlert("PenstockSourceDisconnected")

	t.Log("Penstock crashes, and the source is still down.")
	crashedAt := time.Now()
	s.Kill()
	s.Start(t)
	s.awaitProblem("the source does not respond")
	s.await("the lag counts from before the crash", func(status api.PipelineStatus) bool {
		return status.LagMillis > time.Since(crashedAt).Milliseconds()
	})
	must(t, source.Start())
	since = s.awaitRecovery()

	t.Log("A table is refused.")
	copied.exec("ALTER TABLE busy ADD CONSTRAINT small CHECK (n < 2)")
	db.exec("UPDATE busy SET n = 2")
	s.awaitProblem("failed in target copy: public.busy")
	s.awaitLag("busy", since)
	s.awaitTroubled("busy")
	s.awaitAlert("PenstockTablesFailed")
	db.exec("UPDATE busy SET n = 0")
	copied.exec("ALTER TABLE busy DROP CONSTRAINT IF EXISTS small")
	s.awaitValue(copied.DB, "SELECT sum(n) FROM busy", 0)
	since = s.awaitRecovery()

	t.Log("A user pauses the pipeline, which is no problem.")
	_, err := s.Client().PausePipeline(t.Context(), s.file.Name)
	must(t, err)
	s.awaitLag("idle", since)
	s.awaitProblem("")
	_, err = s.Client().ResumePipeline(t.Context(), s.file.Name, api.PipelineRequest{})
	must(t, err)
	s.awaitRecovery()

	t.Log("Somebody drops one table, and restores another with old rows, while their sources are idle.")
	copied.exec("DROP TABLE idle")
	copied.exec(`CREATE TABLE dumped (LIKE busy INCLUDING ALL); INSERT INTO dumped TABLE busy; UPDATE dumped SET n = 7;
		DROP TABLE busy; ALTER TABLE dumped RENAME TO busy`)
	s.awaitIDs(copied.DB, "idle", 3, 6)
	s.awaitValue(copied.DB, "SELECT sum(n) FROM busy", 0)
}
