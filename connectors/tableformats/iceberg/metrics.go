package iceberg

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
)

var metrics = []connectapi.Metric{
	{Name: "commits", Help: "Snapshots with records.", Counter: true},
	{Name: "rows", Help: "Rows in committed data files.", Counter: true},
	{Name: "bytes", Unit: "bytes", Help: "Bytes of committed data files.", Counter: true},
	{Name: "errors", Help: "Records and commits that have failed.", Counter: true},
	{Name: "commit_lag_seconds", Unit: "seconds", Help: "How long the oldest record has waited for its commit."},
	{Name: "buffered", Unit: "bytes", Help: "Memory of the rows that wait."},
	{Name: "skipped", Help: "Records that were left out because their table has them already.", Counter: true},
	{Name: "compacted", Unit: "bytes", Help: "Bytes that compactions have written.", Counter: true},
	{Name: "upkeep_errors", Help: "Runs of table maintenance that have failed.", Counter: true},
}

// report sends the metrics and the activity to the worker.
func (t *task) report() {
	t.Meter.Set("buffered", float64(t.BufferedBytes))
	t.Meter.Set("compacted", float64(t.Housekeeper.CompactedBytes.Load()))
	t.Meter.Set("upkeep_errors", float64(t.Housekeeper.Failures.Load()))
	t.Meter.SetByTable("commit_lag_seconds", t.Lags())

	t.Conditions.ShowWhile(status.CodeUpkeepFailed, t.Housekeeper.LastFailure())
	t.Conditions.ShowWhile(status.CodeIdleSetting, t.named.warning(t.Writers))
	t.Conditions.ShowActivity()
}
