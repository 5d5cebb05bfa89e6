package tablestate

import (
	"cmp"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
)

// GapMark is in the column with RoleUnavailable of a truncation before which a history lacks changes.
const GapMark = "*"

// Gap is a time from which a table may lack changes. Its zero value stands for none.
type Gap struct {
	Cause       string `json:"cause"`
	FromMillis  int64  `json:"from_ms,omitempty"`  // 0 if that is not known
	UntilMillis int64  `json:"until_ms,omitempty"` // the start of the load that has marked it; 0 before that load
}

// IsUnmarked reports whether there is a gap for which no load has begun.
func (g Gap) IsUnmarked() bool { return g.Cause != "" && g.UntilMillis == 0 }

// Gaps says which changes a table with past rows lacks.
type Gaps struct {
	// SkipsChanges is true if the table was adopted with its past rows, and takes no changes until its next load.
	SkipsChanges bool `json:"gap,omitempty"`

	Gap          Gap   `json:"missing,omitzero"`
	ChangeMillis int64 `json:"change_ms,omitempty"` // a time up to which the table has all changes
}

// SkipChanges makes an adopted table, which has the changes up to a time, take no others until its next load.
func (g *Gaps) SkipChanges(untilMillis int64) { g.SkipsChanges, g.ChangeMillis = true, untilMillis }

// resumeChanges is called when a load or a comparison begins, from whose time on the table gets all changes.
func (g *Gaps) resumeChanges(mode string, millis int64) {
	g.SkipsChanges = false
	if mode != replica.Mirror {
		g.ChangeMillis = millis
	}
}

// closeGap forgets the gap at the end of the load that has marked it.
func (g *Gaps) closeGap() {
	if !g.Gap.IsUnmarked() {
		g.Gap = Gap{}
	}
}

// AddGap adds a gap, or extends the one whose load has not ended.
func (g *Gaps) AddGap(cause string) {
	if g.Gap == (Gap{}) {
		g.Gap = Gap{Cause: fmt.Sprintf("%.500s", cmp.Or(cause, "the source has not sent them")), FromMillis: g.ChangeMillis}
	}
	g.Gap.UntilMillis = 0
}

// CauseAdopted is the cause of the gap that an adopted table has.
const CauseAdopted = "it was adopted, and no pipeline has read these changes"
