package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/limits/cellimits"
)

const rowVariable = "row"

var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cellimits.NewEnv(cel.Variable(rowVariable, cel.MapType(cel.StringType, cel.DynType)),
		conversionFunction(toBoolean, booleanOf), conversionFunction(toNumber, numberOf))
})

// expression is a compiled expression over a row.
type expression struct {
	text    string
	program cel.Program
	tree    *ast.AST
	result  *cel.Type

	isCondition bool

	columns      []string // that it names
	required     []string // those of them that it does not test for with has
	usesWholeRow bool     // it also uses the row in other ways, such as with a computed name
}

func check(env *cel.Env, text string, converted conversions) (*cel.Ast, error) {
	parsed, issues := env.Parse(text)
	if issues.Err() == nil {
		if err := cellimits.Prepare(parsed); err != nil {
			return nil, err
		}
		converted.applyTo(parsed.NativeRep())
		parsed, issues = env.Check(parsed)
	}
	if issues.Err() == nil {
		return parsed, nil
	}

	issue := issues.Errors()[0]
	message := issue.Message
	if strings.HasPrefix(message, "undeclared reference") {
		message, _, _ = strings.Cut(message, " (")
		message += "; a column is written as row.NAME"
	}
	return nil, fmt.Errorf("at character %d of %q: %s", issue.Location.Column()+1, text, message)
}

func compile(text string) (*expression, error) { return compileWith(text, nil) }

func compileWith(text string, converted conversions) (*expression, error) {
	env, err := environment()
	if err != nil {
		return nil, err
	}
	checked, err := check(env, text, converted)
	if err != nil {
		return nil, err
	}

	e := &expression{text: text, tree: checked.NativeRep(), result: checked.OutputType()}
	e.findColumns(checked)
	e.program, err = cellimits.Program(env, checked)
	return e, err
}

func compileCondition(text string) (*expression, error) {
	e, err := compile(text)
	if err != nil {
		return nil, err
	}
	if !e.result.IsAssignableType(cel.BoolType) {
		return nil, fmt.Errorf("%q has the type %s, but must be true or false", text, e.result)
	}

	e.isCondition = true
	return e, nil
}

func (e *expression) findColumns(checked *cel.Ast) {
	var tested []string
	for _, row := range ast.MatchDescendants(ast.NavigateAST(checked.NativeRep()), isRow) {
		name, use := columnAt(row)
		if name != "" && use.Kind() == ast.SelectKind && use.AsSelect().IsTestOnly() {
			tested = append(tested, name)
		}

		if name == "" {
			e.usesWholeRow = true
		} else {
			e.columns = addTo(e.columns, name)
		}
	}
	e.required = slices.DeleteFunc(slices.Clone(e.columns), func(name string) bool { return slices.Contains(tested, name) })
}

func isRow(node ast.NavigableExpr) bool { return node.AsIdent() == rowVariable }

// columnAt returns the column that a use of the row names, and the node that reads it. The name is empty for any other use.
func columnAt(row ast.NavigableExpr) (name string, use ast.NavigableExpr) {
	switch parent, hasParent := row.Parent(); {
	case !hasParent:
	case parent.Kind() == ast.SelectKind:
		return parent.AsSelect().FieldName(), parent
	case parent.Kind() == ast.CallKind && parent.AsCall().FunctionName() == operators.Index:
		literal, _ := parent.AsCall().Args()[1].AsLiteral().(types.String)
		return string(literal), parent
	}
	return "", nil
}

// evaluator evaluates an expression on the rows of one table.
type evaluator struct {
	*expression
	subject string // what a message calls it
	inputs  []input
	missing string // a required column that the table lacks
	values  map[string]any
}

// input is a column that an expression reads.
type input struct {
	name   string
	column int
	typ    *table.Type

	extracted *extractor // if it is set, column is the one with the JSON, or -1
}

func (in input) fieldIn(row *sourcedb.Row) ([]byte, error) {
	if in.extracted != nil {
		return in.extracted.fieldIn(row)
	}
	return row.Value(in.column), nil
}

func (e *expression) bind(t *Table) *evaluator {
	v := &evaluator{expression: e, values: map[string]any{}}
	names := e.columns
	if e.usesWholeRow {
		for _, c := range t.Columns {
			names = addTo(names, c.Name)
		}
	}

	for _, name := range names {
		if i := t.Find(name); i >= 0 {
			v.inputs = append(v.inputs, input{name: name, column: i, typ: table.TypeOf(t.Columns[i].Schema.Schema)})
		} else if slices.Contains(e.required, name) {
			v.missing = name
		}
	}
	return v
}

// describeInputs returns a text that changes when the expression may give other results for the same rows.
func (v *evaluator) describeInputs(t *Table) (parts []string) {
	for _, in := range v.inputs {
		parts = append(parts, in.name, t.Columns[in.column].ID, textForm(in.typ))
	}
	return parts
}

// ResolveName implements [cel.Activation].
func (v *evaluator) ResolveName(name string) (any, bool) {
	if name == rowVariable {
		return v.values, true
	}
	return types.NullValue, name == cellimits.NullVariable
}

// Parent implements [cel.Activation].
func (v *evaluator) Parent() cel.Activation { return nil }

// evaluate returns the result for a row. After a failure that is null.
func (v *evaluator) evaluate(row *sourcedb.Row) (ref.Val, error) { return v.evaluateWith(row, nil) }

// evaluateWith is like evaluate, but takes the values of some columns from a map.
func (v *evaluator) evaluateWith(row *sourcedb.Row, given map[string]ref.Val) (ref.Val, error) {
	defer clear(v.values)
	for _, in := range v.inputs {
		if value, isGiven := given[in.name]; isGiven {
			v.values[in.name] = value
		} else if field, err := in.fieldIn(row); err != nil {
			v.values[in.name] = types.WrapErr(err) // it only counts if the result depends on it
		} else {
			reader := connectapi.NewReader(field)
			v.values[in.name] = valueOf(in.typ, reader.Value(in.typ.Schema))
		}
	}

	result, _, err := v.program.Eval(v)
	if err != nil {
		return v.outcomeOf(err)
	}
	return result, nil
}

// celTypeOf returns the type that expressions see for a column. What has no other is its text.
func celTypeOf(t *table.Type) *cel.Type {
	const maxIntDigits = 18
	isWhole := t.Kind == table.Decimal && t.HasScale && t.Scale == 0 && t.Precision > 0 && t.Precision <= maxIntDigits

	switch {
	case t.Kind == table.Bool:
		return cel.BoolType
	case t.Kind.IsInteger(), isWhole, t.Kind == table.Decimal && strings.HasPrefix(t.SourceType(), "BIGINT"):
		return cel.IntType
	case t.Kind.IsNumber():
		return cel.DoubleType
	case t.Kind == table.Bytes:
		return cel.BytesType
	case t.Kind.HasDate():
		return cel.TimestampType
	case t.Kind == table.Array:
		return anyList
	}
	return cel.StringType
}

var anyList = cel.ListType(cel.DynType)

func valueOf(t *table.Type, value connectapi.Value) ref.Val {
	if value.IsNull() {
		return types.NullValue
	}

	var result any
	var err error
	switch want := celTypeOf(t); {
	case want == cel.TimestampType:
		result, err = t.Time(value)
	case want == anyList:
		return listOf(t, value)
	case want != cel.StringType && t.Kind != table.Decimal:
		result, err = value.Decode()
	default:
		var text []byte
		text, err = t.AppendText(nil, value)
		result = parseAs(want, string(text))
	}

	if err != nil {
		return types.WrapErr(err)
	}
	return types.DefaultTypeAdapter.NativeToValue(result)
}

func parseAs(want *cel.Type, text string) any {
	if want == cel.StringType {
		return text
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && want == cel.IntType {
		return n
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && want == cel.IntType {
		return n
	}
	f, _ := strconv.ParseFloat(text, 64) // a number that is too large becomes infinite
	return f
}

func listOf(t *table.Type, value connectapi.Value) ref.Val {
	var elements []ref.Val
	reader := value.Reader()
	for count := reader.Block(t.Schema); count > 0; count = reader.Block(t.Schema) {
		for range count {
			elements = append(elements, valueOf(t.Elem, reader.Value(t.Elem.Schema)))
		}
	}
	return types.NewRefValList(types.DefaultTypeAdapter, elements)
}

var instantSchema = connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.time.ZonedTimestamp").Version(1).
	Optional().MustBuild()

// resultSchema returns the schema of a computed column. It is text unless the types of the columns tell another one.
func (v *evaluator) resultSchema() *connectapi.Schema {
	var variables []cel.EnvOption
	for _, in := range v.inputs {
		variables = append(variables, cel.Variable(rowVariable+"."+in.name, celTypeOf(in.typ)))
	}

	result := v.result
	env, _ := environment() // it has compiled the expression
	if typed, err := env.Extend(variables...); err == nil {
		if checked, err := check(typed, v.text, nil); err == nil {
			result = checked.OutputType()
		}
	}

	switch result.Kind() {
	case types.BoolKind:
		return connectapi.OptionalBooleanSchema
	case types.IntKind:
		return connectapi.OptionalInt64Schema
	case types.DoubleKind:
		return connectapi.OptionalFloat64Schema
	case types.BytesKind:
		return connectapi.OptionalBytesSchema
	case types.TimestampKind:
		return instantSchema
	}
	return connectapi.OptionalStringSchema
}

// appendResult appends the result for a row as an optional field of the type that resultSchema has chosen. After an error
// it has appended null.
func (v *evaluator) appendResult(dst []byte, schema *connectapi.Schema, row *sourcedb.Row) ([]byte, error) {
	result, err := v.evaluate(row)
	if err != nil || result == types.NullValue {
		return connectapi.AppendNull(dst), err
	}

	value := result.Value()
	if at, isTime := value.(time.Time); isTime {
		value = at.UTC().Format(time.RFC3339Nano)
	} else if schema.Type() == connectapi.TypeString {
		value = result.ConvertToType(types.StringType).Value()
	}

	extended, err := connectapi.AppendField(dst, schema, value)
	if err != nil {
		return connectapi.AppendNull(dst), v.fail("its result has another type than its column")
	}
	return extended, nil
}
