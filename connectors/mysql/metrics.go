package mysql

import (
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
)

// logMetrics say how a task gets on with the log. The alerts know connected, captured_until and log_retention_seconds
// by these names.
var logMetrics = []connectapi.Metric{
	{Name: "connected", Help: "1 while the task reads from the server, and 0 while it connects again."},
	{Name: "disconnects", Counter: true, Help: "Times that reading was interrupted."},
	{Name: "captured_until", Unit: "seconds", Help: "Up to when the server's changes were read. Unix time."},
	{Name: "log_retention_seconds", Unit: "seconds", Help: "How long the server keeps its log; 0: it does not say."},
	{Name: "last_change_time", Unit: "seconds", Help: "When a change of a captured row was last read. Unix time."},
	{Name: "creates", Counter: true, Help: "Inserted rows of captured tables that were read from the log."},
	{Name: "updates", Counter: true, Help: "Updated rows."},
	{Name: "deletes", Counter: true, Help: "Deleted rows."},
	{Name: "transactions", Counter: true, Help: "Committed transactions that were read, of all tables."},
	{Name: "schema_changes", Counter: true, Help: "Statements in the log that have changed definitions."},
}

// retentionInterval is how often the server is asked how long it keeps its log.
const retentionInterval = time.Minute

// logCounts count what a task has read from the log. They belong to its goroutine, so that counting takes no lock.
type logCounts struct {
	creates, updates, deletes   int64
	transactions, schemaChanges int64

	reportedChanges int64
	retentionReadAt time.Time
}

func (c *logCounts) countChange(change *cdc.Change) {
	switch {
	case change.IsRepeated:
	case change.Operation == cdc.Create:
		c.creates++
	case change.Operation == cdc.Update:
		c.updates++
	case change.Operation == cdc.Delete:
		c.deletes++
	}
}

// addLogMetrics adds the counts to the metrics of a report. Now and then it measures the retention anew.
func (t *task) addLogMetrics(metrics map[string]float64) {
	c, now := &t.counts, time.Now()
	metrics["creates"] = float64(c.creates)
	metrics["updates"] = float64(c.updates)
	metrics["deletes"] = float64(c.deletes)
	metrics["transactions"] = float64(c.transactions)
	metrics["schema_changes"] = float64(c.schemaChanges)

	if changes := c.creates + c.updates + c.deletes; changes != c.reportedChanges {
		c.reportedChanges = changes
		metrics["last_change_time"] = float64(now.Unix())
	}
	if now.Sub(c.retentionReadAt) >= retentionInterval {
		t.measureRetention()
	}
}

// measureRetention finds the retention of the log for all later reports.
func (t *task) measureRetention() {
	t.counts.retentionReadAt = time.Now()
	if seconds, err := t.logRetention(); err == nil { // a broken connection shows elsewhere
		t.status.mu.Lock()
		defer t.status.mu.Unlock()
		t.status.counters["log_retention_seconds"] = seconds
	}
}

// logRetention returns for how many seconds the server keeps its log, or 0 if it does so for ever.
func (t *task) logRetention() (float64, error) {
	text, err := t.conn.Variable("binlog_expire_logs_seconds")
	if seconds, _ := strconv.ParseFloat(text, 64); seconds > 0 || err != nil {
		return seconds, err
	}

	text, err = t.conn.Variable("expire_logs_days") // older servers have only this
	days, _ := strconv.ParseFloat(text, 64)
	return days * 24 * 60 * 60, err
}
