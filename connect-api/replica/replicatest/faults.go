package replicatest

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

var errFault = errors.New("the test has cut the connection")

// faults decides which calls of a target fail. It is safe for concurrent use.
type faults struct {
	story *story

	mu           sync.Mutex
	random       *rand.Rand
	isEnabled    bool
	begun, ended int // calls
}

func (f *faults) turn(on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isEnabled = on
}

func (f *faults) isOn() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.isEnabled
}

// draw returns a random number below n, or -1 while there are no faults.
func (f *faults) draw(n int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.isEnabled {
		return -1
	}
	return f.random.IntN(n)
}

func (f *faults) count(calls *int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	*calls++
}

// calls returns how many calls have begun, and how many have ended.
func (f *faults) calls() (begun, ended int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.begun, f.ended
}

// hasCalls reports whether a call goes on in the background.
func (f *faults) hasCalls() bool {
	begun, ended := f.calls()
	return begun > ended
}

// call makes a call fail at times as a lost connection does, before or after its effect.
func (f *faults) call(name string, run func() error) error {
	const oneIn = 25
	f.count(&f.begun)
	defer f.count(&f.ended)

	fault := f.draw(oneIn)
	if fault != 0 {
		if err := run(); err != nil || fault != 1 {
			return err
		}
	}

	f.story.add("%s %s", name, []string{"fails", "is done, and fails"}[fault])
	return connectapi.Retry(errFault, 0)
}

// faultyTarget is a target whose calls fail at times.
type faultyTarget struct {
	replica.Target
	*faults
	w *worker
}

var _ interface {
	replica.Spooler
	replica.Transactor
	replica.ScopeScanner
} = (*faultyTarget)(nil)

// withFaults returns a faulty target that is a Loader and an Indexer if another is. A Loader also stays a Grouper.
func (w *worker) withFaults(target replica.Target) replica.Target {
	faulty := &faultyTarget{Target: target, faults: w.faults, w: w}
	loader, isLoader := target.(replica.Loader)
	indexer, isIndexer := target.(replica.Indexer)
	grouper, isGrouper := target.(replica.Grouper)
	switch loads, groups := (faultyLoader{faulty, loader}), (faultyGrouper{grouper, faulty}); {
	case !isLoader:
		return faulty
	case isGrouper && isIndexer:
		return struct {
			faultyIndexer
			faultyGrouper
		}{faultyIndexer{loads, indexer}, groups}
	case isGrouper:
		return struct {
			faultyLoader
			faultyGrouper
		}{loads, groups}
	case isIndexer:
		return faultyIndexer{loads, indexer}
	default:
		return loads
	}
}

type faultyGrouper struct {
	replica.Grouper
	target *faultyTarget
}

var _ replica.Grouper = (*faultyGrouper)(nil)

func (f faultyGrouper) RunGroup(ctx context.Context, calls []*replica.Call) error {
	calls = slices.DeleteFunc(slices.Clone(calls), func(call *replica.Call) bool {
		if len(call.Batches) > 0 {
			call.Err = f.target.w.outages.refuse()
		}
		return call.Err != nil
	})
	if len(calls) == 0 {
		return nil
	}
	return f.target.call("RunGroup", func() error { return f.Grouper.RunGroup(ctx, calls) })
}

type faultyLoader struct {
	*faultyTarget
	loader replica.Loader
}

var _ interface {
	replica.Loader
	replica.RangeCommitter
} = (*faultyLoader)(nil)

func (f faultyLoader) OpenRanges(ctx context.Context, l *replica.Load) (replica.RangeWriter, error) {
	return f.loader.OpenRanges(ctx, l)
}

func (f faultyLoader) CommitRanges(ctx context.Context, s *replica.Step, receipts [][]byte, mayOverlap bool) error {
	committer, isCommitter := f.loader.(replica.RangeCommitter)
	if !isCommitter {
		return errors.New("a writer has returned a receipt, but its target is no RangeCommitter")
	}
	if err := f.w.outages.refuse(); err != nil {
		return err
	}
	return f.call("CommitRanges", func() error { return committer.CommitRanges(ctx, s, receipts, mayOverlap) })
}

type faultyIndexer struct {
	faultyLoader
	indexer replica.Indexer
}

var _ interface {
	replica.Indexer
	replica.HashIndexer
} = (*faultyIndexer)(nil)

func (f faultyIndexer) EndRanges(ctx context.Context, s *replica.Step, isLast bool) error {
	return f.call("EndRanges", func() error { return f.indexer.EndRanges(ctx, s, isLast) })
}

func (f faultyIndexer) IndexHashes(ctx context.Context, t *replica.Table) error {
	indexer, isIndexer := f.indexer.(replica.HashIndexer)
	if !isIndexer {
		return nil
	}
	return f.call("IndexHashes", func() error { return indexer.IndexHashes(ctx, t) })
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
	if f.isSealed = true; isFirst && f.target.draw(3) == 0 {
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
	if err := f.w.outages.refuse(); err != nil {
		return err
	}
	return f.call("Swap", func() error { return f.Target.Swap(ctx, s) })
}

func (f *faultyTarget) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	if err := f.w.outages.refuse(); err != nil && len(batches) > 0 {
		return err
	}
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
