package cdc

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// observedTask keeps what it was last told to show.
type observedTask struct {
	noTask
	waitsFor, activity string
}

func (o *observedTask) Report(waitsFor string, _ map[string]float64) { o.waitsFor = waitsFor }
func (o *observedTask) ReportStatus(r connectapi.StatusReport)       { o.activity = r.Activity }

func TestLongWorkIsAnActivityAndNoWaitForTheServer(t *testing.T) {
	task := &observedTask{}
	status := newStatus(task, nil)
	status.report("streaming", "log.1:4", map[string]float64{})

	done := status.ShowWork("reading keys")
	during := *task
	done()

	if during.activity != "reading keys" || during.waitsFor != "" {
		t.Errorf("during the work, the task shows %q and waits for %q", during.activity, during.waitsFor)
	}
	if task.activity != "streaming; at log.1:4" {
		t.Errorf("afterwards it shows %q", task.activity)
	}
}
