package schema

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/connectors/internal/relational"
)

// Ancestry is what masks and exclusions need to know of the past of a table name. It stays with the name when the table
// is renamed, dropped or forgotten, so the next table with that name takes it over.
type Ancestry struct {
	ID      TableID            `json:"id"`
	Lineage relational.Lineage `json:"lineage,omitzero"`

	// Dropped are the hidden columns that ALTER TABLE has dropped from the table.
	Dropped []string `json:"dropped,omitempty"`

	// Predecessor has the columns of the last known table with this name, until they are compared with the next one's.
	Predecessor []string `json:"predecessor,omitempty"`

	// VacatedAt is when the name has lost its table, in seconds since 1970. It is zero while it has one.
	VacatedAt int64 `json:"vacatedAt,omitzero"`
}

// IsEmpty reports whether there is nothing to remember.
func (a Ancestry) IsEmpty() bool {
	return a.Lineage.IsEmpty() && len(a.Dropped) == 0 && len(a.Predecessor) == 0
}

// Ancestry returns the ancestry of a name, which may be empty.
func (c *Catalog) Ancestry(id TableID) Ancestry {
	a := c.ancestries[c.dialect.fold(id)]
	a.ID = id
	return a
}

// Ancestries returns those that are not empty, sorted by database and name.
func (c *Catalog) Ancestries() []Ancestry {
	return slices.SortedFunc(maps.Values(c.ancestries), func(a, b Ancestry) int {
		return cmp.Or(cmp.Compare(a.ID.Database, b.ID.Database), cmp.Compare(a.ID.Name, b.ID.Name))
	})
}

// PutAncestries adds or replaces ancestries. An empty one removes that of its name.
func (c *Catalog) PutAncestries(ancestries ...Ancestry) {
	for _, a := range ancestries {
		if a.IsEmpty() {
			delete(c.ancestries, c.dialect.fold(a.ID))
		} else {
			c.ancestries[c.dialect.fold(a.ID)] = a
		}
	}
}

// ExpireAncestries removes the ancestries of the names that have had no table since a time.
func (c *Catalog) ExpireAncestries(since time.Time) {
	maps.DeleteFunc(c.ancestries, func(id TableID, a Ancestry) bool {
		return a.VacatedAt != 0 && a.VacatedAt < since.Unix() && c.tables[id] == nil
	})
}
