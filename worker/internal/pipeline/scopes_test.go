package pipeline

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestAScopeWaitsForATargetThatIsStarting(t *testing.T) {
	table := connectapi.TableStatus{Table: "shop.orders", Topic: "p.table.shop.orders"}
	for name, c := range map[string]struct {
		target    Side
		isAwaited bool
	}{
		"without a task yet":   {Side{}, true},
		"without a report yet": {Side{IsRunning: true}, true},
		"failed":               {Side{Failure: "it has failed"}, false},
		"unreachable":          {Side{IsRunning: true, IsUnreachable: true}, false},
		"with other tables":    {Side{IsRunning: true, Patterns: []string{"customers"}}, false},
	} {
		c.target.Name = "lake"

		got := State{}.hasUndecidedTarget(Flow{Prefix: "p", Targets: []Side{c.target}}, table)

		if got != c.isAwaited {
			t.Errorf("a target %s is awaited: %t, want %t", name, got, c.isAwaited)
		}
	}
}
