package documents

import (
	"encoding/json"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// function is what an aggregate computes. Its values are the keys of a pipeline file.
type function string

const (
	countOf function = "count"
	sumOf   function = "sum"
	minOf   function = "min"
	maxOf   function = "max"
	avgOf   function = "avg"
	listOf  function = "list"
)

const (
	// A sum of decimals has room for 10^sumDigits rows. It has at least sumPrecision digits, which all targets have a type for.
	sumDigits, sumPrecision = 10, 38

	avgDigits = 6 // that an average of decimals has after those of its column
)

// aggregate is a field with one value for a group, which is the rows of a node that belong to a row of its parent.
type aggregate struct {
	function function
	path     string

	input  int         // the index of its column among the outputs of the node; a count has none
	from   *table.Type // of that column
	result *table.Type
}

// showsValues reports whether the field has the values of single rows.
func (a *aggregate) showsValues() bool {
	return a.function == listOf || a.function == minOf || a.function == maxOf
}

// leaf returns the node that has the rows of a field, which is the child of a through node.
func (n *node) leaf() *node {
	if n.isThrough {
		return n.children[0]
	}
	return n
}

// hasList reports whether an aggregate of a node is a list.
func (n *node) hasList() bool {
	return slices.ContainsFunc(n.aggregates, func(a *aggregate) bool { return a.function == listOf })
}

// addAggregate adds a field for an aggregate, and returns its schema. That is nil if its column is missing. Aggregates with the same
// join share their nodes, so that their rows are read once.
func (p *planner) addAggregate(parent *node, path string, e *Embedding) (*connectapi.Schema, error) {
	join, _ := json.Marshal([]any{parent.index, e.On, e.ThroughOn, e.OrderBy}) // texts and numbers always can be
	key := groupingKey{join: string(join)}
	key.table, _ = findTable(path, e.Table, p.tables) // addNodes explains an error
	key.through, _ = findTable(path, e.Through, p.tables)

	top := p.groupings[key]
	if top == nil || e.Through != "" && key.through == nil {
		if _, err := p.addNodes(parent, path, e); err != nil {
			return nil, err
		}
		top = parent.children[len(parent.children)-1]
		top.isGrouped, top.leaf().isGrouped, p.groupings[key] = true, true, top
	}

	n := top.leaf()
	a, err := p.newAggregate(n, path, e)
	if err != nil {
		return nil, err
	}
	if a != nil {
		parent.embedded = append(parent.embedded, embeddedField{slices.Index(parent.children, top), len(n.aggregates)})
		n.aggregates = append(n.aggregates, a)
	}

	p.watch(top)
	p.watch(n)
	if a == nil {
		return nil, nil
	}
	return a.result.Schema, nil
}

// groupingKey is equal for the aggregates that can share their nodes.
type groupingKey struct {
	table, through *Table
	join           string
}

// newAggregate returns an aggregate of the rows of a node, and adds its column to the node's outputs. It returns nil if that
// column is missing.
func (p *planner) newAggregate(n *node, path string, e *Embedding) (*aggregate, error) {
	f, name := e.aggregate()
	a := &aggregate{function: f, path: path}
	if f == countOf {
		return a, a.setResult(connectapi.Int64Schema.Builder(), "")
	}

	replicated := p.replicated[n.index]
	output := rules.IndexInRules(replicated.Definition.Columns, n.table.presentName(name))
	if output < 0 {
		const lacks = "table %s has no column %s, or its rule excludes that. Correct %s"
		p.Missing = append(p.Missing, errorAt(path, lacks, n.table.Name, name, a.function))
		return nil, nil
	}
	if replicated.Projections[0].IsMasked(output) {
		if f != listOf {
			const masks = "the rule for table %s masks column %s, so it has no %s. Remove the field or the mask"
			return nil, errorAt(path, masks, n.table.Name, name, f)
		}
		p.noteMasked(path)
	}

	a.input = slices.Index(n.outputs, output)
	if a.input < 0 {
		a.input, n.outputs = len(n.outputs), append(n.outputs, output)
	}
	column := replicated.Definition.Columns[output]
	a.from = table.TypeOf(column.Schema.Schema)
	p.identity = append(p.identity, column.ID, column.Name, column.Schema)

	result, needs := a.resultOf(a.from)
	if result == nil {
		return nil, errorAt(path, "column %s of table %s has the type %s, but %s needs %s. Choose another column, or compute one "+
			"with add in the table's rule", name, n.table.Name, a.from, a.function, needs)
	}
	return a, a.setResult(result, column.Name)
}

func (a *aggregate) setResult(result *connectapi.Builder, column string) error {
	schema, err := result.Parameter(tablestream.AggregateParameter, string(a.function)+":"+column).Build()
	if err != nil {
		return errorAt(a.path, "%v", err)
	}
	a.result = table.TypeOf(schema)
	return nil
}

// resultOf returns the schema of the aggregate for a column's type. If that does not fit, it returns nil, and what the function needs.
func (a *aggregate) resultOf(t *table.Type) (_ *connectapi.Builder, needs string) {
	withoutDefault := t.Schema.Builder().Default(nil) // a reader could take it for the value of null
	switch k := t.Kind; {
	case a.function == listOf:
		return connectapi.NewArray(withoutDefault.MustBuild()), ""
	case a.showsValues() && !hasOrder(k):
		return nil, "a number, a text, a date or a time"
	case a.showsValues():
		return withoutDefault.Optional(), ""

	case !k.IsNumber() && k != table.Bool:
		return nil, "a number"
	case k == table.Float32, k == table.Float64, a.function == avgOf && k != table.Decimal:
		return connectapi.OptionalFloat64Schema.Builder(), ""
	case k == table.Int64:
		return decimalOf(sumPrecision, 0), ""
	case k != table.Decimal:
		return connectapi.OptionalInt64Schema.Builder(), ""
	case !t.HasScale || t.Precision == 0:
		return connectapi.NewStruct("io.debezium.data.VariableScaleDecimal").Version(1).
			Field("scale", connectapi.Int32Schema).Field("value", connectapi.BytesSchema).Optional(), ""
	}

	whole, scale := max(t.Precision-t.Scale, 0), max(t.Scale, 0) // PostgreSQL's scale may be negative, or above the precision
	if a.function == avgOf {
		return decimalOf(whole+scale+avgDigits, scale+avgDigits), ""
	}
	return decimalOf(max(whole+sumDigits+scale, sumPrecision), scale), ""
}

func hasOrder(k table.Kind) bool {
	others := []table.Kind{table.Bool, table.String, table.Enum, table.UUID, table.Time, table.Duration}
	return k.IsNumber() || k.HasDate() || slices.Contains(others, k)
}

func decimalOf(precision, scale int) *connectapi.Builder {
	return connectapi.NewDecimal(scale).Parameter("connect.decimal.precision", strconv.Itoa(precision)).Optional()
}
