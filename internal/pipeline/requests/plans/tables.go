package plans

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// ErrNoPlan wraps the errors of [OfSource].
var ErrNoPlan = &tablescan.Problem{Code: "no-plan", Message: "its tables can't be read"}

// PlanRequest has the arguments of a [Request].
type PlanRequest struct {
	// These are what the task of a source has stored: its offsets, and the records of its state topic. A new source has neither.
	Offsets map[connectapi.Partition]connectapi.Offset `json:"offsets,omitempty"`
	Records []StoredRecord                             `json:"records,omitempty"`

	WantsSamples bool `json:"samples,omitempty"` // a source should read a [ValueSample] of the tables that call for one

	// These are for a sink.
	Streams   []PlannedStream `json:"streams,omitempty"`
	Databases []string        `json:"databases,omitempty"` // those of the SourcePlan
}

// StoredRecord is a record of a source's state topic. Its value is nil if it is a tombstone.
type StoredRecord struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// PlannedStream is what a sink would learn of a table from its topic.
type PlannedStream struct {
	Topic      string                  `json:"topic"`
	Definition *tablestream.Definition `json:"definition,omitempty"`  // nil if the source does not know the columns
	LoadReason string                  `json:"load_reason,omitempty"` // why the source would load the table into all targets
	BaseEpoch  string                  `json:"base_epoch,omitempty"`  // see [streamformat.Header]
	Domain     table.Domain            `json:"domain,omitzero"`
	Structure  *tablestream.Structure  `json:"structure,omitempty"` // with the full schema
	Hidden     string                  `json:"hidden,omitempty"`    // see streamformat.Header
}

// SourcePlan is what the task of a source would send.
type SourcePlan struct {
	Tables   []PlannedTable           `json:"tables,omitempty"`
	LeftOut  []LeftOutTable           `json:"left_out,omitempty"`
	Changes  []tablescan.SourceChange `json:"changes,omitempty"`
	Warnings []string                 `json:"warnings,omitempty"`

	// Databases identify what a one-off copy reads, so that a target can tell whether it is the source. Each of
	// several servers has them too, so that no database is read twice.
	Databases []string `json:"databases,omitempty"`
}

// PlannedTable is a table that a source would replicate.
type PlannedTable struct {
	PlannedStream
	Name    tablestream.Name `json:"name"`
	Sources []string         `json:"sources,omitempty"` // the tables whose rows it has
	Size    tablescan.Size   `json:"size"`
	Columns []PlannedColumn  `json:"columns,omitempty"`
	Problem string           `json:"problem,omitempty"` // why it would be paused or fail
	Texts   *TextSample      `json:"texts,omitempty"`   // nil if it has no vectors, or no rows could be read

	Waiting     []streamformat.WaitingColumn `json:"waiting,omitempty"`
	MoreWaiting int                          `json:"more_waiting,omitempty"` // the number of waiting columns that Waiting lacks

	Values *ValueSample `json:"values,omitempty"` // nil unless rows were read for it

	SlowLoad string `json:"slow_load,omitempty"` // why its key or its rules make its loads pass encoded rows

	IsFiltered bool   `json:"filtered,omitempty"`  // a rule leaves out some of its rows
	Prefilter  string `json:"prefilter,omitempty"` // the part of that rule that the source evaluates in a load, as SQL
}

// TextSample measures the texts for the vectors in the first rows of a table.
type TextSample struct {
	Rows    int64   `json:"rows"`            // before the rule's filter
	Bytes   []int64 `json:"bytes"`           // of all these rows, for each vector
	IsWhole bool    `json:"whole,omitempty"` // the table has no other rows
}

// ValueSample describes the first rows of a table after the rules, so that a plan can propose types. It has no values.
type ValueSample struct {
	Rows   int               `json:"rows"`
	Digits map[string]Digits `json:"digits,omitempty"` // of wide decimals, by the names of their columns
	Fields []SampledField    `json:"fields,omitempty"` // in the column document of a collection
}

// Digits has the most digits that some numbers have before and after their points.
type Digits struct {
	Whole    int `json:"whole"`
	Fraction int `json:"fraction"`
}

// SampledField is a field that many documents have, with a path and a type as in [streamspec.Extraction].
type SampledField struct {
	Path string `json:"path"`
	Type string `json:"type"`
}

// PlannedColumn is a column of the source, or one that a rule adds.
type PlannedColumn struct {
	Name string `json:"name"`
	Type string `json:"type,omitempty"`
	Rule string `json:"rule,omitempty"` // exclude, hash, null, add or wait
	To   string `json:"to,omitempty"`   // the name that a rule gives it
}

// LeftOutTable is a table, a column or a file that a source would not send.
type LeftOutTable struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Action is what a sink would do with a table.
type Action string

// The actions.
const (
	ActionCreate Action = "create"
	ActionAdopt  Action = "adopt"
	ActionKeep   Action = "keep"
	ActionAlter  Action = "alter"
	ActionResync Action = "resync"
	ActionPause  Action = "pause"
)

// PlannedReplica is what a sink would do with a table.
type PlannedReplica struct {
	Table   string          `json:"table,omitempty"`
	Action  Action          `json:"action"`
	Cause   string          `json:"cause,omitempty"`
	Columns []ReplicaColumn `json:"columns,omitempty"`

	LeftOut []tablestream.Omission `json:"left_out,omitempty"` // of the full schema

	// A sink may have its server check the table's mapping. Refusal is the server's message if it refuses that, and WhyUnchecked
	// is the error of a check that has failed in any other way.
	Refusal      string `json:"refusal,omitempty"`
	WhyUnchecked string `json:"why_unchecked,omitempty"`

	// IsCompared says that the sink would accept a comparison for its adoption or resync. Otherwise WhyLoaded may say why not.
	IsCompared bool   `json:"compared,omitempty"`
	WhyLoaded  string `json:"why_loaded,omitempty"`

	// These say how the target partitions and sorts the table, by its own names of the columns.
	PartitionBy    []string `json:"partition_by,omitempty"`
	SortBy         []string `json:"sort_by,omitempty"`
	LayoutProblems []string `json:"layout_problems,omitempty"` // why fields of the table's rule are left out

	// These are for a copy into a table that exists.
	ColumnKinds map[string]string `json:"column_kinds,omitempty"` // what it holds, such as text, by the source's columns
	IsInSource  bool              `json:"in_source,omitempty"`    // it is in a database that the copy reads
	RefusesNull bool              `json:"refuses_null,omitempty"` // it is replaced, and keeps a column that must not be null
}

// ReplicaColumn is a column of a [PlannedReplica].
type ReplicaColumn struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Source string `json:"source,omitempty"` // its name in the definition; empty: the sink adds the column

	IsConverted bool     `json:"converted,omitempty"`
	Losses      []string `json:"losses,omitempty"`
	Zone        string   `json:"zone,omitempty"`

	Role        string   `json:"role,omitempty"`         // of a column that Penstock adds, such as row_number
	FormerNames []string `json:"former_names,omitempty"` // in a history, whose column _unavailable may have them
}
