package source

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// maxParents limits the referenced columns that are listed for one column.
const maxParents = 16

// addParents records in each column which columns it references, so that a sink can give them the same type. It
// modifies f.Columns, which must be a copy.
func (f structureFilter) addParents() {
	for i := range f.Columns {
		f.addParentsOf(&f.Columns[i], f.table, f.Columns[i].Name)
	}
}

// addParentsOf adds to c all columns that a column of t references, directly or indirectly. Foreign keys may form a cycle.
func (f structureFilter) addParentsOf(c *tablestream.ColumnDetails, t *sourceTable, column string) {
	if t.structure.Structure == nil {
		return
	}

	for _, key := range t.structure.ForeignKeys {
		i, parent := slices.Index(key.Columns, column), f.set.tables.byName[key.Parent]
		if i < 0 || !isCopiedAlone(parent) {
			continue
		}
		name := tablestream.ColumnName{Table: parent.stream.name, Column: key.ParentColumns[i]}
		if slices.Contains(c.Parents, name) || len(c.Parents) == maxParents {
			continue
		}

		c.Parents = append(c.Parents, name)
		if details := parent.structure.Column(name.Column); details != nil && details.Identity != "" {
			c.RefersToIdentity = true
		}
		f.addParentsOf(c, parent, name.Column)
	}
}
