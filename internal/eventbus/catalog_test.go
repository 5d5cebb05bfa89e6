package eventbus

import (
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/eventbus/pattern"
)

func newService() *Service { return New(Config{Log: slog.New(slog.DiscardHandler)}) }

// As after compaction, the record of the bus comes last.
func TestRecordsOfVersion1AreRead(t *testing.T) {
	text, err := os.ReadFile("testdata/records-v1.tsv")
	if err != nil {
		t.Fatal(err)
	}
	s, keys := newService(), []string{}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(line, "\t")
		s.Apply(key, []byte(value))
		keys = append(keys, key)
	}

	b, record := s.lookUp("shop")
	matches := b.match([]byte(`{"type":"order"}`), &pattern.Search[*rule]{})
	if b.problem() != nil || len(matches) != 1 || matches[0].Value.owner != "user=ann" || record.group() != "bus.shop.uvwxyz2345" {
		t.Errorf("got %+v with the matches %+v: %v", record, matches, b.problem())
	}
	if b.targetOf("bus.shop.large.hook.abcdefghij") == nil || b.replays["again"].Ends["bus.shop"][0] != 42 {
		t.Errorf("got the queues %v and the replays %v", b.queued, b.replays)
	}

	for _, key := range keys {
		s.Apply(key, nil)
	}
	if len(s.buses) > 0 {
		t.Errorf("%v is left", s.buses)
	}
}

func TestRuleOfALaterVersionHoldsUpItsBus(t *testing.T) {
	s := newService()
	s.Apply("shop", []byte(`{"version":1,"id":"a","bus":{"name":"shop"}}`))
	b, _ := s.lookUp("shop")

	s.Apply("shop/rule/new", []byte(`{"version":2,"rule":{"pattern":{"a":[1]}}}`))
	before := b.problem()
	s.Apply("shop/rule/new", nil)

	if before == nil || b.problem() != nil {
		t.Errorf("the problem is %v with the rule, and %v without it", before, b.problem())
	}
}

// BenchmarkMemoryOfRules measures all that a worker keeps of 100,000 rules, each with three fields and a target.
func BenchmarkMemoryOfRules(b *testing.B) {
	const count = 100_000
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}

	for b.Loop() {
		before, s := heap(), newService()
		for i := range count {
			s.Apply(fmt.Sprint("shop/rule/rule-", i), fmt.Appendf(nil, `{"version":1,"rule":{"name":"rule-%d","pattern":`+
				`{"source":["/shops/%d"],"type":["com.example.order.%d"],"data":{"customer":{"id":["c-%[1]d"]}}},`+
				`"targets":{"out":{"topic":"orders"}}}}`, i, i%100, i%7))
		}

		b.ReportMetric((heap()-before)/1e6, "MB")
		if shop, _ := s.lookUp("shop"); len(shop.rules) != count || shop.problem() != nil {
			b.Fatal("not all rules were read")
		}
	}
}
