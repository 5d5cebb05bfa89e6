package documents

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
)

// Facts are what the catalog says of a table besides its columns.
type Facts struct {
	Err error // why they are not known

	ForeignKeys    []sourcedb.ForeignKey
	Indexes        []sourcedb.Index
	IgnoresCase    []string // columns whose collations do
	IgnoresPadding []string // columns in which trailing spaces do not count
	Identity       []string // the columns that the log has of an old row; nil: all
}

// relation is a way to join a table with the one that encloses it.
type relation struct {
	columns, parentColumns []int
}

// join sets the columns by which a node is joined. key is the name of the setting for on.
func (p *planner) join(n *node, on map[string]string, key string) (err error) {
	var r relation
	if len(on) > 0 {
		r, err = givenRelation(n, on, key)
	} else {
		r, err = p.keptRelation(n, key)
	}
	if err != nil {
		return err
	}

	n.columns, n.parentColumns = r.columns, r.parentColumns
	if haveSameElements(r.parentColumns, n.parent.columns) { // in that order, values pass on to the parent without a query
		n.columns, n.parentColumns = nil, n.parent.columns
		for _, column := range n.parentColumns {
			n.columns = append(n.columns, r.columns[slices.Index(r.parentColumns, column)])
		}
	}
	if err := checkTypes(n); err != nil {
		return err
	}

	n.isMany = !n.table.areUnique(n.columns)
	own, parent := n.table, n.parent.table
	n.ignoresCase = own.hasAny(n.columns, own.IgnoresCase) || parent.hasAny(n.parentColumns, parent.IgnoresCase)
	n.ignoresPadding = own.hasAny(n.columns, own.IgnoresPadding) || parent.hasAny(n.parentColumns, parent.IgnoresPadding)
	p.identity = append(p.identity, n.parent.table.idsOf(n.parentColumns), n.isMany)
	p.checkIndex(Columns{n.parent.table, n.parentColumns})
	p.noteJoin(n)
	return nil
}

// noteJoin notes what follows from the columns of a node.
func (p *planner) noteJoin(n *node) {
	t := n.table
	p.identity = append(p.identity, t.idsOf(n.columns))
	p.checkIndex(Columns{t, n.columns})

	n.isSecret = slices.ContainsFunc(n.columns, func(column int) bool { return p.rules.Hides(&t.Table, column) })
	if n.parent != nil {
		isHidden := func(column int) bool { return p.rules.Hides(&n.parent.table.Table, column) }
		n.isSecret = n.isSecret || slices.ContainsFunc(n.parentColumns, isHidden)
	}
	n.isLogged = areAmong(n.columns, t.findAll(t.Key)) || areAmong(n.columns, t.findAll(t.Identity))
	if !n.isLogged && t.Identity != nil {
		p.Unlogged = append(p.Unlogged, Columns{t, n.columns})
	}
}

func (p *planner) checkIndex(c Columns) {
	canFind := func(index sourcedb.Index) bool { return slices.Contains(c.Indexes, c.Table.Find(index.Columns[0])) }
	isListed := func(other Columns) bool { return other.Table == c.Table && haveSameElements(other.Indexes, c.Indexes) }
	if !slices.ContainsFunc(c.Table.Indexes, canFind) && !slices.ContainsFunc(p.Unindexed, isListed) {
		p.Unindexed = append(p.Unindexed, c)
	}
}

func givenRelation(n *node, on map[string]string, key string) (r relation, _ error) {
	const lacks = "table %s has no column %s. In %s, each column of %s is followed by that of %s"
	parent := n.parent.table
	for _, name := range sortedKeys(on) {
		from, to := parent.Find(name), n.table.Find(on[name])
		if from < 0 {
			return r, errorAt(n.path, lacks, parent.Name, name, key, parent.Name, n.table.Name)
		}
		if to < 0 {
			return r, errorAt(n.path, lacks, n.table.Name, on[name], key, parent.Name, n.table.Name)
		}
		r.parentColumns, r.columns = append(r.parentColumns, from), append(r.columns, to)
	}
	return r, nil
}

// keptRelation returns the relation that an earlier plan has found, or else finds one.
func (p *planner) keptRelation(n *node, key string) (r relation, err error) {
	name := n.path + " " + n.parent.table.Name.Table + " " + n.table.Name.Table
	earlier := p.earlier[name]
	r = relation{n.table.withIDs(earlier.Embedded), n.parent.table.withIDs(earlier.Enclosing)}
	if r.columns == nil || len(r.columns) != len(r.parentColumns) {
		r, err = findRelation(n, key)
	}
	p.Joins[name] = Join{Enclosing: n.parent.table.idsOf(r.parentColumns), Embedded: n.table.idsOf(r.columns)}
	return r, err
}

// findRelation returns the only foreign key between a node and its parent, in either direction.
func findRelation(n *node, key string) (relation, error) {
	var found []relation
	add := func(columns, parentColumns []int) {
		isSame := func(r relation) bool {
			return slices.Equal(r.columns, columns) && slices.Equal(r.parentColumns, parentColumns)
		}
		leadsBack := n.parent.isThrough && haveSameElements(parentColumns, n.parent.columns)
		if columns != nil && parentColumns != nil && !leadsBack && !slices.ContainsFunc(found, isSame) {
			found = append(found, relation{columns, parentColumns})
		}
	}

	own, parent := n.table, n.parent.table
	for _, k := range parent.ForeignKeys {
		if k.Parent.TableName() == own.Name {
			add(own.findAll(k.ParentColumns), parent.findAll(k.Columns))
		}
	}
	for _, k := range own.ForeignKeys {
		if k.Parent.TableName() == parent.Name {
			add(own.findAll(k.Columns), parent.findAll(k.ParentColumns))
		}
	}

	switch len(found) {
	case 0:
		return relation{}, errorAt(n.path, "no foreign key joins the tables %s and %s. Name the columns, as in %s: {COLUMN_OF_%s: "+
			"COLUMN_OF_%s}, or a table in between with through", parent.Name, own.Name, key, parent.Name.Table, own.Name.Table)
	case 1:
		return found[0], nil
	}

	var choices []string
	for _, r := range found {
		var pairs []string
		for i, column := range r.columns {
			pairs = append(pairs, parent.Columns[r.parentColumns[i]].Name+": "+own.Columns[column].Name)
		}
		choices = append(choices, fmt.Sprintf("%s: {%s}", key, strings.Join(pairs, ", ")))
	}
	return relation{}, errorAt(n.path, "the relation between the tables %s and %s is ambiguous. Add %s",
		parent.Name, own.Name, strings.Join(choices, " or "))
}

// checkCycle refuses a table within itself, unless the user has named the columns for that.
func checkCycle(n *node, isMeant bool) error {
	cycle := n.table.Name.Table
	for above := n.parent; above != nil && !isMeant; above = above.parent {
		if cycle = above.table.Name.Table + " > " + cycle; above.table == n.table {
			return errorAt(n.path, "the tables form a cycle, %s. Remove the field. If it is meant, as for the manager of an "+
				"employee, name its columns with on", cycle)
		}
	}
	return nil
}

// checkJoinable returns an error unless databases can look up rows by some columns.
func checkJoinable(n *node, columns []int) error {
	for _, i := range columns {
		k := n.types[i].Kind
		if !isExactNumber(k) && !k.HasDate() && !slices.Contains([]table.Kind{table.String, table.Enum, table.UUID, table.Bytes}, k) {
			return errorAt(n.path, "column %s of table %s has the type %s, by which rows can't be joined. Use a number, a text, "+
				"a UUID, bytes or a date", n.table.Columns[i].Name, n.table.Name, n.types[i])
		}
	}
	return nil
}

func isExactNumber(k table.Kind) bool { return k.IsInteger() || k == table.Decimal }

// checkTypes returns an error unless equal values have the same texts on both sides of a node's join.
func checkTypes(n *node) error {
	isText := func(k table.Kind) bool { return k == table.String || k == table.Enum || k == table.UUID }
	for i, column := range n.columns {
		own, other := n.types[column], n.parent.types[n.parentColumns[i]]
		a, b := own.Kind, other.Kind
		if a != b && !(isExactNumber(a) && isExactNumber(b)) && !(isText(a) && isText(b)) {
			return errorAt(n.path, "%s has the type %s, and can't be joined with %s, which has %s", Columns{n.table, []int{column}},
				own, Columns{n.parent.table, n.parentColumns[i : i+1]}, other)
		}
	}
	return checkJoinable(n, n.columns)
}

// areUnique reports whether no two rows have the same values in some columns.
func (t *Table) areUnique(columns []int) bool {
	return slices.ContainsFunc(t.Indexes, func(index sourcedb.Index) bool { return index.IsUnique && areAmong(t.findAll(index.Columns), columns) })
}

// hasAny reports whether one of some columns has one of some names.
func (t *Table) hasAny(columns []int, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(columns, t.Find(name)) })
}

// areAmong is false if some is empty.
func areAmong(some, all []int) bool {
	return len(some) > 0 && !slices.ContainsFunc(some, func(column int) bool { return !slices.Contains(all, column) })
}

func haveSameElements(a, b []int) bool { return len(a) == len(b) && areAmong(a, b) && areAmong(b, a) }
