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

// Encode returns the stored form of a state.
func Encode(s State) ([]byte, error) {
	s.Version = Version
	return json.Marshal(s)
}

// Decode reads a stored state of any version.
func Decode(data []byte) (State, error) {
	var stored struct {
		State
		IsOnlyStale bool `json:"only_stale"`
	}
	if err := json.Unmarshal(data, &stored); err != nil {
		return stored.State, fmt.Errorf("its stored state is damaged: %w. Drop the table, and it is resynced", err)
	}

	s := stored.State
	if s.Version < firstVersion || s.Version > Version {
		return s, fmt.Errorf("its stored state has version %d, and this plugin reads %d. Upgrade the plugin", s.Version, Version)
	}

	// Earlier releases also stored needs_load for a table that only needed a scope, or that was being compared.
	if stored.IsOnlyStale || s.IsComparing {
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
