package tablestate

import (
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Comparison describes a resync by comparison, which a table may get in the place of a load. Any other transition of the state
// machine clears MayCompare.
type Comparison struct {
	IsComparing bool   `json:"comparing,omitempty"`
	MayCompare  bool   `json:"may_compare,omitempty"` // a comparison would meet the need for a load
	WhyLoaded   string `json:"why_loaded,omitempty"`  // why it would not, for users
	Hidden      string `json:"hidden,omitempty"`      // the streamformat.Header.Hidden that all the table's rows obey

	// IsAdopting says that a prepared table has begun with a comparison, and that neither that nor a load has ended yet.
	IsAdopting bool `json:"adopting,omitempty"`
}

// AllowComparison lets a comparison meet the need of a table whose rows obey some rules for hidden columns.
func (c *Comparison) AllowComparison(hidden string) { c.MayCompare, c.Hidden = true, hidden }

// RuleOutComparison makes a table that waits ask for a load.
func (c *Comparison) RuleOutComparison() { c.MayCompare = false }

// ReviewComparison rules a comparison out if there is a reason against it, and otherwise forgets the last reason.
func (c *Comparison) ReviewComparison(whyLoaded string) {
	c.MayCompare, c.WhyLoaded = whyLoaded == "", whyLoaded
}

// end is called when the comparison has ended, or the load in its place.
func (c *Comparison) end() { c.IsAdopting, c.WhyLoaded = false, "" }

// NeedResync is like NeedLoad for a table that is sound, and only lacks what its source has not sent. A comparison will do for it.
func (s *State) NeedResync(cause string) {
	mayCompare := s.IsSound()
	s.NeedLoad(cause)
	s.MayCompare = mayCompare
}

// IsSound reports whether a comparison can make the table equal to its source, as far as its past goes.
func (s *State) IsSound() bool {
	return s.MayCompare || s.HasLoaded && !s.HasLoad() && !s.NeedsLoad
}

// BeginComparison lets the table take the changes after a mark, with a shape in the epoch of that mark.
func (s *State) BeginComparison(r *streamformat.Record, live *shapes.Shape) {
	s.Live, s.Staged, s.Scopes, s.Hidden = live, nil, Scopes{}, r.Hidden

	// The left-out rows need not be remembered. The comparison finds them missing, unless the source has deleted them.
	s.LeftOut = LeftOut{}
	s.Feed, s.FieldIDs = RebuildFeed{}, ""
	s.setProgress(s.Progress().BeginComparison(r))

	s.Loading.beginComparison(r)
	s.Resync.beginComparison(r.Reason)
	s.resumeChanges(s.Mode, r.Millis)
	s.MovedTo = ""
}
