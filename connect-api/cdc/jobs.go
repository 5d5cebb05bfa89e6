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
)

// Job is a table that a snapshot has yet to read, or to finish.
type Job struct {
	Table        TableID `json:"table"`
	TableNumber  uint32  `json:"number,omitempty"`        // stays when the table is renamed; 0 if it is not known
	SignalID     string  `json:"signal,omitempty"`        // empty: the job belongs to the first snapshot
	Condition    string  `json:"condition,omitempty"`     // limits the rows, in the language of the database
	SurrogateKey string  `json:"surrogate_key,omitempty"` // the column to order by, in place of the key

	// The rows up to the bound After were sent. Order describes the columns that the bound refers to. If they change,
	// the job starts again.
	After Bound  `json:"after,omitempty"`
	Order string `json:"order,omitempty"`
	Rows  int64  `json:"rows,omitempty"`

	WasCut bool `json:"cut,omitempty"` // a chunk was interrupted after some of its rows were sent

	// Replaces makes a consistent snapshot send a truncation before the first row, so that sinks lose the rows that are gone.
	Replaces bool `json:"replaces,omitempty"`

	Load Load `json:"load,omitzero"`
}

// HasBegun reports whether some rows are known to have been sent.
func (j *Job) HasBegun() bool {
	return j.After != nil || j.WasCut
}

// IsAutomatic reports whether the job belongs to the first snapshot or to a new table, and not to a user's signal.
func (j *Job) IsAutomatic() bool {
	return j.SignalID == "" || j.SignalID == NewTableSignal
}

// These are the SignalIDs of the jobs for which no user has sent a signal.
const (
	NewTableSignal     = "new-table"
	SchemaChangeSignal = "schema-change" // DDL has given the older rows other values
)

// Bound is the end of a chunk: the values of a key, in a form that only the database compares. Nil is no bound.
type Bound []string

// UseOrder sets the order in which the table is read. It discards progress that was made in another order.
func (j *Job) UseOrder(order string) {
	if j.Order != order {
		j.Order, j.After, j.Rows = order, nil, 0
	}
}

// IsSame reports whether two jobs read the same rows.
func (j *Job) IsSame(other Job) bool {
	return j.Table == other.Table && j.Condition == other.Condition
}

// Jobs are the jobs of a snapshot, in the order in which they are done.
type Jobs []Job

// Names returns the names of the tables, separated by commas.
func (jobs Jobs) Names() string {
	names := make([]string, len(jobs))
	for i, job := range jobs {
		names[i] = job.Table.String()
	}
	return strings.Join(names, ",")
}

// Add adds a job. If the same one is there already, that starts again instead.
func (jobs Jobs) Add(job Job) Jobs {
	i := slices.IndexFunc(jobs, job.IsSame)
	if i < 0 {
		return append(jobs, job)
	}

	jobs[i] = job
	return jobs
}

// FollowRename adds jobs for the new name of a table that has some. Those for the old name stay, since tools such as
// gh-ost put a copy of the table there.
func (jobs Jobs) FollowRename(from, to TableID) Jobs {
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
