package replica_test

import (
	"context"
	"flag"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/test/loadtest"
	"github.com/penstockio/penstock/internal/wait"
)

var loadSeeds = flag.Uint64("loads", 3, "how many seeds the model of whole loads runs with in each mode")

func TestWholeLoadsConverge(t *testing.T) {
	for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
		t.Run(mode, func(t *testing.T) {
			loadtest.EachSeed(t, *loadSeeds, func(t *testing.T, o loadtest.Options) {
				synctest.Test(t, func(t *testing.T) {
					o.TakesVectors = true
					loadtest.Run(t, o, startSink(t, mode, o.Seed))
				})
			})
		})
	}
}

// runningSink is the [loadtest.Target] for a memory, and the context of its task.
type runningSink struct {
	t      *testing.T
	cfg    replica.Config
	memory *memory
	target replica.Loader
	stop   func()

	committed, seeks connectapi.Offsets // belong to the goroutine of the task

	mu     sync.Mutex
	topics map[string][][]byte
	tables []connectapi.TableStatus
}

// startSink starts a sink whose writers replace rows by key, record their ranges, or return receipts.
func startSink(t *testing.T, mode string, seed uint64) *runningSink {
	m := newMemory(seed%3 > 0)
	m.traits.PrefersKeyOrder = seed%2 == 0
	s := &runningSink{
		t:      t,
		cfg:    replica.Config{IsEnabled: true, Owner: "model", TargetName: loadtest.TargetName, Mode: mode},
		memory: m,
		target: []replica.Loader{
			loadingMemory{m}, indexingMemory{loadingMemory{m}}, &committingMemory{spoolingMemory: spoolingMemory{m}},
		}[seed%3],
		committed: connectapi.Offsets{},
		topics:    map[string][][]byte{},
	}

	s.stop = loadtest.Start(s.run)
	t.Cleanup(func() { s.stop() })
	return s
}

func (s *runningSink) Restart() {
	s.stop()
	s.stop = loadtest.Start(s.run)
}

// run runs a task from the committed offsets. When ctx ends, it loses all that is not stored.
func (s *runningSink) run(ctx context.Context) {
	next := maps.Clone(s.committed)
	s.seeks = connectapi.Offsets{}
	task, err := replica.Open(ctx, s, s.cfg, s.target)
	if err == nil {
		defer task.Close(context.Background())
	}

	for err == nil && wait.Sleep(ctx, 30*time.Millisecond) {
		if err = s.deliver(ctx, task, next); err == nil {
			err = s.commit(ctx, task, next)
		}
	}
	if ctx.Err() == nil {
		s.t.Errorf("the sink's task has failed: %v", err)
	}
}

func (s *runningSink) deliver(ctx context.Context, task connectapi.SinkTask, next connectapi.Offsets) error {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	s.mu.Lock()
	for topic, values := range s.topics {
		route := &connectapi.Route{Topic: topic, Value: connectapi.OptionalBytesSchema}
		for tp := (connectapi.TopicPartition{Topic: topic}); next[tp] < int64(len(values)); next[tp]++ {
			batch.AppendConsumed(route, 1, next[tp], nil, values[next[tp]], connectapi.Headers{})
		}
	}
	s.mu.Unlock()

	if err := loadtest.Announce(catalog, directory); err != nil || batch.Len() == 0 {
		return err
	}
	onFail := func(_ *connectapi.Record, err error) { s.t.Errorf("a record has failed: %v", err) }
	return task.Write(ctx, connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory, onFail))
}

func (s *runningSink) commit(ctx context.Context, task connectapi.SinkTask, next connectapi.Offsets) error {
	durable, err := task.(connectapi.Committer).Commit(ctx, false)
	if maps.Copy(s.committed, durable); err != nil || len(s.seeks) == 0 {
		return err
	}

	_, err = task.(connectapi.Assigner).Assigned(ctx, s.seeks)
	maps.Copy(next, s.seeks)
	clear(s.seeks)
	return err
}

func (s *runningSink) Append(topic string, record []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.topics[topic] = append(s.topics[topic], record)
	return nil
}

func (s *runningSink) OpenWriter() connectapi.Scanner {
	return replica.NewSession(s.cfg, vectorLoader{s.target})
}

func (s *runningSink) Read(table string) (rows []loadtest.Row) {
	for _, row := range s.memory.read(s.t, table) {
		if row["_is_deleted"] != "true" {
			rows = append(rows, loadtest.Row(row))
		}
	}

	numberOf := func(row loadtest.Row) int { number, _ := strconv.Atoi(row["_row_number"]); return number }
	slices.SortFunc(rows, func(a, b loadtest.Row) int { return numberOf(a) - numberOf(b) })
	return rows
}

func (s *runningSink) Tables() []connectapi.TableStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tables
}

func (s *runningSink) ReportStatus(r connectapi.StatusReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tables = r.Tables
}

func (s *runningSink) Seek(to connectapi.Offsets)      { maps.Copy(s.seeks, to) }
func (*runningSink) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (*runningSink) Report(string, map[string]float64) {}
func (*runningSink) ReportActivity(string)             {}
func (*runningSink) RequestCommit()                    {}
func (*runningSink) AwaitFailures() error              { return nil }
func (*runningSink) EndsAtFailure() bool               { return true }

// vectorLoader makes the writers of a memory take vectors.
type vectorLoader struct{ replica.Loader }

func (l vectorLoader) OpenRanges(ctx context.Context, load *replica.Load) (replica.RangeWriter, error) {
	w, err := l.Loader.OpenRanges(ctx, load)
	return vectorWriter{w, load.Table.Columns}, err
}

type vectorWriter struct {
	replica.RangeWriter
	columns []replica.Column
}

func (w vectorWriter) AddColumns(ctx context.Context, number int64, vectors *columns.Batch) (err error) {
	schema, rows := connectapi.NewStruct(""), make([][]byte, vectors.Rows)
	for i, c := range w.columns {
		schema.Field(c.Name, c.Type.Schema)
		for row := range rows {
			value := vectors.Vectors[i].ValueAt(row, c.Type.Schema, new([]byte))
			if rows[row], err = connectapi.AppendNested(rows[row], value); err != nil {
				return err
			}
		}
	}
	return w.Add(ctx, number, &replica.Batch{Op: replica.Upsert, Columns: w.columns, Schema: schema.MustBuild(), Rows: rows})
}
