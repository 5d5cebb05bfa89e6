package streamformat

import (
	"encoding/json"
	"slices"
)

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
