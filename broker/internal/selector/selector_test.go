package selector

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// recordWith returns a record with headers, given as pairs of name and value.
func recordWith(t testing.TB, pairs ...string) *batch.Raw {
	var r batch.Record
	for i := 0; i < len(pairs); i += 2 {
		r.Headers = append(r.Headers, batch.Header{Key: pairs[i], Value: []byte(pairs[i+1])})
	}
	var raw batch.Raw
	b, err := new(batch.Builder).Add(r).Build()
	if err == nil {
		err = b.EachRaw(1<<20, func(r batch.Raw) error {
			raw = r
			return nil
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return &raw
}

func sample(t testing.TB) *batch.Raw {
	return recordWith(t, "TAGS", "paid", "region", "eu-west", "a", "5", "b", "10", "price", "19.5", "vip", "true", "v.lane", "v2",
		"x-y", "it's", "id", "9007199254740993", "empty", "", "like", "100%")
}

var verdicts = map[string]bool{
	"":              true,
	"TAGS = 'paid'": true,
	"tags = 'paid'": false,
	"TAGS is not null and TAGS in ('a','paid')": true,
	"TAGS NOT IN ('a', 'paid')":                 false,
	"a = 5 AND a = 5.0 AND a = 5L AND a = '5'":  true,
	"a = '5.0'":                             false,
	"a <> 5":                                false,
	"a > 4 AND a >= 5 AND a < 6 AND a <= 5": true,
	"a < b":                                 true,
	"a < '10'":                              false,
	"a BETWEEN 5 AND 7":                     true,
	"a NOT BETWEEN 5 AND 7":                 false,
	"price > 19 AND price < 1.96e+1":        true,
	"a > -1 AND -a < 0":                     true,
	"a + 1 * 2 = 7 AND (a + 1) * 2 = 12":    true,
	"a / 2 = 2.5":                           true,
	"a / 0 > 0 OR NOT a / 0 > 0":            false,
	"id = 9007199254740992":                 false,
	"id - 1 = 9007199254740992":             true,
	"id * id > 0":                           true,
	"vip AND vip = TRUE AND region <> true": true,
	"region > 5 OR NOT region > 5":          false,
	"region BETWEEN 'eu' AND 'ev'":          true,
	"region STARTSWITH 'eu' AND region ENDSWITH 'st' AND region CONTAINS '-'": true,
	"region NOT CONTAINS 'us'":           true,
	"region LIKE 'e_-%'":                 true,
	"region NOT LIKE 'e%x'":              true,
	"like like '100!%' escape '!'":       true,
	"v.lane = 'v2'":                      true,
	`"x-y" = 'it''s'`:                    true,
	"empty = '' AND empty IS NOT NULL":   true,
	"missing IS NULL AND missing = NULL": true,
	"missing = 'x'":                      false,
	"missing <> 'x'":                     false,
	"NOT missing = 'x'":                  false,
	"missing NOT IN ('x')":               false,
	"missing = 'x' OR a = 5":             true,
	"NOT (missing = 'x' AND a = 6)":      true,
	"NOT (missing = 'x' OR a = 6)":       false,
	"a = 6 AND a = 7 OR a = 5":           true,
	"a = 5 /* five */ -- and no more":    true,
	"1 = 1":                              true,
}

func TestConditions(t *testing.T) {
	record := sample(t)
	for condition, want := range verdicts {
		filter, err := SQL(condition)

		if err != nil || (filter == nil || filter(record)) != want {
			t.Errorf("%q: want %v, got the opposite or %v", condition, want, err)
		}
	}
}

func TestErrorsNameThePosition(t *testing.T) {
	for condition, want := range map[string]string{
		"a =":                            "at position 4: want a name, a string or a number, but the condition ends",
		"a = 5 b":                        `at position 7: want AND, OR or the end, not "b"`,
		"a != 5":                         "at position 3: '!' means nothing",
		"'é' = 'x":                       "at position 7: the closing ' is missing",
		"a IN (1)":                       "at position 7: want a string",
		"a NOT 5":                        "at position 7: want BETWEEN",
		"a = 5 AND 7":                    "at position 11: want a condition",
		"a = 1x":                         "at position 5: want a decimal number",
		"(a = 5":                         "at position 7: want )",
		"a = 5 /*":                       "at position 7: the comment does not end",
		"a LIKE 'x!' ESCAPE '!'":         "at position 8: the pattern ends",
		strings.Repeat("(", 100):         "at position 66: the condition is nested",
		strings.Repeat("NOT ", 100):      "nested more than 64",
		strings.Repeat("a = 5 OR ", 500): "more than 4096 bytes",
	} {
		if _, err := SQL(condition); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50q: got %v, want %q", condition, err, want)
		}
	}
}

func TestTags(t *testing.T) {
	for list, want := range map[string][2]bool{ // for a record with the tag paid, and for one without a tag
		"*": {true, true}, " ": {true, true}, "paid": {true}, "new || paid ||": {true}, "Paid||pai": {}, "a||*": {},
	} {
		filter, err := Tags("TAGS", list)

		if got := [2]bool{filter == nil || filter(sample(t)), filter == nil || filter(recordWith(t))}; err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", list, got, err, want)
		}
	}
	for _, list := range []string{"||", strings.Repeat("a||", 1<<20)} {
		if _, err := Tags("TAGS", list); err == nil {
			t.Errorf("%.20q was accepted", list)
		}
	}
}

func TestLikeAgreesWithRegularExpressions(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	random := rand.New(rand.NewPCG(testenv.Seed(t), 1))
	textOf := func(alphabet ...string) (text string) {
		for range random.IntN(8) {
			text += alphabet[random.IntN(len(alphabet))]
		}
		return text
	}

	for range testenv.Rounds(3000, 100_000) {
		like, text := textOf("a", "é", "%", "_"), textOf("a", "é", "b")
		p, err := compilePattern(like, "")

		want := regexp.MustCompile("^" + strings.NewReplacer("%", ".*", "_", ".").Replace(like) + "$").MatchString(text)
		if err != nil || p.matches([]byte(text)) != want {
			t.Fatalf("%q LIKE %q: want %v, got the opposite or %v", text, like, want, err)
		}
	}
}

// FuzzSQL checks that no record matches both a condition and its negation.
func FuzzSQL(f *testing.F) {
	for condition := range verdicts {
		f.Add(condition)
	}
	record := sample(f)
	f.Fuzz(func(t *testing.T, condition string) {
		filter, _ := SQL(condition)
		negation, _ := SQL("NOT (" + condition + "\n)")
		if filter != nil && negation != nil && filter(record) && negation(record) {
			t.Errorf("%q and its negation both match", condition)
		}
	})
}

func BenchmarkThreeComparisons(b *testing.B) {
	record := recordWith(b, "UNIQ_KEY", "0123456789ABCDEF0123456789ABCDEF01", "TAGS", "paid", "a", "5", "region", "eu")
	filter, _ := SQL("TAGS = 'paid' AND a > 3 AND region IN ('eu', 'us')")
	for b.Loop() {
		filter(record)
	}
}
