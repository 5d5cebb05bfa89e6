package streamformat

import "github.com/penstockio/penstock/connect-api/tablestream"

// SignalType is the type of the signals for a table stream. Their data is a [Signal]. Like Debezium's signals, they are JSON
// with id, type and data, in the source's signal topic, and their key is its topic prefix.
const SignalType = "table-stream"

// Action is what a [Signal] asks for.
type Action string

// The actions.
const (
	// ActionLoad has tables sent whole. The source ignores it for a table that it does not have, or has paused.
	ActionLoad Action = "load"

	// ActionBarrier has a record with the signal's Barrier sent for each table (S5). It is of the kind Describe, or Drop for a
	// table that is gone, if the source still knows it. If the signal has Topics, the source may leave out the other tables.
	ActionBarrier Action = "barrier"

	// ActionResume is a user's answer to a pause in the source. With Topics it ends that of those tables. Without, it accepts a
	// database that looks restored or replaced, so that all tables are loaded again.
	ActionResume Action = "resume"

	// ActionApprove lets the tables of Topics send those of their waiting columns that the signal names.
	ActionApprove Action = "approve"
)

// Signal is a request to the source of a table stream.
type Signal struct {
	Action  Action             `json:"action"`
	Topics  []string           `json:"topics,omitempty"`  // empty: all
	Targets []string           `json:"targets,omitempty"` // of ActionLoad, see [Header.Targets]
	Reason  string             `json:"reason,omitempty"`  // of ActionLoad
	Scope   *tablestream.Scope `json:"scope,omitempty"`   // of ActionLoad; nil: all rows
	Barrier int64              `json:"barrier,omitempty"` // larger than all earlier ones
	Columns []string           `json:"columns,omitempty"` // of ActionApprove

	// MayCompare lets the source answer an ActionLoad with a comparison, see [StepCompare].
	MayCompare bool `json:"may_compare,omitempty"`

	// IsOptional says that only the targets have asked for an ActionLoad, see [Header.IsOptional].
	IsOptional bool `json:"optional,omitempty"`
}

// The codes of a source's conditions that pipelines go by.
const (
	// CodeSourceReplaced says that the database looks restored or replaced. The source sends nothing until [ActionResume].
	CodeSourceReplaced = "source-replaced"

	// CodeCascadeFailed is reported while the repair of a foreign key cascade fails and is retried.
	CodeCascadeFailed = "cascade-failed"

	// CodeRuleUnmatched says that a rule matches no table, or names a column that no table of it has.
	CodeRuleUnmatched = "rule-unmatched"

	// CodeNotReplicated names a table, a file or a column that the rules match, but that the source does not send.
	CodeNotReplicated = "not-replicated"
)

// The codes of a sink's conditions about a table whose cells do not hold some values.
const (
	CodeValuesInOriginals = "values-in-originals" // information: its rows keep those values
	CodeReplacedAsAllowed = "replaced-as-allowed" // a warning: it replaces them because of streamspec.AllowReplacedKey
)
