package cells

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

var errNoUTF8 = errors.New("it is no valid UTF-8")

// Encoder makes the cells of a column from the values of a field.
type Encoder struct {
	field   Field
	column  *Column
	dialect sqldb.Dialect
	zone    *time.Location // of columns without one

	element *Encoder           // of an array for a column of arrays
	cell    []byte             // of the current element
	json    *table.JSONEncoder // of a document

	maxWholeDigits int      // of a column of the widest decimal type; 0: it is none
	makesNumbers   bool     // SQLite stores those of its texts as numbers that look like one
	typed          *Encoder // makes the cells if the column has no type

	isForOriginals bool
	converter      *converter // nil unless a user has chosen a type of another kind

	isRounded  bool // since TakeRounding
	hasOldDate bool // it has got a date from before the Gregorian calendar
}

// NewEncoder returns an encoder for a column of a database.
func NewEncoder(db *sqldb.DB, f Field, c *Column) *Encoder {
	if f.isStructured() && !IsTemporal(c.Kind) && c.Kind != table.Duration {
		f.Type = table.PhysicalTypeOf(f.Schema)
	}

	e := &Encoder{field: f, column: c, dialect: db.Dialect, zone: db.Zone, maxWholeDigits: widestWholeDigits(db.Dialect, c)}
	if c.IsPrepared {
		e.useConversion()
	}
	if c.isUntyped(db.Dialect) {
		e.typed = NewEncoder(db, f, typedColumnFor(f))
	}
	e.makesNumbers = db.Dialect == sqldb.SQLite && !textOrNumberType.MatchString(c.Type)

	switch {
	case f.Kind == table.Array && c.Kind == table.Array:
		element, ofElement := NewField(f.Name, f.Schema.Elem()), c
		element.HasTimesInUTC = f.HasTimesInUTC
		if element.Kind != table.Array { // otherwise the array has several dimensions
			ofElement = c.element(db.Dialect)
		}
		e.element = NewEncoder(db, element, ofElement)
	case f.IsText() && c.Kind == table.Array:
		if element := c.element(db.Dialect); f.Kind == table.JSON || f.Kind == table.String && IsTemporal(element.Kind) {
			e.element = NewEncoder(db, f, element)
		} else if c.HasRawCells { // for an array in JSON
			e.element = NewEncoder(db, NewField(f.Name, jsonType.Schema), element)
		}
	case IsDocument(f.Kind):
		e.json = table.NewJSONEncoder(f.Type, table.JSONOptions{Override: table.LikeJSONConverter})
	}
	return e
}

// Field returns the field whose values the encoder gets.
func (e *Encoder) Field() *Field { return &e.field }

// Column returns the column whose cells the encoder makes.
func (e *Encoder) Column() *Column { return e.column }

// Append appends the cell for a value that is not null.
func (e *Encoder) Append(dst []byte, v connectapi.Value) ([]byte, error) {
	if e.typed != nil {
		return e.appendUntyped(dst, v)
	}
	if e.isForOriginals {
		return e.appendOriginal(dst, v.Encoded())
	}

	start := len(dst)
	dst, err := e.appendConverted(dst, v)
	if err != nil {
		return nil, err
	}

	cell, k := dst[start:], e.field.Kind
	hasStrings := k == table.String || k == table.UUID || k == table.JSON && !e.field.IsJSONText()
	switch {
	case e.field.Kind.IsInteger() && e.column.Kind == table.Int64, e.column.IsBinary(e.dialect):
	case e.column.Kind == table.Bits && e.field.Kind != table.Bits:
		return e.appendAsBits(dst[:start], cell)
	case e.column.Kind == table.Int64:
		if e.column.HasRawCells && bytes.ContainsAny(cell, "eE") {
			dst = append(dst[:start], withoutExponent(cell)...)
			cell = dst[start:]
		}
		cell, err = wholeNumber(cell)
		err = cmp.Or(err, e.checkSQLiteDigits(cell))
	case e.column.Kind.IsNumber():
		if err = e.checkNumber(cell); err == nil {
			e.isRounded = e.isRounded || e.rounds(cell)
		}
	case !utf8.Valid(cell):
		err = errNoUTF8
	case e.dialect == sqldb.PostgreSQL && e.hasNUL(cell, v):
		err = errNUL
	case e.column.Type == "money" && e.dialect == sqldb.PostgreSQL:
		_, notNumber := strconv.ParseFloat(string(cell), 64)
		e.isRounded = e.isRounded || notNumber == nil && e.exceedsScale(cell, e.column.MoneyScale)
	case e.makesNumbers && e.field.Kind == table.Decimal:
		err = e.checkSQLiteDigits(cell)
	case e.makesNumbers && hasStrings && isChangedAsNumber(cell):
		err = errBecomesNumber
	case e.losesSpaces(cell):
		err = ErrTooLong
	}
	if err == nil && e.column.IsPrepared {
		err = cmp.Or(e.checkKept(cell), e.checkRange(cell))
	}
	return dst[:start+len(cell)], err
}

func (e *Encoder) appendValue(dst []byte, v connectapi.Value) ([]byte, error) {
	f, c := &e.field, e.column
	if c.HasRawCells {
		if cell, isExported, err := e.appendExported(dst, v); isExported {
			return cell, err
		}
	}

	switch k := f.Kind; {
	case k.IsNumber() && e.takesOnlyTimes():
		return nil, errNoUnit
	case IsTemporal(k), k == table.Duration:
		return e.appendTemporal(dst, v)
	case e.takesOnlyTimes() && k == table.String:
		return e.appendTimeText(dst, v.Encoded())
	case e.takesOnlyTimes():
		return nil, errNoTimestamp

	case k.IsNumber() && f.IsText():
		return e.appendJSONNumber(dst, v.Encoded())
	case k == table.Float32, k == table.Float64:
		return e.appendFloat(dst, v)
	case f.IsUnsigned && (c.Type == "bigint" || c.Kind == table.Int64 && e.dialect == sqldb.SQLite):
		return appendSigned(dst, v)
	case k.IsNumber():
		return f.AppendText(dst, v)
	case k == table.Bool:
		return e.appendBool(dst, v)
	case k == table.Bits && c.Kind != table.Bytes:
		return e.appendBits(dst, table.BitsOf(v)), nil
	case k == table.Geometry:
		return e.appendGeometry(dst, v)

	case e.element != nil && k == table.JSON && bytes.HasPrefix(v.Encoded(), []byte("[")):
		return e.appendJSONArray(dst, v.Encoded(), 1)
	case e.element != nil && k == table.String && IsTemporal(e.element.column.Kind):
		return e.appendTimeArrayText(dst, v.Encoded())
	case e.element != nil && k == table.Array:
		return e.appendArray(dst, v)
	case c.Type == "vector" && e.dialect.IsMySQL() && k == table.Array:
		return appendVector(dst, v)
	case c.Type == "hstore" && k == table.Map:
		return appendHstore(dst, v)
	case c.isHstore() && c.HasFullSchema && k == table.JSON:
		return appendHstoreOfJSON(dst, v.Encoded())
	case IsDocument(k):
		return e.json.Append(dst, v)
	}
	return e.appendBytesOrText(dst, v.Encoded())
}

// appendBytesOrText appends a value as it is, unless it is a UUID in the other of its two forms, or base64.
func (e *Encoder) appendBytesOrText(dst, value []byte) ([]byte, error) {
	f, c := &e.field, e.column
	holdsUUIDs := c.Type == "uuid" || c.Type == "uniqueidentifier"
	holds16Bytes := c.Kind == table.Bytes && c.Size == len(uuid.UUID{})

	switch {
	case f.Kind == table.Bytes && holdsUUIDs && len(value) == len(uuid.UUID{}):
		return append(dst, uuid.UUID(value).String()...), nil
	case f.Kind == table.UUID && holds16Bytes:
		var id uuid.UUID
		err := id.UnmarshalText(value)
		return append(dst, id[:]...), err
	case f.IsInferred && !f.IsJSONText() && c.Kind == table.Bytes: // JSON has bytes in base64
		return base64.StdEncoding.AppendDecode(dst, value)
	}
	return append(dst, value...), nil
}

func (e *Encoder) appendBool(dst []byte, v connectapi.Value) ([]byte, error) {
	b, err := v.Bool()
	switch {
	case e.column.Kind == table.String || e.column.Kind == table.JSON:
		return strconv.AppendBool(dst, b), err
	case b:
		return append(dst, '1'), err
	}
	return append(dst, '0'), err
}

// appendGeometry appends a shape in the form of its column. Any column but one for shapes gets its well-known binary.
func (e *Encoder) appendGeometry(dst []byte, v connectapi.Value) ([]byte, error) {
	if e.column.Type == "point" && !e.dialect.IsMySQL() {
		x, xErr := v.Field("x")
		y, yErr := v.Field("y")
		first, firstErr := x.Float64()
		second, secondErr := y.Float64()
		return fmt.Appendf(dst, "(%v,%v)", first, second), cmp.Or(xErr, yErr, firstErr, secondErr)
	}

	wkb, srid, err := e.field.Geometry(v)
	if err != nil {
		return nil, err
	}
	return e.appendShape(dst, wkb, srid)
}

// appendShape is like appendGeometry for well-known binary.
func (e *Encoder) appendShape(dst, wkb []byte, srid int64) ([]byte, error) {
	switch {
	case e.column.Kind == table.Bytes:
		return append(dst, wkb...), nil
	case e.column.Kind == table.Geometry && e.dialect.IsMySQL():
		return append(binary.LittleEndian.AppendUint32(dst, uint32(srid)), table.PlainWKB(wkb)...), nil
	case e.column.Type == "point":
		x, y, err := pointOf(wkb)
		return fmt.Appendf(dst, "(%v,%v)", x, y), err
	case srid != 0:
		dst = fmt.Appendf(dst, "SRID=%d;", srid)
	}
	return hex.AppendEncode(dst, wkb), nil
}

// IsExact reports whether comparing the bytes of this cell tells what the database takes for equal. That is not so
// for "Bob", which equals "bob" under many collations, or for 1.0, which equals 1.00.
func (e *Encoder) IsExact(cell []byte) bool {
	switch c := e.column; {
	case e.isForOriginals:
		return false
	case c.Kind == table.Int64:
		return e.field.Kind.IsInteger() && c.Type != "year" // in MySQL, 24 is the year 2024
	case c.Kind == table.Bytes:
		return c.Type != "binary" // which is filled with zeros
	case c.Kind == table.Date:
		return e.field.Kind == table.Date && e.field.Unit > 0
	case c.Type == "uuid":
		return isUsualUUID(cell)
	}
	return e.column.IsExactText
}

// isUsualUUID reports whether a UUID has lower case and its four hyphens.
func isUsualUUID(text []byte) bool {
	hasHyphens := len(text) == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-'
	return hasHyphens && !bytes.ContainsAny(text, "ABCDEF")
}
