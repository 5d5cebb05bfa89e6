package rules

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A load lets the source evaluate what it can of a filter, so that an index can spare it most of the table. The filter still
// decides on each row that arrives, so the SQL only has to select at least the wanted rows. Negations are moved down to the
// comparisons, and whatever can't be translated counts as true. Only these comparisons of a column with a constant are translated:
//
//	integers  all
//	booleans  all, in PostgreSQL
//	texts     equality with printable ASCII. Collations and padding make more texts equal, and each encoding has those characters
//	times     all but inequality, in PostgreSQL, and for MySQL's DATETIME and DATE
//
// Floats, decimals and enums compare differently in SQL. A test for null is not translated, since a value that a field can't hold
// may become null.

// Prefilter returns a condition in a dialect of SQL that each row of a table meets which passes the filter. It returns "" if it finds none.
func (p *Projection) Prefilter(t *Table, dialect string) string {
	if p.where == nil || dialect != tablestream.PostgreSQL && dialect != tablestream.MySQL {
		return ""
	}
	return translator{t, p.where.inputs, dialect == tablestream.PostgreSQL}.condition(p.where.tree.Expr(), true)
}

// translator turns a filter into SQL. In its results, "" stands for all rows.
type translator struct {
	table        *Table
	inputs       []input
	isPostgreSQL bool
}

var (
	sqlOperators = map[string]string{
		operators.Equals: "=", operators.NotEquals: "<>",
		operators.Less: "<", operators.LessEquals: "<=",
		operators.Greater: ">", operators.GreaterEquals: ">=",
	}
	negatedOperators  = map[string]string{"=": "<>", "<>": "=", "<": ">=", "<=": ">", ">": "<=", ">=": "<"}
	mirroredOperators = map[string]string{"=": "=", "<>": "<>", "<": ">", "<=": ">=", ">": "<", ">=": "<="}
)

// condition selects the rows for which an expression has the wanted result.
func (x translator) condition(e ast.Expr, wanted bool) string {
	if e.Kind() == ast.SelectKind {
		return x.comparison(e, "=", types.Bool(wanted))
	}

	operator := func(o string) string {
		if wanted {
			return o
		}
		return negatedOperators[o]
	}
	switch function, args := e.AsCall().FunctionName(), e.AsCall().Args(); {
	case function == operators.LogicalNot:
		return x.condition(args[0], !wanted)

	case function == operators.LogicalAnd, function == operators.LogicalOr:
		parts := []string{x.condition(args[0], wanted), x.condition(args[1], wanted)}
		if (function == operators.LogicalAnd) == wanted {
			return allOf(parts...)
		}
		return anyOf(parts...)

	case function == operators.In && wanted:
		var parts []string
		for _, element := range args[1].AsList().Elements() {
			parts = append(parts, x.comparison(args[0], "=", constantOf(element)))
		}
		return anyOf(parts...)

	case sqlOperators[function] != "":
		o := operator(sqlOperators[function])
		return cmp.Or(x.comparison(args[0], o, constantOf(args[1])), x.comparison(args[1], mirroredOperators[o], constantOf(args[0])))
	}
	return ""
}

func allOf(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " AND ")
}

func anyOf(parts ...string) string {
	if len(parts) == 0 || slices.Contains(parts, "") {
		return ""
	}
	return "(" + strings.Join(parts, " OR ") + ")"
}

// constantOf returns the value of a literal or of timestamp("…"), and otherwise nil.
func constantOf(e ast.Expr) any {
	if call := e.AsCall(); call.FunctionName() == overloads.TypeConvertTimestamp && len(call.Args()) == 1 {
		if text, isText := call.Args()[0].AsLiteral().(types.String); isText {
			return text.ConvertToType(types.TimestampType)
		}
	}
	return e.AsLiteral()
}

// These match the names that the sources have for their types, and the texts that need no escape in any mode of SQL.
var (
	integerTypes = regexp.MustCompile(`^(INT[248]|(SMALL|BIG)?SERIAL|(TINY|SMALL|MEDIUM)?INT( UNSIGNED)?|BIGINT)$`)
	plainText    = regexp.MustCompile(`^[\w .,:/+-]+$`)
)

// comparison selects the rows in which a column compares with a constant.
func (x translator) comparison(e ast.Expr, operator string, constant any) string {
	field := e.AsSelect()
	index := x.table.Find(field.FieldName())
	if e.Kind() != ast.SelectKind || field.IsTestOnly() || field.Operand().AsIdent() != rowVariable || index < 0 {
		return ""
	}
	if slices.ContainsFunc(x.inputs, func(in input) bool { return in.name == field.FieldName() && in.extracted != nil }) {
		return ""
	}
	name, t := x.quote(x.table.Columns[index].Name), table.TypeOf(x.table.Columns[index].Schema.Schema)

	var sql string
	switch value := constant.(type) {
	case types.Int:
		if t.Kind.IsInteger() && integerTypes.MatchString(t.SourceType()) {
			sql = x.compare(name, operator, fmt.Sprint(int64(value)))
		}
	case types.Bool:
		if t.Kind == table.Bool && x.isPostgreSQL && t.SourceType() == "BOOL" {
			sql = x.compare(name, operator, fmt.Sprint(bool(value)))
		}
	case types.String:
		isText := t.IsText() && (t.SourceType() == "TEXT" || t.SourceType() == "VARCHAR")
		if isText && operator == "=" && plainText.MatchString(string(value)) {
			sql = x.compare(name, operator, "'"+string(value)+"'")
		}
	case types.Timestamp:
		sql = x.compareTimes(name, t, operator, value.UTC())
	}

	if operator == "<>" { // in a filter, null differs from each constant
		return anyOf(sql, name+" IS NULL")
	}
	return sql
}

// compareTimes leaves a margin of a day, for fields that are less precise than their columns. It also selects the times that a field may
// not hold, such as infinity and zero dates, since the filter sees a substitute for those.
func (x translator) compareTimes(name string, t *table.Type, operator string, at time.Time) string {
	known := []string{"DATE", "DATETIME"}
	if x.isPostgreSQL {
		known = []string{"DATE", "TIMESTAMP", "TIMESTAMPTZ"}
	}
	mayMeetEpoch := !x.isPostgreSQL && (operator[0] == '<' || at.Year() <= 1970) // an impossible date of any year may become 1970-01-01
	if !t.Kind.HasDate() || !slices.Contains(known, t.SourceType()) || operator == "<>" || mayMeetEpoch || at.Year() < 1700 || at.Year() > 2200 {
		return ""
	}

	day := func(days int) string { return at.AddDate(0, 0, days).Format("'2006-01-02'") }
	var near []string
	if operator[0] != '<' {
		near = append(near, x.compare(name, ">=", day(-1)))
	}
	if operator[0] != '>' {
		near = append(near, x.compare(name, "<", day(2)))
	}
	return anyOf(allOf(near...), x.compare(name, "<", "'1678-01-01'"), x.compare(name, ">", "'2262-01-01'"))
}

// compare names the schema of PostgreSQL's operator. Otherwise any user who may create one on the search path could have it called.
func (x translator) compare(name, operator, literal string) string {
	if x.isPostgreSQL {
		operator = "OPERATOR(pg_catalog." + operator + ")"
	}
	return name + " " + operator + " " + literal
}

func (x translator) quote(name string) string {
	mark := "`"
	if x.isPostgreSQL {
		mark = `"`
	}
	return mark + strings.ReplaceAll(name, mark, mark+mark) + mark
}
