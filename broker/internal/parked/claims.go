package parked

import (
	"bytes"
	"slices"
	"sync"
)

// claims are the ids of the messages that somebody is changing.
type claims struct {
	mu       sync.Mutex
	released sync.Cond
	ids      map[int64]bool
}

func (c *claims) init() { c.released.L, c.ids = &c.mu, map[int64]bool{} }

// take waits until an id is free, and claims it. A claim lasts for one append.
func (c *claims) take(id int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for c.ids[id] {
		c.released.Wait()
	}
	c.ids[id] = true
}

// tryTake claims an id, and reports false if somebody else has it.
func (c *claims) tryTake(id int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	wasFree := !c.ids[id]
	c.ids[id] = true
	return wasFree
}

func (c *claims) release(ids ...int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, id := range ids {
		delete(c.ids, id)
	}
	c.released.Broadcast()
}

// The bounds of a page, and so of one append.
const (
	maxPageEntries = 4096
	maxPageBytes   = 4 << 20

	// entryOverhead bounds what a message adds to an append beside its batch: two frame headers and three entries.
	entryOverhead = 512
)

// page is claimed entries. Its holder must call Coordinator.release.
type page struct {
	entries []entry
	ids     []int64 // that were claimed; some of their entries may have been gone by then

	isCut bool // more entries were wanted, but the page was full or somebody else had the next one
}

func (c *Coordinator) release(p *page) { c.claims.release(p.ids...) }

// verdict is what a job says of an entry that it is offered.
type verdict int

const (
	take verdict = iota
	skip
	stop
)

// claimPage claims the first entries between two keys that a job takes. After an error nothing is claimed.
func (c *Coordinator) claimPage(from, to []byte, judge func(entry) verdict) (*page, error) {
	p := new(page)
	var firstKey, lastKey []byte
	room := min(maxPageBytes, c.cfg.MaxAppendBytes)
	err := c.scan(from, to, func(key []byte, e entry) bool {
		if v := judge(e); v != take {
			return v == skip
		}

		room -= e.size + entryOverhead
		isFull := len(p.ids) == maxPageEntries || room < 0 && len(p.ids) > 0
		if p.isCut = isFull || !c.claims.tryTake(e.id); p.isCut {
			return false
		}

		if firstKey == nil {
			firstKey = bytes.Clone(key)
		}
		lastKey = append(lastKey[:0], key...)
		p.entries, p.ids = append(p.entries, e), append(p.ids, e.id)
		return true
	})

	if err == nil && len(p.ids) > 0 {
		p.entries, err = c.keepUnchanged(p.entries, firstKey, append(lastKey, 0))
	}
	if err != nil {
		c.release(p)
		return nil, err
	}
	return p, nil
}

// keepUnchanged returns those of some entries that are still between two keys. Somebody else may have changed one between
// the beginning of a scan and its claim.
func (c *Coordinator) keepUnchanged(entries []entry, from, to []byte) ([]entry, error) {
	byID := make(map[int64]int, len(entries))
	for i := range entries {
		byID[entries[i].id] = i
	}

	unchanged := slices.Grow([]entry(nil), len(entries))
	err := c.scan(from, to, func(_ []byte, e entry) bool {
		if i, isClaimed := byID[e.id]; isClaimed && entries[i] == e {
			unchanged = append(unchanged, e)
		}
		return true
	})
	return unchanged, err
}

// workOff claims the first entries of a schedule whose time is not after until, and passes them to work. It returns when
// to call it again, given that it is now: at the latest after a tick.
func (c *Coordinator) workOff(s schedule, until, now int64, work func([]entry) error) (next int64, err error) {
	start, end := c.tally.takeStart(s), place{time: min(until+tick, never)}
	if !start.isBefore(end) {
		c.tally.lowerStart(s, start)
		return now + tick, nil
	}

	first := end
	p, err := c.claimPage(s.key(start), s.key(end), func(e entry) verdict {
		if first == end {
			first = e.place()
		}
		if e.time > until {
			return stop
		}
		return take
	})
	if err != nil {
		c.tally.lowerStart(s, start)
		return now, err
	}
	defer c.release(p)
	c.tally.lowerStart(s, first) // not past the page: work may leave entries as they are

	switch {
	case len(p.ids) > 0:
		return now, work(p.entries)
	case p.isCut: // the first entry is being changed
		return now + 1, nil
	}
	return min(first.time, now+tick), nil
}
