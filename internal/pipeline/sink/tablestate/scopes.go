package tablestate

import (
	"cmp"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Scopes is what a table stores about the resyncs of some of its rows.
type Scopes struct {
	// Stale has the rows that need a load, besides those of a load that is under way. It is nil if there are none.
	Stale *tablestream.Scope `json:"stale,omitempty"`

	// LastRescoping lets the table go back to its former epoch, as a source does that is killed before it stores its offset.
	LastRescoping *Rescoping `json:"rescoping,omitempty"`

	// HasValidDates is true if no row has had a date such as 2001-02-00 since the last load of all rows began.
	HasValidDates bool `json:"valid_dates,omitempty"`
}

// Rescoping says that two epochs differ only in a scope.
type Rescoping struct {
	From  string             `json:"from"`
	To    string             `json:"to"`
	Scope *tablestream.Scope `json:"scope"`
}

// idsBesideScope is how many rows a mirror without a key may get while a scope is loaded. The loaded rows have higher numbers.
const idsBesideScope = 1 << 36

// LoadScope returns the scope of the present load, or nil.
func (s *State) LoadScope() *tablestream.Scope {
	if s.Load == nil {
		return nil
	}
	return s.Load.Scope
}

// NeedsScope reports whether the table waits for a load of its stale rows, and has all others.
func (s *State) NeedsScope() bool { return s.Stale != nil && !s.NeedsLoad && !s.HasLoad() }

// Rescope moves the table that gets the changes to another epoch, and notes that the rows in which that differs are stale.
func (s *State) Rescope(r Rescoping, departures int, cause string) {
	// The comparison may have passed the rows in the scope already, and would not find that they are stale now.
	if s.IsComparing {
		s.NeedResync(cause)
	}

	shape := *s.Current()
	shape.Epoch, shape.Departures = r.To, departures
	if s.IsStaging() {
		s.Staged = &shape
	} else {
		s.Live = &shape
	}

	// The last scope is a part of the state, which each write stores. So a large one is not kept.
	const maxKept = 16
	s.Stale, s.Cause, s.LastRescoping = s.Stale.Union(r.Scope), cmp.Or(s.Cause, cause), nil
	if len(r.Scope.Shards)+len(r.Scope.Spans) <= maxKept {
		s.LastRescoping = &r
	}
}

// BeginScope is like BeginRanges for the load of a scope. The table must have all other rows.
func (s *State) BeginScope(r *streamformat.Record, offset int64) {
	before := *s
	s.BeginRanges(r, offset, true)
	s.SkipRepeats(before.Position)

	s.Scopes, s.Stale = before.Scopes, before.Stale.Without(r.Scope)
	s.EditLoad(func(l *RangeLoad) {
		l.Scope, l.MayOverlap = r.Scope, s.Mode == replica.SoftDelete
		if len(r.Definition.Key) == 0 {
			l.FirstID += idsBesideScope
		}
	})
}
