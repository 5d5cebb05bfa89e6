package tablestate

import (
	"fmt"

	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
)

// Resync says whether a table needs a load, and why. It outlasts a load that fails.
type Resync struct {
	// IsHalfChanged says that a step without atomic DDL has begun, so the table may have other columns than Live. A load clears it.
	IsHalfChanged bool `json:"half_changed,omitempty"`

	// NeedsLoad says that the table lacks rows or changes. Unless it takes ranges, it waits for a load.
	NeedsLoad  bool   `json:"needs_load,omitempty"`
	IsRejected bool   `json:"rejected,omitempty"` // that is because a row could not be written
	Cause      string `json:"cause,omitempty"`    // of the load that is needed or running

	FailedLoads int `json:"failed_loads,omitempty"` // that the target has spoiled in a row
}

// maxFailedLoads is how many loads in a row the target may spoil before the table shows as failed.
const maxFailedLoads = 3

// request notes that the table needs a load. The first cause stays.
func (r *Resync) request(cause string) {
	if !r.NeedsLoad {
		r.NeedsLoad, r.Cause = true, cause
	}
}

// fail requests a load after an error of the target, which replaces any earlier cause.
func (r *Resync) fail(cause error, isSpoiled bool) {
	if isSpoiled {
		r.FailedLoads++
	}
	r.NeedsLoad, r.Cause = true, fmt.Sprintf("%.1000s", cause)
	r.IsRejected = !errclass.Is(cause, errclass.NeedsLoad) || r.FailedLoads >= maxFailedLoads
}

// reject notes that the target has refused the table.
func (r *Resync) reject(cause error) { r.IsRejected, r.Cause = true, fmt.Sprintf("%.1000s", cause) }

// begin notes that a load has begun for the source's reason. The table's own cause stays, unless it is a refusal.
func (r *Resync) begin(reason string) {
	if !r.NeedsLoad || r.IsRejected {
		r.Cause = reason
	}
	r.withdraw()
}

// beginComparison is like begin for a comparison that takes the place of the load.
func (r *Resync) beginComparison(reason string) {
	if !r.NeedsLoad || r.Cause == "" {
		r.Cause = reason
	}
	r.NeedsLoad = false
}

// withdraw takes the request for a load back.
func (r *Resync) withdraw() { r.NeedsLoad, r.IsRejected = false, false }

// end forgets what a load that has ended was needed for.
func (r *Resync) end() { r.Cause, r.FailedLoads, r.IsHalfChanged = "", 0, false }

// AddRemedy appends a sentence for users to the cause.
func (r *Resync) AddRemedy(remedy string) { r.Cause += ". " + remedy }
