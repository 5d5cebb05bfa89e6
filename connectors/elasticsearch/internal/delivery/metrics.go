package delivery

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
)

// Metrics are what a task reports. The first four are also reported for each index.
var Metrics = []connectapi.Metric{
	{Name: "documents", Counter: true, Help: "Documents written or deleted."},
	{Name: "bytes", Unit: "bytes", Counter: true, Help: "Bytes that were sent for those documents, before compression."},
	{Name: "errors", Counter: true, Help: "Documents that were sent, and failed or were dropped."},
	{Name: "commit_lag_seconds", Unit: "seconds", Help: "How long the oldest document has waited to be written."},
	{Name: "requests", Counter: true, Help: "Bulk requests sent."},
	{Name: "retries", Counter: true, Help: "Bulk requests sent again, whole or in part."},
	{
		Name:    "version_conflicts",
		Counter: true,
		Help:    "Writes that Elasticsearch left out because it had the version, or a newer one, as after a replay.",
	},
	{Name: "malformed", Counter: true, Help: "Documents that Elasticsearch refused."},
	{Name: "splits", Counter: true, Help: "Bulk requests that were too large, or refused as a whole, and sent in halves."},
	{Name: "buffered_records", Help: "Records held."},
	{Name: "buffered_bytes", Unit: "bytes", Help: "Bytes of documents held."},
	{Name: "requests_allowed", Help: "Bulk requests that may be under way at once: fewer while the server is overloaded."},
}

// startCounters makes the counters show before anything is counted.
func (d *Sender) startCounters() {
	for _, m := range Metrics {
		if m.Counter {
			d.env.Meter.Add("", m.Name, 0)
		}
	}
}

// countWritten counts documents that Elasticsearch has taken. Neighbors of the same index are counted together.
func (d *Sender) countWritten(items ...action.Item) {
	var documents, bytes int64
	for i := range items {
		documents, bytes = documents+1, bytes+int64(items[i].Size())
		if next := i + 1; next == len(items) || items[next].Table != items[i].Table {
			d.count(items[i].Table, documents, bytes, 0)
			documents, bytes = 0, 0
		}
	}
}

func (d *Sender) count(index string, documents, bytes, failures int64) {
	d.env.Meter.Add(index, "documents", documents)
	d.env.Meter.Add(index, "bytes", bytes)
	d.env.Meter.Add(index, "errors", failures)
}

// Report sets the gauges, and sends the metrics to the worker.
func (d *Sender) Report() {
	d.reportMu.Lock() // so that older values do not replace newer ones
	defer d.reportMu.Unlock()

	records, bytes := d.Queue.Held()
	d.env.Meter.Set("buffered_records", float64(records))
	d.env.Meter.Set("buffered_bytes", float64(bytes))
	d.env.Meter.Set("requests_allowed", float64(d.requestLimit.Limit()))
	d.env.Meter.SetByTable("commit_lag_seconds", d.base.Lags())
	d.env.Meter.Report()
}
