package icebergtarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	icebergtable "github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

const (
	stateProperty = tables.ReplicaProperty

	// stampProperty is in the summary of each snapshot, and has the revision of its step. Compaction passes it on.
	stampProperty = tables.OffsetsPrefix + "replica"
)

// stored is the value of stateProperty. Its revision is 0 in a table that a rename has not filled yet.
type stored struct {
	Revision int64           `json:"revision"`
	Stamp    int64           `json:"stamp,omitempty"`    // that of the main branch
	Snapshot int64           `json:"snapshot,omitempty"` // which the step has added
	State    json.RawMessage `json:"state,omitempty"`
	Renamed  *renaming       `json:"renamed,omitempty"`
}

func (s stored) properties() map[string]string {
	text, _ := json.Marshal(s) // the state is valid JSON, so it can be encoded
	return map[string]string{stateProperty: string(text)}
}

func storedIn(t *tables.Table) (s stored, isOurs bool, err error) {
	text, isOurs := t.Properties()[stateProperty]
	if isOurs {
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			return s, true, fmt.Errorf("the property %s of table %s is damaged: %w. Drop the table", stateProperty, t.Name, err)
		}
	}
	if r := s.Renamed; r != nil && r.Name == t.Name {
		s.Revision, s.State = r.Revision, r.State
	}
	return s, isOurs, nil
}

// Inspect reads the state from the table's properties.
func (t *Target) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	if last, isKnown := t.inspections.Get(name); isKnown && last.stamp.IsCurrent() {
		return true, last.state, nil
	}

	began := time.Now()
	loaded, err := t.catalog.Load(ctx, name.String(), icebergtable.MainBranch)
	if errors.Is(err, tables.ErrNoSuchTable) {
		return false, replica.State{}, nil
	} else if err != nil {
		return false, replica.State{}, explain(err)
	}

	s, isOurs, err := storedIn(loaded)
	isDamaged := checkStamp(loaded, s) != nil || !tables.HasSources(loaded.Spec(), loaded.Schema())
	exists, state := !isOurs || s.Revision > 0, replica.State{Revision: s.Revision, Data: s.State, IsDamaged: isDamaged}
	if isOurs && exists && !isDamaged && t.options.Housekeeper != nil && !loaded.Properties().GetBool(tables.LoadingProperty, false) {
		t.options.Housekeeper.NoticeTable(loaded)
	}
	if stamp, hasStamp := t.catalog.StampOf(loaded, began); hasStamp && exists && err == nil {
		t.inspections.Add(name, inspection{stamp, state})
	}
	return exists, state, err
}

// inspection is what Inspect has found of a table that exists. A task inspects all its idle tables again and again.
type inspection struct {
	stamp tables.Stamp
	state replica.State
}

// load returns the present version of a table.
func (t *Target) load(ctx context.Context, of *replica.Table) (*tables.Table, error) {
	return t.get(ctx, of, t.catalog.Load)
}

// getter is Load or Recent of the catalog.
type getter func(ctx context.Context, name, branch string) (*tables.Table, error)

func (t *Target) get(ctx context.Context, of *replica.Table, from getter) (*tables.Table, error) {
	// The cached inspection is dropped before each step. On a network file system, the stamp that validates it may show a
	// commit late.
	t.inspections.Remove(of.Name)

	branch := icebergtable.MainBranch
	if of.IsStaged {
		branch = tables.StagingBranch
	}
	found, err := from(ctx, of.Name.String(), branch)
	return found, explainLoss(err)
}

// explainLoss is like explain for a table that should exist.
func explainLoss(err error) error {
	if errors.Is(err, tables.ErrNoSuchTable) {
		return fmt.Errorf("%w, or somebody has dropped it", replica.ErrConflict)
	}
	return explain(err)
}

// commit is one attempt to change a version of a table.
type commit struct {
	*Target
	*tables.Change
	table *tables.Table
	tx    *tables.Transaction
}

// commitStep commits a step to the branch of a table. fill is called again if a compaction has come between.
func (t *Target) commitStep(ctx context.Context, of *replica.Table, s *replica.Step, fill func(*commit) error) error {
	loaded, err := t.load(ctx, of)
	if err != nil {
		return err
	}
	return t.commitAfter(ctx, loaded, s.State.Revision-1, s, fill)
}

// commitRows is like commitStep for a step that only adds and deletes rows. It needs no load, since its commit fails if anything has
// changed on which it depends. The other steps also go by tags and by earlier snapshots.
func (t *Target) commitRows(ctx context.Context, s *replica.Step, fill func(*commit) error) error {
	recent, err := t.get(ctx, s.Table, t.catalog.Recent)
	if err != nil {
		return err
	}
	return t.commitAfter(ctx, recent, s.State.Revision-1, s, fill)
}

// commitColumns is like commitStep for a step that gives the main branch other columns. It then applies the layout to those.
func (t *Target) commitColumns(ctx context.Context, of *replica.Table, s *replica.Step, fill func(*commit) error) error {
	if err := t.commitStep(ctx, of, s, fill); err != nil || layoutProperty(s.Table.Arrangement) == "" {
		return err
	}
	if loaded, err := t.load(ctx, s.Table); err == nil {
		// The step has taken effect, so an error here must not fail it. The next step applies the layout again.
		_, _ = t.arrange(ctx, loaded, s)
	}
	return nil
}

// commitAfter commits a step to a table that has a revision.
func (t *Target) commitAfter(ctx context.Context, loaded *tables.Table, revision int64, s *replica.Step, fill func(*commit) error) error {
	state, isStaged := s.State, loaded.Branch == tables.StagingBranch

	// The layout is only applied if the table has the expected revision, since a task that has lost the table must not change
	// it. It is not applied before a schema change either, since it may name columns that the table does not have yet.
	if before, _, err := storedIn(loaded); err == nil && before.Revision == revision && s.From == nil {
		if loaded, err = t.arrange(ctx, loaded, s); err != nil {
			return explain(err)
		}
	}

	tx, snapshot, isMain := loaded.Begin(), tables.NewSnapshotID(), !isStaged
	defer tx.End()
	err := tx.Commit(ctx, func(version *tables.Table) (*tables.Change, error) {
		before, _, err := storedIn(version)
		switch {
		case err != nil, before.Snapshot == snapshot:
			return nil, err
		case before.Revision != revision:
			return nil, replica.ErrConflict
		}
		if !isStaged {
			if err := checkStamp(version, before); err != nil && t.isFirstLoss(version) {
				return nil, err
			}
		}

		c := &commit{Target: t, Change: &tables.Change{SnapshotID: snapshot}, table: version, tx: tx}
		if err := fill(c); err != nil {
			return nil, err
		}

		after := stored{Revision: state.Revision, Stamp: before.Stamp, Snapshot: snapshot, State: state.Data}
		if isMain = isMain || c.Publishes; isMain {
			after.Stamp = state.Revision
		}
		c.Properties, c.TableProperties = map[string]string{stampProperty: strconv.FormatInt(state.Revision, 10)}, after.properties()
		if s.Moment != "" {
			c.Properties[tables.MomentProperty] = s.Moment
		}
		if s.AwaitsRanges || version.Properties()[tables.LoadingProperty] == "true" {
			c.TableProperties[tables.LoadingProperty] = strconv.FormatBool(s.AwaitsRanges)
		}
		return c.Change, nil
	})

	// Table maintenance is not told of commits during a load, which it would slow down.
	if err == nil && isMain && !s.AwaitsRanges && t.options.Housekeeper != nil {
		t.options.Housekeeper.NoticeCommit(loaded.Main())
	}
	return explainLoss(err)
}

// checkStamp returns an error unless a snapshot proves that the main branch has its last step.
func checkStamp(version *tables.Table, s stored) error {
	switch stamp := version.InheritedProperties()[stampProperty]; {
	case stamp == strconv.FormatInt(s.Stamp, 10), stamp == "" && s.Stamp == 0:
		return nil
	case stamp == "":
		return fmt.Errorf("%w: another engine has expired the snapshots that would show a rollback", replica.ErrMayLackChanges)
	}
	return fmt.Errorf("%w: somebody has rolled it back", replica.ErrNeedsLoad)
}

// isFirstLoss reports whether a loss of rows is yet to be reported. The step after that must succeed, since it stores that the table
// needs a load.
func (t *Target) isFirstLoss(version *tables.Table) bool {
	last, _ := t.losses.Swap(version.Name, version.MetadataLocation())
	return last != version.MetadataLocation()
}

// removeAll plans to remove all files of the branch.
func (c *commit) removeAll(ctx context.Context) error {
	contents, err := c.table.Contents(ctx)
	if err == nil {
		c.Removed = contents.All()
	}
	return err
}

// Truncate removes all files in one snapshot.
func (t *Target) Truncate(ctx context.Context, s *replica.Step) error {
	return t.commitStep(ctx, s.Table, s, func(c *commit) error { return c.removeAll(ctx) })
}
