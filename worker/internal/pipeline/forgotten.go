package pipeline

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A source that is killed forgets the tables that it has found since its last offset. If one of them is dropped before the
// source is back, a target that has begun to load it is never told. A source lists all its tables by the time that it passes
// a barrier. So a table is forgotten if it is still missing after a barrier that is newer than the target's report.

// maxListingDelay is how long a table may be missing in the source's list before a barrier is sent for it.
const maxListingDelay = 10 * time.Second

// unlistedTable is a table that a target loads, and that the source does not list.
type unlistedTable struct {
	since       time.Time
	lastBarrier int64 // no barrier that was sent by then is higher
	isForgotten bool
}

// followUnlisted returns the unlisted tables by their topics.
func (s State) followUnlisted(f Flow, now time.Time) map[string]unlistedTable {
	if f.Source.Tables == nil {
		return s.unlisted
	}

	all := map[string]unlistedTable{}
	for _, target := range f.Targets {
		for topic, sink := range target.Tables {
			if _, isListed := f.Source.Tables[topic]; !isListed && isLoading(sink) {
				all[topic] = unlistedTable{since: now, lastBarrier: max(s.Barrier, now.UnixMilli())}
			}
		}
	}
	if len(all) == 0 {
		return nil
	}

	passed := f.passedBarriers()
	for topic, t := range all {
		if earlier, isKnown := s.unlisted[topic]; isKnown {
			t = earlier
		}

		// An empty list comes only from a source that has caught up.
		barrier, hasBarrier := passed[f.ServerOf(topic)]
		t.isForgotten = t.isForgotten || barrier > t.lastBarrier || len(f.Source.Tables) == 0 && !f.HasServers
		if all[topic] = t; !hasBarrier && !t.isForgotten { // no answer to a barrier would be seen
			delete(all, topic)
		}
	}
	return all
}

// passedBarriers returns the last barrier that each server of the source has passed. It lacks those without a working table.
func (f Flow) passedBarriers() map[string]int64 {
	passed := map[string]int64{}
	for topic, table := range f.Source.Tables {
		if server := f.ServerOf(topic); !isHalted(table) {
			passed[server] = max(passed[server], table.Barrier)
		}
	}
	return passed
}

// countUnlisted returns how many unlisted tables are not known to be forgotten, and how many of those need a barrier.
func (s State) countUnlisted(now time.Time) (undecided, overdue int) {
	for _, t := range s.unlisted {
		if t.isForgotten {
			continue
		}
		if undecided++; now.Sub(t.since) >= maxListingDelay {
			overdue++
		}
	}
	return undecided, overdue
}

func isLoading(t connectapi.TableStatus) bool {
	return t.State == connectapi.TableLoading || t.State == connectapi.TableResyncing
}
