package e2e

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/alerts"
	"github.com/penstockio/penstock/rest/api"
)

// alertSpeed makes two seconds of each minute in the rules.
const alertSpeed = 30

// watched is a node with a Prometheus that has the same rules.
type watched struct {
	*testenv.Penstock
	prometheus *testenv.Prometheus
}

// watch starts a server from newServer, with further lines in its configuration.
func watch(t *testing.T, s *testenv.Penstock, lines ...string) watched {
	add(t, filepath.Join(s.Dir, "penstock.properties"), fmt.Sprintln("alerts.speed =", alertSpeed)+strings.Join(lines, "\n"))
	s.Start(t)
	return watched{s, testenv.StartPrometheus(t, alerts.PrometheusRules(alertSpeed), s)}
}

// firing returns what fires by the node, and what has ever fired by Prometheus: each as a rule with its connector.
func (w watched) firing(t *testing.T) (own, prometheus []string) {
	name := func(rule, connector string) string {
		return strings.TrimSpace(strings.TrimPrefix(rule, "Penstock") + " " + connector)
	}

	answer, err := w.Client().Alerts(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, alert := range answer.Firing {
		own = append(own, name(alert.Rule, alert.Connector))
	}

	results, err := w.prometheus.Query(`max_over_time(ALERTS{alertstate="firing"}[1h])`)
	if err != nil {
		t.Fatal(err)
	}
	for _, labels := range results {
		prometheus = append(prometheus, name(labels["alertname"], labels["connector"]))
	}

	slices.Sort(own)
	slices.Sort(prometheus)
	return slices.Compact(own), slices.Compact(prometheus)
}

// await waits until the node and Prometheus have both fired these alerts, and no others.
func (w watched) await(t *testing.T, wanted []string) {
	t.Helper()
	wanted = slices.Sorted(slices.Values(wanted))
	wantedOwn := slices.DeleteFunc(slices.Clone(wanted), func(name string) bool { return name == "Down" })

	var own, prometheus []string
	defer func() { t.Logf("the node has fired %q, and Prometheus %q", own, prometheus) }()
	testenv.Eventually(t, 2*time.Minute, fmt.Sprintf("%q fire", wanted), func() bool {
		var now []string
		now, prometheus = w.firing(t)
		own = slices.Compact(slices.Sorted(slices.Values(append(own, now...))))
		return slices.Equal(own, wantedOwn) && slices.Equal(prometheus, wanted)
	})
}

// repeat calls f at intervals until the test ends.
func repeat(t *testing.T, interval time.Duration, f func(context.Context)) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for wait.Sleep(t.Context(), interval) {
			f(t.Context())
		}
	})
}

// keepProducing appends some records to a topic at intervals.
func keepProducing(t *testing.T, s *testenv.Penstock, topic string, records, size int) {
	producer := client(t, s, kgo.AllowAutoTopicCreation())
	repeat(t, 200*time.Millisecond, func(ctx context.Context) {
		for range records {
			producer.TryProduce(ctx, value(topic, strings.Repeat("1", size)), nil)
		}
	})
}

// provocations make things go wrong. Each names the alerts that must fire.
var provocations = map[string]struct {
	provoke func(*testing.T) watched
	fires   []string
}{
	"bad records": {provokeBadRecords, []string{
		"TaskFailed strict", "DeadLetters queue", "RecordsDropped lax", "DataMissingOrWrong lax", "DataMissingOrWrong queue",
	}},
	"a message that fails":     {provokeRejection, []string{"ShareGroupDeadLetters"}},
	"a producer that is gone":  {provokeUndecidedTransaction, []string{"TransactionsUndecided"}},
	"a plugin that is gone":    {provokeMissingPlugin, []string{"ConnectorFailed out", "TaskFailed out", "WebhookFails"}},
	"a plugin that crashes":    {provokeCrashes, []string{"TaskFlapping out"}},
	"a target that hangs":      {provokeHangingTarget, []string{"TaskStalled out", "LagGrowing out"}},
	"a database that is off":   {provokeLostDatabase, []string{"SourceDisconnected shop", "SourceLogExpiring shop"}},
	"a slot that stands still": {provokeStuckSlot, []string{"SlotInDanger shop"}},
	"a paused pipeline's slot": {provokePausedSlot, []string{"SlotInDanger shop.source"}},
	"a slot after a restart":   {provokeUnwatchedSlot, []string{"SlotUnwatched shop.source"}},
	"a binlog after a restart": {provokeExpiringBinlog, []string{"SourceLogExpiring shop.source"}},
	"a change without a trace": {provokeUnloggedChange, []string{"TablesDiffer"}},
	"tables that stand still":  {provokeHaltedTables, []string{"TablesFailed", "TablesPaused"}},
	"changes that pile up":     {provokeBacklog, []string{"BacklogBudgetHalfUsed", "TablesPaused"}},
	"a target that is locked":  {provokeLockedTarget, []string{"PipelineBehind", "TaskStalled shop.copy"}},
	"a disk that fills":        {provokeFillingDisk, []string{"DiskWillFill"}},
	"a disk that is slow":      {provokeSlowDisk, []string{"SlowDisk"}},
	"a disk that fails":        {provokeFailingDisk, []string{"StorageFails", "OffsetCommitsFail out"}},
	"a bucket that is gone":    {provokeMissingBucket, []string{"TierBehind"}},
	"an object that is gone":   {provokeMissingObject, []string{"TierLostObjects"}},
	"endless changes":          {provokeRebalances, []string{"RebalanceStorm"}},
	"a worker that crashes":    {provokeLostWorker, []string{"Down", "TasksUnassigned out"}},
	"a broker that crashes":    {provokeLostBroker, []string{"WorkerOutOfGroup"}},
}

func TestEveryAlertHasAProvocation(t *testing.T) {
	provoked := map[string]bool{}
	for _, p := range provocations {
		for _, name := range p.fires {
			provoked["Penstock"+strings.Fields(name)[0]] = true
		}
	}

	for _, rule := range alerts.New(alerts.Config{}, catalog{}, slog.Default()).Rules() {
		if !provoked[rule.Name] {
			t.Errorf("nothing provokes %s", rule.Name)
		}
	}
}

func TestAlertsAreProvoked(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	for name, p := range provocations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p.provoke(t).await(t, p.fires)
		})
	}
}

func provokeStuckSlot(t *testing.T) watched {
	postgres := testenv.StartPostgresWith(t, testenv.PostgresOptions{Settings: []string{"max_slot_wal_keep_size=1MB"}})
	w := watch(t, newServer(t, "postgres"))
	w.Create(t, "shop", config{
		"connector.class":        "postgres",
		"database.hostname":      postgres.Addr(),
		"database.user":          testenv.PostgresUser,
		"database.password":      testenv.PostgresPassword,
		"database.dbname":        "postgres",
		"topic.prefix":           "shop",
		"lsn.flush.mode":         "manual",
		"slot.check.interval.ms": "100",
		"table.insert.only.list": "public.busy",
	})
	testenv.Eventually(t, time.Minute, "the slot is read", func() bool {
		status, err := w.Client().Status(t.Context(), "shop")
		return err == nil && strings.Contains(fmt.Sprint(status.Tasks), "streaming")
	})

	psql(t, postgres, "CREATE TABLE busy AS SELECT repeat('x', 1000) FROM generate_series(1, 40000)")
	return w
}

// watchPipeline starts a pipeline with the empty tables t and u. Before that it runs some statements in the target.
func watchPipeline(t *testing.T, verify api.VerifySchedule, prepare string, env ...string) (w watched, source *testenv.MariaDB, target *sql.DB) {
	source, err := testenv.StartMariaDB()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(source.Kill)
	source.Exec(t, "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY); CREATE TABLE shop.u (id INT PRIMARY KEY)")

	path := filepath.Join(t.TempDir(), "copy.db")
	if target, err = sql.Open("sqlite", path+"?_pragma=busy_timeout(10000)"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { target.Close() })
	target.SetMaxOpenConns(1) // so that a lock lasts
	awaitStatement(t, target, prepare)

	server := newServer(t, "mysql", "jdbc")
	server.Env = append(server.Env, env...)
	w = watch(t, server)
	_, err = w.Client().ApplyPipeline(t.Context(), api.Pipeline{
		Name:    "shop",
		Source:  api.PipelineSource{URL: fmt.Sprintf("mysql://root@127.0.0.1:%d/shop", source.Port)},
		Targets: map[string]api.PipelineTarget{"copy": {URL: "sqlite://" + path}},
		Verify:  verify,
	})
	if err != nil {
		t.Fatal(err)
	}
	return w, source, target
}

func awaitStatement(t *testing.T, db *sql.DB, statement string) {
	t.Helper()
	testenv.Eventually(t, 2*time.Minute, statement, func() bool {
		_, err := db.ExecContext(t.Context(), statement)
		return err == nil
	})
}

func (w watched) awaitStreaming(t *testing.T, tables int) {
	t.Helper()
	testenv.Eventually(t, 2*time.Minute, "tables are streaming", func() bool {
		status, err := w.Client().PipelineStatus(t.Context(), "shop")
		return err == nil && status.Counts[api.TableStreaming] == tables
	})
}

func provokeHaltedTables(t *testing.T) watched {
	w, source, _ := watchPipeline(t, api.VerifySchedule{}, "CREATE TABLE u (mine TEXT)")
	w.awaitStreaming(t, 1)
	source.Exec(t, "ALTER TABLE shop.t ADD large LONGBLOB; INSERT INTO shop.t VALUES (1, REPEAT('x', 16000000))") // too large
	return w
}

func provokeBacklog(t *testing.T) watched {
	w, source, _ := watchPipeline(t, api.VerifySchedule{}, "CREATE TABLE u (mine TEXT)", "PENSTOCK_PIPELINE_BACKLOG_BUDGET_BYTES=4000000")
	w.awaitStreaming(t, 1)
	source.Exec(t, "USE shop; ALTER TABLE u ADD noise BLOB; INSERT INTO u SELECT seq, RANDOM_BYTES(1000) FROM seq_1_to_3000")
	return w
}

func provokeLockedTarget(t *testing.T) watched {
	w, source, target := watchPipeline(t, api.VerifySchedule{}, "SELECT 1")
	w.awaitStreaming(t, 2)
	awaitStatement(t, target, "BEGIN EXCLUSIVE")
	source.Exec(t, "INSERT INTO shop.t VALUES (1)")
	return w
}

func provokeUnloggedChange(t *testing.T) watched {
	w, db, _ := watchPipeline(t, api.VerifySchedule{Every: "1s"}, "SELECT 1")
	repeat(t, time.Second, func(context.Context) { // one of these is after the load
		_, _ = db.Query("SET sql_log_bin = 0; INSERT INTO shop.t SELECT count(*) FROM shop.t")
	})
	return w
}

func provokeRejection(t *testing.T) watched {
	w := watch(t, newServer(t))
	produce(t, w.Penstock, value("mails", "bad"))
	newShell(t, w.REST, w.Broker).expect(0, "group alter mailers --config share.auto.offset.reset=earliest --yes")

	work(t, w.Penstock, "bad")
	return w
}

func provokeBadRecords(t *testing.T) watched {
	posted := make(chan []byte, 100)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posted <- body
	}))
	t.Cleanup(webhook.Close)
	w := watch(t, newServer(t, "file"), "alerts.webhook="+webhook.URL)
	produce(t, w.Penstock, value("lines", "1"))
	for name, more := range map[string]config{"strict": nil, "queue": withDeadLetters, "lax": {"errors.tolerance": "all"}} {
		w.Create(t, name, jsonFileSink(filepath.Join(w.Dir, name), "lines", more))
	}

	produce(t, w.Penstock, value("lines", "{bad"))

	testenv.Eventually(t, time.Minute, "the webhook is told", func() bool {
		return len(posted) > 0 && strings.Contains(string(<-posted), "critical: Task 0 of connector strict has failed.")
	})
	return w
}

// watchSink returns a server with the sink out, which writes the topic lines into the file out.
func watchSink(t *testing.T, s *testenv.Penstock, lines ...string) watched {
	w := watch(t, s, lines...)
	produce(t, s, value("lines", "1"))
	s.Create(t, "out", fileSink(filepath.Join(s.Dir, "out"), "lines"))
	return w
}

func provokeMissingPlugin(t *testing.T) watched {
	w := watchSink(t, newServer(t, "file"), "alerts.webhook=http://127.0.0.1:1")
	pids := plugin(t, w.Penstock, "file")
	if err := os.Remove(filepath.Join(w.PluginPath, "penstock-connector-file")); err != nil {
		t.Fatal(err)
	}
	for _, pid := range pids {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	return w
}

func provokeCrashes(t *testing.T) watched {
	w := watchSink(t, newServer(t, "file"))
	for crashes := range 4 {
		awaitMetrics(t, w.Penstock, "/metrics", map[string]float64{
			`penstock_task_state{connector="out",state="RUNNING",task="0"}`: 1,
		})
		testenv.Eventually(t, time.Minute, "Prometheus has the count", func() bool {
			results, _ := w.prometheus.Query(fmt.Sprint("penstock_task_failures_total == ", crashes))
			return len(results) > 0
		})
		for _, pid := range plugin(t, w.Penstock, "file") {
			syscall.Kill(pid, syscall.SIGKILL)
		}
		awaitMetrics(t, w.Penstock, "/metrics", map[string]float64{
			`penstock_task_failures_total{connector="out",task="0"}`: float64(crashes + 1),
		})
	}
	return w
}

func provokeHangingTarget(t *testing.T) watched {
	s := newServer(t, "file")
	if err := syscall.Mkfifo(filepath.Join(s.Dir, "out"), 0o600); err != nil {
		t.Fatal(err)
	}
	unread, err := os.OpenFile(filepath.Join(s.Dir, "out"), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unread.Close() })

	w := watch(t, s)
	keepProducing(t, s, "lines", 200, 2000)
	s.Create(t, "out", fileSink(filepath.Join(s.Dir, "out"), "lines"))
	return w
}

func provokeLostDatabase(t *testing.T) watched {
	db, err := testenv.StartMariaDB()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Kill)
	db.Exec(t, "SET GLOBAL binlog_expire_logs_seconds=20; CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY)")
	w := watch(t, newServer(t, "mysql"))
	w.Create(t, "shop", mysqlSource(db, "shop", "shop", nil))
	awaitMetrics(t, w.Penstock, "/metrics", map[string]float64{mysqlReport("bytes_behind_source"): 0})

	db.Kill()

	awaitMetrics(t, w.Penstock, "/metrics", map[string]float64{mysqlReport("disconnects"): 1})
	return w
}

func mysqlReport(metric string) string {
	return `penstock_plugin_report{connector="shop",metric="` + metric + `",target="",task="0"}`
}

func provokeFillingDisk(t *testing.T) watched {
	disk := t.TempDir()
	if output, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=256m", "tmpfs", disk).CombinedOutput(); err != nil {
		t.Skipf("a small file system can't be mounted, which needs root: %v: %s", err, output)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "--lazy", disk).Run() })
	s := newServer(t)
	s.Args = append(s.Args, "--data-dir", filepath.Join(disk, "data"))
	w := watch(t, s)

	free := parseMetrics(t, call(t, s, "GET", "/metrics", "").body).values()["penstock_store_disk_free_bytes{}"]
	write(t, filepath.Join(disk, "other"), strings.Repeat("x", int(free)-60<<20))
	repeat(t, time.Second, func(context.Context) { add(t, filepath.Join(disk, "other"), strings.Repeat("x", 100<<10)) })
	return w
}

func provokeSlowDisk(t *testing.T) watched {
	w := watch(t, newServer(t))
	strace := exec.CommandContext(t.Context(), "strace", "-f", "-o", os.DevNull, "-p", strconv.Itoa(w.PID()),
		"-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_exit=500000")
	if err := strace.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = strace.Wait() })

	keepProducing(t, w.Penstock, "lines", 1, 1)
	return w
}

// provokeFailingDisk lets the server write no more into any file, while a sink has a record to commit.
func provokeFailingDisk(t *testing.T) watched {
	w := watchSink(t, newServer(t, "file"))
	testenv.Eventually(t, time.Minute, "the sink commits", func() bool {
		return committed(t, w.Penstock, "connect-out", "lines") == 1
	})
	sink := plugin(t, w.Penstock, "file")[0]

	syscall.Kill(sink, syscall.SIGSTOP)
	defer syscall.Kill(sink, syscall.SIGCONT)
	produce(t, w.Penstock, value("lines", "2"))
	if output, err := exec.Command("prlimit", "--fsize=1", "--pid", strconv.Itoa(w.PID())).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	t.Cleanup(w.Kill)
	return w
}

func provokeRebalances(t *testing.T) watched {
	w := watch(t, newServer(t, "file"))
	body, _ := json.Marshal(fileSource(filepath.Join(w.Dir, "in"), "lines"))
	repeat(t, 500*time.Millisecond, func(context.Context) {
		call(t, w.Penstock, "PUT", "/connectors/in/config", string(body))
		call(t, w.Penstock, "DELETE", "/connectors/in", "")
	})
	return w
}

func provokeLostWorker(t *testing.T) watched {
	ws := workers(t, 2, "scheduled.rebalance.max.delay.ms=600000", fmt.Sprint("alerts.speed=", alertSpeed))
	prometheus := testenv.StartPrometheus(t, alerts.PrometheusRules(alertSpeed), ws...)
	cfg := fileSink(filepath.Join(ws[0].Dir, "out"), "lines")
	cfg["tasks.max"] = "2"
	ws[0].Create(t, "out", cfg)

	if running(t, ws[0], "out", 2).Tasks[0].Worker_ID == workerID(ws[0]) {
		slices.Reverse(ws)
	}
	ws[1].Kill()
	return watched{ws[0], prometheus}
}

func provokeLostBroker(t *testing.T) watched {
	b := testenv.NewBroker(t)
	b.Start(t)
	worker := workersOn(t, b.Addr, 1, fmt.Sprint("alerts.speed=", alertSpeed))[0]
	prometheus := testenv.StartPrometheus(t, alerts.PrometheusRules(alertSpeed), worker)

	b.Kill()
	return watched{worker, prometheus}
}

func TestAHealthyPipelineFillsTheDashboardsAndFiresNoAlert(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	const mariaDBClass = "io.debezium.connector.mariadb.MariaDbConnector"
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "SET GLOBAL binlog_expire_logs_seconds=604800; CREATE DATABASE watched; "+
		"CREATE TABLE watched.t (id INT AUTO_INCREMENT PRIMARY KEY, n INT); INSERT INTO watched.t VALUES (1, 1)")
	w := watch(t, newServer(t, "mysql", "postgres", "file", "jdbc"))
	w.Create(t, "shop", mysqlSource(db, "shop", "watched", config{"connector.class": mariaDBClass}))
	for name, topic := range map[string]string{"out": "shop.watched.t", "idle": "empty", "paused": "lines"} {
		w.Create(t, name, jsonFileSink(filepath.Join(w.Dir, name), topic, withDeadLetters))
	}
	want(t, w.Penstock, 202, "PUT", "/connectors/paused/pause", "")
	keepProducing(t, w.Penstock, "lines", 100, 1)

	awaitMetrics(t, w.Penstock, "/metrics", map[string]float64{mysqlReport("bytes_behind_source"): 0})
	db.Exec(t, "USE watched; INSERT INTO t (n) VALUES (2), (2), (3); "+
		"UPDATE t SET n = 4 WHERE n = 2; DELETE FROM t WHERE n = 3")
	checkAgainstDebezium(t, w.Penstock)

	postgres := testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	psql(t, postgres, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
	w.Create(t, "stock", config{
		"connector.class":   "postgres",
		"database.hostname": "127.0.0.1",
		"database.port":     fmt.Sprint(postgres.Port),
		"database.user":     testenv.PostgresUser,
		"database.password": testenv.PostgresPassword,
		"database.dbname":   "postgres",
		"topic.prefix":      "stock",
	})

	_, err := w.Client().ApplyPipeline(t.Context(), api.Pipeline{
		Name:    "mirror",
		Source:  api.PipelineSource{URL: fmt.Sprintf("mysql://root@127.0.0.1:%d/watched", db.Port)},
		Targets: map[string]api.PipelineTarget{"copy": {URL: "sqlite://" + filepath.Join(t.TempDir(), "copy.db")}},
	})
	if err != nil {
		t.Fatal(err)
	}

	// No rule takes longer to fire than 25 minutes.
	repeat(t, time.Second, func(context.Context) { _, _ = db.Query("INSERT INTO watched.t (n) VALUES (5)") })
	testenv.Eventually(t, 3*time.Minute, "the pipeline has run for long enough", func() bool {
		results, _ := w.prometheus.Query(fmt.Sprint(`count_over_time(penstock_sink_unread_records[1h]) > `, 30*60/alertSpeed))
		return len(results) > 0
	})

	// The disk of this machine may well be filling.
	own, prometheus := w.firing(t)
	own = append(own, regexp.MustCompile(`an alert fires.*`).FindAllString(w.Log(), -1)...)
	for _, alert := range append(own, prometheus...) {
		if !strings.Contains(alert, "DiskWillFill") {
			t.Errorf("an alert has fired: %s", alert)
		}
	}

	queries := dashboardQueries(t)
	mayBeEmpty := regexp.MustCompile(`penstock_mqtt_|penstock_group_conditions`) // this server has no MQTT listener, and no problem
	for _, query := range slices.Sorted(maps.Keys(queries)) {
		results, err := w.prometheus.Query("(" + query + ") >= 0") // NaN counts as nothing
		if err != nil || len(results) == 0 && !mayBeEmpty.MatchString(query) {
			t.Errorf("%s shows nothing for %s: %v", queries[query], query, err)
		}
	}
	t.Log(len(queries), "queries")
}

// dashboardQueries returns the file of each query in the dashboards, with values for Grafana's variables.
func dashboardQueries(t *testing.T) map[string]string {
	files, _ := filepath.Glob(filepath.Join(testenv.Root(), "deploy", "grafana", "*.json"))
	if len(files) == 0 {
		t.Fatal("there are no dashboards")
	}
	variables := strings.NewReplacer("$job", "penstock", "$connector", "shop|stock|out", "$__rate_interval", "1m")
	labelValues := regexp.MustCompile(`^label_values\((.*), \w+\)$`)

	queries := map[string]string{}
	for _, file := range files {
		var dashboard struct {
			Panels     []struct{ Targets []struct{ Expr string } }
			Templating struct {
				List []struct{ Type, Query string }
			}
		}
		if err := json.Unmarshal([]byte(readFile(t, file)), &dashboard); err != nil {
			t.Fatal(err)
		}

		for _, panel := range dashboard.Panels {
			for _, target := range panel.Targets {
				queries[variables.Replace(target.Expr)] = filepath.Base(file)
			}
		}
		for _, variable := range dashboard.Templating.List {
			if variable.Type == "query" {
				queries[variables.Replace(labelValues.ReplaceAllString(variable.Query, "$1"))] = filepath.Base(file)
			}
		}
	}
	return queries
}
