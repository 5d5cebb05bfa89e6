package broker

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestTheWatcherReportsRecordsAndDeletionsOnce(t *testing.T) {
	t.Parallel()
	b := startBrokerWithMetrics(t, Config{DataDir: t.TempDir()}, prometheus.NewRegistry())
	w, calls := b.TopicWatcher(), make(chan string, 10)
	watch := func(topic string, end int64, name string) func() {
		return w.AfterChange(topic, end, func() { calls <- name })
	}
	empty := w.Version()
	createTopic(t, b, "t", 1)
	createTopic(t, b, "wide", 2)
	created := w.Version()

	watch("t", 0, "canceled")()
	watch("t", 0, "records")
	produceNumbered(t, b, "t", 0, 1)
	first := <-calls
	if watch("t", 0, "behind") != nil || watch("wide", 0, "wide") != nil || watch("missing", 0, "missing") != nil {
		t.Error("a topic is watched that has unread records, several partitions or none")
	}
	if start, end, _ := w.Offsets("t"); start != 0 || end != 1 || w.Version() != created {
		t.Errorf("after a record, the offsets are %d and %d, and the version has grown by %d", start, end, w.Version()-created)
	}

	watch("t", 1, "deleted")
	if _, err := newAdmin(t, b).DeleteTopic(t.Context(), "t"); err != nil {
		t.Fatal(err)
	}

	if second := <-calls; first != "records" || second != "deleted" || len(calls) > 0 {
		t.Errorf("the calls are %s, %s and %d more", first, second, len(calls))
	}
	if empty >= created || created >= w.Version() {
		t.Errorf("the versions are %d, %d and %d", empty, created, w.Version())
	}
}

func TestAResumedTopicIsReadOnceTheWatcherEndsTheWaitingFetch(t *testing.T) {
	t.Parallel()
	b := startBrokerWithMetrics(t, Config{DataDir: t.TempDir()}, prometheus.NewRegistry())
	createTopic(t, b, "quiet", 1)
	createTopic(t, b, "resting", 1)
	produceNumbered(t, b, "resting", 0, 1)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return b.Dial(ctx, "worker") }
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.Dialer(dial), kgo.ClientID("sink"),
		kgo.FetchMaxWait(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	idleReaders := b.store.WaitingReaders()
	client.PauseFetchTopics("resting")
	client.AddConsumeTopics("quiet", "resting")
	testenv.Eventually(t, time.Minute, "a fetch to wait", func() bool { return b.store.WaitingReaders() > idleReaders })

	client.ResumeFetchTopics("resting")

	testenv.Eventually(t, time.Minute, "the record", func() bool {
		b.TopicWatcher().EndFetch("sink")
		return client.BufferedFetchRecords() == 1
	})
}
