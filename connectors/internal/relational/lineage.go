package relational

import (
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Lineage has the other names under which the data of a table has been known. Patterns go by names, so a rename or a
// copy would uncover a hidden column if the patterns for these names did not apply as well.
//
// A lineage holds names and no rules, so a change of the configuration takes effect. Its methods return changed copies.
type Lineage struct {
	// Tables are the former names of the table, and those of the tables that it may be a copy of.
	Tables []sourcedb.TableID `json:"tables,omitempty"`

	// Columns has the former names of columns, by their present names. All are in lower case.
	Columns map[string][]string `json:"columns,omitempty"`

	// Relatives are tables that have the same rows now, such as the partitioned table of a partition.
	Relatives []sourcedb.TableID `json:"-"`
}

// IsEmpty reports whether the lineage has no former names.
func (l Lineage) IsEmpty() bool {
	return len(l.Tables) == 0 && len(l.Columns) == 0
}

// WithTables returns the lineage with more former names of the table.
func (l Lineage) WithTables(ids ...sourcedb.TableID) Lineage {
	l.Tables = union(l.Tables, ids)
	return l
}

// WithColumn returns the lineage with more former names of a column.
func (l Lineage) WithColumn(column string, former ...string) Lineage {
	column = strings.ToLower(column)
	names := l.Columns[column]
	for _, name := range former {
		if name = strings.ToLower(name); name != column {
			names = union(names, []string{name})
		}
	}
	if len(names) == len(l.Columns[column]) {
		return l
	}

	columns := map[string][]string{}
	maps.Copy(columns, l.Columns)
	columns[column] = names
	l.Columns = columns
	return l
}

// Merge returns the former names of both lineages.
func (l Lineage) Merge(other Lineage) Lineage {
	for column, former := range other.Columns {
		l = l.WithColumn(column, former...)
	}
	return l.WithTables(other.Tables...)
}

// pgrollPrefix begins the name of the column that pgroll fills with the values of one that it alters.
const pgrollPrefix = "_pgroll_new_"

// NamesOf returns the present name of a column, followed by its other ones.
func (l Lineage) NamesOf(column string) []string {
	names := append([]string{column}, l.Columns[strings.ToLower(column)]...)
	if original, isCopy := strings.CutPrefix(column, pgrollPrefix); isCopy {
		names = append(names, l.NamesOf(original)...)
	}
	return names
}

// union returns a, followed by the elements of b that it lacks. It does not write to the memory of a.
func union[T comparable](a, b []T) []T {
	for _, element := range b {
		if !slices.Contains(a, element) {
			a = append(slices.Clip(a), element)
		}
	}
	return a
}

func containsName(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}
