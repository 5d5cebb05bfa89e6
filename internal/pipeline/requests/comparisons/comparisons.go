// Package comparisons declares the requests with which a worker resyncs tables by comparing them. They go to the task of a source.
//
// All but [List], [NoteFailure] and [End] need a session that has opened the table, as package reads does. They fail with
// tablescan.ErrChanged if the comparison has ended.
package comparisons

import (
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// CodeComparing is the code of the condition with which a source asks its worker for comparisons.
const CodeComparing = "tables-compared"

// These are the reasons for a load that both the worker and a sink can find. Each completes "it is loaded, since".
const (
	WhyHistory      = "it is a history"
	WhyTransactions = "the target keeps transactions whole"
	WhyFullSchema   = "the target has the full schema"
)

var (
	// List returns the comparisons that have begun.
	List = requests.Method[requests.None, Comparisons]{Name: "list-comparisons"}

	// Watch makes the session note the keys for which the source sends a whole row or a delete from now on, and forget earlier
	// ones. Those keys are right in the target, whatever it had before.
	Watch = requests.Method[requests.None, requests.None]{Name: "watch-compared"}

	// Check sends a barrier that the comparison's target commits, after all changes that are committed by now.
	Check = requests.Method[Barrier, Barrier]{Name: "check-compared"}

	// Settled returns those of some keys that the session's watch has noted, when the source has reached the end of its log.
	Settled = requests.Method[Keys, Indexes]{Name: "settled-keys"}

	// Repair sends the rows with some keys to the comparison's target alone, and deletes for the keys without a row. It leaves
	// out the keys that the session's watch has noted, and returns those for which it could send neither.
	Repair = requests.Method[Keys, Indexes]{Name: "repair-compared"}

	// Note stores how far a comparison has got, after the repairs so far.
	Note = requests.Method[Comparison, requests.None]{Name: "note-compared"}

	// NoteFailure shows in the status why an attempt has failed, until the comparison makes progress.
	NoteFailure = requests.Method[Failure, requests.None]{Name: "note-comparison-failure"}

	// End ends a comparison.
	End = requests.Method[Outcome, requests.None]{Name: "end-comparison"}
)

// Comparisons is the result of [List].
type Comparisons struct {
	All []Comparison `json:"comparisons,omitempty"`
}

// Comparison is the resync of a table in one target.
type Comparison struct {
	Topic        string `json:"topic"`
	Target       string `json:"target"`
	Generation   int64  `json:"generation"`
	ExpectedRows int64  `json:"expected_rows,omitempty"` // 0: unknown
	Progress
}

// Progress is how far a comparison has got. The source stores it with its offset.
type Progress struct {
	// Done says which ranges are equal, in a short text that only the worker reads. It is empty if none is.
	Done string `json:"done,omitempty"`

	Rows           int64 `json:"rows,omitempty"` // that were compared
	Repaired       int64 `json:"repaired,omitempty"`
	Ranges         int64 `json:"ranges,omitempty"`
	ExpectedRanges int64 `json:"expected_ranges,omitempty"`
}

// Barrier is the argument and the result of [Check]. In the argument, Number is the lowest that it may get.
type Barrier struct {
	Generation int64 `json:"generation,omitempty"`
	Number     int64 `json:"number"`
}

// Keys are at most reads.MaxValues keys of a table.
type Keys struct {
	Generation int64             `json:"generation"`
	Keys       []tablescan.Tuple `json:"keys"`

	// Existing says that a scan has found rows with these keys. If a lookup finds none, the key gets no delete.
	Existing bool `json:"existing,omitempty"`

	AvoidsLookups bool `json:"avoids_lookups,omitempty"`  // see reads.Client
	RowsPerSecond int  `json:"rows_per_second,omitempty"` // that a repair reads in the source; 0: there is no limit
}

// Failure is the argument of [NoteFailure].
type Failure struct {
	Generation int64  `json:"generation"`
	Message    string `json:"message"`
}

// Indexes are those of some [Keys].
type Indexes struct {
	Indexes []int `json:"indexes,omitempty"`
}

// Result is how a comparison has ended.
type Result string

// The results.
const (
	Equal    Result = "equal"    // each row that has differed was sent again
	Declined Result = "declined" // the sink reports that it needs a load, so the leader asks for one
	Ignored  Result = "ignored"  // the sink neither compares the table nor asks for a load
	GivenUp  Result = "given-up" // a load is the better way
)

// Outcome is the argument of [End].
type Outcome struct {
	Generation int64  `json:"generation"`
	Result     Result `json:"result"`
	Why        string `json:"why,omitempty"` // the table is loaded, as a clause for users
}
