package tablestream

import (
	"slices"
	"strings"
)

// These say how a column is hidden.
const (
	Excluded = "exclude"
	Nulled   = "null"
	Hashed   = "hash"
	Waiting  = "wait" // no rule hides it, but it is not sent until a user has approved it
)

// HiddenColumn describes a column whose clear values the rules keep from the targets. The source need not have it any more. A
// sink looks for it among the columns that its table has from earlier rules.
type HiddenColumn struct {
	Names []string `json:"names"` // under which a target may have it
	How   string   `json:"how"`   // Excluded, Nulled, Hashed or Waiting

	// Fields is set if only a field of the rows that a document embeds in the column is hidden. It has the names of that field.
	Fields []string `json:"fields,omitempty"`

	// Shards is set if only some of the merged tables hide the column. It has the Match of their rule.
	Shards string `json:"shards,omitempty"`

	// IsAbsent is set if the source's table lacks the column. It may have dropped it, or never have had it.
	IsAbsent bool `json:"absent,omitempty"`
}

// HasName reports whether the column has or had a name. It ignores case, as rules do.
func (h HiddenColumn) HasName(name string) bool {
	return slices.ContainsFunc(h.Names, func(other string) bool { return strings.EqualFold(other, name) })
}

// IsPartial reports whether some of the column's values are not hidden.
func (h HiddenColumn) IsPartial() bool { return len(h.Fields) > 0 || h.Shards != "" }
