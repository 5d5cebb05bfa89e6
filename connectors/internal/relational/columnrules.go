package relational

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

const (
	columnIncludeKey = "column.include.list"
	columnExcludeKey = "column.exclude.list"
	independentKey   = "table.independent.list"
)

// ColumnRules says which columns of one table are left out, masked, hashed or truncated. It applies the patterns to all
// names in the table's lineage, and the rule that shows least wins.
type ColumnRules struct {
	settings *Settings
	id       sourcedb.TableID
	columns  []string
	lineage  Lineage

	others []sourcedb.TableID // the tables whose patterns apply besides those of id
	listed []sourcedb.TableID // those of them for which the include list or the exclude list counts
}

// HidesColumns reports whether the configuration has any pattern that leaves out, masks, hashes or truncates columns.
func (s *Settings) HidesColumns() bool {
	return s.hasColumnIncludeList() || strings.TrimSpace(s.ColumnExclude) != "" || s.hasMasks
}

func (s *Settings) hasColumnIncludeList() bool {
	return len(s.includedColumns) > 0
}

// RulesFor returns the rules for a table with these columns. An empty name stands for a column that is never sent.
func (s *Settings) RulesFor(id sourcedb.TableID, columns []string, lineage Lineage) *ColumnRules {
	r := &ColumnRules{settings: s, id: id, columns: columns, lineage: lineage}
	if !s.HidesColumns() || s.isIndependent(id.String()) {
		return r
	}

	originals, _ := s.originalsOf(id)
	r.others = union([]sourcedb.TableID{id}, slices.Concat(lineage.Tables, lineage.Relatives, originals))[1:]
	r.listed = slices.DeleteFunc(slices.Clone(r.others), func(other sourcedb.TableID) bool { return !r.isListed(other) })
	return r
}

// Limit returns the same rules for another list of the columns, such as one in which more have an empty name.
func (r *ColumnRules) Limit(columns []string) *ColumnRules {
	limited := *r
	limited.columns = columns
	return &limited
}

// isListed reports whether the list of columns counts for a name of the table. An include list that has no column of a
// table does not say which of them are secret.
func (r *ColumnRules) isListed(table sourcedb.TableID) bool {
	passes := func(column string) bool { return r.settings.Sends(table, column) }
	return !r.settings.hasColumnIncludeList() || slices.ContainsFunc(r.columns, passes)
}

// Sends reports whether a column passes the include and exclude lists.
func (r *ColumnRules) Sends(column string) bool {
	s := r.settings
	tables := []sourcedb.TableID{r.id}
	if !r.isSpelledOut(column) {
		tables = append(tables, r.listed...)
	}

	// The copy that pgroll makes of a column is renamed to it in the end, and no include list has the copy's name.
	for _, table := range tables {
		for i, name := range r.lineage.NamesOf(column) {
			isFormerCopy := i > 0 && strings.HasPrefix(name, pgrollPrefix)
			if !isFormerCopy && !s.Sends(table, name) {
				return false
			}
		}
	}
	return true
}

// isSpelledOut reports whether column.include.list has a column by its name, and not only through a wildcard.
func (r *ColumnRules) isSpelledOut(column string) bool {
	return spellsOut(r.settings.includedColumns, r.id.String(), column)
}

// Mask returns the mask that shows least of a column, or nil if there is none.
func (r *ColumnRules) Mask(column string) (strictest *cdc.Mask) {
	for _, table := range append([]sourcedb.TableID{r.id}, r.others...) {
		for _, name := range r.lineage.NamesOf(column) {
			if rule := r.settings.MaskOf(table, name); rule != nil && rule.ShowsLessThan(strictest) {
				strictest = rule
			}
		}
	}
	return strictest
}

// Hides reports whether a column is left out of values, masked, hashed or truncated.
func (r *ColumnRules) Hides(column string) bool {
	return r.HidingKey(column) != ""
}

// HidingKey returns the setting that hides a column, without its salt, or "" if there is none.
func (r *ColumnRules) HidingKey(column string) string {
	switch isSent := r.Sends(column); {
	case !isSent && r.settings.hasColumnIncludeList():
		return columnIncludeKey
	case !isSent:
		return columnExcludeKey
	}

	if rule := r.Mask(column); rule != nil {
		return rule.Setting()
	}
	return ""
}

// Inheritance returns the lineage that the table passes on when it is renamed or copied. It has the names under which
// something is hidden. If the columns are not known, that may be any of them.
//
// The name of a work table is not passed on. A pattern that blanks such tables is not meant for the migrated one.
func (r *ColumnRules) Inheritance() Lineage {
	inheritance := Lineage{Columns: r.lineage.Columns}
	for _, table := range append([]sourcedb.TableID{r.id}, r.others...) {
		if !r.settings.IsWorkTable(table) && (r.columns == nil || r.hidesUnder(table)) {
			inheritance.Tables = append(inheritance.Tables, table)
		}
	}
	return inheritance
}

func (r *ColumnRules) hidesUnder(table sourcedb.TableID) bool {
	return slices.ContainsFunc(r.columns, func(column string) bool { return len(r.HidingNames(table, column)) > 0 })
}

// HidingNames returns those names of a column that a pattern hides under one name of its table.
func (r *ColumnRules) HidingNames(table sourcedb.TableID, column string) []string {
	s := r.settings
	return slices.DeleteFunc(r.lineage.NamesOf(column), func(name string) bool {
		isHidden := s.MaskOf(table, name) != nil || !s.Sends(table, name) && r.isListed(table)
		return name == "" || !isHidden
	})
}

// Names returns each name under which the patterns are applied to a column, with that of its table. The signal table has none.
func (r *ColumnRules) Names() (names []string) {
	if r.settings.IsSignalTable(r.id) {
		return nil
	}

	for _, table := range append([]sourcedb.TableID{r.id}, r.others...) {
		for _, column := range r.columns {
			for _, name := range r.lineage.NamesOf(column) {
				names = append(names, table.String()+"."+name)
			}
		}
	}
	return names
}

// describeInherited returns a warning about the columns that only a former name hides, or "" if there are none.
func (r *ColumnRules) describeInherited() string {
	if r.lineage.IsEmpty() {
		return ""
	}
	present := r.settings.RulesFor(r.id, r.columns, Lineage{Relatives: r.lineage.Relatives})

	var inherited []string
	for _, column := range r.columns {
		if column != "" && r.Hides(column) && !present.Hides(column) {
			inherited = append(inherited, fmt.Sprintf("%s.%s (%s)", r.id, column, r.HidingKey(column)))
		}
	}
	if len(inherited) == 0 {
		return ""
	}

	var former []string
	for _, table := range r.others {
		former = append(former, table.String())
	}
	for _, column := range r.columns {
		former = append(former, r.lineage.NamesOf(column)[1:]...)
	}
	return fmt.Sprintf("these columns stay hidden after a rename or a copy, by the patterns for %.300s: %.500s. Make "+
		"the patterns hide the new names too. To send the values, make them pass the old names, or list the table in %s "+
		"if it has nothing to do with the other one", strings.Join(former, ", "), strings.Join(inherited, ", "), independentKey)
}

// Select is [cdc.Settings.Select] with these rules.
func (r *ColumnRules) Select(primaryKey []string) cdc.Selection {
	return r.settings.Select(r.id, r.columns, primaryKey, r)
}

// Key returns the columns in the keys of events. Keys are never masked, so if message.key.columns has kept a hidden
// primary key out of them under a former name, it goes on doing so.
func (r *ColumnRules) Key(primaryKey []string) []string {
	key := r.settings.ConfiguredKey(r.id, r.columns)
	if len(key) == 0 && slices.ContainsFunc(primaryKey, r.Hides) {
		for _, table := range append([]sourcedb.TableID{r.id}, r.others...) {
			if key = r.formerKey(table); len(key) > 0 {
				break
			}
		}
	}

	if len(key) == 0 {
		return primaryKey
	}
	return key
}

// formerKey returns the columns that message.key.columns names for one name of the table, by any of their names.
func (r *ColumnRules) formerKey(table sourcedb.TableID) (key []string) {
	var names []string
	for _, column := range r.columns {
		names = append(names, r.lineage.NamesOf(column)...)
	}

	for _, name := range r.settings.ConfiguredKey(table, names) {
		for _, column := range r.columns {
			if slices.Contains(r.lineage.NamesOf(column), name) && !slices.Contains(key, column) {
				key = append(key, column)
			}
		}
	}
	return key
}
