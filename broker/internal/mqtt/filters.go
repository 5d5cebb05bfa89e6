package mqtt

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// filterID is the hash of a filter, or of its first levels. It is stored.
type filterID uint64

func (id filterID) then(level uint64) filterID {
	const prime = 0x9e3779b185ebca87
	return filterID((bits.RotateLeft64(uint64(id), 27) ^ level) * prime)
}

var anyLevel, anyLevels = xxhash.Sum64String("+"), xxhash.Sum64String("#")

func idOf(filter string) (id filterID) {
	for level := range strings.SplitSeq(filter, "/") {
		id = id.then(xxhash.Sum64String(level))
	}
	return id
}

// shape says at which levels a filter has which wildcards, and is 0 if it has none. Of the filters with one shape, only one can
// match a name. So a limit on shapes is one on the work that a session causes for a message.
type shape uint64

const maxShapesOfSession = 100

func shapeOf(filter string) (s shape) {
	at := shape(1)
	for level := range strings.SplitSeq(filter, "/") {
		switch level {
		case "+":
			s |= at
		case "#":
			s |= at << maxLevels
		}
		at <<= 1
	}
	return s
}

// filterIndex finds the filters that match a name. It has only their hashes, so a filter takes little memory whatever its
// length, and the garbage collector need not look at those of offline sessions.
type filterIndex struct {
	stored map[filterID]int32   // how many stored subscriptions each has
	feeds  map[filterID][]*feed // those in memory

	// The tree of the filters with wildcards: how often the first levels of one have each hash.
	branches map[filterID]int32
}

func newFilterIndex() filterIndex {
	return filterIndex{stored: map[filterID]int32{}, feeds: map[filterID][]*feed{}, branches: map[filterID]int32{}}
}

// size returns the number of entries, which is at least that of the different filters.
func (x *filterIndex) size() int { return len(x.stored) + len(x.feeds) + len(x.branches) }

func (x *filterIndex) has(id filterID) bool { return x.stored[id] > 0 || len(x.feeds[id]) > 0 }

func add[K comparable](counts map[K]int32, key K, n int32) {
	if counts[key] += n; counts[key] <= 0 {
		delete(counts, key)
	}
}

// countBranches adds the levels of a filter to the tree, or takes them away if sign is -1.
func (x *filterIndex) countBranches(filter string, sign int32) {
	if !mqttfilter.HasWildcard(filter) {
		return
	}
	var id filterID
	for level := range strings.SplitSeq(filter, "/") {
		if id = id.then(xxhash.Sum64String(level)); level != "#" {
			add(x.branches, id, sign)
		}
	}
}

// countStored adds a stored subscription, or takes it away if sign is -1.
func (x *filterIndex) countStored(filter string, sign int32) {
	add(x.stored, idOf(filter), sign)
	x.countBranches(filter, sign)
}

// addFeed makes a feed get the messages of a subscription.
func (x *filterIndex) addFeed(f *feed, sub *subscription) {
	sub.place = len(x.feeds[sub.id])
	x.feeds[sub.id] = append(x.feeds[sub.id], f)
	x.countBranches(sub.filter, 1)
	put(&f.subscriptions, sub.id, sub)
}

func (x *filterIndex) removeFeed(f *feed, sub *subscription) {
	feeds := x.feeds[sub.id]
	last := len(feeds) - 1
	feeds[sub.place] = feeds[last]
	feeds[last].subscriptions[sub.id].place = sub.place
	if feeds[last], x.feeds[sub.id] = nil, feeds[:last]; last == 0 {
		delete(x.feeds, sub.id)
	}

	x.countBranches(sub.filter, -1)
	delete(f.subscriptions, sub.id)
}

// match returns the filters that match a name, and perhaps others with the same hashes.
func (x *filterIndex) match(name string) []filterID {
	var buffer [maxLevels]uint64
	levels, exact := buffer[:0], filterID(0)
	for level := range strings.SplitSeq(name, "/") {
		levels = append(levels, xxhash.Sum64String(level))
		exact = exact.then(levels[len(levels)-1])
	}

	found := x.appendKnown(nil, exact)
	if first := filterID(0).then(levels[0]); name[0] != '$' {
		found = x.walk(found, 0, levels)
	} else if x.branches[first] > 0 {
		found = x.walk(found, first, levels[1:])
	}
	if len(found) > 1 {
		slices.Sort(found)
	}
	return slices.Compact(found)
}

// walk appends the filters that begin with a branch, and whose further levels match those that are left of a name.
func (x *filterIndex) walk(found []filterID, branch filterID, levels []uint64) []filterID {
	found = x.appendKnown(found, branch.then(anyLevels))
	if len(levels) == 0 {
		return x.appendKnown(found, branch)
	}

	for _, next := range [2]filterID{branch.then(levels[0]), branch.then(anyLevel)} {
		if x.branches[next] > 0 {
			found = x.walk(found, next, levels[1:])
		}
	}
	return found
}

func (x *filterIndex) appendKnown(found []filterID, id filterID) []filterID {
	if x.has(id) {
		return append(found, id)
	}
	return found
}
