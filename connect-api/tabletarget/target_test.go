package tabletarget_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tabletarget"
	"github.com/penstockio/penstock/connect-api/tabletarget/targettest"
	"github.com/penstockio/penstock/internal/test/tier"
)

var seeds = flag.Int("seeds", 1, "how many seeds the model runs with in each mode")

// memory is a strict target with all optional interfaces.
type memory struct {
	mu     sync.Mutex
	tables map[string]map[string]tabletarget.Fields
	states map[string][]byte
	faults *rand.Rand // makes some changes fail after their effect; may be nil
}

func newMemory() *memory {
	return &memory{tables: map[string]map[string]tabletarget.Fields{}, states: map[string][]byte{}}
}

func (m *memory) change(run func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if run(); m.faults != nil && m.faults.IntN(25) == 0 {
		return connectapi.Retry(errors.New("the response is lost"), 0)
	}
	return nil
}

func (*memory) Close() error { return nil }

func (m *memory) Exists(_ context.Context, name string) (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tables[name] != nil, nil
}

func (m *memory) Create(_ context.Context, t tabletarget.Table) error {
	return m.change(func() {
		if m.tables[t.Name] != nil {
			panic("the table exists")
		}
		m.tables[t.Name] = map[string]tabletarget.Fields{}
	})
}

func (m *memory) Drop(_ context.Context, name string) error {
	return m.change(func() { delete(m.tables, name) })
}

func (m *memory) Put(_ context.Context, t tabletarget.Table, rows []tabletarget.Row) error {
	return m.change(func() {
		for _, row := range rows {
			m.tables[t.Name][row.Key] = row.Fields
		}
	})
}

func (m *memory) Delete(_ context.Context, t tabletarget.Table, keys []string) error {
	return m.change(func() {
		for _, key := range keys {
			delete(m.tables[t.Name], key)
		}
	})
}

func (m *memory) State(_ context.Context, name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.states[name], nil
}

func (m *memory) SetState(_ context.Context, name string, state []byte) error {
	return m.change(func() { m.states[name] = state })
}

func (m *memory) Swap(_ context.Context, staging tabletarget.Table, name string) error {
	return m.change(func() { m.tables[name], m.tables[staging.Name] = m.tables[staging.Name], m.tables[name] })
}

func (m *memory) Alter(_ context.Context, t tabletarget.Table, change tabletarget.Alteration) error {
	if len(change.Dropped) > 0 {
		return errors.ErrUnsupported
	}
	return m.change(func() {
		for _, row := range m.tables[t.Name] {
			for from, to := range change.Renamed {
				if value, exists := row[from]; exists {
					row[to] = value
					delete(row, from)
				}
			}
		}
	})
}

func (m *memory) Get(_ context.Context, t tabletarget.Table, keys []string) (map[string]tabletarget.Fields, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	found := map[string]tabletarget.Fields{}
	for _, key := range keys {
		if row := m.tables[t.Name][key]; row != nil {
			found[key] = maps.Clone(row)
		}
	}
	return found, nil
}

func (m *memory) Scan(_ context.Context, t tabletarget.Table, emit func(tabletarget.Fields) error) error {
	for _, row := range m.read(nil, t.Name) {
		if err := emit(row); err != nil {
			return err
		}
	}
	return nil
}

func (m *memory) read(_ *testing.T, name string) (rows []tabletarget.Fields) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(m.tables[name])) {
		rows = append(rows, maps.Clone(m.tables[name][key]))
	}
	return rows
}

func (m *memory) readTexts(t *testing.T, name string) (rows []replicatest.Row) {
	for _, fields := range m.read(t, name) {
		row := replicatest.Row{}
		for column, field := range fields {
			text := string(field)
			_ = json.Unmarshal(field, &text) // other values than strings stay as they are
			row[column] = text
		}
		rows = append(rows, row)
	}
	return rows
}

// abilities hide some optional interfaces of a memory.
var abilities = map[string]func(*memory) tabletarget.Target{
	"all":  func(m *memory) tabletarget.Target { return m },
	"none": func(m *memory) tabletarget.Target { return struct{ tabletarget.Target }{m} },
	"reads": func(m *memory) tabletarget.Target {
		return struct {
			tabletarget.Target
			tabletarget.Reader
		}{m, m}
	},
}

func TestTargetsWithAnyAbilitiesPassTheConformanceTest(t *testing.T) {
	for name, limit := range abilities {
		t.Run(name, func(t *testing.T) {
			m := newMemory()
			targettest.Run(t, targettest.System{
				Open:   func(context.Context) (tabletarget.Target, error) { return limit(m), nil },
				Traits: tabletarget.Traits{BatchRows: 3, MaxNameBytes: 40, DecimalsAsText: name == "reads"},
				Read:   m.read,
				Seeds:  *seeds,
				Steps:  50,
			})
		})
	}
}

func TestStepsThatStopHalfwayLeaveNoWrongRows(t *testing.T) {
	tier.In(t, tier.Full)
	for name, limit := range abilities {
		for seed := range uint64(3 * *seeds) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := newMemory()
					m.faults = rand.New(rand.NewPCG(seed, 5))
					system := replicatest.System{
						Open:  func(*testing.T) replica.Target { return tabletarget.Adapt(limit(m), tabletarget.Traits{}) },
						Read:  m.readTexts,
						Pause: func() { time.Sleep(70 * time.Millisecond) },
					}
					if name != "none" {
						system.Mode = []string{replica.Mirror, replica.SoftDelete, replica.History}[seed%3]
					}
					replicatest.Run(t, seed, system)
				})
			})
		}
	}
}

func TestKeysAndStatesKeepTheirStoredForms(t *testing.T) {
	m, text := newMemory(), table.TypeOf(connectapi.StringSchema)
	m.tables["t"], m.states["t"] = map[string]tabletarget.Fields{}, []byte(`{"version":1,"revision":7,"state":{}}`)
	described := &replica.Table{Name: replica.Name{Table: "t"}, Key: []int{0, 1}}
	described.Columns = []replica.Column{{Name: "a", Type: text}, {Name: "b", Type: text}}
	batch := &replica.Batch{Op: replica.Upsert, Columns: described.Columns}
	for _, key := range [][2]string{{"x,y", "z"}, {"x", "y,z"}, {`x\`, "y,z"}, {"", ""}} {
		batch.Rows = append(batch.Rows, connectapi.AppendBytes(connectapi.AppendBytes(nil, []byte(key[0])), []byte(key[1])))
	}

	step := &replica.Step{Table: described, State: replica.State{Revision: 8, Data: []byte(`{}`)}}
	err := tabletarget.Adapt(m, tabletarget.Traits{}).Write(t.Context(), step, []*replica.Batch{batch})

	got, want := slices.Sorted(maps.Keys(m.tables["t"])), []string{`,`, `x,y\,z`, `x\,y,z`, `x\\,y\,z`}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the keys are %q (%v), want %q", got, err, want)
	}
	if state := string(m.states["t"]); state != `{"version":1,"revision":8,"state":{}}` {
		t.Errorf("the state is %s", state)
	}
}

// configured is a memory whose tables have a setting. A swap leaves it with the table's name.
type configured struct {
	*memory
	settings map[string]string
}

func (c configured) Create(ctx context.Context, t tabletarget.Table) error {
	c.settings[t.Name] = c.settings[t.FormerName]
	return c.memory.Create(ctx, t)
}

func (c configured) Drop(ctx context.Context, name string) error {
	delete(c.settings, name)
	return c.memory.Drop(ctx, name)
}

func TestATruncatedAndRenamedTableKeepsItsSettings(t *testing.T) {
	c := configured{newMemory(), map[string]string{"old": "sorted"}}
	for _, name := range []string{"old", "penstock_new_old"} {
		c.tables[name] = map[string]tabletarget.Fields{"1": {}}
	}
	ctx, target := t.Context(), tabletarget.Adapt(c, tabletarget.Traits{})
	from, to := &replica.Table{Name: replica.Name{Table: "old"}}, &replica.Table{Name: replica.Name{Table: "new"}}
	first, second := replica.State{Revision: 1, Data: []byte(`{}`)}, replica.State{Revision: 2, Data: []byte(`{}`)}

	err := target.Truncate(ctx, &replica.Step{Table: from, State: first})
	if err != nil || len(c.tables["old"]) != 0 || len(c.tables["penstock_new_old"]) != 1 {
		t.Fatalf("the truncation returns %v, and leaves %v", err, c.tables)
	}
	err = target.Rename(ctx, &replica.Step{Table: to, From: from, State: second})
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Fatalf("the rename of a mirror returns %v", err)
	}
	err = target.Create(ctx, &replica.Step{Table: to, State: first})

	if err != nil || !maps.Equal(c.settings, map[string]string{"new": "sorted"}) {
		t.Errorf("the tables have the settings %v (%v)", c.settings, err)
	}
}
