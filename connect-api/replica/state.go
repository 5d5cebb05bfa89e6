package replica

import (
	"encoding/json"
	"fmt"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// stateVersion is that of the format in docs/formats/replica-state.md.
const stateVersion = 1

// state is what is stored with a table (I1). Its shapes are never changed, so a copy is independent.
type state struct {
	Version      int      `json:"version"`
	Owner        string   `json:"owner"`
	FormerOwners []string `json:"former_owners,omitempty"` // from which it was adopted
	Mode         string   `json:"mode"`

	IsPrepared bool   `json:"prepared,omitempty"` // see Table.IsPrepared
	Fidelity   string `json:"fidelity,omitempty"` // see Auditor

	Topic    string               `json:"topic"`
	History  string               `json:"history,omitempty"`
	Offset   int64                `json:"offset"` // of the next record
	Position tablestream.Position `json:"position"`
	Barrier  int64                `json:"barrier,omitempty"`
	LastID   int64                `json:"last_id,omitempty"` // in the column with RoleID

	Live   *shape `json:"live,omitempty"`   // nil while an adopted table still has its former columns
	Staged *shape `json:"staged,omitempty"` // of the staging table

	Generation   int64 `json:"generation,omitempty"`
	IsLoading    bool  `json:"loading,omitempty"`
	MayOverlap   bool  `json:"may_overlap,omitempty"` // the table may have rows of the blocks that follow
	HasLoaded    bool  `json:"loaded,omitempty"`      // a load has ended
	Rows         int64 `json:"rows,omitempty"`
	ExpectedRows int64 `json:"expected_rows,omitempty"`

	NeedsLoad  bool   `json:"needs_load,omitempty"`
	IsRejected bool   `json:"rejected,omitempty"` // that is because a row could not be written
	Cause      string `json:"cause,omitempty"`    // of the load that is needed or running

	IsDropped bool   `json:"dropped,omitempty"`
	MovedTo   string `json:"moved_to,omitempty"`
}

// needLoad ends the present load, and makes the table wait for another. The first cause stays.
func (s *state) needLoad(cause string) {
	if !s.NeedsLoad {
		s.NeedsLoad, s.IsLoading, s.Cause = true, false, cause
	}
}

// current returns the shape of the table that rows are written to, or nil if there is none.
func (s *state) current() *shape {
	if s.Staged != nil {
		return s.Staged
	}
	return s.Live
}

// keepsPastRows reports whether the table may have rows that the source no longer has.
func (s *state) keepsPastRows() bool { return s.Mode != Mirror && s.Live != nil }

// isFollowing reports whether changes are written. A mirror that waits for a load does not need them, while the other
// modes keep them as past rows.
func (s *state) isFollowing() bool {
	if s.NeedsLoad {
		return s.Mode != Mirror && s.Live != nil && s.Staged == nil && !s.IsRejected
	}
	return s.current() != nil
}

func decodeState(data []byte) (s state, err error) {
	if err := json.Unmarshal(data, &s); err != nil {
		return s, fmt.Errorf("its stored state is damaged: %w. Drop the table, and it is resynced", err)
	}
	if s.Version != stateVersion {
		return s, fmt.Errorf("its stored state has version %d, and this plugin reads %d. Upgrade the plugin", s.Version, stateVersion)
	}
	return s, nil
}
