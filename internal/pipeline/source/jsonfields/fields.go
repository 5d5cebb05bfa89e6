// Package jsonfields reads typed fields from JSON for the key extract, and proposes such fields from a sample. It knows
// the objects in which MongoDB's Extended JSON has ids, dates, decimals and bytes.
package jsonfields

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// Field is a place in a document, with the type that its values should have.
type Field struct {
	Type *columntypes.Type

	steps []string
	query string // the steps for gjson

	takesLast bool
}

var (
	// A step is a name, in which a backslash protects the next character, or an index in brackets.
	firstStep = regexp.MustCompile(`(?s)^(?:\.((?:[^.\[\\]|\\.)+)|\.?\[(\d+)\])`)
	escape    = regexp.MustCompile(`(?s)\\(.)`)
)

// New returns the field with a path such as address.city, items.0.price or $.items[0].price.
func New(path, typeName string) (_ *Field, err error) {
	f := &Field{}
	for rest := "." + strings.TrimPrefix(path, "$."); rest != ""; {
		found := firstStep.FindStringSubmatch(rest)
		if found == nil {
			return nil, fmt.Errorf("its path is %.100q, but must lead to one field, like address.city or items.0.price", path)
		}

		step := escape.ReplaceAllString(found[1]+found[2], "$1")
		f.steps, f.query, rest = append(f.steps, step), f.query+"."+gjson.Escape(step), rest[len(found[0]):]
	}

	f.query = f.query[1:]
	f.Type, err = columntypes.Parse(typeName)
	return f, err
}

// OfLastMembers returns the same field for a source in which the last of a repeated member counts, and not the first.
func (f *Field) OfLastMembers() *Field {
	last := *f
	last.takesLast = true
	return &last
}

// Overlaps reports whether two fields are the same, or one is within the other.
func (f *Field) Overlaps(other *Field) bool {
	shared := min(len(f.steps), len(other.steps))
	return slices.Equal(f.steps[:shared], other.steps[:shared])
}

// IsIn reports whether a valid document has the field, even if it is null there.
func (f *Field) IsIn(document []byte) bool { return f.find(document).Exists() }

func (f *Field) find(document []byte) gjson.Result {
	start := slices.IndexFunc(document, func(b byte) bool { return b > ' ' })
	if start < 0 || document[start] != '{' && document[start] != '[' { // gjson would search within a string
		return gjson.Result{}
	}
	if !f.takesLast || !f.mayBeRepeatedIn(document) {
		return gjson.GetBytes(document, f.query)
	}

	found := gjson.ParseBytes(document)
	for _, step := range f.steps {
		found = lastMember(found, step)
	}
	return found
}

// mayBeRepeatedIn is a quick test that spares most documents a parse to their end. A name can also be repeated with an escape.
func (f *Field) mayBeRepeatedIn(document []byte) bool {
	isRepeated := func(step string) bool { return bytes.Count(document, []byte(`"`+step+`"`)) > 1 }
	return bytes.IndexByte(document, '\\') >= 0 || slices.ContainsFunc(f.steps, isRepeated)
}

// lastMember returns the last member of an object with a name, or the element of an array with that index.
func lastMember(value gjson.Result, step string) (last gjson.Result) {
	switch {
	case value.IsArray():
		return value.Get(gjson.Escape(step))
	case value.IsObject():
		for name, member := range value.ForEach {
			if name.Str == step {
				last = member
			}
		}
	}
	return last
}

// Append appends the field's encoded value in a valid document to dst, which must not be nil. It returns nil if the
// field is missing or null, and also if the type does not hold its value, in which case fits is false.
func (f *Field) Append(dst, document []byte) (_ []byte, fits bool) {
	found := f.find(document)
	if found.Type == gjson.Null {
		return nil, true
	}

	text, fits := f.textOf(found)
	if !fits {
		return nil, false
	}
	dst, err := f.Type.AppendValue(dst, text)
	if err != nil {
		return nil, false
	}
	return dst, true
}

// textOf returns the text of a value for the field's type, and reports whether the type can stand for a value of that kind. A
// string counts as the number or the boolean that it spells in JSON, so "7" is a number, and "007" is none.
func (f *Field) textOf(value gjson.Result) (_ string, fits bool) {
	wanted := f.Type.Kind
	if wanted == table.JSON {
		return value.Raw, true
	}

	kind, text := classify(value)
	if kind == table.String && (wanted.IsNumber() || wanted == table.Bool) && gjson.Valid(text) {
		kind, text = classify(gjson.Parse(text))
	}

	switch {
	case kind == table.Float64 && wanted == table.Float64 && value.Type != gjson.String: // some programs print too many digits
		nearest, err := strconv.ParseFloat(text, 64)
		return strconv.FormatFloat(nearest, 'g', -1, 64), err == nil
	case kind == table.JSON:
		return value.Raw, wanted == table.String
	case wanted == table.String:
		return text, kind != table.Bytes
	case kind.IsNumber() && wanted == table.Bool:
		return strconv.FormatBool(text == "1"), text == "0" || text == "1"
	case kind.IsNumber():
		return text, wanted.IsNumber()
	case kind == table.String: // JSON has no other form for times and UUIDs
		return text, !wanted.IsNumber() && wanted != table.Bool && wanted != table.Bytes
	case kind == table.Instant:
		return text, wanted.HasDate()
	default:
		return text, wanted == kind
	}
}

// classify returns the kind of a value that is not null, with its text. An array or a plain object has the kind JSON.
func classify(value gjson.Result) (table.Kind, string) {
	switch {
	case value.Type == gjson.String:
		return table.String, value.Str
	case value.IsBool():
		return table.Bool, value.Raw
	case value.Type == gjson.Number && strings.ContainsAny(value.Raw, ".eE"):
		return table.Float64, value.Raw
	case value.Type == gjson.Number:
		return table.Int64, value.Raw
	}

	var name, inner gjson.Result
	for name, inner = range value.ForEach {
		break
	}
	switch kind, isWrapper := wrappedTexts[name.Str]; {
	case isWrapper && inner.Type == gjson.String:
		return kind, inner.Str
	case name.Str == "$date":
		return classifyMillis(inner)
	case name.Str == "$binary" && inner.IsObject():
		return classifyBinary(inner.Get("base64").Str, inner.Get("subType").Str)
	case name.Str == "$binary":
		return classifyBinary(inner.Str, value.Get("$type").Str)
	}
	return table.JSON, ""
}

// wrappedTexts has the kinds of the objects of Extended JSON whose only member is a text.
var wrappedTexts = map[string]table.Kind{
	"$oid":           table.String,
	"$uuid":          table.UUID,
	"$date":          table.Instant,
	"$numberInt":     table.Int64,
	"$numberLong":    table.Int64,
	"$numberDouble":  table.Float64,
	"$numberDecimal": table.Decimal,
}

func classifyMillis(value gjson.Result) (table.Kind, string) {
	text := value.Raw
	if value.IsObject() {
		text = value.Get("$numberLong").Str
	}

	millis, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return table.JSON, ""
	}
	return table.Instant, string(table.AppendTimestamp(nil, time.UnixMilli(millis).UTC())) + "Z"
}

func classifyBinary(encoded, subtype string) (table.Kind, string) {
	const uuidSubtype = "04"
	data, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return table.JSON, ""
	}

	if subtype == uuidSubtype && len(data) == len(uuid.UUID{}) {
		return table.UUID, uuid.UUID(data).String()
	}
	return table.Bytes, hex.EncodeToString(data)
}
