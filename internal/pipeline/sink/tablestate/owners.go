package tablestate

import (
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const (
	// maxStartGap is how far apart the claims of two pipelines may be that count as started together.
	maxStartGap = time.Minute

	// RaceTime is how long a table or a claim counts as new. It covers the time until a paused table is tried again.
	RaceTime = 10 * time.Minute
)

// Ownership says whose a table is.
type Ownership struct {
	Owner        string   `json:"owner"`
	FormerOwners []string `json:"former_owners,omitempty"` // from which it was adopted
	Claim        Claim    `json:"claim,omitzero"`          // with which the owner has created or taken it

	// CreatedMillis is when a pipeline with a claim has created the table. See [sink.catalog.mayTake].
	CreatedMillis int64 `json:"created_ms,omitempty"`

	Copy CopyState `json:"copy,omitempty"` // see sink/copies.go
}

// Claim is a [streamformat.Claim] to one table. The zero value stands for an owner that has none.
type Claim struct {
	streamformat.Claim
	Adopts bool `json:"adopts,omitempty"` // replica.adopt names the table
}

// StartedWith reports whether the pipelines of two claims started together.
func (c Claim) StartedWith(other Claim) bool {
	gap := time.UnixMilli(c.Millis).Sub(time.UnixMilli(other.Millis))
	return c.Millis != 0 && other.Millis != 0 && gap.Abs() < maxStartGap
}

// TakeFrom completes the first state of a table that this connector takes from a former owner.
func (s *State) TakeFrom(former State) {
	isOurs := func(owner string) bool { return owner == s.Owner }
	s.FormerOwners = slices.DeleteFunc(append(slices.Clone(former.FormerOwners), former.Owner), isOurs)
	s.CreatedMillis, s.Originals = former.CreatedMillis, former.Originals

	// The generations of another pipeline mean nothing here.
	s.Originals.Members = slices.Clone(s.Originals.Members)
	for i := range s.Originals.Members {
		s.Originals.Members[i].Generation = 0
	}

	// The former owner must not take the table back by itself, even if its clock is ahead.
	if s.Claim.Adopts && former.Claim.Millis != 0 {
		s.Claim.Millis = max(s.Claim.Millis, former.Claim.Millis+1)
	}
}

// CopyState records what a one-off copy has done to a table. It is empty for the table of a pipeline.
type CopyState string

const (
	CopyCreating  CopyState = "creating"  // the table is new. If its copy fails, the next one may take it
	CopyReplacing CopyState = "replacing" // the table still has the rows that the copy has found
	CopyFinished  CopyState = "finished"
)
