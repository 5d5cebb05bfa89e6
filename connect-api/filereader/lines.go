package filereader

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

var lineSchema = connectapi.NewStruct("").Field("line", connectapi.StringSchema).MustBuild()

// lineDecoder makes a record of each line.
type lineDecoder struct{ *text }

func openLines(f *file) (decoder, error) {
	t, err := resume(f, Position{})
	if err != nil {
		return nil, err
	}
	return f.project(lineDecoder{t})
}

func (d lineDecoder) hasColumns() bool { return d.file.NeedsColumns || d.file.Schema != nil }

func (d lineDecoder) schema() *connectapi.Schema {
	if d.hasColumns() {
		return lineSchema
	}
	return connectapi.StringSchema
}

func (d lineDecoder) next(r *Record) error {
	line, _, err := d.nextLine()
	if err != nil {
		return err
	}

	switch err := checkText(line); {
	case err != nil:
		return brokenRow(d.at.Row, line, err)
	case d.hasColumns():
		r.endField(connectapi.AppendBytes(r.Value, line))
	case r.Value == nil && len(line) == 0:
		r.Value = []byte{} // nil would be null
	default:
		r.Value = append(r.Value, line...)
	}
	return nil
}

// jsonDecoder reads JSON Lines, and the other forms of jsondocument.go. Without a target it only checks each record.
type jsonDecoder struct {
	*text
	parser jsonvalue.Parser
	object jsonObject // the last record
	fields memberIndex
	line   int64 // on which the last record begins

	form      jsonForm
	isInArray bool
	compacted bytes.Buffer

	target     *connectapi.Schema
	converters []converter
	values     [][]byte // of the present line, by field
}

func openJSONLines(f *file) (_ decoder, err error) {
	target := f.Schema
	if target == nil && f.NeedsColumns {
		if f.Profile == nil {
			if f.Profile, err = profileJSON(f); err != nil {
				return nil, err
			}
		}
		target = f.declaredJSONSchema()
	}

	var converters []converter
	if target != nil {
		for _, field := range target.Fields() {
			c, err := newConverter(field)
			if err != nil {
				return nil, err
			}
			c.declare(f.declaredKind(field.Name), nil)
			converters = append(converters, c)
		}
	}

	d, err := openJSONText(f)
	if err != nil {
		return nil, err
	}
	d.target, d.converters, d.values = target, converters, make([][]byte, len(converters))
	return d, nil
}

func (d *jsonDecoder) schema() *connectapi.Schema { return d.target }

// nextValue returns the next record, which is valid JSON. It skips blank lines.
func (d *jsonDecoder) nextValue() ([]byte, error) {
	if d.form != jsonLines {
		return d.nextOfDocument()
	}

	for {
		line, isEnded, err := d.nextLine()
		if d.line = d.at.Row; err != nil {
			return nil, err
		}
		if line = trim(bytes.TrimPrefix(line, []byte(byteOrderMark))); len(line) == 0 {
			continue
		}

		switch err := checkText(line); {
		case err != nil:
			return nil, brokenRow(d.at.Row, line, err)
		case d.object.scan(line), json.Valid(line):
			return line, nil
		}

		err = json.Unmarshal(line, new(json.RawMessage))
		if !isEnded && !beginsWithValue(line) {
			err = fmt.Errorf("the file is cut off, or is still being written: %w", err)
			return nil, &Error{Problem: Incomplete, Line: d.at.Row, Err: err}
		}
		return nil, brokenRow(d.at.Row, line, fmt.Errorf("it is not JSON: %w", err))
	}
}

// beginsWithValue reports whether a text begins with a whole value, so that no continuation can make it valid.
func beginsWithValue(text []byte) bool {
	return json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)) == nil
}

// nextObject reads the next record into d.object.
func (d *jsonDecoder) nextObject() error {
	line, err := d.nextValue()
	switch {
	case err != nil || d.object.isScanned:
		return err
	case line[0] != '{':
		return brokenRow(d.line, line, errors.New("it is not an object, so it has no columns; write one object for each row"))
	}

	members, err := d.parser.Members(line)
	if err != nil {
		return brokenRow(d.line, line, err)
	}

	d.object.members, d.object.hasEscapes = d.object.members[:0], true
	for _, m := range members {
		d.object.members = append(d.object.members, jsonMember{[]byte(m.Name), m.Value})
	}
	return nil
}

func (d *jsonDecoder) next(r *Record) error {
	if d.target == nil {
		line, err := d.nextValue()
		r.Value = append(r.Value, line...)
		return err
	}

	if err := d.nextValues(); err != nil {
		return err
	}
	return d.encode(r)
}

// nextValues reads the next record into d.values, where null is nil and strings have no quotes.
func (d *jsonDecoder) nextValues() error {
	if err := d.nextObject(); err != nil {
		return err
	}

	clear(d.values)
	fieldOf := func(name []byte) int { return d.target.FieldIndex(d.file.fieldOf(string(name))) }
	for place, m := range d.object.members {
		switch i := d.fields.find(place, m.name, fieldOf); {
		case i < 0:
			d.file.note("members that the schema lacks are left out")
		case m.value[0] == 'n' && d.converters[i].declared != copies.RequiredJSONColumn:
			d.values[i] = nil
		case m.value[0] == '"' && d.converters[i].field.Schema.Name() != jsonName:
			d.values[i] = d.object.unquote(m.value)
		default:
			d.values[i] = m.value
		}
	}
	return nil
}

func (d *jsonDecoder) nextInto(vectors []*columns.Vector) (isComplete bool, _ error) {
	if err := d.nextValues(); err != nil {
		return false, err
	}

	for i, text := range d.values {
		c := &d.converters[i]
		if c.kind >= dateKind && isUnorderedDate(text) || !c.appendTo(vectors[i], text, text == nil) {
			return false, nil
		}
	}
	return true, nil
}

func (d *jsonDecoder) encode(r *Record) error {
	for i, text := range d.values {
		c := &d.converters[i]
		if c.kind >= dateKind && isUnorderedDate(text) {
			return brokenRow(d.line, d.object.text, fmt.Errorf("the date of %q does not begin with its year", c.field.Name))
		}

		value, err := c.append(r.Value, text, text == nil)
		if err != nil {
			return brokenRow(d.line, d.object.text, err)
		}
		r.endField(value)
	}
	return nil
}

func isUnorderedDate(text []byte) bool {
	m, ok := parseMoment(text)
	return ok && m.isUnordered
}
