package mysql

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
)

// ownMetrics are the metrics that other databases do not have. The alerts know log_retention_seconds by this name.
var ownMetrics = []connectapi.Metric{
	{Name: conditions.SkippedEvents, Counter: true, Help: "Events that could not be read, and were left out as configured."},
	{Name: conditions.ReplacedValues, Counter: true, Help: "Values that could not be sent as they are, such as zero dates."},
	{Name: conditions.UnloggedChanges, Counter: true, Help: "Statements that may have changed rows without logging them."},
	{Name: "log_retention_seconds", Unit: "seconds", Help: "How long the server keeps its binlog; 0: it does not say."},
	{Name: "schema_changes", Counter: true, Help: "Statements in the binlog that have changed definitions."},
}

// retentionInterval is how often the server is asked how long it keeps its log.
const retentionInterval = time.Minute

// measureRetention finds the retention of the log for all later reports.
func (t *task) measureRetention() {
	t.retentionReadAt = time.Now()
	if retention, err := t.conn.Retention(); err == nil { // a broken connection shows elsewhere
		t.status.SetMetrics(map[string]float64{"log_retention_seconds": retention.Duration.Seconds()})
	}
}
