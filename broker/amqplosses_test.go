package broker

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	amqp091 "github.com/rabbitmq/amqp091-go"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// amqpClient is a channel with publisher confirms.
type amqpClient struct {
	*amqp091.Channel
	t *testing.T
}

func dialAMQP(t *testing.T, b *Broker) amqpClient {
	c := amqpClient{t: t}
	conn, err := amqp091.Dial("amqp://" + b.AMQPAddr())
	c.must(err)
	t.Cleanup(func() { conn.Close() })
	c.Channel, err = conn.Channel()
	c.must(err)
	c.must(c.Confirm(false))
	return c
}

func (c amqpClient) must(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

func (c amqpClient) declare(queue string, arguments amqp091.Table) {
	_, err := c.QueueDeclare(queue, true, false, false, false, arguments)
	c.must(err)
}

func (c amqpClient) publish(queue string, m amqp091.Publishing) (isConfirmed bool) {
	confirm, err := c.PublishWithDeferredConfirm("", queue, false, false, m)
	c.must(err)
	return confirm.Wait()
}

func TestAMQPCountsTheDeadLettersThatItDrops(t *testing.T) {
	metrics := prometheus.NewRegistry()
	c := dialAMQP(t, startBrokerWithMetrics(t, Config{DataDir: t.TempDir(), AMQPListen: "127.0.0.1:0"}, metrics))
	c.declare("full", amqp091.Table{"x-max-length": 1, "x-overflow": "reject-publish"})
	for from, to := range map[string]string{"a": "full", "b": "missing", "ping": "pong", "pong": "ping"} {
		c.declare(from, amqp091.Table{
			"x-message-ttl":             1,
			"x-dead-letter-exchange":    "",
			"x-dead-letter-routing-key": to,
			"x-dead-letter-strategy":    "at-most-once",
		})
	}

	for _, queue := range []string{"full", "a", "b", "ping"} {
		c.publish(queue, amqp091.Publishing{})
	}

	waitFor(t, "three drops are counted", func() bool {
		families, _ := metrics.Gather()
		for _, family := range families {
			for _, m := range family.Metric {
				if family.GetName() == "penstock_amqp_messages_total" && m.Label[0].GetValue() == "dropped" {
					return m.Counter.GetValue() == 3
				}
			}
		}
		return false
	})
}

func TestAMQPRefusesToPromiseDeadLettersAtLeastOnce(t *testing.T) {
	c := dialAMQP(t, startBrokerWith(t, Config{DataDir: t.TempDir(), AMQPListen: "127.0.0.1:0"}))

	_, err := c.QueueDeclare("work", true, false, false, false,
		amqp091.Table{"x-dead-letter-exchange": "", "x-dead-letter-strategy": "at-least-once"})

	if refusal, isRefusal := errors.AsType[*amqp091.Error](err); !isRefusal || refusal.Code != amqp091.NotImplemented {
		t.Errorf("got %v, want the error 540", err)
	}
}

func TestAMQPKeepsWhatItHasConfirmedOnAFullDisk(t *testing.T) {
	tier.In(t, tier.Full)
	onSmallDisk(t, 240<<20, func(dir string) {
		c := dialAMQP(t, startBrokerWith(t, Config{DataDir: filepath.Join(dir, "data"), AMQPListen: "127.0.0.1:0"}))
		c.declare("work", nil)
		confirmed := 0
		publish := func() bool {
			isConfirmed := c.publish("work", amqp091.Publishing{MessageId: strconv.Itoa(confirmed), Body: make([]byte, 500_000)})
			if isConfirmed {
				confirmed++
			}
			return isConfirmed
		}

		publish()
		fillDisk(t, filepath.Join(dir, "others"))
		for publish() {
			continue
		}
		c.must(os.Remove(filepath.Join(dir, "others")))
		testenv.Eventually(t, 2*time.Minute, "the same channel gets confirms again", publish)

		for i := range confirmed + 1 {
			m, exists, err := c.Get("work", true)
			if c.must(err); exists != (i < confirmed) || exists && m.MessageId != strconv.Itoa(i) {
				t.Fatalf("message %d of %d is %q", i, confirmed, m.MessageId)
			}
		}
	})
}
