package schemas_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/schemas"
)

// numbered joins copies of a text by a separator, with the numbers from 1 on in the place of each @.
func numbered(text, separator string, count int) string {
	copies := make([]string, count)
	for i := range copies {
		copies[i] = strings.ReplaceAll(text, "@", fmt.Sprint(i+1))
	}
	return strings.Join(copies, separator)
}

// A large part of one schema can be compared with many small parts of the other. That takes few steps, and much work.
//
//tier:slowrace It takes minutes with the race detector.
func TestAllWorkOfAComparisonCounts(t *testing.T) {
	tier.In(t, tier.Full)
	const large, many = 3000, 1000
	list := func(text string) string { return numbered(text, ",", large) }
	names := list(`"n@"`)

	// These return a schema with many fields of one large type, and one with as many fields of small types.
	avro := func(largeType, smallType string) (string, string) {
		const record = `{"type":"record","name":"R","fields":[%s]}`
		return fmt.Sprintf(record, `{"name":"f0","default":null,"type":["null",`+largeType+`]},`+
				numbered(`{"name":"f@","type":"T"}`, ",", many)),
			fmt.Sprintf(record, numbered(`{"name":"f@","type":`+smallType+`}`, ",", many))
	}
	json := func(largeType, smallType string) (string, string) {
		return `{"definitions":{"T":` + largeType + `},"properties":{` +
				numbered(`"f@":{"$ref":"#/definitions/T"}`, ",", many) + `}}`,
			`{"properties":{` + numbered(`"f@":`+smallType, ",", many) + `}}`
	}
	check := func(schemaType schemas.Type, name string) func(reader, writer string) {
		return func(reader, writer string) {
			problems := parse(t, schemaType, reader, nil).CheckReads(parse(t, schemaType, writer, nil))
			if len(problems) != 1 || problems[0].Kind != "TOO_COMPLEX" {
				t.Errorf("%s, %s: the comparison was not ended: %.200v", schemaType, name, fmt.Sprint(problems))
			}
		}
	}

	const smallRecord = `{"type":"record","name":"s@.T","fields":[]}`
	check(schemas.Avro, "symbols")(avro(
		`{"type":"enum","name":"T","symbols":[`+names+`]}`, `{"type":"enum","name":"s@.T","symbols":["n1"]}`))
	check(schemas.Avro, "fields")(avro(
		`{"type":"record","name":"T","fields":[`+list(`{"name":"n@","type":"int","default":0}`)+`]}`, smallRecord))
	check(schemas.Avro, "aliases of a field")(avro(
		`{"type":"record","name":"T","fields":[{"name":"a","type":"int","aliases":[`+names+`]}]}`, smallRecord))
	check(schemas.Avro, "aliases of a type")(avro(
		`{"type":"fixed","name":"T","size":1,"aliases":[`+names+`]}`, `{"type":"fixed","name":"S@","size":1}`))

	const object = `{"type":"object"}`
	check(schemas.JSON, "enum")(json(`{"enum":[`+names+`]}`, `{"enum":["n1"]}`))
	check(schemas.JSON, "const")(json(`{"const":[`+names+`]}`, `{"const":1}`))
	check(schemas.JSON, "required")(json(`{"required":[`+names+`]}`, object))
	check(schemas.JSON, "properties")(json(`{"properties":{`+list(`"n@":true`)+`}}`, object))
	check(schemas.JSON, "dependencies")(json(`{"dependencies":{"a":[`+names+`]}}`, `{"dependencies":{"a":["n1"]}}`))
	check(schemas.JSON, "items")(json(`{"items":[`+list("true")+`]}`, `{"type":"array"}`))
	check(schemas.JSON, "allOf")(json(`{"allOf":[`+list("true")+`]}`, object))
	check(schemas.JSON, "patterns")(json(
		`{"patternProperties":{"(a|b){900}c":true}}`, `{"properties":{"`+strings.Repeat("x", 200)+`":true}}`))
}

//tier:slowrace It takes minutes with the race detector.
func TestLargeSchemasCanBeCompared(t *testing.T) {
	const n = 5000
	for schemaType, text := range map[schemas.Type]string{
		schemas.Avro: `{"type":"record","name":"R","fields":[` +
			numbered(`{"name":"f@","type":["null","int"]}`, ",", n) +
			`,{"name":"e","type":{"type":"enum","name":"E","symbols":[` + numbered(`"s@"`, ",", n) + `]}}]}`,
		schemas.JSON: `{"required":[` + numbered(`"f@"`, ",", n) + `],"properties":{` +
			numbered(`"f@":{"enum":[1,2]}`, ",", n) + `}}`,
		schemas.Protobuf: `syntax="proto3"; message M{` + numbered("N f@=@;", "", n) + "} message N{}",
	} {
		s := parse(t, schemaType, text, nil)
		if problems := s.CheckReads(s); len(problems) > 0 {
			t.Errorf("%s: %v", schemaType, problems)
		}
	}
}

// Each message of a file can lead to all others.
func TestTheMessagesOfAFileShareOneComparison(t *testing.T) {
	file := func(fieldType string) schemas.Parsed {
		text := `syntax="proto3"; message Used{` + fieldType + ` f=1;}` + numbered("message M@{Used u=1;}", "", 3)
		return parse(t, schemas.Protobuf, text, nil)
	}

	if problems := file("string").CheckReads(file("int32")); len(problems) != 1 {
		t.Errorf("got the problems %v, want one", problems)
	}
}
