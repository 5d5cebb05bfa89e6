package tablestate

import (
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// State is what is stored with a table (I1). Its shapes are never changed, so a copy is independent.
type State struct {
	Version      int      `json:"version"`
	Owner        string   `json:"owner"`
	FormerOwners []string `json:"former_owners,omitempty"` // from which it was adopted
	Claim        Claim    `json:"claim,omitzero"`          // with which the owner has created or taken it
	Mode         string   `json:"mode"`

	// CreatedMillis is when a pipeline with a claim has created the table. See [sink.catalog.mayTake].
	CreatedMillis int64 `json:"created_ms,omitempty"`

	Copy CopyState `json:"copy,omitempty"` // see copies.go

	IsPrepared bool   `json:"prepared,omitempty"` // see Table.IsPrepared
	IsWayBack  bool   `json:"fallback,omitempty"` // see Table.IsFallback
	Fidelity   string `json:"fidelity,omitempty"` // see Auditor

	Layout   tablestream.Layout `json:"layout,omitzero"`    // as the rules have it, see tablelayout.go
	LayoutOf replica.Name       `json:"layout_of,omitzero"` // the former name of the table, if the rule for that counts

	Topic    string                `json:"topic"`
	History  string                `json:"history,omitempty"`
	Offset   int64                 `json:"offset"` // of the next record
	Position streamformat.Position `json:"position"`
	Barrier  int64                 `json:"barrier,omitempty"`
	LastID   int64                 `json:"last_id,omitempty"`  // in the column with RoleID
	FirstID  int64                 `json:"first_id,omitempty"` // in that column, if the table continues another

	MinRows int64 `json:"min_rows,omitempty"` // that a mirror has at least, see rowcounts.go

	// CheckedKeys is the position up to which no insert has met another row with its key, see repeatedkeys.go.
	CheckedKeys streamformat.Position `json:"checked_keys,omitzero"`

	Trace // see restores.go

	Live   *shapes.Shape `json:"live,omitempty"`   // nil while an adopted table still has its former columns
	Staged *shapes.Shape `json:"staged,omitempty"` // of the staging table

	Base Base `json:"base,omitzero"`

	// Blanked has the source's ids of the excluded columns whose values were left out of waiting changes, until they are dropped.
	Blanked []string `json:"blanked,omitempty"`

	Past *Past `json:"past,omitempty"` // nil until the table has met a definition with hidden columns

	Originals Originals `json:"originals,omitzero"`

	Clock Clock `json:"clock,omitzero"`

	// The members from here to IsSwapRefused are those of the state machine in phases.go.
	Generation   int64 `json:"generation,omitempty"`
	IsLoading    bool  `json:"loading,omitempty"`
	MayOverlap   bool  `json:"may_overlap,omitempty"` // the table may have rows of the blocks that follow
	HasLoaded    bool  `json:"loaded,omitempty"`      // a load has ended
	Rows         int64 `json:"rows,omitempty"`
	ExpectedRows int64 `json:"expected_rows,omitempty"`

	// IsHalfChanged says that a step without atomic DDL has begun, so the table may have other columns than Live. A load clears it.
	IsHalfChanged bool `json:"half_changed,omitempty"`

	ExpectedBytes int64 `json:"-"` // of the load that has just begun

	Load *RangeLoad `json:"load,omitempty"` // nil unless a load in ranges is under way. IsLoading is set only in its replay

	// NeedsLoad says that the table lacks rows or changes. Unless it takes ranges, it waits for a load.
	NeedsLoad  bool   `json:"needs_load,omitempty"`
	IsRejected bool   `json:"rejected,omitempty"` // that is because a row could not be written
	Cause      string `json:"cause,omitempty"`    // of the load that is needed or running

	FailedLoads   int  `json:"failed_loads,omitempty"` // that the target has spoiled in a row
	IsSwapRefused bool `json:"swap_refused,omitempty"` // see lateswap.go; it only counts with IsLoading

	// These are for resyncs by comparison.
	IsComparing bool   `json:"comparing,omitempty"`
	MayCompare  bool   `json:"may_compare,omitempty"` // a comparison would meet the need for a load
	WhyLoaded   string `json:"why_loaded,omitempty"`  // why it would not, for users
	Hidden      string `json:"hidden,omitempty"`      // the streamformat.Header.Hidden that all its rows obey

	// IsAdopting says that a prepared table has begun with a comparison, and that neither that nor a load has ended yet.
	IsAdopting bool `json:"adopting,omitempty"`

	Scopes // see scopes.go

	LeftOut LeftOut `json:"left_out,omitzero"`

	// These are for a [replica.Rebuilder].
	Feed     Feed   `json:"feed,omitzero"`
	FieldIDs string `json:"field_ids,omitempty"` // the streamformat.Header.FieldIDs of Live

	// SkipsChanges is true if the table was adopted with its past rows, and takes no changes until its next load.
	SkipsChanges bool `json:"gap,omitempty"`

	// These are for the modes with past rows, see gaps.go. ChangeMillis is a time up to which the table has all changes.
	Gap          Gap   `json:"missing,omitzero"`
	ChangeMillis int64 `json:"change_ms,omitempty"`

	// IsJoining says that a target which keeps transactions whole writes the table on its own, until it has caught up with the others.
	IsJoining bool `json:"joining,omitempty"`

	// HasOldNames says that a table of the way back has yet to follow the rename of a column.
	HasOldNames bool `json:"old_names,omitempty"`

	// IsOnlyCopy is that of the last record's definition. See onlycopy.go.
	IsOnlyCopy bool `json:"-"`

	IsDropped bool   `json:"dropped,omitempty"`
	MovedTo   string `json:"moved_to,omitempty"`

	// These are for renames.go. NamedAt is the position at which the table has got its name, or has kept it despite a rename.
	NamedAt    streamformat.Position `json:"named_at,omitzero"`
	LeftTopics []LeftTopic           `json:"left_topics,omitempty"` // the oldest is first
}

// Base has the [streamformat.Header.BaseEpoch] of an epoch.
type Base struct {
	Epoch string `json:"epoch"`
	Of    string `json:"of"`
}

// NeedsEachChange reports whether a later load may not make up for a change that the table skips.
func (s *State) NeedsEachChange() bool { return s.KeepsPastRows() || s.IsOnlyCopy && s.Live != nil }

// KeepsPastRows reports whether the table may have rows that the source no longer has.
func (s *State) KeepsPastRows() bool { return s.Mode != replica.Mirror && s.Live != nil }

// UnknownOffset is that of a table of which no record was read.
const UnknownOffset = -1
