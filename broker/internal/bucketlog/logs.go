package bucketlog

import (
	"time"

	"github.com/penstockio/penstock/broker/backup"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
)

// stores are the two logs.
var stores = []uint8{commitlog.StoreMain, commitlog.StoreCold}

func logOf(dir *datadir.Dir, store uint8) *commitlog.Log {
	if store == commitlog.StoreCold {
		return dir.ColdLog
	}
	return dir.Log
}

// segment is a segment with its end.
type segment struct {
	id  segmentID
	end int64
}

func evictedSegments(dir *datadir.Dir) (segments []segment) {
	for _, store := range stores {
		for _, s := range logOf(dir, store).EvictedSegments() {
			segments = append(segments, segment{segmentID{store, s.First}, s.End})
		}
	}
	return segments
}

// HasEvicted reports whether a data directory lacks records that only an object store has. Its logs must be recovered.
func HasEvicted(dir *datadir.Dir) bool { return len(evictedSegments(dir)) > 0 }

// locate returns the packs of an evicted segment, as its outline file has them.
func locate(dir *datadir.Dir, id segmentID) ([]locatedPack, error) {
	locators, err := logOf(dir, id.store).Locators(id.first)
	if err != nil {
		return nil, err
	}

	packs := make([]locatedPack, len(locators))
	for i, locator := range locators {
		if packs[i], err = decodeLocator(locator); err != nil {
			return nil, &commitlog.CorruptError{File: dir.Path, Position: id.first, Reason: err.Error()}
		}
	}
	return packs, nil
}

// cut is what a power cut at one moment would leave of both logs.
type cut struct {
	time     time.Time // all that was acknowledged before is in it
	ends     ends
	segments []segment // each ends where its durable part does
}

func takeCut(dir *datadir.Dir) cut {
	defer dir.Log.PostponeRemovals()()
	defer dir.ColdLog.PostponeRemovals()()

	c := cut{time: time.Now()}
	c.ends[commitlog.StoreMain], c.ends[commitlog.StoreCold] = backup.DurableEnds(dir)
	for _, store := range stores {
		for _, s := range logOf(dir, store).Segments() {
			if end := min(s.End, c.ends[store]); end > s.First {
				c.segments = append(c.segments, segment{segmentID{store, s.First}, end})
			}
		}
	}
	return c
}

// stretch is a range of positions in a segment.
type stretch struct {
	segment  segmentID
	from, to int64
}

// compare returns what has to change so that packs are the cut: the stretches that are missing, and the packs that have to
// go. Those are the packs of segments that were deleted, and the lost ones.
func (c *cut) compare(packs packSet, isLost map[objectID]bool) (missing []stretch, obsolete packSet) {
	endOf := make(map[segmentID]int64, len(c.segments))
	for _, s := range c.segments {
		endOf[s.id] = s.end

		next := s.id.first
		for _, p := range packs.of(s.id) {
			if isLost[p.object] || p.to > s.end {
				continue
			}
			if p.from > next {
				missing = append(missing, stretch{s.id, next, p.from})
			}
			next = p.to
		}
		if next < s.end {
			missing = append(missing, stretch{s.id, next, s.end})
		}
	}

	for _, p := range packs {
		if isLost[p.object] || p.to > endOf[p.segment] {
			obsolete = append(obsolete, p)
		}
	}
	return missing, obsolete
}
