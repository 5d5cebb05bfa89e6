package copies

import (
	"errors"

	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// These settings are for a copy into tables that exist. Only penstock copy sets them.
const (
	// ExistingKey is the setting of a SQL sink that says what happens to such a table: Append, Upsert or KeepTypes.
	ExistingKey = "replica.copy.existing"

	// UpsertKey is the setting with the columns by which Upsert finds rows.
	UpsertKey = "replica.copy.key"
)

// These are the values of ExistingKey.
const (
	Append    = "append"
	Upsert    = "upsert"
	KeepTypes = "keep_types" // the table is replaced, but each column keeps its type if the new values fit
)

// CommitStep is the step of a copy's cutover from which on the tables may have the added rows.
const CommitStep = "commit the rows"

// AddRows goes to a session of a sink. It commits the rows that --upsert or --append has staged for tables that exist. It must
// not be repeated, since an append would then add its rows twice.
var AddRows = requests.Method[Staged, Added]{Name: "add-rows"}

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
