package queues

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/rocketmq"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestPagesListTheKeys(t *testing.T) {
	for pair := range slices.Chunk(append(slices.Clip(Connectors), rocketmq.Source, rocketmq.Sink), 2) {
		source, err := pair[0].Definition()
		must(t, err)
		sink, err := pair[1].Definition()
		must(t, err)

		var page keypage.Page
		page.AddKeys("Settings of both", keysOf(source, sink, true))
		page.AddKeys("Settings of the source", keysOf(source, sink, false))
		page.AddKeys("Settings of the sink", keysOf(sink, source, false))
		page.WriteString("\nThey also have [the settings of all connectors](../reference/settings.md).\n")
		addOtherKeys(&page, slices.Concat(source.OtherKeys, sink.OtherKeys))

		document := "connectors/" + strings.TrimSuffix(source.Name, "-source") + ".md"
		page.Compare(t, document, "go test ./connectors/queues -run Pages -update")
	}
}

// keysOf returns the keys of a connector that another one has too, or those that it lacks.
func keysOf(own, other *connectapi.Definition, isShared bool) []connectapi.ConfigKey {
	return slices.DeleteFunc(slices.Clone(own.Config.Keys()), func(key connectapi.ConfigKey) bool {
		_, hasIt := other.Config.Key(key.Name)
		return hasIt != isShared
	})
}

func addOtherKeys(page *keypage.Page, keys []connectapi.OtherKey) {
	if len(keys) > 0 {
		page.AddTable("Other settings of the Java connectors", "pattern", "what happens")
	}
	for i, key := range keys {
		if slices.Index(keys, key) < i {
			continue
		}
		effect := "no effect: " + key.Ignored
		if key.Refused != "" {
			effect = "refused: " + key.Refused
		}
		page.AddRow("`"+key.Pattern+"`", effect)
	}
}

// testConnectors runs the tests that need no worker.
func (b *broker) testConnectors(t *testing.T) {
	t.Run("SourceAcceptance", b.testSourceAcceptance)
	t.Run("SinkAcceptance", b.testSinkAcceptance)
	t.Run("KeysAndHeadersComeBack", b.testKeysAndHeaders)
	if b.oversized > 0 {
		t.Run("OversizedMessageFailsAlone", b.testOversizedMessage)
	}
}

func (b *broker) testSourceAcceptance(t *testing.T) {
	b.create(t, "read")
	acceptance.Run(t, acceptance.QueueSource{
		Binary:    b.binary(t),
		Connector: b.protocol + "-source",
		Config:    b.source("read"),
		Wrong:     with(b.source("read"), b.wrongKey, b.wrongValue),
		WrongKey:  b.wrongKey,
		Produce: func(t *testing.T, from, n int) {
			b.publish(t, "read", n, func(i int) []byte { return numbered(from + i) })
		},
		Want: acceptance.RecordText,
	})
}

func (b *broker) testSinkAcceptance(t *testing.T) {
	b.create(t, "written")
	hasCome := map[string]bool{}
	isMissing := func(n int) bool {
		for i := range n {
			if !hasCome[acceptance.RecordText(i)] {
				return true
			}
		}
		return false
	}

	acceptance.Run(t, acceptance.Sink{
		Binary:    b.binary(t),
		Connector: b.protocol + "-sink",
		Config:    b.sink("written"),
		Wrong:     with(b.sink("written"), b.wrongKey, b.wrongValue),
		WrongKey:  b.wrongKey,
		Check: func(t *testing.T, n int) {
			if isMissing(n) {
				b.consume(t, "written", func(body []byte) bool { hasCome[string(body)] = true; return isMissing(n) })
			}
		},
		Bad: func() (key, value connectapi.Value) {
			if b.oversized == 0 {
				return key, connectapi.NewValue(connectapi.BytesSchema, []byte("\xff is no text"))
			}
			return key, text(strings.Repeat("x", b.oversized))
		},
	})
}

func (b *broker) testKeysAndHeaders(t *testing.T) {
	b.create(t, "headers")
	want := record{key: "k-1", value: "grüße", headers: map[string]string{"trace": "007", "color": "grün"}}

	b.openSink(t, with(b.sink("headers"), b.forwarding...)).write(want)
	got := b.openSource(t, b.source("headers")).records(1)[0]

	if b.keyHeader != "" {
		want.headers[b.keyHeader] = want.key
	}
	maps.DeleteFunc(got.headers, func(name, _ string) bool { return want.headers[name] == "" })
	if got.value != want.value || !maps.Equal(got.headers, want.headers) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func (b *broker) testOversizedMessage(t *testing.T) {
	b.create(t, "sizes")
	sink := b.openSink(t, b.sink("sizes"))

	sink.write(record{value: "a"}, record{value: strings.Repeat("x", b.oversized)}, record{value: "b"}, record{value: "c"})

	sink.expectFailures(map[int64]string{1: ""})
	b.expectBodies(t, "sizes", "a", "b", "c")
}

// expectFailures checks which records have failed, and a part of each reason.
func (s *sinkTask) expectFailures(want map[int64]string) {
	s.t.Helper()
	if !maps.EqualFunc(s.failures, want, strings.Contains) {
		s.t.Errorf("these records have failed: %v; want %v", s.failures, want)
	}
}

// expectBodies consumes until each body has come. Any other fails the test.
func (b *broker) expectBodies(t *testing.T, destination string, bodies ...string) {
	t.Helper()
	missing := slices.Clone(bodies)
	b.consume(t, destination, func(body []byte) bool {
		if !slices.Contains(bodies, string(body)) {
			t.Errorf("an unexpected message has come: %.100q", body)
		}
		missing = slices.DeleteFunc(missing, func(m string) bool { return m == string(body) })
		return len(missing) > 0
	})
}

// expectFinding checks that validation has a text at a key, and no password.
func (b *broker) expectFinding(t *testing.T, kind string, c config, key, want string) {
	t.Helper()
	validation, err := plugintest.Start(t, host.Options{Path: b.binary(t)}).Validate(t.Context(), b.protocol+"-"+kind, c)
	must(t, err)

	var got string
	for _, finding := range validation.Findings {
		if finding.Key == key || want == "" {
			got += strings.Join(slices.Concat(finding.Errors, finding.Warnings), "; ")
		}
	}
	isAsWanted := strings.Contains(got, want) && (want != "" || got == "")
	if !isAsWanted || strings.Contains(fmt.Sprint(validation), testenv.QueuePassword) {
		t.Errorf("validation says %+v, want %q at %s", validation.Findings, want, key)
	}
}

// testExample applies the example, which copies the messages of orders to orders-copy through a topic.
func (b *broker) testExample(t *testing.T) {
	b.create(t, "orders")
	b.create(t, "orders-copy")
	worker := testenv.NewPenstock(t, []string{b.plugin})
	worker.Start(t)
	example, err := os.ReadFile("../../examples/queues/" + b.protocol + ".yaml")
	must(t, err)
	bin, err := testenv.Build()
	must(t, err)

	apply := exec.Command(bin+"/penstock", "connector", "apply", "-f", "-", "--url", worker.REST)
	apply.Stdin = strings.NewReader(strings.NewReplacer(b.exampleAddress...).Replace(string(example)))
	if output, err := apply.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	b.publish(t, "orders", 2, numbered)

	b.expectBodies(t, "orders-copy", "record 0", "record 1")
}
