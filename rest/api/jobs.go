package api

import (
	"context"
	"net/http"
	"net/url"
)

// JobKind describes what a [PipelineJob] does.
type JobKind string

// The kinds of jobs.
const (
	JobTag    JobKind = "tag"
	JobForget JobKind = "forget"
	JobExpire JobKind = "expire" // applies the keep of all targets
)

// JobState describes how a [PipelineJob] has ended, if it has.
type JobState string

// The states of a job.
const (
	JobRunning  JobState = "running"
	JobDone     JobState = "done"
	JobRefused  JobState = "refused" // it has changed nothing
	JobFailed   JobState = "failed"
	JobTimedOut JobState = "timed_out"
)

// PipelineJob is work on the targets of a pipeline that outlasts its request, and a crash of its worker.
type PipelineJob struct {
	ID        string   `json:"id"`
	Pipeline  string   `json:"pipeline"`
	Kind      JobKind  `json:"kind"`
	State     JobState `json:"state"`
	Problem   string   `json:"problem,omitempty"`
	StartedAt int64    `json:"started_at_ms"`

	Tag     TagReport     `json:"tag,omitzero"`
	Erasure ErasureReport `json:"erasure,omitzero"`
}

// TagRequest is the body of POST /pipelines/{name}/tag.
type TagRequest struct {
	Tag     string `json:"tag"`
	Keep    string `json:"keep,omitempty"`   // such as 30d; empty: 7d
	Within  string `json:"within,omitempty"` // how long to wait for the targets; empty: 10m
	Removes bool   `json:"remove,omitempty"`
}

// TagReport describes what has become of a tag.
type TagReport struct {
	Name   string         `json:"name"`
	Tables map[string]int `json:"tables,omitempty"` // how many have got or lost the tag, by target

	Untagged     []string `json:"untagged_targets,omitempty"` // whose kind has no tags
	Inconsistent []string `json:"inconsistent,omitempty"`     // tables that may not show the source's state, with the reason
	Warnings     []string `json:"warnings,omitempty"`         // about side effects of the tag
}

// TagPipeline starts a job that tags one moment of the source in all Iceberg tables, or that removes a tag.
func (c *Client) TagPipeline(ctx context.Context, name string, request TagRequest) (PipelineJob, error) {
	return call[PipelineJob](ctx, c, http.MethodPost, pipelinePath(name)+"/tag", request)
}

// PipelineJob returns one of the last jobs of a pipeline.
func (c *Client) PipelineJob(ctx context.Context, name, id string) (PipelineJob, error) {
	return call[PipelineJob](ctx, c, http.MethodGet, pipelinePath(name)+"/jobs/"+url.PathEscape(id), nil)
}
