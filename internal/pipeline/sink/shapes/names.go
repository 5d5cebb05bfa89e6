package shapes

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
)

// WithSuffix returns a name and a suffix, with as much of the name as there is room for.
func (ds *Designer) WithSuffix(name, suffix string) string {
	if room := ds.traits.MaxNameBytes - len(suffix); ds.traits.MaxNameBytes > 0 && len(name) > room {
		name = strings.ToValidUTF8(name[:max(room, 0)], "")
	}
	return name + suffix
}

// TableNames returns the names that a table may have, the better one first. The last has a hash, so that no other table gets
// it. A name that had to be changed always has that, since it may be the real name of another table.
func (ds *Designer) TableNames(source tablestream.Name) []replica.Name {
	styled := ds.style().ApplyToTable(source)
	plain := ds.target.TableName(styled)
	if ds.WithSuffix(plain.Namespace, "") != plain.Namespace {
		plain.Namespace = ds.WithSuffix(plain.Namespace, "_"+replica.Name{Namespace: source.Namespace}.Hash())
	}

	hashed := replica.Name{Namespace: plain.Namespace, Table: ds.WithSuffix(plain.Table, "_"+source.Hash())}
	if !strings.EqualFold(ds.WithSuffix(plain.Table, ""), styled.Table) {
		return []replica.Name{hashed}
	}
	return []replica.Name{plain, hashed}
}

func (ds *Designer) style() namestyle.Style { return namestyle.Style(ds.cfg.Names) }

// ColumnName returns the name that a column of a definition gets, unless that is too long or another column has it.
func (ds *Designer) ColumnName(source string) string {
	return ds.target.ColumnName(ds.style().Apply(source))
}

// nameColumns gives each column a name of its own, in this order. Columns that have a name keep it. Then columns get the name
// of their source, if the target allows that as it is or in its style. Then the kept columns, which the source has dropped, get
// their names back if those are still free. The rest get a similar name. A style never takes the name of a column that Penstock
// adds, such as _op.
func (ds *Designer) nameColumns(columns []Column) {
	taken := map[string]bool{}
	take := func(name string) bool {
		if ds.traits.IgnoresCase {
			// The detour through upper case also folds a dotless ı, which MariaDB takes for an i.
			name = strings.ToLower(strings.ToUpper(name))
		}
		isFree := !taken[name]
		taken[name] = true
		return isFree
	}

	isNamed := make([]bool, len(columns))
	for i, c := range columns {
		if isNamed[i] = c.Name != "" && !c.IsKept; isNamed[i] {
			take(c.Name)
		}
	}
	for _, style := range []namestyle.Style{"", ds.style()} {
		for i, c := range columns {
			if style == "" || isNamed[i] || c.Role == "" {
				continue
			}
			if own := ds.WithSuffix(ds.ColumnName(c.Source), ""); take(own) {
				columns[i].Name, isNamed[i] = own, true
			}
		}

		for i, c := range columns {
			if isNamed[i] || !c.IsOfSource() {
				continue
			}
			if wanted := style.Apply(c.Source); ds.WithSuffix(ds.ColumnName(c.Source), "") == wanted && take(wanted) {
				columns[i].Name, isNamed[i] = wanted, true
			}
		}
	}
	for i, c := range columns {
		isNamed[i] = isNamed[i] || c.IsKept && take(c.Name)
	}

	for i, c := range columns {
		if isNamed[i] {
			continue
		}
		similar := ds.ColumnName(c.Source)
		name := ds.WithSuffix(similar, "")
		for number := 2; !take(name); number++ {
			name = ds.WithSuffix(similar, "_"+strconv.Itoa(number))
		}
		columns[i].Name = name
	}
}

// nameByRanks names the columns of a new table in the order in which a table that has followed its source would have got them.
func (ds *Designer) nameByRanks(columns []Column, d *tablestream.Definition) {
	var ranks []int
	for _, of := range d.Columns {
		ranks = append(ranks, of.NameRank)
	}

	for _, rank := range slices.Compact(slices.Sorted(slices.Values(append(ranks, 0)))) {
		var indexes []int
		var present []Column
		for i, c := range columns {
			if i >= len(ranks) || ranks[i] <= rank || c.Name != "" {
				indexes, present = append(indexes, i), append(present, c)
			}
		}

		ds.nameColumns(present)
		for at, i := range indexes {
			columns[i].Name = present[at].Name
		}
	}
}

// nameIn returns the name that a column had in a former shape, which may be nil. It returns "" if the column was not there,
// or if the target spells names in another style now.
func (ds *Designer) nameIn(former *Shape, c Column) string {
	if former == nil {
		return ""
	}
	at := slices.IndexFunc(former.SourceColumns(), func(was Column) bool { return was.Source == c.Source })
	if at < 0 {
		return ""
	}

	name, similar := former.Columns[at].Name, ds.ColumnName(c.Source)
	if name != ds.WithSuffix(similar, "") && name != ds.WithSuffix(similar, numberSuffix.FindString(name)) {
		return ""
	}
	return name
}

var numberSuffix = regexp.MustCompile(`_\d+$`)

// DescribeCollisions says which names the columns of a new shape have got that would have had the same one. It leaves out
// those that have their names from a former shape, which may be nil.
func (ds *Designer) DescribeCollisions(former, s *Shape) (descriptions []string) {
	for _, c := range s.SourceColumns() {
		plain := ds.WithSuffix(ds.ColumnName(c.Source), "")
		if c.Name == plain || ds.nameIn(former, c) != "" {
			continue
		}

		for _, holder := range s.Columns {
			if holder.Name == plain || ds.traits.IgnoresCase && strings.EqualFold(holder.Name, plain) {
				descriptions = addNew(descriptions, holder.Source+" is named "+holder.Name)
			}
		}
		descriptions = append(descriptions, c.Source+" is named "+c.Name)
	}
	return descriptions
}

func addNew(texts []string, text string) []string {
	if slices.Contains(texts, text) {
		return texts
	}
	return append(texts, text)
}

// KeepNamesOf gives the columns of a new shape the names that they have in an older one.
func (s *Shape) KeepNamesOf(old *Shape) {
	for i, c := range s.Columns {
		if at := slices.IndexFunc(old.Columns, func(was Column) bool { return was.ID == c.ID }); at >= 0 {
			s.Columns[i].Name = old.Columns[at].Name
		}
	}
}

// ResetNames names the columns of a new shape after those of the source.
func (ds *Designer) ResetNames(s *Shape) {
	s.Columns = slices.Clone(s.Columns)
	for i := range s.SourceColumns() {
		s.Columns[i].Name = ""
	}
	ds.nameColumns(s.Columns)
}
