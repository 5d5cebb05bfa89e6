package encoding

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/linkedin/goavro/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/avroname"
)

// defaultRecordName is the name of a record whose struct has none, as in Confluent's connectors.
const defaultRecordName = "io.confluent.connect.avro.ConnectDefault"

// avroSchema is the Avro schema of a layout.
type avroSchema struct {
	codec *goavro.Codec
	root  *avroNode
}

// avroNode is a column with what goavro must be told about its values.
type avroNode struct {
	*column
	fieldName string      // in the record that has the column
	unionName string      // how goavro calls the type in a union with null
	nodes     []*avroNode // of the column's children
	isMap     bool        // it is a map in Avro, too. A map whose keys are no strings is an array of entries.
}

// avroLogicalType is an Avro type that holds the integers of a logical type of Kafka Connect or Debezium as they are.
type avroLogicalType struct {
	base, name      string
	isKnownToGoavro bool // then the name in a union is base.name
}

// addAvroSchema sets l.avro.
func addAvroSchema(l *Layout) error {
	root := &column{name: ValueColumn, schema: l.schema, typ: table.TypeOf(l.schema), kind: structKind, children: l.columns}
	if l.isOneColumn {
		root = l.columns[0]
	}

	b := avroSchemaBuilder{records: map[string]*connectapi.Schema{}}
	node, definition, err := b.requiredType(root, "")
	if err != nil {
		return err
	}

	text, err := json.Marshal(definition)
	if err != nil {
		return err
	}
	codec, err := goavro.NewCodec(string(text))
	if err != nil {
		return fmt.Errorf("making an Avro schema of %s: %w", l.schema, err)
	}
	l.avro = &avroSchema{codec: codec, root: node}
	return nil
}

// object is a JSON object in an Avro schema.
type object = map[string]any

// avroSchemaBuilder makes the nodes of columns, and the definitions of their types, which are to be written as JSON.
type avroSchemaBuilder struct {
	records map[string]*connectapi.Schema // that were defined, by their full names
}

// typeOf returns the type of a column in the namespace of its record. That of an optional column is a union with null.
func (b *avroSchemaBuilder) typeOf(c *column, namespace string) (*avroNode, any, error) {
	node, definition, err := b.requiredType(c, namespace)
	if c.isOptional {
		definition = []any{"null", definition}
	}
	return node, definition, err
}

func (b *avroSchemaBuilder) requiredType(c *column, namespace string) (*avroNode, any, error) {
	switch c.kind {
	case structKind:
		return b.record(c, namespace)
	case listKind:
		element, items, err := b.typeOf(c.children[0], namespace)
		node := &avroNode{column: c, unionName: "array", nodes: []*avroNode{element}}
		return node, object{"type": "array", "items": items}, err
	case mapKind:
		return b.mapType(c, namespace)
	}

	unionName, definition := avroScalarType(c)
	return &avroNode{column: c, unionName: unionName}, definition, nil
}

func (b *avroSchemaBuilder) record(c *column, namespace string) (*avroNode, any, error) {
	name, isDefined := b.nameRecord(c.schema, namespace)
	node := &avroNode{column: c, unionName: name}

	fields, err := b.fields(node, name)
	if isDefined {
		return node, name, err
	}
	return node, object{"type": "record", "name": name, "fields": fields}, err
}

// fields adds the nodes for the children of a column, and returns them as the fields of a record.
func (b *avroSchemaBuilder) fields(parent *avroNode, recordName string) ([]any, error) {
	namespace := recordName[:max(strings.LastIndexByte(recordName, '.'), 0)]
	originalNames := map[string]string{}

	var fields []any
	for _, c := range parent.children {
		node, definition, err := b.typeOf(c, namespace)
		if err != nil {
			return nil, err
		}

		node.fieldName = cmp.Or(avroname.Adjust("avro", c.name), "_")
		if other, isTaken := originalNames[node.fieldName]; isTaken {
			return nil, fmt.Errorf("the fields %q and %q would both be named %s in Avro: "+
				"rename one with the transform ReplaceField", other, c.name, node.fieldName)
		}
		originalNames[node.fieldName] = c.name

		field := object{"name": node.fieldName, "type": definition}
		if c.isOptional {
			field["default"] = nil
		}
		parent.nodes, fields = append(parent.nodes, node), append(fields, field)
	}
	return fields, nil
}

// nameRecord returns the full name of the record for a struct, and whether it was defined before. Different structs may
// have the same name in Kafka Connect, but not in Avro, so later ones get a number. The schema of a map stands for the
// record of its entries.
func (b *avroSchemaBuilder) nameRecord(s *connectapi.Schema, namespace string) (name string, isDefined bool) {
	base := avroname.AdjustFull("avro", cmp.Or(s.Name(), defaultRecordName))
	if s.Type() == connectapi.TypeMap {
		base = "io.confluent.connect.avro.MapEntry"
	}
	if namespace != "" && !strings.Contains(base, ".") {
		base = namespace + "." + base
	}

	name = base
	for i := 2; b.records[name] != nil; i++ {
		if b.records[name].Equal(s.AsRequired()) {
			return name, true
		}
		name = base + strconv.Itoa(i)
	}
	b.records[name] = s.AsRequired()
	return name, false
}

func (b *avroSchemaBuilder) mapType(c *column, namespace string) (*avroNode, any, error) {
	if key := c.children[0]; key.kind == stringKind {
		value, values, err := b.typeOf(c.children[1], namespace)
		node := &avroNode{column: c, unionName: "map", nodes: []*avroNode{{column: key}, value}, isMap: true}
		return node, object{"type": "map", "values": values}, err
	}

	node, entry, err := b.record(c, namespace)
	node.unionName = "array"
	return node, object{"type": "array", "items": entry}, err
}

// avroScalarType returns the type of a column without children, and how goavro calls it in a union.
func avroScalarType(c *column) (unionName string, definition any) {
	if logical, isLogical := c.avroLogicalType(); isLogical {
		unionName = logical.base
		if logical.isKnownToGoavro {
			unionName += "." + logical.name
		}

		properties := object{"type": logical.base, "logicalType": logical.name}
		if strings.HasPrefix(logical.name, "timestamp-") {
			properties["adjust-to-utc"] = c.typ.Kind == table.Instant
		}
		return unionName, properties
	}

	switch c.kind {
	case decimal32Kind, decimal64Kind, decimal128Kind:
		return "bytes.decimal", object{"type": "bytes", "logicalType": "decimal", "precision": c.precision, "scale": c.scale}
	case zonedKind:
		return "long.timestamp-micros", object{"type": "long", "logicalType": "timestamp-micros", "adjust-to-utc": true}
	case boolKind:
		unionName = "boolean"
	case int32Kind:
		unionName = "int"
	case int64Kind, checkedKind:
		unionName = "long"
	case floatKind:
		unionName = "float"
	case doubleKind:
		unionName = "double"
	case bytesKind:
		unionName = "bytes"
	default:
		unionName = "string"
	}
	return unionName, unionName
}

// avroLogicalType returns the logical type of a column of integers, if it has one.
//
// Times without a zone do not get local-timestamp-micros, because DuckDB refuses a file with that type. The property adjust-to-utc
// tells them apart, as in Iceberg.
func (c *column) avroLogicalType() (avroLogicalType, bool) {
	switch unit := c.typ.Unit; {
	case c.kind == dateKind:
		return avroLogicalType{"int", "date", true}, true
	case c.isClock && unit == time.Millisecond:
		return avroLogicalType{"int", "time-millis", true}, true
	case c.isClock && unit == time.Microsecond:
		return avroLogicalType{"long", "time-micros", true}, true
	case c.kind != checkedKind || !c.typ.Kind.HasDate():
		return avroLogicalType{}, false
	case unit == time.Millisecond:
		return avroLogicalType{"long", "timestamp-millis", true}, true
	case unit == time.Microsecond:
		return avroLogicalType{"long", "timestamp-micros", true}, true
	}
	return avroLogicalType{"long", "timestamp-nanos", false}, true
}
