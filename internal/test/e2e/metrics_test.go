package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/broker"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/clickhouse"
	"github.com/penstockio/penstock/connectors/datagen"
	"github.com/penstockio/penstock/connectors/doris"
	elasticsink "github.com/penstockio/penstock/connectors/elasticsearch"
	"github.com/penstockio/penstock/connectors/file"
	"github.com/penstockio/penstock/connectors/lake"
	mongosink "github.com/penstockio/penstock/connectors/mongodb/sink"
	"github.com/penstockio/penstock/connectors/mysql"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/redis"
	"github.com/penstockio/penstock/connectors/replicator"
	jdbcsink "github.com/penstockio/penstock/connectors/sql/sink"
	jdbcsource "github.com/penstockio/penstock/connectors/sql/source"
	"github.com/penstockio/penstock/internal/access/servertls"
	"github.com/penstockio/penstock/internal/eventbus"
	"github.com/penstockio/penstock/internal/series"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest"
	"github.com/penstockio/penstock/rest/alerts"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker"
)

// catalog is a prometheus.Registerer that keeps a row of the document for each metric, by its name.
type catalog map[string][]string

var (
	description = regexp.MustCompile(
		`fqName: "(\w+)", help: (".*"), unit: .*constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}`)
	labelValue = regexp.MustCompile(`=".*?"`)
)

func (c catalog) Register(collector prometheus.Collector) error {
	for _, text := range series.Descriptions(collector) {
		parts := description.FindStringSubmatch(text)
		name, kind := parts[1], "gauge" // the test with a server checks these guesses
		switch collector.(type) {
		case prometheus.Histogram, *prometheus.HistogramVec:
			kind = "histogram"
		}
		if strings.HasSuffix(name, "_total") {
			kind = "counter"
		}

		help, _ := strconv.Unquote(parts[2])
		labels := strings.Fields(strings.ReplaceAll(labelValue.ReplaceAllString(parts[3], "")+","+parts[4], ",", " "))
		c[name] = append(metricCells(name, kind, labels), help)
	}
	return nil
}

func (c catalog) MustRegister(collectors ...prometheus.Collector) {
	for _, collector := range collectors {
		_ = c.Register(collector)
	}
}

func (catalog) Unregister(prometheus.Collector) bool { return false }

func metricCells(name, kind string, labels []string) []string {
	return []string{"`" + name + "`", kind, strings.Join(slices.Sorted(slices.Values(labels)), ", ")}
}

func allMetrics(t *testing.T) catalog {
	all, log := catalog{}, slog.New(slog.DiscardHandler)
	b, err := broker.Open(broker.Config{
		DataDir:          t.TempDir(),
		RocketMQListen:   "127.0.0.1:0",
		NameServerListen: "127.0.0.1:0",
		MQTTListen:       "127.0.0.1:0",
		AMQPListen:       "127.0.0.1:0",
		Settings:         map[string]string{"mqtt.topic.map": "#=>devices", broker.TierURL: "file://" + t.TempDir()},
	}, log, all)
	if err != nil {
		t.Fatal(err)
	}
	_ = b.Close(context.Background())

	runtime.New(runtime.Config{}, nil, nil, nil, log, all)
	worker.RegisterMetrics(all)
	eventbus.New(eventbus.Config{Registry: all})
	rest.NewMonitor(rest.Config{Log: log, Registerer: all}, nil)
	alerts.New(alerts.Config{}, all, log)
	all.MustRegister(new(servertls.Server).Metrics("")...)
	all.MustRegister(rest.BuildInfo("", ""))
	return all
}

func TestPagesListTheMetrics(t *testing.T) {
	all := allMetrics(t)
	for _, name := range alerts.Metrics() {
		if all[strings.TrimSuffix(strings.TrimSuffix(name, "_sum"), "_count")] == nil && name != "up" {
			t.Errorf("a rule reads %s, which does not exist", name)
		}
	}

	var page keypage.Page
	for _, section := range [][2]string{
		{"Connectors and tasks", "connector|task|plugin"},
		{"Pipelines", "pipeline"},
		{"Event buses", "bus"},
		{"Sources", "source"},
		{"Sinks", "sink"},
		{"Workers", "worker|group|user"},
		{"The broker", "broker"},
		{"The listener for RocketMQ clients", "rocketmq"},
		{"The listener for RocketMQ's classic clients", "namesrv"},
		{"The listener for MQTT clients", "mqtt"},
		{"The listener for AMQP clients", "amqp"},
		{"The broker's storage", "store|log|cold_log"},
		{"Tiered storage", "tier"},
		{"Every node", `\w+`},
	} {
		page.AddTable(section[0], "metric", "type", "labels", "meaning")
		belongs := regexp.MustCompile("^penstock_(" + section[1] + ")_")
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if belongs.MatchString(name) {
				page.AddRow(all[name]...)
				delete(all, name)
			}
		}
	}

	for _, connector := range []connectapi.Connector{
		mysql.Source, postgres.Source, jdbcsource.Source, file.Source, replicator.Replicator,
		clickhouse.Sink, doris.Sink, doris.StarRocksSink,
		elasticsink.Sink, lake.Sink, jdbcsink.Sink, mongosink.Sink, redis.Sink, datagen.Blackhole,
	} {
		info, err := connector.Definition()
		if err != nil {
			t.Fatal(err)
		}
		page.AddTable("Reported by "+info.Name, "`metric`", "type", "meaning")
		for _, m := range info.Metrics {
			page.AddRow("`"+m.Name+"`", map[bool]string{true: "counter", false: "gauge"}[m.Counter], m.Help)
		}
	}
	page.Compare(t, "reference/metrics.md", updatePages)
}

type families map[string]*dto.MetricFamily

func parseMetrics(t *testing.T, text string) families {
	t.Helper()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	parsed, err := parser.TextToMetricFamilies(strings.NewReader(text))
	if err != nil {
		t.Fatalf("%v in:\n%.2000s", err, text)
	}
	return parsed
}

// values returns the value of each series, by its name and labels as /metrics writes them.
func (f families) values() map[string]float64 {
	values := map[string]float64{}
	for name, family := range f {
		for _, m := range family.GetMetric() {
			var labels []string
			for _, pair := range m.GetLabel() {
				labels = append(labels, fmt.Sprintf("%s=%q", pair.GetName(), pair.GetValue()))
			}
			values[name+"{"+strings.Join(labels, ",")+"}"] = m.GetGauge().GetValue() + m.GetCounter().GetValue() +
				m.GetUntyped().GetValue()
		}
	}
	return values
}

// awaitMetrics waits until some series of a page have these values.
func awaitMetrics(t *testing.T, s *testenv.Penstock, path string, wanted map[string]float64) {
	t.Helper()
	for name, want := range wanted {
		testenv.Eventually(t, 30*time.Second, fmt.Sprint(name, " is ", want), func() bool {
			got, exists := parseMetrics(t, call(t, s, "GET", path, "").body).values()[name]
			return exists && got == want
		})
	}
}

func jsonFileSink(file, topic string, more config) config {
	cfg := fileSink(file, topic)
	cfg["value.converter"], cfg["value.converter.schemas.enable"] = jsonConverter, "false"
	maps.Copy(cfg, more)
	return cfg
}

var withDeadLetters = config{"errors.tolerance": "all", "errors.deadletterqueue.topic.name": "dead"}

func TestMetricsAreDocumentedAndEndWithTheirSubjects(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	t.Parallel()
	s := server(t, "file")
	admin := kadm.NewClient(client(t, s))
	write(t, filepath.Join(s.Dir, "in"), strings.Repeat("1\n", 10000)+strings.Repeat("{bad\n", 3))
	s.Create(t, "in", fileSource(filepath.Join(s.Dir, "in"), "lines"))
	s.Create(t, "out", jsonFileSink(filepath.Join(s.Dir, "out"), "lines", withDeadLetters))
	offsets := kadm.Offsets{}
	offsets.AddOffset("lines", 0, 3, -1)
	if err := admin.CommitAllOffsets(t.Context(), "reader", offsets); err != nil {
		t.Fatal(err)
	}

	awaitMetrics(t, s, "/metrics", map[string]float64{
		`penstock_task_dead_letters_total{connector="out",task="0"}`:                      3,
		`penstock_sink_unread_records{connector="out",task="0"}`:                          0,
		`penstock_sink_lag_records{connector="out",partition="0",task="0",topic="lines"}`: 0,
		`penstock_broker_produced_records_total{topic="lines"}`:                           10003,
		`penstock_broker_group_lag_records{group="reader",topic="lines"}`:                 10000,
		`penstock_broker_group_members{group="connect-out"}`:                              1,
		`penstock_group_tasks{connector="in",state="RUNNING"}`:                            1,
		`penstock_group_workers{}`:                                                        1,
		`penstock_worker_task_starts_total{result="success"}`:                             2,
	})
	checkAgainstTheDocument(t, call(t, s, "GET", "/metrics", "").body)
	checkAgainstKafkaConnect(t, parseMetrics(t, call(t, s, "GET", "/metrics/kafka-connect", "").body))

	// Whatever names a connector, a topic or a group has to end with it.
	names := []string{"in", "out"}
	for round := range testenv.Rounds(2, 100) {
		name := fmt.Sprint("round-", round)
		s.Create(t, name, jsonFileSink(filepath.Join(s.Dir, name), "dead", config{"errors.tolerance": "all"}))
		awaitMetrics(t, s, "/metrics", map[string]float64{
			`penstock_task_records_skipped_total{connector="` + name + `",task="0"}`: 3,
		})
		want(t, s, 204, "DELETE", "/connectors/"+name, "")
		names = append(names, name)
	}
	for _, pid := range plugin(t, s, "file") {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	awaitMetrics(t, s, "/metrics", map[string]float64{`penstock_task_failures_total{connector="out",task="0"}`: 1})
	want(t, s, 204, "DELETE", "/connectors/in", "")
	want(t, s, 204, "DELETE", "/connectors/out", "")

	var left []string
	defer func() { t.Log("left:", left) }()
	subject := regexp.MustCompile(`(?m)^.*(connector=|"lines"|"dead"|"reader"|"connect-round).*$`)
	testenv.Eventually(t, 30*time.Second, "all their series have ended", func() bool {
		_, _ = admin.DeleteTopics(t.Context(), "lines", "dead")
		for _, name := range names {
			_, _ = admin.DeleteGroups(t.Context(), "reader", "connect-"+name)
		}
		pages := call(t, s, "GET", "/metrics", "").body + call(t, s, "GET", "/metrics/kafka-connect", "").body
		left = subject.FindAllString(pages, -1)
		return len(left) == 0
	})
}

func checkAgainstTheDocument(t *testing.T, page string) {
	document := readFile(t, filepath.Join(testenv.Root(), "docs", "reference", "metrics.md"))
	for name, family := range parseMetrics(t, page) {
		var labels []string
		for _, pair := range family.GetMetric()[0].GetLabel() {
			labels = append(labels, pair.GetName())
		}

		row := strings.Join(metricCells(name, strings.ToLower(family.GetType().String()), labels), " | ") + " |"
		if strings.HasPrefix(name, "penstock_") && !strings.Contains(document, row) {
			t.Errorf("docs/reference/metrics.md has no row %s; see allMetrics", row)
		}
	}

	if problems, err := promlint.New(strings.NewReader(page)).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("Prometheus' linter finds %v, %v", problems, err)
	}
}

// checkAgainstKafkaConnect checks that a Java worker has each of our series, with the same type, and with the same
// value unless that depends on time.
func checkAgainstKafkaConnect(t *testing.T, ours families) {
	java := parseMetrics(t, readFile(t, "testdata/kafka-connect-metrics.txt"))
	for name, family := range ours {
		if java[name] == nil || java[name].GetType() != family.GetType() {
			t.Errorf("Kafka Connect has no %s %s", family.GetType(), name)
		}
	}
	if len(ours) < 39 {
		t.Errorf("there are only %d of its %d names", len(ours), len(java))
	}

	namesItsPlugin := regexp.MustCompile(`connector_(class|version)`)
	varies := regexp.MustCompile(`_(rate|ms|timestamp|epoch)\{|completion|rebalances|task_startup`) // Java counts no starts
	javaValues := java.values()
	for name, value := range ours.values() {
		theirs, exists := javaValues[name]
		if !namesItsPlugin.MatchString(name) && (!exists || theirs != value && !varies.MatchString(name)) {
			t.Errorf("%s is %v; in Kafka Connect it is %v, and exists: %v", name, value, theirs, exists)
		}
	}
}

// checkAgainstDebezium is like checkAgainstKafkaConnect, for the changes that testdata/debezium-metrics.txt names.
func checkAgainstDebezium(t *testing.T, s *testenv.Penstock) {
	const path, streaming = "/metrics/kafka-connect", `{context="streaming",name="shop",plugin="mariadb"}`
	awaitMetrics(t, s, path, map[string]float64{"debezium_metrics_TotalNumberOfDeleteEventsSeen" + streaming: 1})

	java := parseMetrics(t, readFile(t, "testdata/debezium-metrics.txt")).values()
	// docs/reference/metrics.md explains these.
	differs := regexp.MustCompile(`MilliSeconds|CommittedTransactions|TotalNumberOfEventsSeen.*streaming`)
	for name, value := range parseMetrics(t, call(t, s, "GET", path, "").body).values() {
		theirs, exists := java[name]
		if strings.HasPrefix(name, "debezium_") && (!exists || theirs != value && !differs.MatchString(name)) {
			t.Errorf("%s is %v; in Debezium it is %v, and exists: %v", name, value, theirs, exists)
		}
	}
}
