package sharegroup

import "time"

// run is a range of messages that are in the same state, which is available or acquired.
type run struct {
	first, last int64
	holder      string        // the member that has acquired them; empty: they are available
	deadline    time.Duration // when their lock expires; see Coordinator.uptime
	lock        *lock         // if a consumer has acquired them
	deliveries  int16         // including the one to the holder
}

func (r run) count() int64     { return r.last - r.first + 1 }
func (r run) isAcquired() bool { return r.holder != "" }

// isContinuedBy reports whether two runs can be one.
func (r run) isContinuedBy(next run) bool {
	isAdjacent := r.last+1 == next.first
	next.first, next.last = r.first, r.last
	return isAdjacent && r == next
}

// runs are sorted, and do not overlap.
type runs []run

// add appends a run that lies after all others.
func (rs *runs) add(r run) {
	if n := len(*rs); n > 0 && (*rs)[n-1].isContinuedBy(r) {
		(*rs)[n-1].last = r.last
		return
	}
	*rs = append(*rs, r)
}

// takeFirst removes the first run and returns it, but only its messages up to an offset.
func (rs *runs) takeFirst(last int64) run {
	r := (*rs)[0]
	if r.last <= last {
		*rs = (*rs)[1:]
		return r
	}
	(*rs)[0].first, r.last = last+1, last
	return r
}

// beginsBelow reports whether there is a message below an offset.
func (rs runs) beginsBelow(offset int64) bool { return len(rs) > 0 && rs[0].first < offset }

// count returns how many of the messages are acquired, and how many available.
func (rs runs) count() (acquired, available int64) {
	for _, r := range rs {
		if r.isAcquired() {
			acquired += r.count()
		} else {
			available += r.count()
		}
	}
	return acquired, available
}
