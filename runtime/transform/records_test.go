package transform

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// fieldTypes has the names that schemaOf knows beside those of the primitive types.
var fieldTypes = map[string]*connectapi.Schema{
	"date":      connectapi.NewDate().MustBuild(),
	"time":      connectapi.NewTime().MustBuild(),
	"timestamp": connectapi.NewTimestamp().MustBuild(),
	"decimal":   connectapi.NewDecimal(2).MustBuild(),
	"tiny":      connectapi.NewDecimal(10).MustBuild(),
	"strings":   connectapi.NewArray(connectapi.StringSchema).MustBuild(),
	"counts":    connectapi.NewMap(connectapi.StringSchema, connectapi.Int32Schema).MustBuild(),
	"names":     connectapi.NewMap(connectapi.Int32Schema, connectapi.StringSchema).MustBuild(),
	"state":     connectapi.OptionalStringSchema.Builder().Default("new").MustBuild(),
	"seven":     connectapi.OptionalInt64Schema.Builder().Default(int64(7)).MustBuild(),
	"millis":    connectapi.Int64Schema.Builder().Name("io.debezium.time.Timestamp").MustBuild(),
	"micros":    connectapi.Int64Schema.Builder().Name("io.debezium.time.MicroTimestamp").MustBuild(),
	"nanos":     connectapi.Int64Schema.Builder().Name("io.debezium.time.NanoTimestamp").MustBuild(),
	"zoned":     connectapi.StringSchema.Builder().Name("io.debezium.time.ZonedTimestamp").MustBuild(),
	"zonedtime": connectapi.StringSchema.Builder().Name("io.debezium.time.ZonedTime").MustBuild(),
}

// schemaOf returns the schema for a type such as int32, or int32? for an optional one. It returns nil for json.
func schemaOf(name string) *connectapi.Schema {
	if required, isOptional := strings.CutSuffix(name, "?"); isOptional {
		return schemaOf(required).AsOptional()
	}
	if typ, ok := connectapi.ParseType(name); ok {
		return connectapi.NewSchema(typ).MustBuild()
	}
	return fieldTypes[name]
}

// structOf begins a struct with fields such as "id:int32 name:string?".
func structOf(name, fields string) *connectapi.Builder {
	s := connectapi.NewStruct(name)
	for field := range strings.FieldsSeq(fields) {
		name, typ, _ := strings.Cut(field, ":")
		s.Field(name, schemaOf(typ))
	}
	return s
}

func valueOf(s *connectapi.Schema, text string) connectapi.Value {
	if s == nil {
		return smt.JSON([]byte(text))
	}
	data, err := new(jsonvalue.Parser).Parse([]byte{}, s, []byte(text))
	if err != nil {
		panic(fmt.Errorf("reading %s: %w", text, err))
	}
	return connectapi.NewValue(s, data)
}

func eventSchemaOf(columns string) *connectapi.Schema {
	row := structOf("shop.orders.Value", columns).Optional().MustBuild()
	return connectapi.NewStruct("shop.orders.Envelope").Version(2).Field("before", row).Field("after", row).
		Field("source", structOf("Source", "connector:string table:string? ts_ms:int64 snapshot:state").MustBuild()).
		Field("transaction", structOf("Block", "id:string total_order:int64").Optional().MustBuild()).
		Field("op", connectapi.StringSchema).Field("ts_ms", connectapi.OptionalInt64Schema).MustBuild()
}

func eventOf(s *connectapi.Schema, op, before, after string) connectapi.Value {
	const source = `{"connector":"mysql","table":"orders","ts_ms":1700000000000,"snapshot":null}`
	transaction := "null"
	if op == "u" {
		transaction = `{"id":"t1","total_order":3}`
	}
	return valueOf(s, fmt.Sprintf(`{"before":%s,"after":%s,"source":%s,"transaction":%s,"op":%q,"ts_ms":1700000000999}`,
		before, after, source, transaction, op))
}

var (
	keySchema   = structOf("shop.orders.Key", "id:int32").MustBuild()
	orderSchema = structOf("Order", "id:int32 name:string? state:state count:seven").
			Version(3).Doc("An order.").Parameter("owner", "shop").Optional().MustBuild()
	nestedSchema = structOf("Nested", "id:int32").
			Field("to", structOf("Address", "city:string state:state a.b:int8").
				Field("at", structOf("", "day:date tags:strings").MustBuild()).Optional().MustBuild()).
			Field("last", connectapi.BooleanSchema).MustBuild()

	eventSchema  = eventSchemaOf("id:int32 name:string? state:state price:decimal?")
	timesSchema  = eventSchemaOf("ms:millis? us:micros? ns:nanos? ts:timestamp? z:zoned? day:date? n:int64?")
	outboxSchema = eventSchemaOf("id:string aggregatetype:string? aggregateid:int64 type:string payload:string? " +
		"at:micros? part:int32 raw:bytes")
)

const (
	oldRow     = `{"id":1,"name":"Ann","state":null,"price":12.50}`
	newRow     = `{"id":1,"name":"Bob","state":null,"price":99.99}`
	nestedJSON = `{"id":1,"to":{"city":"Rome","state":null,"a.b":2,"at":{"day":19000,"tags":["x"]}},"last":true}`
)

// namedValues has the values that cases name.
var namedValues = map[string]connectapi.Value{
	"tombstone":   {},
	"order":       valueOf(orderSchema, `{"id":1,"name":"Ann","state":"paid","count":300}`),
	"order-nulls": valueOf(orderSchema, `{"id":2,"name":null,"state":null,"count":null}`),
	"no-order":    valueOf(orderSchema, `null`),
	"order-json":  valueOf(nil, ` { "id" : 1 , "name":"\u0041nn", "state":null , "count":300 } `),
	"nested":      valueOf(nestedSchema, nestedJSON),
	"nested-null": valueOf(nestedSchema, `{"id":1,"to":null,"last":false}`),
	"nested-json": valueOf(nil, nestedJSON),

	"create":      eventOf(eventSchema, "c", "null", oldRow),
	"read":        eventOf(eventSchema, "r", "null", `{"id":2,"name":null,"state":"paid","price":null}`),
	"update":      eventOf(eventSchema, "u", oldRow, newRow),
	"delete":      eventOf(eventSchema, "d", newRow, "null"),
	"truncate":    eventOf(eventSchema, "t", "null", "null"),
	"update-json": eventOf(nil, "u", oldRow, newRow),
	"delete-json": eventOf(nil, "d", newRow, "null"),
	"times": eventOf(timesSchema, "u", `{"ms":-1,"z":"2024-01-01T00:00:00Z"}`,
		`{"ms":1720000000123,"us":1700000000123456,"ns":1700000000123456789,"ts":1720000000123,`+
			`"z":"2024-07-01T23:30:00.120-03:00","day":19000,"n":5}`),
}

// inputValue returns the value of an input, see testdata/README.md.
func inputValue(input string) connectapi.Value {
	if v, ok := namedValues[input]; ok {
		return v
	}

	kind, text, _ := strings.Cut(input, "=")
	if typ, ok := strings.CutPrefix(kind, "f:"); ok {
		return valueOf(structOf("", "f:"+typ).MustBuild(), `{"f":`+text+`}`)
	}
	if typ, ok := strings.CutPrefix(kind, "after.f:"); ok {
		return eventOf(eventSchemaOf("f:"+typ), "c", "null", `{"f":`+text+`}`)
	}
	if kind == "outbox" {
		if text != "null" {
			text = strconv.Quote(text)
		}
		return eventOf(outboxSchema, "c", "null", `{"id":"e1","aggregatetype":"Order","aggregateid":7,"type":"Paid",`+
			`"at":1600000000123456,"part":3,"raw":"AQI=","payload":`+text+`}`)
	}
	return valueOf(schemaOf(kind), text)
}

// inputRecord returns the record of an input, see testdata/README.md.
func inputRecord(input string) *Record {
	input, isSink := strings.CutPrefix(input, "sink:")
	input, isKey := strings.CutPrefix(input, "key:")

	r := &Record{
		Topic:     "shop.orders",
		Partition: connectapi.NoPartition,
		Millis:    connectapi.NoTime,
		Key:       valueOf(keySchema, `{"id":1}`),
		Value:     inputValue(input),
	}
	if isKey {
		r.Key, r.Value = r.Value, r.Key
	}
	if isSink {
		r.Partition, r.Millis = 2, 1735603200123
		r.Origin = connectapi.Origin{Topic: r.Topic, Partition: r.Partition, Offset: 42}
		r.AddHeader("a", inputValue(`string="one"`))
		r.AddHeader("b", inputValue(`int32=2`))
		r.AddHeader("a", inputValue(`string="three"`))
	}
	return r
}

// describeChange returns the parts in which a record differs from what it was.
func describeChange(before, after *Record) string {
	old := describeRecord(before)
	changed := slices.DeleteFunc(describeRecord(after), func(part string) bool { return slices.Contains(old, part) })
	return cmp.Or(strings.Join(changed, "; "), "unchanged")
}

func describeRecord(r *Record) []string {
	var headers []string
	for _, h := range r.Headers {
		headers = append(headers, h.Name+": "+describeValue(h.Value))
	}
	return []string{
		"topic " + r.Topic,
		fmt.Sprint("partition ", r.Partition),
		fmt.Sprint("time ", r.Millis),
		"key " + describeJSON(r.Key),
		"key schema " + describeSchema(r.Key.Schema()),
		"value " + describeJSON(r.Value),
		"schema " + describeSchema(r.Value.Schema()),
		"headers [" + strings.Join(headers, ", ") + "]",
	}
}

func describeValue(v connectapi.Value) string {
	return describeSchema(v.Schema()) + " " + describeJSON(v)
}

func describeJSON(v connectapi.Value) string {
	decoded, err := v.Decode()
	if err != nil {
		return "malformed: " + err.Error()
	}

	text, err := jsonvalue.Format{NumericDecimals: true}.Append(nil, v)
	if v.Schema() == nil { // Java's maps have no order
		text, err = json.Marshal(decoded)
	}
	if err != nil {
		return "malformed: " + err.Error()
	}
	return string(text)
}

func describeSchema(s *connectapi.Schema) string {
	if s == nil {
		return "json"
	}

	var details []string
	add := func(isSet bool, detail ...any) {
		if isSet {
			details = append(details, fmt.Sprint(detail...))
		}
	}
	add(s.Name() != "", strings.TrimPrefix(s.Name(), "org.apache.kafka.connect.data."))
	add(s.Version() != 0, "v", s.Version())
	add(s.Doc() != "", strconv.Quote(s.Doc()))
	add(len(s.Parameters()) > 0, s.Parameters())
	add(s.HasDefault(), "default ", s.Default())
	add(s.Keys() != nil, describeSchema(s.Keys()))
	add(s.Elem() != nil, describeSchema(s.Elem()))
	for _, f := range s.Fields() {
		details = append(details, f.Name+":"+describeSchema(f.Schema))
	}

	text := s.Type().String()
	if s.Optional() {
		text += "?"
	}
	if len(details) > 0 {
		text += "(" + strings.Join(details, " ") + ")"
	}
	return text
}
