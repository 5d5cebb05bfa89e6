package eventbus

import (
	"fmt"
	"strings"
	"testing"
)

func TestValidationIsBounded(t *testing.T) {
	const (
		operation = `{"type": "object", "properties": {"op": {"const": %q}, "arg": {"$ref": "#"}}, "required": ["op"]}`
		twice     = `{"anyOf": [{"items": {"$ref": "#"}, "type": "array"}, {"items": {"$ref": "#"}, "type": "array"}]}`
		tree      = `{"$schema": "https://json-schema.org/draft/2020-12/schema", "$dynamicAnchor": "node",
			"type": "array", "items": {"$dynamicRef": "#node"}}`
	)
	expression := `{"oneOf": [` + fmt.Sprintf(operation, "not") + `,` + fmt.Sprintf(operation, "neg") + `]}`

	for _, c := range []struct{ schema, data, want string }{
		{expression, `{"op": "not", "arg": {"op": "neg"}}`, "<nil>"},
		{expression, `{"op": "x"}`, "/op"},
		{twice, strings.Repeat("[", 60) + "1" + strings.Repeat("]", 60), "too many steps"},
		{tree, `[[], [[]]]`, "<nil>"},
		{tree, `[[], [1]]`, "/1/0"},
		{`{"format": "email"}`, `"ann"`, "email"},
		{`{"items": {"type": "number"}}`, "[" + strings.Repeat("1,", 100_000) + "1]", "<nil>"},
		{`{"items": {"type": "number"}}`, "[" + strings.Repeat("1,", 100_000) + "true]", "does not fit"},
	} {
		schema, err := newBoundedSchema(c.schema, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(schema.validate([]byte(c.data))); !strings.Contains(got, c.want) {
			t.Errorf("%.50s with %.50s: got %s, want %s", c.schema, c.data, got, c.want)
		}
	}
}
