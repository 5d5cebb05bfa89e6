package replicatest

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

const targetName = "tested"

// worker plays the worker of the task, and the controller of its pipeline.
type worker struct {
	t      *testing.T
	random *rand.Rand
	system System
	source *source

	task            connectapi.SinkTask
	next, committed connectapi.Offsets
	barrier         int64
	hasFaults       bool

	mu     sync.Mutex
	status connectapi.StatusReport
}

func (*worker) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (*worker) Report(string, map[string]float64) {}
func (*worker) ReportActivity(string)             {}
func (*worker) RequestCommit()                    {}
func (*worker) AwaitFailures() error              { return nil }
func (*worker) EndsAtFailure() bool               { return true }

// Seek does nothing: a suspended table goes on when the task is reopened.
func (*worker) Seek(connectapi.Offsets) {}

func (w *worker) ReportStatus(r connectapi.StatusReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status = r
}

func (w *worker) report() connectapi.StatusReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}

func (w *worker) statusOf(topic string) connectapi.TableStatus {
	for _, table := range w.report().Tables {
		if table.Topic == topic {
			return table
		}
	}
	return connectapi.TableStatus{}
}

// open opens a task at the committed offsets.
func (w *worker) open() {
	cfg := replica.Config{IsEnabled: true, Owner: "model", TargetName: targetName, Mode: w.system.Mode}
	task, err := replica.Open(w.t.Context(), w, cfg, &faultyTarget{Target: w.system.Open(w.t), w: w})
	must(w.t, err)
	w.task, w.next = task, maps.Clone(w.committed)
	w.ReportStatus(connectapi.StatusReport{})
}

func (w *worker) close() {
	must(w.t, w.task.Close(context.Background()))
}

func (w *worker) reopen() {
	w.source.story = append(w.source.story, "the task is reopened")
	w.close()
	w.open()
}

// step does something of what happens between two changes of the source.
func (w *worker) step() {
	switch n := w.random.IntN(20); {
	case n < 10:
		w.deliver(1 + w.random.IntN(6))
	case n < 14:
		w.commit()
	case n < 16:
		w.commit()
		w.answer()
	case n == 16:
		w.reopen()
	}
}

// answer sends the loads that tables need.
func (w *worker) answer() {
	for _, table := range w.source.tables {
		if w.statusOf(table.topic()).NeedsLoad {
			w.source.load(table, []string{targetName})
		}
	}
}

// settle goes on until each table has committed a barrier, and is streaming.
func (w *worker) settle() {
	const maxRounds = 8
	w.t.Helper()
	for range maxRounds {
		w.barrier++
		for _, table := range w.source.tables {
			w.source.send(table, tablestream.Header{Kind: tablestream.Describe, Barrier: w.barrier}, nil)
		}
		w.deliver(1 << 30)
		w.commit()

		isBehind := func(table *sourceTable) bool { return w.statusOf(table.topic()).Barrier != w.barrier }
		isWaiting := func(table *sourceTable) bool { return w.statusOf(table.topic()).State != connectapi.TableStreaming }
		switch {
		case slices.ContainsFunc(w.source.tables, isBehind):
			w.t.Logf("a table has not committed the barrier: %+v", w.report())
			w.reopen()
		case slices.ContainsFunc(w.source.tables, isWaiting):
			w.answer()
		default:
			return
		}
	}
	w.t.Fatalf("the tables do not settle: %+v", w.report())
}

// deliver passes up to so many records of each topic in one batch.
func (w *worker) deliver(limit int) {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	for _, topic := range slices.Sorted(maps.Keys(w.source.topics)) {
		tp, values := connectapi.TopicPartition{Topic: topic}, w.source.topics[topic]
		route := &connectapi.Route{Topic: topic, Value: connectapi.OptionalBytesSchema}
		for end := min(w.next[tp]+int64(limit), int64(len(values))); w.next[tp] < end; w.next[tp]++ {
			batch.AppendConsumed(route, 1, w.next[tp], nil, values[w.next[tp]], connectapi.Headers{})
		}
	}

	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		must(w.t, directory.AddSchema(s.ID, s.Schema))
	}
	for _, route := range routes {
		must(w.t, directory.AddRoute(route.ID, route.Route))
	}

	onFail := func(_ *connectapi.Record, err error) { w.t.Errorf("a record has failed: %v", err) }
	records := connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory, onFail)
	w.retry(func() error { return w.task.Write(w.t.Context(), records) })
}

func (w *worker) commit() {
	committer, isCommitter := w.task.(connectapi.Committer)
	if !isCommitter {
		w.t.Fatal("the task does not commit")
	}
	w.retry(func() error {
		durable, err := committer.Commit(w.t.Context(), true)
		maps.Copy(w.committed, durable)
		return err
	})
}

// retry repeats a call after the errors that the test has made.
func (w *worker) retry(call func() error) {
	err := call()
	for errors.Is(err, errFault) {
		err = call()
	}
	must(w.t, err)
}

var errFault = errors.New("the test has cut the connection")

// faultyTarget makes calls fail as a lost connection does, before or after their effect.
type faultyTarget struct {
	replica.Target
	w  *worker
	mu sync.Mutex // for a target with several writers
}

func (f *faultyTarget) call(name string, run func() error) error {
	const oneIn = 25
	fault := -1
	if f.w.hasFaults {
		fault = f.draw(oneIn)
	}

	if fault != 0 {
		if err := run(); err != nil || fault != 1 {
			return err
		}
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.w.source.story = append(f.w.source.story, name+[]string{" fails", " is done, and fails"}[fault])
	return connectapi.Retry(errFault, 0)
}

func (f *faultyTarget) draw(n int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.w.random.IntN(n)
}

// Traits often makes batches so small that the model's few rows go through spools, if the target has any.
func (f *faultyTarget) Traits() replica.Traits {
	traits := f.Target.Traits()
	if _, canSpool := f.Target.(replica.Spooler); canSpool {
		traits.BatchBytes = []int{16, 64, 1024, traits.BatchBytes}[f.w.random.IntN(4)]
	}
	return traits
}

func (f *faultyTarget) OpenSpool(ctx context.Context, t *replica.Table) (replica.Spool, error) {
	spooler, canSpool := f.Target.(replica.Spooler)
	if !canSpool {
		return nil, nil
	}

	spool, err := spooler.OpenSpool(ctx, t)
	if spool == nil || err != nil {
		return nil, err
	}
	return &faultySpool{Spool: spool, target: f}, nil
}

type faultySpool struct {
	replica.Spool
	target   *faultyTarget
	isSealed bool
}

func (f *faultySpool) Add(ctx context.Context, b *replica.Batch) error {
	if f.isSealed {
		f.target.w.t.Error("rows are added to a spool after its commit")
	}
	return f.target.call("Add", func() error { return f.Spool.Add(ctx, b) })
}

// Commit fails more often than other calls, since it is rare.
func (f *faultySpool) Commit(ctx context.Context, s *replica.Step) error {
	isFirst := !f.isSealed
	if f.isSealed = true; isFirst && f.target.w.hasFaults && f.target.draw(3) == 0 {
		return connectapi.Retry(errFault, 0)
	}
	return f.target.call("Commit", func() error { return f.Spool.Commit(ctx, s) })
}

func (f *faultyTarget) Create(ctx context.Context, s *replica.Step) error {
	return f.call("Create", func() error { return f.Target.Create(ctx, s) })
}

func (f *faultyTarget) Stage(ctx context.Context, s *replica.Step) error {
	return f.call("Stage", func() error { return f.Target.Stage(ctx, s) })
}

func (f *faultyTarget) Swap(ctx context.Context, s *replica.Step) error {
	return f.call("Swap", func() error { return f.Target.Swap(ctx, s) })
}

func (f *faultyTarget) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	return f.call("Write", func() error { return f.Target.Write(ctx, s, batches) })
}

func (f *faultyTarget) Alter(ctx context.Context, s *replica.Step) error {
	return f.call("Alter", func() error { return f.Target.Alter(ctx, s) })
}

func (f *faultyTarget) Truncate(ctx context.Context, s *replica.Step) error {
	return f.call("Truncate", func() error { return f.Target.Truncate(ctx, s) })
}

func (f *faultyTarget) Rename(ctx context.Context, s *replica.Step) error {
	return f.call("Rename", func() error { return f.Target.Rename(ctx, s) })
}

func (f *faultyTarget) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	return f.call("Sweep", func() error { return f.Target.Sweep(ctx, s, generation) })
}
