package trial

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/runtime/schemas"
)

func repeat(format, separator string, n int) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i+1)
	}
	return strings.Join(parts, separator)
}

func TestSchemasOfEachTypeAreTriedUnderLimits(t *testing.T) {
	usual := childLimits
	defer func() { childLimits = usual }()
	ctx := ForUser(t.Context(), "shop")
	for schemaType, text := range map[schemas.Type]string{
		schemas.Avro:     `{"type":"record","name":"R","fields":[` + repeat(`{"name":"f%d","type":"int"}`, ",", 9000) + `]}`,
		schemas.JSON:     `{"properties":{` + repeat(`"f%d":{"type":"string"}`, ",", 3000) + `}}`,
		schemas.Protobuf: `syntax = "proto3"; message M {` + repeat(`int32 f%[1]d = %[1]d;`, "", 3000) + `}`,
	} {
		s := schemas.Schema{Type: schemaType, Text: text}

		childLimits = usual
		valid, invalid := Run(ctx, s, nil), Run(ctx, schemas.Schema{Type: schemaType, Text: text[1:]}, nil)
		childLimits.Bytes = 1
		large, ofSuperUser := Run(ctx, s, nil), Run(t.Context(), s, nil)

		if valid != nil || ofSuperUser != nil {
			t.Errorf("%s: got %v and %v", schemaType, valid, ofSuperUser)
		}
		if schemas.CodeOf(invalid) != schemas.InvalidSchema || schemas.CodeOf(large) != schemas.SchemaTooLarge {
			t.Errorf("%s: got %v and %v", schemaType, invalid, large)
		}
	}
}

func TestSlowParserIsStopped(t *testing.T) {
	defer func(usual limits) { childLimits = usual }(childLimits)
	childLimits.Seconds = 1
	patterns := repeat(`"(?i)[`+strings.Repeat("B-\u0fff", 37)+`]%d(":{}`, ",", 4000)
	s := schemas.Schema{Type: schemas.JSON, Text: `{"patternProperties":{` + patterns + `}}`}

	err := Run(ForUser(t.Context(), "shop"), s, nil)

	if err == nil || !strings.Contains(err.Error(), "CPU time") {
		t.Errorf("got %v", err)
	}
}

func TestUserHasOnePlace(t *testing.T) {
	release, _ := TakePlace(ForUser(t.Context(), "shop"))
	brief, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()

	_, second := TakePlace(ForUser(brief, "shop"))
	ofOther := RunInPlace(ForUser(t.Context(), "other"), schemas.Schema{}, nil)
	release()

	if second == nil || ofOther != nil || len(places) > 0 {
		t.Errorf("got %v and %v, and %d places are left", second, ofOther, len(places))
	}
}
