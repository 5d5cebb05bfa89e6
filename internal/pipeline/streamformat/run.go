package streamformat

import (
	"strconv"
	"strings"
	"time"
)

// Run describes the task of a source that has made a record. A sink needs it after the topic was restored from a backup, when
// offsets no longer tell which records it has.
type Run struct {
	ID    int64  `json:"id"`              // when the task began, in microseconds since 1970
	Log   string `json:"log,omitempty"`   // a digest of the name of the log that the record's positions are in, if there is one
	Rules string `json:"rules,omitempty"` // a digest of what the table's rules filter, hide and compute
}

// HasLog reports whether the source repeats the same changes when it reads from an earlier offset.
func (r Run) HasLog() bool { return r.Log != "" }

// Resumption is the stored offset at which a run has begun. The run sends all changes after it.
type Resumption struct {
	After    int64    `json:"after,omitempty"` // the ID of the last run that had sent a record before that offset was stored
	Position Position `json:"position"`
}

const rulesApprovalPrefix = "rules-"

// ApprovalOfRules returns the approval that a sink gets when a user applies a file with other rules.
func ApprovalOfRules(at time.Time) string {
	return rulesApprovalPrefix + strconv.FormatInt(at.UnixMicro(), 10)
}

// ParseApprovalOfRules returns the time in a result of [ApprovalOfRules], in microseconds since 1970. It returns 0 for any other
// approval.
func ParseApprovalOfRules(approval string) int64 {
	text, isOfRules := strings.CutPrefix(approval, rulesApprovalPrefix)
	if micros, err := strconv.ParseInt(text, 10, 64); isOfRules && err == nil {
		return micros
	}
	return 0
}
