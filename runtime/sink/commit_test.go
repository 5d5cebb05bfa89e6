package sink

import (
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/runtime/policy"
)

func TestDurableOffsetsAreCommittedWhileAFlushHangs(t *testing.T) {
	const group, durable = "g", 7
	client, err := newTestClients(t, nil).Raw("reader", kgo.ConsumerGroup(group), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	task := &Task{client: client, stream: &host.Sink{}, work: t.Context(), cfg: Config{
		StoresOffsets:  true,
		CommitInterval: 10 * time.Millisecond, // the first commit may come before the client has joined
		ErrorPolicy:    &policy.Policy{},
		Metrics:        NewMetrics(prometheus.NewRegistry()).Task("c", "0"),
		Log:            slog.New(slog.DiscardHandler),
	}}
	task.partitions.states = map[connectapi.TopicPartition]*partitionState{{Topic: "t"}: {read: 9, sent: 9, durable: durable}}

	flushed, ended := make(chan *host.Flushed), make(chan error, 1)
	go func() { ended <- task.awaitFlush(t.Context(), flushed) }()

	testenv.Eventually(t, time.Minute, "the durable offset to be committed", func() bool {
		committed, _ := kadm.NewClient(client).FetchOffsets(t.Context(), group)
		return committed["t"][0].At == durable
	})
	close(flushed)
	if err := <-ended; err != nil {
		t.Errorf("the flush failed: %v", err)
	}
}
