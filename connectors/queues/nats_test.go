package queues

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestNATS(t *testing.T) {
	tier.In(t, tier.Full)
	b := startNATS(t)
	b.testConnectors(t)

	t.Run("SubjectsAreEscaped", func(t *testing.T) {
		b.create(t, "keyed")
		sink := b.openSink(t, with(b.sink("keyed"), "nats.subject", "${header.to}.${key}"))
		to := map[string]string{"to": "keyed", "Nats-Expected-Stream": "another"}

		sink.write(record{key: "a.> *", headers: to}, record{key: "k", headers: map[string]string{"to": "nowhere"}},
			record{headers: to}, record{key: "k", headers: map[string]string{"to": "keyed", "two": "lines\r\n"}})

		sink.expectFailures(map[int64]string{1: "no stream captures", 2: "needs ${key}", 3: `header "two"`})
		if got := b.openSource(t, b.source("keyed")).records(1)[0].key; got != "keyed.a%2E%3E%20%2A" {
			t.Errorf("the subject is %s", got)
		}
	})

	t.Run("SinkWaitsForItsOnlyStream", func(t *testing.T) {
		sink := b.openSink(t, b.sink("late"))
		sink.send(record{value: "a"})
		awaitCondition(t, sink, queue.CodeUnreachable, "no stream captures")

		b.create(t, "late")

		sink.awaitDurable()
		b.expectBodies(t, "late", "a")
	})

	t.Run("StreamDropsWhatIsSentAgain", func(t *testing.T) {
		b.create(t, "twice")
		b.openSink(t, b.sink("twice")).write(record{value: "a"})

		b.openSink(t, b.sink("twice")).write(record{value: "a"}, record{value: "b"})
		b.openSink(t, with(b.sink("twice"), "name", "another")).write(record{value: "c"})

		var got string
		b.consume(t, "twice", func(body []byte) bool { got += string(body); return len(got) < 3 })
		if got != "abc" {
			t.Errorf("the stream has %s", got)
		}
	})

	t.Run("Validation", func(t *testing.T) {
		b.expectFinding(t, "source", b.source("none"), "nats.stream", "does not exist")
		b.expectFinding(t, "sink", b.sink("none"), "nats.subject", "no stream captures")
		b.expectFinding(t, "sink", with(b.sink("none"), "nats.url", "nats://me:"+testenv.QueuePassword+"@h"), "nats.url",
			"must not have a user")
		b.expectFinding(t, "sink", with(b.sink("none"), "nats.url", fmt.Sprint("nats://127.0.0.1:", testenv.FreePort())),
			"nats.url", "unreachable")
		b.expectFinding(t, "sink", with(b.sink("none"), "tls.ca", "ca.pem"), "nats.url", "does not ask for TLS")
	})
}

func TestNATSSourceOfNewMessagesSkipsNoneOfARecreatedStream(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := startNATS(t)
	js := natsPeer{b.QueueServer}.connect(t)
	defer js.Conn().Close()
	b.create(t, "again")
	source := b.openSource(t, with(b.source("again"), "nats.deliver.policy", "new", "nats.consumer", "ours"))
	publish := func(body string) {
		_, err := js.Publish(t.Context(), "again", []byte(body))
		must(t, err)
	}
	testenv.Eventually(t, patience, "the consumer exists", func() bool {
		_, err := js.Consumer(t.Context(), "again", "ours")
		return err == nil
	})
	publish("first")
	source.records(1)

	must(t, js.DeleteStream(t.Context(), "again"))
	awaitCondition(t, source, queue.CodeUnreachable, "does not exist")
	b.create(t, "again")
	publish("second")

	if got := source.records(1)[0].value; got != "second" {
		t.Errorf("got %s", got)
	}
}

func TestNATSWithAWorkerAndTLS(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := startNATS(t)
	t.Run("Example", b.testExample)

	t.Run("SourceWaitsForItsStream", func(t *testing.T) {
		source := b.openSource(t, b.source("later"))
		awaitCondition(t, source, queue.CodeUnreachable, "the stream later does not exist")

		b.create(t, "later")
		b.publish(t, "later", 1, numbered)

		source.records(1)
	})

	t.Run("TLS", func(t *testing.T) {
		authority := testenv.NewAuthority(t)
		certificate := authority.Issue("server").File
		server := testenv.StartNATS(t, "--tls", "--tlscert", certificate, "--tlskey", certificate)
		c := with(b.sink("${topic}"), "nats.url", "tls://"+server.Addr())

		b.expectFinding(t, "sink", c, "nats.url", "unknown authority")
		b.expectFinding(t, "sink", with(c, "tls.ca", authority.File), "", "")
	})
}

func TestNATSLosesNothing(t *testing.T) {
	tier.In(t, tier.Chaos)
	startNATS(t).testFailures(t)
}

func BenchmarkNATS(b *testing.B) { startNATS(b).benchmark(b, 200_000) }

func startNATS(t testing.TB) *broker {
	server := testenv.StartNATS(t)
	login := config{
		"nats.url":      "nats://" + server.Addr(),
		"nats.username": testenv.QueueUser,
		"nats.password": testenv.QueuePassword,
	}
	return &broker{
		QueueServer: server,
		peer:        natsPeer{server},
		protocol:    "nats",
		plugin:      "queues",
		source: func(name string) config {
			return with(login, "name", "from-"+name, "nats.stream", name, "kafka.topic", name, "nats.ack.wait.ms", "5000")
		},
		sink:           func(name string) config { return with(login, "name", "to-"+name, "nats.subject", name) },
		impatience:     []string{"nats.timeout.ms", "2000"},
		exampleAddress: []string{"127.0.0.1:4222", server.Addr(), "change-me", testenv.QueuePassword},
		wrongKey:       "nats.password",
		wrongValue:     "wrong",
		oversized:      1<<20 + 1,
	}
}

type natsPeer struct{ server *testenv.QueueServer }

func (p natsPeer) connect(t testing.TB) jetstream.JetStream {
	client, err := natsgo.Connect(p.server.Addr(), natsgo.UserInfo(testenv.QueueUser, testenv.QueuePassword))
	must(t, err)
	js, err := jetstream.New(client, jetstream.WithPublishAsyncMaxPending(10000), jetstream.WithDefaultTimeout(patience),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *natsgo.Msg, err error) { t.Error(err) }))
	must(t, err)
	return js
}

func (p natsPeer) create(t testing.TB, name string) {
	js := p.connect(t)
	defer js.Conn().Close()
	_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{name, name + ".>"}})
	must(t, err)
}

func (p natsPeer) publish(t testing.TB, name string, n int, body func(int) []byte) {
	js := p.connect(t)
	defer js.Conn().Close()

	prefix := natsgo.NewInbox()
	for i := range n {
		_, err := js.PublishAsync(name, body(i), jetstream.WithMsgID(prefix+strconv.Itoa(i)),
			jetstream.WithStallWait(time.Minute))
		must(t, err)
	}
	<-js.PublishAsyncComplete()
}

func (p natsPeer) consume(t testing.TB, name string, take func([]byte) bool) {
	js := p.connect(t)
	defer js.Conn().Close()
	consumer, err := js.CreateOrUpdateConsumer(t.Context(), name,
		jetstream.ConsumerConfig{Durable: "peer", MaxAckPending: -1})
	must(t, err)
	messages, err := consumer.Messages(jetstream.PullMaxMessages(1000))
	must(t, err)
	defer time.AfterFunc(patience, messages.Stop).Stop()

	for wantsMore := true; wantsMore; {
		m, err := messages.Next()
		must(t, err)
		wantsMore = take(m.Data())
		must(t, m.Ack())
	}

	messages.Drain() // what the client has got already would only come again after the ack wait
	for m, err := messages.Next(); err == nil; m, err = messages.Next() {
		take(m.Data())
		must(t, m.Ack())
	}
	must(t, js.Conn().Flush())
}
