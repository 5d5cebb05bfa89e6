package tablestate

import (
	"cmp"

	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Loading describes the present load of a table, or its last one. [State.Phase] says which step it has reached.
type Loading struct {
	Generation   int64 `json:"generation,omitempty"`
	IsLoading    bool  `json:"loading,omitempty"`     // the records of the topic go to the table that is being loaded
	MayOverlap   bool  `json:"may_overlap,omitempty"` // the table may have rows of the blocks that follow
	HasLoaded    bool  `json:"loaded,omitempty"`      // a load has ended
	Rows         int64 `json:"rows,omitempty"`
	ExpectedRows int64 `json:"expected_rows,omitempty"`

	ExpectedBytes int64 `json:"-"` // of the load that has just begun

	Load *RangeLoad `json:"load,omitempty"` // nil unless a load in ranges is under way. IsLoading is set only in its replay

	IsAwaitingSwap bool `json:"swap_refused,omitempty"` // see sink/lateswap.go; it only counts with IsLoading
}

// enterPhase stores the phase, the generation and the round of the state machine.
func (l *Loading) enterPhase(p follow.State) {
	l.Generation, l.IsLoading = p.Generation, p.Phase >= follow.Replaying
	if p.Phase != follow.Copying && p.Phase != follow.Replaying {
		l.Load = nil
		return
	}

	l.Load = cmp.Or(l.Load, &RangeLoad{})
	l.EditLoad(func(r *RangeLoad) {
		r.Round, r.Start, r.From, r.End = p.Round.Number, p.Round.Start, p.Round.From, p.Round.End
	})
}

// begin resets the counts for the load that a record begins.
func (l *Loading) begin(r *streamformat.Record) {
	l.Rows, l.ExpectedRows, l.ExpectedBytes = 0, r.ExpectedRows, r.ExpectedBytes
	l.MayOverlap, l.IsAwaitingSwap = false, false
}

// beginComparison resets the counts for a comparison, during which the table counts as loaded.
func (l *Loading) beginComparison(r *streamformat.Record) {
	l.Rows, l.ExpectedRows, l.HasLoaded = 0, r.ExpectedRows, true
}

// awaitSwap ends the ranges of a load whose staging table is complete.
func (l *Loading) awaitSwap() { l.Load, l.IsLoading, l.IsAwaitingSwap = nil, true, true }

// end notes that the table has all rows.
func (l *Loading) end() { l.HasLoaded, l.IsAwaitingSwap = true, false }

// DeclineLoad notes that the table takes no part in the load that a record begins.
func (l *Loading) DeclineLoad(r *streamformat.Record) { l.Generation = r.Generation }

// EditLoad replaces the load in ranges by a changed copy.
func (l *Loading) EditLoad(edit func(*RangeLoad)) {
	next := *l.Load
	edit(&next)
	l.Load = &next
}
