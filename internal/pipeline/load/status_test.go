package load

import (
	"testing"
	"time"
)

func TestTheExpectedRangesFollowFromPlannedOrLoadedRows(t *testing.T) {
	for name, c := range map[string]struct {
		progress progress
		want     int64
	}{
		"a table":                    {progress{SplitRanges: 2, SplitRows: 2000, Rows: 1900}, 10},
		"a table that has grown":     {progress{SplitRanges: 20, SplitRows: 20_000, Rows: 20_000}, 21},
		"files":                      {progress{SplitRanges: 2, SplitRows: 2, Rows: 4000}, 5},
		"files before their rows":    {progress{SplitRanges: 2, SplitRows: 2}, 3},
		"all ranges have their ends": {progress{SplitRanges: 7, SplitRows: 7000, IsSplit: true}, 7},
	} {
		l := &load{progress: c.progress, table: &table{}}
		l.expectedRows = 10_000

		if got := (&Scheduler{}).progressOf(l, time.Now()).ExpectedRanges; got != c.want {
			t.Errorf("%s: %d ranges are expected, want %d", name, got, c.want)
		}
	}
}
