package rules

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/penstockio/penstock/connect-api/table"
)

// An expression is compiled without the types of its columns, since one rule serves many tables. In CEL, values of different
// types are simply unequal. So row.n != "4" would be true for every row of a table in which n is a number, without any error.
// Each expression is therefore reviewed with the columns of each table. The review finds the comparisons that can never be
// equal, and the places at which MySQL's BOOLEAN is used as a boolean (booleans.go).

// effect says what happens to a row if a part of a filter is true.
type effect int

const (
	rejectsRow effect = iota - 1
	unknownEffect
	admitsRow
)

func (e effect) negated() effect { return -e }

// mismatch is a comparison whose sides can never be equal.
type mismatch struct {
	text            string // follows "compares", and ends with the remedy. It has no constants, which may be personal data
	letsRowsThrough bool
}

// review is what the types of a table's columns mean for an expression.
type review struct {
	tree  *ast.AST
	table *Table

	mismatches  []mismatch
	conversions conversions
}

// operand is one side of a comparison.
type operand struct {
	ast.Expr
	typ    *cel.Type
	name   string      // of its column; empty unless it is a column, or stands for the elements of one
	column *table.Type // nil if name is empty
}

func (e *expression) review(t *Table) *review {
	r := &review{tree: e.tree, table: t, conversions: conversions{}}
	if e.isCondition {
		r.visitCondition(ast.NavigateAST(e.tree), admitsRow)
	} else {
		r.visit(ast.NavigateAST(e.tree), unknownEffect)
	}
	return r
}

// visitCondition visits a part that must be true or false.
func (r *review) visitCondition(e ast.NavigableExpr, ifTrue effect) {
	if r.operandOf(e).isMySQLBoolean() {
		r.conversions[e.ID()] = toBoolean
	}
	r.visit(e, ifTrue)
}

func (r *review) visit(e ast.NavigableExpr, ifTrue effect) {
	parts, ofParts := e.Children(), unknownEffect
	if e.Kind() == ast.ComprehensionKind { // all and exists join their conditions with && and ||
		ofParts = ifTrue
	}

	function := ""
	if e.Kind() == ast.CallKind {
		function = e.AsCall().FunctionName()
	}
	switch function {
	case operators.LogicalNot:
		r.visitCondition(parts[0], ifTrue.negated())
		return
	case operators.LogicalAnd, operators.LogicalOr:
		for _, part := range parts {
			r.visitCondition(part, ifTrue)
		}
		return
	case operators.Conditional:
		r.visitCondition(parts[0], unknownEffect)
		parts, ofParts = parts[1:], ifTrue
	case operators.Equals:
		r.compare(r.operandOf(parts[0]), r.operandOf(parts[1]), ifTrue)
	case operators.NotEquals:
		r.compare(r.operandOf(parts[0]), r.operandOf(parts[1]), ifTrue.negated())
	case operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals: // they fail on other types
		r.conversions.align(r.operandOf(parts[0]), r.operandOf(parts[1]))
	case operators.In:
		r.search(r.operandOf(parts[0]), parts[1], ifTrue)
	}

	for _, part := range parts {
		r.visit(part, ofParts)
	}
}

func (r *review) operandOf(e ast.Expr) operand {
	name := columnOf(e)
	if i := r.table.Find(name); name != "" && i >= 0 {
		column := table.TypeOf(r.table.Columns[i].Schema.Schema)
		return operand{e, celTypeOf(column), name, column}
	}
	return operand{Expr: e, typ: r.tree.GetType(e.ID())}
}

// columnOf returns the name in row.NAME or row["NAME"], and "" for any other expression.
func columnOf(e ast.Expr) string {
	switch {
	case e.Kind() == ast.SelectKind && !e.AsSelect().IsTestOnly() && e.AsSelect().Operand().AsIdent() == rowVariable:
		return e.AsSelect().FieldName()
	case e.Kind() == ast.CallKind && e.AsCall().FunctionName() == operators.Index && e.AsCall().Args()[0].AsIdent() == rowVariable:
		name, _ := e.AsCall().Args()[1].AsLiteral().(types.String)
		return string(name)
	}
	return ""
}

// search reviews the operator in.
func (r *review) search(wanted operand, list ast.NavigableExpr, ifFound effect) {
	if list.Kind() == ast.ListKind {
		for _, element := range list.Children() {
			r.compare(wanted, r.operandOf(element), ifFound)
		}
	} else if array := r.operandOf(list); array.column != nil && array.column.Kind == table.Array {
		r.compare(wanted, operand{list, celTypeOf(array.column.Elem), array.name, array.column.Elem}, ifFound)
	}
}

func (r *review) compare(a, b operand, ifEqual effect) {
	if r.conversions.align(a, b) {
		return
	}
	if a.column == nil {
		a, b = b, a
	}
	if text := whyNeverEqual(a, b); text != "" {
		r.mismatches = append(r.mismatches, mismatch{text, ifEqual != admitsRow})
	}
}

// family is a set of types whose values can be equal.
type family struct{ name, example string }

var families = map[types.Kind]family{
	types.BoolKind:      {"a boolean", "true"},
	types.IntKind:       {"a number", "1"},
	types.UintKind:      {"a number", "1"},
	types.DoubleKind:    {"a number", "1"},
	types.StringKind:    {"a text", `"abc"`},
	types.BytesKind:     {"bytes", `b"abc"`},
	types.TimestampKind: {"a timestamp", `timestamp("2024-02-29T00:00:00Z")`},
	types.DurationKind:  {"a duration", `duration("1h")`},
	types.ListKind:      {"a list", "[1, 2]"},
	types.MapKind:       {"a map", `{"a": 1}`},
}

// whyNeverEqual returns the text of a mismatch, or "" if a may be equal to b. CEL itself refuses a mismatch without a column.
func whyNeverEqual(a, b operand) string {
	const maxCharLength = 10 << 20 // a bpchar without a length reports more, and is not padded

	own, other := families[a.typ.Kind()], families[b.typ.Kind()]
	if a.column == nil || other.name == "" {
		return ""
	}
	if own != other {
		return fmt.Sprintf("column %s, which has %s, with %s, and those are never equal. Compare it with a value such as %s",
			a.name, own.name, other.name, own.example)
	}

	literal, isText := b.AsLiteral().(types.String)
	text, length := string(literal), lengthOf(a.column.Schema)
	isPadded := a.column.SourceType() == "BPCHAR" && length > 0 && length <= maxCharLength
	switch {
	case isText && isPadded && utf8.RuneCountInString(text) < length:
		return fmt.Sprintf("column %s, which is padded with blanks to %d characters, with a shorter text, and those are never "+
			"equal. Remove the blanks, as in row.%[1]s.trim()", a.name, length)
	case isText && a.column.SourceType() == "UUID" && text != strings.ToLower(text):
		return fmt.Sprintf("column %s, which has a UUID in lower case, with capital letters, and those are never equal. "+
			"Write the UUID in lower case", a.name)
	}
	return ""
}
