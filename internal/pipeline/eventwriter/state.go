package eventwriter

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// stateVersion is the version in which states are written. Version 1 has the same members, apart from scopes.
const stateVersion = 2

// state is the stored state of a table. The values that it points to are immutable, so a shallow copy is independent.
type state struct {
	Version     int    `json:"version"`
	TopicID     string `json:"topic_id,omitempty"` // of the stream
	Destination string `json:"destination"`

	DestinationID string `json:"destination_id,omitempty"` // the id of the events' topic, see destinations.go

	Offset   int64                 `json:"offset"` // of the next record
	Position streamformat.Position `json:"position"`
	Barrier  int64                 `json:"barrier,omitempty"`
	Sequence int64                 `json:"sequence,omitempty"` // the last one; 0: there was no event and no load
	Skipped  int64                 `json:"skipped,omitempty"`  // the offset of the last skip that was carried out

	Definition     *tablestream.Definition `json:"definition"`
	HidingID       string                  `json:"hiding,omitempty"`          // of the record that has brought the definition
	DroppedColumns []string                `json:"dropped_columns,omitempty"` // since the last load
	KeyLayout      int64                   `json:"key_layout,omitempty"`      // counts the changes of the key's columns
	Fields         fieldNames              `json:"fields,omitempty"`

	Generation int64     `json:"generation,omitempty"`
	Load       loadState `json:"load,omitzero"`
	Sweep      *sweep    `json:"sweep,omitempty"`
	Rows       int64     `json:"rows,omitempty"`
	HasLoaded  bool      `json:"loaded,omitempty"`
	NeedsLoad  bool      `json:"needs_load,omitempty"`
	Cause      string    `json:"cause,omitempty"`
	Gap        string    `json:"gap,omitempty"` // why changes are missing, until a load begins
	IsDropped  bool      `json:"dropped,omitempty"`
	HasMoved   bool      `json:"moved,omitempty"`

	// Stale has the rows that need a load, or is nil.
	Stale *tablestream.Scope `json:"stale,omitempty"`

	// These are for a queue: the offset after its last event, and the size of its recent events.
	QueueEnd   int64 `json:"queue_end,omitempty"`
	EventBytes int64 `json:"event_bytes,omitempty"`
}

// phase is the stored form of a [follow.Phase].
type phase string

const (
	noLoad    phase = ""
	copying   phase = "copying"   // copiers send rows, and the records from Offset on wait
	replaying phase = "replaying" // the records up to Until are applied
	inBlocks  phase = "blocks"    // the rows come in the stream
)

type loadState struct {
	DiscardsRows bool `json:"discards,omitempty"` // see eventspec.Spec.DiscardsInitialLoad

	Phase    phase                 `json:"phase"`
	Round    int                   `json:"round,omitempty"`
	Until    int64                 `json:"until,omitempty"`
	Snapshot streamformat.Position `json:"snapshot,omitzero"` // at which a table without a key was read
	HidingID string                `json:"hiding,omitempty"`
	Sweeps   bool                  `json:"sweeps,omitempty"` // consumers may have had rows before it
	Scope    *tablestream.Scope    `json:"scope,omitempty"`  // nil: all rows
}

var storedPhases = [...]phase{follow.Copying: copying, follow.Replaying: replaying, follow.InBlocks: inBlocks}

// progress returns the state of the state machine. The offset and the position stay at the start of a round until its replay.
func (s *state) progress() follow.State {
	p := follow.State{
		Offset:     s.Offset,
		Position:   s.Position,
		Barrier:    s.Barrier,
		IsDropped:  s.IsDropped,
		Phase:      follow.Phase(max(slices.Index(storedPhases[:], s.Load.Phase), 0)),
		Generation: s.Generation,
		Round:      follow.Round{Number: s.Load.Round, Start: s.Offset, From: s.Position, End: s.Load.Until},
	}
	if p.Phase == follow.Streaming && (s.NeedsLoad || s.Stale != nil) {
		p.Phase = follow.AwaitingLoad
	}
	return p
}

// setProgress stores the result of a transition within a load.
func (s *state) setProgress(p follow.State) {
	s.Position, s.Generation = p.Position, p.Generation
	s.Load.Phase, s.Load.Round, s.Load.Until = storedPhases[p.Phase], p.Round.Number, p.Round.End
}

// nextSequence returns a number above all earlier ones. It is at least a time in microseconds, so that it also grows when the
// state is lost, as in a new pipeline.
func (s *state) nextSequence(millis int64) int64 {
	s.Sequence = max(s.Sequence+1, millis*1000)
	return s.Sequence
}

// needLoad notes that consumers lack rows. The first cause stays.
func (s *state) needLoad(cause string) {
	if !s.NeedsLoad {
		s.NeedsLoad, s.Cause = true, cause
	}
}

// forgetDestination notes that the next event goes into a new topic.
func (s *state) forgetDestination() { s.DestinationID, s.QueueEnd, s.EventBytes = "", 0, 0 }

func (s *state) abandonLoad() {
	if s.Load.DiscardsRows { // consumers lack nothing
		s.Load = loadState{}
	}
	if s.Load.Phase != noLoad && s.Load.Scope == nil {
		s.needLoad("its last load was interrupted")
	}
	s.Load, s.Stale = loadState{}, s.Stale.Union(s.Load.Scope)
}

// needsScope reports whether the table waits for a load of its stale rows, and has sent all others.
func (s *state) needsScope() bool { return s.Stale != nil && !s.NeedsLoad && s.Load.Phase == noLoad }

func encodeState(s state) ([]byte, error) {
	s.Version = stateVersion
	return json.Marshal(s)
}

// decodeState reads a stored state of any version.
func decodeState(data []byte) (s state, err error) {
	var stored struct {
		state
		IsOnlyStale bool `json:"only_stale"`
	}
	if err := json.Unmarshal(data, &stored); err != nil {
		return s, err
	}

	s = stored.state
	isKnown := 1 <= s.Version && s.Version <= stateVersion
	if !isKnown || s.Definition == nil || s.Sweep != nil && s.Sweep.Definition == nil {
		return s, fmt.Errorf("it has version %d, or is damaged. Upgrade this worker, or give the target another name", s.Version)
	}

	// Earlier releases also stored needs_load for a table that only needed a scope.
	if stored.IsOnlyStale {
		s.NeedsLoad = false
	}

	if s.Sweep != nil {
		if err := s.Sweep.Definition.Seal(); err != nil {
			return s, err
		}
	}
	return s, s.Definition.Seal()
}
