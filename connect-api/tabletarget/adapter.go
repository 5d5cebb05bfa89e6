package tabletarget

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

const (
	ownPrefix     = "penstock_"
	stagingPrefix = ownPrefix + "new_"
	emptyPrefix   = ownPrefix + "tmp_" // as long as stagingPrefix
	minNameBytes  = 40
)

// Adapt returns a target as one of package replica. Only a sink that does not use [Connector] needs it.
func Adapt(target Target, traits Traits) replica.Target {
	traits.MaxNameBytes, traits.BatchRows = cmp.Or(traits.MaxNameBytes, 128), cmp.Or(max(traits.BatchRows, 0), 10_000)

	a := &adapter{target: target, traits: traits, states: stateStore{target}}
	a.swapper, _ = target.(Swapper)
	if a.reader, _ = target.(Reader); a.reader != nil {
		return scanningAdapter{a}
	}
	return a
}

// adapter is a [replica.Loader] without atomic steps.
type adapter struct {
	target  Target
	swapper Swapper // nil if the target is none
	reader  Reader  // nil if the target is none
	traits  Traits
	states  stateStore
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ replica.Loader = (*adapter)(nil)

func (a *adapter) Traits() replica.Traits {
	return replica.Traits{
		MaxNameBytes:  a.traits.MaxNameBytes - len(stagingPrefix),
		IgnoresCase:   true,
		StagesInPlace: a.swapper == nil,
		Stamping:      replica.StampsMarkedRows,
		Concurrency:   cmp.Or(a.traits.Concurrency, 8),
		BatchBytes:    4 << 20, // rows take several times as much as JSON
	}
}

var notInNames = regexp.MustCompile(`[^a-z0-9_]`)

func (*adapter) TableName(source replica.Name) replica.Name {
	name := notInNames.ReplaceAllString(strings.ToLower(source.Table), "_")
	if strings.HasPrefix(name+"_", ownPrefix) {
		name = "t_" + name
	}
	return replica.Name{Table: name}
}

func (a *adapter) ColumnName(source string) string {
	if a.traits.ColumnName == nil {
		return source
	}
	return a.traits.ColumnName(source)
}

func (a *adapter) ColumnType(c replica.Column) (string, table.Limits) {
	limits := a.traits.Limits
	limits.OnlyFiniteNumbers = true                        // JSON has no others
	if !a.traits.EmbedsJSON || c.Type.Kind != table.JSON { // the target gets strings
		limits.JSON = table.JSONLimits{}
	}
	return c.Type.String(), limits
}

func (a *adapter) Close(context.Context) error { return a.target.Close() }

// describe returns a table as the target sees it. Without a swap, a staging table is the table itself.
func (a *adapter) describe(t *replica.Table) Table {
	described := Table{Name: t.Name.Table}
	if t.IsStaged && a.swapper != nil {
		described.Name = stagingPrefix + described.Name
	}
	for _, c := range t.Columns {
		described.Columns = append(described.Columns, Column{Name: c.Name, Type: c.Type})
	}
	for _, i := range t.Key {
		described.Key = append(described.Key, t.Columns[i].Name)
	}
	return described
}

// change is [stateStore.step] for a change of a table's rows or columns. During a resync, the engine also keeps the old table current.
// Without a swap that table is gone, so its steps only store their states. The replay applies the same changes to the new table.
func (a *adapter) change(ctx context.Context, s *replica.Step, run func(rowStore) error) error {
	return a.states.step(ctx, s, func() error {
		if a.swapper == nil && !s.Table.IsStaged {
			if state, err := tablestate.Decode(s.State.Data); err != nil || state.Staged != nil {
				return err
			}
		}

		rows := a.rowsOf(s.Table)
		if err := a.checkExists(ctx, rows.described.Name); err != nil {
			return err
		}
		return run(rows)
	})
}

// checkExists precedes writes, since many systems would silently create a table again that somebody has dropped.
func (a *adapter) checkExists(ctx context.Context, name string) error {
	exists, err := a.target.Exists(ctx, name)
	if err == nil && !exists {
		err = fmt.Errorf("%w: somebody has dropped table %s", replica.ErrNeedsLoad, name)
	}
	return err
}

func (a *adapter) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	exists, err := a.target.Exists(ctx, name.Table) // first, since a new table gets its state before it exists
	if err != nil {
		return false, replica.State{}, err
	}
	stored, err := a.states.read(ctx, name.Table)
	return exists && !stored.IsPartial, replica.State{Revision: stored.Revision, Data: stored.Data}, err
}

func (a *adapter) Create(ctx context.Context, s *replica.Step) error {
	t := a.describe(s.Table)
	stored, err := a.states.check(ctx, t.Name, s)
	if err != nil {
		return err
	}
	if stored.IsPartial { // a rename may have left the table
		return a.states.step(ctx, s, func() error { return a.makeEmpty(ctx, t) })
	}

	if err := a.states.store(ctx, s); err != nil {
		return err
	}
	return a.target.Create(ctx, t)
}

func (a *adapter) recreate(ctx context.Context, t Table) error {
	if err := a.target.Drop(ctx, t.Name); err != nil {
		return err
	}
	return a.target.Create(ctx, t)
}

// makeEmpty is like recreate, but a [Swapper] keeps the settings of the table. The staging table may be in use for a
// resync, so the empty table has a name of its own.
func (a *adapter) makeEmpty(ctx context.Context, t Table) error {
	exists, err := a.target.Exists(ctx, t.Name)
	if err != nil {
		return err
	}
	if !exists || a.swapper == nil || strings.HasPrefix(t.Name, stagingPrefix) {
		return a.recreate(ctx, t)
	}

	empty := t
	empty.Name = emptyPrefix + t.Name
	if err := a.recreate(ctx, empty); err != nil {
		return err
	}
	return a.swapIn(ctx, empty, t.Name)
}

func (a *adapter) swapIn(ctx context.Context, staging Table, name string) error {
	if err := a.swapper.Swap(ctx, staging, name); err != nil {
		return err
	}
	return a.target.Drop(ctx, staging.Name)
}

func (a *adapter) Stage(ctx context.Context, s *replica.Step) error {
	return a.states.step(ctx, s, func() error { return a.recreate(ctx, a.describe(s.Table)) })
}

func (a *adapter) Truncate(ctx context.Context, s *replica.Step) error {
	return a.change(ctx, s, func(rows rowStore) error {
		if truncater, ok := a.target.(Truncater); ok {
			return truncater.Truncate(ctx, rows.described)
		}
		return a.makeEmpty(ctx, rows.described)
	})
}

func (a *adapter) Swap(ctx context.Context, s *replica.Step) error {
	return a.states.step(ctx, s, func() error {
		name, staging := s.Table.Name.Table, a.describe(s.Table)
		if err := a.checkExists(ctx, name); err != nil || a.swapper == nil {
			return err
		}

		staging.Name = stagingPrefix + name
		if err := a.checkExists(ctx, staging.Name); err != nil {
			return err
		}
		return a.swapIn(ctx, staging, name)
	})
}

func (a *adapter) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	if len(batches) == 0 {
		if _, err := a.states.check(ctx, s.Table.Name.Table, s); err != nil {
			return err
		}
		return a.states.store(ctx, s)
	}

	return a.change(ctx, s, func(rows rowStore) (err error) {
		for i := 0; i < len(batches) && err == nil; i++ {
			err = rows.write(ctx, batches[i])
		}
		return err
	})
}

func (a *adapter) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	rows := a.rowsOf(l.Table)
	return replica.RangeWriterFunc(func(ctx context.Context, b *replica.Batch) error {
		stored, err := a.states.read(ctx, l.Table.Name.Table)
		if err != nil {
			return err
		}
		if !l.IsCurrent(replica.State{Revision: stored.Revision, Data: stored.Data}) {
			return replica.ErrLoadEnded
		}

		if err := a.checkExists(ctx, rows.described.Name); err != nil {
			return err
		}
		return rows.write(ctx, b)
	}), nil
}

func (a *adapter) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	return a.change(ctx, s, func(rows rowStore) error { return rows.sweep(ctx, s, generation) })
}

func (a *adapter) Find(ctx context.Context, t *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	rows := a.rowsOf(t)
	if err := a.checkExists(ctx, rows.described.Name); err != nil {
		return nil, err
	}
	return rows.find(ctx, wanted)
}
