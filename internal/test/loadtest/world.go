package loadtest

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// world plays the worker and the broker. It is the context of the source's task.
type world struct {
	Options
	t        *testing.T
	db       *database
	target   Target
	config   map[string]string
	settings load.Settings

	stopTask, stopCopiers func()
	scheduler             atomic.Pointer[connectapi.Scanner] // nil while the task is down
	barrier               int64

	mu      sync.Mutex
	offsets map[connectapi.Partition]connectapi.Offset
	topics  map[string][]connectapi.Record // those of the signals and of the state
	tables  []connectapi.TableStatus
}

func (w *world) check(err error) {
	if w.t.Helper(); err != nil {
		w.t.Error(err)
	}
}

func (w *world) must(err error) {
	if w.t.Helper(); err != nil {
		w.t.Fatal(err)
	}
}

// Start calls run in a goroutine. It returns a function that ends the context of that call, and waits for it.
func Start(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// restartTask ends the source's task without storing its last offset, and starts another.
func (w *world) restartTask() {
	w.stopTask()
	time.Sleep(time.Millisecond) // generations and positions come from the clock

	ctx, cancel := context.WithCancel(context.Background())
	w.stopTask = cancel
	connector, err := newConnector(w.db, w.config)
	w.must(err)
	task, err := connector.Open(ctx, w.config, w)
	w.must(err)
	scheduler, err := task.(connectapi.ScanOpener).OpenScanner(ctx)
	w.must(err)

	w.scheduler.Store(&scheduler)
	stop := Start(func(ctx context.Context) { w.produce(ctx, task) })
	w.stopTask = func() {
		w.scheduler.Store(nil)
		stop()
		cancel()
		_ = task.Close(context.Background()) // this stands for a crash
	}
}

func (w *world) restartCopiers() {
	w.stopCopiers()

	worker := &load.Worker{ID: "worker", Settings: w.settings, Log: w.Log()}
	worker.Scheduler = func(ctx context.Context, request []byte) ([]byte, error) {
		if scheduler := w.scheduler.Load(); scheduler != nil {
			return (*scheduler).Scan(ctx, request, nil)
		}
		return nil, errAway
	}
	worker.OpenSource = func(ctx context.Context) (connectapi.Scanner, error) {
		connector, err := newConnector(w.db, w.config)
		if err != nil {
			return nil, err
		}
		return connector.OpenScanner(ctx, w.config)
	}
	worker.OpenTarget = func(context.Context, string) (connectapi.Scanner, error) {
		return lossyWriter{w.target.OpenWriter(), w.db}, nil
	}
	w.stopCopiers = Start(worker.Run)
}

// lossyWriter loses some responses of a target, so that ranges are written twice.
type lossyWriter struct {
	connectapi.Scanner
	db *database
}

func (l lossyWriter) Scan(ctx context.Context, request []byte, each func([]byte) error) ([]byte, error) {
	response, err := l.Scanner.Scan(ctx, request, each)
	if l.db.has(lostResponse, 12) {
		return nil, errAway
	}
	return response, err
}

// produce delivers the records of a task at once, and stores its offset only now and then.
func (w *world) produce(ctx context.Context, task connectapi.SourceTask) {
	const offsetInterval = 100 * time.Millisecond
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	for ctx.Err() == nil {
		var last connectapi.Position
		interval, cancel := context.WithTimeout(ctx, offsetInterval)
		for interval.Err() == nil {
			batch := connectapi.NewBatch(catalog)
			if err := task.Read(interval, batch); err != nil {
				w.t.Errorf("the source's task has failed: %v", err)
				<-ctx.Done()
			}

			w.check(Announce(catalog, directory))
			w.deliver(batch, directory)
			for _, mark := range batch.Marks() {
				last = connectapi.Position{Partition: mark.Partition, Offset: mark.Offset}
			}
		}

		if cancel(); ctx.Err() == nil && last.Offset != "" {
			w.mu.Lock()
			w.offsets[last.Partition] = last.Offset
			w.mu.Unlock()
			w.check(task.(connectapi.Acker).Ack(ctx, []connectapi.Position{last}))
		}
	}
}

// Announce adds the new schemas and routes of a catalog to a directory.
func Announce(catalog *connectapi.Catalog, directory *connectapi.Directory) (err error) {
	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		err = errors.Join(err, directory.AddSchema(s.ID, s.Schema))
	}
	for _, r := range routes {
		err = errors.Join(err, directory.AddRoute(r.ID, r.Route))
	}
	return err
}

func (w *world) deliver(batch *connectapi.Batch, directory *connectapi.Directory) {
	rows := connectapi.NewRows(batch.Encoded(), batch.Base(), directory)
	for row := new(connectapi.RawRow); rows.Next(row); {
		value := slices.Clone(row.Value.Encoded())
		if !streamformat.IsRecord(value) {
			w.append(row.Route.Topic, row.Key.Encoded(), value)
			continue
		}

		if r, err := streamformat.Decode(value, nil); err == nil && r.Ranges != nil {
			w.t.Logf("%s: load %d at %v: %s %v", r.Definition.Name, r.Generation, r.Position, r.Ranges.Step, r.Ranges.Ranges)
		}
		w.check(w.target.Append(row.Route.Topic, value))
	}
	w.check(rows.Err())
}

func (w *world) append(topic string, key, value []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.topics[topic] = append(w.topics[topic], connectapi.Record{
		Offset: int64(len(w.topics[topic])),
		Time:   time.Now(),
		Key:    connectapi.NewValue(connectapi.BytesSchema, key),
		Value:  connectapi.NewValue(connectapi.BytesSchema, value),
	})
}

func (w *world) signal(s streamformat.Signal) {
	text, err := json.Marshal(map[string]any{"type": streamformat.SignalType, "data": s})
	w.check(err)
	w.append(w.Prefix+"-signal", []byte(w.Prefix), text)
}

func (*world) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (*world) Report(string, map[string]float64) {}
func (*world) ReportActivity(string)             {}

func (w *world) ReportStatus(status connectapi.StatusReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tables = status.Tables
}

func (w *world) Committed() map[connectapi.Partition]connectapi.Offset {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.offsets)
}

func (w *world) ReadTopic(ctx context.Context, topic string, follow bool) iter.Seq2[connectapi.Record, error] {
	return func(yield func(connectapi.Record, error) bool) {
		for next := 0; ; {
			w.mu.Lock()
			records := w.topics[topic][next:]
			w.mu.Unlock()

			for _, record := range records {
				if next++; !yield(record, nil) {
					return
				}
			}
			if !follow || !wait.Sleep(ctx, 50*time.Millisecond) {
				return
			}
		}
	}
}
