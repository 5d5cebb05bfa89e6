package serve

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/plugin/wire"
)

// failures collects the records that a sink task could not write. It is safe for concurrent use.
//
// If the worker ends the task at a failed record, it is told only when the records before that one are durable. Until then
// no offset may pass it.
type failures struct {
	endTask       bool
	requestCommit func()
	hasAny        atomic.Bool

	mu            sync.Mutex
	unsent        []*connectpb.Failed
	isUnconfirmed bool                       // a record has failed since the last takeUnconfirmed
	origins       map[connectapi.Origin]bool // since beginBatch; a method that is retried may fail a record again
	limits        connectapi.Offsets         // only with endTask: the first record of each partition that is not written
}

func (f *failures) init(endTask bool, requestCommit func()) {
	f.endTask, f.requestCommit = endTask, requestCommit
	f.origins, f.limits = map[connectapi.Origin]bool{}, connectapi.Offsets{}
}

// beginBatch is called before the task gets a batch for the first time.
func (f *failures) beginBatch() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.origins)
}

// add is called when the task fails a single record. A Committer may do that from any goroutine, at any time before the
// commit that includes the record.
func (f *failures) add(record *connectapi.Record, err error) {
	if err == nil {
		err = errors.New("the connector gave no reason")
	}
	e := connectapi.AsError(err)
	if e.Kind == connectapi.System { // a plain error; here it is about the record
		e = &connectapi.Error{Kind: connectapi.Data, Err: err, Trace: e.Trace}
	}

	f.note(record.Original, e)
	if isFirst := !f.hasAny.Swap(true); isFirst && f.endTask {
		f.requestCommit() // the task may be idle
	}
}

func (f *failures) note(origin connectapi.Origin, cause *connectapi.Error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.origins[origin] {
		return
	}

	f.origins[origin], f.isUnconfirmed = true, true
	f.unsent = append(f.unsent, &connectpb.Failed{
		Record:  &connectpb.PartitionOffset{Topic: origin.Topic, Partition: origin.Partition, Offset: origin.Offset},
		Failure: wire.EncodeError(cause),
	})
	if f.endTask {
		f.exclude(origin)
	}
}

// exclude keeps the durable offset from passing a record. The caller holds the lock.
func (f *failures) exclude(origin connectapi.Origin) {
	tp := origin.TopicPartition()
	if limit, hasLimit := f.limits[tp]; !hasLimit || origin.Offset < limit {
		f.limits[tp] = origin.Offset
	}
}

// excludeRest keeps the durable offsets from passing the records of a batch that follow its first failed one. The task may
// not have seen them.
func (f *failures) excludeRest(batch *connectapi.Records) {
	f.mu.Lock()
	defer f.mu.Unlock()

	isAfterFailure := false
	for record := range batch.All() {
		if isAfterFailure = isAfterFailure || f.origins[record.Original]; isAfterFailure {
			f.exclude(record.Original)
		}
	}
}

// withhold is like exclude, for a record that has not failed.
func (f *failures) withhold(origin connectapi.Origin) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.exclude(origin)
}

// release forgets what was withheld of partitions that are read again. The limits of a task that is ending stay.
func (f *failures) release(partitions connectapi.Offsets) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isEnding() {
		return
	}

	for tp := range partitions {
		delete(f.limits, tp)
	}
}

// isEnding reports whether a record has failed for which the worker will end the task.
func (f *failures) isEnding() bool {
	return f.endTask && f.hasAny.Load()
}

// has reports whether a record of the current batch has failed.
func (f *failures) has(origin connectapi.Origin) bool {
	if !f.hasAny.Load() {
		return false
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	return f.origins[origin]
}

// limit returns offsets that pass no record which is excluded.
func (f *failures) limit(offsets connectapi.Offsets) connectapi.Offsets {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.limits) == 0 {
		return offsets
	}

	offsets = maps.Clone(offsets)
	for tp, limit := range f.limits {
		if offset, isThere := offsets[tp]; isThere {
			offsets[tp] = min(offset, limit)
		}
	}
	return offsets
}

// takeUnsent returns the failed records that the worker does not know yet. If it ends the task for the first of them, that
// is the earliest of its partition.
func (f *failures) takeUnsent() []*connectpb.Failed {
	f.mu.Lock()
	defer f.mu.Unlock()

	unsent := f.unsent
	f.unsent = nil
	if f.endTask {
		slices.SortStableFunc(unsent, func(a, b *connectpb.Failed) int { return cmp.Compare(a.Record.Offset, b.Record.Offset) })
	}
	return unsent
}

// takeUnconfirmed reports whether a record has failed since the last call.
func (f *failures) takeUnconfirmed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	isUnconfirmed := f.isUnconfirmed
	f.isUnconfirmed = false
	return isUnconfirmed
}
