package document

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

// CodeNotAnObject is the code of the condition for JSON text that is no object, in a field that takes only objects.
const CodeNotAnObject = "not-an-object"

// builder makes the types of a schema ready for an index.
type builder struct {
	*Encoder
	target     Target
	names      *namer
	writers    map[*table.Type]table.AppendFunc
	intWriters map[*table.Type]table.AppendIntFunc
	isKey      bool // no value is replaced (I2)
}

func newBuilder(e *Encoder, target Target) *builder {
	return &builder{
		Encoder:    e,
		target:     target,
		names:      newNamer(target.Mapping),
		writers:    map[*table.Type]table.AppendFunc{},
		intWriters: map[*table.Type]table.AppendIntFunc{},
	}
}

// place is where a value is written.
type place struct {
	path         string // in the document
	original     string // the path in the record
	column       string // the field of the record that has it, at any depth
	isInGeometry bool

	field mapping.Mapping // nil if it is not mapped yet
	kind  string          // the type that the field has or was chosen to get, or ""
}

// within returns the place of a member of an object. name is what it is called in the document.
func (b *builder) within(object place, original, name string) place {
	at := place{
		path:         join(object.path, name),
		original:     join(object.original, original),
		column:       cmp.Or(object.column, original),
		isInGeometry: object.isInGeometry,
		field:        mapping.FindField(mapping.Properties(object.field), name),
	}

	switch {
	case at.field != nil:
		at.kind = mapping.TypeOf(at.field)
	case object.isOpaque() || fmt.Sprint(object.field["dynamic"]) == "false":
		at.kind = mapping.TypeNone
	default:
		at.kind = b.target.Chosen.Of(b.target.Index, at.path)
	}
	return at
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// isOpaque reports whether the members of an object get no fields of their own.
func (at place) isOpaque() bool { return at.kind == mapping.TypeNone || mapping.IsFlattened(at.kind) }

func (at place) isDate() bool { return at.kind == "date" || at.kind == "date_nanos" }

// takesAnyText reports whether the field holds whatever is written as a string.
func (at place) takesAnyText() bool {
	return at.kind == "text" || at.kind == "keyword" || at.kind == mapping.TypeNone
}

// encoderOf returns the encoder of a type that adapt has changed.
func (b *builder) encoderOf(t *table.Type) *table.JSONEncoder {
	return table.NewJSONEncoder(t, table.JSONOptions{
		DecimalsAsText: b.options.DecimalsAsText,
		MapsAsEntries:  !b.options.CompactMaps,
		Override:       func(_ string, t *table.Type) table.AppendFunc { return b.writers[t] },
		OverrideInt:    func(_ string, t *table.Type) table.AppendIntFunc { return b.intWriters[t] },
	})
}

// wantedTypes has the types of fields by the kind of their values. The others are text.
var wantedTypes = map[table.Kind]string{
	table.Bool:      "boolean",
	table.Int8:      "byte",
	table.Int16:     "short",
	table.Int32:     "integer",
	table.Int64:     "long",
	table.Float32:   "float",
	table.Float64:   "double",
	table.Decimal:   "double",
	table.Bytes:     "binary",
	table.Bits:      "binary",
	table.UUID:      "keyword",
	table.Enum:      "keyword",
	table.Time:      "keyword", // Elasticsearch has no type for the time of day
	table.ZonedTime: "keyword",
	table.Date:      "date",
	table.Timestamp: "date",
	table.Instant:   "date",
	table.Map:       "object",
	table.Struct:    "object",
}

// adapt changes a type to what is written at a place, and returns the field that its values need.
func (b *builder) adapt(t *table.Type, at place) mapping.Field {
	if t.Kind == table.Geometry && (at.kind == GeoPointType || at.kind == GeoShapeType) {
		b.writers[t] = b.placeWriter(t, at)
		return mapping.Field{Type: t, Wanted: at.kind}
	}

	at.isInGeometry = at.isInGeometry || t.Kind == table.Geometry
	if keepsItsEncoding(t, at) {
		*t = *table.PhysicalTypeOf(t.Schema)
	}
	f := mapping.Field{Type: t, Wanted: cmp.Or(wantedTypes[t.Kind], "text")}

	switch k := t.Kind; {
	case k == table.Array: // each field of Elasticsearch holds any number of values
		f = b.adapt(t.Elem, at)
		f.IsArray = true
	case k == table.Struct:
		f.Fields = b.adaptFields(t.Fields, at)
	case k == table.Map && b.options.writesAsObject(t.Schema):
		b.adapt(t.Elem, b.within(at, "*", "*"))
	case k == table.Map:
		f.Fields = b.adaptFields([]table.Field{{Name: "key", Type: t.Key}, {Name: "value", Type: t.Elem}}, at)
	case b.embedsJSON(t, at):
		f.Wanted, b.writers[t] = "object", b.objectWriter(at)
	case k.HasDate():
		if b.addDateWriter(t, at); t.IsText() && k != table.Instant {
			f.Wanted = "text"
		}
	case k == table.Decimal && b.options.DecimalsAsText:
		f.Wanted = "keyword"
	case k == table.Decimal && !b.isKey:
		b.writers[t] = b.decimalWriter(t, at)
	case t.IsUnsigned && (at.kind == "" || at.kind == "long"):
		b.writers[t] = b.signedWriter(at)
	case (k == table.Float32 || k == table.Float64) && (at.takesAnyText() || at.isInGeometry):
		b.writers[t] = floatWriter(t, at)
	}
	return f
}

// keepsItsEncoding reports whether the values of a type are written like those of its schema without a name.
func keepsItsEncoding(t *table.Type, at place) bool {
	switch t.Kind {
	case table.Untyped, table.Geometry, table.Duration:
		return true
	case table.Time:
		return t.IsText()
	}
	return t.Kind.HasDate() && t.Fields != nil && !at.isDate()
}

// adaptFields adapts the fields of an object, and gives them names that Elasticsearch takes.
func (b *builder) adaptFields(fields []table.Field, object place) (adapted []mapping.Field) {
	members := make([]member, len(fields))
	for i, f := range fields {
		t := f.Type
		for t.Kind == table.Array {
			t = t.Elem
		}
		isObject := t.Kind == table.Map || t.Fields != nil && t.Kind != table.Decimal
		members[i] = member{f.Name, isObject || b.embedsJSON(t, b.within(object, f.Name, f.Name))}
	}

	for i, name := range b.names.namesOf(object.path, members) {
		if object.isOpaque() {
			name = fields[i].Name
		}
		at := b.within(object, fields[i].Name, name)
		if name != fields[i].Name {
			b.Renamed[at.original] = at.path
		}

		f := b.adapt(fields[i].Type, at)
		f.Name, fields[i].Name = name, name
		adapted = append(adapted, f)
	}
	return adapted
}

// embedsJSON reports whether a type is JSON text that becomes an object. A plain string only does so on a user's word, since
// its column may just have got another type.
func (b *builder) embedsJSON(t *table.Type, at place) bool {
	isAskedFor := mapping.IsFlattened(at.kind) || at.kind == b.target.Chosen.Of(b.target.Index, at.path)
	takesObjects := mapping.HasFields(at.kind) || mapping.IsFlattened(at.kind)
	return takesObjects && (t.Kind == table.JSON || t.Kind == table.String && isAskedFor)
}

// objectWriter returns what writes JSON text into a field that takes only objects.
func (e *Encoder) objectWriter(at place) table.AppendFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		if e.options.Placeholders.Has(v.Encoded()) {
			if !strings.HasPrefix(at.path, "before.") {
				e.Unavailable = append(e.Unavailable, strings.TrimPrefix(at.path, "after."))
			}
			return append(dst, "null"...), nil
		}

		extended, err := table.AppendCompactJSON(dst, v)
		if text := extended[len(dst):]; err == nil && (text[0] == '{' || hasOnlyObjects(gjson.ParseBytes(text))) {
			return append(dst, withoutHugeIntegers(text)...), nil
		}
		e.report(CodeNotAnObject, at.path, "holds only JSON objects, and has null in the place of other values")
		return append(dst, "null"...), nil
	}
}

var stringOrNumber = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[-\d][-+.\deE]*`)

// withoutHugeIntegers returns JSON in which the integers beyond a long end with ".0". Elasticsearch would map their member as a
// long, and then refuse them.
func withoutHugeIntegers(text []byte) []byte {
	const digitsOfLong = 19
	digits := 0
	endsLongRun := func(c byte) bool {
		if digits++; c < '0' || c > '9' {
			digits = 0
		}
		return digits == digitsOfLong
	}
	if !slices.ContainsFunc(text, endsLongRun) {
		return text
	}

	return stringOrNumber.ReplaceAllFunc(text, func(token []byte) []byte {
		_, err := strconv.ParseInt(string(token), 10, 64)
		if errors.Is(err, strconv.ErrRange) && !bytes.ContainsAny(token, ".eE") {
			return slices.Concat(token, []byte(".0"))
		}
		return token
	})
}

func hasOnlyObjects(value gjson.Result) bool {
	if !value.IsArray() {
		return value.Type == gjson.Null
	}
	return !slices.ContainsFunc(value.Array(), func(e gjson.Result) bool { return !e.IsObject() && e.Type != gjson.Null })
}

// placeWriter returns what writes geometries into a field of the type geo_point or geo_shape.
func (e *Encoder) placeWriter(t *table.Type, at place) table.AppendFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		shape, srid, err := t.Geometry(v)
		if extended, isIndexed := AppendGeometry(dst, at.kind, shape, srid); isIndexed || err != nil {
			return extended, err
		}

		e.report(table.CodeShapeChanged, at.path, "is a "+at.kind+", and has null in the place of geometries that it can't index, "+
			"such as those whose coordinates are not a longitude and a latitude")
		return append(dst, "null"...), nil
	}
}

// decimalWriter returns what writes decimals as numbers.
func (e *Encoder) decimalWriter(t *table.Type, at place) table.AppendFunc {
	const (
		maxDoubleDigits = 308
		maxNumberLength = 1000 // Elasticsearch reads a longer number only from a string
	)

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		unscaled, scale, err := t.Unscaled(v)
		if err != nil {
			return dst, err
		}
		extended := table.AppendDecimal(dst, unscaled, scale)
		if len(extended)-len(dst) <= maxDoubleDigits {
			return extended, nil
		}

		text := string(extended[len(dst):])
		if _, err := strconv.ParseFloat(text, 64); err != nil && !at.takesAnyText() {
			tooLarge := fmt.Errorf("field %s has a number that is too large for a double", at.path)
			return dst, e.unfit(at.column, table.Limits{MaxWholeDigits: maxDoubleDigits}, tooLarge)
		}
		if len(text) > maxNumberLength {
			return strconv.AppendQuote(dst, text), nil
		}
		return extended, nil
	}
}

// signedWriter returns what writes unsigned integers into a field of the type long.
func (e *Encoder) signedWriter(at place) table.AppendFunc {
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		n, err := v.Int64()
		if n >= 0 {
			return strconv.AppendInt(dst, n, 10), err
		}

		e.report(table.CodeTooManyDigits, at.path, "is a long, and has null in the place of values from 2^63 on. "+
			"Give it the type unsigned_long in field.types, and rebuild the index")
		return append(dst, "null"...), nil
	}
}

// floatWriter returns what writes floats where NaN and the infinities are not lost: a field of text takes their names, and
// a geometry has them in its well-known binary.
func floatWriter(t *table.Type, at place) table.AppendFunc {
	usual := table.NewJSONEncoder(t, table.JSONOptions{})

	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		switch f, err := v.Float64(); {
		case err != nil || table.IsFinite(f):
			return usual.Append(dst, v)
		case at.takesAnyText():
			return strconv.AppendQuote(dst, fmt.Sprint(f)), nil
		}
		return append(dst, "null"...), nil
	}
}
