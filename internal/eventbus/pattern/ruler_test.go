package pattern

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// runRuler returns the words that testdata/Ruler.java prints for some files, which are given by their lines.
func runRuler(t testing.TB, mode string, files ...[]string) []string {
	testenv.Need(t, "event-ruler")
	args := []string{"-Xmx2g", "-Dfile.encoding=UTF-8", "-cp", filepath.Join(testenv.Cache(), "event-ruler/lib/*"), "testdata/Ruler.java", mode}
	for _, lines := range files {
		path := filepath.Join(t.TempDir(), "lines")
		if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, path)
	}

	command := exec.CommandContext(t.Context(), "java", args...)
	command.Stderr = t.Output()
	output, err := command.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(output))
}

func TestPatternsAgreeWithEventRuler(t *testing.T) {
	tier.In(t, tier.Oracle)
	var cases []string
	for _, c := range recordedVerdicts(t) {
		cases = append(cases, c[1]+"\t"+c[2])
	}
	g := generator{rand.New(rand.NewPCG(testenv.Seed(t), 0))}
	for range 50_000 {
		cases = append(cases, g.pattern(2)+"\t"+g.event(2))
	}

	verdicts := runRuler(t, "verdicts", cases)

	// For about one pattern in 10,000, event-ruler contradicts itself: it mixes up filters that share a field. So where
	// the verdicts differ, it is asked again about each choice of one filter for each field.
	counts, doubtful, choices := map[string]int{}, map[int][2]int{}, []string{cases[0]}
	for i, c := range cases {
		pattern, event, _ := strings.Cut(c, "\t")
		got := verdictOf(pattern, event)
		if counts[got]++; got == verdicts[i] {
			continue
		}
		if got == "error" || verdicts[i] == "error" {
			t.Fatalf("%s: got %s, and event-ruler %s", pattern, got, verdicts[i])
		}

		first := len(choices)
		for _, members := range expand("", []byte(pattern)) {
			choices = append(choices, "{"+strings.Join(members, ",")+"}\t"+event)
		}
		doubtful[i] = [2]int{first, len(choices)}
	}

	again := runRuler(t, "verdicts", choices)
	for i, span := range doubtful {
		if slices.Contains(again[span[0]:span[1]], "match") == (verdicts[i] == "match") {
			t.Errorf("%s: only event-ruler says %s", cases[i], verdicts[i])
		}
	}
	t.Logf("%d cases with the verdicts %v; %d were asked again", len(cases), counts, len(doubtful))
}

// expand returns the members of patterns with one filter for each field, of which one matches if a pattern does.
func expand(prefix string, pattern []byte) [][]string {
	all := [][]string{nil}
	for name, value := range rawjson.Members(pattern) {
		var choices [][]string
		if value[0] == '{' {
			choices = expand(prefix+string(name)+".", value)
		}
		for element := range rawjson.Elements(value) {
			if string(name) == "$or" {
				choices = append(choices, expand(prefix, element)...)
			} else {
				choices = append(choices, []string{fmt.Sprintf(`"%s%s":[%s]`, prefix, name, element)})
			}
		}

		var combined [][]string
		for _, earlier := range all {
			for _, choice := range choices {
				combined = append(combined, slices.Concat(earlier, choice))
			}
		}
		all = combined
	}
	return all
}

func samplePattern(i int) string {
	return fmt.Sprintf(`{"source":["/shops/%d"],"type":["com.example.order.%d"],"data":{"customer":{"id":["c-%d"]}}}`, i%100, i%7, i)
}

// sampleEvent returns an event of about 600 bytes that matches only samplePattern(i).
func sampleEvent(i int) string {
	item := `{"sku":"A-1000-XL","name":"A shirt with long sleeves","count":2,"price":19.99}`
	return fmt.Sprintf(`{"specversion":"1.0","id":"0b8f2c1e-6a57-4f0e-9d3b-%012d","source":"/shops/%d","type":"com.example.order.%d",`+
		`"time":"2026-11-29T10:00:00Z","datacontenttype":"application/json","data":{"total":119.94,"currency":"EUR",`+
		`"items":[%s,%[4]s,%[4]s],"note":"Leave it with the neighbours","customer":{"name":"Ann Example","city":"Cologne","id":"c-%[1]d"}}}`,
		i, i%100, i%7, item)
}

// BenchmarkBesideRuler checks the JSON of each event too, as event-ruler's parser does.
func BenchmarkBesideRuler(b *testing.B) {
	for _, count := range []int{1, 1000, 100_000} {
		b.Run(fmt.Sprint(count, "-rules"), func(b *testing.B) {
			var m Matcher[int]
			var patterns, events []string
			for i := range count {
				patterns = append(patterns, samplePattern(i))
				p, err := Parse([]byte(patterns[i]))
				if err != nil {
					b.Fatal(err)
				}
				m.Add(p, i)
			}
			for range 5000 {
				events = append(events, sampleEvent(rand.IntN(count)))
			}

			var ours, theirs, matches float64
			for b.Loop() {
				ours = max(ours, measure(b, &m, events), measure(b, &m, events))
			}
			if _, err := fmt.Sscan(strings.Join(runRuler(b, "speed", patterns, events), " "), &theirs, &matches); matches != 1 {
				b.Fatalf("event-ruler finds %v matches for an event: %v", matches, err)
			}
			b.ReportMetric(ours, "events/s")
			b.ReportMetric(theirs, "ruler-events/s")
			b.ReportMetric(ours/theirs, "x-ruler")
		})
	}
}

// measure returns the events that are matched in a second.
func measure(b *testing.B, m *Matcher[int], events []string) float64 {
	var search Search[int]
	var event []byte
	start, count := time.Now(), 0
	for ; time.Since(start) < time.Second; count += len(events) {
		for _, text := range events {
			event = append(event[:0], text...)
			if err := rawjson.Check(event); err != nil || len(m.Match(event, &search)) != 1 {
				b.Fatalf("%s does not match one rule: %v", event, err)
			}
		}
	}
	return float64(count) / time.Since(start).Seconds()
}
