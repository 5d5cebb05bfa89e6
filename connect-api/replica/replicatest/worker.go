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
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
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
	seeks           connectapi.Offsets // that the task has asked for
	faults          *faults
	copiers         *copiers
	outages         *outages // may be nil

	hasAtomicWrites bool
	resyncing       map[*sourceTable]bool   // at the last check of the readers
	oldNames        map[*sourceTable]string // in the target of a way back

	mu     sync.Mutex
	status connectapi.StatusReport
}

func (*worker) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (*worker) Report(string, map[string]float64) {}
func (*worker) ReportActivity(string)             {}
func (*worker) RequestCommit()                    {}
func (*worker) AwaitFailures() error              { return nil }
func (*worker) EndsAtFailure() bool               { return true }

// Seek takes effect when the call of the task has returned.
func (w *worker) Seek(to connectapi.Offsets) { maps.Copy(w.seeks, to) }

func (w *worker) ReportStatus(r connectapi.StatusReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status = r
	w.outages.noteConditions(r.Conditions)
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

func (w *worker) config() replica.Config {
	return w.outages.configure(replica.Config{
		IsEnabled:   true,
		Owner:       "model",
		TargetName:  targetName,
		Mode:        w.system.Mode,
		HasSyncedAt: w.system.HasSyncedAt,
	})
}

// open opens a task at the committed offsets.
func (w *worker) open() {
	target := w.system.Open(w.t)
	_, hasReceipts := target.(replica.RangeCommitter)
	_, w.source.hasRanges = target.(replica.Loader)
	w.hasAtomicWrites = target.Traits().HasAtomicWrites && !w.system.WritesKeyByKey
	w.copiers.holdsLocks = w.hasAtomicWrites && !hasReceipts
	w.copiers.overwritesByNumber = !w.hasAtomicWrites && w.system.Mode == replica.History

	if target.Traits().KeepsTransactions && w.source.commits == nil {
		w.source.commits = &commitLog{next: streamformat.Commit{Number: 1}}
	}

	task, err := sink.Open(w.t.Context(), w, w.config(), w.withFaults(target))
	must(w.t, err)
	w.task, w.next = task, maps.Clone(w.committed)
	clear(w.seeks)
	w.ReportStatus(connectapi.StatusReport{})
}

func (w *worker) close() {
	must(w.t, w.task.Close(context.Background()))
}

func (w *worker) reopen() {
	w.source.story.add("the task is reopened")
	w.close()
	if w.source.commits != nil { // the task tells earlier commits by their times
		time.Sleep(2 * time.Millisecond)
	}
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

// stepWithRanges does more between two changes of the source, since a load in ranges has many steps.
func (w *worker) stepWithRanges() {
	for range 3 {
		for range w.random.IntN(8) {
			w.copiers.step()
		}
		if w.system.Pause != nil {
			w.system.Pause()
		}

		if w.random.IntN(2) == 0 {
			w.deliver(1 + w.random.IntN(8))
		}
		if w.random.IntN(2) == 0 {
			w.commitDue()
			w.checkReaders()
		}
	}
}

// catchUp goes on until the task has taken all records, unless a table has failed.
func (w *worker) catchUp() {
	for {
		_, before := w.faults.calls()
		w.deliver(1 << 30)
		w.commit()
		hasMoved := w.commitDue()

		switch begun, ended := w.faults.calls(); {
		case begun > ended:
			time.Sleep(5 * time.Millisecond)
		case !hasMoved && ended == before:
			return
		}
	}
}

// finishLoads goes on until the source has no load in ranges.
func (w *worker) finishLoads() {
	const maxRounds, roundsPerTask = 30, 3
	w.t.Helper()
	for round := 1; slices.ContainsFunc(w.source.tables, func(t *sourceTable) bool { return t.load != nil }); round++ {
		if round > maxRounds {
			w.t.Fatalf("the loads do not end: %+v, after\n%s", w.report(), w.source.story)
		}
		if round%roundsPerTask == 0 { // a table that has failed would go on only after a pause
			w.reopen()
			if w.source.commits != nil { // the tables wait for a commit, which the leader brings about
				w.sendBarrier()
			}
		}
		w.outages.end()
		w.catchUp()
		w.copiers.writeAll()
	}
}

// answer sends the loads that tables need.
func (w *worker) answer() {
	for _, table := range w.source.tables {
		status := w.statusOf(table.topic())
		switch progress, _ := load.ProgressOf(status.Loads, targetName); {
		case table.load != nil:
		case status.NeedsLoad && progress.Need != nil:
			w.source.beginScope(table, []string{targetName}, progress.Need.Scope)
		case status.NeedsLoad || asksForResync(status):
			w.source.load(table, []string{targetName})
		}
	}
}

func (w *worker) sendBarrier() {
	w.barrier++
	for _, table := range w.source.tables {
		w.source.send(table, streamformat.Header{Kind: streamformat.Describe, Barrier: w.barrier}, nil)
	}
}

// settle goes on until each table has committed a barrier, and is streaming.
func (w *worker) settle() {
	const maxRounds = 8
	w.t.Helper()
	for range maxRounds {
		w.finishLoads()
		w.sendBarrier()
		w.outages.end()
		w.catchUp()

		isBehind := func(table *sourceTable) bool { return w.statusOf(table.topic()).Barrier != w.barrier }
		isWaiting := func(table *sourceTable) bool { return w.statusOf(table.topic()).State != connectapi.TableStreaming }
		switch {
		case slices.ContainsFunc(w.source.tables, isBehind):
			w.t.Logf("a table has not committed the barrier: %+v", w.report())
			if w.source.isWayBack { // a table that needs a resync stops before the barrier
				w.answer()
			}
			w.reopen()
		case slices.ContainsFunc(w.source.tables, isWaiting):
			w.answer()
		case slices.ContainsFunc(w.report().Conditions, w.isSuspension):
			w.t.Fatalf("the tables are streaming, but one is shown as suspended: %+v, after\n%s", w.report(), w.source.story)
		default:
			return
		}
	}
	w.t.Fatalf("the tables do not settle: %+v, after\n%s", w.report(), w.source.story)
}

// isSuspension reports whether a condition says that a table of the source is suspended.
func (w *worker) isSuspension(c connectapi.Condition) bool {
	isSubject := func(t *sourceTable) bool { return t.topic() == c.Subject.Topic }
	return c.Code == table.CodeTableSuspended && slices.ContainsFunc(w.source.tables, isSubject)
}

// deliver passes up to so many records of each topic in one batch.
func (w *worker) deliver(limit int) {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	for _, topic := range slices.Sorted(maps.Keys(w.source.topics)) {
		tp, values := connectapi.TopicPartition{Topic: topic}, w.source.topics[topic]
		if w.source.commits != nil && limit < len(values) && w.random.IntN(3) == 0 { // so that other topics get ahead
			continue
		}

		route := &connectapi.Route{Topic: topic, Value: connectapi.OptionalBytesSchema}
		w.next[tp] = max(w.next[tp], w.outages.startOf(topic))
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

// commit has the task store all that it has taken.
func (w *worker) commit() { w.callCommit(true) }

// commitDue has the task do what is due. It reports whether the task has asked for records again.
func (w *worker) commitDue() bool {
	w.callCommit(false)
	if len(w.seeks) == 0 {
		return false
	}

	assigner, isAssigner := w.task.(connectapi.Assigner)
	if !isAssigner {
		w.t.Fatal("the task seeks, but takes no assignments")
	}
	_, err := assigner.Assigned(w.t.Context(), w.seeks)
	must(w.t, err)
	maps.Copy(w.next, w.seeks)
	clear(w.seeks)
	return true
}

func (w *worker) callCommit(all bool) {
	committer, isCommitter := w.task.(connectapi.Committer)
	if !isCommitter {
		w.t.Fatal("the task does not commit")
	}
	w.retry(func() error {
		durable, err := committer.Commit(w.t.Context(), all)
		maps.Copy(w.committed, durable)
		return err
	})
	w.checkTransactions()
}

// retry repeats a call after the errors that the test has made. Like a real worker, it also does so while a server is not ready,
// for example because a step in the background is creating an index.
func (w *worker) retry(call func() error) {
	const patience, pause = time.Minute, 50 * time.Millisecond
	err := call()
	for began := time.Now(); err != nil; err = call() {
		if errors.Is(err, errFault) {
			continue
		}
		if connectapi.KindOf(err) != connectapi.Transient || time.Since(began) > patience {
			break
		}
		time.Sleep(pause)
	}
	must(w.t, err)
}
