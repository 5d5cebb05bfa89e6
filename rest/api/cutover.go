package api

import (
	"context"
	"net/http"
)

// PipelineCutOver is the state of a pipeline that has ended with a cutover. It never writes again.
const PipelineCutOver = "cut_over"

// The states of a [Cutover].
const (
	CutoverRunning = "running"
	CutoverFailed  = "failed"
	CutoverDone    = "done"
)

// CutoverRequest is the body of POST /pipelines/{name}/cutover.
type CutoverRequest struct {
	// Each of these accepts one reason for which a cutover otherwise stops before it ends the pipeline.
	AllowsMissing  bool `json:"allow_missing,omitempty"`             // a target lacks objects of the source's schema
	AllowsReplaced bool `json:"allow_replaced,omitempty"`            // a target has replaced values that it can't hold
	AllowsUnseen   bool `json:"allow_unseen_transactions,omitempty"` // the source does not show its open transactions

	// Reverses starts a pipeline from the new database into the old one. The URLs of both are needed if their passwords are no
	// references, and may name other users than the pipeline has.
	Reverses  bool   `json:"reverse,omitempty"`
	SourceURL string `json:"source_url,omitempty"`
	TargetURL string `json:"target_url,omitempty"`

	// StagedTables commits the rows that penstock copy has staged for --append or --upsert, if so many tables have them.
	// With 0 they are discarded.
	StagedTables int `json:"staged_tables,omitempty"`
}

// AddedRows counts what a copy has committed to a table that existed.
type AddedRows struct {
	Table    string `json:"table"` // in the target
	Inserted int64  `json:"inserted"`
	Updated  int64  `json:"updated"`
}

// Cutover is the answer to POST and GET /pipelines/{name}/cutover.
type Cutover struct {
	Pipeline string `json:"pipeline"`
	State    string `json:"state"`
	Step     string `json:"step,omitempty"`    // the step that is running, or has failed
	Problem  string `json:"problem,omitempty"` // why it has failed

	// StoppedAt is when the pipeline has stopped for good, in milliseconds since 1970. While it is 0, a cutover that fails leaves the
	// pipeline running.
	StoppedAt int64 `json:"stopped_at_ms,omitempty"`

	// Targets are those that an application can take over. The other targets only stop.
	Targets []string `json:"targets"`

	WayBack string `json:"way_back,omitempty"` // the pipeline that leads back into the old database

	// Missing has a sentence for each part of the source's schema that a table lacks. A cutover without AllowsMissing is only
	// done with such parts if a target has refused them after the pipeline had ended.
	Missing []string `json:"missing,omitempty"`

	Added []AddedRows `json:"added,omitempty"` // see CutoverRequest.StagedTables

	Steps    []CutoverStep   `json:"steps"` // those that are done
	Verified CutoverVerified `json:"verified"`
	Warnings []string        `json:"warnings,omitempty"`
}

// CutoverStep is a step of a cutover, and the time that it has taken.
type CutoverStep struct {
	Key    string `json:"key,omitempty"` // identifies a step that follows the end of the pipeline
	Name   string `json:"name"`          // for users; a release may change it
	Millis int64  `json:"ms"`
}

// CutoverVerified counts the tables of a cutover's targets by what their last verification has found.
type CutoverVerified struct {
	Equal     int   `json:"equal"`
	Different int   `json:"different"`
	Unknown   int   `json:"unknown"`                // it was never verified, or without a result
	OldestAt  int64 `json:"oldest_at_ms,omitempty"` // of the verifications that have found a table equal
}

// StartCutover starts the cutover of a pipeline, or continues one that was interrupted. It does not wait for that.
func (c *Client) StartCutover(ctx context.Context, name string, request CutoverRequest) (Cutover, error) {
	return call[Cutover](ctx, c, http.MethodPost, pipelinePath(name)+"/cutover", request)
}

// Cutover returns the last cutover of a pipeline.
func (c *Client) Cutover(ctx context.Context, name string) (Cutover, error) {
	return call[Cutover](ctx, c, http.MethodGet, pipelinePath(name)+"/cutover", nil)
}

// CancelCutover ends a cutover that has not stopped its pipeline yet, and returns how far it has got.
func (c *Client) CancelCutover(ctx context.Context, name string) (Cutover, error) {
	return call[Cutover](ctx, c, http.MethodDelete, pipelinePath(name)+"/cutover", nil)
}
