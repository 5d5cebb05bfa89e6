package tablestream

import (
	"encoding/hex"
	"encoding/json"
	"hash"
	"maps"
	"slices"
)

// These say how a column is hidden.
const (
	Excluded = "exclude"
	Nulled   = "null"
	Hashed   = "hash"
	Waiting  = "wait" // no rule hides it, but it is not sent until a user has approved it
)

// JoinMasks returns the masks of two rules. If both mask a column, the mask that shows less counts.
func JoinMasks(a, b map[string]string) map[string]string {
	masks := map[string]string{}
	maps.Copy(masks, a)
	for column, mask := range b {
		if masks[column] != Nulled {
			masks[column] = mask
		}
	}
	return masks
}

// These are the settings of a sink about the clear values that its tables got before a rule hid their columns.
const (
	PastValuesKey = "replica.past.values" // ErasePastValues or KeepPastValues; empty: such a table pauses

	ErasePastValues = "erase"
	KeepPastValues  = "keep"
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
func (h HiddenColumn) HasName(name string) bool { return isAmong(h.Names)(name) }

// IsPartial reports whether some of the column's values are not hidden.
func (h HiddenColumn) IsPartial() bool { return len(h.Fields) > 0 || h.Shards != "" }

// ColumnReport is what a source says about the columns of a table in [connectapi.TableStatus.Columns].
type ColumnReport struct {
	Waiting []WaitingColumn `json:"waiting,omitempty"`

	// MoreWaiting counts the waiting columns that [ColumnReport.Encode] has left out.
	MoreWaiting int `json:"more_waiting,omitempty"`
}

// WaitingColumn is a column that is not sent until a user has approved it, or a rule names it.
type WaitingColumn struct {
	Name   string `json:"name"`   // in the source
	Reason string `json:"reason"` // a clause such as "it is new"
}

// maxReportBytes is the length to which the worker cuts a report.
const maxReportBytes = 8 << 10

// AddWaiting adds the columns whose names the report does not have yet.
func (r *ColumnReport) AddWaiting(columns []WaitingColumn) {
	for _, c := range columns {
		if !slices.ContainsFunc(r.Waiting, func(other WaitingColumn) bool { return other.Name == c.Name }) {
			r.Waiting = append(r.Waiting, c)
		}
	}
}

// Encode returns the report for a status, or "" if it is empty. A report that is too long only counts its last waiting columns,
// which appear when the first ones are approved.
func (r ColumnReport) Encode() string {
	if len(r.Waiting) == 0 {
		return ""
	}

	for {
		text, _ := json.Marshal(r) // texts always can be
		if len(text) <= maxReportBytes || len(r.Waiting) == 1 {
			return string(text)
		}

		kept := len(r.Waiting) / 2
		r.MoreWaiting += len(r.Waiting) - kept
		r.Waiting = r.Waiting[:kept]
	}
}

// DecodeColumnReport is the reverse of [ColumnReport.Encode].
func DecodeColumnReport(text string) (r ColumnReport) {
	if text != "" {
		_ = json.Unmarshal([]byte(text), &r) // a damaged report says nothing, and the source still sends no waiting column
	}
	return r
}

// AppendHash appends the mask [Hashed] of a value's text: its HMAC-SHA256 under the pipeline's secret, in hexadecimal digits. Equal
// values get equal hashes, so a masked column can still be a key or be joined. mac has that secret. dst and text may share memory.
func AppendHash(dst []byte, mac hash.Hash, text []byte) []byte {
	mac.Reset()
	mac.Write(text)

	start := len(dst)
	dst = mac.Sum(dst)
	dst = hex.AppendEncode(dst, dst[start:])
	return slices.Delete(dst, start, start+mac.Size())
}
