package expression

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/limits/cellimits"
)

func TestDeeplyNestedValuesAreRefused(t *testing.T) {
	for open, end := range map[string]string{"[": "]", "{1:": "}", "{": ":1}", "type(": ")", "[dyn(": ")]"} {
		nested := func(depth int) string {
			return strings.Repeat(open, depth) + "key" + strings.Repeat(end, depth) + " == value"
		}

		if _, err := Condition(CEL, nested(cellimits.MaxNesting)); err != nil {
			t.Errorf("%s: %v", nested(cellimits.MaxNesting), err)
		}
		if _, err := Condition(CEL, nested(cellimits.MaxNesting+1)); err == nil || !strings.Contains(err.Error(), "may be nested") {
			t.Errorf("%s: %v", nested(cellimits.MaxNesting+1), err)
		}
	}
}
