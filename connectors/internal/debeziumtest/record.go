package debeziumtest

import (
	"fmt"
	"math"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
)

// Object is an object of JSON.
type Object = map[string]any

// Record is a record of either connector in a form that can be compared.
type Record struct {
	Content Object // topic, key, keySchema, value, valueSchema and headers
	Offset  string // only of Debezium
}

// At returns the part of the content at a path such as value/source/db, or nil.
func (r Record) At(path string) any {
	var part any = r.Content
	for name := range strings.SplitSeq(path, "/") {
		parent, _ := part.(Object)
		part = parent[name]
	}
	return part
}

// Text is like At for a string or an integer. It is empty if there is none.
func (r Record) Text(path string) string {
	text, _ := r.At(path).(string)
	return text
}

// IsHeartbeat reports whether the record is a heartbeat.
func (r Record) IsHeartbeat() bool {
	return r.At("key/serverName") != nil
}

// EndsSnapshot reports whether the record is the last of a snapshot.
func (r Record) EndsSnapshot() bool {
	return r.Text("value/source/snapshot") == "last"
}

// String returns the kind of the record. Two records are only compared if that is the same.
func (r Record) String() string {
	return r.Text("topic") + " " + r.Text("value/op") + r.Text("value/status") + r.Text("value/ddl")
}

// Describe converts records of our connector.
func Describe(t *testing.T, records []cdctest.Record) (described []Record) {
	schemas := map[*connectapi.Schema]any{}
	for _, r := range records {
		for _, schema := range []*connectapi.Schema{r.KeySchema, r.ValueSchema} {
			if schema != nil && schemas[schema] == nil {
				schemas[schema] = describeSchema(schema)
			}
		}

		headers := Object{}
		for _, header := range r.Headers {
			value, err := header.Value.Decode()
			must(t, err)
			headers[header.Name] = Object{
				"schema": describeSchema(header.Value.Schema()),
				"value":  describeValue(value),
			}
		}

		described = append(described, Record{Content: Object{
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

func describeSchema(schema *connectapi.Schema) Object {
	parameters, keys := Object{}, []string{}
	for _, parameter := range schema.Parameters() {
		parameters[parameter.Key] = parameter.Value
		keys = append(keys, parameter.Key)
	}

	described := Object{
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
	if schema.Type() == connectapi.TypeMap {
		described["keys"], described["items"] = describeSchema(schema.Keys()), describeSchema(schema.Elem())
	}
	if schema.Type() == connectapi.TypeStruct {
		fields, names := Object{}, []string{}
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
		fields := Object{}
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

	case map[string]any:
		return describeMap(value)
	case map[any]any:
		return describeMap(value)
	case []byte:
		return fmt.Sprintf("0x%x", value)
	case int8, int16, int32, int64:
		return fmt.Sprint(value)
	case float32:
		return describeValue(float64(value))
	case float64:
		if math.IsNaN(value) || math.IsInf(value, 0) {
			return strings.NewReplacer("+", "", "Inf", "Infinity").Replace(fmt.Sprint(value))
		}
	}
	return value
}

func describeMap[K comparable](entries map[K]any) Object {
	described := Object{}
	for key, value := range entries {
		described[fmt.Sprint(key)] = describeValue(value)
	}
	return described
}
