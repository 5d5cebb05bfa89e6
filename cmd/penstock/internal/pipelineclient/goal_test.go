package pipelineclient

import (
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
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
		code            exit.Code
		text            string
	}{
		{"lake", "ord*", exit.OK, ""},
		{"", "shop.orders", exit.TimedOut, "shop.orders in target search"},
		{"lake", "", exit.Finding, "the disk is full"},
		{"search", "users", exit.Usage, "matches no table"},
		{"pond", "", exit.Usage, "has no target"},
	} {
		goal := NewCatchUpGoal()
		goal.Barrier, goal.Targets, goal.Tables = 5, strings.Fields(c.targets), strings.Fields(c.tables)

		narrowed, err := goal.narrow(status)
		if isOver, _ := goal.Check(narrowed, time.Now()); err == nil && !isOver {
			err = goal.TimeoutError("shop", status)
		}

		if exit.CodeOf(err) != c.code || err != nil && !strings.Contains(err.Error(), c.text) {
			t.Errorf("%+v: got the code %d and %v", c, exit.CodeOf(err), err)
		}
	}
}
