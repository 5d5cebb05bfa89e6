package documents

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// Table is a table of the source. It must not be changed.
type Table struct {
	rules.Table
	Facts

	// These are for the [Reader].
	Number uint32
	Note   string
}

// Plan is a spec with its tables, joins and columns resolved. It does not change, so it is safe for concurrent use.
type Plan struct {
	Spec *Spec

	// Definition is sealed. Its epoch changes with all that a sink can't follow in place, which is anything but the root's columns.
	Definition *tablestream.Definition

	// ValuesID is like the epoch, but stays if only settings for search indexes or the lengths of texts change.
	ValuesID string

	FieldIDs string // see [streamformat.Header]

	Masked    []string // the fields of the root that have a mask, or within which a column has one
	Joins     Joins    // that were found by foreign keys
	Missing   []error  // for names in columns and mapping that no column has, which is a mistake unless one was dropped
	Unindexed []Columns
	Unlogged  []Columns // join columns whose old values the log lacks

	rules    *rules.Set
	vectors  *rules.Vectors
	nodes    []*node // each is after its parent
	sources  []int   // for each output of the root, its column, or -1
	identity []any   // all that the epoch depends on
}

// Joins maps each field and its two tables to the columns that join them. It is stored with the offset, so that a join
// stays as it was found while its columns exist, even if its foreign key is dropped or another is added.
type Joins map[string]Join

// Join has the IDs of the columns on both sides.
type Join struct {
	Enclosing []string `json:"enclosing"`
	Embedded  []string `json:"embedded"`
}

// Columns are some columns of a table.
type Columns struct {
	Table   *Table
	Indexes []int
}

// Names returns the names of the columns.
func (c Columns) Names() (names []string) {
	for _, i := range c.Indexes {
		names = append(names, c.Table.Columns[i].Name)
	}
	return names
}

// node is one use of a table. Its columns are indexes into the table's, and its outputs into those that the rules leave.
type node struct {
	index    int
	path     string
	table    *Table
	types    []*table.Type // of all columns
	parent   *node
	children []*node
	embedded []embeddedField

	// A row belongs to those of the parent that have the values of its columns in their parentColumns. The columns of the root
	// are its key.
	columns, parentColumns []int

	isMany         bool
	isThrough      bool // it has no fields, and stands for the rows of its only child
	ignoresCase    bool // in its join
	ignoresPadding bool // which is trailing spaces
	isSecret       bool // a join column is hidden
	isLogged       bool // even a partial old row has its columns

	// The rows of a grouped node only go into its aggregates. Its through node is grouped too, and has none.
	isGrouped  bool
	aggregates []*aggregate

	outputs []int
	order   []orderColumn
	watched []int // the columns that documents depend on; nil: all
}

// embeddedField is a field of a node's rows that comes from a child.
type embeddedField struct {
	child     int
	aggregate int // of the child's leaf, if that is grouped
}

// orderColumn is a column by which the elements of an array are sorted.
type orderColumn struct {
	column       int
	rank         int // among those of a node and of its through table
	isDescending bool
}

// Root returns the table that has a row for each document.
func (p *Plan) Root() *Table { return p.nodes[0].table }

// EmbeddedNames returns the table of each embedded field, and those in between. It leaves out the tables of aggregates, whose
// size says nothing about that of the documents.
func (p *Plan) EmbeddedNames() (names []tablestream.Name) {
	for _, n := range p.nodes[1:] {
		if !n.isGrouped {
			names = append(names, n.table.Name)
		}
	}
	return names
}

// SourceOf returns the name of the root's column whose values a field of the documents has unchanged, or "".
func (p *Plan) SourceOf(field int) string {
	if field >= len(p.sources) || p.sources[field] < 0 {
		return ""
	}
	return p.Root().Columns[p.sources[field]].Name
}

// RootFields returns the fields that have the values of some columns of the root unchanged. It returns nil if one has none, or if the
// root's table is embedded too.
func (p *Plan) RootFields(columns []string) (fields []string) {
	if slices.ContainsFunc(p.nodes[1:], func(n *node) bool { return n.table == p.Root() }) {
		return nil
	}
	for _, column := range p.Root().findAll(columns) {
		field := slices.Index(p.sources, column)
		if field < 0 {
			return nil
		}
		fields = append(fields, p.Definition.Columns[field].Name)
	}
	return fields
}

// Follows reports whether the documents show all that a foreign key does to the rows of a table, once the change of the key's
// parent is followed. That is so if they reach those rows only through that parent.
func (p *Plan) Follows(key sourcedb.ForeignKey) bool {
	child, parent := key.Table.TableName(), key.Parent.TableName()
	return !slices.ContainsFunc(p.nodes, func(n *node) bool {
		isBelowParent := n.parent != nil && n.parent.table.Name == parent &&
			haveSameElements(n.columns, n.table.findAll(key.Columns)) &&
			haveSameElements(n.parentColumns, n.parent.table.findAll(key.ParentColumns))
		return n.table.Name == child && !isBelowParent
	})
}

// presentName returns the name of the column that has or had a name. It returns any other name as it is.
func (t *Table) presentName(name string) string {
	if i := t.Find(name); i >= 0 {
		return t.Columns[i].Name
	}
	return name
}

// findAll returns the indexes of some columns, or nil if one is missing.
func (t *Table) findAll(names []string) (columns []int) {
	for _, name := range names {
		if columns = append(columns, t.Find(name)); columns[len(columns)-1] < 0 {
			return nil
		}
	}
	return columns
}

func (t *Table) idsOf(columns []int) (ids []string) {
	for _, i := range columns {
		ids = append(ids, t.Columns[i].ID)
	}
	return ids
}

// withIDs returns the indexes of some columns, or nil if one is missing.
func (t *Table) withIDs(ids []string) (columns []int) {
	for _, id := range ids {
		i := slices.IndexFunc(t.Columns, func(c rules.Column) bool { return c.ID == id })
		if i < 0 {
			return nil
		}
		columns = append(columns, i)
	}
	return columns
}

// String returns the columns as in shop.orders (id).
func (c Columns) String() string {
	return fmt.Sprintf("%s (%s)", c.Table.Name, strings.Join(c.Names(), ", "))
}
