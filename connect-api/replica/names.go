package replica

import (
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// namer gives names that a target can hold.
type namer struct {
	target Target
	traits Traits
}

// withSuffix returns a name and a suffix, with as much of the name as there is room for.
func (n namer) withSuffix(name, suffix string) string {
	if room := n.traits.MaxNameBytes - len(suffix); n.traits.MaxNameBytes > 0 && len(name) > room {
		name = strings.ToValidUTF8(name[:max(room, 0)], "")
	}
	return name + suffix
}

// tableNames returns the names that a table may have, the better one first. The last has a hash, so that no other table gets
// it. A name that had to be changed always has that, since it may be the real name of another table.
func (n namer) tableNames(source tablestream.Name) []Name {
	plain := n.target.TableName(source)
	if n.withSuffix(plain.Namespace, "") != plain.Namespace {
		plain.Namespace = n.withSuffix(plain.Namespace, "_"+Name{Namespace: source.Namespace}.Hash())
	}

	hashed := Name{Namespace: plain.Namespace, Table: n.withSuffix(plain.Table, "_"+source.Hash())}
	if !strings.EqualFold(n.withSuffix(plain.Table, ""), source.Table) {
		return []Name{hashed}
	}
	return []Name{plain, hashed}
}

// nameColumns gives each column a name of its own. Those that have one keep it, then those get theirs that the target allows as
// they are, and the rest get a similar one. A kept column gives way to the first two.
func (n namer) nameColumns(columns []shapeColumn) {
	taken := map[string]bool{}
	take := func(name string) bool {
		if n.traits.IgnoresCase {
			name = strings.ToLower(strings.ToUpper(name)) // MariaDB also takes a dotless ı for an i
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
	for i, c := range columns {
		isAllowed := n.withSuffix(n.target.ColumnName(c.Source), "") == c.Source
		if !isNamed[i] && c.isOfSource() && isAllowed && take(c.Source) {
			columns[i].Name, isNamed[i] = c.Source, true
		}
	}
	for i, c := range columns {
		isNamed[i] = isNamed[i] || c.IsKept && take(c.Name)
	}

	for i, c := range columns {
		if isNamed[i] {
			continue
		}
		similar := n.target.ColumnName(c.Source)
		name := n.withSuffix(similar, "")
		for number := 2; !take(name); number++ {
			name = n.withSuffix(similar, "_"+strconv.Itoa(number))
		}
		columns[i].Name = name
	}
}
