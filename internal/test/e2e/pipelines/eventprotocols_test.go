package pipelines

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/eclipse/paho.golang/paho"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// startEventServerWith is like startEventServer for a server with some environment variables.
func startEventServerWith(db *database, variables ...string) *server {
	s := &server{
		Penstock: testenv.NewPenstock(db.t, []string{db.either(mySQL, postgres), "events", "http"}),
		t:        db.t,
		file:     api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: db.url}, Targets: map[string]api.PipelineTarget{}},
	}
	s.Env = append(s.Env, variables...)
	s.Start(db.t)
	return s
}

// receiver returns the bodies of the messages that have arrived since its last call.
type receiver func() [][]byte

func subscribeWithMQTT(t *testing.T, address, filter string) receiver {
	socket, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { socket.Close() })

	arrived, client := make(chan []byte, 100), paho.NewClient(paho.ClientConfig{Conn: socket})
	client.AddOnPublishReceived(func(p paho.PublishReceived) (bool, error) {
		arrived <- p.Packet.Payload
		return true, nil
	})
	_, err = client.Connect(t.Context(), &paho.Connect{ClientID: "reader", CleanStart: true})
	must(t, err)
	_, err = client.Subscribe(t.Context(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: filter, QoS: 1}}})
	must(t, err)

	return func() (bodies [][]byte) {
		for len(arrived) > 0 {
			bodies = append(bodies, <-arrived)
		}
		return bodies
	}
}

func subscribeWithRocketMQ(t *testing.T, address string, group, topic *v2.Resource) receiver {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	client, ctx := v2.NewMessagingServiceClient(conn), metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "reader")

	return func() (bodies [][]byte) {
		stream, err := client.ReceiveMessage(ctx, &v2.ReceiveMessageRequest{
			Group:              group,
			MessageQueue:       &v2.MessageQueue{Topic: topic},
			BatchSize:          16,
			InvisibleDuration:  durationpb.New(time.Hour),
			LongPollingTimeout: durationpb.New(5 * time.Second),
		})
		must(t, err)

		for response, err := stream.Recv(); !errors.Is(err, io.EOF); response, err = stream.Recv() {
			must(t, err)
			if m := response.GetMessage(); m != nil {
				entries := []*v2.AckMessageEntry{{ReceiptHandle: m.GetSystemProperties().GetReceiptHandle()}}
				_, err := client.AckMessage(ctx, &v2.AckMessageRequest{Group: group, Topic: topic, Entries: entries})
				must(t, err)
				bodies = append(bodies, m.GetBody())
			}
		}
		return bodies
	}
}

func TestClientsOfRocketMQAndMQTTReadEvents(t *testing.T) {
	tier.In(t, tier.Clients)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id TEXT PRIMARY KEY, state TEXT); INSERT INTO t VALUES ('a+b/#', 'new')")
	mqtt, rocketMQ := fmt.Sprint("127.0.0.1:", testenv.FreePort()), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	s := startEventServerWith(db, "PENSTOCK_BROKER_ROCKETMQ_LISTEN="+rocketMQ, "PENSTOCK_BROKER_MQTT_LISTEN="+mqtt,
		"PENSTOCK_BROKER_MQTT_TOPIC_MAP=shop/t=>shop_t")
	s.command("group", "alter", "reader", "--yes", "--config", "share.auto.offset.reset=earliest",
		"--config", "penstock.share.ordered=true", "--bootstrap-servers", s.Broker)
	receivers := map[string]receiver{
		"MQTT":     subscribeWithMQTT(t, mqtt, "shop/#"),
		"RocketMQ": subscribeWithRocketMQ(t, rocketMQ, &v2.Resource{Name: "reader"}, &v2.Resource{Name: "shop_t"}),
	}

	s.file.Targets["bus"] = api.PipelineTarget{URL: "kafka://", Topic: "shop_{table}"}
	s.apply()
	s.awaitBarrier()
	db.exec("UPDATE t SET state = 'paid'", "DELETE FROM t", "INSERT INTO t VALUES ('a+b/#', 'last')")
	s.awaitBarrier()

	for protocol, receive := range receivers {
		var got []string
		testenv.Eventually(t, patience, "the client of "+protocol+" has the last event", func() bool {
			for _, body := range receive() {
				got = append(got, summarizeBody(t, body))
			}
			return strings.HasSuffix(strings.Join(got, " "), "last")
		})
		if want := "ra+b/#:>new ua+b/#:>paid da+b/#:> tombstone ca+b/#:>last"; strings.Join(got, " ") != want {
			t.Errorf("the client of %s has got %s, want %s", protocol, got, want)
		}
	}
}

func summarizeBody(t *testing.T, body []byte) string {
	if len(body) == 0 {
		return "tombstone"
	}
	var event struct{ Payload changeEvent }
	must(t, decodeExactly(body, &event))
	return summarize([]changeEvent{event.Payload})
}
