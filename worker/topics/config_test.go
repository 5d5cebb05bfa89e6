package topics

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

var discardLog = slog.New(slog.DiscardHandler)

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func topicSpec(name string, partitions int32) kafka.TopicSpec {
	return kafka.TopicSpec{Name: name, Partitions: partitions, Replication: 1}
}

func TestConfigurationsAreReadAsTheyWereWritten(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	var mu sync.Mutex
	var changes []Change
	listener := ConfigListener{Changed: func(change Change) {
		mu.Lock()
		defer mu.Unlock()
		changes = append(changes, change)
	}}
	config, err := OpenConfig(ctx, clients, topicSpec("configs", 1), discardLog, listener)
	if err != nil {
		t.Fatal(err)
	}
	defer config.Close()
	writer, err := config.AcquireWriter(ctx, "connect-cluster-g")
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()

	properties := map[string]string{"connector.class": "X", "html": "<a&b>"}
	tasks := []map[string]string{{"n": "0"}, {"n": "1"}}
	stopped := runtime.TargetStopped
	if err := errors.Join(
		writer.PutConnector(ctx, "a-1", properties, &stopped),
		writer.PutTasks(ctx, "a-1", tasks),
		config.PutTargetState(ctx, "a-1", runtime.TargetStarted),
	); err != nil {
		t.Fatal(err)
	}

	want := Connector{
		Config:        properties,
		Target:        runtime.TargetStarted,
		Tasks:         tasks,
		AppliedConfig: properties,
		TasksOffset:   7,
		NeedsFencing:  true,
		FencedTasks:   -1,
	}
	if got, ok := config.Get("a-1"); !ok || !cmp.Equal(want, got) {
		t.Errorf("the view differs: %s", cmp.Diff(want, got))
	}
	reopened, err := OpenConfig(ctx, clients, topicSpec("configs", 1), discardLog, ConfigListener{})
	if err != nil {
		t.Fatal(err)
	}
	defer reopened.Close()
	if got, ok := reopened.Get("a-1"); !ok || !cmp.Equal(want, got) {
		t.Errorf("the view differs after reopening: %s", cmp.Diff(want, got))
	}

	mu.Lock()
	defer mu.Unlock()
	wantChanges := []Change{
		{Connector: "a-1", Kind: ConnectorConfigured},
		{Connector: "a-1", Kind: TasksCommitted},
		{Connector: "a-1", Kind: TargetStateChanged},
	}
	if d := cmp.Diff(wantChanges, changes); d != "" {
		t.Errorf("other changes were reported: %s", d)
	}
}

func TestANewWriterFencesThePreviousOne(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	open := func() (*Config, *ConfigWriter) {
		t.Helper()
		config, err := OpenConfig(ctx, clients, topicSpec("configs", 1), discardLog, ConfigListener{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(config.Close)
		writer, err := config.AcquireWriter(ctx, "connect-cluster-g")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(writer.Close)
		return config, writer
	}

	first, firstWriter := open()
	if err := firstWriter.PutConnector(ctx, "a", map[string]string{"by": "first"}, nil); err != nil {
		t.Fatal(err)
	}
	second, secondWriter := open()

	if err := firstWriter.PutTasks(ctx, "a", nil); !errors.Is(err, table.ErrFenced) {
		t.Errorf("the previous writer can still write tasks: %v", err)
	}
	err := firstWriter.PutConnector(ctx, "a", map[string]string{"by": "zombie"}, nil)
	if !errors.Is(err, table.ErrFenced) || !errors.Is(firstWriter.Err(), table.ErrFenced) {
		t.Errorf("the previous writer can still write a configuration: %v", err)
	}
	if got, _ := second.Get("a"); got.Config["by"] != "first" {
		t.Errorf("the configuration is %v", got.Config)
	}

	if err := secondWriter.DeleteConnector(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	if err := first.ReadToEnd(ctx); err != nil {
		t.Fatal(err)
	}
	if _, ok := first.Get("a"); ok || len(first.Names()) != 0 {
		t.Error("a deleted connector is still there")
	}
}

// TestRecordsOfJavaWorkersAreRead replays records as Kafka Connect writes them, with keys and members that
// nobody knows among them.
func TestRecordsOfJavaWorkersAreRead(t *testing.T) {
	config := newConfig(discardLog, ConfigListener{})
	apply := func(key, value string) {
		config.apply(&kgo.Record{Key: []byte(key), Value: []byte(value)})
	}

	apply("session-key", `{"key":"AAAA","algorithm":"HmacSHA256","creation-timestamp":1}`)
	apply("target-state-x", `{"state":"PAUSED","state.v2":"STOPPED"}`)
	apply("connector-x", `{"properties":{"connector.class":"FileStreamSource","nothing":null}}`)
	apply("task-x-0", `{"properties":{"a":"old"}}`)
	apply("task-x-0", `{"properties":{"a":"new"}}`)
	apply("commit-x", `{"tasks":1,"later":true}`)
	apply("tasks-fencing-x", `{"task-count":1}`)
	apply("logger-cluster-root", `{"level":"debug"}`)
	apply("from-the-future", `{`)

	want := Connector{
		Config:        map[string]string{"connector.class": "FileStreamSource"},
		Target:        runtime.TargetStopped,
		Tasks:         []map[string]string{{"a": "new"}},
		AppliedConfig: map[string]string{"connector.class": "FileStreamSource"},
		TasksOffset:   1,
		FencedTasks:   1,
	}
	got, _ := config.Get("x")
	if d := cmp.Diff(want, got); d != "" {
		t.Fatal(d)
	}

	apply("task-x-0", `{"properties":{}}`)
	apply("commit-x", `{"tasks":1}`)
	if got, _ := config.Get("x"); !got.NeedsFencing || got.FencedTasks != 1 {
		t.Errorf("after another commit: %+v", got)
	}

	apply("commit-x", `{"tasks":2}`)
	if got, _ = config.Get("x"); !got.TasksIncomplete || len(got.Tasks) != 0 {
		t.Errorf("after a commit without its tasks: %+v", got)
	}
}

// TestARequestedLogLevelConcernsOnlyRunningWorkers: a worker that starts later has its configured levels, as
// in Kafka Connect.
func TestARequestedLogLevelConcernsOnlyRunningWorkers(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	requested := make(chan string, 10)
	listener := ConfigListener{LogLevelRequested: func(logger, level string) { requested <- logger + "=" + level }}
	open := func() *Config {
		t.Helper()
		config, err := OpenConfig(ctx, clients, topicSpec("configs", 1), discardLog, listener)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(config.Close)
		return config
	}

	running := open()
	if err := running.PutLogLevel(ctx, "org.apache.kafka", "debug"); err != nil {
		t.Fatal(err)
	}
	if got := <-requested; got != "org.apache.kafka=debug" {
		t.Errorf("requested %s", got)
	}

	open()
	for _, value := range [][]byte{nil, []byte("{"), []byte(`{"level":5}`)} {
		running.apply(&kgo.Record{Key: []byte("logger-cluster-x"), Value: value})
	}
	if len(requested) > 0 {
		t.Errorf("requested %s", <-requested)
	}
}
