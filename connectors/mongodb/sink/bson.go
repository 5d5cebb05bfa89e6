package sink

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/gjson"
	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

const (
	maxDocumentBytes = 16 << 20
	maxDepth         = 90 // the server allows 100, with those of a command
)

// encoder writes values as BSON. The zero value maps types as the Java connector does, which knows only the logical types of
// Kafka Connect, and leaves those of Debezium as they are encoded.
type encoder struct {
	isExact bool // for replicas: all logical types count, and a value that its BSON type can't hold becomes text
}

// appendElement appends a field. Its type is known only after its value.
func (e encoder) appendElement(dst []byte, name string, t *table.Type, v connectapi.Value) ([]byte, error) {
	if strings.IndexByte(name, 0) >= 0 {
		return dst, errors.New("the name of a field has a NUL character")
	}
	start := len(dst)
	dst, kind, err := e.appendValue(bsoncore.AppendHeader(dst, bsoncore.TypeNull, name), t, v)
	if err != nil {
		return dst, fmt.Errorf("field %s: %w", name, err)
	}
	dst[start] = byte(kind)
	return dst, nil
}

func (e encoder) appendValue(dst []byte, t *table.Type, v connectapi.Value) ([]byte, bsoncore.Type, error) {
	if v.IsNull() {
		return dst, bsoncore.TypeNull, nil
	}

	isOfConnect := strings.HasPrefix(t.Schema.Name(), "org.apache.kafka.connect.data.")
	switch k := t.Kind; {
	case t.IsJSONText(), e.isExact && k == table.JSON:
		return e.appendJSONText(dst, v.Encoded())
	case !e.isExact && !isOfConnect:
	case k == table.Decimal:
		return e.appendDecimal(dst, t, v)
	case t.IsUnsigned:
		n, err := v.Int64()
		return appendSmallDecimal(dst, uint64(n), false, 0), bsoncore.TypeDecimal128, err
	case k.HasDate():
		if at, err := t.Time(v); err != nil || at.Nanosecond()%int(time.Millisecond) == 0 {
			return bsoncore.AppendDateTime(dst, at.UnixMilli()), bsoncore.TypeDateTime, err
		}
		return appendText(dst, t, v)
	case k == table.Time && !e.isExact:
		n, err := v.Int64()
		return bsoncore.AppendDateTime(dst, n), bsoncore.TypeDateTime, err
	case k == table.Time, k == table.Duration, k == table.Bits, k == table.Geometry:
		return appendText(dst, t, v)
	}

	in := v.Reader()
	switch t.Schema.Type() {
	case connectapi.TypeBoolean:
		return bsoncore.AppendBoolean(dst, in.Bool()), bsoncore.TypeBoolean, in.Err()
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32:
		return bsoncore.AppendInt32(dst, int32(in.Int())), bsoncore.TypeInt32, in.Err()
	case connectapi.TypeInt64:
		return bsoncore.AppendInt64(dst, in.Int()), bsoncore.TypeInt64, in.Err()
	case connectapi.TypeFloat32, connectapi.TypeFloat64:
		f, err := v.Float64()
		return bsoncore.AppendDouble(dst, f), bsoncore.TypeDouble, err
	case connectapi.TypeString:
		return appendString(dst, v.Encoded()), bsoncore.TypeString, nil
	case connectapi.TypeBytes:
		return bsoncore.AppendBinary(dst, 0, v.Encoded()), bsoncore.TypeBinary, nil
	}
	return e.appendParts(dst, t, v)
}

func appendString(dst, text []byte) []byte {
	return append(append(bsoncore.AppendInt32(dst, int32(len(text)+1)), text...), 0)
}

func appendText(dst []byte, t *table.Type, v connectapi.Value) ([]byte, bsoncore.Type, error) {
	var room [40]byte
	text, err := t.AppendText(room[:0], v)
	return appendString(dst, text), bsoncore.TypeString, err
}

// endDocument ends a document or an array that begins at an index.
func endDocument(dst []byte, start int32) []byte {
	dst = append(dst, 0)
	return bsoncore.UpdateLength(dst, start, int32(len(dst))-start)
}

// appendParts appends a struct, an array or a map.
func (e encoder) appendParts(dst []byte, t *table.Type, v connectapi.Value) (_ []byte, kind bsoncore.Type, err error) {
	start, dst := bsoncore.AppendDocumentStart(dst)
	in, kind := v.Reader(), bsoncore.TypeEmbeddedDocument
	if t.Kind == table.Array {
		kind = bsoncore.TypeArray
	}

	for _, f := range t.Fields {
		if dst, err = e.appendElement(dst, f.Name, f.Type, in.Value(f.Type.Schema)); err != nil {
			return dst, kind, err
		}
	}
	for index, left := 0, 0; t.Elem != nil && in.Err() == nil && len(dst)-int(start) <= maxDocumentBytes; index, left = index+1, left-1 {
		if left == 0 {
			if left = in.Block(t.Schema); left == 0 {
				break
			}
		}

		name := strconv.Itoa(index)
		if t.Key != nil {
			key := in.Value(t.Key.Schema)
			if key.IsNull() {
				return dst, kind, errors.New("a map has null as a key")
			}
			name = string(tablescan.AppendValue(nil, t.Key, key))
		}
		if dst, err = e.appendElement(dst, name, t.Elem, in.Value(t.Elem.Schema)); err != nil {
			return dst, kind, err
		}
	}
	return endDocument(dst, start), kind, in.Err()
}

const maxDecimalScale = 6176

// appendSmallDecimal appends a Decimal128, whose exponent is biased by the largest scale.
func appendSmallDecimal(dst []byte, magnitude uint64, isNegative bool, scale int) []byte {
	high := uint64(maxDecimalScale-scale) << 49
	if isNegative {
		high |= 1 << 63
	}
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, magnitude), high)
}

func (e encoder) appendDecimal(dst []byte, t *table.Type, v connectapi.Value) ([]byte, bsoncore.Type, error) {
	unscaled, scale, err := t.Unscaled(v)
	if err != nil {
		return dst, 0, err
	}
	if n, isSmall := table.SmallUnscaled(unscaled); isSmall && 0 <= scale && scale <= maxDecimalScale {
		return appendSmallDecimal(dst, uint64(max(n, -n)), n < 0, scale), bsoncore.TypeDecimal128, nil
	}

	d, fits := bson.ParseDecimal128FromBigInt(connectapi.ParseUnscaled(unscaled), -scale)
	switch high, low := d.GetBytes(); {
	case fits:
		return bsoncore.AppendDecimal128(dst, high, low), bsoncore.TypeDecimal128, nil
	case e.isExact:
		return appendText(dst, t, v)
	}
	return dst, 0, errors.New("the decimal has more than the 34 digits of Decimal128. Make it text, as with decimal.handling.mode=string")
}

var errUnfitJSON = errors.New("it is not JSON, is nested too deeply, or has a name or a number that BSON can't hold")

// appendJSONText appends what a JSON text stands for. In a replica, a text without a BSON form is kept as binary data.
func (e encoder) appendJSONText(dst, text []byte) ([]byte, bsoncore.Type, error) {
	if json.Valid(text) { // which also limits the depth
		if extended, kind, fits := e.appendJSON(dst, gjson.ParseBytes(text), 0); fits {
			return extended, kind, nil
		}
	}
	if e.isExact {
		return bsoncore.AppendBinary(dst, 0, text), bsoncore.TypeBinary, nil
	}
	return dst, 0, errUnfitJSON
}

func (e encoder) appendJSON(dst []byte, v gjson.Result, depth int) (_ []byte, kind bsoncore.Type, fits bool) {
	switch v.Type {
	case gjson.Null:
		return dst, bsoncore.TypeNull, true
	case gjson.True, gjson.False:
		return bsoncore.AppendBoolean(dst, v.Type == gjson.True), bsoncore.TypeBoolean, true
	case gjson.String:
		return bsoncore.AppendString(dst, v.Str), bsoncore.TypeString, true
	case gjson.Number:
		return e.appendJSONNumber(dst, v)
	}

	start, dst := bsoncore.AppendDocumentStart(dst)
	if kind, fits = bsoncore.TypeEmbeddedDocument, depth < maxDepth; v.IsArray() {
		kind = bsoncore.TypeArray
	}
	hasName := map[string]bool{}
	v.ForEach(func(key, member gjson.Result) bool {
		name, header := key.Str, len(dst)
		if kind == bsoncore.TypeArray {
			name = strconv.Itoa(int(key.Num))
		} else if e.isExact { // readers would see only one of two members with the same name
			fits = fits && !hasName[name]
			hasName[name] = true
		}
		if fits = fits && strings.IndexByte(name, 0) < 0; fits {
			var memberKind bsoncore.Type
			dst, memberKind, fits = e.appendJSON(bsoncore.AppendHeader(dst, bsoncore.TypeNull, name), member, depth+1)
			dst[header] = byte(memberKind)
		}
		return fits
	})
	return endDocument(dst, start), kind, fits
}

func (e encoder) appendJSONNumber(dst []byte, v gjson.Result) (_ []byte, kind bsoncore.Type, fits bool) {
	if strings.ContainsAny(v.Raw, ".eE") && (!e.isExact || isDouble(v)) {
		return bsoncore.AppendDouble(dst, v.Num), bsoncore.TypeDouble, table.IsFinite(v.Num)
	}
	if n, err := strconv.ParseInt(v.Raw, 10, 64); err == nil {
		return bsoncore.AppendInt64(dst, n), bsoncore.TypeInt64, true
	}

	d, err := bson.ParseDecimal128(v.Raw)
	high, low := d.GetBytes()
	return bsoncore.AppendDecimal128(dst, high, low), bsoncore.TypeDecimal128, err == nil
}

// isDouble reports whether the nearest double of a number is printed with the same digits.
func isDouble(v gjson.Result) bool {
	digitsOf := func(number string) string {
		mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
		return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
	}
	return digitsOf(v.Raw) == digitsOf(strconv.FormatFloat(v.Num, 'e', -1, 64))
}
