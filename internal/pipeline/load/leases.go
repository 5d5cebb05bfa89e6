package load

import (
	"math"
	"time"
)

// lease gives a range to a copier.
type lease struct {
	id     int64
	load   *load
	open   *openRange // nil while its copier finds the end of the range
	copier copierID

	grantedAt, renewedAt time.Time
	isRevoked            bool
	isReturned           bool

	start     Start
	startedAt time.Time // zero until the copier has asked for clearance
	isPassed  bool      // the stream has passed start.Place
	failure   *Failure  // why it never will
	rows      int64     // that were read
	charged   int64     // the rows that count against RowsPerSecond so far
	rate      int       // the RowsPerSecond under which it was granted
}

type copierID struct {
	worker string
	index  int
}

// returnedLeases wait for the next step.
type returnedLeases struct {
	leases []*lease
	outcome
}

// leaseTable has the leases of all loads.
type leaseTable struct {
	byID     map[int64]*lease
	returned []returnedLeases

	wake           func()       // lets the calls that wait look again
	onRevokedEnded func(*table) // is called when the copier of a revoked lease can no longer write (I4)
}

// grant leases the free range of a load, or else the right to find the end of its next range.
func (t *leaseTable) grant(l *load, copier copierID, now time.Time) *lease {
	le := &lease{id: newID(), load: l, open: l.freeRange(), copier: copier, grantedAt: now, renewedAt: now}
	t.byID[le.id] = le

	l.leases++
	if le.open != nil {
		le.open.lease = le
	} else {
		l.splitter = le
	}
	return le
}

// takeBack keeps an outcome for nextReturned, and returns those of its leases that were still out.
func (t *leaseTable) takeBack(o outcome) (leases []*lease) {
	for id := range o.Reports {
		if le := t.byID[id]; le != nil && !le.isReturned {
			le.isReturned, leases = true, append(leases, le)
		}
	}

	if len(leases) > 0 {
		t.returned = append(t.returned, returnedLeases{leases, o})
	}
	return leases
}

func (t *leaseTable) hasReturned() bool { return len(t.returned) > 0 }

// nextReturned removes and returns the oldest outcome.
func (t *leaseTable) nextReturned() (r returnedLeases) {
	r, t.returned = t.returned[0], t.returned[1:]
	return r
}

// countCopiers returns the other copiers that have leases, by the targets of their loads, and the size of the smallest of those loads.
func (t *leaseTable) countCopiers(own copierID) (copiers map[string]map[copierID]bool, fewestRows int64) {
	copiers, fewestRows = map[string]map[copierID]bool{}, math.MaxInt64
	for _, le := range t.byID {
		if key := le.load.targetsKey(); le.copier != own {
			if copiers[key] == nil {
				copiers[key] = map[copierID]bool{}
			}
			copiers[key][le.copier], fewestRows = true, min(fewestRows, le.load.size())
		}
	}
	return copiers, fewestRows
}

// passFences notes which ranges the stream has passed (I1).
func (t *leaseTable) passFences(stream Stream) {
	for _, le := range t.byID {
		if le.startedAt.IsZero() || le.isPassed || le.failure != nil {
			continue
		}

		var err error
		le.isPassed, err = stream.HasPassed(le.start.Place)
		if le.failure = failureOf(err, SourceAway); le.isPassed || err != nil {
			t.wake()
		}
	}
}

// release ends a lease. mayHaveWritten says that a target may have got rows under it.
func (t *leaseTable) release(le *lease, mayHaveWritten bool) {
	delete(t.byID, le.id)
	t.wake()

	l := le.load
	if le.isRevoked {
		l.table.revoked--
		t.onRevokedEnded(l.table)
		return
	}

	l.leases--
	if le.open != nil {
		le.open.lease, le.open.isRepeated = nil, le.open.isRepeated || mayHaveWritten
	} else {
		l.splitter = nil
	}
}

// revoke ends all leases on a load. Their copiers learn of that with their next call, and discard what they have written.
func (t *leaseTable) revoke(l *load) {
	l.id = newID()
	if l.leases == 0 {
		return
	}

	for _, le := range t.byID {
		if le.load == l && !le.isRevoked {
			le.isRevoked = true
			l.table.revoked++
			if le.open != nil {
				le.open.lease, le.open.isRepeated = nil, true
			}
		}
	}
	l.leases, l.splitter = 0, nil
	t.wake()
}

// expire frees the ranges of workers that are gone.
func (t *leaseTable) expire(now time.Time) {
	for _, le := range t.byID {
		if !le.isReturned && now.Sub(le.renewedAt) > leaseTime {
			le.isReturned = true
			t.release(le, true)
		}
	}
}
