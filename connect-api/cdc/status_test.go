package cdc

import (
	"errors"
	"reflect"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// reportedStatus is a task that keeps its last report.
type reportedStatus struct {
	noTask
	last connectapi.StatusReport
}

func (r *reportedStatus) ReportStatus(report connectapi.StatusReport) { r.last = report }

func TestOutcomesOfSignalsAreReportedAndFailuresAreShownInTheActivity(t *testing.T) {
	task := &reportedStatus{}
	status := newStatus(task, nil)

	status.signalAccepted("a")
	status.signalAccepted("b")
	status.signalFailed("b", errors.New("no key"))
	status.signalFailed("b", errors.New("no table"))
	status.report("streaming", "log.1:4", map[string]float64{})

	const activity = "streaming; signal b has failed: no key; signal b has failed: no table; at log.1:4"
	want := &connectapi.SignalOutcomes{Accepted: []string{"a", "b"}, Failed: map[string]string{"b": "no key"}}
	if task.last.Activity != activity {
		t.Errorf("the activity is %q", task.last.Activity)
	}
	if !reflect.DeepEqual(task.last.Signals, want) {
		t.Errorf("the typed outcomes are %+v", task.last.Signals)
	}
}
