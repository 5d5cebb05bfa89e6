package oracle

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
)

type object = map[string]any

// record is a record of either connector in a form that can be compared.
type record struct {
	content object // topic, key, keySchema, value, valueSchema and headers
	offset  string // only of Debezium
}

// at returns the part of the content at a path such as value/source/db, or nil.
func (r record) at(path string) any {
	var part any = r.content
	for name := range strings.SplitSeq(path, "/") {
		parent, _ := part.(object)
		part = parent[name]
	}
	return part
}

func (r record) text(path string) string {
	text, _ := r.at(path).(string)
	return text
}

func (r record) isStatement() bool {
	return r.at("value/ddl") != nil || r.text("value/op") == "t"
}

func (r record) isHeartbeat() bool {
	return r.at("key/serverName") != nil
}

func (r record) endsSnapshot() bool {
	return r.text("value/source/snapshot") == "last"
}

func (r record) endsScript() bool {
	return r.text("value/source/table") == endTable && r.text("value/op") == "c"
}

// String returns the kind of the record. Two records are only compared if that is the same.
func (r record) String() string {
	return r.text("topic") + " " + r.text("value/op") + r.text("value/status") + r.text("value/ddl")
}

// describeRecords converts records of our connector.
func describeRecords(t *testing.T, records []cdctest.Record) (described []record) {
	schemas := map[*connectapi.Schema]any{}
	for _, r := range records {
		for _, schema := range []*connectapi.Schema{r.KeySchema, r.ValueSchema} {
			if schema != nil && schemas[schema] == nil {
				schemas[schema] = describeSchema(schema)
			}
		}

		headers := object{}
		for _, header := range r.Headers {
			value, err := header.Value.Decode()
			must(t, err)
			headers[header.Name] = object{
				"schema": describeSchema(header.Value.Schema()),
				"value":  describeValue(value),
			}
		}

		described = append(described, record{content: object{
			"topic":       r.Topic,
			"key":         describeValue(r.Key),
			"keySchema":   schemas[r.KeySchema],
			"value":       describeValue(r.Value),
			"valueSchema": schemas[r.ValueSchema],
			"headers":     headers,
		}})
	}
	return described
}

func describeSchema(schema *connectapi.Schema) object {
	parameters, keys := object{}, []string{}
	for _, parameter := range schema.Parameters() {
		parameters[parameter.Key] = parameter.Value
		keys = append(keys, parameter.Key)
	}

	described := object{
		"type":       strings.ToLower(schema.Type().String()),
		"optional":   schema.Optional(),
		"name":       schema.Name(),
		"version":    fmt.Sprint(schema.Version()),
		"doc":        schema.Doc(),
		"default":    describeValue(schema.Default()),
		"parameters": parameters,

		"parameterOrder": strings.Join(keys, ","),
	}

	if schema.Type() == connectapi.TypeArray {
		described["items"] = describeSchema(schema.Elem())
	}
	if schema.Type() == connectapi.TypeStruct {
		fields, names := object{}, []string{}
		for _, field := range schema.Fields() {
			fields[field.Name] = describeSchema(field.Schema)
			names = append(names, field.Name)
		}
		described["fields"], described["order"] = fields, strings.Join(names, ",")
	}
	return described
}

// describeValue returns a value in the types of JSON. Integers become strings, so that they keep all their digits. A
// null is not replaced by the default.
func describeValue(value any) any {
	switch value := value.(type) {
	case *connectapi.Struct:
		fields := object{}
		for _, field := range value.Schema().Fields() {
			fields[field.Name] = describeValue(value.At(field.Index))
		}
		return fields

	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = describeValue(item)
		}
		return items

	case []byte:
		return fmt.Sprintf("0x%x", value)
	case int8, int16, int32, int64:
		return fmt.Sprint(value)
	case float32:
		return float64(value)
	}
	return value
}
