// Package migrations declares the requests with which a worker verifies the tables that online migrations have replaced.
// They go to the task of a source.
package migrations

import "github.com/penstockio/penstock/internal/pipeline/requests"

// CodeUnverified is the code of the condition with which a source asks its worker for such verifications.
const CodeUnverified = "migration-unverified"

var (
	// List returns the tables that wait for their verification.
	List = requests.Method[requests.None, Tables]{Name: "list-migrated"}

	// End reports a verification. The table stays in the list if the outcome asks for loads, or is outdated.
	End = requests.Method[Outcome, requests.None]{Name: "end-migrated"}
)

// Tables is the result of [List].
type Tables struct {
	Tables []Table `json:"tables,omitempty"`
}

// Table is a table stream whose source table was replaced.
type Table struct {
	Topic string `json:"topic"`
	ID    string `json:"id"` // of its last migration

	// Loaded names the targets that have been given a load since. They need no repair, and can't tell what others lack.
	Loaded []string `json:"loaded,omitempty"`
}

// Outcome is what a worker has done about a table.
type Outcome struct {
	Topic string `json:"topic"`
	ID    string `json:"id"`

	Verified string   `json:"verified,omitempty"` // the target that has stood for all
	Reloads  []string `json:"reloads,omitempty"`  // the targets that need a load, since none could be verified
}
