package pipelineclient

import (
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestACauseIsPrintedOnceUntilItsProblemHasEnded(t *testing.T) {
	var out strings.Builder
	shown := NewProgress(&out, &PrintedCauses{})
	show := func(state api.TableState) {
		table := api.PipelineTable{Name: "a", Targets: map[string]api.TableState{"x": state, "y": state}}
		shown.update(api.PipelineStatus{Tables: []api.PipelineTable{table}}, time.Time{})
	}
	paused := api.TableState{State: api.TablePaused, Cause: "it has no key"}

	show(paused)
	show(paused)
	show(api.TableState{State: api.TableStreaming})
	show(paused)

	if want := strings.Repeat("a in x: paused: it has no key\na in y: paused (see above)\n", 2); out.String() != want {
		t.Errorf("got:\n%swant:\n%s", out.String(), want)
	}
}
