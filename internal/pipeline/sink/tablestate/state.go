package tablestate

import (
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// State is what is stored with a table (I1). Its shapes are never changed, so a copy is independent.
//
// The embedded types share one JSON object. The package comment says what each is for.
type State struct {
	Version int `json:"version"`
	Ownership
	Mode string `json:"mode"`

	IsPrepared bool   `json:"prepared,omitempty"` // see Table.IsPrepared
	IsWayBack  bool   `json:"fallback,omitempty"` // see Table.IsFallback
	Fidelity   string `json:"fidelity,omitempty"` // see Auditor

	Layout   tablestream.Layout `json:"layout,omitzero"`    // as the rules have it, see tablelayout.go
	LayoutOf replica.Name       `json:"layout_of,omitzero"` // the former name of the table, if the rule for that counts

	Topic     string                `json:"topic"`
	HistoryID string                `json:"history,omitempty"`
	Offset    int64                 `json:"offset"` // of the next record
	Position  streamformat.Position `json:"position"`
	Barrier   int64                 `json:"barrier,omitempty"`
	LastID    int64                 `json:"last_id,omitempty"`  // in the column with RoleID
	FirstID   int64                 `json:"first_id,omitempty"` // in that column, if the table continues another

	MinRows int64 `json:"min_rows,omitempty"` // that a mirror has at least, see sink/rowcounts.go

	// CheckedKeys is the position up to which no insert has met another row with its key, see sink/repeatedkeys.go.
	CheckedKeys streamformat.Position `json:"checked_keys,omitzero"`

	Trace

	Live   *shapes.Shape `json:"live,omitempty"`   // nil while an adopted table still has its former columns
	Staged *shapes.Shape `json:"staged,omitempty"` // of the staging table

	Base Base `json:"base,omitzero"`

	// Blanked has the source's ids of the excluded columns whose values were left out of waiting changes, until they are dropped.
	Blanked []string `json:"blanked,omitempty"`

	Past *Past `json:"past,omitempty"` // nil until the table has met a definition with hidden columns

	Originals Originals `json:"originals,omitzero"`

	Clock Clock `json:"clock,omitzero"`

	Loading
	Resync
	Comparison
	Scopes

	LeftOut LeftOut `json:"left_out,omitzero"`

	// These are for a [replica.Rebuilder].
	Feed     RebuildFeed `json:"feed,omitzero"`
	FieldIDs string      `json:"field_ids,omitempty"` // the streamformat.Header.FieldIDs of Live

	Gaps

	// IsJoining says that a target which keeps transactions whole writes the table on its own, until it has caught up with the others.
	IsJoining bool `json:"joining,omitempty"`

	// HasOldNames says that a table of the way back has yet to follow the rename of a column.
	HasOldNames bool `json:"old_names,omitempty"`

	// IsOnlyCopy is that of the last record's definition. See sink/onlycopy.go.
	IsOnlyCopy bool `json:"-"`

	Naming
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
