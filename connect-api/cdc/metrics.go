package cdc

import (
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Metrics are the metrics that the driver reports. A source declares them in [connectapi.Info].
var Metrics = slices.Concat(progressMetrics, streamMetrics)

// streamMetrics say how a task gets on with the log. The alerts know connected and captured_until by these names.
var streamMetrics = []connectapi.Metric{
	{Name: "seconds_behind_source", Unit: "seconds", Help: "Age of the last transaction; 0 when all was read."},
	{Name: "bytes_behind_source", Unit: "bytes", Help: "Size of the binlog or WAL that was not read yet."},
	{Name: "connected", Help: "1 while the task reads from the server, and 0 while it connects again."},
	{Name: "disconnects", Counter: true, Help: "Times that reading was interrupted."},
	{Name: "captured_until", Unit: "seconds", Help: "Up to when the server's changes were read. Unix time."},
	{Name: "last_change_time", Unit: "seconds", Help: "When a change of a captured row was last read. Unix time."},
	{Name: "creates", Counter: true, Help: "Inserted rows of captured tables that were read from the binlog or WAL."},
	{Name: "updates", Counter: true, Help: "Updated rows."},
	{Name: "deletes", Counter: true, Help: "Deleted rows."},
	{Name: "transactions", Counter: true, Help: "Committed transactions that the server has sent."},
}

// logCounts count what a task has read from the log. They belong to its goroutine, so that counting takes no lock.
type logCounts struct {
	transactions              int64
	creates, updates, deletes int64
	reportedChanges           int64
}

// count counts a change, unless it is repeated.
func (c *logCounts) count(change *sourcedb.Change) {
	switch {
	case change.IsRepeated:
	case change.Operation == sourcedb.Create:
		c.creates++
	case change.Operation == sourcedb.Update:
		c.updates++
	case change.Operation == sourcedb.Delete:
		c.deletes++
	}
}

// addTo adds the counts to the metrics of a report.
func (c *logCounts) addTo(metrics map[string]float64) {
	metrics["creates"] = float64(c.creates)
	metrics["updates"] = float64(c.updates)
	metrics["deletes"] = float64(c.deletes)
	metrics["transactions"] = float64(c.transactions)

	if changes := c.creates + c.updates + c.deletes; changes != c.reportedChanges {
		c.reportedChanges = changes
		metrics["last_change_time"] = float64(time.Now().Unix())
	}
}
