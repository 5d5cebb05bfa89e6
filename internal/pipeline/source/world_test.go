package source_test

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/memorysource"
	"github.com/penstockio/penstock/internal/wait"
)

// world runs an engine in one process and on a fake clock, with the real driver, scheduler and readers around it. It plays the
// worker and the broker. The database is in memory, and the target is a model of a sink.
type world struct {
	t         *testing.T
	db        *memorysource.Database
	target    *target // the first of targets
	targets   map[string]*target
	connector *connectapi.Definition
	config    map[string]string
	open      func() tablesource.Source // a session of db

	kill     func() // ends the task without storing its last offset
	barrier  int64
	failures chan error // gets the error of a task that may fail; nil if none may

	mu      sync.Mutex
	offsets map[connectapi.Partition]connectapi.Offset
	topics  map[string][]connectapi.Record // those of the signals and of the state
	tables  []connectapi.TableStatus
	fault   func(method string) error
	calls   map[string]int // of the source's methods
}

const (
	prefix         = "shop"
	offsetInterval = 300 * time.Millisecond

	// secret is in each value of the columns that the rules hide.
	secret      = "s3cr3t-value"
	hidingRules = `[{"match": "*", "exclude": ["hidden"], "new_columns": "allow"}]`
)

// inEachWorld runs a test with each kind of loads.
func inEachWorld(t *testing.T, test func(*world)) {
	for _, loads := range []string{"ranges", "blocks"} {
		t.Run(loads, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newWorld(t, loads)) })
		})
	}
}

// newWorld returns a world that is not started. Its database has the table orders, with 100 rows.
func newWorld(t *testing.T, loads string) *world {
	w := &world{
		t:       t,
		db:      memorysource.New(),
		targets: map[string]*target{},
		config:  map[string]string{"topic.prefix": prefix, "replica.enabled": "true", "replica.loads": loads, "replica.rules": hidingRules},
		kill:    func() {},
		barrier: 1, // a source sends that number while it holds back all barriers
		offsets: map[connectapi.Partition]connectapi.Offset{},
		topics:  map[string][]connectapi.Record{},
		calls:   map[string]int{},
	}
	w.target = w.addTarget("copy")
	w.db.Intercept = w.intercept
	w.open = func() tablesource.Source { return w.db.Open() }
	w.create("orders", idKey, 100)
	t.Cleanup(func() { w.kill() })

	var err error
	w.connector, err = tablesource.Connector[struct{}]{
		Info:      connectapi.Info{Name: "memory"},
		Endpoints: []connectapi.Endpoint{{Schemes: []string{"memory"}}},
		Open:      func(context.Context, struct{}) (tablesource.Source, error) { return w.open(), nil },
	}.Definition()
	check(t, err)
	return w
}

func (w *world) addTarget(name string) *target {
	w.targets[name] = &target{t: w.t, name: name, replicas: map[string]*replica{}}
	return w.targets[name]
}

var idKey = []string{"id"}

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Error(err)
	}
}

func rowOf(id int, text string) tablesource.Row {
	return tablesource.Row{int64(id), secret, text, text}
}

func (w *world) create(name string, key []string, rows int) {
	w.db.Create(name, key, "hidden", "text")
	for id := range rows {
		w.db.Write(name, rowOf(id, "first"))
	}
}

// intercept lets each row take some time, so that things can happen during a load.
func (w *world) intercept(method string) error {
	if method == "Read" {
		time.Sleep(20 * time.Millisecond)
	}
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.calls[method]++; w.fault == nil {
		return nil
	}
	return w.fault(method)
}

func (w *world) setFault(fault func(method string) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fault = fault
}

func (w *world) rowsRead() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.calls["Read"]
}

// start kills the task if it runs, and starts another at the stored offset.
func (w *world) start() {
	w.kill()
	time.Sleep(time.Millisecond) // generations and positions come from the clock
	ctx, cancel := context.WithCancel(w.t.Context())
	w.kill = cancel
	task, err := w.connector.OpenSource(ctx, w.config, w)
	if err != nil {
		w.t.Fatal(err)
	}

	var running sync.WaitGroup
	running.Go(func() { w.produce(ctx, task) })
	if w.config["replica.loads"] == streamspec.InRanges {
		running.Go(func() { w.loadRanges(ctx, task) })
	}
	w.kill = sync.OnceFunc(func() {
		cancel()
		task.Close(ctx)
		running.Wait()
	})
}

func (w *world) loadRanges(ctx context.Context, task connectapi.SourceTask) {
	scheduler, err := task.(connectapi.ScanOpener).OpenScanner(ctx)
	check(w.t, err)

	worker := load.Worker{
		ID:         "worker",
		Settings:   load.Settings{Version: 1, Readers: 2, BacklogBytes: 1 << 30},
		Log:        w.Log(),
		Scheduler:  func(ctx context.Context, request []byte) ([]byte, error) { return scheduler.Scan(ctx, request, nil) },
		OpenSource: func(ctx context.Context) (connectapi.Scanner, error) { return w.connector.OpenScanner(ctx, w.config) },
		OpenTarget: func(_ context.Context, name string) (connectapi.Scanner, error) {
			return w.targets[name].openWriter(), nil
		},
	}
	for _, name := range slices.Sorted(maps.Keys(w.targets)) {
		worker.Settings.Targets = append(worker.Settings.Targets, load.Target{Name: name})
	}
	worker.Run(ctx)
}

// produce delivers the records of a task at once, and stores its offset only now and then.
func (w *world) produce(ctx context.Context, task connectapi.SourceTask) {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	for ctx.Err() == nil {
		var last connectapi.Position
		interval, cancel := context.WithTimeout(ctx, offsetInterval)
		for interval.Err() == nil {
			batch := connectapi.NewBatch(catalog)
			if err := task.Read(interval, batch); err != nil && w.failures != nil {
				w.failures <- err
				<-ctx.Done()
			} else if err != nil {
				w.t.Errorf("the task has failed: %v", err)
				<-ctx.Done()
			}
			w.deliver(batch, catalog, directory)
			for _, mark := range batch.Marks() {
				last = connectapi.Position{Partition: mark.Partition, Offset: mark.Offset}
			}
		}

		if cancel(); ctx.Err() == nil && last.Offset != "" {
			w.mu.Lock()
			w.offsets[last.Partition] = last.Offset
			w.mu.Unlock()
			check(w.t, task.(connectapi.Acker).Ack(ctx, []connectapi.Position{last}))
		}
	}
}

func (w *world) deliver(batch *connectapi.Batch, catalog *connectapi.Catalog, directory *connectapi.Directory) {
	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		check(w.t, directory.AddSchema(s.ID, s.Schema))
	}
	for _, r := range routes {
		check(w.t, directory.AddRoute(r.ID, r.Route))
	}

	rows := connectapi.NewRows(batch.Encoded(), batch.Base(), directory)
	for row := new(connectapi.RawRow); rows.Next(row); {
		if value := row.Value.Encoded(); streamformat.IsRecord(value) {
			for _, g := range w.targets {
				g.apply(value)
			}
		} else {
			w.append(row.Route.Topic, row.Key.Encoded(), value)
		}
	}
	check(w.t, rows.Err())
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

func topicOf(name string) string { return streamformat.TopicOf(prefix, memorysource.NameOf(name)) }

func (w *world) signal(s streamformat.Signal) {
	text, err := json.Marshal(map[string]any{"type": streamformat.SignalType, "data": s})
	check(w.t, err)
	w.append(prefix+"-signal", []byte(prefix), text)
}

func (w *world) resync(name string, targets ...string) {
	w.signal(streamformat.Signal{Action: streamformat.ActionLoad, Topics: []string{topicOf(name)}, Targets: targets})
}

func (w *world) await(what string, isDone func() bool) {
	w.t.Helper()
	for began := time.Now(); !isDone(); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 15*time.Minute {
			w.kill()
			w.t.Fatalf("it never happened that %s; the tables are %+v", what, w.tables)
		}
	}
}

// awaitState waits until the status shows a table in a state, and returns the cause.
func (w *world) awaitState(name string, state connectapi.TableState) (cause string) {
	w.t.Helper()
	w.await(fmt.Sprint(name, " is ", state), func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return slices.ContainsFunc(w.tables, func(s connectapi.TableStatus) bool {
			cause = s.Cause
			return s.Topic == topicOf(name) && s.State == state
		})
	})
	return cause
}

// expectEqual compares a table with its replica after a barrier. Like a pipeline's controller, it first asks for a load if the
// replica still needs one then.
func (w *world) expectEqual(name string) {
	w.t.Helper()
	w.expectEqualIn(w.target, name)
}

func (w *world) expectEqualIn(g *target, name string) {
	w.t.Helper()
	passBarrier := func() (r replica) {
		w.barrier++
		w.signal(streamformat.Signal{Action: streamformat.ActionBarrier, Barrier: w.barrier})
		w.await("a barrier reaches "+name, func() bool {
			r = g.copyOf(name)
			return r.barrier >= w.barrier
		})
		return r
	}
	r := passBarrier()
	if r.needsLoad {
		w.resync(name, g.name)
		r = passBarrier()
	}

	var want []string
	for _, row := range w.db.Rows(name) {
		want = append(want, fmt.Sprint(slices.Delete(slices.Clone(row), 1, 2)))
	}
	slices.Sort(want)
	if slices.Sort(r.rows); r.needsLoad || !slices.Equal(r.rows, want) {
		w.t.Fatalf("the replica of %s (needs a load: %t) has\n%v, want\n%v", name, r.needsLoad, r.rows, want)
	}
}

func (w *world) expectLoads(name string, want int) {
	if w.t.Helper(); w.target.copyOf(name).loads != want {
		w.t.Errorf("%s was loaded %d times, want %d", name, w.target.copyOf(name).loads, want)
	}
}

func (w *world) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (w *world) Report(string, map[string]float64) {}
func (w *world) ReportActivity(string)             {}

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
