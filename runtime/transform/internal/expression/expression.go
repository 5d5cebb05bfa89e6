package expression

import (
	"fmt"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/penstockio/penstock/internal/limits/cellimits"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// Language is a value of the key language.
type Language string

// The languages.
const (
	CEL        Language = "cel"
	Groovy     Language = "jsr223.groovy"
	JavaScript Language = "jsr223.graal.js"
)

var environment = sync.OnceValues(func() (*cel.Env, error) {
	schemaType := cel.MapType(cel.StringType, cel.DynType)
	return cellimits.NewEnv(
		cel.Variable("key", cel.DynType),
		cel.Variable("value", cel.DynType),
		cel.Variable("keySchema", schemaType),
		cel.Variable("valueSchema", schemaType),
		cel.Variable("topic", cel.StringType),
		cel.Variable("header", cel.MapType(cel.StringType, cel.DynType)),
	)
})

// Condition compiles an expression that is true or false.
func Condition(language Language, text string) (smt.Predicate, error) {
	p, err := compile(language, text, cel.BoolType)
	if err != nil {
		return nil, err
	}

	return func(r *smt.Record) (bool, error) {
		result, err := p.evaluate(r)
		if err != nil {
			return false, err
		}
		if result.Type() != types.BoolType {
			return false, wrongResultError(result.Type(), cel.BoolType)
		}
		return result == types.True, nil
	}, nil
}

// Topic compiles an expression that returns a topic. Null stands for the topic that the record has.
func Topic(language Language, text string) (func(*smt.Record) (string, error), error) {
	p, err := compile(language, text, cel.StringType)
	if err != nil {
		return nil, err
	}

	return func(r *smt.Record) (string, error) {
		result, err := p.evaluate(r)
		if err != nil || result == types.NullValue {
			return r.Topic, err
		}
		topic, ok := result.(types.String)
		if !ok {
			return "", wrongResultError(result.Type(), cel.StringType)
		}
		return string(topic), nil
	}, nil
}

func wrongResultError(got, want ref.Type) error {
	return fmt.Errorf("the result of the expression has the type %s, and must have %s", got.TypeName(), want.TypeName())
}

type program struct {
	compiled  cel.Program
	variables variables
}

func compile(language Language, text string, result *cel.Type) (*program, error) {
	env, err := environment()
	if err != nil {
		return nil, err
	}
	if language != CEL {
		if text, err = translate(env, language, text); err != nil {
			return nil, err
		}
		if env, err = env.Extend(language.compareFunction(), typedGetterFunction()); err != nil {
			return nil, err
		}
	}

	parsed, issues := env.Parse(text)
	if issues.Err() != nil {
		return nil, firstIssue(issues)
	}
	if err := cellimits.Prepare(parsed); err != nil {
		return nil, err
	}

	checked, issues := env.Check(parsed)
	if issues.Err() != nil {
		return nil, firstIssue(issues)
	}
	if got := checked.OutputType(); !got.IsAssignableType(result) {
		return nil, wrongResultError(got, result)
	}

	compiled, err := cellimits.Program(env, checked)
	return &program{compiled: compiled, variables: variables{language: language}}, err
}

func firstIssue(issues *cel.Issues) error {
	issue := issues.Errors()[0]
	message := issue.Message
	if strings.HasPrefix(message, "undeclared reference") {
		message, _, _ = strings.Cut(message, " (")
		message += "; the variables are key, value, keySchema, valueSchema, topic and header"
	}
	return fmt.Errorf("at column %d: %s", issue.Location.Column()+1, message)
}

func (p *program) evaluate(r *smt.Record) (ref.Val, error) {
	p.variables = variables{language: p.variables.language, record: r}
	result, _, err := p.compiled.Eval(&p.variables)
	if p.variables.hasReadTooMuch() { // the error may be in an element that nothing has looked at
		err = errReadsTooMuch
	}
	if err == nil {
		return result, nil
	}

	if strings.HasPrefix(err.Error(), "no such key") {
		return nil, fmt.Errorf("evaluating the expression: %w; what should have it may be null, "+
			"so test that first, as in value.after != null && value.after.id > 0", err)
	}
	if strings.HasPrefix(err.Error(), "no such overload") {
		return nil, fmt.Errorf("evaluating the expression: %w: an operator or a function has met null, or a value of the "+
			"wrong type. With language=cel, convert it, as in topic + string(value.id)", err)
	}
	return nil, fmt.Errorf("evaluating the expression: %w", err)
}
