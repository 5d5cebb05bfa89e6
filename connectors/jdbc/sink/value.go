package sink

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/jsonvalue"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

const (
	// maxScale is the most digits after the point that any of the databases has.
	maxScale = 16383

	// maxDocumentBytes bounds the JSON of a value. The names of fields can make it far longer than the record.
	maxDocumentBytes = 64 << 20

	// maxKeptElement bounds the memory that an encoder keeps for the elements of arrays.
	maxKeptElement = 256
)

var (
	errNoInteger = errors.New("it is no whole number")
	errNoNumber  = errors.New("it is no number")
	errNoUTF8    = errors.New("it is no valid UTF-8")
	errNotFinite = errors.New("only PostgreSQL stores NaN and infinity")
	errTooExact  = fmt.Errorf("SQLite would keep only %d of its digits; use a column of type TEXT", exactSQLiteDigits)
)

// column is a column of a table, with the kind of its type.
type column struct {
	sqldb.Column
	kind kind

	isExactText  bool // its texts are only equal if their bytes are
	replacesNull bool // the database may store the current time in place of a null
	moneyScale   int  // of PostgreSQL's money, which depends on lc_monetary
}

// isBinary reports whether the cells of the column are bytes, and not text.
func (c *column) isBinary(d sqldb.Dialect) bool {
	return c.kind == bytesKind || c.kind == geometryKind && d.IsMySQL()
}

// element returns a column of arrays as if it held one of their elements.
func (c *column) element(d sqldb.Dialect) *column {
	element := *c
	element.Type = strings.TrimSuffix(c.Type, "[]")
	element.kind = kindOfColumn(d, element.Type)
	return &element
}

// encoder makes the cells of a column from the values of a field.
type encoder struct {
	field   field
	column  *column
	dialect sqldb.Dialect
	zone    *time.Location // of columns without one

	scale   int              // of a field of decimals
	element *encoder         // of an array for a column of arrays
	cell    []byte           // of the current element
	json    jsonvalue.Format // of a document

	makesNumbers bool     // SQLite stores those of its texts as numbers that look like one
	typed        *encoder // makes the cells if the column has no type

	isRounded  bool // since takeRounding
	hasOldDate bool // it has got a date from before the Gregorian calendar
}

func newEncoder(db *sqldb.DB, f field, c *column) *encoder {
	e := &encoder{field: f, column: c, dialect: db.Dialect, zone: db.Zone, scale: f.number("scale")}
	if c.isUntyped(db.Dialect) {
		e.typed = newEncoder(db, f, typedColumnFor(f))
	}
	e.makesNumbers = db.Dialect == sqldb.SQLite && !textOrNumberType.MatchString(c.Type)

	if f.kind == arrayKind && c.kind == arrayKind {
		element, ofElement := newField(f.name, f.schema.Elem()), c
		element.hasTimesInUTC = f.hasTimesInUTC
		if element.kind != arrayKind { // otherwise the array has several dimensions
			ofElement = c.element(db.Dialect)
		}
		e.element = newEncoder(db, element, ofElement)
	}
	if f.schema.Type() == connectapi.TypeString && c.kind == arrayKind {
		if element := c.element(db.Dialect); f.schema == jsonArray || f.kind == textKind && element.kind.isTemporal() {
			e.element = newEncoder(db, f, element)
		}
	}

	if !f.schema.Type().Primitive() {
		e.json = jsonvalue.Format{NumericDecimals: true}.Limited(maxDocumentBytes)
	}
	return e
}

// append appends the cell for a value that is not null.
func (e *encoder) append(dst []byte, v connectapi.Value) ([]byte, error) {
	if e.typed != nil {
		return e.appendUntyped(dst, v)
	}

	start := len(dst)
	dst, err := e.appendValue(dst, v)
	if err != nil {
		return nil, err
	}

	cell := dst[start:]
	switch {
	case e.field.kind.isInteger() && e.column.kind == int64Kind, e.column.isBinary(e.dialect):
	case e.column.kind == bitsKind && e.field.kind != bitsKind:
		return e.appendAsBits(dst[:start], cell)
	case e.column.kind == int64Kind:
		cell, err = wholeNumber(cell)
		err = cmp.Or(err, e.checkSQLiteDigits(cell))
	case e.column.kind.isNumber():
		if err = e.checkNumber(cell); err == nil {
			e.isRounded = e.isRounded || e.rounds(cell)
		}
	case !utf8.Valid(cell):
		err = errNoUTF8
	case e.column.Type == "money" && e.dialect == sqldb.PostgreSQL:
		_, notNumber := strconv.ParseFloat(string(cell), 64)
		e.isRounded = e.isRounded || notNumber == nil && e.exceedsScale(cell, e.column.moneyScale)
	case e.makesNumbers && e.field.kind == decimalKind:
		err = e.checkSQLiteDigits(cell)
	case e.makesNumbers && e.field.kind.isString() && isChangedAsNumber(cell):
		err = errBecomesNumber
	case e.losesSpaces(cell):
		err = errTooLong
	}
	return dst[:start+len(cell)], err
}

func (e *encoder) appendValue(dst []byte, v connectapi.Value) ([]byte, error) {
	switch k := e.field.kind; {
	case k.isNumber() && e.takesOnlyTimes():
		return nil, errNoUnit
	case k.isTemporal(), k == durationKind:
		return e.appendTemporal(dst, v)
	case e.takesOnlyTimes() && k == textKind:
		return e.appendTimeText(dst, v.Encoded())
	case e.takesOnlyTimes():
		return nil, errNoTimestamp
	case e.field.schema == jsonNumber, e.field.schema == jsonInteger:
		return e.appendJSONNumber(dst, v.Encoded())
	case e.field.schema == jsonArray && e.element != nil:
		return e.appendJSONArray(dst, v.Encoded(), 1)
	case e.field.schema == jsonArray, e.field.schema == jsonObject:
		return append(dst, v.Encoded()...), nil
	case k.isInteger():
		n, err := v.Int64()
		return strconv.AppendInt(dst, n, 10), err
	case k == float32Kind, k == float64Kind:
		return e.appendFloat(dst, v)
	case k == booleanKind:
		return e.appendBool(dst, v)
	case k == decimalKind:
		return e.appendDecimal(dst, v)
	case k == bitsKind && e.column.kind != bytesKind:
		return e.appendDebeziumBits(dst, v.Encoded()), nil
	case k == pointKind, k == geometryKind:
		return e.appendGeometry(dst, v)
	case e.element != nil && k == textKind:
		return e.appendTimeArrayText(dst, v.Encoded())
	case e.element != nil:
		return e.appendArray(dst, v)
	case e.column.Type == "hstore" && e.field.schema.Type() == connectapi.TypeMap:
		return appendHstore(dst, v)
	case k == arrayKind, k == documentKind:
		return e.json.Append(dst, v)
	case e.field.isInferred && e.column.kind == bytesKind: // JSON has bytes in base64
		return base64.StdEncoding.AppendDecode(dst, v.Encoded())
	}
	return append(dst, v.Encoded()...), nil
}

// wholeNumber returns a number without the zeros after its point. MySQL would round any other.
func wholeNumber(cell []byte) ([]byte, error) {
	whole, fraction, _ := bytes.Cut(cell, []byte("."))
	digits := whole
	if len(whole) > 0 && (whole[0] == '+' || whole[0] == '-') {
		digits = whole[1:]
	}
	if len(digits) == 0 || len(bytes.Trim(digits, "0123456789")) > 0 || len(bytes.Trim(fraction, "0")) > 0 {
		return nil, errNoInteger
	}
	return whole, nil
}

// checkNumber checks the cell for a column of floats or decimals.
func (e *encoder) checkNumber(cell []byte) error {
	if e.field.kind == float32Kind || e.field.kind == float64Kind {
		return nil
	}
	if e.field.kind != decimalKind {
		f, err := strconv.ParseFloat(string(cell), 64)
		if errors.Is(err, strconv.ErrSyntax) {
			return errNoNumber
		}
		if bytes.ContainsAny(cell, "eEnN") { // it has an exponent, or is NaN or infinity
			return e.checkFinite(f)
		}
	}

	return e.checkSQLiteDigits(cell)
}

// checkSQLiteDigits returns an error if SQLite would make a float of an exact number, and lose digits.
func (e *encoder) checkSQLiteDigits(cell []byte) error {
	if e.dialect != sqldb.SQLite || e.column.kind == float64Kind {
		return nil
	}

	whole, fraction, _ := bytes.Cut(cell, []byte("."))
	_, err := strconv.ParseInt(string(whole), 10, 64)
	isInteger := err == nil && len(whole) == len(cell)
	digits := len(bytes.TrimLeft(slices.Concat(whole, bytes.TrimRight(fraction, "0")), "-0"))
	if digits > exactSQLiteDigits && !isInteger {
		return errTooExact
	}
	return nil
}

func (e *encoder) checkFinite(f float64) error {
	if (math.IsNaN(f) || math.IsInf(f, 0)) && e.column.kind.isNumber() && e.dialect != sqldb.PostgreSQL {
		return errNotFinite
	}
	return nil
}

func (e *encoder) appendFloat(dst []byte, v connectapi.Value) ([]byte, error) {
	f, err := v.Float64()
	if err := cmp.Or(err, e.checkFinite(f)); err != nil {
		return nil, err
	}

	// The other databases read a double first, and the shortest text of the largest float32 is too large for them.
	bits := 64
	if e.field.kind == float32Kind && (e.dialect == sqldb.PostgreSQL || e.column.kind != float64Kind) {
		bits = 32
	}
	return appendShortFloat(dst, f, bits), nil
}

// appendShortFloat appends a float with an exponent only if it is very large or very small.
func appendShortFloat(dst []byte, f float64, bits int) []byte {
	if size := math.Abs(f); size >= 1e21 || size < 1e-6 {
		return strconv.AppendFloat(dst, f, 'g', -1, bits)
	}
	return strconv.AppendFloat(dst, f, 'f', -1, bits)
}

func (e *encoder) appendBool(dst []byte, v connectapi.Value) ([]byte, error) {
	b, err := v.Bool()
	switch {
	case e.column.kind == textKind || e.column.kind == jsonKind:
		return strconv.AppendBool(dst, b), err
	case b:
		return append(dst, '1'), err
	}
	return append(dst, '0'), err
}

func (e *encoder) appendDecimal(dst []byte, v connectapi.Value) ([]byte, error) {
	unscaled, scale := v.Encoded(), int64(e.scale)
	if v.Schema().Type() == connectapi.TypeStruct {
		var err error
		if unscaled, scale, err = bytesAndNumber(v, "value", "scale"); err != nil {
			return nil, err
		}
	}
	if err := connectapi.CheckUnscaled(unscaled); err != nil {
		return nil, err
	}
	if scale < -maxScale || scale > maxScale {
		return nil, fmt.Errorf("its scale is %d, and the limit is %d", scale, maxScale)
	}
	size, isNegative, isSmall := smallUnscaled(unscaled)
	if !isSmall || scale < 0 {
		decimal := connectapi.Decimal{Unscaled: connectapi.ParseUnscaled(unscaled), Scale: int(scale)}
		return append(dst, decimal.String()...), nil
	}

	if isNegative {
		dst = append(dst, '-')
	}
	dst = appendPadded(dst, size, int(scale)+1)
	if scale == 0 {
		return dst, nil
	}
	return slices.Insert(dst, len(dst)-int(scale), '.'), nil
}

// smallUnscaled reads the digits of a decimal if they fit into 64 bits. Most do, and so need no allocation.
func smallUnscaled(unscaled []byte) (size uint64, isNegative, isSmall bool) {
	if len(unscaled) == 0 || len(unscaled) > 8 {
		return 0, false, false
	}

	n := int64(int8(unscaled[0]))
	for _, b := range unscaled[1:] {
		n = n<<8 | int64(b)
	}
	if n < 0 {
		return -uint64(n), true, true
	}
	return uint64(n), false, true
}

// appendPadded appends a number with zeros before it, so that it has at least so many digits.
func appendPadded(dst []byte, n uint64, digits int) []byte {
	var buffer [20]byte
	text := strconv.AppendUint(buffer[:0], n, 10)
	for range digits - len(text) {
		dst = append(dst, '0')
	}
	return append(dst, text...)
}

// bytesAndNumber returns two fields of a struct. The number is 0 if it is null.
func bytesAndNumber(v connectapi.Value, bytesName, numberName string) (b []byte, n int64, err error) {
	first, firstErr := v.Field(bytesName)
	second, secondErr := v.Field(numberName)
	if err := cmp.Or(firstErr, secondErr); err != nil {
		return nil, 0, err
	}

	if b, err = first.Bytes(); err == nil && !second.IsNull() {
		n, err = second.Int64()
	}
	return b, n, err
}

// appendGeometry appends a shape in the form of its column. Any column but one for shapes gets its well-known binary.
func (e *encoder) appendGeometry(dst []byte, v connectapi.Value) ([]byte, error) {
	if e.column.kind == pointKind {
		x, xErr := v.Field("x")
		y, yErr := v.Field("y")
		first, firstErr := x.Float64()
		second, secondErr := y.Float64()
		return fmt.Appendf(dst, "(%v,%v)", first, second), cmp.Or(xErr, yErr, firstErr, secondErr)
	}

	wkb, srid, err := bytesAndNumber(v, "wkb", "srid")
	switch {
	case e.column.kind == bytesKind:
		return append(dst, wkb...), err
	case e.column.kind == geometryKind && e.dialect.IsMySQL():
		return append(binary.LittleEndian.AppendUint32(dst, uint32(srid)), wkb...), err
	case srid != 0:
		dst = fmt.Appendf(dst, "SRID=%d;", srid)
	}
	return hex.AppendEncode(dst, wkb), err
}

// appendArray appends an array as PostgreSQL reads it.
func (e *encoder) appendArray(dst []byte, v connectapi.Value) (_ []byte, err error) {
	in, schema := v.Reader(), v.Schema()

	dst = append(dst, '{')
	for count := in.Block(schema); count > 0; count = in.Block(schema) {
		for range count {
			if dst, err = e.appendElement(dst, in.Value(schema.Elem())); err != nil {
				return nil, err
			}
		}
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), '}'), in.Err()
}

// appendElement appends an element of an array, and a comma.
func (e *encoder) appendElement(dst []byte, element connectapi.Value) (_ []byte, err error) {
	if element.IsNull() {
		return append(dst, "NULL,"...), nil
	}
	if e.cell, err = e.element.append(e.cell[:0], element); err != nil {
		return nil, err
	}

	switch e.element.column.kind {
	case arrayKind:
		dst = append(dst, e.cell...)
	case bytesKind:
		dst = appendQuoted(dst, hex.AppendEncode([]byte(`\x`), e.cell))
	default:
		dst = appendQuoted(dst, e.cell)
	}
	if cap(e.cell) > maxKeptElement {
		e.cell = nil
	}
	if len(dst) >= maxDocumentBytes {
		return nil, fmt.Errorf("its text has more than %d MiB", maxDocumentBytes>>20)
	}
	return append(dst, ','), nil
}

// appendHstore appends a map as PostgreSQL's extension hstore reads it.
func appendHstore(dst []byte, v connectapi.Value) ([]byte, error) {
	in, schema, start := v.Reader(), v.Schema(), len(dst)
	for count := in.Block(schema); count > 0; count = in.Block(schema) {
		for range count {
			key, value := in.Value(schema.Keys()), in.Value(schema.Elem())
			keyText, keyErr := key.AppendText(nil)
			valueText, valueErr := value.AppendText(nil)
			if err := cmp.Or(keyErr, valueErr); err != nil {
				return nil, err
			}

			if len(dst) > start {
				dst = append(dst, ',')
			}
			if dst = append(appendQuoted(dst, keyText), "=>"...); value.IsNull() {
				dst = append(dst, "NULL"...)
			} else {
				dst = appendQuoted(dst, valueText)
			}
		}
	}
	return dst, in.Err()
}

// appendQuoted appends an element of an array or of an hstore.
func appendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, b := range text {
		if b == '"' || b == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, b)
	}
	return append(dst, '"')
}
