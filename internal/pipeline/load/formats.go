package load

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Encoded rows suit every source and target, but decoding them again is most of the work of a load. So writers say
// which other formats they take when they open a commit, and the copier offers the reader those that all of them take.
// The reader chooses the cheapest one that it can make. It may still send any row as an encoded row, in any order,
// which it does for unusual values.

// Format is the format of the rows in a piece.
type Format string

// The formats, from the slowest to the fastest.
const (
	InRows    Format = "rows"    // encoded structs
	InColumns Format = "columns" // see package columnmessage
	InNative  Format = "native"  // see tablestream.NativeFormat
)

// Offer lists the formats that writers take besides encoded rows.
type Offer struct {
	Columns bool                     `json:"columns,omitempty"`
	Native  tablestream.NativeFormat `json:"native,omitzero"`

	// Exact says that they take the vectors of [columns.NewExactVector], which a table without a key needs for its hashes.
	Exact bool `json:"exact,omitempty"`

	// NeedsNoHashes is true if the writers store no row hashes. A table without a key can then be sent as native rows.
	NeedsNoHashes bool `json:"no_hashes,omitempty"`

	PrefersKeyOrder bool `json:"key_order,omitempty"` // one of them is much faster with sorted rows

	Obstacle string `json:"obstacle,omitempty"` // why they take no other; may be empty
}

// Offerer is a [Writer] that takes other formats than encoded rows.
type Offerer interface {
	// Offer returns the formats for the commit that is open. A writer that has ever offered columns must always take them.
	Offer() Offer
}

func (o *Offer) isEmpty() bool { return !o.Columns && o.Native.Name == "" }

// commonOffer returns what all targets take.
func commonOffer(targets []string, results []writeResult) (common Offer) {
	for i, result := range results {
		o := result.Offer
		if o.isEmpty() {
			return Offer{Obstacle: cmp.Or(o.Obstacle, "target "+targets[i]+" takes only rows")}
		}

		if i == 0 {
			common = o
		}
		common.Columns, common.Exact = common.Columns && o.Columns, common.Exact && o.Exact
		common.NeedsNoHashes = common.NeedsNoHashes && o.NeedsNoHashes
		if o.Native.Name != common.Native.Name || !slices.Equal(o.Native.Types, common.Native.Types) {
			common.Native = tablestream.NativeFormat{}
		}
	}

	if common.isEmpty() {
		return Offer{Obstacle: "its targets take different formats"}
	}
	return common
}

// openedOffer is the offer of the last commit that a copier has opened.
type openedOffer struct {
	Offer
	load    int64
	targets []string
}

// offerFor returns the formats in which a job may be read. It waits for the job's writers if it has to ask them. Then the reader
// can't run ahead, which is not worth it for a tiny table.
func (c *copier) offerFor(j *job) Offer {
	if j.NeedsRows != "" || j.WithVectors != nil {
		return Offer{Obstacle: j.NeedsRows}
	}

	last := c.opened.Load()
	switch {
	case last != nil && last.load == j.Load:
	case last != nil && j.IsTiny && slices.Equal(last.targets, j.Targets):
		return Offer{Columns: last.Columns, Exact: last.Exact, Obstacle: "it has few rows"}
	default:
		_ = c.source.connect(j.ctx) // the plugins start at the same time; after an error, the read tries again
		j.awaitWriter()
		if last = c.opened.Load(); j.ctx.Err() != nil {
			return Offer{}
		}
	}

	// Only rows let a target replace a value, or name the one that it refuses.
	if last.Native.Name != "" && (j.IsRepeated || c.refused.Load() == j.Load) {
		return Offer{Columns: last.Columns, Exact: last.Exact, Obstacle: "native rows have failed, or the range is repeated"}
	}
	return last.Offer
}

// fallBackToRows is called when native rows of a job have failed. The copier reads the rest of that load as rows, so it returns a
// failure that only releases the range.
func (c *copier) fallBackToRows(j *job, cause *Failure) *Failure {
	c.refused.Store(j.Load)
	c.Log.Info("native rows have failed, so a load goes on with rows", "table", j.Table.Name.String(), "reason", cause.Message)
	return Fail(Released, cause)
}

// logFormat logs in which format a load is read, after its first range.
func (c *copier) logFormat(j *job, r *Report) {
	if j.Read.Range.Number > 0 {
		return
	}

	attributes := []any{"table", j.Table.Name.String(), "format", cmp.Or(r.Format, InRows)}
	if reason := cmp.Or(r.Obstacle, j.offer.Obstacle); reason != "" && cmp.Or(r.Format, InRows) == InRows {
		attributes = append(attributes, "reason", reason)
	}
	c.Log.Info("a load has chosen its format", attributes...)
}
