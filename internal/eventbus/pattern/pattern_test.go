package pattern

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// verdictOf returns match, no or error.
func verdictOf(pattern, event string) string {
	single, err := NewSingle([]byte(pattern))
	if err != nil {
		return "error"
	}
	if isMatch, _ := single.Matches([]byte(event)); isMatch {
		return "match"
	}
	return "no"
}

// recordedVerdicts returns cases with the verdict, the pattern and the event. The oracle checks them too.
func recordedVerdicts(t *testing.T) (cases [][]string) {
	text, err := os.ReadFile("testdata/verdicts.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		cases = append(cases, strings.Split(strings.TrimSpace(line), "\t"))
	}
	return cases
}

func TestPatternsGiveTheRecordedVerdicts(t *testing.T) {
	cases := append(recordedVerdicts(t), // and what event-ruler does otherwise
		[]string{"match", `{"a":[{"numeric":["!=",1]}]}`, `{"a":2}`},
		[]string{"match", `{"a":[{"numeric":[">",1]}]}`, `{"a":1e999}`},
		[]string{"match", `{"a":[{"cidr":"10.0.0.7/32"}]}`, `{"a":"10.0.0.7"}`},
		[]string{"error", `{"a":[1],"a":[2]}`, `{}`})

	for _, c := range cases {
		if got := verdictOf(c[1], c[2]); got != c[0] {
			t.Errorf("%s on %s: got %s, want %s", c[1], c[2], got, c[0])
		}
	}
}

func TestErrorsNameThePath(t *testing.T) {
	_, err := Parse([]byte(`{"data": {"total": [1, {"numeric": [">"]}]}}`))
	if err == nil || !strings.HasPrefix(err.Error(), "data.total, element 2: numeric needs") {
		t.Errorf("got %v", err)
	}
}

// generator makes patterns and events from so few names and values that they often match.
type generator struct{ *rand.Rand }

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) text() string {
	return g.pick(`"x"`, `"xy"`, `"yx"`, `"Xy"`, `"y"`, `""`, `"1"`, `"xyx"`, `"é"`, `"true"`)
}

func (g generator) number() string { return g.pick("0", "1", "1.0", "2", "-1", "2.5", "1e1", "-2.5") }

func (g generator) scalar() string {
	return g.pick(g.text(), g.text(), g.number(), g.pick("null", "true", "false"))
}

func (g generator) list(least, most int, element func() string) string {
	elements := make([]string, least+g.IntN(most-least+1))
	for i := range elements {
		elements[i] = element()
	}
	return "[" + strings.Join(elements, ",") + "]"
}

func (g generator) object(value func() string) string {
	var members []string
	for _, i := range g.Perm(3)[:1+g.IntN(2)] {
		members = append(members, `"`+"abc"[i:i+1]+`":`+value())
	}
	return "{" + strings.Join(members, ",") + "}"
}

func (g generator) event(depth int) string {
	var value func() string
	value = func() string {
		switch n := g.IntN(10); {
		case n < 4 && depth > 0:
			return g.pick(g.event(depth-1), g.list(1, 3, func() string { return g.event(depth - 1) }))
		case n == 4:
			return g.list(0, 2, value)
		case n == 5:
			return g.pick(`"10.0.0.1"`, `"10.0.1.1"`, `"192.168.0.1"`, `"2001:db8:0:0:0:0:0:1"`)
		}
		return g.scalar()
	}
	return g.object(value)
}

func (g generator) filter() string {
	wildcard := g.pick(`"x*"`, `"*x"`, `"*y*"`, `"x*x"`, `"*"`, `"xy"`)
	return g.pick(g.scalar(), g.scalar(), `{"exists":true}`, `{"exists":`+g.pick("true", "false", "false")+`}`,
		`{"`+g.pick("prefix", "suffix", "equals-ignore-case")+`":`+g.text()+`}`,
		`{"`+g.pick("prefix", "suffix")+`":{"equals-ignore-case":`+g.text()+`}}`,
		`{"wildcard":`+wildcard+`}`,
		`{"cidr":`+g.pick(`"10.0.0.0/24"`, `"10.0.0.0/8"`, `"2001:db8::/32"`)+`}`,
		`{"numeric":["`+g.pick(">", ">=", "=", "<", "<=")+`",`+g.number()+`]}`,
		`{"numeric":["`+g.pick(">", ">=")+`",`+g.pick("-2.5", "0", "1")+`,"`+g.pick("<", "<=")+`",`+g.pick("1", "2", "10")+`]}`,
		`{"anything-but":`+g.pick(g.text(), g.number(), g.list(1, 2, g.text), g.list(1, 2, g.number))+`}`,
		`{"anything-but":{`+g.pick(`"wildcard":`+wildcard, g.pick(`"prefix":`, `"suffix":`, `"equals-ignore-case":`)+g.text())+`}}`)
}

func (g generator) pattern(depth int) string {
	if depth > 0 && g.IntN(8) == 0 {
		return `{"$or":` + g.list(2, 3, func() string { return g.pattern(depth - 1) }) + `}`
	}
	return g.object(func() string {
		if depth > 0 && g.IntN(3) == 0 {
			return g.pattern(depth - 1)
		}
		return g.list(1, 2, g.filter)
	})
}

func TestIndexFindsWhatEachPatternMatchesAlone(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(testenv.Seed(t), 0))}
	var m Matcher[string]
	var search Search[string]
	var entries []*Entry[string]

	for range testenv.Rounds(2000, 50_000) {
		text := g.pattern(2)
		if p, err := Parse([]byte(text)); err == nil {
			entries = append(entries, m.Add(p, text))
		}
		if i := g.IntN(150); i < len(entries) {
			m.Remove(entries[i])
			entries = slices.Delete(entries, i, i+1)
		}

		event := g.event(2)
		var got, want []string
		for _, result := range m.Match([]byte(event), &search) {
			got = append(got, result.Value)
		}
		for _, e := range entries {
			isMet := func(conditions []condition) bool { isMatch, _ := search.evaluate(conditions); return isMatch }
			if slices.ContainsFunc(e.alternatives, isMet) {
				want = append(want, e.value)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("for %s the index finds %v, want %v", event, got, want)
		}
	}

	for _, e := range entries {
		m.Remove(e)
	}
	if left := len(m.index) + len(m.unindexed) + len(m.root.children); left > 0 {
		t.Errorf("%d parts are left in an empty matcher", left)
	}
}

func TestWorkForOneEventIsBounded(t *testing.T) {
	many := func(element string) string { return "[" + strings.Repeat(element+",", 20_000) + element + "]" }
	unrelated := fmt.Sprintf(`{"a":%s,"b":%[1]s,"c":%[1]s}`, many(`{"x":1}`))
	if got := verdictOf(`{"a":{"x":[1]},"b":{"x":[1]},"c":{"x":[2]}}`, unrelated); got != "no" {
		t.Errorf("unrelated arrays give %s", got)
	}

	single, _ := NewSingle([]byte(`{"l":{"a":[1],"b":[1]}}`))
	if _, err := single.Matches([]byte(`{"l":` + many(`{"a":1},{"b":1}`) + `}`)); !errors.Is(err, ErrTooCostly) {
		t.Errorf("got %v", err)
	}

	single, _ = NewSingle([]byte(`{"a":[1]}`))
	if _, err := single.Matches([]byte(`{"a":[` + strings.Repeat("0,", maxValues) + `1]}`)); !errors.Is(err, ErrTooCostly) {
		t.Errorf("for a value beyond those that are collected, got %v", err)
	}
}

func TestElementsWithoutValuesAreNotKept(t *testing.T) {
	single, _ := NewSingle([]byte(`{"l":{"a":[1],"b":[1]}}`))
	others := strings.Repeat(`{"c":[{}]},`, 1000)

	for last, want := range map[string]bool{`{"a":1,"b":1}`: true, `{"a":1},` + others + `{"b":1}`: false} {
		isMatch, err := single.Matches([]byte(`{"l":[` + others + last + `]}`))
		if kept := len(single.search.elements); isMatch != want || err != nil || kept > 3 {
			t.Errorf("%.20s: got %v, %v, with %d elements; want %v", last, isMatch, err, kept, want)
		}
	}
}

func TestMatchAllocatesNothing(t *testing.T) {
	single, _ := NewSingle([]byte(`{"type":[{"prefix":"com."}],"data":{"total":[{"numeric":[">",1]}]}}`))
	event := []byte(sampleEvent(1))

	allocations := testing.AllocsPerRun(10, func() {
		if isMatch, _ := single.Matches(event); !isMatch {
			t.Error("it does not match")
		}
	})
	if allocations > 0 {
		t.Errorf("a match takes %v allocations", allocations)
	}
}
