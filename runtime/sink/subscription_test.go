package sink

import "testing"

func TestMissingTopicsAreDescribed(t *testing.T) {
	existing := []string{"shop.orders", "shop.customers"}

	for _, c := range []struct{ key, value, want string }{
		{"topics", "shop.orders, shop.customers", ""},
		{"topics", "shop.order", "these topics do not exist, and are read when they do: shop.order (did you mean shop.orders?)"},
		{"topics", "shop.orders,shop.orders2", "these topics do not exist, and are read when they do: shop.orders2"},
		{"topics.regex", `shop\..*`, ""},
		{"topics.regex", "orders", "no topic matches topics.regex=orders so far; it must match a whole name"},
	} {
		if got := describeMissingTopics(map[string]string{c.key: c.value}, existing); got != c.want {
			t.Errorf("%s=%s: got %q, want %q", c.key, c.value, got, c.want)
		}
	}
}
