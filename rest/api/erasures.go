package api

import (
	"context"
	"net/http"
)

// MaxForgottenKeys is how many keys a [ForgetRequest] may have.
const MaxForgottenKeys = 10_000

// MaxMissingKeys is how many missing keys an [ErasureReport] lists.
const MaxMissingKeys = 1000

// ForgetRequest is the body of POST /pipelines/{name}/forget.
type ForgetRequest struct {
	Table  string              `json:"table"`
	Keys   []map[string]string `json:"keys"`             // the values that the source had, by column
	Within string              `json:"within,omitempty"` // how long to wait for the targets; empty: 10m

	IsConfirmed bool `json:"confirmed,omitempty"` // otherwise the job only reports what it would remove
	RemovesTags bool `json:"remove_tags,omitempty"`

	// AcceptsUnsearched lets the job succeed although its report has [ErasureReport.Unsearched].
	AcceptsUnsearched bool `json:"accept_unsearched,omitempty"`
}

// ErasureReport describes which past rows a job has removed. It has no value of any key or row.
type ErasureReport struct {
	Tables []ErasedTable `json:"tables,omitempty"`
	Tags   []string      `json:"tags,omitempty"` // that have, or had, the rows

	// MissingKeys has the positions in the request, from 1, of the first keys that no row or file of any target had.
	MissingKeys     []int `json:"missing_keys,omitempty"`
	MissingKeyCount int   `json:"missing_key_count,omitempty"`

	// Unsearched has the places that are known to have got rows of the pipeline, and from which the job removes nothing.
	Unsearched []string `json:"unsearched,omitempty"`

	OutOfReach []string `json:"out_of_reach,omitempty"` // what may have the values, and is never changed
	OwnStores  []string `json:"own_stores,omitempty"`   // until when Penstock itself may have them
}

// ErasedTable is the result for a table in a target.
type ErasedTable struct {
	Target  string `json:"target"`
	Table   string `json:"table"`
	Rows    int64  `json:"rows"`              // past rows that it had
	Files   int64  `json:"files,omitempty"`   // of a lake that had the rows, in any version
	Problem string `json:"problem,omitempty"` // why it may still have some

	Versions string `json:"versions,omitempty"` // of a lake, that are deleted with the rows
}

// ForgetKeys starts a job that removes the past of some keys from all targets.
func (c *Client) ForgetKeys(ctx context.Context, name string, request ForgetRequest) (PipelineJob, error) {
	return call[PipelineJob](ctx, c, http.MethodPost, pipelinePath(name)+"/forget", request)
}

// ExpireRows starts a job that removes the rows which are older than the keep of their targets. If none is due, it
// returns the last one.
func (c *Client) ExpireRows(ctx context.Context, name string) (PipelineJob, error) {
	return call[PipelineJob](ctx, c, http.MethodPost, pipelinePath(name)+"/expire", nil)
}
