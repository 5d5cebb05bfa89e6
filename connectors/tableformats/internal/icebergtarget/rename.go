package icebergtarget

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// A catalog can't rename a table and set a property in one commit. So the table first stores the state for its new name beside its
// present state, and is then renamed. storedIn returns the new state only once the table has the new name, so a crash between the
// two requests leaves the table with its old name and its old state.

// renaming is the state that a table has once it has a name.
type renaming struct {
	Name     string          `json:"name"`
	Revision int64           `json:"revision"`
	State    json.RawMessage `json:"state"`
}

// Rename renames the table in the catalog. If the catalog can't do that, it copies the table and drops it.
func (t *Target) Rename(ctx context.Context, s *replica.Step) error {
	from, before, err := t.loadRenamed(ctx, s)
	if err != nil {
		return err
	}
	if err := t.makeRoomFor(ctx, s.Table.Name); err != nil {
		return explain(err)
	}

	if t.catalog.CanRename() {
		if err := t.renameInCatalog(ctx, from, before, s); !errors.Is(err, tables.ErrUnsupported) {
			return explain(err)
		}
	}

	if err := t.create(ctx, s.Table, stored{}.properties(), from); err != nil {
		return explain(err)
	}
	created, err := t.load(ctx, s.Table)
	if err != nil {
		return err
	}
	if err := t.commitAfter(ctx, created, 0, s, func(c *commit) error { return c.copyTable(ctx, from, s) }); err != nil {
		return err
	}
	return explain(t.catalog.Drop(ctx, from.Name))
}

// loadRenamed returns the table that a step renames, if it has the state before that.
func (t *Target) loadRenamed(ctx context.Context, s *replica.Step) (*tables.Table, stored, error) {
	from, err := t.load(ctx, s.From)
	if err != nil {
		return nil, stored{}, err
	}
	before, _, err := storedIn(from)
	if err != nil || before.Revision != s.State.Revision-1 {
		return nil, before, errors.Join(replica.ErrConflict, err)
	}
	return from, before, nil
}

func (t *Target) renameInCatalog(ctx context.Context, from *tables.Table, before stored, s *replica.Step) error {
	const maxAttempts = 3 // each fails if a compaction commits meanwhile
	to := s.Table.Name.String()

	for attempt := 1; ; attempt++ {
		before.Renamed = &renaming{Name: to, Revision: s.State.Revision, State: s.State.Data}
		err := from.PrepareRename(ctx, before.properties())
		if err == nil {
			return t.catalog.Rename(ctx, from.Name, to)
		}
		if attempt == maxAttempts {
			return err
		}
		if from, before, err = t.loadRenamed(ctx, s); err != nil {
			return err
		}
	}
}
