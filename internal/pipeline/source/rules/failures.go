package rules

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/limits/cellimits"
)

// A row on which where, add or extract fails stops its table, unless the rule has on_error: set_null. An expression that only
// fails because an input is null gives null, as in SQL. The messages name the row by its key, and quote no other value.

// failure says what has gone wrong with a row, in a clause without its values.
type failure string

func (f failure) Error() string { return string(f) }

var (
	// These are the errors that CEL has for an operand that is null.
	errorsOfNull = regexp.MustCompile(`(?i)no such overload|null|^no such key`)

	// These parts of CEL's errors have no values.
	knownErrors = regexp.MustCompile(`(division|modulus) by zero|overflow|no such overload|no such key|index out of (bounds|range)|` +
		`type conversion error|cost limit exceeded`)
)

// outcomeOf returns the result of an expression that has failed on the present values.
func (v *evaluator) outcomeOf(err error) (ref.Val, error) {
	if ofExtract, isOfExtract := errors.AsType[failure](err); isOfExtract {
		return types.NullValue, ofExtract
	}

	if at, isOfNode := errors.AsType[*types.Err](err); isOfNode && errorsOfNull.MatchString(err.Error()) && v.getsNull(at.NodeID()) {
		return types.NullValue, nil
	}
	return types.NullValue, v.fail(cmp.Or(knownErrors.FindString(err.Error()), "a value that it can't use"))
}

// getsNull reports whether a part of the expression reads a column that is null, and does not compare it with null itself.
func (v *evaluator) getsNull(nodeID int64) bool {
	part := ast.NavigateAST(v.tree) // the error of a macro has no node
	if found := ast.MatchDescendants(part, func(node ast.NavigableExpr) bool { return node.ID() == nodeID }); len(found) > 0 {
		part = found[0]
	}

	// The body of a macro such as all gets the elements of its list.
	for outer, exists := part.Parent(); exists; outer, exists = outer.Parent() {
		if outer.Kind() == ast.ComprehensionKind {
			part = outer
		}
	}

	var read, tested []string
	for _, row := range ast.MatchDescendants(part, isRow) {
		if name, use := columnAt(row); hasNull(v.values[name]) && isComparedWithNull(use) {
			tested = append(tested, name)
		} else if hasNull(v.values[name]) {
			read = append(read, name)
		}
	}
	return len(without(read, tested...)) > 0
}

func isComparedWithNull(use ast.NavigableExpr) bool {
	call, exists := use.Parent()
	isNull := func(operand ast.Expr) bool { return operand.AsIdent() == cellimits.NullVariable }
	return exists && slices.Contains([]string{operators.Equals, operators.NotEquals}, call.AsCall().FunctionName()) &&
		slices.ContainsFunc(call.AsCall().Args(), isNull)
}

func (v *evaluator) fail(cause string) error {
	return failure(fmt.Sprintf("%s has failed (%s)", v.subject, cause))
}

// hasNull reports whether a value of an expression is null, or a list with such a value.
func hasNull(value any) bool {
	if list, isList := value.(traits.Lister); isList {
		for all := list.Iterator(); all.HasNext() == types.True; {
			if hasNull(all.Next()) {
				return true
			}
		}
	}
	return value == types.NullValue
}

// unlessAllowed returns an error, or nil if it is a failure for which the rule wants null.
func (p *Projection) unlessAllowed(err error) error {
	if IsFailure(err) && p.setsNull {
		return nil
	}
	return err
}

// withRow adds the key of a row and the remedy to a failure. It returns other errors as they are.
func (p *Projection) withRow(err error, row *sourcedb.Row) error {
	if !IsFailure(err) {
		return err
	}

	return fmt.Errorf("in %s, %w. Correct the row or the table's rule. With on_error: set_null in that rule, a failure gives null, "+
		"and where then leaves the row out", p.NameRow(row), err)
}

// IsFailure reports whether an error says that a rule has failed on a row.
func IsFailure(err error) bool {
	_, isFailure := errors.AsType[failure](err)
	return isFailure
}

// NameRow returns how a message names a row: by its key as the targets have it, so that no hidden value is shown.
func (p *Projection) NameRow(row *sourcedb.Row) string {
	var key []string
	for _, i := range p.key {
		o := &p.outputs[i]
		if field, err := p.appendField(nil, o, row); err == nil {
			in := connectapi.NewReader(field)
			key = append(key, nameField(o.Name, in.Value(o.Schema.Schema)))
		}
	}
	return nameRow(key)
}

// NameKey is like NameRow for the key of a replicated row, which is null if its table has none.
func NameKey(d *tablestream.Definition, key connectapi.Value) string {
	if key.IsNull() {
		return nameRow(nil)
	}

	var fields []string
	for i, column := range d.Key {
		if field, err := key.FieldAt(i); err == nil {
			fields = append(fields, nameField(d.Columns[column].Name, field))
		}
	}
	return nameRow(fields)
}

func nameField(name string, value connectapi.Value) string {
	text, _ := table.TypeOf(value.Schema()).AppendText(nil, value) // the row is still named by the rest
	return fmt.Sprintf("%s=%.100s", name, text)
}

func nameRow(key []string) string {
	if len(key) == 0 {
		return "a row"
	}
	return "the row " + strings.Join(key, ", ")
}
