package sink

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// These count the records that are left out.
const (
	skippedDeletesMetric     = "skipped_deletes"
	skippedTruncationsMetric = "skipped_truncations"
	repeatedMetric           = "repeated"
)

var metrics = []connectapi.Metric{
	{Name: "written", Unit: "records", Counter: true, Help: "Records that have inserted or updated a row."},
	{Name: "deleted", Unit: "records", Counter: true, Help: "Records that have deleted a row, or emptied a table."},
	{Name: skippedDeletesMetric, Unit: "records", Counter: true, Help: "Deletes without delete.enabled."},
	{Name: skippedTruncationsMetric, Unit: "records", Counter: true, Help: "Truncate events without truncate.enabled."},
	{Name: repeatedMetric, Unit: "records", Counter: true, Help: "Records that exactly_once has left out."},
	{Name: "transactions", Counter: true, Help: "Batches that were committed."},
}

// count adds a batch that is committed to the metrics, and shows what the task has left out so far.
func (t *task) count() {
	b := t.batch
	var written, deleted int64
	for i := range b.Changes {
		switch c := &b.Changes[i]; {
		case c.Err != nil:
		case c.Verb == statements.Remove || c.Verb == statements.Truncate:
			deleted++
		default:
			written++
		}
	}
	t.Meter.Add("", "written", written)
	t.Meter.Add("", "deleted", deleted)
	t.Meter.Add("", "transactions", int64(min(len(b.Changes), 1)))

	t.skipped[repeatedMetric] = t.offsets.Repeated
	var parts []string
	for _, skipped := range []struct{ metric, text string }{
		{skippedDeletesMetric, "tombstones and delete events, since delete.enabled is false"},
		{skippedTruncationsMetric, "truncate events, since truncate.enabled is false"},
		{repeatedMetric, "records that the table of offsets counts as written"},
	} {
		t.Meter.Add("", skipped.metric, t.skipped[skipped.metric])
		if n := t.Meter.Count(skipped.metric); n > 0 {
			parts = append(parts, fmt.Sprintf("left out %d %s", n, skipped.text))
		}
	}
	if t.recovered += t.offsets.Recovered; t.recovered > 0 {
		parts = append(parts, fmt.Sprintf("went back for %d records that Kafka counts as written, "+
			"but the table of offsets does not", t.recovered))
	}
	t.Status.SetActivity(strings.Join(parts, "; "))
}
