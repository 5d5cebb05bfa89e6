package pipelineclient

import (
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestANarrowLineKeepsTheTimeThatIsLeft(t *testing.T) {
	now, row := time.Now(), TableRow{TableState: api.TableState{State: api.TableLoading, ExpectedRows: 100_000, ExpectedRanges: 9}}
	var rates loadRates
	for range 4 {
		now, row.Rows = now.Add(time.Second), row.Rows+10_000
		rates = rates.next([]TableRow{row}, now)
	}

	for width, want := range map[int]string{32: "40000 rows, 7s left", 50: "40000 of about 100000 rows, 10000 rows/s, 7s left"} {
		if got := rates.describeWithin(row, now, width); got != want {
			t.Errorf("%d columns have %q, want %q", width, got, want)
		}
	}
}
