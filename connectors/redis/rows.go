package redis

import (
	"bytes"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// field encodes the values of one column.
type field struct {
	name     string
	argument any    // the name again, so that commands need not allocate it
	member   []byte // "name":
	typ      *table.Type
	json     *table.JSONEncoder
}

func newField(name string, t *table.Type) field {
	return field{
		name:     name,
		argument: name,
		member:   append(jsonvalue.AppendString(nil, name), ':'),
		typ:      t,
		json:     table.NewJSONEncoder(t, table.JSONOptions{EmbedsJSON: t.Kind == table.JSON}),
	}
}

func hasParts(t *table.Type) bool {
	return t.Kind == table.Array || t.Kind == table.Map || t.Kind == table.Struct
}

// appendText appends a value as a hash has it. Bytes stay as they are.
func (f *field) appendText(dst []byte, v connectapi.Value) ([]byte, error) {
	switch {
	case f.typ.Kind == table.Bytes:
		return append(dst, v.Encoded()...), nil
	case hasParts(f.typ):
		return f.json.Append(dst, v)
	}
	return f.typ.AppendText(dst, v)
}

// appendKey appends a value as a key has it. A decimal has the same text with any scale.
func (f *field) appendKey(dst []byte, v connectapi.Value) []byte {
	if f.typ.Kind == table.Bytes {
		return append(dst, v.Encoded()...)
	}
	return tablescan.AppendValue(dst, f.typ, v)
}

// row is the values of a struct, with their fields. It lasts for one batch, and has the memory of the texts.
type row struct {
	fields []field
	values []connectapi.Value
	memory []byte
}

func newRow(schema *connectapi.Schema) *row {
	r := &row{values: make([]connectapi.Value, len(schema.Fields()))}
	for _, f := range schema.Fields() {
		r.fields = append(r.fields, newField(f.Name, table.TypeOf(f.Schema)))
	}
	return r
}

func (r *row) read(encoded []byte) error {
	const usualRowBytes = 512
	if cap(r.memory)-len(r.memory) < usualRowBytes { // growing would copy the texts of earlier rows
		r.memory = make([]byte, 0, 16*usualRowBytes)
	}

	in := connectapi.NewReader(encoded)
	for i := range r.fields {
		r.values[i] = in.Value(r.fields[i].typ.Schema)
	}
	return in.Err()
}

// keep takes the result of an append to the row's memory, and returns the new part.
func (r *row) keep(extended []byte) []byte {
	added := extended[len(r.memory):]
	r.memory = extended
	return added
}

// key returns a prefix and some values, with a separator between those. In all but the last value, % and the separator are
// percent-encoded, so that different rows never get the same key.
func (r *row) key(prefix, separator string, columns []int) string {
	key := append(r.memory[len(r.memory):], prefix...)
	for n, i := range columns {
		start := len(key)
		if v := r.values[i]; !v.IsNull() {
			key = r.fields[i].appendKey(key, v)
		}
		if n == len(columns)-1 {
			break
		}

		if part := key[start:]; separator != "" && bytes.ContainsAny(part, "%"+separator) {
			escaped := strings.NewReplacer("%", "%25", separator[:1], fmt.Sprintf("%%%02X", separator[0])).Replace(string(part))
			key = append(key[:start], escaped...)
		}
		key = append(key, separator...)
	}
	return string(key)
}

// appendPairs appends the names and texts of the values that are not null to a command.
func (r *row) appendPairs(command []any) ([]any, error) {
	for i, v := range r.values {
		if v.IsNull() {
			continue
		}
		f := &r.fields[i]
		extended, err := f.appendText(r.memory, v)
		if err != nil {
			return nil, f.unfit(err)
		}
		command = append(command, f.argument, r.keep(extended))
	}
	return command, nil
}

// nulls returns the names of the values that are null.
func (r *row) nulls() (names []string) {
	for i, v := range r.values {
		if v.IsNull() {
			names = append(names, r.fields[i].name)
		}
	}
	return names
}

// object returns the values that are not null as JSON.
func (r *row) object() ([]byte, error) {
	text := append(r.memory, '{')
	for i, v := range r.values {
		if v.IsNull() {
			continue
		}
		if len(text) > len(r.memory)+1 {
			text = append(text, ',')
		}

		var err error
		f := &r.fields[i]
		if text, err = f.json.Append(append(text, f.member...), v); err != nil {
			return nil, f.unfit(err)
		}
	}
	return r.keep(append(text, '}')), nil
}

// jsonLimits are the values that JSON can't hold.
var jsonLimits = table.Limits{OnlyFiniteNumbers: true}

func (f *field) unfit(err error) error {
	return &table.UnfitError{Column: f.name, Limits: jsonLimits, KeepsKey: true, Err: fmt.Errorf("field %s: %w", f.name, err)}
}
