package cdc_test

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// worker runs the task of a source, and stores its offsets. It panics if something goes wrong.
type worker struct {
	source    connectapi.Connector
	config    map[string]string
	committed map[connectapi.Partition]connectapi.Offset
	signals   chan string

	task      connectapi.SourceTask
	catalog   *connectapi.Catalog
	directory *connectapi.Directory

	mu     sync.Mutex
	status connectapi.StatusReport
}

func newWorker(source connectapi.Connector, config map[string]string) *worker {
	committed := map[connectapi.Partition]connectapi.Offset{}
	return &worker{source: source, config: config, committed: committed, signals: make(chan string, 1)}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (w *worker) start() {
	definition, err := w.source.Definition()
	must(err)
	w.task, err = definition.OpenSource(context.Background(), w.config, w)
	must(err)
	w.catalog, w.directory = connectapi.NewCatalog(), connectapi.NewDirectory()
}

func (w *worker) stop() {
	must(w.task.Close(context.Background()))
}

// signal writes to the signal topic, as the REST API does.
func (w *worker) signal(text string) {
	w.signals <- strings.Replace(text, "{", `{"channel": "rest", `, 1)
}

// take reads at least so many events, and the offset after them.
func (w *worker) take(count int) []string {
	events, err := w.readUntil(func(events []string) bool { return len(events) >= count })
	must(err)
	return events
}

// readUntil reads events until a condition holds after a batch with an offset, or the task fails.
func (w *worker) readUntil(isDone func(events []string) bool) (events []string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	for hasOffset := false; !hasOffset || !isDone(events); {
		batch := connectapi.NewBatch(w.catalog)
		if err := cmp.Or(w.task.Read(ctx, batch), ctx.Err()); err != nil {
			return events, err
		}

		events, hasOffset = append(events, w.eventsOf(batch)...), false
		for _, mark := range batch.Marks() {
			w.committed[mark.Partition], hasOffset = mark.Offset, true
		}
	}
	return events, nil
}

// eventsOf returns the topic, the operation and the new row of each record that has a value.
func (w *worker) eventsOf(batch *connectapi.Batch) (events []string) {
	schemas, routes := w.catalog.Announce()
	for _, s := range schemas {
		must(w.directory.AddSchema(s.ID, s.Schema))
	}
	for _, r := range routes {
		must(w.directory.AddRoute(r.ID, r.Route))
	}

	rows := connectapi.NewRows(batch.Encoded(), batch.Base(), w.directory)
	for row := new(connectapi.RawRow); rows.Next(row); {
		if row.Value.IsNull() {
			continue
		}
		value, err := row.Value.Decode()
		must(err)

		envelope := value.(*connectapi.Struct)
		event := fmt.Sprint(row.Route.Topic, " ", envelope.Get("op"))
		if after, ok := envelope.Get("after").(*connectapi.Struct); ok {
			for i := range after.Len() {
				event += fmt.Sprintf(" %s=%s", after.Schema().Fields()[i].Name, after.At(i))
			}
		}
		events = append(events, event)
	}
	must(rows.Err())
	return events
}

func (w *worker) activity() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status.Activity
}

func (w *worker) ReportStatus(status connectapi.StatusReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status = status
}

func (w *worker) Committed() map[connectapi.Partition]connectapi.Offset { return w.committed }
func (w *worker) Log() *slog.Logger                                     { return slog.New(slog.DiscardHandler) }
func (w *worker) Report(string, map[string]float64)                     {}
func (w *worker) ReportActivity(string)                                 {}

func (w *worker) ReadTopic(ctx context.Context, _ string, _ bool) iter.Seq2[connectapi.Record, error] {
	bytesOf := func(text string) connectapi.Value { return connectapi.NewValue(connectapi.BytesSchema, []byte(text)) }

	return func(yield func(connectapi.Record, error) bool) {
		for offset := int64(0); ; offset++ {
			record := connectapi.Record{Offset: offset, Time: time.Now(), Key: bytesOf(w.config["topic.prefix"])}
			select {
			case text := <-w.signals:
				record.Value = bytesOf(text)
			case <-ctx.Done():
				return
			}
			if !yield(record, nil) {
				return
			}
		}
	}
}
