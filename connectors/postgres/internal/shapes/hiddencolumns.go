package shapes

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Patterns go by names, so a rename could uncover a hidden column. The offset remembers the names of such columns by their
// numbers, which stay.

// An offset is one record, which brokers limit to about 1 MB by default.
const (
	maxHiddenBytes       = 512 << 10
	bytesPerHiddenColumn = 100 // in an offset, without the names
)

// HiddenColumn is one name of a column that is excluded, masked, hashed or truncated.
type HiddenColumn struct {
	Table  uint32    `json:"table"`
	Number int64     `json:"number"`
	Name   [3]string `json:"name"` // of its schema, its table and itself

	// These find it in a table whose column is no longer in the catalog.
	Place int    `json:"place"`
	Type  uint32 `json:"type"`
}

// TableID returns the name that the column's table had.
func (c HiddenColumn) TableID() sourcedb.TableID {
	return sourcedb.TableID{Namespace: c.Name[0], Name: c.Name[1]}
}

// placeIn returns the index of the column in a shape, or -1. details are those of the shape.
func (c HiddenColumn) placeIn(sh Shape, details []*server.Column) int {
	if c.Table != sh.Relation.OID {
		return -1
	}
	if i := slices.IndexFunc(details, func(d *server.Column) bool { return d != nil && d.Number == c.Number }); i >= 0 {
		return i
	}

	fits := c.Place >= 0 && c.Place < len(details) && sh.Relation.Columns[c.Place].Type == c.Type
	if fits && (details[c.Place] == nil || c.Number == 0) {
		return c.Place
	}
	return -1
}

// HiddenColumns is never changed in place, since copies of the offset share its memory.
type HiddenColumns []HiddenColumn

// Of returns the names of the columns of one table.
func (h HiddenColumns) Of(table uint32) (own HiddenColumns) {
	for _, column := range h {
		if column.Table == table {
			own = append(own, column)
		}
	}
	return own
}

// Tables returns the OIDs of the tables, sorted.
func (h HiddenColumns) Tables() (oids []uint32) {
	for _, column := range h {
		oids = append(oids, column.Table)
	}
	slices.Sort(oids)
	return slices.Compact(oids)
}

// Without returns the columns of all other tables.
func (h HiddenColumns) Without(tables []uint32) HiddenColumns {
	return slices.DeleteFunc(slices.Clone(h), func(column HiddenColumn) bool { return slices.Contains(tables, column.Table) })
}

// Lineage returns the lineage of the one table that h has the columns of. It takes the last name of each column for the
// present one.
func (h HiddenColumns) Lineage() (lineage relational.Lineage) {
	for i, column := range h {
		lineage = lineage.WithTables(column.TableID())
		for _, earlier := range h[:i] {
			if earlier.Number == column.Number && column.Number != 0 {
				lineage = lineage.WithColumn(column.Name[2], earlier.Name[2])
			}
		}
	}
	return lineage
}

// LineageIn returns the names that the table of a shape and its columns have had.
func (h HiddenColumns) LineageIn(sh Shape) (lineage relational.Lineage) {
	details := sh.Details()
	for _, column := range h.Of(sh.Relation.OID) {
		lineage = lineage.WithTables(column.TableID())
		if i := column.placeIn(sh, details); i >= 0 {
			lineage = lineage.WithColumn(sh.Relation.Columns[i].Name, column.Name[2])
		}
	}
	return lineage
}

// Locate notes where the columns are in a shape, and removes those that the configuration no longer hides.
func (h HiddenColumns) Locate(sh Shape, rules *relational.ColumnRules) (located HiddenColumns) {
	details := sh.Details()
	for _, column := range h {
		if i := column.placeIn(sh, details); i >= 0 {
			streamed := sh.Relation.Columns[i]
			if !rules.Hides(streamed.Name) {
				continue
			}

			column.Place, column.Type = i, streamed.Type
			if details[i] != nil {
				column.Number = details[i].Number
			}
		}
		located = append(located, column)
	}
	return located
}

// Remember adds the names under which the columns of a shape are hidden, followed by their present ones. It returns
// an error if the offset has no room for them.
func (h HiddenColumns) Remember(sh Shape, rules *relational.ColumnRules) (HiddenColumns, error) {
	r, details := sh.Relation, sh.Details()
	tables := rules.Inheritance().Tables
	own := h.Of(r.OID)
	known := len(own)

	add := func(place int, table sourcedb.TableID, name string) {
		column := HiddenColumn{
			Table: r.OID,
			Name:  [3]string{table.Namespace, table.Name, name},
			Place: place,
			Type:  r.Columns[place].Type,
		}
		if details[place] != nil {
			column.Number = details[place].Number
		}

		hasTable := slices.ContainsFunc(own, func(other HiddenColumn) bool { return other.TableID() == table })
		hasName := slices.ContainsFunc(own, func(other HiddenColumn) bool {
			return other.Name[2] == name && other.placeIn(sh, details) == place
		})
		if !hasTable || !hasName {
			own = append(own, column)
		}
	}

	for i, column := range r.Columns {
		if len(tables) == 0 || !rules.Hides(column.Name) {
			continue
		}
		for _, table := range tables {
			for _, name := range rules.HidingNames(table, column.Name) {
				add(i, table, name)
			}
		}
		add(i, IDOf(r), column.Name)
	}

	if h = append(slices.Clip(h), own[known:]...); h.size() > maxHiddenBytes {
		return nil, fmt.Errorf("table %s: more than %d columns are hidden, and the offset has no room for their names. Without those, "+
			"a renamed column would be sent in clear. Divide the tables among several connectors, or use a pipeline",
			IDOf(r), len(h)-len(own)+known)
	}
	return h, nil
}

// size estimates the bytes that the columns take in an offset.
func (h HiddenColumns) size() (bytes int) {
	for _, column := range h {
		bytes += bytesPerHiddenColumn + len(column.Name[0]) + len(column.Name[1]) + len(column.Name[2])
	}
	return bytes
}
