package eventbus

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// scenarios each get a new bus of their name, on one server.
var scenarios = map[string]func(t *testing.T, s server, bus string){
	"targets":  eventsReachAllKindsOfTargets,
	"retries":  failuresAreRetriedAndThenBuried,
	"isolated": hangingWebhookDelaysNoOther,
	"bodies":   largeBodiesLimitTheCallsAtATime,
	"sources":  topicsFeedTheBus,
	"inbound":  signedWebhooksAreAccepted,
	"loops":    loopsEndAsDeadLetters,
	"replays":  replayCoversItsRangeAndRules,
	"types":    schemasRefuseEvents,
	"refusals": badInputIsRefused,
	"limit":    topicLimitRefusesOnlyEventsThatExceedIt,
	"strict":   targetTopicRefusesOnlyTheEventsThatItMust,
	"deletion": deletedBusLeavesNothing,
	"renamed":  applyAsksBeforeItDropsEvents,
	"text":     textReachesASink,
	"moved":    changedWebhookIsCalledAtOnce,
	"services": headersDoNotChangeWhatAServiceHasSigned,
}

func runScenarios(t *testing.T, s server) {
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s.expect(t, 201, "PUT", "/buses/"+name, `{"partitions": 2}`)
			scenario(t, s, name)
		})
	}
}

func TestBusOnTheBundledBroker(t *testing.T) {
	tier.In(t, tier.Full)
	runScenarios(t, startServer(t, "file"))
}

// The requests go to a worker that does not lead, and the buses run on both.
func TestBusOnApacheKafkaWithTwoWorkers(t *testing.T) {
	tier.In(t, tier.Oracle)
	broker := testenv.StartKafka(t)

	var s server
	for range 2 {
		s.Penstock = testenv.NewWorker(t, broker, []string{"file"}, configArgs(t)...)
		s.Start(t)
	}
	runScenarios(t, s)
}

func eventsReachAllKindsOfTargets(t *testing.T, s server, bus string) {
	hook, out := newReceiver(t, nil), filepath.Join(t.TempDir(), "out")
	s.putRule(t, bus, "large", `{"type": ["order"], "data": {"total": [{"numeric": [">", 100]}]}}`, `{
		"hook": `+hook.target(`"secrets": ["`+secret+`"]`, `"headers": {"X-Key": "k3y"}`)+`,
		"topic": {"topic": "large", "transform": {"template": "<id> is <$.data.total>", "variables": {"id": "$.id"}}},
		"file": {"sink": {"connector.class": "file-sink", "file": "`+out+`"}, "transform": {"path": "$.data.total"}}}`)
	shown := s.expect(t, 200, "GET", "/buses/"+bus+"/rules/large", "")
	s.expect(t, 204, "PUT", "/buses/"+bus+"/rules/large", shown) // its masks stand for the secrets

	s.publish(t, bus, event("small", "order", `{"total": 1}`), event("a", "order", `{"total": 101.50}`))
	s.expect(t, 202, "POST", "/buses/"+bus+"/events", event("b", "order", `{"total": 102}`), structured...)
	s.expect(t, 202, "POST", "/buses/"+bus+"/events", `{"total": 103}`, binary("c", "ce-subject", "K%C3%B6ln")...)

	calls := hook.await(t, 3)
	signed := webhook.Request{Header: calls["a"].Header, Body: []byte(calls["a"].body)}
	must(t, signed.Verify("standard", []string{secret}, time.Now()))
	if calls["a"].body != `{"total": 101.50}` || calls["c"].Get("Ce-Subject") != "K%C3%B6ln" || calls["b"].Get("X-Key") != "k3y" {
		t.Errorf("the webhook got %v", calls)
	}
	if strings.Contains(shown+s.Log(), secret) || strings.Contains(shown, "k3y") {
		t.Errorf("a secret is in the log, or in %s", shown)
	}

	s.consume(t, "large", func(r *kgo.Record) bool { return header(r, "ce_id") == "a" && string(r.Value) == "a is 101.50" })
	testenv.Eventually(t, patience, "the sink has three lines", func() bool {
		text, _ := os.ReadFile(out)
		return strings.Count(string(text), "10") >= 3
	})
	awaitSteps(t, s, bus, "small", "unmatched")
	awaitSteps(t, s, bus, "a", "matched", "queued file", "queued hook", "delivered hook", "delivered topic")
}

func awaitSteps(t *testing.T, s server, bus, id string, want ...string) {
	t.Helper()
	testenv.Eventually(t, patience, fmt.Sprint("the trace of ", id, " has ", want), func() bool {
		steps, err := s.Client().BusTrace(t.Context(), bus, id, time.Time{})
		must(t, err)
		return !slices.ContainsFunc(want, func(text string) bool {
			return !slices.ContainsFunc(steps, func(s api.BusStep) bool { return strings.TrimSpace(s.Step+" "+s.Target) == text })
		})
	})
}

func failuresAreRetriedAndThenBuried(t *testing.T, s server, bus string) {
	var flaky atomic.Int32
	var isFixed atomic.Bool
	elsewhere := newReceiver(t, nil)
	hook := newReceiver(t, func(w http.ResponseWriter, r *http.Request) int {
		w.Header().Set("Location", elsewhere.URL)
		if id := r.Header.Get("Ce-Id"); !isFixed.Load() && (id != "flaky" || flaky.Add(1) < 3) {
			return map[string]int{"flaky": 503, "broken": 500, "refused": 400, "moved": 307}[id]
		}
		return 200
	})
	s.putRule(t, bus, "all", `{"type": ["order"]}`, `{"hook": `+hook.target(`"attempts": 4, "delay_ms": 10`)+`}`)

	s.publish(t, bus, event("flaky", "order", "1"), event("broken", "order", "2"), event("refused", "order", "3"),
		event("moved", "order", "4"))

	hook.await(t, 1)
	if letters := s.awaitDeadLetters(t, bus, 3); len(letters) != 3 || letters[0].Rule != "all" || letters[0].Target != "hook" {
		t.Errorf("the dead letters are %+v", letters)
	}
	attempts, ids := map[string]int{}, map[string]bool{}
	for _, c := range hook.all() {
		attempts[c.Get("Ce-Id")]++
		ids[c.Get("Webhook-Id")] = true
	}
	if attempts["broken"] < 4 || attempts["refused"] >= 4 || len(ids) != 4 || len(elsewhere.all()) > 0 {
		t.Errorf("the attempts are %v with %d ids, and %d redirects were followed", attempts, len(ids), len(elsewhere.all()))
	}
	awaitSteps(t, s, bus, "broken", "failed hook", "dead hook")

	isFixed.Store(true)
	replay := api.BusReplay{Name: "again", From: time.Now().Add(-time.Hour), Rules: []string{"all"}, OfDeadLetters: true}
	must(t, s.Client().StartBusReplay(t.Context(), bus, replay))
	if c := hook.await(t, 4)["broken"]; c.body != "2" || c.Get("Ce-Penstockreplay") != "again" {
		t.Errorf("the replay has sent %v", c)
	}
}

func largeBodiesLimitTheCallsAtATime(t *testing.T, s server, bus string) {
	const events, surelyFit, atMostFit = 24, 12, 16
	var calls atomic.Int64
	release := make(chan struct{})
	hook, marker := newReceiver(t, func(_ http.ResponseWriter, r *http.Request) int {
		calls.Add(1)
		select {
		case <-release:
		case <-r.Context().Done():
		}
		return 200
	}), newReceiver(t, nil)
	s.putRule(t, bus, "all", `{"type": ["order"]}`,
		`{"held": `+hook.target(`"timeout_ms": 60000`, `"concurrency": 64`)+`, "marker": `+marker.target()+`}`)

	for i := range events {
		s.publish(t, bus, event(fmt.Sprint(i), "order", `"`+strings.Repeat("x", 1_000_000)+`"`))
	}
	marker.await(t, events)
	testenv.Eventually(t, patience, "the webhook is called", func() bool { return calls.Load() >= surelyFit })

	if n := calls.Load(); n > atMostFit {
		t.Errorf("%d calls of 1 MB run at a time", n)
	}
	close(release)
	hook.await(t, events)
}

func hangingWebhookDelaysNoOther(t *testing.T, s server, bus string) {
	release := make(chan struct{})
	hanging := newReceiver(t, func(_ http.ResponseWriter, r *http.Request) int {
		select {
		case <-release:
			return 200
		case <-r.Context().Done():
			return 500
		}
	})
	healthy := newReceiver(t, nil)
	s.putRule(t, bus, "all", `{"type": ["order"]}`,
		`{"a": `+hanging.target(`"timeout_ms": 60000`)+`, "b": `+healthy.target()+`}`)

	var events []string
	for i := range 300 {
		events = append(events, event(fmt.Sprint(i), "order", "{}"))
	}
	s.publish(t, bus, events...)

	healthy.await(t, len(events))
	testenv.Eventually(t, patience, "only the hanging webhook has a backlog", func() bool {
		status, err := s.Client().BusRule(t.Context(), bus, "all")
		return err == nil && status.States["a"].Backlog >= 300 && status.States["b"].Backlog == 0
	})
	close(release)
	hanging.await(t, len(events))
}

func topicsFeedTheBus(t *testing.T, s server, bus string) {
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.Broker), kgo.UnknownTopicRetries(-1))
	must(t, err)
	defer producer.Close()
	s.expect(t, 204, "PUT", "/buses/"+bus+"/rules/creates", `{"pattern": {"type": ["none"]}, "targets": {"a": {"topic": "plain"}}}`)
	s.expect(t, 204, "DELETE", "/buses/"+bus+"/rules/creates", "")
	produce := func(value string, headers ...kgo.RecordHeader) {
		record := &kgo.Record{Topic: "plain", Key: []byte("k"), Value: []byte(value), Headers: headers}
		must(t, producer.ProduceSync(t.Context(), record).FirstErr())
	}
	produce(`{"n": "earlier"}`)
	hook := newReceiver(t, nil)
	s.putRule(t, bus, "all", `{"data": {"n": [{"exists": true}]}}`, `{"hook": `+hook.target()+`}`)
	s.expect(t, 204, "PUT", "/buses/"+bus, `{"sources": ["plain"]}`)

	produce(`{"schema": {"type": "struct"}, "payload": {"n": 1}}`)
	produce("\xff\x00")
	produce(`{"n": 2}`, kgo.RecordHeader{Key: "ce_specversion", Value: []byte("1.0")})
	produce(event("own", "order", `{"n": 3}`), kgo.RecordHeader{Key: "content-type", Value: []byte(structured[1])})

	calls := hook.await(t, 2)
	if c := calls["0-1"]; len(calls) != 2 || c.body != `{"n": 1}` || c.Get("Ce-Subject") != "k" || calls["own"].body != `{"n": 3}` {
		t.Errorf("the webhook got %v", calls)
	}
	if letter := s.awaitDeadLetters(t, bus, 1)[0]; !strings.Contains(letter.Message, "lacks the attribute id") {
		t.Errorf("the dead letter is %+v", letter)
	}
}

func signedWebhooksAreAccepted(t *testing.T, s server, bus string) {
	hook, path := newReceiver(t, nil), "/buses/"+bus+"/webhooks/"
	s.expect(t, 204, "PUT", "/buses/"+bus, `{"webhooks": {"shop": {"scheme": "standard", "secrets": ["old", "`+secret+`"]}}}`)
	s.putRule(t, bus, "all", `{"type": ["paid"], "source": ["/webhooks/shop"]}`, `{"hook": `+hook.target()+`}`)

	const body = ` {"type": "paid"}`
	key, _ := webhook.Key(secret)
	h := http.Header{}
	webhook.Sign(h, "m1", time.Now(), []byte(body), [][]byte{key})
	headers := []string{"Webhook-Id", "m1", "Webhook-Timestamp", h.Get("Webhook-Timestamp"), "Webhook-Signature", h.Get("Webhook-Signature")}

	s.expect(t, 401, "POST", path+"shop", body+" ", headers...)
	s.expect(t, 401, "POST", path+"other", body, headers...)
	s.expect(t, 202, "POST", path+"shop", body, headers...)
	if calls := hook.await(t, 1); calls["m1"].body != body {
		t.Errorf("the webhook got %v", calls)
	}
}

func loopsEndAsDeadLetters(t *testing.T, s server, bus string) {
	const all = `{"type": ["order"]}`
	s.expect(t, 400, "PUT", "/buses/"+bus+"/rules/self", `{"pattern": `+all+`, "targets": {"a": {"bus": "`+bus+`"}}}`)
	s.expect(t, 201, "PUT", "/buses/other", `{}`)
	s.putRule(t, bus, "there", all, `{"a": {"bus": "other"}}`)
	s.putRule(t, "other", "back", all, `{"a": {"bus": "`+bus+`"}}`)

	s.publish(t, bus, event("1", "order", "1"))

	if letter := s.awaitDeadLetters(t, bus, 1)[0]; !strings.Contains(letter.Message, "passed the buses "+bus+",other") {
		t.Errorf("the dead letter is %+v", letter)
	}
}

func replayCoversItsRangeAndRules(t *testing.T, s server, bus string) {
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.Broker), kgo.UnknownTopicRetries(-1))
	must(t, err)
	defer producer.Close()
	start := time.Now().Add(-time.Hour).Truncate(time.Second)
	for i := range 5 {
		record := &kgo.Record{Topic: "bus." + bus, Timestamp: start.Add(time.Duration(i) * time.Second)}
		record.Value = []byte(event(fmt.Sprint(i), "order", "{}"))
		record.Headers = []kgo.RecordHeader{{Key: "content-type", Value: []byte(structured[1])}}
		must(t, producer.ProduceSync(t.Context(), record).FirstErr())
	}
	named, other := newReceiver(t, nil), newReceiver(t, nil)
	s.putRule(t, bus, "named", `{"penstockreplay": ["r"]}`, `{"hook": `+named.target()+`}`)
	s.putRule(t, bus, "other", `{"penstockreplay": ["r"]}`, `{"hook": `+other.target()+`}`)

	replay := api.BusReplay{Name: "r", From: start.Add(time.Second), To: start.Add(3 * time.Second), Rules: []string{"named"}, Rate: 100}
	must(t, s.Client().StartBusReplay(t.Context(), bus, replay))

	testenv.Eventually(t, patience, "the replay has ended, and is delivered", func() bool {
		replays, err := s.Client().BusReplays(t.Context(), bus)
		rule, _ := s.Client().BusRule(t.Context(), bus, "named")
		return err == nil && replays[0].Remaining == 0 && rule.States["hook"].Backlog == 0
	})
	if calls := named.accepted(); len(calls) != 3 || calls["1"].body == "" || calls["3"].body == "" || len(other.all()) > 0 {
		t.Errorf("the named rule got %v, and the other %v", calls, other.all())
	}
	s.expect(t, 204, "DELETE", "/buses/"+bus+"/replays/r", "")
}

func schemasRefuseEvents(t *testing.T, s server, bus string) {
	schema := `{"type": "object", "properties": {"total": {"type": "number"}}, "required": ["total"]}`
	must(t, s.Client().RegisterEventType(t.Context(), bus, "order", schema))
	s.expect(t, 204, "PUT", "/buses/"+bus, `{"schemas": "require"}`)
	types, err := s.Client().EventTypes(t.Context(), bus)
	if err != nil || len(types) != 1 || types[0].Type != "order" {
		t.Fatalf("the types are %v, %v", types, err)
	}

	result, err := s.Client().Publish(t.Context(), bus, json.RawMessage(event("1", "order", `{"total": 1e999}`)),
		json.RawMessage(event("2", "order", `{"total": "1"}`)), json.RawMessage(event("3", "unknown", "1")))

	if f := result.Failures; err != nil || len(f) != 2 || f[0].Status != 422 || !strings.Contains(f[0].Message, "/total") {
		t.Errorf("got %+v, %v", result, err)
	}
}

func topicLimitRefusesOnlyEventsThatExceedIt(t *testing.T, s server, bus string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Broker))
	must(t, err)
	defer client.Close()
	setLimit := func(limit string) {
		change := []kadm.AlterConfig{{Name: "max.message.bytes", Value: &limit}}
		_, err := kadm.NewClient(client).AlterTopicConfigs(t.Context(), change, "bus."+bus)
		must(t, err)
	}
	sized := func(texts int) string { // it can't be compressed
		var data strings.Builder
		for range texts {
			data.WriteString(rand.Text())
		}
		return event("1", "order", `"`+data.String()+`"`)
	}
	batch := "[" + sized(1000)
	for range 100 {
		batch += "," + sized(20)
	}
	answers := func(status int, refusals int) func() bool {
		return func() bool {
			got, text, _ := s.send("POST", "/buses/"+bus+"/events", batch+"]", batched...)
			return got == status && strings.Count(text, `"status":413`) == refusals
		}
	}

	setLimit("10000")
	testenv.Eventually(t, patience, "only the large event is refused", answers(207, 1))
	setLimit("100000")
	testenv.Eventually(t, patience, "all events are accepted", answers(202, 0))
}

func targetTopicRefusesOnlyTheEventsThatItMust(t *testing.T, s server, bus string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Broker))
	must(t, err)
	defer client.Close()
	settings := map[string]*string{"cleanup.policy": new("compact"), "max.message.bytes": new("1000")}
	_, err = kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, settings, "strict")
	must(t, err)
	s.putRule(t, bus, "all", `{"type": ["order"]}`, `{"t": {"topic": "strict"}}`)

	events := []string{event("keyless", "order", "1")}
	for i := range 30 {
		events = append(events, `{"subject":"`+rand.Text()+`",`+event(fmt.Sprint(i), "order", `"`+rand.Text()+`"`)[1:])
	}
	s.publish(t, bus, events...)

	missing := 30
	s.consume(t, "strict", func(*kgo.Record) bool { missing--; return missing == 0 })
	if letters := s.awaitDeadLetters(t, bus, 1); len(letters) != 1 || !strings.Contains(string(letters[0].Event), "keyless") {
		t.Errorf("the dead letters are %+v", letters)
	}
}

func badInputIsRefused(t *testing.T, s server, bus string) {
	path := "/buses/" + bus + "/events"
	var keys strings.Builder
	for i := range 1_000_000 {
		fmt.Fprintf(&keys, `"%x":0,`, i%4096)
	}

	for _, c := range []struct {
		status  int
		body    string
		headers []string
	}{
		{400, strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000), binary("deep")},
		{400, "\"\x00\"", binary("nul")},
		{400, "\"\xff\"", binary("utf8")},
		{400, "1", binary("%00")},
		{400, "1", binary("%C0%A0")},
		{400, "1", binary("old", "ce-specversion", "0.3")},
		{400, "1", nil},
		{400, `{"id":"2",` + event("1", "order", "1")[1:], structured},
		{400, event("huge", "order", "1e999999999"), structured},
		{400, "{}", batched},
		{413, "{" + keys.String() + `"a":0}`, binary("keys")},
		{415, "", []string{"Content-Type", "application/cloudevents+avro"}},
		{202, `{"a": 1e999, "a": 2}`, binary("twice")},
		{202, "\xff\xfe\x00", binary("bytes", "Content-Type", "image/png")},
		{202, "[]", batched},
	} {
		s.expect(t, c.status, "POST", path, c.body, c.headers...)
	}
	if status, _, err := s.send("POST", path, "1", binary(strings.Repeat("x", 10<<20))...); err == nil && status != 431 {
		t.Errorf("a header of 10 MB got %d", status)
	}

	good := strings.Repeat(event("ok", "order", `"`+strings.Repeat("x", 1000)+`"`)+",", 1000)
	if got := s.expect(t, 207, "POST", path, "["+good+`{"id": "bad"}]`, batched...); strings.Count(got, `"index":1000,`) != 1 {
		t.Errorf("a batch with one bad event got %s", got)
	}
	s.consume(t, "bus."+bus, func(r *kgo.Record) bool { return string(r.Value) == "\xff\xfe\x00" })

	for _, target := range []string{
		`{"webhook": {"url": "http://unlisted.invalid/"}}`, `{"topic": "bus.other"}`, `{"topic": "a", "bus": "b"}`, `{"bus": "none"}`,
		`{"topic": "a", "transform": {"path": "$..x"}}`, `{"sink": {"connector.class": "none"}}`, `{"topci": "a"}`,
	} {
		s.expect(t, 400, "PUT", "/buses/"+bus+"/rules/r", `{"pattern": {"type": ["x"]}, "targets": {"t": `+target+`}}`)
	}
	s.expect(t, 404, "POST", "/buses/none/events", "1", binary("1")...)
}

func deletedBusLeavesNothing(t *testing.T, s server, bus string) {
	hook := newReceiver(t, nil)
	targets := `{"hook": ` + hook.target() + `, "file": {"sink": {"connector.class": "file-sink", "file": "` + os.DevNull + `"}}}`
	s.putRule(t, bus, "all", `{"type": ["order"]}`, targets)
	s.publish(t, bus, event("1", "order", "1"))
	hook.await(t, 1)
	s.AwaitRunning(t, "bus."+bus+".all.file")

	s.expect(t, 204, "DELETE", "/buses/"+bus, "")

	s.expect(t, 404, "GET", "/buses/"+bus, "")
	s.expect(t, 404, "GET", "/connectors/bus."+bus+".all.file", "")
	testenv.Eventually(t, patience, "its topics are gone", func() bool {
		return !strings.Contains(s.expect(t, 200, "GET", "/api/v1/topics?q=bus."+bus, ""), "bus."+bus)
	})

	s.expect(t, 201, "PUT", "/buses/"+bus, `{}`)
	s.putRule(t, bus, "all", `{"type": ["order"]}`, targets)
	s.publish(t, bus, event("2", "order", "2"))
	hook.await(t, 2)
}
