package cdctest

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Record is a decoded record. Key and Value are usually a *connectapi.Struct or nil.
type Record struct {
	Topic       string
	Key         any
	Value       any
	KeySchema   *connectapi.Schema
	ValueSchema *connectapi.Schema
	Headers     []connectapi.Header
}

func decodeRecord(row *connectapi.RawRow) (Record, error) {
	key, keyErr := row.Key.Decode()
	value, valueErr := row.Value.Decode()
	record := Record{
		Topic:       row.Route.Topic,
		Key:         key,
		Value:       value,
		KeySchema:   row.Route.Key,
		ValueSchema: row.Route.Value,
	}
	for header := range row.Headers.All() {
		record.Headers = append(record.Headers, connectapi.Header{Name: header.Name, Value: header.Value.Clone()})
	}
	return record, errors.Join(keyErr, valueErr)
}

// Op returns the operation of a change event: r, c, u, d or t. It is empty for other records, such as tombstones.
func (r Record) Op() string {
	op, _ := Field(r.Value, "op").(string)
	return op
}

// Table returns the table of a change event as schema.table, or as database.table if the server has no schemas.
func (r Record) Table() string {
	source := Field(r.Value, "source")
	return fmt.Sprintf("%v.%v", cmp.Or(Field(source, "schema"), Field(source, "db")), Field(source, "table"))
}

// Before returns the row before the change, or nil.
func (r Record) Before() *connectapi.Struct {
	row, _ := Field(r.Value, "before").(*connectapi.Struct)
	return row
}

// After returns the row after the change, or nil.
func (r Record) After() *connectapi.Struct {
	row, _ := Field(r.Value, "after").(*connectapi.Struct)
	return row
}

// Field returns the value at a path through nested structs, or nil if there is none. Like [connectapi.Struct.Get], it
// returns the default for a field that is null.
func Field(value any, path ...string) any {
	for _, name := range path {
		parent, _ := value.(*connectapi.Struct)
		if parent == nil {
			return nil
		}
		value = parent.Get(name)
	}
	return value
}

// FormatRow returns a struct as text, such as "id=1 name='Ann' born=1990-05-01 photo=0xffd8 note=null". It returns "null"
// for anything else.
func FormatRow(value any) string {
	row, _ := value.(*connectapi.Struct)
	if row == nil {
		return "null"
	}

	var fields []string
	for _, field := range row.Schema().Fields() {
		fields = append(fields, field.Name+"="+formatValue(field.Schema, row.At(field.Index)))
	}
	return strings.Join(fields, " ")
}

func formatValue(schema *connectapi.Schema, value any) string {
	switch value := value.(type) {
	case nil:
		return "null"
	case *connectapi.Struct:
		return "{" + FormatRow(value) + "}"
	case []any:
		elements := make([]string, len(value))
		for i, element := range value {
			elements[i] = formatValue(schema.Elem(), element)
		}
		return "[" + strings.Join(elements, ",") + "]"
	case string:
		quoted := strconv.Quote(value)
		return "'" + strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`) + "'"
	case []byte:
		logical, _ := connectapi.Logical(schema, value)
		if decimal, ok := logical.(connectapi.Decimal); ok {
			return decimal.String()
		}
		return fmt.Sprintf("0x%x", value)
	case int32:
		return formatInteger(schema, int64(value))
	case int64:
		return formatInteger(schema, value)
	}
	return fmt.Sprint(value)
}

// formatInteger shows the temporal types of Debezium's default mode as dates and durations, and all others as numbers.
func formatInteger(schema *connectapi.Schema, n int64) string {
	const dateTime = "2006-01-02T15:04:05.999999"
	switch schema.Name() {
	case "io.debezium.time.Date":
		return time.Unix(n*24*60*60, 0).UTC().Format(time.DateOnly)
	case "io.debezium.time.Timestamp":
		return time.UnixMilli(n).UTC().Format(dateTime)
	case "io.debezium.time.MicroTimestamp":
		return time.UnixMicro(n).UTC().Format(dateTime)
	case "io.debezium.time.MicroTime":
		return (time.Duration(n) * time.Microsecond).String()
	}
	return strconv.FormatInt(n, 10)
}
