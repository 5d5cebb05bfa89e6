package replica_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/table"
)

// memory is a strict target that keeps the texts of values. It rejects the text "bad".
type memory struct {
	mu     sync.Mutex
	traits replica.Traits
	tables map[replica.Name]*memoryTable
	staged map[replica.Name]*memoryTable
	states map[replica.Name]replica.State

	// losses makes a target without atomic steps lose some states, as in a crash. It may be nil.
	losses *rand.Rand

	// delay is called before each step, and may be nil.
	delay func(context.Context) error

	afterStep func(*replica.Step) // is called with the lock, and may be nil

	transaction  *memoryTransaction // nil unless one is open
	commitFaults *rand.Rand

	refusesRenames bool // of columns
	loads          int
}

type memoryTable struct {
	columns []string
	rows    map[string]replicatest.Row
	ranges  map[[2]int64]bool // that it has, by generation and number
}

func newMemory(isAtomic bool) *memory {
	return &memory{
		traits: replica.Traits{
			MaxNameBytes: 40, IgnoresCase: true, HasAtomicWrites: isAtomic, HasAtomicDDL: isAtomic, FillsColumns: true, HasScopes: true,
		},
		tables: map[replica.Name]*memoryTable{},
		staged: map[replica.Name]*memoryTable{},
		states: map[replica.Name]replica.State{},
	}
}

func (m *memory) Traits() replica.Traits      { return m.traits }
func (*memory) Close(context.Context) error   { return nil }
func (*memory) ColumnName(name string) string { return strings.ReplaceAll(name, " ", "_") }

func (m *memory) TableName(source replica.Name) replica.Name {
	return replica.Name{Table: strings.ToLower(m.ColumnName(source.Table))}
}

func (*memory) ColumnType(c replica.Column) (string, table.Limits) {
	return c.Type.String(), table.Limits{NoNULCharacters: true, OnlyFiniteNumbers: true}
}

func (m *memory) Inspect(_ context.Context, name replica.Name) (bool, replica.State, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	seen, _ := m.committed(name)
	return seen.table != nil, seen.state, nil
}

// step checks the revision, runs a change, and stores the state.
func (m *memory) step(ctx context.Context, s *replica.Step, mayLose bool, change func(*memoryTable) error) error {
	if m.delay != nil {
		if err := m.delay(ctx); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()

	name := s.Table.Name
	if m.lock(ctx, s.Table); m.states[name].Revision != s.State.Revision-1 {
		return replica.ErrConflict
	}

	t := m.tables[name]
	if s.Table.IsStaged {
		t = m.staged[name]
	}
	if err := change(t); err != nil {
		return err
	}
	if m.afterStep != nil {
		m.afterStep(s)
	}
	if mayLose && m.losses != nil && m.losses.IntN(30) == 0 {
		return errors.New("the state is lost")
	}
	m.states[name] = s.State
	return nil
}

func newTable(of *replica.Table) *memoryTable {
	t := &memoryTable{rows: map[string]replicatest.Row{}, ranges: map[[2]int64]bool{}}
	for _, c := range of.Columns {
		t.columns = append(t.columns, c.Name)
	}
	return t
}

func (m *memory) Create(ctx context.Context, s *replica.Step) error {
	return m.step(ctx, s, false, func(t *memoryTable) error {
		if t != nil {
			panic("the table exists")
		}
		m.tables[s.Table.Name] = newTable(s.Table)
		m.loads++
		return nil
	})
}

func (m *memory) Stage(ctx context.Context, s *replica.Step) error {
	return m.step(ctx, s, false, func(*memoryTable) error {
		m.staged[s.Table.Name] = newTable(s.Table)
		m.loads++
		return nil
	})
}

func (m *memory) Swap(ctx context.Context, s *replica.Step) error {
	return m.step(ctx, s, true, func(t *memoryTable) error {
		if s.Scope != nil {
			t.replaceScope(s, m.staged[s.Table.Name])
			return nil
		}
		m.tables[s.Table.Name] = m.staged[s.Table.Name]
		delete(m.staged, s.Table.Name)
		return nil
	})
}

func (m *memory) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	return m.step(ctx, s, len(batches) > 0, func(t *memoryTable) error {
		if t == nil && len(batches) > 0 {
			return replica.ErrNeedsLoad
		}

		var changes []func()
		seen := map[string]bool{}
		for _, b := range batches {
			for _, encoded := range b.Rows {
				key, row := decodeRow(b, encoded)
				if seen[key] || b.Op == replica.Append && m.traits.HasAtomicWrites && t.rows[key] != nil {
					panic("the key " + key + " comes twice")
				}
				if seen[key] = true; slices.Contains(slices.Collect(maps.Values(row)), "bad") {
					return table.Reject(errors.New("a bad value"))
				}
				changes = append(changes, func() { t.apply(b, key, row) })
			}
		}
		for _, change := range changes {
			change()
		}
		return nil
	})
}

func decodeRow(b *replica.Batch, encoded []byte) (key string, row replicatest.Row) {
	row, in := replicatest.Row{}, connectapi.NewReader(encoded)
	for i, c := range b.Columns {
		if v := in.Value(b.Schema.Fields()[i].Schema); !v.IsNull() {
			text, _ := c.Type.AppendText(nil, v)
			if row[c.Name] = string(text); c.IsKey {
				key += strconv.Quote(string(text))
			}
		}
	}
	if in.Err() != nil || in.Len() > 0 {
		panic(fmt.Sprint("a row does not have its schema: ", in.Err()))
	}
	return key, row
}

func (t *memoryTable) apply(b *replica.Batch, key string, row replicatest.Row) {
	for _, c := range b.Columns {
		if !slices.Contains(t.columns, c.Name) {
			panic("there is no column " + c.Name)
		}
		delete(t.rows[key], c.Name)
	}

	switch {
	case b.Op == replica.Delete:
		delete(t.rows, key)
	case t.rows[key] == nil:
		t.rows[key] = row
	default:
		maps.Copy(t.rows[key], row)
	}
}

func (m *memory) Alter(ctx context.Context, s *replica.Step) error {
	return m.step(ctx, s, true, func(t *memoryTable) error {
		names := map[string]string{}
		for _, a := range s.Alterations() {
			switch {
			case a.From == nil:
			case a.To == nil:
				names[a.From.Name] = ""
			case m.refusesRenames && a.From.Name != a.To.Name:
				return replica.ErrNeedsLoad
			default:
				names[a.From.Name] = a.To.Name
			}
		}
		if !slices.Equal(slices.Sorted(slices.Values(t.columns)), slices.Sorted(slices.Values(newTable(s.From).columns))) {
			return replica.ErrNeedsLoad
		}

		t.columns = newTable(s.Table).columns
		for key, row := range t.rows {
			t.rows[key] = replicatest.Row{}
			for name, value := range row {
				if to, isAltered := names[name]; !isAltered {
					t.rows[key][name] = value
				} else if to != "" {
					t.rows[key][to] = value
				}
			}
			for c, v := range s.Fills() {
				text, _ := c.Type.AppendText(nil, v)
				t.rows[key][c.Name] = string(text)
			}
		}
		return nil
	})
}

func (m *memory) Truncate(ctx context.Context, s *replica.Step) error {
	return m.step(ctx, s, true, func(t *memoryTable) error {
		clear(t.rows)
		return nil
	})
}

func (m *memory) Rename(_ context.Context, s *replica.Step) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	from, to := s.From.Name, s.Table.Name
	if m.states[from].Revision != s.State.Revision-1 {
		return replica.ErrConflict
	}
	if m.tables[to] != nil {
		panic("the name is taken")
	}

	m.tables[to], m.states[to] = m.tables[from], s.State
	delete(m.tables, from)
	delete(m.states, from)
	return nil
}

func (m *memory) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	return m.step(ctx, s, true, func(t *memoryTable) error {
		for _, row := range t.rows {
			marks := row["_is_deleted"] == "false" && row["_generation"] != strconv.FormatInt(generation, 10) && isInScope(s, row)
			if marks {
				row["_is_deleted"] = "true"
			}
			for c, v := range s.Fills() {
				if marks || row[c.Name] == "" {
					row[c.Name] = string(v.Encoded())
				}
			}
		}
		return nil
	})
}

func (m *memory) Find(_ context.Context, of *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	t, found := m.tables[of.Name], map[string][]int64{}
	if of.IsStaged {
		t = m.staged[of.Name]
	}

	for _, key := range slices.Sorted(maps.Keys(t.rows)) {
		row := t.rows[key]
		if hash := row["_row_hash"]; len(found[hash]) < wanted[hash] && row["_is_deleted"] != "true" {
			id, _ := strconv.ParseInt(row["_row_number"], 10, 64)
			found[hash] = append(found[hash], id)
		}
	}
	return found, nil
}

func (m *memory) read(_ *testing.T, name string) (rows []replicatest.Row) {
	m.mu.Lock()
	defer m.mu.Unlock()

	seen, _ := m.committed(replica.Name{Table: name})
	for _, row := range seen.table.rows {
		rows = append(rows, maps.Clone(row))
	}
	return rows
}

func (m *memory) readAll(*testing.T) (rows []replicatest.Row) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for name := range m.tables {
		seen, _ := m.committed(name)
		rows = slices.AppendSeq(rows, maps.Values(seen.table.rows))
	}
	return rows
}

// spoolingMemory is a memory with spools. It must have atomic writes.
type spoolingMemory struct{ *memory }

func (m spoolingMemory) OpenSpool(context.Context, *replica.Table) (replica.Spool, error) {
	return &memorySpool{target: m.memory}, nil
}

type memorySpool struct {
	target  *memory
	batches []*replica.Batch
}

func (s *memorySpool) Add(_ context.Context, b *replica.Batch) error {
	s.batches = append(s.batches, cloneBatch(b))
	return nil
}

func cloneBatch(b *replica.Batch) *replica.Batch {
	kept := *b
	kept.Rows = nil
	for _, row := range b.Rows {
		kept.Rows = append(kept.Rows, slices.Clone(row))
	}
	return &kept
}

func (s *memorySpool) Commit(ctx context.Context, step *replica.Step) error {
	return s.target.Write(ctx, step, s.batches)
}

func (*memorySpool) Close() {}
