package broker

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/rabbitmq/amqp091-go"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The messages expire at once, so the power also fails while they move to the queue for dead letters.
func TestPowerCutsLoseNoConfirmedAMQPMessage(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	m := &unreliableMachine{
		t:          t,
		rand:       rand.New(rand.NewPCG(testenv.Seed(t), 1)),
		disk:       disk.NewMem(),
		indexFS:    vfs.NewCrashableMem(),
		amqpListen: "127.0.0.1:0",
	}
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	start := func() *amqp091.Channel {
		m.start()
		conn, err := amqp091.Dial("amqp://" + m.broker.AMQPAddr())
		check(conn, err)
		ch, err := conn.Channel()
		check(ch, err)
		check(nil, ch.Confirm(false))
		return ch
	}
	ch := start()
	defer func() { stopBroker(t, m.broker) }()
	expiring := amqp091.Table{"x-message-ttl": 0, "x-dead-letter-exchange": "amq.fanout"}
	check(ch.QueueDeclare("work", true, false, false, false, expiring))
	check(ch.QueueDeclare("dead", true, false, false, false, nil))
	check(nil, ch.QueueBind("dead", "", "amq.fanout", false, nil))

	missing := map[string]bool{}
	for round := range tier.Kills(5, 100) {
		var confirms []*amqp091.DeferredConfirmation
		for i := range 100 {
			confirm, err := ch.PublishWithDeferredConfirm("", "work", false, false, amqp091.Publishing{Body: fmt.Append(nil, round, i)})
			check(confirm, err)
			confirms = append(confirms, confirm)
		}
		for i, confirm := range confirms[:1+m.rand.IntN(len(confirms))] {
			if !confirm.Wait() {
				t.Fatal("a message was not confirmed")
			}
			missing[fmt.Sprint(round, i)] = true
		}
		m.cutPower()
		ch = start()
	}

	deliveries, err := ch.Consume("dead", "", true, false, false, false, nil)
	check(deliveries, err)
	for timeout := time.After(time.Minute); len(missing) > 0; {
		select {
		case d := <-deliveries:
			delete(missing, string(d.Body))
		case <-timeout:
			t.Fatalf("%d confirmed messages are lost", len(missing))
		}
	}
}
