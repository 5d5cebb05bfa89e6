package pipelineclient

import (
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestProgressShowsTheRateAndTheTimeLeft(t *testing.T) {
	var rates loadRates
	for _, step := range []struct {
		second, rows int64
		want         string
	}{
		{0, 9000, "9000 of about 10000 rows"}, // of the last load
		{50, 0, "0 of about 10000 rows"},
		{60, 100, "100 of about 10000 rows"},
		{61, 400, "400 of about 10000 rows"},
		{70, 1150, "1150 of about 10000 rows, 105 rows/s, 1m25s left"},
		{90, 1150, "1150 of about 10000 rows, 35 rows/s, 4m13s left"},
		{160, 12100, "12100 rows, 120 rows/s"},
		{161, 10, "10 of about 10000 rows"},
	} {
		now := time.Unix(step.second, 0)
		r := TableRow{TableState: api.TableState{State: api.TableResyncing, Rows: step.rows, ExpectedRows: 10000}, Name: "orders", Target: "lake"}

		rates = rates.next([]TableRow{r}, now)

		if got := rates.describe(r, now); got != step.want {
			t.Errorf("after %d s the progress is %q, want %q", step.second, got, step.want)
		}
	}
}

func TestATableShowsNoRowsUntilItsTargetHasReportedIt(t *testing.T) {
	unreported := TableRow{TableState: api.TableState{State: api.TableLoading}}
	empty := TableRow{TableState: api.TableState{State: api.TableLoading, Table: "orders"}}

	if unreported.RowsCell() != "-" || empty.RowsCell() != "0" {
		t.Errorf("got %q and %q, want - and 0", unreported.RowsCell(), empty.RowsCell())
	}
}
