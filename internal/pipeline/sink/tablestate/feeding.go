package tablestate

import (
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// RebuildFeed says that the old table of a mirror takes changes although it waits for a rebuild. See sink/rebuilds.go.
type RebuildFeed struct {
	IsOn bool `json:"on,omitempty"`

	// IsIntact says that the old table lacks nothing, so that it needs no load if the edit is taken back.
	IsIntact bool `json:"intact,omitempty"`

	// Reached is the position that the old table had at the start of the last replay. It skips the changes up to there, which
	// come again if that replay fails.
	Reached streamformat.Position `json:"reached,omitzero"`
}

// IsFeeding reports whether changes are written to an old table that waits for its rebuild.
func (s *State) IsFeeding() bool { return s.Feed.IsOn && s.NeedsLoad && s.Live != nil }

// FeedsBothTables reports whether new changes are written to the staging table, and also to the old table that it is to replace.
func (s *State) FeedsBothTables() bool { return s.Feed.IsOn && s.Phase() >= follow.InBlocks }

// CanCancelRebuild reports whether the old table has all changes up to the state's position.
func (s *State) CanCancelRebuild() bool {
	return s.Feed.IsIntact && (s.IsFeeding() || s.FeedsBothTables())
}

// StartFeeding follows the call that has made a table need a load. isIntact says that the table had all changes before.
func (s *State) StartFeeding(isIntact bool) { s.Feed = RebuildFeed{IsOn: true, IsIntact: isIntact} }

// FailRebuild notes that the target has refused the new definition of a table that is fed.
func (s *State) FailRebuild(cause error) {
	s.reject(cause)
	s.Rows = 0
}

// CancelRebuild lets an intact table go on as if it had never needed a load.
func (s *State) CancelRebuild() {
	s.EndLoad()
	s.Staged, s.LeftOut = nil, LeftOut{Live: s.LeftOut.Live}
	s.Resync.withdraw()
}
