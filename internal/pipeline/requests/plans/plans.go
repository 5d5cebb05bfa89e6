// Package plans declares the requests that ask a plugin what its task would do. Their sessions need no task, and change nothing.
package plans

import (
	"time"

	"github.com/penstockio/penstock/internal/pipeline/requests"
)

var (
	// OfSource returns what the task of a source would send if it started now with some stored state.
	OfSource = requests.Method[Request, Source]{Name: "plan"}

	// OfTarget returns what a sink would do with some tables.
	OfTarget = requests.Method[Request, Target]{Name: "plan"}

	// OfDocuments returns the first joined documents of each kind.
	OfDocuments = requests.Method[Samples, Documents]{Name: "preview"}
)

// Request describes the state from which a plan starts.
type Request struct {
	Plan PlanRequest `json:"plan"`
}

// Source is the result of [OfSource].
type Source struct {
	Plan      SourcePlan    `json:"plan"`
	RoundTrip time.Duration `json:"round_trip,omitempty"`
	Renames   Renames       `json:"renames,omitzero"`

	WhyUnseen string `json:"why_unseen,omitempty"` // with the full schema, as in cutovers.Activity
}

// Renames has the names that a source has sent, and that the database may have changed since.
type Renames struct {
	Streams []string   `json:"streams,omitempty"` // former names
	Columns [][]string `json:"columns,omitempty"` // each element has the former and the present names of one column
}

// Target is the result of [OfTarget].
type Target struct {
	Replicas  map[string]PlannedReplica `json:"replicas,omitempty"` // by topic, without the tables that the sink ignores
	RoundTrip time.Duration             `json:"round_trip,omitempty"`
}

// Samples says how many documents of each kind are wanted.
type Samples struct {
	Count int `json:"count,omitempty"`
}

// Documents is the result of [OfDocuments].
type Documents struct {
	Preview Preview `json:"preview"`
}
