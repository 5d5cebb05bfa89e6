package api

import (
	"context"
	"net/http"
	"net/url"
)

// VerifySchedule is the part "verify" of a pipeline file.
type VerifySchedule struct {
	Every         string `json:"every,omitempty"`           // such as 12h or 7d
	RowsPerSecond int    `json:"rows_per_second,omitempty"` // that are read from the source; 0: there is no limit
	Repairs       bool   `json:"repair,omitempty"`
}

// VerifyRequest is the body of POST /pipelines/{name}/verify. It may be left out.
type VerifyRequest struct {
	Tables        []string `json:"tables,omitempty"`  // names or patterns; none: all
	Targets       []string `json:"targets,omitempty"` // none: all
	RowsPerSecond int      `json:"rows_per_second,omitempty"`
	Repairs       bool     `json:"repair,omitempty"`

	// IsConfirmed lets a repair delete more than both 1,000 rows and half a table.
	IsConfirmed bool `json:"confirm,omitempty"`

	// Server selects one of several servers. It is the query parameter server.
	Server string `json:"-"`
}

// The states of a [Verification].
const (
	VerificationRunning   = "running"
	VerificationDone      = "done"
	VerificationCancelled = "cancelled"
)

// Verification is one run of verify over tables of a pipeline.
type Verification struct {
	ID          string `json:"id"`
	Pipeline    string `json:"pipeline"`
	State       string `json:"state"`
	IsScheduled bool   `json:"scheduled,omitempty"`
	StartedAt   int64  `json:"started_at_ms"`

	// These count a table once for each target.
	Done  int `json:"done"`
	Total int `json:"total"`

	// IsEqual says that it is done, that some table is equal or repaired, and that all others were skipped or are so too.
	IsEqual bool `json:"equal"`

	Tables []TableVerification `json:"tables,omitempty"` // none while it runs

	// Losses are those that may concern the tables. They tell what no comparison can see, so a command fails for them too.
	Losses []Loss `json:"losses,omitempty"`

	// NotReplicated has a message for the tables, files and columns that the rules match, but that the source does not send.
	NotReplicated []string `json:"not_replicated,omitempty"`
}

// The verdicts about a table in a target.
const (
	VerdictEqual       = "equal"
	VerdictRepaired    = "repaired"
	VerdictDiffers     = "differs"
	VerdictAltered     = "altered"     // a column of the target's table was dropped, renamed or retyped by hand
	VerdictMissing     = "missing"     // the target does not have the table
	VerdictUndecided   = "undecided"   // keys never stopped changing, or the target did not catch up
	VerdictResyncing   = "resyncing"   // it is being loaded or altered
	VerdictHalted      = "halted"      // it or a connector is paused or has failed
	VerdictUnreachable = "unreachable" // the source or the target went away
	VerdictFailed      = "failed"      // any other error
	VerdictSkipped     = "skipped"     // the target has no current rows, or the source has dropped the table
)

// TableVerification is what verify has found of a table in one target. After a repair it says what was wrong.
type TableVerification struct {
	Table   string `json:"table"`
	Topic   string `json:"topic"`
	Target  string `json:"target"`
	Verdict string `json:"verdict"`
	Cause   string `json:"cause,omitempty"`
	Millis  int64  `json:"duration_ms"`

	SourceRows int64 `json:"source_rows"`
	TargetRows int64 `json:"target_rows"`
	Ranges     int64 `json:"ranges,omitempty"` // in which they were compared

	Missing   int64 `json:"missing,omitempty"`   // rows that the target lacks
	Extra     int64 `json:"extra,omitempty"`     // rows that only the target has
	Changed   int64 `json:"changed,omitempty"`   // rows with other values
	Undecided int64 `json:"undecided,omitempty"` // keys that never stopped changing
	Unchecked int64 `json:"unchecked,omitempty"` // further keys that seem to differ, after very many that do

	// LeftOutRows is set if the table is right now, but for so many missing rows that the target refuses.
	LeftOutRows int64 `json:"left_out_rows,omitempty"`

	Columns map[string]int64 `json:"columns,omitempty"` // in how many of the changed rows each differs
	Rows    []RowDifference  `json:"rows,omitempty"`    // some of them

	Exceptions []Exception `json:"exceptions,omitempty"` // what the verdict does not cover

	WasResynced bool `json:"resynced,omitempty"`
	HidesValues bool `json:"values_hidden,omitempty"` // the caller may not read the table's topic, so Rows is empty
}

// The kinds of an [Exception].
const (
	ExceptionLeftOut  = "left-out" // a column, or a part of each of its values, was not compared
	ExceptionReplaced = "replaced" // the target has other values than the source, because they were changed on the way
)

// Exception is a way in which a table may differ from its source, although it is called equal.
type Exception struct {
	Kind   string `json:"kind"`
	Column string `json:"column,omitempty"` // empty: it concerns the whole table
	Reason string `json:"reason"`
	Count  int64  `json:"count,omitempty"` // of the values that were replaced; 0 if the scan could not count them
}

// The kinds of a [RowDifference].
const (
	RowMissing   = "missing"
	RowExtra     = "extra"
	RowChanged   = "changed"
	RowUndecided = "undecided"
)

// RowDifference is a row that differs. Its values are texts, and nil is null.
type RowDifference struct {
	Kind    string             `json:"kind"`
	Key     []KeyValue         `json:"key"`               // in a table without a key, all columns that have no mask
	Columns []ColumnDifference `json:"columns,omitempty"` // of a changed row
}

// KeyValue is the value of a column by which a row is named.
type KeyValue struct {
	Name  string  `json:"name"`
	Value *string `json:"value"`
}

// ColumnDifference has the two values of a column, unless that has a mask.
type ColumnDifference struct {
	Name     string  `json:"name"`
	Source   *string `json:"source"`
	Target   *string `json:"target"`
	IsMasked bool    `json:"masked,omitempty"`
}

// LastVerified is what the status of a table says about its verifications.
type LastVerified struct {
	At      int64  `json:"at_ms"`
	Verdict string `json:"verdict"`
	EqualAt int64  `json:"equal_at_ms,omitempty"` // when it was last found equal, or was repaired
	IsWrong bool   `json:"wrong,omitempty"`       // it was found to differ, and not equal since
}

// Verify starts a verification of a pipeline. It does not wait for that.
func (c *Client) Verify(ctx context.Context, name string, request VerifyRequest) (Verification, error) {
	path := pipelinePath(name) + "/verify"
	if request.Server != "" {
		path += "?server=" + url.QueryEscape(request.Server)
	}
	return call[Verification](ctx, c, http.MethodPost, path, request)
}

// Verification returns one of the last verifications of a pipeline. Without an id it returns the latest.
func (c *Client) Verification(ctx context.Context, name, id string) (Verification, error) {
	return call[Verification](ctx, c, http.MethodGet, pipelinePath(name)+"/verify?id="+url.QueryEscape(id), nil)
}

// CancelVerification ends a verification, or without an id the latest.
func (c *Client) CancelVerification(ctx context.Context, name, id string) (Verification, error) {
	return call[Verification](ctx, c, http.MethodDelete, pipelinePath(name)+"/verify?id="+url.QueryEscape(id), nil)
}
