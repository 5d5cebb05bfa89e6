package load

import (
	"cmp"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// ErrNoScope is an error of [Stream.Describe], after which all rows are loaded.
var ErrNoScope = errors.New("the table can't be read within a scope")

// maxScopeRestarts is how often a sink may miss the beginning of a scope before it counts as one that knows no scopes.
const maxScopeRestarts = 3

// widen makes a load that has a scope read all rows, and adds the cause to its reason.
func (l *load) widen(cause string) {
	if l.Scope != nil {
		l.Scope, l.Reason = nil, l.Reason+", and the whole table is resynced since "+cause
	}
}

// queueScope queues a load of a scope for those targets that have no load. The others ask again when theirs has ended.
// For the same reason the queue of such loads is not stored.
func (ls *Loads) queueScope(t *table, r Request) {
	r.Targets = slices.DeleteFunc(slices.Clone(r.Targets), func(name string) bool {
		return streamformat.NamesTarget(t.loadsFor(), name)
	})
	if len(r.Targets) == 0 {
		ls.forgetIfIdle(t)
		return
	}

	ls.queued.add(&load{progress: progress{Topic: t.topic, Request: r}, table: t})
	ls.tables[t.topic] = t
	ls.journal.noteQueue(t.topic)
}

// wholeRequest returns the request for the loads of all rows, or nil if there are none. The table may be nil.
func (t *table) wholeRequest() (r *Request) {
	if t == nil {
		return nil
	}
	for _, l := range t.loads {
		if l.Scope == nil {
			r = new(cmp.Or(r, &l.Request).join(l.Request))
		}
	}
	return r
}

// GoOn is like Refresh for a table that has the same columns, and whose sinks know in which scope its rows have changed.
// They ask for that scope later, so its loads keep their ranges. A load of many days could otherwise never end.
func (ls *Loads) GoOn(topic string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	if t := ls.tables[topic]; t != nil {
		for _, l := range t.loads {
			l.mayGoOn = l.Generation != 0 && !l.isRestored
		}
		ls.refresh(t)
	}
}

// carryOver makes the ranges of a load refer to the source tables of a new description. It reports false if they are void.
func (ls *Loads) carryOver(l *load, d *Description) bool {
	ls.journal.noteProgress(l)
	switch {
	case !l.mayGoOn:
		return false
	case slices.Equal(l.members, d.Members):
		return true
	case d.IsExact: // its tables are read together
		return false
	}

	find := func(member int) (index int, exists bool) {
		if member < 0 || member >= len(l.members) {
			return len(d.Members), false
		}
		return slices.BinarySearch(d.Members, l.members[member])
	}

	ls.leases.revoke(l)
	var exists bool
	for _, r := range l.Open {
		if r.Member, exists = find(r.Member); !exists {
			r.Member = NoMember
		}
	}
	if l.Member, exists = find(l.Member); !exists {
		l.After, l.Order, l.hint = nil, "", 0
	}
	return true
}

// nextMember returns the source table of the next range.
func (l *load) nextMember() int {
	if l.Member >= l.Members {
		return NoMember
	}
	return l.Member
}

// Need is the part of a table for which a sink waits.
type Need struct {
	Scope *tablestream.Scope `json:"scope"`
	Epoch string             `json:"epoch"` // tells two needs of the same scope apart
}
