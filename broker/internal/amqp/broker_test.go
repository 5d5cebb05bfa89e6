package amqp_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const jobsTopic = "amqp.default.queue.jobs"

func TestOnlyDurableThingsSurviveARestart(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	c := connect(t, urlOf(b.AMQPAddr()))
	must(t, c.ExchangeDeclare("kept", "topic", true, false, false, false, nil))
	must(t, c.ExchangeDeclare("transient", "topic", false, false, false, false, nil))
	c.QueueDeclare("transient", false, false, false, false, nil)
	q := c.bound("kept", "#", nil)
	c.send("kept", "k", "a b c")
	must(t, c.expectNext(c.consume(q, nil), "a b").Ack(false))
	c.awaitReady(q, 0)

	must(t, b.Close(t.Context()))
	expect(t, receive(t, c.closed).Code, 320)
	b = startBroker(t, dir)

	c = connect(t, urlOf(b.AMQPAddr()))
	c.send("kept", "k", "d")
	c.expectAll(q, "a* c* d")
	c.expectRefusal(404, func(c *client) { c.inspect("transient") })
	c.expectRefusal(404, func(c *client) { c.publish("transient", "", message{}) })
	expect(t, len(b.ShareGroups().List()), 1)
	c.declare("transient", nil)
}

func TestAQueueIsATopicThatFreesAcknowledgedMessages(t *testing.T) {
	b := startBroker(t, t.TempDir(), "log.transit.check.interval.ms=10")
	c, ctx := connect(t, urlOf(b.AMQPAddr())), t.Context()
	c.publish("", c.declare("jobs", nil), message{Body: []byte("a"), Headers: args{"n": 1}})
	other, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ConsumeTopics(jobsTopic))
	must(t, err)
	defer other.Close()
	admin := kadm.NewClient(other)

	r := other.PollFetches(ctx).Records()[0]
	expect(t, fmt.Sprintf("%s %s %s", r.Key, r.Value, r.Headers[0]), "jobs a {n 1}")
	expect(t, b.Producers().Of(jobsTopic)[0].Protocol, "amqp")
	must(t, other.ProduceSync(ctx, &kgo.Record{Topic: jobsTopic, Value: []byte("b")}).FirstErr())
	expect(t, b.ShareGroups().Positions(jobsTopic)[0].Lag, int64(2))
	expect(t, errors.Is(b.ShareGroups().Delete(jobsTopic), kerr.NonEmptyGroup), true)

	c.expectAll("jobs", "a b")
	testenv.Eventually(t, patience, "the records are deleted", func() bool {
		starts, _ := admin.ListStartOffsets(ctx, jobsTopic)
		return starts[jobsTopic][0].Offset == 2
	})

	admin.DeleteTopic(ctx, jobsTopic)
	_, err = admin.CreateTopic(ctx, 1, 1, nil, jobsTopic)
	must(t, err)
	c.send("", "jobs", "c")
	c.expectRefusal(404, func(c *client) { c.Get("jobs", true) })
	c.expectRefusal(403, func(c *client) { c.QueueDeclare("jobs", true, false, false, false, nil) })
	ends, _ := admin.ListEndOffsets(ctx, jobsTopic)
	expect(t, ends[jobsTopic][0].Offset, int64(0))
}

func TestRandomSettlementsAgreeWithAList(t *testing.T) {
	c, r := connect(t, urlOf(startBroker(t, t.TempDir()).AMQPAddr())), rand.New(rand.NewPCG(1, 2))
	q := c.declare("", nil)
	var ready []string
	var held []amqp091.Delivery
	for i := range 1000 {
		switch step := r.IntN(100); {
		case step < 30:
			ready = append(ready, fmt.Sprintf("%04d", i))
			must(t, c.Publish("", q, false, false, message{Body: []byte(ready[len(ready)-1])}))
		case step < 70:
			d, exists, _ := c.Get(q, false)
			if expect(t, wordOf(d), cmp.Or(ready...)); exists {
				ready, held = ready[1:], append(held, d)
			}
		case step < 71:
			purged, _ := c.QueuePurge(q, false)
			expect(t, purged, len(ready))
			ready = nil
		case len(held) > 0:
			n, requeues := r.IntN(len(held)), step%2 == 0
			if must(t, held[n].Reject(requeues)); requeues {
				ready = append(ready, string(held[n].Body)+"*")
				slices.Sort(ready)
			}
			held = slices.Delete(held, n, n+1)
		}
	}
}

func TestMessagesOfALaneFallBackToTheBaseline(t *testing.T) {
	c := connect(t, urlOf(startBroker(t, t.TempDir()).AMQPAddr()))
	q, canary := c.declare("", args{"x-lane-header": "lane"}), c.another()
	baseline, v2 := c.consume(q, nil), canary.consume(q, args{"x-lane": "v2"})

	for _, lane := range []string{"v2", "v3"} {
		c.publish("", q, message{Body: []byte(lane), Headers: args{"lane": lane}})
	}

	c.expectNext(baseline, "v3")
	c.expectNext(v2, "v2")
	must(t, canary.Close())
	c.expectNext(baseline, "v2*")
}

func TestUnsupportedFeaturesGet540(t *testing.T) {
	c := connect(t, urlOf(startBroker(t, t.TempDir()).AMQPAddr()))
	c.expectRefusal(540, func(c *client) { c.Tx() })
	for _, arguments := range []args{{"x-max-priority": 5}, {"x-queue-type": "stream"}} {
		c.expectRefusal(540, func(c *client) { c.QueueDeclare("q", true, false, false, false, arguments) })
	}
}

func TestEachStepNeedsItsACL(t *testing.T) {
	b := startBroker(t, t.TempDir())
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	accesstest.PutUser(t, b.Access(), access.User{Name: "shop"})
	_, err := amqp091.Dial("amqp://shop:wrong@" + b.AMQPAddr())
	expect(t, strings.Contains(fmt.Sprint(err), "(403)"), true)
	c := connect(t, "amqp://shop:shop-secret@"+b.AMQPAddr())

	declare := func(c *client) {
		c.QueueDeclare("jobs", true, false, false, false, args{"x-dead-letter-exchange": "dead"})
	}
	bind := func(c *client) { c.QueueBind("jobs", "", "amq.fanout", false, nil) }
	accesstest.Allow(t, b.Access(), "User:shop", access.Topic, jobsTopic, access.Create, access.Read, access.Write)
	for _, step := range []struct {
		op       access.Operation
		resource string
		act      func(*client)
	}{
		{access.Write, "exchange.dead", declare},
		{access.Read, "exchange.amq.fanout", bind},
		{access.Write, "exchange.amq.fanout", func(c *client) { c.publish("amq.fanout", "", message{Body: []byte("a")}) }},
		{access.Write, "exchange", func(c *client) { c.publish("", "jobs", message{Body: []byte("b")}) }},
		{access.Create, "queue.more", func(c *client) { c.QueueDeclare("more", true, false, false, false, nil) }},
		{access.Read, "queue.more", func(c *client) { c.Get("more", true) }},
		{access.Delete, "queue.more", func(c *client) { c.QueueDelete("more", false, false, false) }},
	} {
		c.expectRefusal(403, step.act)
		accesstest.Allow(t, b.Access(), "User:shop", access.Topic, "amqp.default."+step.resource, step.op)
		step.act(c)
	}
	c.expectNext(c.consume("jobs", nil), "a b")
	connect(t, c.url+"/other").expectRefusal(403, declare)

	denial := access.Rule{Subject: "User:shop", IsDenial: true, Operation: access.Read, Type: access.Topic, Name: "*", From: "*"}
	accesstest.Change(t, b.Access(), func(c *access.Changes) error { return c.AddRule(denial) })
	c.another().send("", "jobs", "c")
	expect(t, receive(t, c.closed).Code, 403)
	c.expectRefusal(320, func(*client) {
		accesstest.EditUser(t, b.Access(), "shop", func(u *access.User) { u.IsDisabled = true })
	})
}

func TestQuotasHoldBackOnlyTheirUser(t *testing.T) {
	b := startBroker(t, t.TempDir())
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})
	accesstest.PutUser(t, b.Access(), access.User{Name: "shop", IsSuper: true})
	accesstest.Change(t, b.Access(), func(c *access.Changes) error {
		limits := map[string]float64{access.ProducerByteRate: 10, access.ConsumerByteRate: 10}
		return c.SetQuota(access.Quota{Entity: access.Entity{"user": new("shop")}, Limits: limits})
	})
	admin, shop := connect(t, "amqp://admin:admin-secret@"+b.AMQPAddr()), connect(t, "amqp://shop:shop-secret@"+b.AMQPAddr())
	from, large := shop.consume(admin.declare("jobs", nil), nil), strings.Repeat("x", 10_000)

	shop.send("", "jobs", large)
	must(t, shop.Publish("", "jobs", false, false, message{Body: []byte("held back")}))
	admin.send("", "jobs", "a b")

	shop.expectNext(from, large)
	admin.expectAll("jobs", "a b")
}

func TestACertificateLogsIn(t *testing.T) {
	authority := testenv.NewAuthority(t)
	b := startBroker(t, t.TempDir(), "ssl.keystore.location="+authority.Issue("localhost").File,
		"listener.name.amqp.ssl.truststore.location="+authority.File, "listener.name.amqp.ssl.client.auth=required",
		"listener.name.amqp.ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/")
	accesstest.PutUser(t, b.Access(), access.User{Name: "admin", IsSuper: true})

	conn, err := amqp091.DialTLS_ExternalAuth("amqps://"+b.AMQPAddr(), authority.ClientConfig(authority.Issue("admin")))
	must(t, err)
	defer conn.Close()
	ch, err := conn.Channel()
	must(t, err)

	must(t, ch.ExchangeDeclare("mine", "direct", true, false, false, false, nil))
	if _, err := amqp091.Dial("amqp://admin:admin-secret@" + b.AMQPAddr()); err == nil {
		t.Error("a client without TLS has connected")
	}
}
