// Package cutovers declares the requests of a cutover. Each can be repeated.
package cutovers

import (
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// These go to the task of a source.
var (
	// ReadActivity returns when the source has sent all that is committed by now.
	ReadActivity = requests.Method[requests.None, Activity]{Name: "activity"}

	// ReadSequences returns no sequences unless the source sends the full schema.
	ReadSequences = requests.Method[requests.None, Sequences]{Name: "sequences"}
)

// These go to a session of a sink. Its tasks must have ended for good before the last two.
var (
	// Validate checks all rows against their constraints. It returns what the tables would lack after the cutover.
	Validate = requests.Method[requests.None, Gaps]{Name: "validate"}

	// SetSequences gives the target's sequences the values of the source's.
	SetSequences = requests.Method[Sequences, requests.None]{Name: "set-sequences"}

	// AddDeferred creates the constraints that would have been in the way of changes, and returns those that are refused.
	AddDeferred = requests.Method[requests.None, Gaps]{Name: "add-deferred"}

	// HandOver removes the sink's own tables and columns.
	HandOver = requests.Method[requests.None, requests.None]{Name: "hand-over"}
)

// Activity shows whether somebody writes to the source.
type Activity struct {
	Activity Writes `json:"activity"`

	// OpenTransaction describes an open transaction that has written rows, if the database does not say of which tables.
	OpenTransaction string `json:"open_transaction,omitempty"`

	// WhyUnseen says why the source can't see open transactions, with the remedy. It is empty if the source sees them.
	WhyUnseen string `json:"why_unseen,omitempty"`
}

// Sequences has the sequences and counters of all tables.
type Sequences struct {
	Sequences []tablescan.Sequence `json:"sequences,omitempty"`
}

// Gaps has what the tables of a target lack.
type Gaps struct {
	Gaps []tablescan.SchemaGap `json:"gaps,omitempty"`
}

// Writes counts what was written to the tables of a source. Two are equal if no change was committed in between, and the
// source's task was not restarted.
type Writes struct {
	Task      int64            `json:"task"` // tells the task from earlier ones
	Changes   int64            `json:"changes"`
	LastTable tablestream.Name `json:"last_table,omitzero"` // that has had a change
	Schema    uint64           `json:"schema"`              // a hash of all tables' names, columns, indexes and constraints

	// OpenTable is a table that a transaction has written which is still open, if the database shows that.
	OpenTable tablestream.Name `json:"open_table,omitzero"`
}
