package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// reclaimer deletes log segments, and empties those that are not worth keeping.
type reclaimer struct {
	*common
	relocator *relocator
	snapshots *snapshotWriter

	unusableColdShare float64 // what was dead in the cold log right after all of it was moved; see emptyCold
}

// A segment is emptied when the share of its bytes that are live is below one of these.
const (
	// For most segments: copying the live bytes is cheap, compared with the space that it frees.
	maxLiveToEmpty = 0.3
	// For a segment that no retention will empty. It may never become emptier, so copying more is worth it.
	maxLiveWithoutRetention = 0.7
	// For the cold log: the share is that of the whole log, and its oldest segment is emptied.
	maxLiveToEmptyCold = 0.5
)

// minGainOfSnapshot is how many times its own size a snapshot must free, if it is written only because empty segments
// can't be deleted without it.
const minGainOfSnapshot = 4

func (r *reclaimer) run(ctx context.Context) error {
	r.leaveSegmentOfFullLog()

	// Empty segments are deleted even if emptying others has failed: on a full disk nothing else helps, and the next
	// attempt to empty some may succeed after it.
	err := r.emptySegments(ctx)
	err = errors.Join(err, r.deleteEmptySegments(ctx), r.leaveOldSegment(index.StoreMain), r.leaveOldSegment(index.StoreCold))
	if err != nil {
		return err
	}
	r.metrics.lastReclaim.SetToCurrentTime()
	return nil
}

// leaveSegmentOfFullLog ends the segment that is being written, if the log can't grow and little lives in it. Then it
// can be deleted, too.
func (r *reclaimer) leaveSegmentOfFullLog() {
	segments := r.Dir.Log.Segments()
	if !r.Dir.Log.IsOutOfSpace() || len(segments) == 0 {
		return
	}

	current := segments[len(segments)-1]
	live := r.Usage.Live()[mainSegment(current)]
	if liveShare(live, current) >= maxLiveToEmpty {
		return
	}
	if r.Dir.Log.LeaveSegment() {
		r.logger.Info("the log goes on in a short segment, so that the one before can be removed",
			"position", current.First)
	}
}

// maxSegmentAge is Kafka's default for segment.ms. The report of penstock pipeline forget counts on it.
const maxSegmentAge = 7 * 24 * time.Hour

// leaveOldSegment ends the segment that is being written, if it is old and little lives in it. A broker with few writes would
// otherwise have deleted records on its disk for years.
func (r *reclaimer) leaveOldSegment(store uint8) error {
	log := r.Batches.LogOf(store)
	segments := log.Segments()
	if len(segments) == 0 || r.Tier != nil { // tiered storage would get a whole segment of padding
		return nil
	}

	current := segments[len(segments)-1]
	live := r.Usage.Live()[batches.Segment{Store: store, First: current.First}]
	if log.Durable() <= current.First || liveShare(live, current) >= maxLiveToEmpty {
		return nil
	}
	began, err := log.AppendTime(current.First)
	if isOld := err == nil && r.clock.now()-began >= maxSegmentAge.Milliseconds(); !isOld { // scrubbing reports damage
		return nil
	}
	return log.EndSegment()
}

func mainSegment(s commitlog.Segment) batches.Segment {
	return batches.Segment{Store: index.StoreMain, First: s.First}
}

func coldSegment(s commitlog.Segment) batches.Segment {
	return batches.Segment{Store: index.StoreCold, First: s.First}
}

// liveShare returns which part of a segment its live bytes are.
func liveShare(live int64, s commitlog.Segment) float64 {
	return float64(live) / float64(s.End-s.First)
}

// emptySegments empties the segments in which little lives. Before that it writes a snapshot if one is due.
func (r *reclaimer) emptySegments(ctx context.Context) error {
	if r.snapshots.isDue() {
		if err := r.snapshots.write(ctx); err != nil {
			return err
		}
	}
	return errors.Join(r.emptyMain(ctx), r.emptyCold(ctx))
}

// fullSegments returns the segments of a log to which nothing is written any more, and which end at or before a
// position.
func fullSegments(log *commitlog.Log, position int64) []commitlog.Segment {
	segments := log.Segments()
	for i, s := range segments {
		isCurrent := i == len(segments)-1
		if isCurrent || s.End > position {
			return segments[:i]
		}
	}
	return segments
}

// emptyMain empties the segments of the main log in which little lives. Those with the least come first: when space is
// short, there may be room for these alone. A segment with a queue that can't be read, or with a batch that is too large
// for the cold log, does not keep the others from being emptied.
func (r *reclaimer) emptyMain(ctx context.Context) error {
	live := r.Usage.Live()
	segments := fullSegments(r.Dir.Log, r.Live.AppliedPosition())
	if err := r.Live.WriteUsage(ctx); err != nil {
		return err
	}
	slices.SortStableFunc(segments, func(a, b commitlog.Segment) int {
		return cmp.Compare(live[mainSegment(a)], live[mainSegment(b)])
	})

	var errs []error
	for _, s := range segments {
		isWorthIt, err := r.isWorthEmptying(s, live[mainSegment(s)])
		if err != nil {
			return err
		}
		if !isWorthIt {
			continue
		}

		if err := r.relocator.emptySegment(ctx, mainSegment(s)); err != nil {
			errs = append(errs, fmt.Errorf("emptying the log segment at %d: %w", s.First, err))
		}
		if ctx.Err() != nil || r.relocator.hasFailed.Load() {
			break // nothing can be written for the next one either
		}
	}
	return errors.Join(errs...)
}

// isWorthEmptying reports whether a segment of the main log, with so many live bytes, is to be emptied.
func (r *reclaimer) isWorthEmptying(s commitlog.Segment, live int64) (bool, error) {
	share := liveShare(live, s)
	switch {
	case live == 0: // it can be deleted as it is
		return false, nil
	case share < maxLiveToEmpty:
		return true, nil
	case share < maxLiveWithoutRetention:
		return r.isWithoutRetention(mainSegment(s))
	}
	return false, nil
}

// isWithoutRetention reports whether neither age nor size will delete anything of what lives in a segment. Compaction
// still may.
func (r *reclaimer) isWithoutRetention(s batches.Segment) (bool, error) {
	withoutRetention := true
	err := r.Usage.EachQueue(s, func(q queue.ID, _ index.SegmentUsage) bool {
		_, p, ok := r.Queues.Get(q)
		hasLimit := p.RetentionMs >= 0 || p.RetentionBytes >= 0
		if ok && p.Delete && hasLimit {
			withoutRetention = false
		}
		return withoutRetention
	})
	return withoutRetention, err
}

// emptyCold moves what lives in the oldest cold segment to the end of the cold log, for as long as too much of the cold
// log is dead. Cold segments are emptied and deleted in order: see invariant 3 of the package.
//
// Large batches leave the ends of segments unused, which no moving helps. So nothing is moved twice in one call, and the share
// that remains then is taken as the best possible one.
func (r *reclaimer) emptyCold(ctx context.Context) error {
	movedFrom := r.Dir.ColdLog.Durable()
	for {
		oldest, share := r.oldestColdSegment()
		if share >= maxLiveToEmptyCold {
			r.unusableColdShare = 0
		}
		if share >= maxLiveToEmptyCold*(1-r.unusableColdShare) {
			return nil
		}
		if oldest.First >= movedFrom {
			r.unusableColdShare = 1 - share
			return nil
		}

		if err := r.relocator.emptySegment(ctx, oldest); err != nil {
			return fmt.Errorf("emptying the cold log segment at %d: %w", oldest.First, err)
		}
		if r.Usage.Live()[oldest] != 0 { // something in it can't be read
			return nil
		}
	}
}

// oldestColdSegment returns the oldest full segment of the cold log in which something lives, and the live share of the full
// segments from there on. That is 1 if there are none.
func (r *reclaimer) oldestColdSegment() (oldest batches.Segment, share float64) {
	live := r.Usage.Live()
	segments := fullSegments(r.Dir.ColdLog, r.Dir.ColdLog.Durable())
	for len(segments) > 0 && live[coldSegment(segments[0])] == 0 {
		segments = segments[1:] // it can be deleted as it is
	}
	if len(segments) == 0 {
		return batches.Segment{}, 1
	}

	var liveBytes, size int64
	for _, s := range segments {
		liveBytes += live[coldSegment(s)]
		size += s.End - s.First
	}
	return coldSegment(segments[0]), float64(liveBytes) / float64(size)
}

// deleteEmptySegments deletes the segments of both logs in which nothing lives. It goes on with the cold log if the main
// log can't be written: on a full disk every segment counts.
func (r *reclaimer) deleteEmptySegments(ctx context.Context) error {
	return errors.Join(r.deleteEmptyMain(ctx), r.deleteEmptyCold(ctx))
}

// deleteEmptyMain deletes the segments of the main log in which nothing lives. Those that are older than the last
// snapshot go first, which makes room for another snapshot if the rest is worth one.
func (r *reclaimer) deleteEmptyMain(ctx context.Context) error {
	// The position is read before the usage, which then counts everything up to it.
	applied := r.Live.AppliedPosition()
	live := r.Usage.Live()
	var empty []commitlog.Segment
	for _, s := range fullSegments(r.Dir.Log, applied) {
		if live[mainSegment(s)] == 0 {
			empty = append(empty, s)
		}
	}

	waiting, err := r.deleteBeforeSnapshot(ctx, empty)
	if err != nil || !r.isWorthSnapshot(waiting) {
		return err
	}
	if err := r.snapshots.write(ctx); err != nil {
		return err
	}
	_, err = r.deleteBeforeSnapshot(ctx, waiting)
	return err
}

// deleteBeforeSnapshot deletes those of some empty segments that end before the last snapshot. The others have to wait
// for the next one.
func (r *reclaimer) deleteBeforeSnapshot(
	ctx context.Context, empty []commitlog.Segment,
) (waiting []commitlog.Segment, err error) {
	last := r.Live.LastSnapshot()
	if last == nil {
		return empty, nil
	}

	var deletable []commitlog.Segment
	for _, s := range empty {
		if s.End <= last.Position {
			deletable = append(deletable, s)
		} else {
			waiting = append(waiting, s)
		}
	}
	return waiting, r.deleteSegments(ctx, index.StoreMain, deletable)
}

// isWorthSnapshot reports whether the segments that wait for a snapshot free much more space than it takes.
func (r *reclaimer) isWorthSnapshot(waiting []commitlog.Segment) bool {
	var bytes int64
	for _, s := range waiting {
		bytes += s.End - s.First
	}
	last := r.Live.LastSnapshot()
	return bytes > 0 && (last == nil || bytes >= minGainOfSnapshot*last.Size)
}

// deleteEmptyCold deletes the oldest segments of the cold log as long as nothing lives in them.
func (r *reclaimer) deleteEmptyCold(ctx context.Context) error {
	live := r.Usage.Live()
	var empty []commitlog.Segment
	var removalErr error
	for _, s := range fullSegments(r.Dir.ColdLog, r.Dir.ColdLog.Durable()) {
		if live[coldSegment(s)] != 0 {
			break
		}
		if err := r.relocator.repeatRemovals(ctx, s); err != nil {
			removalErr = fmt.Errorf("repeating what the cold log segment at %d removed: %w", s.First, err)
			break // the segments before it can be deleted
		}
		empty = append(empty, s)
	}
	return errors.Join(removalErr, r.deleteSegments(ctx, index.StoreCold, empty))
}

// deleteSegments deletes the files of segments in which nothing lives.
func (r *reclaimer) deleteSegments(ctx context.Context, store uint8, empty []commitlog.Segment) error {
	if len(empty) == 0 {
		return nil
	}

	for _, s := range empty {
		if err := r.Live.ForgetSegment(ctx, batches.Segment{Store: store, First: s.First}); err != nil {
			return err
		}
	}
	if err := r.Batches.Index.Flush(ctx); err != nil { // after a crash the index must not name what is gone
		return err
	}

	log := r.Batches.LogOf(store)
	for _, s := range empty {
		if err := log.Remove(s.First); err != nil {
			return err
		}
		r.metrics.reclaimedBytes.Add(float64(s.End - s.First))
		r.logger.Info("removed a log segment in which nothing lived", "store", store, "position", s.First)
	}
	return nil
}

// liveShareOfLogs returns which part of the full segments of both logs is still needed, 1 if there are none.
func (r *reclaimer) liveShareOfLogs() float64 {
	live := r.Usage.Live()
	var liveBytes, size int64
	for _, store := range []uint8{index.StoreMain, index.StoreCold} {
		log := r.Batches.LogOf(store)
		for _, s := range fullSegments(log, log.Durable()) {
			size += s.End - s.First
			liveBytes += live[batches.Segment{Store: store, First: s.First}]
		}
	}
	if size == 0 {
		return 1
	}
	return float64(liveBytes) / float64(size)
}
