package lake

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// reportInterval is how often the gauges are set while records come. Each commit sets them too.
const reportInterval = time.Second

const (
	filesMetric         = "files"
	rowsMetric          = "rows"
	bytesMetric         = "bytes"
	errorsMetric        = "errors"
	publishErrorsMetric = "publish_errors"
	lagMetric           = "commit_lag_seconds"
)

// declaredMetrics are reported for the whole task. All but open_files and buffered are also reported for each target,
// which is the folder of a topic.
var declaredMetrics = []connectapi.Metric{
	{Name: filesMetric, Help: "Files published, with side files.", Counter: true},
	{Name: rowsMetric, Help: "Rows in published files.", Counter: true},
	{Name: bytesMetric, Unit: "bytes", Help: "Bytes of published files.", Counter: true},
	{Name: errorsMetric, Help: "Records that could not be written.", Counter: true},
	{Name: publishErrorsMetric, Help: "Attempts to publish a file that have failed.", Counter: true},
	{Name: lagMetric, Unit: "seconds", Help: "How long the oldest row has waited to be published."},
	{Name: "open_files", Help: "Files being written."},
	{Name: "buffered", Unit: "bytes", Help: "Memory of files being written."},
}

// showTarget gives a target all its metrics.
func (t *task) showTarget(target string) {
	for _, counter := range []string{filesMetric, rowsMetric, bytesMetric, errorsMetric, publishErrorsMetric} {
		t.Meter.Add(target, counter, 0)
	}
	if target != "" {
		t.Meter.Set(connectapi.TargetMetric(lagMetric, target), 0)
	}
}

func (t *task) setGauges() {
	t.reportedAt = t.now()
	lags := map[string]float64{}
	for p := range t.active {
		for _, s := range p.slots {
			if s.file != nil && s.file.Rows > 0 {
				lags[s.key.Topic] = max(lags[s.key.Topic], t.reportedAt.Sub(s.file.FirstRowAt).Seconds())
			}
		}
	}

	t.Meter.SetByTable(lagMetric, lags)
	t.Meter.Set("open_files", float64(t.openFiles))
	t.Meter.Set("buffered", float64(t.memory))
}
