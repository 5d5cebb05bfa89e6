package runtime

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

// memoryOffsets is an offset store in memory. It takes source offsets as committed as soon as their records are made.
type memoryOffsets struct {
	OffsetTopic // nil: the other methods are for connectors with a topic of their own

	mu      sync.Mutex
	offsets map[connectapi.Partition]connectapi.Offset
}

func (m *memoryOffsets) Committed(context.Context, string) ([]connectapi.Position, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var committed []connectapi.Position
	for partition, offset := range m.offsets {
		committed = append(committed, connectapi.Position{Partition: partition, Offset: offset})
	}
	return committed, nil
}

func (m *memoryOffsets) Records(_ string, offsets []connectapi.Position) ([]*kgo.Record, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var records []*kgo.Record
	for _, o := range offsets {
		m.offsets[o.Partition] = o.Offset
		records = append(records, &kgo.Record{Topic: "positions", Key: []byte(o.Partition), Value: []byte(o.Offset)})
	}
	return records, nil
}

// testRuntime is a runtime over a fake Kafka cluster, with the file plugin. It notes what runners report.
type testRuntime struct {
	*Runtime
	t       *testing.T
	cluster *kfake.Cluster
	offsets *memoryOffsets

	mu              sync.Mutex
	statuses        []Status
	taskConfigs     []map[string]string // nil: the connector has made none
	taskConfigsMade int                 // how often
}

func newTestRuntime(t *testing.T) *testRuntime {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "lines", "positions"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)

	log := slog.New(slog.DiscardHandler)
	clients, err := kafka.New(kafka.Config{Bootstrap: cluster.ListenAddrs()}, log)
	if err != nil {
		t.Fatal(err)
	}

	offsets := &memoryOffsets{offsets: map[connectapi.Partition]connectapi.Offset{}}
	cfg := Config{
		Group: "g",
		Defaults: map[string]string{
			"key.converter":   "org.apache.kafka.connect.storage.StringConverter",
			"value.converter": "org.apache.kafka.connect.storage.StringConverter",
		},
		OffsetCommitInterval: 50 * time.Millisecond,
		SessionTimeout:       6 * time.Second,
		DrainTimeout:         5 * time.Second,
		TopicCreation:        true,
	}
	return &testRuntime{
		Runtime: New(cfg, registryWith(t, "connectors/cmd/penstock-connector-file"), clients, offsets, log, prometheus.NewRegistry()),
		t:       t,
		cluster: cluster,
		offsets: offsets,
	}
}

// registryWith returns a registry with one plugin, which is built from a package of this repository.
func registryWith(t *testing.T, pkg string) *plugins.Registry {
	t.Helper()
	// A new copy could not be run while a process that another test has just forked holds it open for writing.
	dir := t.TempDir()
	if err := os.Link(plugintest.Build(t, pkg), filepath.Join(dir, "plugin")); err != nil {
		t.Fatal(err)
	}

	registry, err := plugins.New([]string{dir}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = registry.Close() })
	return registry
}

// callbacks returns callbacks that note what a runner reports.
func (r *testRuntime) callbacks() Callbacks {
	return Callbacks{
		Status: func(status Status) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.statuses = append(r.statuses, status)
		},
		TaskConfigs: func(_ string, _ map[string]string, tasks []map[string]string) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.taskConfigs = tasks
			r.taskConfigsMade++
		},
	}
}

// forgetReports forgets what runners have reported, so that another connector can be started.
func (r *testRuntime) forgetReports() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.statuses, r.taskConfigs = nil, nil
}

// forgetStatuses does the same, but keeps the task configurations.
func (r *testRuntime) forgetStatuses() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.statuses = nil
}

// status returns the last status of a work unit.
func (r *testRuntime) status(unit int) Status {
	r.mu.Lock()
	defer r.mu.Unlock()

	for i := len(r.statuses) - 1; i >= 0; i-- {
		if r.statuses[i].Task == unit {
			return r.statuses[i]
		}
	}
	return Status{}
}

func (r *testRuntime) hasTaskConfigs() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.taskConfigs != nil
}

func (r *testRuntime) timesTaskConfigsMade() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.taskConfigsMade
}

// waitUntil fails the test if the condition is not true within a minute.
func (r *testRuntime) waitUntil(what string, condition func() bool) {
	r.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !condition() {
		if time.Now().After(deadline) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.t.Fatalf("it never happened that %s; statuses were %+v", what, r.statuses)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func (r *testRuntime) waitForState(unit int, want State) {
	r.t.Helper()
	r.waitUntil(fmt.Sprintf("unit %d is %s", unit, want), func() bool { return r.status(unit).State == want })
}

// desired returns the desired state with the connector and all tasks that it has made.
func (r *testRuntime) desired(cfg map[string]string, target TargetState) DesiredState {
	r.mu.Lock()
	defer r.mu.Unlock()

	desired := DesiredState{Config: cfg, Target: target, RunConnector: true, Tasks: map[int]TaskSpec{}}
	for i, task := range r.taskConfigs {
		desired.Tasks[i] = TaskSpec{Connector: cfg, Task: task}
	}
	return desired
}

// start starts the connector, and its tasks when it has made their configurations.
func (r *testRuntime) start(runner *Runner, cfg map[string]string) {
	r.t.Helper()
	runner.Set(r.desired(cfg, TargetStarted))
	r.waitUntil("the task configurations are made", r.hasTaskConfigs)
	runner.Set(r.desired(cfg, TargetStarted))
}

// startAndWait does the same, and waits until the first task runs.
func (r *testRuntime) startAndWait(runner *Runner, cfg map[string]string) {
	r.t.Helper()
	r.start(runner, cfg)
	r.waitForState(0, Running)
}

// readLines reads the first n records of the topic "lines".
func (r *testRuntime) readLines(n int) []string {
	r.t.Helper()
	return r.read(n, 0)
}

// readCommittedLines reads as a consumer does that sees only committed transactions. It goes on reading for a moment,
// since duplicates come late.
func (r *testRuntime) readCommittedLines(n int) []string {
	r.t.Helper()
	return r.read(n, 300*time.Millisecond, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func (r *testRuntime) read(n int, extra time.Duration, opts ...kgo.Opt) []string {
	r.t.Helper()
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(r.cluster.ListenAddrs()...), kgo.ConsumeTopics("lines"))...)
	if err != nil {
		r.t.Fatal(err)
	}
	defer client.Close()

	var lines []string
	poll := func(ctx context.Context) {
		client.PollFetches(ctx).EachRecord(func(record *kgo.Record) { lines = append(lines, string(record.Value)) })
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for len(lines) < n {
		poll(ctx)
		if ctx.Err() != nil {
			r.t.Fatalf("only %d of %d lines came", len(lines), n)
		}
	}

	if extra > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), extra)
		defer cancel()
		poll(ctx)
	}
	return lines
}

// fileSource returns the configuration of a connector that reads lines from a file.
func fileSource(file string) map[string]string {
	return map[string]string{"name": "src", connectorClassKey: "FileStreamSource", "file": file, "topic": "lines"}
}

// fileSink returns the configuration of a connector that writes lines to a file.
func fileSink(file string) map[string]string {
	return map[string]string{"name": "snk", connectorClassKey: "FileStreamSink", "file": file, "topics": "lines"}
}

// newSourceFile returns a new file with some lines.
func newSourceFile(t *testing.T, lines ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "in.txt")
	if len(lines) > 0 {
		appendLines(t, file, lines...)
	}
	return file
}

func appendLines(t *testing.T, file string, lines ...string) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	if _, err := f.WriteString(strings.Join(lines, "\n") + "\n"); err != nil {
		t.Fatal(err)
	}
}
