package cellimits

import (
	"cmp"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/ext"
)

// NullVariable replaces the literal null. It can have any type, so that CEL allows `condition ? 'topic' : null`. An
// activation must resolve it to null.
const NullVariable = "null"

// NewEnv returns an environment with some variables, and with the functions for strings.
func NewEnv(variables ...cel.EnvOption) (*cel.Env, error) {
	env, err := cel.NewEnv(append(variables,
		cel.Variable(NullVariable, cel.DynType),
		cel.CrossTypeNumericComparisons(true),
		cel.ParserExpressionSizeLimit(maxLength),
		cel.ASTValidators(cel.ValidateRegexLiterals()),
		ext.Strings(),
	)...)
	if err != nil {
		return nil, err
	}
	return limitTextFunctions(env)
}

// Prepare returns an error if a parsed expression could be too expensive. Otherwise it makes it ready to be checked.
func Prepare(parsed *cel.Ast) error {
	if err := cmp.Or(checkCalls(parsed), checkPatterns(parsed), checkNesting(parsed), checkGrowth(parsed)); err != nil {
		return err
	}

	ast.PostOrderVisit(parsed.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.LiteralKind && e.AsLiteral() == types.NullValue {
			e.SetKindCase(ast.NewExprFactory().NewIdent(e.ID(), NullVariable))
		}
	}))
	return nil
}

// Program returns the program for a checked expression. An evaluation fails when it has reached the limit of its cost.
func Program(env *cel.Env, checked *cel.Ast) (cel.Program, error) {
	return env.Program(checked,
		cel.CostLimit(maxCost), cel.CostTracking(costEstimator{}), cel.EvalOptions(cel.OptOptimize), limitMatches())
}
