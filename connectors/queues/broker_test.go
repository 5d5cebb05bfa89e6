package queues

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:norace What these tests check runs in other processes.

const patience = 2 * time.Minute

func TestMain(m *testing.M) {
	testenv.OnStop(plugintest.RemoveBuilds)
	testenv.Main(m)
}

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper() // not before, since it would slow down the bare loops
		t.Fatal(err)
	}
}

// config has the settings of a connector.
type config = map[string]string

// with returns a configuration with more settings, in pairs.
func with(c config, pairs ...string) config {
	c = maps.Clone(c)
	for i := 0; i < len(pairs); i += 2 {
		c[pairs[i]] = pairs[i+1]
	}
	return c
}

// broker is a running server, with what the shared tests need to know of it. A destination is a queue, a stream or a topic.
type broker struct {
	*testenv.QueueServer
	peer

	protocol string // with which the names of its connectors, its page and its example begin
	plugin   string

	// source and sink return the settings for a destination. The source writes to the topic with its name.
	source, sink func(destination string) config

	impatience     []string // settings with which a hanging server is noticed within seconds
	exampleAddress []string // pairs of a text in the example, and its replacement
	wrongKey       string   // a setting for which wrongValue is refused
	wrongValue     string

	// forwarding are the settings with which the key and the headers of a record come back through the source.
	// The key does so as keyHeader, unless that is empty.
	forwarding []string
	keyHeader  string

	oversized int // the size of a body that the server refuses; 0: there is none
}

// peer uses a broker through nothing but the client library. Its loops are also those of the benchmarks.
type peer interface {
	create(t testing.TB, destination string)

	// publish returns when the broker has confirmed n messages.
	publish(t testing.TB, destination string, n int, body func(i int) []byte)

	// consume acknowledges messages until take returns false.
	consume(t testing.TB, destination string, take func(body []byte) (wantsMore bool))
}

func (b *broker) binary(t testing.TB) string {
	return plugintest.Build(t, "connectors/cmd/penstock-connector-"+b.plugin)
}

func numbered(i int) []byte { return fmt.Appendf(nil, "record %d", i) }

func text(s string) connectapi.Value { return connectapi.NewValue(connectapi.StringSchema, []byte(s)) }

func patientContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// record is one for a sink, or from a source.
type record struct {
	key, value string
	headers    map[string]string
}

// sourceTask is a task that retries forever.
type sourceTask struct {
	*host.Source
	process *host.Process
	t       testing.TB
}

func (b *broker) openSource(t testing.TB, c config) *sourceTask {
	s := &sourceTask{t: t, process: plugintest.Start(t, host.Options{Path: b.binary(t)})}
	var err error
	s.Source, err = s.process.OpenSource(t.Context(), host.SourceOptions{
		Connector: b.protocol + "-source", Config: c, RetryTimeout: -time.Millisecond, RetryMaxDelay: 500 * time.Millisecond,
	})
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

// read acknowledges batches until take has returned false.
func (s *sourceTask) read(take func(*connectapi.RawRow) (wantsMore bool)) {
	s.t.Helper()
	ctx := patientContext(s.t)
	var row connectapi.RawRow
	for wantsMore := true; wantsMore; {
		batch, err := s.Recv(ctx)
		must(s.t, err)
		for rows := batch.Rows(); rows.Next(&row); {
			wantsMore = take(&row) && wantsMore
		}

		id := batch.ID
		batch.Release()
		must(s.t, s.Ack(id))
	}
}

// records returns the next records, at least n.
func (s *sourceTask) records(n int) (records []record) {
	s.t.Helper()
	textOf := func(v connectapi.Value) string {
		text, err := v.AppendText(nil)
		must(s.t, err)
		return string(text)
	}

	s.read(func(row *connectapi.RawRow) bool {
		r := record{key: textOf(row.Key), value: textOf(row.Value), headers: map[string]string{}}
		for header := range row.Headers.All() {
			r.headers[header.Name] = textOf(header.Value)
		}
		records = append(records, r)
		return len(records) < n
	})
	return records
}

// sinkTask is a task that retries forever, and goes on after failed records.
type sinkTask struct {
	*host.Sink
	process *host.Process
	t       testing.TB

	route    *connectapi.Route
	sent     int64
	failures map[int64]string // by offset
}

func (b *broker) openSink(t testing.TB, c config) *sinkTask {
	s := &sinkTask{
		t:        t,
		process:  plugintest.Start(t, host.Options{Path: b.binary(t)}),
		route:    &connectapi.Route{Topic: "events", Key: connectapi.StringSchema, Value: connectapi.BytesSchema},
		failures: map[int64]string{},
	}
	var err error
	s.Sink, err = s.process.OpenSink(t.Context(), host.SinkOptions{
		Connector: b.protocol + "-sink", Config: c, RetryTimeout: -time.Millisecond, RetryMaxDelay: 500 * time.Millisecond,
	})
	must(t, err)
	t.Cleanup(s.Close)

	must(t, s.Assign(s.offsets()))
	return s
}

func (s *sinkTask) offsets() connectapi.Offsets {
	return connectapi.Offsets{{Topic: s.route.Topic}: s.sent}
}

func (s *sinkTask) send(records ...record) {
	s.t.Helper()
	batch := s.NewBatch()
	for _, r := range records {
		var headers []connectapi.Header
		for name, value := range r.headers {
			headers = append(headers, connectapi.Header{Name: name, Value: text(value)})
		}
		must(s.t, batch.Append(s.route, 1_700_000_000_000, s.sent, []byte(r.key), []byte(r.value), headers...))
		s.sent++
	}
	must(s.t, s.Send(s.t.Context(), batch, s.offsets()))
}

// awaitDurable waits until the task has dealt with all records.
func (s *sinkTask) awaitDurable() {
	s.t.Helper()
	for ctx := patientContext(s.t); ; {
		event, err := s.Recv(ctx)
		if err != nil {
			s.t.Fatalf("%v; the task waits for: %s", err, s.Report().WaitingFor)
		}

		switch e := event.(type) {
		case *host.Failed:
			s.failures[e.Offset] = e.Err.Error()
		case *host.Durable:
			if maps.Equal(e.Offsets, s.offsets()) {
				return
			}
		}
	}
}

func (s *sinkTask) write(records ...record) {
	s.t.Helper()
	s.send(records...)
	s.awaitDurable()
}

// awaitCondition waits until a task has a condition with a code and a text. An empty code stands for none at all.
func awaitCondition(t testing.TB, task interface{ Report() host.Report }, code, part string) {
	t.Helper()
	testenv.Eventually(t, patience, "the condition "+code+" with "+part, func() bool {
		conditions := task.Report().Status.Conditions
		for _, c := range conditions {
			if c.Code == code && strings.Contains(c.Message, part) {
				return true
			}
		}
		return code == "" && len(conditions) == 0
	})
}
