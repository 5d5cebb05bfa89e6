package api

import (
	"context"
	"net/http"
)

// PipelinePlan says what applying a pipeline file would do. It is the response to POST /pipelines/{name}/plan, whose body is a
// [Pipeline]. That may have no targets yet, so that the plan only describes the source.
//
// A source or a target that can't be used is no error of the request. It is one of the plan's Problems.
type PipelinePlan struct {
	Name   string `json:"name"`
	Exists bool   `json:"exists"` // the file is an edit of a stored pipeline

	// IsOK says that the file would be accepted, and that no table would be paused or fail.
	IsOK bool `json:"ok"`

	Problems []PlanMessage `json:"problems,omitempty"` // for which the file would be refused
	Warnings []PlanMessage `json:"warnings,omitempty"`

	Tables        []PlannedTable `json:"tables"` // sorted by name
	LeftOut       []LeftOutTable `json:"left_out,omitempty"`
	SourceChanges []SourceChange `json:"source_changes,omitempty"`

	Proposals []PlanProposal `json:"proposals,omitempty"`

	Writes []PlannedWrites `json:"writes,omitempty"` // of the targets in object stores

	// RoundTripMillis has the round trip to each SQL server, by the name of its target, or "source".
	RoundTripMillis map[string]float64 `json:"round_trip_ms,omitempty"`
}

// PlanMessage is a problem or a warning about the source or a target as a whole.
type PlanMessage struct {
	Subject string `json:"subject"` // the name of a target, or "source"; empty: the file
	Message string `json:"message"`

	// These are set for a key that is refused or has no effect. The message has them too.
	Path   string `json:"path,omitempty"` // in the file, such as targets.lake.keep
	Remedy string `json:"remedy,omitempty"`
}

// PlannedWrites says about how many paid writes a target makes while all its tables keep changing. Each further partition that a
// commit touches adds to that.
type PlannedWrites struct {
	Target    string   `json:"target"`
	Freshness string   `json:"freshness"` // auto, or a time
	PerMinute int64    `json:"per_minute"`
	Advice    []string `json:"advice,omitempty"` // what would save much
}

// PlanProposal has entries that a user may want to add to the file.
type PlanProposal struct {
	Key     string   `json:"key"`     // types or extract
	Subject string   `json:"subject"` // the target or the table that would get the key
	Message string   `json:"message"`
	Entries []string `json:"entries"` // lines of YAML that go under the key
}

// PlannedTable is a table or a kind of documents that a pipeline would copy.
type PlannedTable struct {
	Name    string   `json:"name"`              // as in the status of the pipeline
	Sources []string `json:"sources,omitempty"` // the tables of the source, if a rule renames, merges or joins them

	// These are the estimates of the source, before any rows are filtered. They are -1 if the source has none.
	Rows  int64 `json:"rows"`
	Bytes int64 `json:"bytes"`

	Key     []string        `json:"key,omitempty"` // none: the table has no key
	Columns []PlannedColumn `json:"columns,omitempty"`
	Vectors []PlannedVector `json:"vectors,omitempty"`

	WaitingColumns     []WaitingColumn `json:"waiting_columns,omitempty"`      // the first ones, if there are very many
	MoreWaitingColumns int             `json:"more_waiting_columns,omitempty"` // the number of the others

	SlowLoad  string `json:"slow_load,omitempty"` // why its key or its rules make its loads pass rows, which is the slower way
	Prefilter string `json:"prefilter,omitempty"` // the part of its rule's where that the source evaluates in a load, as SQL

	Problem string                    `json:"problem,omitempty"` // why the source would pause the table, or fail to read it
	Targets map[string]PlannedReplica `json:"targets,omitempty"` // those that take the table
}

// PlannedColumn is a column of the source, or one that a rule adds.
type PlannedColumn struct {
	Name string `json:"name"`
	Type string `json:"type,omitempty"`
	Rule string `json:"rule,omitempty"` // what a rule does to it: exclude, hash, null, add or wait
	To   string `json:"to,omitempty"`   // the name that a rule gives it
}

// The actions of a [PlannedReplica].
const (
	PlanCreate = "create" // the table is created and loaded
	PlanAdopt  = "adopt"  // an existing table is taken over, and loaded or compared
	PlanKeep   = "keep"   // the table keeps following changes
	PlanAlter  = "alter"  // the table is altered in place
	PlanResync = "resync" // all rows of the table are loaded again, or compared
	PlanPause  = "pause"  // the table would wait for the user
)

// PlannedReplica says what would happen to a table in one target.
type PlannedReplica struct {
	Table  string `json:"table,omitempty"` // its name there
	Action string `json:"action"`
	Cause  string `json:"cause,omitempty"`

	// IsCompared says that its adoption or resync would only write the rows that differ, unless those turn out to be too many.
	IsCompared bool `json:"compared,omitempty"`

	Columns []ReplicaColumn `json:"columns,omitempty"`

	// These say how the target partitions and sorts the table, by its own names of the columns.
	PartitionBy    []string `json:"partition_by,omitempty"`
	SortBy         []string `json:"sort_by,omitempty"`
	LayoutProblems []string `json:"layout_problems,omitempty"` // why fields of the table's rule are left out

	// These are for a copy into a table that exists.
	ColumnKinds map[string]string `json:"column_kinds,omitempty"` // what it holds, such as text, by the source's columns
	IsInSource  bool              `json:"in_source,omitempty"`    // it is in a database that the copy reads
	RefusesNull bool              `json:"refuses_null,omitempty"` // it is replaced, and keeps a column that must not be null
}

// ReplicaColumn is a column of a table in a target.
type ReplicaColumn struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Source string `json:"source,omitempty"` // the PlannedColumn's To, or else its Name; empty: Penstock adds the column

	IsConverted bool     `json:"converted,omitempty"` // the target has no such type, and stores the values as another
	Losses      []string `json:"losses,omitempty"`    // what the target can't hold, and what it stores instead
	Zone        string   `json:"zone,omitempty"`      // of the target's entry in types

	Role        string   `json:"role,omitempty"`         // of a column that Penstock adds, such as row_number
	FormerNames []string `json:"former_names,omitempty"` // in a history, whose column _unavailable may have them
}

// LeftOutTable is something in the source that a pipeline would not copy.
type LeftOutTable struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// SourceChange is something that a pipeline would create or alter in its source, such as a replication slot.
type SourceChange struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
}

// PlanPipeline returns what applying a pipeline would do. It changes nothing.
func (c *Client) PlanPipeline(ctx context.Context, p Pipeline) (PipelinePlan, error) {
	return call[PipelinePlan](ctx, c, http.MethodPost, pipelinePath(p.Name)+"/plan", p)
}
