package kafka

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newEventHubs returns a stand-in for Azure Event Hubs, which takes no other codec than gzip.
func newEventHubs(t *testing.T, props map[string]string) (*kfake.Cluster, *Clients) {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)

	cluster.ControlKey(kmsg.Produce.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		topic := req.(*kmsg.ProduceRequest).Topics[0]
		var batch kmsg.RecordBatch
		if err := batch.ReadFrom(topic.Partitions[0].Records); err != nil || batch.Attributes&7 <= int16(kgo.CodecGzip) {
			return nil, nil, false
		}

		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		resp.Topics = []kmsg.ProduceResponseTopic{{
			Topic:      topic.Topic,
			TopicID:    topic.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.UnsupportedForMessageFormat.Code}},
		}}
		return resp, nil, true
	})

	clients, err := New(Config{Bootstrap: cluster.ListenAddrs(), Props: props}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return cluster, clients
}

func TestAllProducersFollowTheCompressionOfTheWorker(t *testing.T) {
	for codec, isTaken := range map[string]bool{"gzip": true, "none": true, "snappy": false} {
		_, clients := newEventHubs(t, map[string]string{"producer.compression.type": codec})

		for name, open := range map[string]func() (*kgo.Client, error){
			"internal topics": func() (*kgo.Client, error) { return clients.Internal("test") },
			"replays":         func() (*kgo.Client, error) { return clients.ProducerForConsumers("test", nil) },
			"sources":         func() (*kgo.Client, error) { return clients.Producer("test", nil) },
		} {
			client, err := open()
			if err != nil {
				t.Fatal(err)
			}
			err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 1000)}).FirstErr()
			client.Close()

			if (err == nil) != isTaken {
				t.Errorf("%s with %s: got %v", name, codec, err)
			}
		}
	}
}

func TestErrorOfAClusterWithoutTransactionsSaysThatTheyAreNeeded(t *testing.T) {
	cluster, clients := newEventHubs(t, nil)
	cluster.ControlKey(kmsg.InitProducerID.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		return resp, nil, true
	})

	err := clients.WriteTransaction(t.Context(), "id", []*kgo.Record{{Topic: "t"}})

	if err == nil || !strings.Contains(err.Error(), "need a cluster with transactions") {
		t.Errorf("got %v", err)
	}
}
