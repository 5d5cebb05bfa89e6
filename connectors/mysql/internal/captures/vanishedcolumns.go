package captures

import (
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// HidesColumnIn reports whether the settings hide any column of a catalog.
func HidesColumnIn(s *config.Settings, catalog *schema.Catalog) bool {
	return s.HidesColumns() && slices.ContainsFunc(catalog.Tables(), func(table *schema.Table) bool {
		return slices.ContainsFunc(table.ColumnNames(), rulesIn(s, catalog, table).Hides)
	})
}

// columnID names a column.
type columnID struct {
	table schema.TableID
	name  string
}

func (c columnID) String() string {
	return c.table.String() + "." + c.name
}

// CheckVanishedColumns returns an error if a hidden column is gone, and no column that may be its successor is hidden.
// That is a new column in the same table, or one of the same name in a new table.
func CheckVanishedColumns(s *config.Settings, before, now *schema.Catalog) error {
	added := slices.DeleteFunc(columnsOnlyIn(now, before), func(c columnID) bool { return !s.IsCaptured(c.table) })

	for _, gone := range columnsOnlyIn(before, now) {
		key := rulesIn(s, before, before.Table(gone.table)).HidingKey(gone.name)
		if key == "" {
			continue
		}

		mayBeSuccessor := func(c columnID) bool {
			if now.Table(gone.table) != nil {
				return c.table == gone.table
			}
			return c.name == gone.name && before.Table(c.table) == nil
		}
		isHiddenSuccessor := func(c columnID) bool {
			return mayBeSuccessor(c) && rulesIn(s, now, now.Table(c.table)).Hides(c.name)
		}

		if i := slices.IndexFunc(added, isHiddenSuccessor); i >= 0 {
			added = slices.Delete(added, i, i+1) // it stands for one column only
		} else if i := slices.IndexFunc(added, mayBeSuccessor); i >= 0 {
			return connectapi.ConfigError(key, fmt.Errorf("at the new offset, column %s may be called %s, which would be "+
				"sent in clear. Make %s hide that name, or stop hiding the old one if it was dropped or may be seen",
				gone, added[i], key))
		}
	}
	return nil
}

// columnsOnlyIn returns the columns of a catalog that another one does not have.
func columnsOnlyIn(catalog, other *schema.Catalog) []columnID {
	var columns []columnID
	for _, table := range catalog.Tables() {
		namesake := other.Table(table.ID)
		for _, column := range table.Columns {
			if namesake == nil || namesake.Column(column.Name) < 0 {
				columns = append(columns, columnID{table.ID, column.Name})
			}
		}
	}
	return columns
}
