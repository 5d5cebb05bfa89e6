package tabletarget

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
)

const stateVersion = 1

// storedState is what a target keeps for a table. docs/internals/formats/replica-state.md describes it.
type storedState struct {
	Version  int             `json:"version"`
	Revision int64           `json:"revision,omitempty"`
	Data     json.RawMessage `json:"state,omitempty"`

	// IsPartial says that a rename has created the table, which does not count as existing until it gets its state.
	IsPartial bool `json:"partial,omitempty"`
}

// stateStore reads and writes the states of a target.
type stateStore struct{ target Target }

func (st stateStore) read(ctx context.Context, name string) (s storedState, err error) {
	data, err := st.target.State(ctx, name)
	if err != nil || len(data) == 0 {
		return s, err
	}

	if err := json.Unmarshal(data, &s); err != nil {
		return s, fmt.Errorf("the state of table %s is damaged: %w. Remove the table and its state, and it is resynced", name, err)
	}
	if s.Version != stateVersion {
		return s, fmt.Errorf("the state of table %s has version %d, and this plugin reads %d. Upgrade the plugin",
			name, s.Version, stateVersion)
	}
	return s, nil
}

func (st stateStore) write(ctx context.Context, name string, s storedState) error {
	s.Version = stateVersion
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return st.target.SetState(ctx, name, data)
}

// check returns the state of a table, or ErrConflict if that is not the one before a step.
func (st stateStore) check(ctx context.Context, name string, s *replica.Step) (storedState, error) {
	stored, err := st.read(ctx, name)
	if err == nil && stored.Revision != s.State.Revision-1 {
		err = replica.ErrConflict
	}
	return stored, err
}

// store stores the state of a step.
func (st stateStore) store(ctx context.Context, s *replica.Step) error {
	return st.write(ctx, s.Table.Name.Table, storedState{Revision: s.State.Revision, Data: s.State.Data})
}

// step makes a change, and then stores its state. It checks the revision before both, since the change may take long.
func (st stateStore) step(ctx context.Context, s *replica.Step, change func() error) error {
	if _, err := st.check(ctx, s.Table.Name.Table, s); err != nil {
		return err
	}
	if err := change(); err != nil {
		return err
	}
	if _, err := st.check(ctx, s.Table.Name.Table, s); err != nil {
		return err
	}
	return st.store(ctx, s)
}
