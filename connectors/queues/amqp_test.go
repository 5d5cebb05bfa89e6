package queues

import (
	"context"
	"strings"
	"testing"
	"time"

	goamqp "github.com/Azure/go-amqp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAMQP(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := startAMQP(t)
	b.testConnectors(t)
	t.Run("Example", b.testExample)

	t.Run("JavaClassSendsEnvelopes", func(t *testing.T) {
		session := amqpPeer{b.QueueServer}.connect(t)
		sender := newAMQPSender(t, session, "jms")
		for _, body := range []any{"hello", map[string]any{"n": int32(7)}} {
			properties := &goamqp.MessageProperties{MessageID: "ID:1", ReplyTo: new("back")}
			m := &goamqp.Message{Value: body, Properties: properties, ApplicationProperties: map[string]any{"urgent": true}}
			must(t, sender.Send(t.Context(), m, nil))
		}
		c := with(b.source("jms"), "connector.class", "io.confluent.connect.activemq.ActiveMQSourceConnector",
			"activemq.url", "tcp://"+b.Addr(), "activemq.password", testenv.QueuePassword, "amqp.password", "")
		delete(c, "amqp.url")

		got := b.openSource(t, c).records(2)

		for _, want := range []string{
			"messageType=text", "text=hello", "{urgent=Struct{propertyType=boolean,boolean=true}}", "name=back", "name=jms",
			"messageType=map", "map={n=Struct{propertyType=integer,integer=7}}",
		} {
			if got[0].key != "Struct{messageID=ID:1}" || !strings.Contains(got[0].value+got[1].value, want) {
				t.Errorf("%+v lacks %s", got, want)
			}
		}
	})

	t.Run("DurableSubscriptionOutlastsItsTask", func(t *testing.T) {
		c := with(b.source("news"), "jms.destination.type", "topic", "jms.subscription.durable", "true",
			"jms.message.selector", "kind = 'a'")
		sink := b.openSink(t, with(b.sink("news"), "jms.destination.type", "topic", "jms.forward.kafka.headers", "true"))
		source := b.openSource(t, c)
		testenv.Eventually(t, patience, "the source has subscribed", func() bool {
			sink.write(record{value: "early", headers: map[string]string{"kind": "a"}})
			return source.hasBatch()
		})
		source.stop()

		sink.write(record{value: "unwanted", headers: map[string]string{"kind": "b"}},
			record{value: "late", headers: map[string]string{"kind": "a"}})

		b.openSource(t, c).read(func(row *connectapi.RawRow) bool {
			value := string(row.Value.Encoded())
			if value == "unwanted" {
				t.Error("the selector has no effect")
			}
			return value != "late"
		})
	})

	t.Run("Validation", func(t *testing.T) {
		b.expectFinding(t, "source", with(b.source("a"), "jms.message.selector", "kind ="), "jms.destination.name",
			"selector")
		b.expectFinding(t, "source", with(b.source("b"), "jms.destination.type", "topic"), "jms.subscription.durable",
			"are lost")
	})
}

// hasBatch acknowledges a batch if one comes soon.
func (s *sourceTask) hasBatch() bool {
	ctx, cancel := context.WithTimeout(s.t.Context(), 200*time.Millisecond)
	defer cancel()
	batch, err := s.Recv(ctx)
	return err == nil && s.Ack(batch.ID) == nil
}

func TestAMQPLosesNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	startAMQP(t).testFailures(t)
}

func BenchmarkAMQP(b *testing.B) { startAMQP(b).benchmark(b, 20_000) }

func startAMQP(t testing.TB) *broker {
	server := testenv.StartArtemis(t)
	login := config{
		"amqp.url":      "amqp://" + server.Addr(),
		"amqp.username": testenv.QueueUser,
		"amqp.password": testenv.QueuePassword,
	}
	return &broker{
		QueueServer: server,
		peer:        amqpPeer{server},
		protocol:    "amqp",
		plugin:      "queues",
		source: func(name string) config {
			return with(login, "name", "from-"+name, "jms.destination.name", name, "kafka.topic", name)
		},
		sink:           func(name string) config { return with(login, "name", "to-"+name, "jms.destination.name", name) },
		impatience:     []string{"amqp.timeout.ms", "4000"},
		exampleAddress: []string{"127.0.0.1:5672", server.Addr(), "change-me", testenv.QueuePassword},
		wrongKey:       "amqp.password",
		wrongValue:     "wrong",
		forwarding:     []string{"jms.forward.kafka.headers", "true", "jms.forward.kafka.key", "true"},
		keyHeader:      "amqp.correlation.id",
	}
}

const amqpWindow = 2000

type amqpPeer struct{ server *testenv.QueueServer }

func (p amqpPeer) connect(t testing.TB) *goamqp.Session {
	login := goamqp.SASLTypePlain(testenv.QueueUser, testenv.QueuePassword)
	conn, err := goamqp.Dial(t.Context(), "amqp://"+p.server.Addr(), &goamqp.ConnOptions{SASLType: login})
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	session, err := conn.NewSession(t.Context(), nil)
	must(t, err)
	return session
}

func newAMQPSender(t testing.TB, session *goamqp.Session, name string) *goamqp.Sender {
	sender, err := session.NewSender(t.Context(), name, &goamqp.SenderOptions{TargetCapabilities: []string{"queue"}})
	must(t, err)
	return sender
}

// create relies on Artemis, which creates what a link names.
func (p amqpPeer) create(t testing.TB, name string) { newAMQPSender(t, p.connect(t), name) }

func (p amqpPeer) publish(t testing.TB, name string, n int, body func(int) []byte) {
	ctx, sender := patientContext(t), newAMQPSender(t, p.connect(t), name)
	receipts := make([]goamqp.SendReceipt, n)
	for i := range n + amqpWindow {
		if i >= amqpWindow {
			state, err := receipts[i-amqpWindow].Wait(ctx)
			if _, isAccepted := state.(*goamqp.StateAccepted); !isAccepted {
				t.Fatalf("a message was not accepted: %+v, %v", state, err)
			}
		}
		if i < n {
			var err error
			m := &goamqp.Message{
				Header:     &goamqp.MessageHeader{Durable: true},
				Properties: &goamqp.MessageProperties{MessageID: uint64(i)},
			}
			m.Value = string(body(i))
			receipts[i], err = sender.SendWithReceipt(ctx, m, nil)
			must(t, err)
		}
	}
}

func (p amqpPeer) consume(t testing.TB, name string, take func([]byte) bool) {
	ctx, session := patientContext(t), p.connect(t)
	defer session.Close(ctx)
	receiver, err := session.NewReceiver(ctx, name,
		&goamqp.ReceiverOptions{Credit: amqpWindow, SourceCapabilities: []string{"queue"}})
	must(t, err)

	for wantsMore := true; wantsMore; {
		m, err := receiver.Receive(ctx, nil)
		must(t, err)
		text, _ := m.Value.(string)
		wantsMore = take(append([]byte(text), m.GetData()...))
		must(t, receiver.AcceptMessage(ctx, m))
	}
}
