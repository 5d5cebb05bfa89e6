package filereader

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// ErrJSONDocument is the cause of the error for a JSON array or for indented JSON, if Options.NeedsJSONLines is set.
var ErrJSONDocument = errors.New("the JSON is an array or is indented")

// jsonForm is how the records of a JSON file are laid out.
type jsonForm int

const (
	jsonLines    jsonForm = iota
	jsonArray             // the elements of an array
	jsonIndented          // values that follow each other, and may have several lines
)

const jsonSpace = " \t\r\n"

// formOfJSON returns the form that the start of a text shows. Without columns, a line that is a whole array is one record,
// unless it begins with an object.
func formOfJSON(t *text) jsonForm {
	head := bytes.TrimLeft(t.head(), jsonSpace)
	first, rest, _ := bytes.Cut(head, []byte{t.lineEnd})
	first = bytes.TrimRight(first, jsonSpace)

	hasColumns := t.file.NeedsColumns || t.file.Schema != nil
	switch {
	case string(first) == "[", bytes.HasPrefix(first, []byte("[{")):
		return jsonArray
	case bytes.HasPrefix(first, []byte("[")) && hasColumns:
		inside := bytes.TrimLeft(first[1:], jsonSpace)
		if isOnlyEmpty := string(inside) == "]" && len(trim(rest)) == 0; bytes.HasPrefix(inside, []byte("{")) || isOnlyEmpty {
			return jsonArray
		}
	case string(first) == "{":
		return jsonIndented
	}
	return jsonLines
}

// openJSONText returns a decoder without a target, at Options.From.
func openJSONText(f *file) (*jsonDecoder, error) {
	t, err := openText(f)
	if err != nil {
		return nil, err
	}
	d := &jsonDecoder{text: t, form: formOfJSON(t)}
	if d.form != jsonLines && f.NeedsJSONLines {
		t.close()
		return nil, ErrJSONDocument
	}
	if f.From.Offset == 0 {
		return d, nil
	}

	t.close()
	f.resumesWithinLines = d.form != jsonLines
	d.text, err = resume(f, Position{})
	d.isInArray = d.form == jsonArray && f.From.Offset > 0
	return d, err
}

// nextOfDocument returns the next element of an array, or the next indented value, without its white space.
func (d *jsonDecoder) nextOfDocument() ([]byte, error) {
	if err := d.skipToValue(); err != nil {
		return nil, err
	}

	d.line = d.at.Row + 1
	size, err := d.measureValue()
	if err != nil {
		return nil, err
	}
	value := d.unread()[:size]
	d.advance(size, bytes.Count(value, []byte{d.lineEnd}))

	if err := checkText(value); err != nil {
		return nil, brokenRow(d.line, value, err)
	}
	if d.file.NeedsColumns && d.object.scan(value) && !d.object.hasNestedSpace { // its members are compact
		return value, nil
	}

	d.compacted.Reset()
	if err := json.Compact(&d.compacted, value); err != nil {
		return nil, brokenRow(d.line, value, fmt.Errorf("it is not JSON: %w", err))
	}
	d.object.scan(d.compacted.Bytes())
	return d.compacted.Bytes(), nil
}

// skipToValue moves behind the brackets and the comma before the next value. Arrays may follow each other.
func (d *jsonDecoder) skipToValue() error {
	for isFirst := false; ; {
		c, err := d.peek()
		switch {
		case err == io.EOF && d.isInArray: //nolint:errorlint // a wrapped one is not the regular end
			return &Error{Problem: Incomplete, Line: d.at.Row + 1, Err: errors.New("the array is not closed, or is still being written")}
		case err != nil, d.form == jsonIndented:
			return err
		case c == '[' && !d.isInArray:
			d.isInArray, isFirst = true, true
		case c == ']' && d.isInArray:
			d.isInArray = false
		case isFirst && d.isInArray:
			return nil
		case c == ',' && d.isInArray:
			isFirst = true
		default:
			return &Error{Line: d.at.Row + 1, Err: fmt.Errorf("it is not JSON: %q stands where a comma or a bracket should", c)}
		}
		d.advance(1, 0)
	}
}

// peek skips white space, and returns the next byte.
func (d *jsonDecoder) peek() (byte, error) {
	for ; ; d.fill() {
		rest := d.unread()
		value := bytes.TrimLeft(rest, jsonSpace)
		space := rest[:len(rest)-len(value)]
		if d.advance(len(space), bytes.Count(space, []byte{d.lineEnd})); len(value) > 0 {
			return value[0], nil
		}
		if d.err != nil {
			return 0, d.err
		}
	}
}

// measureValue returns the size of the value with which the unread text begins. It only matches quotes and brackets.
func (d *jsonDecoder) measureValue() (int, error) {
	depth, isInString := 0, false
	for at := 0; ; d.fill() {
		for rest := d.unread(); at < len(rest) && at <= d.file.maxRecordBytes(); at++ {
			switch c := rest[at]; {
			case isInString && c == '\\':
				at++
			case c == '"':
				isInString = !isInString
			case isInString:
			case c == '{' || c == '[':
				depth++
			case depth == 0 && at > 0 && (c == ',' || c == ']' || c <= ' '):
				return at, nil
			case c == '}' || c == ']':
				if depth--; depth <= 0 {
					return at + 1, nil
				}
			}
		}

		switch {
		case at > d.file.maxRecordBytes():
			return 0, &Error{Line: d.line, Err: fmt.Errorf("a bracket or a quote is not closed, or %w", d.file.errTooLong())}
		case d.isAtEnd():
			return 0, &Error{Problem: Incomplete, Line: d.line, Err: errors.New("the file is cut off, or is still being written")}
		case d.err != nil:
			return 0, d.err
		}
	}
}
