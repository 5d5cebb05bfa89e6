package amqp_test

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMain(m *testing.M) { testenv.Main(m) }

const patience = 30 * time.Second

type (
	args       = amqp091.Table
	message    = amqp091.Publishing
	deliveries = <-chan amqp091.Delivery
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect(t testing.TB, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %.500v, want %.500v", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func receive[T any](t testing.TB, from <-chan T) (item T) {
	t.Helper()
	select {
	case item = <-from:
	case <-time.After(patience):
		t.Fatal("nothing has arrived")
	}
	return item
}

// startBroker starts a broker in this process. Each setting is key=value.
func startBroker(t testing.TB, dir string, settings ...string) *broker.Broker {
	cfg := broker.Config{DataDir: dir, AMQPListen: "127.0.0.1:0", IsSmall: true, Settings: map[string]string{}}
	cfg.Listeners, _ = broker.ParseListeners("127.0.0.1:0")
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		cfg.Settings[key] = value
	}
	b, err := broker.Open(cfg, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError})), nil)
	must(t, err)
	t.Cleanup(func() { must(t, b.Close(context.Background())) })
	must(t, b.Start(t.Context()))
	return b
}

func urlOf(address string) string {
	return fmt.Sprintf("amqp://%s:%s@%s/%%2F", testenv.QueueUser, testenv.QueuePassword, address)
}

// client is a connection with a channel in confirm mode. Its own methods end the test at an error.
type client struct {
	*amqp091.Channel
	t      testing.TB
	url    string
	conn   *amqp091.Connection
	closed chan *amqp091.Error
}

func connect(t testing.TB, address string) *client {
	t.Helper()
	conn, err := amqp091.Dial(address)
	must(t, err)
	t.Cleanup(func() { conn.CloseDeadline(time.Now().Add(time.Second)) })
	ch, err := conn.Channel()
	must(t, err)
	must(t, ch.Confirm(false))
	return &client{ch, t, address, conn, ch.NotifyClose(make(chan *amqp091.Error, 1))}
}

func (c *client) another() *client { return connect(c.t, c.url) }

// declare declares a durable queue, and returns its name.
func (c *client) declare(name string, arguments args) string {
	c.t.Helper()
	q, err := c.QueueDeclare(name, true, false, false, false, arguments)
	must(c.t, err)
	return q.Name
}

// bound returns a new queue with a binding.
func (c *client) bound(exchange, key string, arguments args) string {
	c.t.Helper()
	q := c.declare("", nil)
	must(c.t, c.QueueBind(q, key, exchange, false, arguments))
	return q
}

// publish reports whether a message was confirmed.
func (c *client) publish(exchange, key string, m message) bool {
	confirm, err := c.PublishWithDeferredConfirm(exchange, key, true, false, m)
	return err == nil && confirm.Wait()
}

// send publishes each word as a message.
func (c *client) send(exchange, key, words string) {
	c.t.Helper()
	for word := range strings.FieldsSeq(words) {
		expect(c.t, c.publish(exchange, key, message{Body: []byte(word), DeliveryMode: amqp091.Persistent}), true)
	}
}

func (c *client) consume(q string, arguments args) deliveries {
	c.t.Helper()
	from, err := c.Consume(q, "", false, false, false, false, arguments)
	must(c.t, err)
	return from
}

// wordOf returns the body of a message, with a * if it is redelivered.
func wordOf(d amqp091.Delivery) string {
	return string(d.Body) + map[bool]string{true: "*"}[d.Redelivered]
}

// expectNext checks the next deliveries, and returns the last one.
func (c *client) expectNext(from deliveries, words string) (last amqp091.Delivery) {
	c.t.Helper()
	for word := range strings.FieldsSeq(words) {
		last = receive(c.t, from)
		expect(c.t, wordOf(last), word)
	}
	return last
}

// expectAll empties a queue, and checks what it had.
func (c *client) expectAll(q, want string) {
	c.t.Helper()
	var words []string
	for {
		d, exists, err := c.Get(q, true)
		if must(c.t, err); !exists {
			break
		}
		words = append(words, wordOf(d))
	}
	expect(c.t, strings.Join(words, " "), want)
}

func (c *client) inspect(q string) (amqp091.Queue, error) {
	return c.QueueDeclarePassive(q, false, false, false, false, nil)
}

func (c *client) awaitReady(q string, count int) {
	c.t.Helper()
	testenv.Eventually(c.t, patience, fmt.Sprint(count, " messages are ready"), func() bool {
		state, err := c.inspect(q)
		must(c.t, err)
		return state.Messages == count
	})
}

// expectRefusal checks with which code an action closes the channel of a new connection.
func (c *client) expectRefusal(code int, act func(*client)) {
	c.t.Helper()
	other := c.another()
	act(other)
	if err := receive(c.t, other.closed); err == nil || err.Code != code {
		c.t.Errorf("got %v, want the code %d", err, code)
	}
}
