package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

// statusWithTable returns a status whose only table has a state, such as "failed:cause". With "gone" it has no table, and with
// "starting" its connectors have not listed their tables yet.
func statusWithTable(step string) api.PipelineStatus {
	status := api.PipelineStatus{Name: "shop", Targets: []api.PipelineConnector{{Name: "copy", HasListed: step != "starting"}}}
	status.Source.HasListed = step != "starting"
	if state, cause, _ := strings.Cut(step, ":"); step != "starting" && step != "gone" {
		targets := map[string]api.TableState{"copy": {State: state, Cause: cause}}
		status.Tables = []api.PipelineTable{{Name: "orders", Topic: "t", Targets: targets}}
	}
	return status
}

func TestEventsTellWhatHasHappenedToATable(t *testing.T) {
	for steps, want := range map[string]string{
		"loading streaming streaming":                          "",
		"paused:key paused:key loading streaming":              "paused:key streaming:",
		"streaming failed:check resyncing:check streaming":     "failed:check resyncing:check resynced:",
		"streaming dropped:ddl gone":                           "dropped:ddl",
		"streaming gone":                                       "dropped:it is no longer part of the pipeline",
		"failed:check starting loading failed:check streaming": "failed:check streaming:",
		"streaming starting loading streaming":                 "",
		"dropped":                                              "",
	} {
		var log EventLog
		for step := range strings.FieldsSeq(steps) {
			log.Observe(statusWithTable(step), time.Now())
		}

		var got []string
		for _, e := range slices.Backward(log.Events()) {
			got = append(got, e.Kind+":"+e.Cause)
			if e.Pipeline != "shop" || e.Table != "orders" || e.Target != "copy" {
				t.Errorf("an event is %+v", e)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q leads to %q, want %q", steps, got, want)
		}
	}
}

func TestOnlyTheLatestEventsAreKept(t *testing.T) {
	var log EventLog

	for i := range api.MaxTableEvents {
		log.Observe(statusWithTable("streaming"), time.Now())
		log.Observe(statusWithTable(fmt.Sprint("failed:", i, strings.Repeat(" ", 10_000))), time.Now())
	}

	events := log.Events()
	if cause := events[0].Cause; len(events) != api.MaxTableEvents || strings.TrimSpace(cause) != "199" || len(cause) > 500 {
		t.Errorf("there are %d events, and the latest has the cause %.20q of %d bytes", len(events), cause, len(cause))
	}
}
