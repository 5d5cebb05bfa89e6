package rocketmq

import (
	"crypto/rand"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/paho"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// inbox collects the bodies that the consumer of one protocol gets. It is safe for concurrent use.
type inbox struct {
	mu     sync.Mutex
	bodies []string
}

func (in *inbox) add(body []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.bodies = append(in.bodies, string(body))
}

func (in *inbox) String() string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return strings.Join(slices.Sorted(slices.Values(in.bodies)), " ")
}

func TestClassicClientsShareTopicsWithAllProtocols(t *testing.T) {
	tier.In(t, tier.Clients)
	if !testenv.InLoopbackNamespace(t, "rocketmq-classic") {
		return
	}
	b := startClassicBroker(t)
	var ofGRPC, ofKafka, ofMQTT inbox
	device := connectDevice(t, b.mqtt, &ofMQTT)
	grpcConsumer := newLoadClient(t, t.Context(), b.endpoint(), "outbound", "grpc")
	must(t, grpcConsumer.subscribe())
	kafkaClient, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.ConsumeTopics("outbound"))
	must(t, err)
	defer kafkaClient.Close()

	grpcProducer := newLoadClient(t, t.Context(), b.endpoint(), "inbound", "")
	m := grpcProducer.newMessage([]byte("grpc"))
	m.SystemProperties.Tag = new("a")
	_, err = grpcProducer.send(m)
	must(t, err)
	b.run(t, "kafka", "topic produce inbound --header TAGS=b")
	_, err = device.Publish(t.Context(), &paho.Publish{Topic: "in/1", QoS: 1, Payload: []byte("mqtt")})
	must(t, err)
	relay := startProgram(t, "the relay", javaCommand(t, java5, "classic", b.nameServer, "Relay"))

	const want = "grpc:a kafka:b mqtt:null"
	relay.await(t, "has reached the consumer of gRPC", func() bool {
		messages, _ := grpcConsumer.receive(time.Second, rand.Text()) // an error only repeats the receive
		for _, m := range messages {
			if m.SystemProperties.GetTag() == "relayed" && grpcConsumer.ack(m) == nil {
				ofGRPC.add(m.Body)
			}
		}
		return ofGRPC.String() == want
	})
	relay.await(t, "has reached the consumer of Kafka", func() bool {
		kafkaClient.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { ofKafka.add(r.Value) })
		return ofKafka.String() == want
	})
	relay.await(t, "has reached the device", func() bool { return ofMQTT.String() == want })
	relay.await(t, "is shown as a group without lag", func() bool {
		shown := string(b.run(t, "", "group describe relay"))
		return strings.Contains(shown, "State: Stable, members: 1, lag: 0") && strings.Contains(shown, "@client-")
	})
}

// connectDevice returns an MQTT client that has subscribed to out/#.
func connectDevice(t *testing.T, address string, received *inbox) *paho.Client {
	conn, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { conn.Close() })

	device := paho.NewClient(paho.ClientConfig{Conn: conn})
	device.AddOnPublishReceived(func(r paho.PublishReceived) (bool, error) {
		received.add(r.Packet.Payload)
		return true, nil
	})
	_, err = device.Connect(t.Context(), &paho.Connect{ClientID: "device", CleanStart: true, KeepAlive: 600})
	must(t, err)
	_, err = device.Subscribe(t.Context(),
		&paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: "out/#", QoS: 1}}})
	must(t, err)
	return device
}
