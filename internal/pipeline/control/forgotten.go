package control

import (
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// A source that is killed forgets the tables that it has found since its last offset. If one of them is dropped before the
// source is back, no target is told, and a load that has begun never ends. The controller finds such tables, so that the
// status shows them as dropped. It can't rely on one report, since the source and the targets report independently. But a
// source has listed all its tables by the time that it passes a barrier.

// maxListingDelay is how long a table may be missing in the source's list before a barrier is sent to find out
// whether it is gone.
const maxListingDelay = 10 * time.Second

// unlistedTable is a table that a target loads, and that the source does not list.
type unlistedTable struct {
	since       time.Time
	lastBarrier int64 // an upper bound of the barriers that were sent before then
	isGone      bool  // the source will not list it
}

// followUnlisted returns the unlisted tables by their topics.
func (s State) followUnlisted(f Flow, now time.Time) map[string]unlistedTable {
	if f.Source.Tables == nil {
		return s.unlisted
	}

	passed, hasWorkingTable := f.Source.passedBarrier()
	hasNoTables := len(f.Source.Tables) == 0

	all := map[string]unlistedTable{}
	for _, topic := range s.unlistedTopics(f) {
		t, isKnown := s.unlisted[topic]
		if !t.isGone && !hasWorkingTable && !hasNoTables { // no answer to a barrier would be seen
			continue
		}

		if !isKnown {
			t = unlistedTable{since: now, lastBarrier: max(s.Barrier, passed, now.UnixMilli())}
		}
		if t.isOverdue(now) && (passed > t.lastBarrier || hasNoTables) {
			t.isGone = true
		}
		all[topic] = t
	}
	return all
}

func (t unlistedTable) isOverdue(now time.Time) bool { return now.Sub(t.since) >= maxListingDelay }

// unlistedTopics returns the topics that a target loads and the source does not list. They may repeat. Those that are gone
// stay while a target reports nothing.
func (s State) unlistedTopics(f Flow) (topics []string) {
	for _, target := range f.Targets {
		for topic, sink := range target.Tables {
			if isLoading(sink) {
				topics = append(topics, topic)
			}
		}
		for topic, t := range s.unlisted {
			if t.isGone && target.Tables == nil {
				topics = append(topics, topic)
			}
		}
	}

	return slices.DeleteFunc(topics, func(topic string) bool {
		_, isListed := f.Source.Tables[topic]
		return isListed
	})
}

// passedBarrier returns the highest barrier among the tables that are neither paused nor failed.
func (s Side) passedBarrier() (barrier int64, hasWorkingTable bool) {
	for _, table := range s.Tables {
		if !isHalted(table) {
			barrier, hasWorkingTable = max(barrier, table.Barrier), true
		}
	}
	return barrier, hasWorkingTable
}

// countUnlisted returns how many unlisted tables are not known to be gone, and how many of those need a barrier.
func (s State) countUnlisted(now time.Time) (undecided, overdue int) {
	for _, t := range s.unlisted {
		if t.isGone {
			continue
		}

		undecided++
		if t.isOverdue(now) {
			overdue++
		}
	}
	return undecided, overdue
}

func isLoading(t connectapi.TableStatus) bool {
	return t.State == connectapi.TableLoading || t.State == connectapi.TableResyncing
}
