package cdc

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Jobs are the jobs of a snapshot, in the order in which they are done.
type Jobs []sourcedb.Job

// Names returns the names of the tables, separated by commas.
func (jobs Jobs) Names() string {
	names := make([]string, len(jobs))
	for i, job := range jobs {
		names[i] = job.Table.String()
	}
	return strings.Join(names, ",")
}

// Add adds a job. If the same one is there already, that starts again instead.
func (jobs Jobs) Add(job sourcedb.Job) Jobs {
	i := slices.IndexFunc(jobs, job.IsSame)
	if i < 0 {
		return append(jobs, job)
	}

	jobs[i] = job
	return jobs
}

// FollowRename adds jobs for the new name of a table that has some. Those for the old name stay, since tools such as
// gh-ost put a copy of the table there.
func (jobs Jobs) FollowRename(from, to sourcedb.TableID) Jobs {
	for _, job := range slices.Clone(jobs) {
		if job.Table == from {
			job.Table = to
			job.UseOrder("")
			jobs = jobs.Add(job)
		}
	}
	return jobs
}

const (
	maxPlainJobsBytes = 4 << 10
	maxJobsBytes      = 64 << 20
)

// FitIntoOffset reports whether the jobs are few and small enough to be stored with each offset.
func (jobs Jobs) FitIntoOffset() bool {
	const maxTextBytes, maxEncodedBytes = 4 << 20, 300 << 10

	size := 0
	for _, job := range jobs {
		size += len(job.Table.String()) + len(job.SignalID) + len(job.Condition) + len(job.SurrogateKey)
	}
	return size <= maxTextBytes && len(jobs.encode()) <= maxEncodedBytes
}

// encode returns the jobs as text for an offset: JSON, or if that is long, JSON in gzip and base64.
func (jobs Jobs) encode() string {
	if len(jobs) == 0 {
		return ""
	}
	text, _ := json.Marshal(jobs) // strings and numbers always can be
	if len(text) <= maxPlainJobsBytes {
		return string(text)
	}

	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	_, _ = w.Write(text)
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

// decodeJobs is the reverse of encode.
func decodeJobs(text string) (Jobs, error) {
	if text == "" {
		return nil, nil
	}

	var r io.Reader = strings.NewReader(text)
	if !strings.HasPrefix(text, "[") {
		var err error
		if r, err = gzip.NewReader(base64.NewDecoder(base64.StdEncoding, r)); err != nil {
			return nil, fmt.Errorf("reading the tables of a snapshot: %w", err)
		}
	}

	var jobs Jobs
	if err := json.NewDecoder(io.LimitReader(r, maxJobsBytes)).Decode(&jobs); err != nil {
		return nil, fmt.Errorf("reading the tables of a snapshot: %w", err)
	}
	return jobs, nil
}
