package rules

import (
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// MySQL's BOOLEAN is a TINYINT, and expressions see it as a number. Where an expression uses it as a boolean, the expression is
// compiled again for that table, with MySQL's conversions: true is 1, false is 0, and a condition holds for any number but 0.

// These functions leave values of other types as they are, such as null. No user can write their names.
const toBoolean, toNumber = "@boolean", "@number"

func conversionFunction(name string, convert func(ref.Val) ref.Val) cel.EnvOption {
	return cel.Function(name, cel.Overload(name+"_dyn", []*cel.Type{cel.DynType}, cel.DynType, cel.UnaryBinding(convert)))
}

func booleanOf(value ref.Val) ref.Val {
	if n, isNumber := value.(types.Int); isNumber {
		return types.Bool(n != 0)
	}
	return value
}

func numberOf(value ref.Val) ref.Val {
	switch isTrue, isBoolean := value.(types.Bool); {
	case !isBoolean:
		return value
	case bool(isTrue):
		return types.IntOne
	}
	return types.IntZero
}

// isMySQLBoolean ignores the width in TINYINT(1), which MySQL does not report for all columns.
func (o operand) isMySQLBoolean() bool {
	return o.column != nil && o.column.Kind.IsInteger() && strings.HasPrefix(o.column.SourceType(), "TINYINT")
}

// conversions has the function to apply to some parts of an expression, by their IDs.
type conversions map[int64]string

// align converts a boolean that is compared with MySQL's BOOLEAN, and reports whether it has.
func (c conversions) align(a, b operand) bool {
	if b.isMySQLBoolean() {
		a, b = b, a
	}
	if !a.isMySQLBoolean() || b.typ.Kind() != types.BoolKind {
		return false
	}

	c[b.ID()] = toNumber
	return true
}

// applyTo changes a parsed expression. A literal stays one, so that the source can still evaluate its comparison.
func (c conversions) applyTo(parsed *ast.AST) {
	factory, lastID := ast.NewExprFactory(), ast.MaxID(parsed)
	ast.PostOrderVisit(parsed.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		switch function := c[e.ID()]; {
		case function == "":
		case e.Kind() == ast.LiteralKind:
			e.SetKindCase(factory.NewLiteral(e.ID(), numberOf(e.AsLiteral())))
		default:
			lastID++
			argument := factory.NewUnspecifiedExpr(lastID)
			argument.SetKindCase(e)
			e.SetKindCase(factory.NewCall(e.ID(), function, argument))
		}
	}))
}
