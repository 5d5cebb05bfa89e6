package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// ChangeType is the kind of a change to a table.
type ChangeType int

// These are the types of changes. A rename is an Alter.
const (
	Create ChangeType = iota
	Alter
	Drop
)

var changeTypeNames = []string{Create: "CREATE", Alter: "ALTER", Drop: "DROP"}

// String returns the name that Debezium uses.
func (t ChangeType) String() string {
	return changeTypeNames[t]
}

// Change is the effect of a statement on one table. The changes of a statement have to be applied in order.
type Change struct {
	Type       ChangeType
	ID         TableID
	PreviousID TableID // zero unless the table was renamed
	Table      *Table  // nil for Drop

	// IsForgotten marks a Drop of a table that may still exist, but whose definition is no longer known.
	IsForgotten bool
}

// Catalog contains the definitions at one position of the binary log. It is not safe for concurrent use.
type Catalog struct {
	dialect Dialect

	// The keys of these maps are folded.
	tables     map[TableID]*Table
	databases  map[string]string // character sets
	forgotten  map[TableID]bool  // tables that may exist, so that CREATE TABLE IF NOT EXISTS says nothing about them
	ancestries map[TableID]Ancestry

	// lastImported is the last record of another program that was replayed.
	lastImported *Record
}

// NewCatalog returns an empty catalog.
func NewCatalog(d Dialect) *Catalog {
	return &Catalog{
		dialect:    d,
		tables:     map[TableID]*Table{},
		databases:  map[string]string{},
		forgotten:  map[TableID]bool{},
		ancestries: map[TableID]Ancestry{},
	}
}

// Table returns the definition of a table, or nil if it is not known.
func (c *Catalog) Table(id TableID) *Table {
	return c.tables[c.dialect.fold(id)]
}

// Tables returns all tables, sorted by database and name.
func (c *Catalog) Tables() []*Table {
	return slices.SortedFunc(maps.Values(c.tables), compareTables)
}

func compareTables(a, b *Table) int {
	return cmp.Or(cmp.Compare(a.ID.Database, b.ID.Database), cmp.Compare(a.ID.Name, b.ID.Name))
}

// Databases returns a new map with the default character set of each database.
func (c *Catalog) Databases() map[string]string {
	return maps.Clone(c.databases)
}

// HasDatabase reports whether the default character set of a database is known.
func (c *Catalog) HasDatabase(name string) bool {
	return c.databaseCharset(name) != ""
}

// Put adds or replaces a table.
func (c *Catalog) Put(t *Table) {
	c.Remove(t.ID)
	c.tables[c.dialect.fold(t.ID)] = t
}

// Remove removes a table.
func (c *Catalog) Remove(id TableID) {
	delete(c.tables, c.dialect.fold(id))
	delete(c.forgotten, c.dialect.fold(id))
}

// SetDatabase sets the default character set of a database. An empty one removes the database, but not its tables.
func (c *Catalog) SetDatabase(name, charset string) {
	if charset == "" {
		delete(c.databases, c.dialect.foldName(name))
		return
	}

	c.databases[c.dialect.foldName(name)] = normalizeCharset(charset)
}

// Apply changes the catalog as a statement has changed the server. A table that is not known stays unknown.
//
// If the statement is unreadable or does not fit the catalog, Apply removes all tables that it may have changed (I2),
// and returns those changes together with the error.
func (c *Catalog) Apply(s *Statement) ([]Change, error) {
	if s.err != nil {
		return c.forgetTablesOf(s), fmt.Errorf("reading the statement: %w", s.err)
	}

	var changes []Change
	for _, o := range s.operations {
		more, err := o.apply(c)
		if err != nil {
			return append(changes, c.forgetTablesOf(s)...), err
		}
		changes = append(changes, more...)
	}

	return changes, nil
}

func (c *Catalog) forgetTablesOf(s *Statement) []Change {
	var changes []Change
	for _, id := range s.Tables {
		changes = append(changes, c.forget(id)...)
	}

	for _, t := range c.Tables() {
		if s.MayChange(t.ID) {
			changes = append(changes, c.forget(t.ID)...)
		}
	}

	return changes
}

func (c *Catalog) forget(id TableID) []Change {
	return c.commit(Change{Type: Drop, ID: id, IsForgotten: true})
}

// commit applies a change and returns it. It returns nothing for the drop of a table that was not known.
func (c *Catalog) commit(change Change) []Change {
	if change.PreviousID != (TableID{}) {
		c.Remove(change.PreviousID)
	}

	if change.Type != Drop {
		c.Put(change.Table)
		return []Change{change}
	}

	wasKnown := c.Table(change.ID) != nil
	c.Remove(change.ID)
	if change.IsForgotten {
		c.forgotten[c.dialect.fold(change.ID)] = true
	}

	if !wasKnown {
		return nil
	}

	return []Change{change}
}

func (c *Catalog) databaseCharset(name string) string {
	return c.databases[c.dialect.foldName(name)]
}

func (c *Catalog) tablesIn(database string) []*Table {
	tables := slices.DeleteFunc(slices.Collect(maps.Values(c.tables)), func(t *Table) bool {
		return c.dialect.foldName(t.ID.Database) != c.dialect.foldName(database)
	})
	slices.SortFunc(tables, compareTables)
	return tables
}
