package values

import (
	"errors"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

var (
	// ErrUnknownLabel means that the value of an enum is not among the labels of its type. The value was appended. The
	// caller should read the types again. The label stays unknown if it was renamed after the value was written.
	ErrUnknownLabel = errors.New("the value is not among the labels of its enum")

	// ErrInfiniteDate means that a date or a timestamp is infinite, and that the user wants the task to fail then.
	ErrInfiniteDate = errors.New("the date is infinite, and date.infinity.mode is fail; set it to debezium or null")

	errMalformed   = errors.New("the text of the value does not have the format of its type")
	errInvalidUTF8 = errors.New("the text is not valid UTF-8, so U+FFFD stands for some of its bytes")
	errNull        = errors.New("the value is NULL, but the column is NOT NULL")

	// errBecomesNull is no failure where null is allowed.
	errBecomesNull = errors.New("the date is infinite, and the column is NOT NULL; use date.infinity.mode=debezium")
)

// encoder appends the value that a text means, without the marker of an optional value. After an error, the slice that
// it returns is only valid if KeepsValue says so.
type encoder func(dst, text []byte) ([]byte, error)

// KeepsValue reports whether an encoder has appended a value in spite of its error.
func KeepsValue(err error) bool {
	return errors.Is(err, ErrUnknownLabel) || errors.Is(err, errInvalidUTF8) ||
		errors.Is(err, errNeedsOriginal) || errors.Is(err, errLowerBounds) || errors.Is(err, errInexact)
}

// Column is a column of a table.
type Column struct {
	Name       string
	Type       *Type // never nil; see DroppedType
	Modifier   int32 // atttypmod; -1 if none
	IsNullable bool
	Default    string // as pg_get_expr prints it; empty if none
	Comment    string // becomes the schema's documentation

	Inputs []string // the names of the columns that a generated one is made of

	IsJSONArray bool // it is an array that is sent as JSON
}

// Codec encodes the values of one column. It is safe for concurrent use. Its methods append a field of a struct, which
// begins with a marker if the schema is optional.
type Codec struct {
	// Loss names the part of a value that events lack, such as "leading zeros". It is empty for most types.
	Loss string

	// Rounding is like Loss, where different values hardly ever get the same event.
	Rounding string

	Risk *Risk // of its type, whether that is accepted or not; nil for most types

	// Binary takes values in PostgreSQL's binary format instead of texts. It is nil for most types.
	Binary *Codec

	description sourcedb.Column
	encode      encoder
	isOptional  bool // the schema is; that of a geometry is optional even if the column is NOT NULL

	isVerbatim bool
	textOf     func(value []byte) []byte // of a Binary codec whose values may need originals

	losesDetail func(text []byte) bool // see Options.detailCheckOf; nil for most columns

	// hasJSONInJSON is set for an array of JSON that is sent as JSON. That can't tell the array's dimensions and nulls from those of
	// its elements.
	hasJSONInJSON bool

	// These are encoded fields.
	replacement []byte // for a value that can't be sent
	absent      []byte
	placeholder []byte // nil if the type has none
}

// Supports reports whether columns of a type are sent.
func (o *Options) Supports(t *Type) bool {
	_, isMapped := o.mappingOf(t, noModifier)
	return isMapped || o.includesUnknown && !isIgnoredArray(t)
}

// NewCodec returns the codec of a column. A type that is not supported is treated as with include.unknown.datatypes,
// since a column of a key can't be left out. A default that is not understood is ignored.
func (o *Options) NewCodec(c Column) *Codec {
	m, _ := o.mappingOf(c.Type, c.Modifier)
	if c.IsJSONArray {
		m = jsonArrayMapping(c.Type)
	}
	if c.Type.IsArray() {
		m.encode = o.withBounds(m.encode)
	}

	defaultValue := encodeDefault(c, m.encode)
	schema := buildSchema(c, m.schema, defaultValue)

	risk := o.riskOf(c) // only now, since a default is no value of a row
	m.encode = o.withCheck(risk, m.encode)
	if c.Type.IsArray() {
		m.encode = o.withCheck(boundsRisk, m.encode)
	}

	codec := &Codec{Loss: o.lossOf(c), description: describe(c, schema), encode: m.encode, isOptional: schema.Optional()}
	codec.Rounding, codec.Risk = o.roundingOf(c), risk
	codec.replacement = connectapi.AppendNull(nil)
	if !c.IsNullable {
		codec.replacement = codec.asField(m.encodeZero(schema))
	}

	codec.absent = codec.replacement
	if !c.IsNullable && schema.HasDefault() {
		codec.absent = codec.asField(defaultValue)
	}

	if placeholder := o.encodePlaceholder(c.Type, schema); placeholder != nil {
		codec.placeholder = codec.asField(placeholder)
	}

	codec.isVerbatim, codec.description.NeedsOriginals = isVerbatim(c), o.needsOriginals(c, schema)
	if codec.description.NeedsOriginals {
		codec.encode, codec.losesDetail = withOriginals(m.encode), o.detailCheckOf(c)
		codec.hasJSONInJSON = c.IsJSONArray && hasJSONElements(c)
	} else if encode := o.binaryEncoder(c, m.encode); encode != nil {
		codec.Binary = new(*codec)
		codec.Binary.encode, codec.Binary.textOf = encode, binaryPrinter(c)
	}
	return codec
}

// exactDigits is how many digits two numbers can have if their doubles are to differ.
const exactDigits = 15

func (o *Options) lossOf(c Column) string {
	const millisecondDigits = 3
	t, modifier := c.Type.withoutDomains(c.Modifier)
	length, scale := sizeOf(t.knownName(), modifier)

	switch t.knownName() {
	case "timetz":
		if !o.hasExactText {
			return "offsets from UTC"
		}
	case "varbit":
		if !o.hasExactText {
			return "leading zeros"
		}
	case "numeric":
		if o.decimal == types.DecimalDouble && length > exactDigits {
			return "digits after the 15th (decimal.handling.mode)"
		}
	case "time", "timestamp":
		if o.time == types.TimeConnect && scale > millisecondDigits {
			return "microseconds (time.precision.mode)"
		}
	}
	return ""
}

func (o *Options) roundingOf(c Column) string {
	switch t, _ := c.Type.withoutDomains(c.Modifier); {
	case t.knownName() == "interval" && !o.isIntervalString:
		return "difference between a month and 30.4375 days (interval.handling.mode=string keeps it)"
	case t.knownName() == "money" && t.currencyDigits > o.moneyDigits:
		return "last digits (money.fraction.digits)"
	}
	return ""
}

// maxSchemaText is the size up to which a comment, a default or the labels of an enum become part of a schema. With
// it, no schema is too large to be built.
const maxSchemaText = 1 << 20

// buildSchema completes the schema of a column. defaultValue is nil if there is none.
func buildSchema(c Column, builder *connectapi.Builder, defaultValue []byte) *connectapi.Schema {
	if c.IsNullable {
		builder.Optional()
	}
	if c.Comment != "" && len(c.Comment) <= maxSchemaText {
		builder.Doc(validText(c.Comment))
	}

	schema := builder.MustBuild()
	if defaultValue == nil || schema.Type() == connectapi.TypeStruct { // Debezium gives no default to a struct
		return schema
	}

	if schema.Type() == connectapi.TypeString || schema.Type() == connectapi.TypeBytes {
		reader := connectapi.NewReader(defaultValue) // a whole value has no length in front
		defaultValue = append([]byte{}, reader.Bytes()...)
	}
	if withDefault, err := builder.BuildWithDefault(defaultValue); err == nil {
		return withDefault
	}
	return schema
}

// encodeZero returns what Debezium sends for a missing value of a column that is NOT NULL and has no default.
func (m mapping) encodeZero(schema *connectapi.Schema) []byte {
	if m.zero != nil {
		return m.zero
	}
	return columntypes.AppendZero(nil, schema)
}

func (c *Codec) asField(value []byte) []byte {
	if c.isOptional {
		return append(connectapi.AppendNotNull(nil), value...)
	}
	return value
}

// Describe returns the column with its schema.
func (c *Codec) Describe() sourcedb.Column {
	return c.description
}

// Append appends the value that a text means. Nil is NULL.
//
// It always appends a usable value. If it returns an error, that is null, or zero if the column is NOT NULL. There are
// exceptions, see [KeepsValue]: an unknown label is appended as it is, text that is not UTF-8 is appended with U+FFFD, and
// a value that needs its original is appended as well as its schema allows. The error neither quotes the value nor names the column.
func (c *Codec) Append(dst, text []byte) ([]byte, error) {
	if text == nil {
		if c.isOptional {
			return connectapi.AppendNull(dst), nil
		}
		return append(dst, c.replacement...), errNull
	}

	extended := dst
	if c.isOptional {
		extended = connectapi.AppendNotNull(dst)
	}

	extended, err := c.encode(extended, text)
	switch {
	case err == nil || KeepsValue(err):
		return extended, err
	case c.isOptional && errors.Is(err, errBecomesNull):
		if c.description.NeedsOriginals {
			return connectapi.AppendNull(dst), errNeedsOriginal
		}
		return connectapi.AppendNull(dst), nil
	default:
		return append(dst, c.replacement...), err
	}
}

// AppendAbsent appends a column that the old row of a change lacks: null, or the default or zero if it is NOT NULL.
func (c *Codec) AppendAbsent(dst []byte) []byte {
	return append(dst, c.absent...)
}

// HasPlaceholder reports whether the type has a value that stands for an unchanged one.
func (c *Codec) HasPlaceholder() bool { return c.placeholder != nil }

// AppendUnavailable appends the placeholder for a large value that an update has not changed. If the type has none, it
// appends null, or zero if the column is NOT NULL, which a consumer can't tell from a real value.
func (c *Codec) AppendUnavailable(dst []byte) (_ []byte, isRecognizable bool) {
	if c.placeholder == nil {
		return append(dst, c.replacement...), false
	}
	return append(dst, c.placeholder...), true
}

func validText(text string) string {
	return strings.ToValidUTF8(text, "\uFFFD")
}
