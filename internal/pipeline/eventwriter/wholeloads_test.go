package eventwriter

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/test/loadtest"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/kafka"
)

var loadSeeds = flag.Uint64("loads", 1, "how many seeds the model of whole loads runs with")

// A task waits for its broker while it holds a mutex, so this model can't have a fake clock. With many seeds, raise
// -parallel, and put TMPDIR in memory, since polling syncs its hashes to disk.
func TestWholeLoadsConverge(t *testing.T) {
	tier.In(t, tier.Full)
	loadtest.EachSeed(t, *loadSeeds, func(t *testing.T, o loadtest.Options) {
		target := &runningWriter{fixture: newFixture(t), streams: map[string]bool{}}
		target.cfg.Spec.Prefix, target.cfg.Spec.Target, target.stop = o.Prefix, loadtest.TargetName, func() {}
		target.Restart()

		o.Details = streamspec.BasicDetails
		loadtest.Run(t, o, target)
	})
}

// runningWriter is the [loadtest.Target] for change events.
type runningWriter struct {
	*fixture
	current atomic.Pointer[Task]
	streams map[string]bool // whose topics exist
}

// Restart fences the old task before it stops, so that it loses all that is not stored.
func (w *runningWriter) Restart() {
	defer w.stop()
	w.start()
	w.current.Store(w.task)
}

func (w *runningWriter) Append(topic string, record []byte) error {
	if !w.streams[topic] {
		spec := kafka.TopicSpec{Name: topic, Partitions: 1}
		if _, err := kafka.EnsureTopic(w.Context(), kadm.NewClient(w.client), spec); err != nil {
			return err
		}
		w.streams[topic] = true
	}
	return w.client.ProduceSync(w.Context(), &kgo.Record{Topic: topic, Value: record}).FirstErr()
}

func (w *runningWriter) OpenWriter() connectapi.Scanner {
	return NewSession("", func(_ context.Context, message []byte) ([]byte, error) { return w.current.Load().Serve(message) })
}

func (w *runningWriter) Tables() []connectapi.TableStatus { return w.task.Report().Status.Tables }

// Read applies all events of a table with a key. Without a key, a consumer has to skip the ids that it has seen.
func (w *runningWriter) Read(table string) (changes []loadtest.Row) {
	isSeen := map[any]bool{}
	w.must(w.task.readTopic(w.Context(), table, func(r *kgo.Record) error {
		var e struct {
			Op                    string
			Before, After, Source map[string]any
		}
		if r.Value == nil {
			return nil
		}
		if err := json.Unmarshal(r.Value, &e); err != nil || r.Key == nil && isSeen[e.Source["event_id"]] {
			return err
		}
		isSeen[e.Source["event_id"]] = true

		if e.Before != nil {
			changes = append(changes, changeOf("d", e.Before))
		}
		if e.Op != "d" {
			changes = append(changes, changeOf(e.Op, e.After))
		}
		return nil
	}))
	return changes
}

func changeOf(op string, fields map[string]any) loadtest.Row {
	change := loadtest.Row{"_op": op}
	for name, value := range fields {
		if value != nil {
			change[name] = fmt.Sprint(value)
		}
	}
	return change
}
