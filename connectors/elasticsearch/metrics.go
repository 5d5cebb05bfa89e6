package elasticsearch

import connectapi "github.com/penstockio/penstock/connect-api"

// metrics are what a task reports. The first four are also reported for each index.
var metrics = []connectapi.Metric{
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
func (t *task) startCounters() {
	for _, m := range metrics {
		if m.Counter {
			t.Meter.Add("", m.Name, 0)
		}
	}
}

// countWritten counts documents that Elasticsearch has taken. Neighbors of the same index are counted together.
func (t *task) countWritten(items ...item) {
	var documents, bytes int64
	for i := range items {
		documents, bytes = documents+1, bytes+int64(items[i].Size())
		if next := i + 1; next == len(items) || items[next].Table != items[i].Table {
			t.count(items[i].Table, documents, bytes, 0)
			documents, bytes = 0, 0
		}
	}
}

func (t *task) count(index string, documents, bytes, failures int64) {
	t.Meter.Add(index, "documents", documents)
	t.Meter.Add(index, "bytes", bytes)
	t.Meter.Add(index, "errors", failures)
}

// report sets the gauges, and sends the metrics to the worker.
func (t *task) report() {
	t.reportMu.Lock() // so that older values do not replace newer ones
	defer t.reportMu.Unlock()

	records, bytes := t.queue.Held()
	t.Meter.Set("buffered_records", float64(records))
	t.Meter.Set("buffered_bytes", float64(bytes))
	t.Meter.Set("requests_allowed", float64(t.requestLimit.Limit()))
	t.Meter.SetByTable("commit_lag_seconds", t.Lags())
	t.Meter.Report()
}
