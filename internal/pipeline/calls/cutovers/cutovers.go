// Package cutovers declares the requests of a cutover. Each but AddRows can be repeated.
package cutovers

import (
	"errors"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/calls"
)

// These go to the task of a source.
var (
	// ReadActivity returns when the source has sent all that is committed by now.
	ReadActivity = calls.Method[calls.None, Activity]{Name: "activity"}

	// ReadSequences returns no sequences unless the source sends the full schema.
	ReadSequences = calls.Method[calls.None, Sequences]{Name: "sequences"}
)

// These go to a session of a sink. Its tasks must have ended for good before the last two.
var (
	// Validate checks all rows against their constraints. It returns what the tables would lack after the cutover.
	Validate = calls.Method[calls.None, Gaps]{Name: "validate"}

	// SetSequences gives the target's sequences the values of the source's.
	SetSequences = calls.Method[Sequences, calls.None]{Name: "set-sequences"}

	// AddRows commits the rows that a copy has staged for tables that exist.
	AddRows = calls.Method[Staged, Added]{Name: "add-rows"}

	// AddDeferred creates the constraints that would have been in the way of changes, and returns those that are refused.
	AddDeferred = calls.Method[calls.None, Gaps]{Name: "add-deferred"}

	// HandOver removes the sink's own tables and columns.
	HandOver = calls.Method[calls.None, calls.None]{Name: "hand-over"}
)

// Activity shows whether somebody writes to the source.
type Activity struct {
	Activity tablescan.Activity `json:"activity"`
}

// Sequences has the sequences and counters of all tables.
type Sequences struct {
	Sequences []tablescan.Sequence `json:"sequences,omitempty"`
}

// Gaps has what the tables of a target lack.
type Gaps struct {
	Gaps []tablescan.SchemaGap `json:"gaps,omitempty"`
}

// Staged is what a sink must have for AddRows.
type Staged struct {
	Tables int `json:"staged_tables"`
}

// Added is the result of AddRows.
type Added struct {
	Tables   []AddedRows `json:"added,omitempty"`
	Warnings []string    `json:"warnings,omitempty"`

	// Refusal is why no table was changed. If the request fails instead, the rows may be committed.
	Refusal string `json:"refusal,omitempty"`
}

// ErrUnconfirmed says that a target may or may not have committed the rows of AddRows.
var ErrUnconfirmed = errors.New("the commit was not confirmed")

// AddedRows counts the rows that one table has got.
type AddedRows struct {
	Table    string `json:"table"`
	Inserted int64  `json:"inserted"`
	Updated  int64  `json:"updated"`
}
