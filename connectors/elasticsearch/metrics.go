package elasticsearch

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connect-api"
)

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

// counters count for the whole task.
type counters struct {
	requests, retries, conflicts, malformed, splits atomic.Int64
}

// documentCounts say what became of the documents of one index, or of all.
type documentCounts struct {
	documents, bytes, errors int64
}

func (c documentCounts) plus(other documentCounts) documentCounts {
	return documentCounts{c.documents + other.documents, c.bytes + other.bytes, c.errors + other.errors}
}

func (c documentCounts) values(commitLag time.Duration) map[string]float64 {
	return map[string]float64{
		"documents":          float64(c.documents),
		"bytes":              float64(c.bytes),
		"errors":             float64(c.errors),
		"commit_lag_seconds": commitLag.Seconds(),
	}
}

// indexCounts count for each index. All lanes share them.
type indexCounts struct {
	mu      sync.Mutex
	total   documentCounts
	byIndex map[string]documentCounts
	changed map[string]bool // the indices that the next report must have
}

func newIndexCounts() *indexCounts {
	return &indexCounts{byIndex: map[string]documentCounts{}, changed: map[string]bool{}}
}

// addWritten counts documents that Elasticsearch has taken. Neighbours of the same index are counted together.
func (c *indexCounts) addWritten(items ...item) {
	var run documentCounts
	for i := range items {
		run.documents++
		run.bytes += int64(items[i].to - items[i].from)
		if next := i + 1; next == len(items) || items[next].index != items[i].index {
			c.add(items[i].index, run)
			run = documentCounts{}
		}
	}
}

func (c *indexCounts) addFailed(it *item) {
	c.add(it.index, documentCounts{errors: 1})
}

func (c *indexCounts) add(index string, more documentCounts) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.total = c.total.plus(more)
	c.byIndex[index] = c.byIndex[index].plus(more)
	c.changed[index] = true
}

// values returns the metrics of all indices together, and of each one that has changed or has documents that wait.
func (c *indexCounts) values(lags map[string]time.Duration) map[string]float64 {
	c.mu.Lock()
	defer c.mu.Unlock()

	var longestLag time.Duration
	for index, lag := range lags {
		longestLag = max(longestLag, lag)
		c.changed[index] = true
	}

	values := c.total.values(longestLag)
	for index := range c.changed {
		for name, value := range c.byIndex[index].values(lags[index]) {
			values[connectapi.TargetMetric(name, index)] = value
		}
		if lags[index] == 0 { // otherwise a later report has to set the lag back
			delete(c.changed, index)
		}
	}
	return values
}

// report sends the metrics to the worker, with what the task waits for.
func (t *task) report() {
	t.reportMu.Lock() // so that an older report does not overtake a newer one
	defer t.reportMu.Unlock()

	lags := map[string]time.Duration{}
	for _, l := range t.lanes {
		l.addLags(lags)
	}
	values := t.indexCounts.values(lags)

	records, bytes := t.budget.held()
	values["buffered_records"] = float64(records)
	values["buffered_bytes"] = float64(bytes)
	values["requests_allowed"] = float64(t.requestLimit.current())
	values["requests"] = float64(t.counters.requests.Load())
	values["retries"] = float64(t.counters.retries.Load())
	values["version_conflicts"] = float64(t.counters.conflicts.Load())
	values["malformed"] = float64(t.counters.malformed.Load())
	values["splits"] = float64(t.counters.splits.Load())

	t.host.Report(t.waiting(), values)
}
