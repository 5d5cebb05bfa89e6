package service

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/traffic"
)

func TestOnlyTheTargetOfAFailedTableHasAProblemAndALag(t *testing.T) {
	withShop(t, func(w *world) {
		w.change(func() {
			orders := w.replicas["a/orders"]
			orders.State, orders.VisibleRows, orders.Remedy = connectapi.TableFailed, connectapi.RowsComplete, connectapi.RemedyResync
		})
		time.Sleep(time.Minute)

		status := w.status()
		a, b, orders := status.Targets[0], status.Targets[1], status.Tables[1].Targets["a"]
		w.equal("failed and troubled tables", []int{a.FailedTables, a.TroubledTables, b.FailedTables, b.TroubledTables}, "[1 1 0 0]")
		w.equal("visible rows and remedy", []string{orders.VisibleRows, orders.Remedy}, "[complete resync]")

		series := must(w.leader.PipelineSeries(w.ctx, "shop", traffic.FiveMinutes))
		last := len(series.Times) - 1
		if ofA, ofB := *series.TargetDelays["a"][last], *series.TargetDelays["b"][last]; ofA < 30 || ofB != 0 {
			w.Errorf("the plotted lags are %v and %v", ofA, ofB)
		}
	})
}
