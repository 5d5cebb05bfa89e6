package sharegroup

import (
	"bytes"
	"cmp"
	"net/url"
	"slices"
	"strings"
	"unique"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/broker/batch"
)

// label is what a group must know of a message to decide who can have it.
type label struct {
	lane laneID
	key  uint64 // the messages of one key are held by one member at a time, in their order
}

// noKey is the key of messages that need no order.
const noKey = 0

// labelScheme says how labels follow from records. With the zero value, all messages have the zero label.
type labelScheme struct {
	laneHeader  string // the topic's penstock.lane.header
	orderHeader string // its value is the key
	ordersAll   bool   // a message without that header has the key of its record, which may be null
}

func (s labelScheme) hasKeys() bool { return s.orderHeader != "" || s.ordersAll }

// labelOf returns the label of a record, which is nil if there is none at its offset.
func (s labelScheme) labelOf(r *batch.Raw) (l label) {
	if r == nil {
		return l
	}
	if s.laneHeader != "" {
		l.lane = laneIDOf(laneOfRecord(r, s.laneHeader))
	}
	if !s.hasKeys() {
		return l
	}

	if key, exists := r.Header(s.orderHeader); exists {
		l.key = xxhash.Sum64(key) | 1
	} else if s.ordersAll {
		l.key = xxhash.Sum64(r.Key) | 1
	}
	return l
}

// laneOfRecord returns the lane that a record names in a header, or in a member of its W3C baggage.
func laneOfRecord(r *batch.Raw, laneHeader string) string {
	name, isInBaggage := strings.CutPrefix(laneHeader, "baggage:")
	if !isInBaggage {
		lane, _ := r.Header(laneHeader)
		return string(lane)
	}

	baggage, _ := r.Header("baggage")
	for member := range bytes.SplitSeq(baggage, []byte(",")) {
		member, _, _ = bytes.Cut(member, []byte(";"))
		if key, value, _ := bytes.Cut(member, []byte("=")); string(bytes.TrimSpace(key)) == name {
			lane, _ := url.PathUnescape(string(bytes.TrimSpace(value))) // empty if it is not valid
			return lane
		}
	}
	return ""
}

// labelledRange is a range of messages with the same label.
type labelledRange struct {
	first, last int64
	label
}

const labelCost = 2 * int64(unsafe.Sizeof(labelledRange{})) // lists grow by doubling

// labels are the labels of a partition's available and acquired messages, as far as they are known. They are not stored:
// a group that misses one reads the record again.
type labels struct {
	scheme unique.Handle[labelScheme]
	ranges []labelledRange // sorted
}

// insert adds the label of one message before the range with an index, and returns the index of the range that has it.
func (ls *labels) insert(i int, offset int64, l label) int {
	if i > 0 && ls.ranges[i-1].last+1 == offset && ls.ranges[i-1].label == l {
		ls.ranges[i-1].last = offset
		return i - 1
	}
	ls.ranges = slices.Insert(ls.ranges, i, labelledRange{offset, offset, l})
	return i
}

// each calls f with the known labels of a range of messages.
func (ls *labels) each(first, last int64, f func(labelledRange)) {
	i, _ := slices.BinarySearchFunc(ls.ranges, first, func(l labelledRange, offset int64) int { return cmp.Compare(l.last, offset) })
	for ; i < len(ls.ranges) && ls.ranges[i].first <= last; i++ {
		f(labelledRange{max(ls.ranges[i].first, first), min(ls.ranges[i].last, last), ls.ranges[i].label})
	}
}

// keepFor forgets the labels of all messages but those of some runs.
func (ls *labels) keepFor(rs runs) {
	kept := ls.ranges[:0]
	for _, l := range ls.ranges {
		for len(rs) > 0 && rs[0].last < l.first {
			rs = rs[1:]
		}
		if rs.beginsBelow(l.last + 1) {
			kept = append(kept, l)
		}
	}
	if ls.ranges = kept; len(kept) <= cap(kept)/4 {
		ls.ranges = append([]labelledRange(nil), kept...)
	}
}

const (
	// maxDecodedBytes is how large the records of a batch may be when they are decompressed for their labels, or for a receive.
	maxDecodedBytes = 64 << 20

	// minKeptRecords is from how many records on a partition keeps a decoded batch, since it serves several receives.
	minKeptRecords = 128
)

// decodedBatch has the records of a batch.
type decodedBatch struct {
	first, last int64
	records     []batch.Raw
	memory      int64
	err         error // why there are none
}

func decodeBatch(b batch.Batch) *decodedBatch {
	d := &decodedBatch{first: b.BaseOffset(), last: b.LastOffset()}
	d.err = b.EachRaw(maxDecodedBytes, func(r batch.Raw) error {
		d.records = append(d.records, r)
		d.memory += int64(r.Size()) + 2*int64(unsafe.Sizeof(r))
		return nil
	})
	if d.err != nil {
		d.records, d.memory = nil, 0
	}
	return d
}

// covers reports whether an offset is in the batch, which may be nil.
func (d *decodedBatch) covers(offset int64) bool {
	return d != nil && d.first <= offset && offset <= d.last
}

// find returns the record at an offset, or nil if there is none.
func (d *decodedBatch) find(offset int64) *batch.Raw {
	i, exists := slices.BinarySearchFunc(d.records, offset-d.first, func(r batch.Raw, delta int64) int {
		return cmp.Compare(int64(r.Delta), delta)
	})
	if !exists {
		return nil
	}
	return &d.records[i]
}

// tidyCaches forgets the labels and the decoded records that the partition no longer needs, and counts the memory of the rest.
func (p *partition) tidyCaches() {
	p.labels.keepFor(p.runs)
	isNeeded := func(r run) bool { return !r.isAcquired() && p.decoded.covers(r.first) }
	if p.decoded != nil && !slices.ContainsFunc(p.runs, isNeeded) {
		p.decoded = nil
	}

	memory := int64(len(p.labels.ranges)) * labelCost
	if p.decoded != nil {
		memory += p.decoded.memory
	}
	p.group.countMemory(memory - p.cacheMemory)
	p.cacheMemory = memory
}
