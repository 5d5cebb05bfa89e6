package tablestate

import (
	"cmp"
	"encoding/json"
	"fmt"
)

// These are versions of the format in docs/internals/formats/replica-state.md.
const (
	firstVersion = 1
	gapsVersion  = 3 // added State.Gap

	// Version is the version in which all states are written.
	Version = 8
)

// storedState is the JSON of a state. The manual has a query for the tables that may be inconsistent, which looks for needs_load.
// So that member is also stored if only a scope needs a load.
type storedState struct {
	State
	IsOnlyStale bool `json:"only_stale,omitempty"`
}

// Encode returns the stored form of a state.
func Encode(s State) ([]byte, error) {
	stored := storedState{State: s, IsOnlyStale: s.NeedsScope()}
	stored.Version, stored.NeedsLoad = Version, s.NeedsLoad || stored.IsOnlyStale
	return json.Marshal(stored)
}

// Decode reads a stored state of any version.
func Decode(data []byte) (State, error) {
	var stored storedState
	if err := json.Unmarshal(data, &stored); err != nil {
		return stored.State, fmt.Errorf("its stored state is damaged: %w. Drop the table, and it is resynced", err)
	}

	s := stored.State
	if s.Version < firstVersion || s.Version > Version {
		return s, fmt.Errorf("its stored state has version %d, and this plugin reads %d. Upgrade the plugin", s.Version, Version)
	}

	if stored.IsOnlyStale || s.IsComparing { // earlier releases stored needs_load with comparing
		s.NeedsLoad = false
	}
	if s.Version < gapsVersion {
		s.migrateGap()
	}
	return s, nil
}

// migrateGap adds the gap of a state from before gapsVersion. A table with past rows then skipped its changes after a refusal or
// an adoption, which only its flags showed.
func (s *State) migrateGap() {
	if s.KeepsPastRows() && (s.IsRejected || s.SkipsChanges) {
		s.AddGap(cmp.Or(s.Cause, CauseAdopted))
		s.IsRejected = false
	}
}
