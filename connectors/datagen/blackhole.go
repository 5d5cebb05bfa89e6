package datagen

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

// BlackholeConfig is the configuration of blackhole.
type BlackholeConfig struct {
	LogEvery int64 `connect:"log.every,default=0,min=0" doc:"Writes one of this many records into the log: 1 logs all, and 0 none. Keys and values are cut after 1,000 bytes."`
}

// Blackhole is the connector blackhole.
var Blackhole = connectapi.Sink[BlackholeConfig]{
	Info: connectapi.Info{
		Name:    "blackhole",
		Version: Version,
		Doc:     "Counts records and drops them. It can write them into the log.",
		Metrics: []connectapi.Metric{
			{Name: "dropped_records", Unit: "records", Help: "Records that the task has dropped.", Counter: true},
			{Name: "dropped_bytes", Unit: "bytes", Help: "Encoded size of those records.", Counter: true},
		},
	},
	Open: func(_ context.Context, cfg BlackholeConfig, worker connectapi.SinkContext) (connectapi.SinkTask, error) {
		return &blackholeTask{logEvery: cfg.LogEvery, worker: worker}, nil
	},
}

const maxLoggedBytes = 1000

type blackholeTask struct {
	logEvery       int64
	worker         connectapi.TaskContext
	records, bytes int64 // since the task was opened
}

// Write counts the records.
func (t *blackholeTask) Write(_ context.Context, records *connectapi.Records) error {
	if t.logEvery > 0 {
		t.log(records)
	}

	t.records += int64(records.Len())
	t.bytes += int64(records.Size())
	t.worker.Report("", map[string]float64{"dropped_records": float64(t.records), "dropped_bytes": float64(t.bytes)})
	t.worker.ReportActivity(fmt.Sprintf("has dropped %d records since it was started", t.records))
	return nil
}

func (t *blackholeTask) log(records *connectapi.Records) {
	number := t.records
	for r := range records.All() {
		if number%t.logEvery == 0 {
			t.worker.Log().Info("dropping a record", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset,
				"record_key", textOf(r.Key), "record_value", textOf(r.Value))
		}
		number++
	}
}

func textOf(value connectapi.Value) string {
	text, err := value.AppendText(nil)
	if err != nil {
		return err.Error()
	}
	return shorten.End(string(text), maxLoggedBytes)
}

// Close does nothing.
func (t *blackholeTask) Close(context.Context) error { return nil }
