// Package memorysource is a database in memory for tests, with a log, snapshots and injected errors. Its sessions implement all
// interfaces of package tablesource.
package memorysource

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
)

// Database has tables whose first column is the unique integer id, and whose other columns are texts. It is safe for
// concurrent use.
type Database struct {
	// Intercept is called by each method of a session, which fails with its error. It must be set before the first session.
	Intercept func(method string) error

	mu    sync.Mutex
	state state
	log   []tablesource.Transaction // the last ones
}

// state is the database at a position. Its maps are replaced instead of changed.
type state struct {
	position tablesource.Position
	tables   map[string]storedTable
}

type storedTable struct {
	tablesource.Table
	rows map[int64]tablesource.Row
}

// New returns an empty database.
func New() *Database {
	empty := state{tablesource.Position{Log: "first"}, map[string]storedTable{}}
	return &Database{Intercept: func(string) error { return nil }, state: empty}
}

// NameOf returns the whole name of a table.
func NameOf(name string) tablesource.Name { return tablesource.Name{Namespace: "db", Table: name} }

// commit lets a function change a copy of a table, and logs the changes that it returns. A table without columns is dropped.
func (db *Database) commit(name string, change func(*storedTable) []tablesource.Change) {
	db.mu.Lock()
	defer db.mu.Unlock()

	s := &db.state
	t := s.tables[name]
	s.position.Offset++
	s.tables, t.rows = maps.Clone(s.tables), maps.Clone(t.rows)
	db.log = append(db.log, tablesource.Transaction{End: s.position, Time: time.Now(), Changes: change(&t)})
	if s.tables[name] = t; t.Columns == nil {
		delete(s.tables, name)
	}
}

// CreateLike creates many empty tables with the columns of another in one transaction. Their names end with a number.
func (db *Database) CreateLike(model string, count int) {
	db.commit(model, func(t *storedTable) []tablesource.Change {
		for i := range count {
			name, added := fmt.Sprint(model, i), *t
			added.Name, added.rows = NameOf(name), map[int64]tablesource.Row{}
			db.state.tables[name] = added
		}
		return nil
	})
}

// Create creates a table with some text columns. If it exists, it gets a new revision, and its rows keep their first values.
// A column gets an ID if it is given as name#id.
func (db *Database) Create(name string, key []string, texts ...string) {
	db.commit(name, func(t *storedTable) []tablesource.Change {
		t.Table = tablesource.Table{Name: NameOf(name), Key: key, Revision: fmt.Sprint(db.state.position.Offset)}
		t.Columns = []tablesource.Column{{Name: "id", Schema: connectapi.Int64Schema}}
		for _, text := range texts {
			column, id, _ := strings.Cut(text, "#")
			t.Columns = append(t.Columns, tablesource.Column{Name: column, Schema: connectapi.OptionalStringSchema, ID: id})
		}

		old := t.rows
		t.rows = map[int64]tablesource.Row{}
		for id, row := range old {
			t.rows[id] = t.fit(row)
		}
		return nil
	})
}

// fit returns a copy of a row with as many values as the table has columns.
func (t *storedTable) fit(row tablesource.Row) tablesource.Row {
	fitted := make(tablesource.Row, len(t.Columns))
	copy(fitted, row)
	return fitted
}

// Drop drops a table.
func (db *Database) Drop(name string) {
	db.commit(name, func(t *storedTable) []tablesource.Change {
		t.Columns = nil
		return nil
	})
}

// Write inserts or replaces rows in one transaction. A row that has only an id deletes the row with that id. In a table with a
// key, the log has only the key of old rows with odd ids.
func (db *Database) Write(name string, rows ...tablesource.Row) {
	db.commit(name, func(t *storedTable) (changes []tablesource.Change) {
		for _, row := range rows {
			id := row[0].(int64)
			c := tablesource.Change{Table: t.Table, Before: t.rows[id]}
			if c.Before != nil && t.Key != nil && id%2 == 1 {
				c.Before, c.IsBeforePartial = t.fit(row[:1]), true
			}

			delete(t.rows, id)
			if len(row) > 1 {
				c.After = t.fit(row)
				t.rows[id] = c.After
			}

			if c.Before != nil || c.After != nil {
				changes = append(changes, c)
			}
		}
		return changes
	})
}

// Purge empties the log, and gives it a name.
func (db *Database) Purge(log string) {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.log, db.state.position.Log = nil, log
}

// Rows returns the rows of a table, in any order.
func (db *Database) Rows(name string) []tablesource.Row {
	return slices.Collect(maps.Values(db.Open().view().tables[name].rows))
}

// Session is a session with a database.
type Session struct {
	db       *Database
	snapshot *state
}

// Open opens a session.
func (db *Database) Open() *Session { return &Session{db: db} }

func (s *Session) view() state {
	s.db.mu.Lock()
	defer s.db.mu.Unlock()
	return *cmp.Or(s.snapshot, &s.db.state)
}

// Close implements [tablesource.Source].
func (s *Session) Close() error { return nil }

// Tables implements [tablesource.Source].
func (s *Session) Tables(context.Context) (names []tablesource.Name, _ error) {
	for _, t := range s.view().tables {
		names = append(names, t.Name)
	}
	return names, s.db.Intercept("Tables")
}

// Describe implements [tablesource.Source].
func (s *Session) Describe(_ context.Context, name tablesource.Name) (tablesource.Table, error) {
	t, exists := s.view().tables[name.Table]
	if !exists {
		return t.Table, tablesource.ErrChanged
	}
	t.EstimatedRows = int64(len(t.rows))
	return t.Table, s.db.Intercept("Describe")
}

func keyOf(id int64) tablesource.Key { return tablesource.Key{fmt.Sprintf("%09d", id)} }

func (t storedTable) idsIn(r tablesource.Range) []int64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.rows)), func(id int64) bool {
		return slices.Compare(keyOf(id), r.After) <= 0 || r.Last != nil && slices.Compare(keyOf(id), r.Last) > 0
	})
}

// Read implements [tablesource.Source]. It is intercepted for each row.
func (s *Session) Read(_ context.Context, t tablesource.Table, r tablesource.Range, emit func(tablesource.Row) error) error {
	stored := s.view().tables[t.Name.Table]
	if !stored.Equal(t) {
		return tablesource.ErrChanged
	}
	for _, id := range stored.idsIn(r) {
		if err := cmp.Or(s.db.Intercept("Read"), emit(stored.rows[id])); err != nil {
			return err
		}
	}
	return nil
}

// NextKey implements [tablesource.Splitter]. Its ranges have at most ten rows.
func (s *Session) NextKey(
	_ context.Context, t tablesource.Table, after tablesource.Key, rows int,
) (key tablesource.Key, _ error) {
	rows = min(rows, 10)
	if ids := s.view().tables[t.Name.Table].idsIn(tablesource.Range{After: after}); len(ids) > rows {
		key = keyOf(ids[rows-1])
	}
	return key, s.db.Intercept("NextKey")
}

// BeginSnapshot implements [tablesource.Follower].
func (s *Session) BeginSnapshot(context.Context) (tablesource.Position, error) {
	if s.snapshot != nil {
		panic("the session has a snapshot already")
	}
	s.snapshot = new(s.view())
	return s.snapshot.position, s.db.Intercept("BeginSnapshot")
}

// EndSnapshot implements [tablesource.Follower].
func (s *Session) EndSnapshot(context.Context) error {
	s.snapshot = nil
	return s.db.Intercept("EndSnapshot")
}

// Changes implements [tablesource.Follower].
func (s *Session) Changes(_ context.Context, after tablesource.Position) ([]tablesource.Transaction, error) {
	db := s.db
	if err := db.Intercept("Changes"); err != nil {
		return nil, err
	}
	db.mu.Lock()
	defer db.mu.Unlock()

	behind := int(db.state.position.Offset - after.Offset)
	if behind > len(db.log) || after.Log != db.state.position.Log {
		return nil, tablesource.ErrPositionLost
	}
	return slices.Clone(db.log[len(db.log)-behind:][:min(behind, 5)]), nil
}
