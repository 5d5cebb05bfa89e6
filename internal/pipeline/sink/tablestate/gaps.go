package tablestate

import (
	"cmp"
	"fmt"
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

// AddGap adds a gap, or extends the one whose load has not ended.
func (s *State) AddGap(cause string) {
	if s.Gap == (Gap{}) {
		s.Gap = Gap{Cause: fmt.Sprintf("%.500s", cmp.Or(cause, "the source has not sent them")), FromMillis: s.ChangeMillis}
	}
	s.Gap.UntilMillis = 0
}

// CauseAdopted is the cause of the gap that an adopted table has.
const CauseAdopted = "it was adopted, and no pipeline has read these changes"
