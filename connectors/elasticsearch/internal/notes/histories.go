package notes

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// maxHistories bounds how many histories of a topic an index keeps.
const maxHistories = 100

// Histories are the numbers of histories, by topic.
type Histories map[string]map[string]int64

// HistoriesIn returns the histories that mappings note. Those of the indices of an alias are put together.
func HistoriesIn(mappings ...mapping.Mapping) Histories {
	all := Histories{}
	for _, m := range mappings {
		for topic, numbers := range Get[Histories](m, KindHistories) {
			if all[topic] == nil {
				all[topic] = map[string]int64{}
			}
			for history, n := range numbers {
				all[topic][history] = max(all[topic][history], n)
			}
		}
	}
	return all
}

// Set sets the number of a history. The oldest of a topic goes when there are too many.
func (h Histories) Set(topic, history string, n int64) {
	if h[topic] == nil {
		h[topic] = map[string]int64{}
	}
	numbers := h[topic]
	numbers[history] = n

	byAge := func(a, b string) int { return cmp.Compare(numbers[a], numbers[b]) }
	for len(numbers) > maxHistories {
		delete(numbers, slices.MinFunc(slices.Collect(maps.Keys(numbers)), byAge))
	}
}

// NumberOfNew returns the number for a history that an index meets for the first time.
//
// A restored topic still has the records of its earlier histories, and those may be read later: in another partition, or in a
// reload. So the first history that is met of such a topic leaves numbers free for them.
func NumberOfNew(history string, known map[string]int64) int64 {
	const freeNumbers = 16

	next := NextHistory(known)
	above, isTopicKnown := next, false // the least number of a later history
	for other, n := range known {
		isTopicKnown = isTopicKnown || connectapi.IsSameTopic(history, other)
		if connectapi.IsEarlierHistory(history, other) {
			above = min(above, n)
		}
	}
	if isRestored := strings.Contains(history, "/"); isRestored && !isTopicKnown {
		return next + freeNumbers
	}

	below := int64(-1)
	for _, n := range known {
		if n < above {
			below = max(below, n)
		}
	}
	switch {
	case above-below < 2: // it is the latest, or no number is free
		return next
	case !strings.Contains(history, "/"): // it is the first
		return below + 1
	}
	return (below + above + 1) / 2
}

// NextHistory returns the number after those that are known.
func NextHistory(known map[string]int64) int64 {
	next := int64(0)
	for _, n := range known {
		next = max(next, n+1)
	}
	return next
}
