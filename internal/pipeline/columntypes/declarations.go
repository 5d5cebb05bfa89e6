package columntypes

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// synonyms maps the aliases of a type to one canonical name.
var synonyms = map[string]string{
	"int2": "smallint", "smallserial": "smallint",
	"int4": "int", "integer": "int", "serial": "int", "integer unsigned": "int unsigned",
	"int8": "bigint", "bigserial": "bigint",
	"float4": "real", "float8": "double", "double precision": "double", "numeric": "decimal", "bool": "boolean",
	"bpchar": "char", "character": "char", "character varying": "varchar", "bit varying": "varbit",
	"timestamp without time zone": "timestamp", "timestamp with time zone": "timestamptz",
	"time without time zone": "time", "time with time zone": "timetz",
}

// These parameters of a schema describe the column's type in its database.
const (
	typeParameter   = "__debezium.source.column.type"
	lengthParameter = "__debezium.source.column.length"
	scaleParameter  = "__debezium.source.column.scale"
)

var arguments = regexp.MustCompile(`\s*\(\s*(\d{1,9})\s*(?:,\s*(-?\d{1,9})\s*)?\)`)

// declaration is a type as SQL writes it.
type declaration struct {
	name        string // canonical
	size, scale int    // -1 if it has none
	isArray     bool
}

func parseDeclaration(text string) declaration {
	d := declaration{size: -1, scale: -1}
	if found := arguments.FindStringSubmatch(text); found != nil {
		d.size, _ = strconv.Atoi(found[1])
		d.scale, _ = strconv.Atoi(cmp.Or(found[2], "-1"))
		text = strings.Replace(text, found[0], "", 1)
	}

	text, d.isArray = strings.CutSuffix(strings.TrimSuffix(strings.ToLower(text), " zerofill"), "[]")
	text = strings.TrimPrefix(text, "_")
	d.name = cmp.Or(synonyms[text], text)
	return d
}

// IsDeclaredAs reports whether the source has declared a column with a type. A type without a length stands for all lengths.
func IsDeclaredAs(t *table.Type, text string) bool {
	wanted := parseDeclaration(text)
	if parseDeclaration(t.SourceType()).name != wanted.name || wanted.isArray != (t.Kind == table.Array) {
		return false
	}

	length, _ := t.Schema.Parameter(lengthParameter)
	digits, hasDigits := t.Schema.Parameter(scaleParameter)
	if isTemporal := t.Kind.HasDate() || t.Kind == table.Time || t.Kind == table.ZonedTime; hasDigits && isTemporal {
		length = digits // PostgreSQL reports the fractional digits of seconds as a scale
	}
	has := func(text string, n int) bool { return n < 0 || cmp.Or(text, "0") == strconv.Itoa(n) }
	return has(length, wanted.size) && has(digits, wanted.scale)
}

// Matches reports whether an entry of types is meant for a column. It may name a renamed column in either way.
func Matches(rule tablestream.TypeRule, of tablestream.Name, c tablestream.Column) bool {
	isNamed := func(name string) bool { return rule.MatchesName(tablestream.ColumnName{Table: of, Column: name}) }
	hasType := rule.From == "" || IsDeclaredAs(table.TypeOf(c.Schema.Schema), rule.From)
	return hasType && (isNamed(c.Name) || isNamed(c.NameInRules()))
}
