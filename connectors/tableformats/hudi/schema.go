package hudi

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

var types = iceberg.PrimitiveTypes

var notInNames = regexp.MustCompile(`\W`)

// avroName returns a name that Avro allows, and that is not one of Hudi's own.
func avroName(source string) string {
	name := notInNames.ReplaceAllString(source, "_")
	if name == "" || name[0] <= '9' || strings.HasPrefix(strings.ToLower(name), "_hoodie_") {
		return "_" + name
	}
	return name
}

// storedTypes stores timestamps without a zone as if they were in UTC. Hudi's reader for Python fails on local-timestamp-micros.
var storedTypes = map[iceberg.Type]iceberg.Type{types.Timestamp: types.TimestampTz}

type object = map[string]any

var avroTypes = map[iceberg.Type]any{
	types.Bool: "boolean", types.Int32: "int", types.Int64: "long", types.Float32: "float", types.Float64: "double",
	types.String: "string", types.Binary: "bytes",

	types.Date:        object{"type": "int", "logicalType": "date"},
	types.TimestampTz: object{"type": "long", "logicalType": "timestamp-micros"},
}

// avroSchema returns the schema of a table without Hudi's own columns.
func avroSchema(table string, columns logtables.Columns) string {
	name := avroName(table)
	record := avroType(&iceberg.StructType{FieldList: columns.WithTypes(storedTypes)}, "hoodie."+name, name+"_record")
	text, _ := json.Marshal(record) // of JSON's own types
	return string(text)
}

// avroType returns the type of a field. Named types are named after their path, so that no two are equal.
func avroType(t iceberg.Type, namespace, name string) any {
	inner := func(f iceberg.NestedField) any {
		if f.Required {
			return avroType(f.Type, namespace+"."+name, f.Name)
		}
		return []any{"null", avroType(f.Type, namespace+"."+name, f.Name)}
	}

	switch t := t.(type) {
	case *iceberg.StructType:
		var fields []object
		for _, f := range t.FieldList {
			field := object{"name": f.Name, "type": inner(f)}
			if fields = append(fields, field); !f.Required {
				field["default"] = nil
			}
		}
		return object{"type": "record", "name": name, "namespace": namespace, "fields": fields}
	case *iceberg.ListType:
		return object{"type": "array", "items": inner(t.ElementField())}
	case *iceberg.MapType:
		return object{"type": "map", "values": inner(t.ValueField())}
	case iceberg.DecimalType:
		return object{
			"type": "fixed", "name": "fixed", "namespace": fmt.Sprint(namespace, ".", name),
			"size":        math.Ceil((float64(t.Precision())*math.Log2(10) + 1) / 8),
			"logicalType": "decimal", "precision": t.Precision(), "scale": t.Scale(),
		}
	}
	return avroTypes[t]
}
