package topics

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

func TestStatesOfEarlierGenerationsAreIgnored(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	statuses, err := OpenStatuses(ctx, clients, topicSpec("status", 3), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer statuses.Close()

	trace := "boom"
	if err := errors.Join(
		statuses.PutConnector(ctx, "a", Status{State: "RUNNING", WorkerID: "h:1", Generation: 2}),
		statuses.PutTask(ctx, "a", 1, Status{State: "FAILED", Trace: &trace, WorkerID: "h:1", Generation: 2}),
		statuses.PutTask(ctx, "a", 0, Status{State: "RUNNING", WorkerID: "h:1", Generation: 2}),
		statuses.PutTask(ctx, "a", 0, Status{State: "UNASSIGNED", WorkerID: "old:1", Generation: 1}),
	); err != nil {
		t.Fatal(err)
	}
	tasks := statuses.Tasks("a")
	if len(tasks) != 2 || tasks[0].ID != 0 || tasks[0].State != "RUNNING" || *tasks[1].Trace != "boom" {
		t.Errorf("the tasks are %+v", tasks)
	}

	if err := statuses.DeleteConnector(ctx, "a"); err != nil {
		t.Fatal(err)
	}
	if _, ok := statuses.Connector("a"); ok || len(statuses.Tasks("a")) != 0 || len(statuses.Names()) != 0 {
		t.Error("deleted states are still there")
	}
}

func TestActiveTopicsAreKeptAsInKafkaConnect(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	statuses, err := OpenStatuses(ctx, clients, topicSpec("status", 3), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer statuses.Close()
	expect := func(connector string, want ...string) {
		t.Helper()
		if d := cmp.Diff(append([]string{}, want...), statuses.ActiveTopics(connector)); d != "" {
			t.Errorf("%s: %s", connector, d)
		}
	}

	javaValue := `{"topic":{"name":"b","connector":"c:connector-x","task":0,"discoverTimestamp":1}}`
	if err := statuses.table.WriteApplied(ctx,
		table.Record{Key: []byte("status-topic-b:connector-c:connector-x"), Value: []byte(javaValue)},
		table.Record{Key: []byte("status-topic-bad"), Value: []byte(`{}`)},
		table.Record{Key: []byte("status-topic-bad:connector-c"), Value: []byte(`{`)},
	); err != nil {
		t.Fatal(err)
	}
	for _, topic := range []string{"t2", "t1", "t1"} {
		if err := statuses.PutActiveTopic(ctx, "c", 3, ActiveTopic{Name: topic}); err != nil {
			t.Fatal(err)
		}
	}
	expect("c", "t1", "t2")
	expect("c:connector-x", "b")
	expect("none")

	resets := statuses.TopicResets()
	if err := statuses.ResetActiveTopics(ctx, "c"); err != nil {
		t.Fatal(err)
	}
	expect("c")
	if statuses.TopicResets() == resets {
		t.Error("tasks don't learn that topics were forgotten")
	}
	if names := statuses.Names(); len(names) != 1 || names[0] != "c:connector-x" {
		t.Errorf("names are %q", names)
	}

	if err := statuses.DeleteConnector(ctx, "c:connector-x"); err != nil {
		t.Fatal(err)
	}
	expect("c:connector-x")
}

func TestASinkIsWarnedOfATopicThatWasCreatedAgainOrHasGrown(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	statuses, err := OpenStatuses(ctx, clients, topicSpec("status", 3), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer statuses.Close()

	for _, step := range []struct {
		id                   string
		partitions, warnings int
	}{{"", 0, 0}, {"first", 0, 0}, {"", 0, 0}, {"first", 2, 0}, {"second", 3, 1}, {"second", 2, 1}, {"second", 4, 2}} {
		topic := ActiveTopic{Name: "orders", ID: step.id, Partitions: step.partitions}
		if err := statuses.PutActiveTopic(ctx, "c", 0, topic); err != nil {
			t.Fatal(err)
		}
		if got := statuses.StoredConditions("c"); len(got) != step.warnings {
			t.Fatalf("after the id %q the warnings are %v", step.id, got)
		}
		if got := statuses.HasGrown("c", "orders", step.partitions); got != (step.partitions == 4) {
			t.Errorf("with the id %q and %d partitions it has grown: %v", step.id, step.partitions, got)
		}
	}
}

func TestTheValueOfAnActiveTopic(t *testing.T) {
	got := string(encodeJSON(activeTopicValue{activeTopic{Name: "a", Connector: "<c>", Task: 1, DiscoverTimestamp: 5}}))

	if got != `{"topic":{"name":"a","connector":"<c>","task":1,"discoverTimestamp":5}}` {
		t.Error(got)
	}
}
