package herder

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/internal/assign"
	"github.com/penstockio/penstock/worker/internal/group"
	"github.com/penstockio/penstock/worker/topics"
)

// startLeader starts a herder that leads a group of one worker.
func startLeader(ctx context.Context, t *testing.T, clients *kafka.Clients) *Herder {
	t.Helper()
	topic := kafka.TopicSpec{Name: "configs", Partitions: 1, Replication: 1}
	configs, err := topics.OpenConfig(ctx, clients, topic, discardLog, topics.ConfigListener{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(configs.Close)

	h := New(discardLog)
	h.Open(Config{
		Group:     "g",
		WorkerID:  "w",
		Signing:   peer.Default,
		Configs:   configs,
		Statuses:  openStatuses(ctx, t, clients),
		Lease:     func() error { return nil },
		Rebalance: func() {},
	})
	h.membership.assigned(group.Assignment{IsLeader: true})
	h.writeGate.elect()

	runCtx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.Run(runCtx)
	}()
	t.Cleanup(func() {
		stop()
		<-done
	})
	return h
}

func awaitTasks(t *testing.T, configs *topics.Config, connector string, want int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		got, _ := configs.Get(connector)
		if len(got.Tasks) == want {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("connector %s has %d tasks, want %d", connector, len(got.Tasks), want)
		}
	}
}

func createConnectors(ctx context.Context, t *testing.T, h *Herder, config map[string]string, names ...string) {
	t.Helper()
	err := h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
		for _, name := range names {
			if err := w.PutConnector(ctx, name, config, nil); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestPublishingTasksIsTriedAgain has a broker that refuses the first two writes. Only the tasks of
// connectors that run on this worker are published.
func TestPublishingTasksIsTriedAgain(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster, clients := kafkatest.NewCluster(t)
	h := startLeader(ctx, t, clients)
	config := map[string]string{"connector.class": "X"}
	createConnectors(ctx, t, h, config, "here", "elsewhere")
	h.loop.post(func() { h.scheduler.units[assign.Unit{Connector: "here", Task: runtime.ConnectorUnit}] = true })

	var writes atomic.Int32
	cluster.ControlKey(int16(kmsg.Produce), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if writes.Add(1) > 2 {
			return nil, nil, false
		}
		return refuse(request.(*kmsg.ProduceRequest)), nil, true
	})
	h.tasksGenerated("here", config, []map[string]string{{"n": "0"}})
	h.tasksGenerated("elsewhere", config, []map[string]string{{"n": "0"}})

	awaitTasks(t, h.cfg.Configs, "here", 1)
	if n := writes.Load(); n < 3 {
		t.Errorf("there were only %d writes, so none was refused", n)
	}
	if other, _ := h.cfg.Configs.Get("elsewhere"); len(other.Tasks) != 0 {
		t.Error("the tasks of a connector that runs elsewhere were published")
	}
}

// refuse answers every partition of a request with an error that is no reason for the client to try again.
func refuse(request *kmsg.ProduceRequest) *kmsg.ProduceResponse {
	response := request.ResponseKind().(*kmsg.ProduceResponse)
	for _, requested := range request.Topics {
		topic := kmsg.NewProduceResponseTopic()
		topic.Topic, topic.TopicID = requested.Topic, requested.TopicID
		for _, p := range requested.Partitions {
			partition := kmsg.NewProduceResponseTopicPartition()
			partition.Partition = p.Partition
			partition.ErrorCode = kerr.TopicAuthorizationFailed.Code
			topic.Partitions = append(topic.Partitions, partition)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

// TestTasksArePublishedAgainAfterAShortStop: a connector that was stopped and resumed before its runner
// noticed does not generate its tasks again.
func TestTasksArePublishedAgainAfterAShortStop(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(ctx, t, clients)
	config := map[string]string{"connector.class": "X"}
	createConnectors(ctx, t, h, config, "c")
	h.loop.post(func() { h.scheduler.units[assign.Unit{Connector: "c", Task: runtime.ConnectorUnit}] = true })
	h.tasksGenerated("c", config, []map[string]string{{"n": "0"}})
	awaitTasks(t, h.cfg.Configs, "c", 1)

	if err := h.Stop(ctx, "c"); err != nil {
		t.Fatal(err)
	}
	awaitTasks(t, h.cfg.Configs, "c", 0)
	if err := h.Resume(ctx, "c"); err != nil {
		t.Fatal(err)
	}
	h.loop.post(func() { h.publishTasksIfDue("c") })

	awaitTasks(t, h.cfg.Configs, "c", 1)
}

func TestTasksOfADeletedConnectorAreNotFound(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, clients := kafkatest.NewCluster(t)
	h := startLeader(ctx, t, clients)

	err := h.writeTasks(ctx, "deleted", []map[string]string{{"n": "0"}})

	if errs.KindOf(err) != errs.NotFound {
		t.Errorf("got %v", err)
	}
}

func TestStoredTasksHaveTheTopicsOfTheirConnector(t *testing.T) {
	connector := map[string]string{"connector.class": "FileStreamSink", "topics": "a,b"}
	task := map[string]string{"file": "f", "topics": "c"}

	stored := storedTaskConfig(connector, task)

	if stored["topics"] != "a,b" || stored["file"] != "f" {
		t.Errorf("got %v", stored)
	}
}
