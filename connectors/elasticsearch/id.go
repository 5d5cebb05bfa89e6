package elasticsearch

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxIDBytes is Elasticsearch's limit for the id of a document.
const maxIDBytes = 512

const keyAdvice = "choose other fields with key.fields, or set key.ignore=true"

// idOf returns the id of a record's document.
func (t *transcoder) idOf(r *connectapi.Record) (string, error) {
	if t.set.ignoresKey(r) {
		o := r.Original
		return o.Topic + "+" + strconv.Itoa(int(o.Partition)) + "+" + strconv.FormatInt(o.Offset, 10), nil
	}

	id, err := t.keyText(r.Key)
	switch {
	case err != nil:
		return "", err
	case id == "":
		return "", errors.New("the key is empty, and a document's id cannot be")
	case len(id) > maxIDBytes:
		return "", fmt.Errorf("the key has %d bytes, and a document's id at most %d", len(id), maxIDBytes)
	case !utf8.ValidString(id):
		return "", fmt.Errorf("the key %q is no UTF-8, which a document's id must be", id)
	}
	return id, nil
}

func (t *transcoder) keyText(key connectapi.Value) (string, error) {
	if key.IsNull() {
		return "", errors.New("there is no key to make the document's id of; to use topic+partition+offset, " +
			"name the topic in topic.key.ignore, or set key.ignore=true for all")
	}

	schema := key.Schema()
	if schema == nil {
		return t.jsonKeyText(key)
	}

	n, err := t.keyNode(schema)
	if err != nil {
		return "", err
	}

	switch schema.Type() {
	case connectapi.TypeString:
		t.idFields = append(t.idFields, idField{Form: n.idForm})
		return key.Text()

	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		form := formNumber
		if n.kind != kindInt {
			form = describeType(n) // a number of days, milliseconds and so on
		}
		t.idFields = append(t.idFields, idField{Form: form})
		number, err := key.Int64()
		return strconv.FormatInt(number, 10), err

	case connectapi.TypeStruct:
		return t.structKeyText(key, n)
	}
	return "", fmt.Errorf("a key must be a string, an integer or a struct, and it is %s; set key.ignore=true", schema)
}

// idField is a part of an id. Two types have the same form if they write the same value as the same text.
type idField struct {
	Name string `json:"name,omitempty"` // empty if the key is a single value
	Form string `json:"form"`
}

const (
	formNumber  = "number"
	formString  = "string"
	formBoolean = "boolean"
)

func idFormOf(n *node) string {
	switch n.kind {
	case kindInt:
		return formNumber
	case kindBool:
		return formBoolean
	case kindString:
		if fieldType(n) == "date" {
			return "zoned date and time"
		}
		return formString
	case kindDecimal:
		if n.scale == 0 {
			return formNumber
		}
		return fmt.Sprintf("decimal of scale %d", n.scale)
	case kindDate:
		return "date"
	case kindMillis, kindMicros, kindNanos:
		return "date and time"
	case kindTimeMillis, kindTimeMicros, kindTimeNanos:
		return "time of day"
	}
	return describeType(n)
}

func idFormOfJSON(value []byte) string {
	switch value[0] {
	case '"':
		return formString
	case 't', 'f':
		return formBoolean
	}
	return formNumber
}

// keyField is a field of a composite key.
type keyField struct {
	idField
	text []byte // nil if the field is null, an array or an object
}

// structKeyText returns the id for a struct. Each field is written as in a document, but without quotes.
func (t *transcoder) structKeyText(key connectapi.Value, n *node) (string, error) {
	if n.kind != kindStruct {
		return "", fmt.Errorf("a key can't be a %s; set key.ignore=true", describeType(n))
	}

	reader := key.Reader()
	t.keyFields, t.keyTexts = t.keyFields[:0], t.keyTexts[:0]
	for i, field := range n.schema.Fields() {
		var text []byte
		switch value := n.fields[i].node; {
		case value.optional && !reader.Union():
		case value.kind == kindString:
			text = reader.Bytes()
		case value.kind == kindEpochMillis: // never with a fraction; see appendTime
			start := len(t.keyTexts)
			t.keyTexts = strconv.AppendInt(t.keyTexts, reader.Int(), 10)
			text = t.keyTexts[start:]
		default:
			start := len(t.keyTexts)
			t.keyTexts = value.appendPresent(t.keyTexts, &reader)
			text = scalarText(t.keyTexts[start:])
		}
		t.keyFields = append(t.keyFields, keyField{idField{field.Name, n.fields[i].node.idForm}, text})
	}
	if err := reader.Err(); err != nil {
		return "", err
	}
	return t.joinKeyFields(t.keyFields)
}

// jsonKeyText returns the id for a key without a schema. The members of an object are taken in their order.
func (t *transcoder) jsonKeyText(key connectapi.Value) (string, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(key.Encoded()), []byte("{")) {
		if text, err := key.Text(); err == nil {
			t.idFields = append(t.idFields, idField{Form: formString})
			return text, nil
		}
		if n, err := key.Int64(); err == nil {
			t.idFields = append(t.idFields, idField{Form: formNumber})
			return strconv.FormatInt(n, 10), nil
		}
		return "", fmt.Errorf("a key must be a string, an integer or an object, and it is the JSON %.100q; "+
			"set key.ignore=true", key.Encoded())
	}

	decoder := json.NewDecoder(bytes.NewReader(key.Encoded()))
	_, _ = decoder.Token() // the opening brace
	t.keyFields = t.keyFields[:0]
	for decoder.More() {
		var value json.RawMessage
		name, err := decoder.Token()
		if err == nil {
			err = decoder.Decode(&value)
		}
		if err != nil {
			return "", fmt.Errorf("reading the key as JSON: %w", err)
		}
		t.keyFields = append(t.keyFields, keyField{idField{fmt.Sprint(name), idFormOfJSON(value)}, scalarText(value)})
	}
	return t.joinKeyFields(t.keyFields)
}

// scalarText returns a valid JSON value without its quotes and escapes. It returns nil for null, arrays and objects,
// and if there is no value.
func scalarText(value []byte) []byte {
	if len(value) == 0 {
		return nil
	}

	switch value[0] {
	case 'n', '[', '{':
		return nil
	case '"':
		if bytes.IndexByte(value, '\\') < 0 {
			return value[1 : len(value)-1]
		}
		var text string
		_ = json.Unmarshal(value, &text) // it is valid
		return []byte(text)
	}
	return value
}

// joinKeyFields returns the id for the fields of a key. One field is the id as it is. Several are joined by the separator,
// and a backslash goes before each separator or backslash inside them. So different keys never have the same id.
func (t *transcoder) joinKeyFields(fields []keyField) (string, error) {
	if len(t.set.KeyFields) > 0 {
		chosen := make([]keyField, 0, 4)
		for _, name := range t.set.KeyFields {
			i := slices.IndexFunc(fields, func(f keyField) bool { return f.Name == name })
			if i < 0 {
				return "", fmt.Errorf("the key has no field %s, which key.fields names", name)
			}
			chosen = append(chosen, fields[i])
		}
		fields = chosen
	}

	for _, field := range fields {
		if field.text == nil {
			return "", fmt.Errorf("field %s of the key is null, an array or an object; %s", field.Name, keyAdvice)
		}
		t.idFields = append(t.idFields, field.idField)
	}
	if len(fields) == 1 {
		return string(fields[0].text), nil
	}

	separator := t.set.KeySeparator[0]
	id := make([]byte, 0, 64)
	for i, field := range fields {
		if i > 0 {
			id = append(id, separator)
		}
		for _, c := range field.text {
			if c == separator || c == '\\' {
				id = append(id, '\\')
			}
			id = append(id, c)
		}
	}
	return string(id), nil
}
