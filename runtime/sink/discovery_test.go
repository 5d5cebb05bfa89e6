package sink

import (
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/runtime/kafka"
)

func TestMissingTopicsAreDescribed(t *testing.T) {
	existing := []string{"bank.orders", "shop.customers", "shop.orders"}
	mayRead := func(topic string) bool { return strings.HasPrefix(topic, "shop.") }

	for _, c := range []struct{ named, want string }{
		{"shop.order", "shop.order (did you mean shop.orders?)"},
		{"shop.orders,shop.orders2", "shop.orders2"},
		{"bank.order", "bank.order"},
	} {
		named := kafka.SplitList(c.named)

		got := describeMissingTopics(named, without(named, existing), existing, mayRead)

		if want := "these topics do not exist, and are read when they do: " + c.want; got != want {
			t.Errorf("topics=%s: got %q, want %q", c.named, got, want)
		}
	}
}

func TestMatchesFollowTheListings(t *testing.T) {
	matcher := topicMatcher{pattern: `shop\.(?!secret).*`, listing: &kafka.Listing{}}

	for i, c := range []struct{ names, want string }{
		{"bank shop.b shop.secret", "shop.b"},
		{"bank shop.a shop.b shop.c", "shop.a shop.b shop.c"},
		{"shop.a shop.c shop.secret", "shop.a shop.c"},
		{"", ""},
		{"shop.b", "shop.b"},
	} {
		err := matcher.update(&kafka.Listing{Names: strings.Fields(c.names), Version: i + 1})

		if err != nil || !slices.Equal(matcher.matches, strings.Fields(c.want)) {
			t.Errorf("of %q match %q (%v), want %q", c.names, matcher.matches, err, c.want)
		}
	}
}
