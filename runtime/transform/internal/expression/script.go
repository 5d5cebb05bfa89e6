package expression

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// scriptToken matches what all three languages read alike: names, short decimal numbers, strings without escapes and
// placeholders, and some operators.
var scriptToken = regexp.MustCompile(`^(?:[ \t]+|[A-Za-z_]\w*|-?(?:0|[1-9]\d{0,14})(?:\.\d{1,14})?\b|` +
	`'[^'\\\n]*'|"[^"\\$\n]*"|[=!]==?|[<>]=?|&&|\|\||[!?:().+])`)

// javaMembers are names for which a script gets a member of the Java object, and not the field of the record.
var javaMembers = []string{"class", "metaClass", "properties", "schema", "values"}

// translate returns the CEL for a script.
func translate(env *cel.Env, language Language, script string) (string, error) {
	t := &translator{language: language}
	parsed, issues := env.Parse(t.tokens(script))
	if issues.Err() != nil {
		t.refuse("its syntax")
		return "", t.err
	}

	translated := t.expression(parsed.NativeRep().Expr())
	return translated, t.err
}

// translator writes a script, which CEL's parser has read, as CEL with the meaning of the script.
type translator struct {
	language Language
	err      error // the first one
}

func (t *translator) refuse(what string) string {
	if t.err == nil {
		t.err = fmt.Errorf("scripts are not run but translated, and %s can't be; set language=cel and write it in CEL, "+
			"such as has(value.after) && value.after.status in ['new', 'paid'] (see docs/connectors/transforms.md)", what)
	}
	return ""
}

// tokens checks the tokens of a script, and returns them as CEL's parser reads them.
func (t *translator) tokens(script string) string {
	var tokens []string
	for rest := strings.TrimSuffix(script, ";"); rest != ""; {
		token := scriptToken.FindString(rest)
		isLongNumber := len(token) > exactDigits+1 && strings.Trim(token, "-.0123456789") == ""
		if token == "" || isLongNumber {
			return t.refuse(fmt.Sprintf("%.20q", rest))
		}
		rest = rest[len(token):]

		switch {
		case strings.TrimSpace(token) == "":
		case token == "!" && len(tokens) > 0 && tokens[len(tokens)-1] == "!": // CEL's parser would drop both
			return t.refuse("!!")
		case t.language == JavaScript && (token == "===" || token == "!=="):
			tokens = append(tokens, token[:2])
		default:
			tokens = append(tokens, token)
		}
	}
	return strings.Join(tokens, " ")
}

// expression translates a condition, a value, or a choice between them.
func (t *translator) expression(e ast.Expr) string {
	call := e.AsCall()
	switch args := call.Args(); {
	case call.FunctionName() == operators.Conditional:
		return fmt.Sprintf("(%s ? %s : %s)", t.condition(args[0]), t.expression(args[1]), t.expression(args[2]))
	case call.FunctionName() == operators.Add:
		return t.concatenation(e)
	case e.Kind() == ast.CallKind && !isGetter(call.FunctionName()):
		return t.condition(e)
	}
	return t.value(e)
}

// concatenation translates a + b as the result of a script, where only strings are of use.
func (t *translator) concatenation(e ast.Expr) string {
	if call := e.AsCall(); call.FunctionName() == operators.Add {
		return t.concatenation(call.Args()[0]) + " + " + t.value(call.Args()[1])
	}
	return t.value(e)
}

func (t *translator) condition(e ast.Expr) string {
	call := e.AsCall()
	name, args := call.FunctionName(), call.Args()
	symbol, _ := operators.FindReverse(name)

	switch name {
	case operators.LogicalAnd, operators.LogicalOr:
		return fmt.Sprintf("(%s %s %s)", t.condition(args[0]), symbol, t.condition(args[1]))
	case operators.LogicalNot:
		return fmt.Sprintf("!(%s)", t.condition(args[0]))
	case operators.Equals, operators.NotEquals:
		return fmt.Sprintf("(%s(%s, %s, false) %s 0)", compareName, t.value(args[0]), t.value(args[1]), symbol)
	case operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals:
		return fmt.Sprintf("(%s(%s, %s, true) %s 0)", compareName, t.value(args[0]), t.value(args[1]), symbol)
	case "startsWith", "endsWith", "contains", "includes":
		if call.IsMemberFunction() && len(args) == 1 {
			name = strings.Replace(name, "includes", "contains", 1)
			return fmt.Sprintf("%s.%s(%s)", t.value(call.Target()), name, t.value(args[0]))
		}
	case "":
		return t.refuse("a value that stands for a condition")
	}
	return t.refuse("this use of " + cmp.Or(symbol, name))
}

// value translates a literal, a variable, or a field.
func (t *translator) value(e ast.Expr) string {
	call := e.AsCall()
	switch {
	case e.Kind() == ast.LiteralKind:
		return literal(e.AsLiteral())
	case slices.Contains([]string{"key", "value", "topic"}, e.AsIdent()):
		return e.AsIdent()
	case e.Kind() == ast.IdentKind:
		return t.refuse("this use of " + e.AsIdent())

	case e.Kind() == ast.SelectKind && !e.AsSelect().IsTestOnly():
		name := e.AsSelect().FieldName()
		if slices.Contains(javaMembers, name) {
			return t.refuse("a field named " + name)
		}
		return t.value(e.AsSelect().Operand()) + "." + name

	case t.language == Groovy && isGetter(call.FunctionName()) && len(call.Args()) == 1:
		target, name := t.value(call.Target()), t.value(call.Args()[0])
		if call.FunctionName() == "get" {
			return fmt.Sprintf("%s[%s]", target, name)
		}
		return fmt.Sprintf("%s(%s, %s)", typedGetterName, target, name)

	case t.language == Groovy && call.FunctionName() == "name" && strings.HasSuffix(call.Target().AsIdent(), "Schema"):
		return call.Target().AsIdent() + ".name"
	}

	symbol, _ := operators.FindReverse(call.FunctionName())
	return t.refuse("this use of " + cmp.Or(symbol, call.FunctionName(), "a function"))
}

// isGetter reports whether a method of Java's Struct returns a field.
func isGetter(method string) bool {
	kind, isGet := strings.CutPrefix(method, "get")
	return isGet && slices.Contains([]string{"", "String", "Struct", "Boolean", "Int16", "Int32", "Int64"}, kind)
}

// typedGetterName is the function for getString and the like. Unlike get, they do not replace null by a default.
const typedGetterName = "getWithoutDefault"

func typedGetterFunction() cel.EnvOption {
	binding := cel.BinaryBinding(func(target, name ref.Val) ref.Val {
		s, ok := target.(*structValue)
		if !ok {
			return types.NewErr("a value of the type %s has no field %v", target.Type().TypeName(), name)
		}
		return s.field(name, smt.NullConfig{})
	})

	parameters := []*cel.Type{cel.DynType, cel.StringType}
	return cel.Function(typedGetterName, cel.Overload(typedGetterName, parameters, cel.DynType, binding))
}

func literal(v ref.Val) string {
	switch v := v.(type) {
	case types.Null:
		return "null"
	case types.String:
		return strconv.Quote(string(v))
	case types.Double:
		return strconv.FormatFloat(float64(v), 'e', -1, 64)
	}
	return fmt.Sprint(v.Value())
}
