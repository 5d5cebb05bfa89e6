package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestAWaitOnlyMindsItsTargetsAndTables(t *testing.T) {
	current, behind := api.TableState{State: api.TableStreaming, Barrier: 5}, api.TableState{State: api.TableStreaming}
	failed := api.TableState{State: api.TableFailed, Cause: "the disk is full"}
	status := api.PipelineStatus{
		Source:  api.PipelineConnector{HasListed: true},
		Targets: []api.PipelineConnector{{Name: "lake"}, {Name: "search"}},
		Tables: []api.PipelineTable{
			{Name: "shop.orders", Source: &current, Targets: map[string]api.TableState{"lake": current, "search": behind}},
			{Name: "shop.users", Source: &current, Targets: map[string]api.TableState{"lake": failed}},
		},
	}

	for _, c := range []struct {
		targets, tables string
		code            exitCode
		text            string
	}{
		{"lake", "ord*", exitOK, ""},
		{"", "shop.orders", exitTimedOut, "shop.orders in target search"},
		{"lake", "", exitFinding, "the disk is full"},
		{"search", "users", exitUsage, "matches no table"},
		{"pond", "", exitUsage, "has no target"},
	} {
		goal := newCatchUpGoal()
		goal.barrier, goal.targets, goal.tables = 5, strings.Fields(c.targets), strings.Fields(c.tables)

		narrowed, err := goal.narrow(status)
		if isOver, _ := goal.check(narrowed, time.Now()); err == nil && !isOver {
			err = goal.timeoutError("shop", status)
		}

		if exitCodeOf(err) != c.code || err != nil && !strings.Contains(err.Error(), c.text) {
			t.Errorf("%+v: got the code %d and %v", c, exitCodeOf(err), err)
		}
	}
}
