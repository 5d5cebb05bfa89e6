package topics

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// The last jobs of a pipeline are one record of the status topic. The key is "status-jobs-connector-<source>". Java's
// workers ignore it. See docs/internals/formats/pipelines.md.
const (
	jobsPrefix  = "status-jobs-connector-"
	jobsVersion = 1
)

// jobsRecord has its version as a string, like capturedRecord.
type jobsRecord struct {
	Version int   `json:"version,string"`
	Jobs    []Job `json:"jobs"`
}

// Job is a job of a pipeline.
type Job struct {
	api.PipelineJob
	Plan json.RawMessage `json:"plan,omitempty"` // what another worker needs to go on with it; nil once it has ended
}

// PutJobs replaces the jobs of a source's pipeline.
func (s *Statuses) PutJobs(ctx context.Context, connector string, jobs []Job) error {
	value := encodeJSON(jobsRecord{jobsVersion, jobs})
	return s.table.WriteApplied(ctx, table.Record{Key: []byte(jobsPrefix + connector), Value: value})
}

// Jobs returns the jobs of a source's pipeline, with the latest last.
func (s *Statuses) Jobs(connector string) []Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.jobs[connector])
}

func (s *Statuses) applyJobs(connector string, value []byte) {
	var record jobsRecord
	isReadable := json.Unmarshal(value, &record) == nil && record.Version == jobsVersion

	s.mu.Lock()
	defer s.mu.Unlock()
	if isReadable {
		s.jobs[connector] = record.Jobs
	} else { // a tombstone, or a record of a later version
		delete(s.jobs, connector)
	}
}
