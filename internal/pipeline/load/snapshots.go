package load

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// A table without a key has to be read at one position, so it begins as a single range. If its reader finds it large, the source's
// task takes a snapshot that all readers import, and they cut the table into ranges of pages. The snapshot ends with the task. So
// the progress of such a load is not stored, and it has only one round.

// Snapshot is a state of the source that several sessions can read.
type Snapshot struct {
	Name  string         `json:"name"`
	Place sourcedb.Place `json:"place"` // it has exactly the transactions before this place
}

// sharedSnapshot is the snapshot of a load, and of the loads that were detached from it.
type sharedSnapshot struct {
	Snapshot // zero while it is being taken
	release  context.CancelFunc
	isFailed bool
}

// share has a snapshot taken for a load whose single range has not been written. The snapshot follows the load's first mark, so
// the topic has all later changes.
func (s *Scheduler) share(l *load) {
	d := l.description
	if d == nil || d.Share == nil || l.isSpoiled() {
		return
	}

	ctx, release := context.WithCancel(context.Background())
	shared := &sharedSnapshot{release: release}
	l.shared, l.Open, l.SplitRanges, l.IsSplit, l.problem = shared, nil, 0, false, problem{}
	l.advancedAt = time.Now()

	go func() {
		name, place, err := d.Share(ctx)
		snapshot := Snapshot{Name: name, Place: place}
		s.mu.Lock()
		defer s.mu.Unlock()

		if shared.isFailed = err != nil; err == nil {
			shared.Snapshot = snapshot
		} else if ctx.Err() == nil {
			s.log.Info("a table without a key gets one reader, for lack of a shared snapshot", "topic", l.Topic, "reason", err)
		}
		s.mu.wake()
	}()
}

// mayShare reports whether a load may ask for a snapshot. Each costs the source a connection, and with several tables all
// readers have work anyway.
func (d *Dispatcher) mayShare(l *load) bool {
	const maxSnapshots = 2
	if l.description.Share == nil || l.avoidsSharing || d.workers.settings.Readers == 1 {
		return false
	}

	count := 0
	for _, other := range d.loads.begun {
		if other.shared != nil {
			count++
		}
	}
	return count < maxSnapshots
}

// wastesSnapshot reports whether a load holds back the source's vacuum without getting on, as while its target is down.
func (s Settings) wastesSnapshot(l *load, now time.Time) bool {
	return l.shared != nil && l.leases == 0 && now.Sub(l.advancedAt) > max(s.MaxRangeTime, DefaultRangeTime)
}

// awaitsSnapshot reports whether a load has no ranges to hand out until its snapshot is taken.
func (l *load) awaitsSnapshot() bool { return l.shared != nil && l.shared.Name == "" }

// useSingleRange makes the whole table one range.
func (l *load) useSingleRange() {
	l.Open, l.SplitRanges, l.IsSplit = []*openRange{{Range: Range{Member: AllMembers}}}, 1, true
}

// releaseSnapshot lets the source forget a load's snapshot, unless another load reads it.
func (l *load) releaseSnapshot() {
	isOtherReader := func(other *load) bool { return other != l && other.shared == l.shared }
	if l.shared != nil && !slices.ContainsFunc(l.table.loads, isOtherReader) {
		l.shared.release()
	}
}

// Close releases all snapshots. It is called when the source's task ends.
func (ls *Loads) Close() {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	for _, l := range ls.begun {
		if l.shared != nil {
			l.shared.release()
		}
	}
}
