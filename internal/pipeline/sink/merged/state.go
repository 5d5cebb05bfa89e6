package merged

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// state is what is stored with a shared table (docs/internals/formats/replica-state.md). It is not changed once others can see it.
type state struct {
	// State has the owner, the shapes and the clock of the table itself. LastID is the RowBase of the next new part, and
	// Generation is the highest Load.
	tablestate.State

	Parts    map[string]part `json:"parts,omitempty"`    // by server; nil if the table is not shared
	Altering *shapes.Shape   `json:"altering,omitempty"` // the result of an alteration that may have begun
	Damage   string          `json:"damage,omitempty"`   // why the staging table is of no use

	exists   bool
	revision int64
}

// part is what a table has of one server.
type part struct {
	State    tablestate.State `json:"state"`
	Revision int64            `json:"revision"`
	RowBase  int64            `json:"row_base,omitempty"` // see numbers.go

	// Load is the generation under which the target knows the ranges of the part's load. Two servers may give theirs the same.
	Load int64 `json:"load,omitempty"`

	HasRows      bool `json:"has_rows,omitempty"`       // a load has begun in the table that is being written
	HasOlderRows bool `json:"has_older_rows,omitempty"` // that was so before its last load, and they are not swept yet

	ColumnLists []int `json:"column_lists,omitempty"` // for its shapes, see storedState
}

// storedState is a state whose parts refer to lists of columns. Most servers have the same columns, and each write
// stores the state, so it has each list only once.
type storedState struct {
	state
	ColumnLists []json.RawMessage `json:"column_lists,omitempty"`
}

// shapes returns the places of the part's shapes that are set.
func (p *part) shapes() []**shapes.Shape {
	return slices.DeleteFunc([]**shapes.Shape{&p.State.Live, &p.State.Staged}, func(s **shapes.Shape) bool {
		return *s == nil
	})
}

func (s *state) encode() ([]byte, error) {
	stored := storedState{state: *s.clone()}
	stored.Version = tablestate.Version

	for _, server := range s.servers() {
		p := s.Parts[server]
		for _, place := range p.shapes() {
			shape := **place
			list, err := json.Marshal(shape.Columns)
			if err != nil {
				return nil, err
			}

			at := slices.IndexFunc(stored.ColumnLists, func(known json.RawMessage) bool { return bytes.Equal(known, list) })
			if at < 0 {
				at, stored.ColumnLists = len(stored.ColumnLists), append(stored.ColumnLists, list)
			}
			shape.Columns, *place, p.ColumnLists = nil, &shape, append(p.ColumnLists, at)
		}
		stored.Parts[server] = p
	}
	return json.Marshal(stored)
}

// decodeState also reads the state of a table that is not shared.
func decodeState(data []byte) (*state, error) {
	if _, err := tablestate.Decode(data); err != nil {
		return nil, err
	}

	errDamaged := errors.New("the stored states of its servers are damaged. Rename the table, and it is resynced")
	var stored storedState
	if json.Unmarshal(data, &stored) != nil || stored.Parts != nil && stored.Current() == nil {
		return nil, errDamaged
	}

	isUnknown := func(at int) bool { return at < 0 || at >= len(stored.ColumnLists) }
	for server, p := range stored.Parts {
		if p.State.Current() == nil || len(p.ColumnLists) != len(p.shapes()) ||
			slices.ContainsFunc(p.ColumnLists, isUnknown) {
			return nil, errDamaged
		}
		for i, place := range p.shapes() {
			if json.Unmarshal(stored.ColumnLists[p.ColumnLists[i]], &(*place).Columns) != nil {
				return nil, errDamaged
			}
		}
		p.ColumnLists = nil
		stored.Parts[server] = p
	}
	return &stored.state, nil
}

func (s *state) clone() *state {
	next := *s
	next.Parts = maps.Clone(s.Parts)
	return &next
}

func (s *state) servers() []string { return slices.Sorted(maps.Keys(s.Parts)) }

// take notes the state that a part has after a step. The first part that a pipeline takes makes it the table's owner.
func (s *state) take(step *partStep) {
	if s.Owner != step.state.Owner {
		s.Ownership = step.state.Ownership

		// Each part gets a new revision, so that the next step of the former owner fails with a conflict (I4).
		for server, p := range s.Parts {
			p.Revision++
			s.Parts[server] = p
		}
	}
	if step.state.Copy == tablestate.CopyFinished {
		s.Copy, s.FormerOwners = step.state.Copy, step.state.FormerOwners
	}
	s.Mode, s.Layout = step.state.Mode, step.state.Layout
	_, s.Topic = streamspec.CutServer(step.state.Topic)

	p, exists := s.Parts[step.server]
	if !exists {
		p.RowBase, s.LastID = s.LastID, s.LastID+rowsPerPart
	}
	switch {
	case step.state.Load == nil:
		p.Load = 0
	case p.Load == 0 || step.beginsLoad || step.state.Generation != p.State.Generation:
		s.Generation = max(s.Generation+1, step.state.Generation)
		p.Load = s.Generation
	}
	p.HasOlderRows = p.HasOlderRows && !step.hasSwept
	if p.State, p.Revision = step.state, step.revision; step.beginsLoad {
		p.HasRows, p.HasOlderRows = true, p.HasRows
	}
	s.Parts[step.server] = p
}

// tick chooses the _synced_at of the rows in the next write. All parts share one clock, so their rows appear in its order.
func (s *state) tick() {
	if s.Current().HasSyncedAt() {
		s.Clock.Tick(time.Now())
	}
}

// needLoads makes all parts wait for a load. One server, which may be empty, has a step under way whose result tells the
// engine the same. So its part keeps its revision, unless it takes ranges, which that result would not end.
func (s *state) needLoads(stepping, cause string) {
	for server, p := range s.Parts {
		if server != stepping || p.State.TakesRanges() {
			s.needLoad(server, cause)
		} else {
			p.State.NeedLoad(cause)
			s.Parts[server] = p
		}
	}
}

// needLoad ends the load of a part, if it has one, and makes it wait for another (I4).
func (s *state) needLoad(server, cause string) {
	p := s.Parts[server]
	if p.State.TakesRanges() {
		p.State.AbandonRanges(cause)
	}
	p.State.NeedLoad(cause)
	p.Revision++
	s.Parts[server] = p
}

// serversThat returns the servers whose states meet a condition.
func (s *state) serversThat(meets func(*tablestate.State) bool) []string {
	return slices.DeleteFunc(s.servers(), func(server string) bool { return !meets(new(s.Parts[server].State)) })
}

// copying returns the servers whose ranges writers are storing.
func (s *state) copying() []string { return s.serversThat((*tablestate.State).TakesRanges) }

// unloaded returns the servers that need a load, or are in one.
func (s *state) unloaded() []string {
	return s.serversThat(func(p *tablestate.State) bool { return p.Phase() != follow.Streaming })
}
