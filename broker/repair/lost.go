package repair

import (
	"context"
	"maps"
	"slices"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// findLostRanges finds the offsets whose records are lost with the main log's damaged or missing stretches: gaps in the
// queues, and what is missing at their ends. It also notes these ends in the directory's meta, for the next start.
// knownEnds holds the next offset of each queue as the index had it.
func (r *Result) findLostRanges(ctx context.Context, dir *datadir.Dir, knownEnds map[queue.ID]int64) error {
	queues, err := scanQueues(ctx, dir.Log, r.takenOut())
	if err != nil {
		return err
	}
	replaced, err := queues.scanColdLog(ctx, dir.ColdLog)
	if err != nil {
		return err
	}
	r.Lost = queues.gaps
	if len(r.ColdLog) == 0 {
		// Batches that were relocated or compacted are not lost with the main log's bytes: the cold log is whole.
		r.Lost = subtract(r.Lost, relocation.Union(replaced))
	}

	for _, q := range slices.Sorted(maps.Keys(knownEnds)) {
		if end, ok := queues.ends[q]; ok && end < knownEnds[q] {
			r.Lost = append(r.Lost, LostRange{q, end, knownEnds[q]})
		}
	}

	ends := queues.endsToKeep(knownEnds)
	for q, end := range dir.Meta.MinNextOffsets { // of an earlier repair, if the broker has not started since
		ends[q] = max(ends[q], end)
	}
	dir.Meta.MinNextOffsets = ends
	return nil
}

// takenOut returns the stretches of the main log that hold padding now.
func (r *Result) takenOut() []LogRange {
	ranges := slices.Clone(r.Filled)
	for _, m := range r.Log {
		ranges = append(ranges, LogRange{m.From, m.To})
	}
	return ranges
}

// scannedQueues holds the offsets that were found in the logs.
type scannedQueues struct {
	ends map[queue.ID]int64 // next offset of each queue
	gaps []LostRange        // offsets that are missing where something was taken out of the main log
}

func scanQueues(ctx context.Context, log *commitlog.Log, takenOut []LogRange) (*scannedQueues, error) {
	s := &scannedQueues{ends: map[queue.ID]int64{}}
	lastPosition := map[queue.ID]int64{}
	_, err := log.Verify(ctx, func(f commitlog.Frame) {
		if f.Kind != commitlog.KindData {
			return
		}
		q, b := queue.ID(f.Queue), batch.Batch(f.Payload)

		// A gap in the offsets may also come from segments that were deleted on purpose.
		next, isKnown := s.ends[q]
		hasGap := isKnown && b.BaseOffset() > next
		if hasGap && containsAny(takenOut, lastPosition[q], f.Position) {
			s.gaps = append(s.gaps, LostRange{q, next, b.BaseOffset()})
		}

		s.ends[q] = b.LastOffset() + 1
		lastPosition[q] = f.Position
	})
	return s, err
}

// containsAny reports whether one of the ranges begins between two positions of the log.
func containsAny(ranges []LogRange, from, to int64) bool {
	return slices.ContainsFunc(ranges, func(r LogRange) bool { return from < r.From && r.From < to })
}

// scanColdLog raises the ends by what was relocated, and returns the ranges that relocations replaced.
func (s *scannedQueues) scanColdLog(ctx context.Context, log *commitlog.Log) ([]relocation.OffsetRange, error) {
	var replaced []relocation.OffsetRange
	var relocations relocation.Reader
	_, err := log.Verify(ctx, func(f commitlog.Frame) {
		if f.Kind == commitlog.KindRelocatedBatch {
			if relocated, err := commitlog.DecodeRelocatedBatch(f.Payload); err == nil {
				q := queue.ID(f.Queue)
				s.ends[q] = max(s.ends[q], relocated.Batch.LastOffset()+1)
			}
		}
		if complete, _, err := relocations.Add(f); err == nil && complete != nil {
			replaced = append(replaced, complete.Replaced...)
		}
	})
	return replaced, err
}

// maxKeptEnds bounds for how many queues an end is kept although the logs hold no batch of them any more.
const maxKeptEnds = 10_000

// endsToKeep returns the known ends that the logs don't show any more.
func (s *scannedQueues) endsToKeep(known map[queue.ID]int64) map[queue.ID]int64 {
	keep := map[queue.ID]int64{}
	for q, end := range known {
		logged, ok := s.ends[q]
		isCut := ok && logged < end
		isEmpty := !ok && end > 0
		if isCut || isEmpty && len(keep) < maxKeptEnds {
			keep[q] = end
		}
	}
	return keep
}

// subtract removes ranges from lost ones. The ranges must be in order and not overlap.
func subtract(lost []LostRange, ranges []relocation.OffsetRange) (left []LostRange) {
	for _, l := range lost {
		for _, x := range ranges {
			overlaps := x.Queue == l.Queue && x.Last >= l.From && x.First < l.To
			if !overlaps {
				continue
			}
			if x.First > l.From {
				left = append(left, LostRange{l.Queue, l.From, x.First})
			}
			l.From = x.Last + 1
		}
		if l.From < l.To {
			left = append(left, l)
		}
	}
	return left
}
