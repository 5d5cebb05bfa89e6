package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// comparableTypes are the base types whose values can be found by the canonical texts of a kind.
var comparableTypes = map[table.Kind][]string{
	table.Int16:     {"int2"},
	table.Int32:     {"int4"},
	table.Int64:     {"int8"},
	table.Decimal:   {"numeric"},
	table.String:    {"text", "varchar", "bpchar", "citext", "name"},
	table.UUID:      {"uuid"},
	table.Bytes:     {"bytea"},
	table.Date:      {"date"},
	table.Timestamp: {"timestamp"},
	table.Instant:   {"timestamptz"},
}

// CanBeFoundBy reports whether [OneOf] can compare the column with values of a kind.
func (c *Column) CanBeFoundBy(kind table.Kind) bool {
	return c.IsComparable() && (c.isEnum && kind == table.Enum || slices.Contains(comparableTypes[kind], c.baseName))
}

// CanBoundRanges reports whether each row has an integer in the column.
func (c *Column) CanBoundRanges() bool {
	return !c.IsNullable && c.baseSchema == "pg_catalog" && slices.Contains([]string{"int2", "int4", "int8"}, c.baseName)
}

// OneOf returns the condition that some columns have one of the values of a lookup.
func OneOf(columns []*Column, l *tablescan.Lookup) string {
	if len(columns) == 1 {
		return columns[0].oneOf(l)
	}

	var names, comparisons []string
	for i, c := range columns {
		name := fmt.Sprint("penstock_value_", i)
		names = append(names, name)
		comparisons = append(comparisons,
			fmt.Sprintf("%s OPERATOR(%s.=) %s::%s", c.operand(), QuoteName(c.operatorSchema()), name, c.baseType()))
	}

	values := l.List(func(i int, text string) string { return QuoteText(inputOf(l.Types[i], text)) })
	return fmt.Sprintf("EXISTS (SELECT FROM (VALUES %s) penstock_values (%s) WHERE %s)",
		values, strings.Join(names, ", "), strings.Join(comparisons, " AND "))
}

var elementEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// oneOf compares with an array. For a list of VALUES, the planner often scans the whole table instead of its index.
func (c *Column) oneOf(l *tablescan.Lookup) string {
	elements := make([]string, len(l.Values))
	for i, texts := range l.Values {
		elements[i] = elementEscaper.Replace(inputOf(l.Types[0], texts[0]))
	}
	array := QuoteText(`{"` + strings.Join(elements, `","`) + `"}`)
	return fmt.Sprintf("%s OPERATOR(%s.=) ANY (%s::%s[])", c.operand(), QuoteName(c.operatorSchema()), array, c.baseType())
}

// inputOf returns a canonical text as PostgreSQL reads it.
func inputOf(t *table.Type, text string) string {
	if t.Kind == table.Bytes {
		return `\x` + text
	}
	return text
}
