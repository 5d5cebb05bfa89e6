package sink

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

type shownStatus struct{ waitingFor, activity string }

// statusWorker is a worker that only keeps what a task waits for and what it does.
type statusWorker struct {
	connectapi.TaskContext
	mu     sync.Mutex
	status shownStatus
}

func (w *statusWorker) Report(waitingFor string, _ map[string]float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status.waitingFor = waitingFor
}

func (w *statusWorker) ReportStatus(r connectapi.StatusReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status.activity = r.Activity
}

func (w *statusWorker) shown() shownStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}

func TestOnlyAVerySlowStepOnSomeRowsIsAWaitForTheTarget(t *testing.T) {
	orders := &replica.Table{Name: replica.Name{Table: "orders"}}
	working := shownStatus{activity: "the target is working on table orders"}

	for name, c := range map[string]struct {
		stored tablestate.State
		from   *replica.Table
		waits  string // after five minutes
	}{
		"a write":           {waits: "the target to write table orders"},
		"the end of a load": {stored: tablestate.State{IsLoading: true}},
		"a schema change":   {from: orders},
	} {
		synctest.Test(t, func(t *testing.T) {
			host := &statusWorker{}
			r := &storedTable{stored: c.stored}
			r.task = &table.Task{Meter: table.NewMeter(host), Status: connectapi.NewStatus(host)}

			end := r.showIfSlow(&replica.Step{Table: orders, From: c.from})
			for _, want := range []shownStatus{working, {waitingFor: c.waits, activity: working.activity}} {
				time.Sleep(4 * time.Minute)
				synctest.Wait()
				if host.shown() != want {
					t.Errorf("%s shows %+v, want %+v", name, host.shown(), want)
				}
			}

			if end(); host.shown() != (shownStatus{}) {
				t.Errorf("after %s the status shows %+v", name, host.shown())
			}
		})
	}
}
