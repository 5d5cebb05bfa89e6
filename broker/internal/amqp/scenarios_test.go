package amqp_test

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// scenarios must pass both on the bundled broker and on RabbitMQ.
var scenarios = map[string]func(testing.TB, *client){
	"routing":          routesByKeys,
	"headers":          routesByHeaders,
	"exchange chains":  routesThroughExchanges,
	"properties":       keepsProperties,
	"prefetch":         limitsAndRedelivers,
	"consumers":        takesTurns,
	"purge and delete": purgesAndDeletes,
	"temporary queues": deletesTemporaryQueues,
	"expiry":           expiresMessages,
	"retry loop":       retriesThroughDeadLetters,
	"delayed retries":  delaysARepublishedMessageAgain,
	"length limit":     limitsLength,
	"direct reply-to":  repliesDirectly,
	"errors":           refusesMistakes,
	"backlog":          keepsOrderOfABacklog,
}

func runScenarios(t *testing.T, address string) {
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) { scenario(t, connect(t, urlOf(address))) })
	}
}

func TestScenarios(t *testing.T) { runScenarios(t, startBroker(t, t.TempDir()).AMQPAddr()) }

func routesByKeys(t testing.TB, c *client) {
	direct, fanout, wild := c.bound("amq.direct", "a", nil), c.bound("amq.fanout", "x", nil), c.bound("amq.topic", "a.*", nil)
	must(t, c.QueueBind(wild, "#.b", "amq.topic", false, nil))
	for _, key := range []string{"a", "b", "a.b", "a.c", "a.b.c"} {
		for _, exchange := range []string{"amq.direct", "amq.fanout", "amq.topic"} {
			c.send(exchange, key, key)
		}
	}
	c.publish("", "nowhere", message{Body: []byte("copy"), Headers: args{"BCC": []any{direct}}})
	c.expectAll(direct, "a copy")
	c.expectAll(fanout, "a b a.b a.c a.b.c")
	c.expectAll(wild, "b a.b a.c")

	returns := c.NotifyReturn(make(chan amqp091.Return, 1))
	must(t, c.QueueUnbind(direct, "a", "amq.direct", nil))
	c.send("amq.direct", "a", "lost")
	r := receive(t, returns)
	expect(t, fmt.Sprintf("%d %s %s", r.ReplyCode, r.ReplyText, r.Body), "312 NO_ROUTE lost")
}

func routesByHeaders(_ testing.TB, c *client) {
	all := c.bound("amq.headers", "", args{"a": int16(1), "b": "x"})
	either := c.bound("amq.headers", "", args{"a": int16(1), "b": "x", "x-match": "any"})
	for i, headers := range []args{{"a": int64(1), "b": "x"}, {"b": "x"}, {"a": "1"}, nil} {
		c.publish("amq.headers", "", message{Body: fmt.Append(nil, i), Headers: headers})
	}
	c.expectAll(all, "0")
	c.expectAll(either, "0 1")
}

func routesThroughExchanges(t testing.TB, c *client) {
	must(t, c.ExchangeDeclare("front", "direct", true, false, false, false, args{"alternate-exchange": "rest"}))
	must(t, c.ExchangeDeclare("rest", "fanout", true, true, false, false, nil))
	must(t, c.ExchangeDeclare("back", "fanout", true, false, true, false, nil))
	must(t, c.ExchangeBind("back", "k", "front", false, nil))
	must(t, c.ExchangeBind("front", "k", "back", false, nil))
	back, rest := c.bound("back", "", nil), c.bound("rest", "", nil)

	c.send("front", "k", "a")
	must(t, c.ExchangeUnbind("back", "k", "front", false, nil))
	c.send("front", "k", "b")

	c.expectAll(back, "a")
	c.expectAll(rest, "b")
	c.expectRefusal(403, func(c *client) { c.publish("back", "", message{}) })
	c.expectRefusal(406, func(c *client) { c.ExchangeDelete("back", true, false) })
	must(t, c.QueueUnbind(rest, "", "rest", nil))
	c.expectRefusal(404, func(c *client) { c.publish("rest", "", message{}) })
}

func keepsProperties(t testing.TB, c *client) {
	q, at := c.declare("any name: é/_*", nil), time.Unix(1_700_000_000, 0)
	sent := message{
		Headers: args{
			"list":            []any{true, int8(-1), int16(2), int32(3), int64(4), float32(5), 6.5, nil, at},
			"table":           args{"bytes": []byte{0, 255}, "decimal": amqp091.Decimal{Scale: 2, Value: 7}},
			"amqp.properties": "only a header",
		},
		ContentType: "a", ContentEncoding: "b", DeliveryMode: 2, Priority: 7, CorrelationId: "c", ReplyTo: "d",
		Expiration: "600000", MessageId: "e", Timestamp: at, Type: "f", UserId: testenv.QueueUser, AppId: "g",
		Body: bytes.Repeat([]byte("0123456"), 100_000),
	}

	expect(t, c.publish("", q, sent) && c.publish("", q, message{}), true)

	from := c.consume(q, nil)
	got := reflect.ValueOf(receive(t, from))
	for field, want := range reflect.ValueOf(sent).Fields() {
		expect(t, got.FieldByName(field.Name).Interface(), want.Interface())
	}
	expect(t, len(receive(t, from).Body), 0)
}

func limitsAndRedelivers(t testing.TB, c *client) {
	q, worker := c.declare("", nil), c.another()
	c.send("", q, "a b c d e f")
	must(t, worker.Qos(2, 0, false))
	from := worker.consume(q, nil)

	last := c.expectNext(from, "a b")
	c.awaitReady(q, 4)
	for range 30 {
		must(t, last.Nack(false, true))
		last = c.expectNext(from, "b*")
	}
	must(t, last.Ack(true))
	must(t, c.expectNext(from, "c d").Reject(false))
	c.expectNext(from, "e")
	must(t, worker.Recover(true)) //nolint:staticcheck // older applications still call it
	c.expectNext(from, "c* e*")
	must(t, worker.Close())

	c.awaitReady(q, 3)
	c.expectAll(q, "c* e* f")
}

func takesTurns(t testing.TB, c *client) {
	shared, single, other := c.declare("", nil), c.declare("", args{"x-single-active-consumer": true}), c.another()
	first, second := other.consume(shared, nil), c.consume(shared, nil)
	active, standby := other.consume(single, nil), c.consume(single, nil)

	c.send("", shared, "a b c d")
	c.send("", single, "a b")

	c.expectNext(first, "a c")
	c.expectNext(second, "b d")
	c.expectNext(active, "a b")
	must(t, other.conn.Close())
	c.expectNext(standby, "a* b*")
}

func purgesAndDeletes(t testing.TB, c *client) {
	q := c.declare("short-lived", nil)
	c.send("", q, "a b c")
	held, _, _ := c.Get(q, false)
	expect(t, held.MessageCount, uint32(2))

	purged, _ := c.QueuePurge(q, false)
	expect(t, purged, 2)
	must(t, held.Reject(true))
	held = c.expectNext(c.consume(q, nil), "a*")

	cancels := c.NotifyCancel(make(chan string, 1))
	_, err := c.another().QueueDelete(q, false, false, false)
	must(t, err)
	expect(t, receive(t, cancels), held.ConsumerTag)
	c.send("", c.declare(q, nil), "new")
	must(t, held.Ack(false))
	c.expectAll(q, "new")
}

func deletesTemporaryQueues(t testing.TB, c *client) {
	owner := c.another()
	exclusive, _ := owner.QueueDeclare("", false, false, true, false, nil)
	automatic, _ := owner.QueueDeclare("", true, true, false, false, nil)
	owner.consume(automatic.Name, nil)
	c.expectRefusal(405, func(c *client) { c.Get(exclusive.Name, true) })

	must(t, owner.conn.Close())

	for _, q := range []string{exclusive.Name, automatic.Name, c.declare("", args{"x-expires": 1})} {
		testenv.Eventually(t, patience, "the queue is deleted", func() bool {
			_, err := c.another().inspect(q)
			return strings.Contains(fmt.Sprint(err), "NOT_FOUND")
		})
	}
}

// deadLettersTo adds a queue for dead letters to the arguments of a queue.
func deadLettersTo(q string, arguments args) args {
	arguments["x-dead-letter-exchange"], arguments["x-dead-letter-routing-key"] = "", q
	return arguments
}

func expiresMessages(t testing.TB, c *client) {
	dead := c.declare("", nil)
	q, instant := c.declare("", deadLettersTo(dead, args{})), c.declare("", deadLettersTo(dead, args{"x-message-ttl": 0}))
	letters := c.consume(dead, nil)

	c.publish("", q, message{Body: []byte("a"), Expiration: "20"})
	letter := c.expectNext(letters, "a")
	death := letter.Headers["x-death"].([]any)[0].(args)
	expect(t, []any{letter.Expiration, death["reason"], death["original-expiration"], death["routing-keys"]},
		[]any{"", "expired", "20", []any{q}})

	c.send("", instant, "b")
	c.expectNext(letters, "b")
	from := c.consume(instant, nil)
	c.send("", instant, "c")
	c.expectNext(from, "c")

	circle := c.declare("circle", deadLettersTo("circle", args{"x-message-ttl": 1}))
	c.send("", circle, "d")
	c.awaitReady(circle, 0)
}

func retriesThroughDeadLetters(t testing.TB, c *client) {
	c.declare("pause", deadLettersTo("work", args{"x-message-ttl": 10}))
	from := c.consume(c.declare("work", deadLettersTo("pause", args{})), nil)

	c.send("", "work", "a")
	for range 3 {
		must(t, c.expectNext(from, "a").Reject(false))
	}

	headers := c.expectNext(from, "a").Headers
	got := []any{headers["x-first-death-reason"], headers["x-last-death-queue"]}
	for _, death := range headers["x-death"].([]any) {
		got = append(got, death.(args)["queue"], death.(args)["count"])
	}
	expect(t, fmt.Sprint(got), "[rejected pause pause 3 work 3]")
}

// Celery delays a task through a chain of queues, and retries it with the headers that it has got.
func delaysARepublishedMessageAgain(t testing.TB, c *client) {
	work := c.declare("", nil)
	second := c.declare("", deadLettersTo(work, args{"x-message-ttl": 1}))
	first := c.declare("", deadLettersTo(second, args{"x-message-ttl": 1}))
	from := c.consume(work, nil)

	var headers args
	for range 3 {
		c.publish("", first, message{Body: []byte("task"), Headers: headers})
		headers = c.expectNext(from, "task").Headers
	}
}

func limitsLength(t testing.TB, c *client) {
	dead := c.declare("", args{"x-max-length": 1, "x-overflow": "reject-publish"})
	q := c.declare("", deadLettersTo(dead, args{"x-max-length": 2}))

	c.send("", q, "a b c")

	c.expectAll(q, "b c")
	c.awaitReady(dead, 1)
	expect(t, c.publish("", dead, message{}), false)
	c.expectAll(dead, "a")
}

func repliesDirectly(t testing.TB, c *client) {
	q, server := c.declare("", nil), c.another()
	replies, err := c.Consume("amq.rabbitmq.reply-to", "", true, false, false, false, nil)
	must(t, err)

	c.publish("", q, message{Body: []byte("ping"), ReplyTo: "amq.rabbitmq.reply-to"})
	server.send("", c.expectNext(server.consume(q, nil), "ping").ReplyTo, "pong")

	c.expectNext(replies, "pong")
}

func refusesMistakes(_ testing.TB, c *client) {
	q := c.declare("busy", nil)
	c.consume(q, nil)
	c.expectRefusal(403, func(c *client) { c.Consume(q, "", false, true, false, false, nil) })
	c.expectRefusal(403, func(c *client) { c.QueueBind(q, "k", "", false, nil) })
	c.expectRefusal(403, func(c *client) { c.QueueDeclare("amq.mine", true, false, false, false, nil) })
	c.expectRefusal(403, func(c *client) { c.ExchangeDelete("amq.topic", false, false) })
	c.expectRefusal(404, func(c *client) { c.QueueBind(q, "k", "missing", false, nil) })
	c.expectRefusal(404, func(c *client) { c.Get("missing", true) })
	c.expectRefusal(406, func(c *client) { c.QueueDeclare(q, true, false, false, false, args{"x-message-ttl": 1}) })
	c.expectRefusal(406, func(c *client) { c.QueueDeclare("", true, false, false, false, args{"x-message-ttl": -1}) })
	c.expectRefusal(406, func(c *client) { c.ExchangeDeclare("amq.topic", "direct", true, false, false, false, nil) })
	c.expectRefusal(406, func(c *client) { c.ExchangeDeclare("odd", "odd", true, false, false, false, nil) })
	c.expectRefusal(406, func(c *client) { c.QueueDelete(q, true, false, false) })
	c.expectRefusal(406, func(c *client) { c.Ack(7, false) })
	c.expectRefusal(406, func(c *client) { c.publish("", q, message{UserId: "somebody"}) })
	c.expectRefusal(406, func(c *client) { c.publish("", q, message{Expiration: "soon"}) })
	c.expectRefusal(540, func(c *client) { c.Flow(false) })
}

func keepsOrderOfABacklog(t testing.TB, c *client) {
	const count = 12_000 // more than the locks of other share groups
	q := c.declare("", nil)
	for i := range count {
		must(t, c.Publish("", q, false, false, message{Body: fmt.Append(nil, i)}))
	}

	from := c.consume(q, nil)
	for i := range count {
		c.expectNext(from, fmt.Sprint(i))
	}
}
