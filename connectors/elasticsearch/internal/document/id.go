package document

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/notes"
)

// maxIDBytes is Elasticsearch's limit for the id of a document.
const maxIDBytes = 512

const keyAdvice = "choose other fields with key.fields, or set key.ignore=true"

// ErrNoKey means that the key of a record is null.
var ErrNoKey = errors.New("there is no key to make the document's id of; to use topic+partition+offset, " +
	"name the topic in topic.key.ignore, or set key.ignore=true for all")

// Keys makes the ids of documents from the keys of records. It is not safe for concurrent use.
type Keys struct {
	Chosen    []string // the fields of a key that make the id; none stands for all
	Separator byte

	// These belong to the last key.
	Fields   []KeyField
	IDFields []notes.IDField // those that have made the id

	plans    map[uint64]*keyPlan // by the fingerprint of their schema
	last     *connectapi.Schema
	lastPlan *keyPlan
	texts    []byte
}

// KeyField is a field of a composite key.
type KeyField struct {
	notes.IDField
	Text []byte // nil if the field is null, an array or an object
}

// keyPlan is the schema of a key, made ready for use.
type keyPlan struct {
	whole mapping.Field
	form  string // of a key that is one value
	parts []keyPart
}

type keyPart struct {
	notes.IDField
	typ  *table.Type
	json *table.JSONEncoder // nil for strings and for those written as integers
}

// Reset forgets the last key.
func (k *Keys) Reset() { k.Fields, k.IDFields = k.Fields[:0], k.IDFields[:0] }

// ID returns the id for a key. If that would be too long for Elasticsearch, it returns a hash of it.
func (k *Keys) ID(key connectapi.Value) (string, error) {
	k.Reset()

	id, err := k.keyText(key)
	isOneNumber := len(k.IDFields) == 1 && k.IDFields[0].Form == notes.FormNumber
	switch {
	case err != nil:
		return "", err
	case id == "":
		return "", errors.New("the key is empty, and a document's id cannot be")
	case len(id) > maxIDBytes:
		return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(id))), nil
	case !isOneNumber && !utf8.ValidString(id):
		return "", fmt.Errorf("the key %q is no UTF-8, which a document's id must be", id)
	}
	return id, nil
}

func (k *Keys) keyText(key connectapi.Value) (string, error) {
	if key.IsNull() {
		return "", ErrNoKey
	}
	schema := key.Schema()
	if schema == nil {
		return k.jsonKeyText(key)
	}

	switch plan := k.planOf(schema); schema.Type() {
	case connectapi.TypeString:
		k.IDFields = append(k.IDFields, notes.IDField{Form: plan.form})
		return key.Text()
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		k.IDFields = append(k.IDFields, notes.IDField{Form: plan.form})
		number, err := key.Int64()
		return strconv.FormatInt(number, 10), err
	case connectapi.TypeStruct:
		return k.structKeyText(key, plan)
	}
	return "", fmt.Errorf("a key must be a string, an integer or a struct, and it is %s; set key.ignore=true", schema)
}

func (k *Keys) planOf(schema *connectapi.Schema) *keyPlan {
	const maxPlans = 20_000
	if schema == k.last {
		return k.lastPlan
	}

	if k.plans[schema.Fingerprint()] == nil {
		if k.plans == nil || len(k.plans) >= maxPlans {
			k.plans = map[uint64]*keyPlan{}
		}
		k.plans[schema.Fingerprint()] = newKeyPlan(schema)
	}
	k.last, k.lastPlan = schema, k.plans[schema.Fingerprint()]
	return k.lastPlan
}

func newKeyPlan(schema *connectapi.Schema) *keyPlan {
	b, t := newBuilder(&Encoder{}, Target{}), table.TypeOf(schema)
	b.isKey = true
	plan := &keyPlan{whole: b.adapt(t, place{kind: mapping.TypeNone})}
	if plan.form = idFormOf(plan.whole); t.Unit > 0 { // it is a number of days, milliseconds and so on
		plan.form = plan.whole.TypeName()
	}
	if t.Kind != table.Struct {
		return plan
	}

	for i, f := range plan.whole.Fields {
		part := keyPart{IDField: notes.IDField{Name: f.Name, Form: idFormOf(f)}, typ: t.Fields[i].Type}
		if isPlain := f.Type.IsText() || f.Type.Kind.IsInteger() || f.IsEpochMillis(); !isPlain || f.IsArray {
			part.json = b.encoderOf(part.typ)
		}
		plan.parts = append(plan.parts, part)
	}
	return plan
}

// structKeyText returns the id for a struct. Each field is written as in a document, but without quotes.
func (k *Keys) structKeyText(key connectapi.Value, plan *keyPlan) (string, error) {
	if plan.whole.Type.Kind != table.Struct {
		return "", fmt.Errorf("a key can't be a %s; set key.ignore=true", plan.whole.TypeName())
	}

	in := key.Reader()
	k.texts = k.texts[:0]
	for i := range plan.parts {
		part := &plan.parts[i]
		text, err := k.textOf(part, in.Value(part.typ.Schema))
		if err := cmp.Or(in.Err(), err); err != nil {
			return "", err
		}
		k.Fields = append(k.Fields, KeyField{part.IDField, text})
	}
	return k.joinKeyFields(k.Fields)
}

func (k *Keys) textOf(part *keyPart, v connectapi.Value) (_ []byte, err error) {
	start := len(k.texts)
	switch {
	case v.IsNull() || part.typ.IsText():
		return v.Encoded(), nil
	case part.json == nil:
		n, err := v.Int64()
		k.texts = strconv.AppendInt(k.texts, n, 10)
		return k.texts[start:], err
	}

	k.texts, err = part.json.Append(k.texts, v)
	return ScalarText(k.texts[start:]), err
}

// idFormOf returns the form of a field in a key. Indices note these texts, so they must not change.
func idFormOf(f mapping.Field) string {
	switch t := f.Type; {
	case t.Kind.IsInteger(), t.HasScale && t.Scale == 0:
		return notes.FormNumber
	case t.Kind == table.Bool:
		return notes.FormBoolean
	case t.IsText() && t.Kind == table.Instant:
		return "zoned date and time"
	case t.IsText():
		return notes.FormString
	case t.HasScale:
		return fmt.Sprintf("decimal of scale %d", t.Scale)
	case t.Kind == table.Date:
		return "date"
	case t.Kind == table.Timestamp:
		return "date and time"
	case t.Kind == table.Time:
		return "time of day"
	}
	return f.TypeName()
}

func idFormOfJSON(value []byte) string {
	switch value[0] {
	case '"':
		return notes.FormString
	case 't', 'f':
		return notes.FormBoolean
	}
	return notes.FormNumber
}

// jsonKeyText returns the id for a key without a schema. The members of an object are taken in their order.
func (k *Keys) jsonKeyText(key connectapi.Value) (string, error) {
	if !bytes.HasPrefix(bytes.TrimSpace(key.Encoded()), []byte("{")) {
		if text, err := key.Text(); err == nil {
			k.IDFields = append(k.IDFields, notes.IDField{Form: notes.FormString})
			return text, nil
		}
		if n, err := key.Int64(); err == nil {
			k.IDFields = append(k.IDFields, notes.IDField{Form: notes.FormNumber})
			return strconv.FormatInt(n, 10), nil
		}
		return "", fmt.Errorf("a key must be a string, an integer or an object, and it is the JSON %.100q; "+
			"set key.ignore=true", key.Encoded())
	}

	decoder := json.NewDecoder(bytes.NewReader(key.Encoded()))
	_, _ = decoder.Token() // the opening brace
	k.Fields = k.Fields[:0]
	for decoder.More() {
		var value json.RawMessage
		name, err := decoder.Token()
		if err == nil {
			err = decoder.Decode(&value)
		}
		if err != nil {
			return "", fmt.Errorf("reading the key as JSON: %w", err)
		}
		k.Fields = append(k.Fields, KeyField{notes.IDField{Name: fmt.Sprint(name), Form: idFormOfJSON(value)}, ScalarText(value)})
	}
	return k.joinKeyFields(k.Fields)
}

// joinKeyFields returns the id for the fields of a key. One field is the id as it is. Several are joined by the separator,
// and a backslash goes before each separator or backslash inside them. So different keys never have the same id.
func (k *Keys) joinKeyFields(fields []KeyField) (string, error) {
	if len(k.Chosen) > 0 {
		chosen := make([]KeyField, 0, 4)
		for _, name := range k.Chosen {
			i := slices.IndexFunc(fields, func(f KeyField) bool { return f.Name == name })
			if i < 0 {
				return "", fmt.Errorf("the key has no field %s, which key.fields names", name)
			}
			chosen = append(chosen, fields[i])
		}
		fields = chosen
	}

	for _, field := range fields {
		if field.Text == nil {
			return "", fmt.Errorf("field %s of the key is null, an array or an object; %s", field.Name, keyAdvice)
		}
		k.IDFields = append(k.IDFields, field.IDField)
	}
	if len(fields) == 1 {
		return string(fields[0].Text), nil
	}

	separator := k.Separator
	id := make([]byte, 0, 64)
	for i, field := range fields {
		if i > 0 {
			id = append(id, separator)
		}
		for _, c := range field.Text {
			if c == separator || c == '\\' {
				id = append(id, '\\')
			}
			id = append(id, c)
		}
	}
	return string(id), nil
}
