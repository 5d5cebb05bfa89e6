package replicator

import (
	"slices"
	"sort"
)

// maxKeptSyncs bounds the offset syncs that are kept of a partition.
const maxKeptSyncs = 256

// history has offset syncs of one partition, in the order of their offsets in both clusters.
type history []offsetSync

// add returns the history with a later offset sync. That replaces whatever was said about its offsets and higher ones:
// they were copied again, or one of the topics is a new one.
func (h history) add(s offsetSync) history {
	for len(h) > 0 {
		last := &h[len(h)-1]
		overlap := max(last.upstream-s.firstUpstream(), last.downstream-s.firstDownstream(), -1) + 1
		if overlap < last.count {
			*last = offsetSync{last.upstream - overlap, last.downstream - overlap, last.count - overlap}
			break
		}
		h = h[:len(h)-1]
	}

	if len(h) == maxKeptSyncs { // every second one of the older half goes, so the distances grow with age
		for i := range maxKeptSyncs / 4 {
			h[i] = h[2*i]
		}
		h = slices.Delete(h, maxKeptSyncs/4, maxKeptSyncs/2)
	}
	return append(h, s)
}

// translate returns the offset at the target for a group that reads an offset of the source next (I1). It is 0 if
// no offset sync is early enough.
func (h history) translate(upstream int64) int64 {
	after := sort.Search(len(h), func(i int) bool { return h[i].firstUpstream() > upstream })
	if after == 0 {
		return 0
	}

	s := h[after-1]
	return s.downstream + min(upstream-s.upstream, 1)
}

// end returns the offset at the target that follows the last record known, or 0.
func (h history) end() int64 {
	if len(h) == 0 {
		return 0
	}
	return h[len(h)-1].downstream + 1
}
