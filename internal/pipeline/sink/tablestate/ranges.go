package tablestate

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// The rows of a range have the numbers FirstID + number × IDsPerRange and above, so that writers need not agree on them.
const (
	IDsPerRange = 1 << 26
	idsPerLoad  = 1 << 50 // for 16 million ranges
	EarlyIDs    = 1 << 38 // for the changes that come before the rows of a table without a key
)

// RangeLoad is the stored state of a load in ranges. It is never changed, so a copy of a state is independent.
type RangeLoad struct {
	Round int                   `json:"round,omitempty"`
	Start int64                 `json:"start"` // the offset of the round's first record
	From  streamformat.Position `json:"from"`  // the position before it

	HasChanges bool     `json:"has_changes,omitempty"` // the round has records that a replay has to apply
	MayOverlap bool     `json:"may_overlap,omitempty"` // see Load.MayOverlap
	Done       RangeSet `json:"done,omitzero"`
	FirstID    int64    `json:"first_id,omitempty"`
	LastID     int64    `json:"last_id,omitempty"`
	Task       int64    `json:"task,omitempty"`    // of the last StepResume
	Attempt    int64    `json:"attempt,omitempty"` // see streamformat.Receipt

	Scope *tablestream.Scope `json:"scope,omitempty"` // nil: all rows

	// These are for the replay.
	End         int64 `json:"end,omitempty"`      // the offset of the mark at which it ends; 0 before it begins
	WasOutdated bool  `json:"outdated,omitempty"` // the old table did not follow changes before it

	// These are for a resync of past rows without a key, see [rowbuffer.Builder.addEarlyChange].
	KeepsEarly bool                  `json:"keeps_early,omitempty"`
	EarlyID    int64                 `json:"early_id,omitempty"` // the last number that such a change has got in a history
	Snapshot   streamformat.Position `json:"snapshot,omitzero"`  // set in the replay
}

// RangeSet is a set of the numbers of ranges.
type RangeSet struct {
	Below  int64   `json:"below,omitempty"`  // it has all numbers below this one
	Others []int64 `json:"others,omitempty"` // in ascending order
}

// Count returns the number of ranges.
func (s RangeSet) Count() int64 { return s.Below + int64(len(s.Others)) }

// Has reports whether the set has a range.
func (s RangeSet) Has(number int64) bool {
	_, isFound := slices.BinarySearch(s.Others, number)
	return number < s.Below || isFound
}

// With returns the set with some more numbers.
func (s RangeSet) With(numbers []int64) RangeSet {
	s.Others = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.Others, numbers))))
	for len(s.Others) > 0 && s.Others[0] == s.Below {
		s.Below, s.Others = s.Below+1, s.Others[1:]
	}
	return s
}
