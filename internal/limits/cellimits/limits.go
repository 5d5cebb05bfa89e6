package cellimits

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/functions"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"

	"github.com/penstockio/penstock/internal/limits/regexpsize"
)

// MaxNesting is how deep lists, maps and types may be nested.
const MaxNesting = 8

const (
	maxLength      = 20_000  // of an expression, in characters
	maxCost        = 200_000 // of one evaluation: about one for each operation, or for ten characters that it handles
	maxReplacement = 32      // bytes

	maxTextBytes = 10 * maxCost // of an argument of textFunctions

	maxPatternInstructions = 2000 // of all regular expressions of an expression

	// maxSearchSteps limits the length of a text times the size of what is searched in it.
	maxSearchSteps = 100_000_000

	maxLoops            = 3
	maxComputedElements = 16 // of all lists and maps of an expression with loops
)

// costEstimator charges for + and for conversions between strings and bytes by the size of their results. CEL only does
// that if it knows the types beforehand, which it does not for fields.
type costEstimator struct{}

// CallCost returns nil for the calls that CEL estimates itself.
func (costEstimator) CallCost(function, _ string, args []ref.Val, result ref.Val) *uint64 {
	sized, ok := result.(interface{ Size() ref.Val })
	isConversion := (function == "bytes" || function == "string") && args[0].Type() != result.Type()
	if !ok || function != operators.Add && !isConversion {
		return nil
	}
	if _, isAccumulator := result.(traits.MutableLister); isAccumulator { // map and filter add one element at a time
		return nil
	}

	size, _ := sized.Size().(types.Int)
	return new(1 + uint64(size)/10)
}

// textFunctions take 4 to 33 times the memory of their text, and their costs are only counted afterwards.
var textFunctions = []string{
	"charAt", "indexOf", "lastIndexOf", "lowerAscii", "replace", "reverse", "split", "strings.quote", "substring", "upperAscii",
}

// limitTextFunctions returns an environment whose textFunctions refuse long texts.
func limitTextFunctions(env *cel.Env) (*cel.Env, error) {
	var options []cel.EnvOption
	for _, name := range textFunctions {
		function := env.Functions()[name]
		bindings, err := function.Bindings()
		if err != nil {
			return nil, err
		}

		for _, o := range function.OverloadDecls() {
			declare := cel.Overload
			if o.IsMemberFunction() {
				declare = cel.MemberOverload
			}
			i := slices.IndexFunc(bindings, func(b *functions.Overload) bool { return b.Operator == o.ID() })
			limited := cel.FunctionBinding(withTextLimit(name, bindings[i]))
			options = append(options, cel.Function(name, declare(o.ID(), o.ArgTypes(), o.ResultType(), limited)))
		}
	}
	return env.Extend(options...)
}

func withTextLimit(name string, original *functions.Overload) functions.FunctionOp {
	return func(args ...ref.Val) ref.Val {
		for _, arg := range args {
			if text, _ := arg.(types.String); len(text) > maxTextBytes {
				return types.NewErr("%s has met a text of %d bytes, and its limit is %d", name, len(text), maxTextBytes)
			}
		}

		if name == "indexOf" || name == "lastIndexOf" {
			text, _ := args[0].(types.String)
			part, _ := args[1].(types.String)
			if err := checkSearch(name, len(text), len(part)); err != nil {
				return err
			}
		}

		switch {
		case original.Unary != nil:
			return original.Unary(args[0])
		case original.Binary != nil:
			return original.Binary(args[0], args[1])
		}
		return original.Function(args...)
	}
}

// checkSearch returns an error if a search could take long, and otherwise nil.
func checkSearch(function string, textBytes, searchedSize int) ref.Val {
	if textBytes*searchedSize <= maxSearchSteps {
		return nil
	}
	return types.NewErr("%s has met a text of %d bytes, and for this search its limit is %d",
		function, textBytes, maxSearchSteps/searchedSize)
}

// limitMatches returns the option with which matches refuses texts for which it could take long.
func limitMatches() cel.ProgramOption {
	compile := func(call interpreter.InterpretableCall, pattern string) (interpreter.InterpretableCall, error) {
		compiled, err := regexp.Compile(pattern)
		if err != nil {
			return nil, err
		}

		instructions := regexpsize.Instructions(pattern)
		return interpreter.NewCall(call.ID(), call.Function(), call.OverloadID(), call.Args(), func(args ...ref.Val) ref.Val {
			text, isText := args[0].(types.String)
			if !isText {
				return types.NoSuchOverloadErr()
			}
			if err := checkSearch("matches", len(text), instructions); err != nil {
				return err
			}
			return types.Bool(compiled.MatchString(string(text)))
		}), nil
	}

	return cel.OptimizeRegex(
		&interpreter.RegexOptimization{OverloadID: overloads.Matches, RegexIndex: 1, Factory: compile},
		&interpreter.RegexOptimization{OverloadID: overloads.MatchesString, RegexIndex: 1, Factory: compile},
	)
}

// checkCalls refuses the functions that could fill the memory in one call, since costs are only counted afterwards.
func checkCalls(parsed *cel.Ast) (err error) {
	ast.PostOrderVisit(parsed.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		switch name, args := e.AsCall().FunctionName(), e.AsCall().Args(); {
		case name == "join", name == "format":
			err = fmt.Errorf("%s is not available, since its result has no limit; use +", name)
		case name == "replace" && len(args) > 1:
			if text, ok := args[1].AsLiteral().(types.String); !ok || len(text) > maxReplacement {
				err = fmt.Errorf("the new text of replace is limited to a literal of %d bytes", maxReplacement)
			}
		}
	}))
	return err
}

// checkPatterns refuses regular expressions that take much memory. Those from records could be of any size.
func checkPatterns(parsed *cel.Ast) (err error) {
	instructions := 0
	ast.PostOrderVisit(parsed.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		args := e.AsCall().Args()
		if err != nil || e.AsCall().FunctionName() != "matches" || len(args) == 0 {
			return
		}

		pattern, isLiteral := args[len(args)-1].AsLiteral().(types.String)
		instructions += regexpsize.Instructions(string(pattern))
		if !isLiteral {
			err = errors.New("the regular expression of matches must be a literal")
		} else if instructions > maxPatternInstructions {
			err = errors.New("the regular expressions are too large: shorten them, or lower the counts of repetitions such as {1000}")
		}
	}))
	return err
}

// checkNesting refuses values whose types are nested deeply. The time for checking those grows with the cube of their depth.
func checkNesting(parsed *cel.Ast) error {
	if nesting(ast.NavigateAST(parsed.NativeRep())) > MaxNesting {
		return fmt.Errorf("lists, maps and calls of type may be nested %d deep at most", MaxNesting)
	}
	return nil
}

func nesting(e ast.NavigableExpr) (depth int) {
	for _, child := range e.Children() {
		depth = max(depth, nesting(child))
	}
	if e.Kind() == ast.ListKind || e.Kind() == ast.MapKind || e.AsCall().FunctionName() == overloads.TypeConvertType {
		depth++
	}
	return depth
}

// checkGrowth refuses expressions that could put a value into lists again and again. That costs little, but checking the
// type of the result, or comparing it, takes exponential time.
func checkGrowth(parsed *cel.Ast) error {
	loops, computed := 0, 0
	ast.PostOrderVisit(parsed.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.ComprehensionKind {
			loops++
		}

		elements := slices.Clone(e.AsList().Elements())
		for _, entry := range e.AsMap().Entries() {
			elements = append(elements, entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
		computed += len(slices.DeleteFunc(elements, func(e ast.Expr) bool { return e.Kind() == ast.LiteralKind }))
	}))

	if loops > maxLoops || loops > 0 && computed > maxComputedElements {
		return fmt.Errorf("the limit is %d loops, such as all, exists and map, with %d computed elements of lists and maps",
			maxLoops, maxComputedElements)
	}
	return nil
}
