package rules

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestTheListsOfTablesLeaveOutNoQuery(t *testing.T) {
	set, err := Parse(`[{"match":"*"}]`, "secret")
	if err != nil {
		t.Fatal(err)
	}
	set.Lists = func(name string) bool { return name == "shop.orders" }

	set.AddQuery(tablestream.Name{Namespace: "shop", Table: "totals"}, nil)

	for table, want := range map[string]bool{"orders": true, "totals": true, "customers": false} {
		if got := set.Selects(tablestream.Name{Namespace: "shop", Table: table}); got != want {
			t.Errorf("%s is selected: %t, want %t", table, got, want)
		}
	}
}
