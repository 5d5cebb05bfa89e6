package queues

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestRabbitMQ(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := startRabbitMQ(t)
	b.testConnectors(t)
	t.Run("SinkWaitsForItsOnlyQueue", func(t *testing.T) {
		sink := b.openSink(t, b.sink("late"))
		sink.send(record{value: "a"})
		awaitCondition(t, sink, queue.CodeUnreachable, "no queue is bound")

		b.create(t, "late")

		sink.awaitDurable()
		b.expectBodies(t, "late", "a")
	})

	t.Run("Example", b.testExample)
	channel := rabbitPeer{b.QueueServer}.connect(t)

	t.Run("ReturnedMessageFails", func(t *testing.T) {
		b.create(t, "routed.a%2Eb")
		sink := b.openSink(t, with(b.sink("routed.${key}"), b.forwarding...))

		sink.write(record{key: "a.b", value: "1"}, record{key: "nowhere", headers: map[string]string{"CC": "routed.a%2Eb"}},
			record{key: "a.b", value: "2"}, record{
				key:     "a.b",
				headers: map[string]string{"huge": string(make([]byte, 200_000))},
			})

		sink.expectFailures(map[int64]string{1: "NO_ROUTE", 3: "frame_max"})
		b.expectBodies(t, "routed.a%2Eb", "1", "2")
	})

	t.Run("SinkWaitsForAFullQueue", func(t *testing.T) {
		_, err := channel.QueueDeclare("full", true, false, false, false,
			amqp091.Table{"x-max-length": 1, "x-overflow": "reject-publish"})
		must(t, err)
		sink := b.openSink(t, b.sink("full"))

		sink.send(record{value: "a"}, record{value: "b"})

		awaitCondition(t, sink, queue.CodeUnreachable, "a queue is full")
		b.expectBodies(t, "full", "a", "b")
		sink.awaitDurable()
		sink.expectFailures(nil)
	})

	t.Run("SinkWaitsForAnAlarm", func(t *testing.T) {
		b.create(t, "alarm")
		sink := b.openSink(t, with(b.sink("alarm"), "rabbitmq.connection.timeout.ms", "2000"))
		b.Admin(t, "set_vm_memory_high_watermark", "0.0001")

		sink.send(record{value: "a"}, record{value: "b"})

		awaitCondition(t, sink, queue.CodeBlocked, "memory")
		b.Admin(t, "set_vm_memory_high_watermark", "0.6")
		sink.awaitDurable()
		awaitCondition(t, sink, "", "")
	})

	t.Run("SourceOutlastsADeletedQueue", func(t *testing.T) {
		for _, name := range []string{"kept", "deleted"} {
			b.create(t, name)
			b.publish(t, name, 100, numbered)
		}
		source := b.openSource(t, b.source("kept,deleted"))
		source.records(200)

		_, err := channel.QueueDelete("deleted", false, false, false)
		must(t, err)
		awaitCondition(t, source, queue.CodeUnreachable, "correct rabbitmq.queue")
		b.create(t, "deleted")
		b.publish(t, "deleted", 1, func(int) []byte { return []byte("again") })

		source.read(func(row *connectapi.RawRow) bool { return string(row.Value.Encoded()) != "again" })
	})

	t.Run("SourceWarnsOfAStream", func(t *testing.T) {
		_, err := channel.QueueDeclare("stream", true, false, false, false, amqp091.Table{"x-queue-type": "stream"})
		must(t, err)
		source := b.openSource(t, b.source("stream"))

		testenv.Eventually(t, patience, "the source has subscribed", func() bool {
			must(t, channel.Publish("", "stream", false, false, amqp091.Publishing{}))
			return source.hasBatch()
		})

		awaitCondition(t, source, "queue-is-stream", "quorum")
	})

	t.Run("Validation", func(t *testing.T) {
		b.expectFinding(t, "source", b.source("none"), "rabbitmq.queue", "NOT_FOUND")
		b.expectFinding(t, "sink", with(b.sink("a"), "rabbitmq.exchange", "none"), "rabbitmq.exchange", "NOT_FOUND")
		b.expectFinding(t, "sink", with(b.sink("a"), "rabbitmq.virtual.host", "none"), "rabbitmq.virtual.host",
			"does not exist")
	})
}

func TestRabbitMQLosesNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	startRabbitMQ(t).testFailures(t)
}

func BenchmarkRabbitMQ(b *testing.B) { startRabbitMQ(b).benchmark(b, 40_000) }

func startRabbitMQ(t testing.TB) *broker {
	server := testenv.StartRabbitMQ(t)
	login := config{
		"rabbitmq.host":     "127.0.0.1",
		"rabbitmq.port":     strconv.Itoa(server.Port),
		"rabbitmq.username": testenv.QueueUser,
		"rabbitmq.password": testenv.QueuePassword,
	}
	return &broker{
		QueueServer: server,
		peer:        rabbitPeer{server},
		protocol:    "rabbitmq",
		plugin:      "queues",
		source: func(name string) config {
			return with(login, "name", "from-"+name, "rabbitmq.queue", name, "kafka.topic", name)
		},
		sink:           func(name string) config { return with(login, "name", "to-"+name, "rabbitmq.routing.key", name) },
		impatience:     []string{"rabbitmq.requested.heartbeat.seconds", "2", "rabbitmq.connection.timeout.ms", "3000"},
		exampleAddress: []string{"5672", strconv.Itoa(server.Port), "change-me", testenv.QueuePassword},
		wrongKey:       "rabbitmq.password",
		wrongValue:     "wrong",
		forwarding:     []string{"rabbitmq.forward.kafka.headers", "true", "rabbitmq.forward.kafka.key", "true"},
		keyHeader:      "rabbitmq.correlation.id",
		oversized:      1_000_001,
	}
}

const rabbitWindow = 2000

type rabbitPeer struct{ server *testenv.QueueServer }

func (p rabbitPeer) connect(t testing.TB) *amqp091.Channel {
	client, err := amqp091.Dial(fmt.Sprintf("amqp://%s:%s@%s", testenv.QueueUser, testenv.QueuePassword, p.server.Addr()))
	must(t, err)
	t.Cleanup(func() { client.Close() })
	channel, err := client.Channel()
	must(t, err)
	return channel
}

func (p rabbitPeer) create(t testing.TB, name string) {
	_, err := p.connect(t).QueueDeclare(name, true, false, false, false, nil)
	must(t, err)
}

func (p rabbitPeer) publish(t testing.TB, name string, n int, body func(int) []byte) {
	channel := p.connect(t)
	must(t, channel.Confirm(false))
	confirms := channel.NotifyPublish(make(chan amqp091.Confirmation, rabbitWindow))

	for i := range n + rabbitWindow {
		if i >= rabbitWindow && !(<-confirms).Ack {
			t.Fatal("a message was not confirmed")
		}
		if i < n {
			m := amqp091.Publishing{MessageId: strconv.Itoa(i), DeliveryMode: amqp091.Persistent, Body: body(i)}
			must(t, channel.Publish("", name, true, false, m))
		}
	}
}

func (p rabbitPeer) consume(t testing.TB, name string, take func([]byte) bool) {
	channel := p.connect(t)
	defer channel.Close()
	must(t, channel.Qos(rabbitWindow, 0, false))
	deliveries, err := channel.Consume(name, "", false, false, false, false, nil)
	must(t, err)
	defer time.AfterFunc(patience, func() { channel.Close() }).Stop()

	for d := range deliveries {
		wantsMore := take(d.Body)
		if d.DeliveryTag%(rabbitWindow/4) == 0 || !wantsMore {
			must(t, d.Ack(true))
		}
		if !wantsMore {
			return
		}
	}
	t.Fatal("messages are missing")
}
