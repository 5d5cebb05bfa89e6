package amqp

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/golden"
)

func randomWords(r *rand.Rand, most int, choices ...string) (chosen []string) {
	for range r.IntN(most + 1) {
		chosen = append(chosen, choices[r.IntN(len(choices))])
	}
	return chosen
}

func TestAddressesHaveValidTopicNamesThatNeverCollide(t *testing.T) {
	r, owners := rand.New(rand.NewPCG(1, 2)), map[string]address{}
	name := func() string {
		parts := randomWords(r, 3, "/", ".", "_", "-", "2e", "5f", "default", "queue", "\xff", strings.Repeat("é", 30))
		return strings.Join(parts, "")
	}
	for range 20_000 {
		a := address{[]kind{kindQueue, kindExchange}[r.IntN(2)], name(), name()}
		key := strings.ReplaceAll(a.resource(), ".", "_")
		if err := topic.CheckName(a.resource()); err != nil || cmp.Or(owners[key], a) != a {
			t.Fatalf("%s has the name of %s, or %v", a, owners[key], err)
		}
		owners[key] = a
	}
}

func matchesByDefinition(pattern, key []string) bool {
	switch {
	case len(pattern) == 0:
		return len(key) == 0
	case pattern[0] == "#":
		return matchesByDefinition(pattern[1:], key) || len(key) > 0 && matchesByDefinition(pattern, key[1:])
	}
	return len(key) > 0 && (pattern[0] == "*" || pattern[0] == key[0]) && matchesByDefinition(pattern[1:], key[1:])
}

func TestTopicPatternsMatchAsDefined(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		pattern, key := randomWords(r, 5, "a", "b", "", "*", "#"), randomWords(r, 5, "a", "b", "")
		if slices.Equal(pattern, []string{""}) || slices.Equal(key, []string{""}) {
			continue // one empty word can't be written
		}
		if got := matchesTopic(strings.Join(pattern, "."), strings.Join(key, ".")); got != matchesByDefinition(pattern, key) {
			t.Fatalf("%q on %q: got %v", pattern, key, got)
		}
	}
}

func TestDefinitionsKeepTheirFormat(t *testing.T) {
	jobs := address{kindQueue, "/", "my_jobs-1.eu"}
	var text []byte
	for _, d := range []definition{
		{address: address{kindExchange, "a.b", "logs"}, exchangeType: typeTopic, isInternal: true},
		{address: jobs, topicID: topic.ID{1, 2}, isExclusive: true},
		{address: address{kindBinding, "/", "logs"}, destination: jobs, routingKey: "a.#"},
	} {
		d.isDurable, d.user, d.arguments = true, "shop", wire.Table{"n": wire.Int(1)}
		if got, err := decodeDefinition(d.encode()); err != nil || !reflect.DeepEqual(got, d) {
			t.Errorf("got %#v, %v", got, err)
		}
		text = fmt.Appendf(text, "%s\n%x\n%x\n", d.resource(), d.creation().Payload, d.deletion().Payload)
	}
	golden.Compare(t, "definitions.txt", text)
}
