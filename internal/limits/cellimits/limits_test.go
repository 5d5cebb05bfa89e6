package cellimits

import (
	"strings"
	"testing"

	"cel.dev/cel-go/cel"
)

// The programs have no limit of their cost here. That is only checked after a call, and its error would hide this one.
func TestSearchesThatWouldTakeLongAreRefusedBeforeTheyBegin(t *testing.T) {
	env, err := NewEnv(cel.Variable("value", cel.DynType))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Repeat("a", 1_000_000)
	variables := map[string]any{"value": map[string]string{"a": text, "b": text[:1000] + "b"}}

	for _, expression := range []string{
		"value.a.indexOf(value.b) >= 0",
		"value.a.lastIndexOf(value.b, 900000) >= 0",
		"value.a.matches('[ab]{400}c')",
		"matches(value.a, '[ab]{400}c')",
	} {
		checked, issues := env.Compile(expression)
		if issues.Err() != nil {
			t.Fatal(issues.Err())
		}
		program, err := env.Program(checked, cel.EvalOptions(cel.OptOptimize), limitMatches())
		if err == nil {
			_, _, err = program.Eval(variables)
		}

		if err == nil || !strings.Contains(err.Error(), "for this search its limit is") {
			t.Errorf("%s: %v", expression, err)
		}
	}
}
