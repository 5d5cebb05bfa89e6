package values

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/internal/relational/types"
)

// A document in MySQL's binary JSON is a type byte and a value. An object or an array consists of:
//
//	count, size      two bytes each, or four in a large container, like all offsets
//	key entries      only in an object: an offset, and a length of two bytes
//	value entries    a type byte and an offset, or the value itself if it fits there
//	keys and values  at those offsets, which count from the start of the container
const (
	jsonSmallObject = iota
	jsonLargeObject
	jsonSmallArray
	jsonLargeArray
	jsonLiteral
	jsonInt16
	jsonUint16
	jsonInt32
	jsonUint32
	jsonInt64
	jsonUint64
	jsonDouble
	jsonString
	jsonOpaque = 15 // a value of an SQL type
)

// jsonSizes contains the sizes of the types that have a fixed size.
var jsonSizes = [256]uint64{
	jsonLiteral: 1,
	jsonInt16:   2,
	jsonUint16:  2,
	jsonInt32:   4,
	jsonUint32:  4,
	jsonInt64:   8,
	jsonUint64:  8,
	jsonDouble:  8,
}

var jsonLiterals = []string{"null", "true", "false"}

// These limits stop a malformed document whose entries point to the same bytes again and again.
const (
	maxJSONDepth  = 200 // MySQL allows 100
	maxJSONGrowth = 32  // bytes of text for each stored byte
)

// jsonValue is a stored value. data may continue after its end.
type jsonValue struct {
	kind byte
	data []byte
}

// jsonRoot returns the value of a document. The server reads an empty document as null.
func jsonRoot(document []byte) jsonValue {
	if len(document) == 0 {
		return jsonValue{jsonLiteral, []byte{0}}
	}
	return jsonValue{document[0], document[1:]}
}

func (v jsonValue) isObject() bool { return v.kind == jsonSmallObject || v.kind == jsonLargeObject }
func (v jsonValue) isArray() bool  { return v.kind == jsonSmallArray || v.kind == jsonLargeArray }

// eachMember calls visit for the members of an object, or for the elements of an array, which have no key.
func (v jsonValue) eachMember(visit func(key []byte, member jsonValue) error) error {
	offsetSize := uint64(2)
	if v.kind == jsonLargeObject || v.kind == jsonLargeArray {
		offsetSize = 4
	}

	in := cursor{rest: v.data}
	count, size := in.number(offsetSize), in.number(offsetSize)
	var keys, values cursor
	if v.isObject() {
		keys.rest = in.take(count * (offsetSize + 2))
	}
	values.rest = in.take(count * (1 + offsetSize))
	if in.err != nil || size > uint64(len(v.data)) {
		return errTruncated
	}

	for range count {
		var key []byte
		if v.isObject() {
			offset, length := keys.number(offsetSize), keys.number(2)
			if offset+length > size {
				return errTruncated
			}
			key = v.data[offset : offset+length]
		}

		member := jsonValue{byte(values.number(1)), values.take(offsetSize)}
		if fixedSize := jsonSizes[member.kind]; fixedSize == 0 || fixedSize > offsetSize {
			member.data = v.data[min(littleEndian(member.data), size):size]
		}

		if err := visit(key, member); err != nil {
			return err
		}
	}
	return nil
}

// appendJSON appends a document in the server's text form, after it has applied the diffs, if there are any.
func (c *column) appendJSON(dst, document, diffs []byte) ([]byte, error) {
	dst, start := types.BeginBytes(dst)
	w := jsonWriter{text: dst, limit: start + maxJSONGrowth*(len(document)+len(diffs))}
	w.omitsPoint = c.options.HasEarlyJSON

	var err error
	if len(diffs) == 0 {
		err = w.writeValue(jsonRoot(document))
	} else {
		err = w.writePatched(jsonRoot(document), diffs)
	}
	if err != nil {
		return nil, err
	}

	if text := w.text[start:]; !utf8.Valid(text) {
		return c.decodeUTF8(w.text[:start-1], slices.Clone(text))
	}
	return types.EndBytes(w.text, start), nil
}

// jsonWriter writes JSON exactly as MySQL does.
type jsonWriter struct {
	text  []byte
	limit int // for the length of text
	depth int

	omitsPoint bool // 1.0 is written as 1
}

func (w *jsonWriter) writeValue(v jsonValue) (err error) {
	if w.depth > maxJSONDepth || len(w.text) > w.limit {
		return errMalformed
	}
	if !v.isObject() && !v.isArray() {
		w.text, err = appendJSONScalar(w.text, v)
		if w.omitsPoint && v.kind == jsonDouble {
			w.text = bytes.TrimSuffix(w.text, []byte(".0"))
		}
		return err
	}

	w.beginContainer(v)
	index := 0
	err = v.eachMember(func(key []byte, member jsonValue) error {
		w.beginMember(v, index, key)
		index++
		return w.writeValue(member)
	})
	w.endContainer(v)
	return err
}

func (w *jsonWriter) beginContainer(container jsonValue) {
	w.depth++
	if container.isObject() {
		w.text = append(w.text, '{')
	} else {
		w.text = append(w.text, '[')
	}
}

func (w *jsonWriter) beginMember(container jsonValue, index int, key []byte) {
	if index > 0 {
		w.text = append(w.text, ", "...)
	}
	if container.isObject() {
		w.text = append(appendJSONString(w.text, key), ": "...)
	}
}

func (w *jsonWriter) endContainer(container jsonValue) {
	w.depth--
	if container.isObject() {
		w.text = append(w.text, '}')
	} else {
		w.text = append(w.text, ']')
	}
}

func appendJSONScalar(dst []byte, v jsonValue) ([]byte, error) {
	in := cursor{rest: v.data}
	raw := in.take(jsonSizes[v.kind])
	if in.err != nil {
		return nil, in.err
	}

	switch v.kind {
	case jsonLiteral:
		if int(raw[0]) < len(jsonLiterals) {
			return append(dst, jsonLiterals[raw[0]]...), nil
		}
	case jsonInt16, jsonInt32, jsonInt64:
		return strconv.AppendInt(dst, signedLittleEndian(raw), 10), nil
	case jsonUint16, jsonUint32, jsonUint64:
		return strconv.AppendUint(dst, littleEndian(raw), 10), nil
	case jsonDouble:
		if number := readFloat(raw); !math.IsNaN(number) && !math.IsInf(number, 0) {
			return appendJSONDouble(dst, number), nil
		}
	case jsonString:
		if text := in.varintBytes(); in.err == nil {
			return appendJSONString(dst, text), nil
		}
	case jsonOpaque:
		if sqlType, content := byte(in.number(1)), in.varintBytes(); in.err == nil {
			return appendJSONOpaque(dst, sqlType, content)
		}
	}
	return nil, errMalformed
}

// jsonEscapes contains the letter that follows the backslash, for the characters that have one.
var jsonEscapes = [256]byte{'"': '"', '\\': '\\', '\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't'}

func appendJSONString(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, char := range text {
		switch {
		case jsonEscapes[char] != 0:
			dst = append(dst, '\\', jsonEscapes[char])
		case char < ' ':
			dst = fmt.Appendf(dst, `\u%04x`, char)
		default:
			dst = append(dst, char)
		}
	}
	return append(dst, '"')
}

// appendJSONDouble appends a number such as 1.0, 0.001, 1e15 or 1.5e-16.
func appendJSONDouble(dst []byte, number float64) []byte {
	magnitude, isWhole := math.Abs(number), number == math.Trunc(number)

	switch {
	case isWhole && magnitude < 1e15:
		return strconv.AppendFloat(dst, number, 'f', 1, 64)
	case isWhole:
		dst = strconv.AppendFloat(dst, number, 'e', -1, 64)
		plus := bytes.LastIndexByte(dst, '+')
		return slices.Delete(dst, plus, plus+1)
	case magnitude < 1e-15:
		return strconv.AppendFloat(dst, number, 'e', -1, 64)
	default:
		return strconv.AppendFloat(dst, number, 'f', -1, 64)
	}
}

func appendJSONOpaque(dst []byte, sqlType byte, raw []byte) ([]byte, error) {
	switch sqlType {
	case mysql.MYSQL_TYPE_NEWDECIMAL:
		in := cursor{rest: raw}
		precision, scale := int(in.number(1)), int(in.number(1))
		if size, isValid := decimalSize(precision, scale); !isValid || size != uint64(len(in.rest)) {
			return nil, errMalformed
		}
		return appendDecimalText(dst, in.rest, precision, scale)

	case mysql.MYSQL_TYPE_DATE, mysql.MYSQL_TYPE_DATETIME, mysql.MYSQL_TYPE_TIMESTAMP, mysql.MYSQL_TYPE_TIME:
		if len(raw) != 8 {
			return nil, errMalformed
		}
		dst = appendPackedTemporal(append(dst, '"'), sqlType, littleEndian(raw))
		return append(dst, '"'), nil
	}

	const bytesPerLine = 57
	dst = fmt.Appendf(dst, `"base64:type%d:`, sqlType)
	for ; len(raw) > bytesPerLine; raw = raw[bytesPerLine:] {
		dst = append(base64.StdEncoding.AppendEncode(dst, raw[:bytesPerLine]), `\n`...)
	}
	return append(base64.StdEncoding.AppendEncode(dst, raw), '"'), nil
}

// appendPackedTemporal appends the text of a temporal value whose last three bytes are microseconds.
func appendPackedTemporal(dst []byte, sqlType byte, packed uint64) []byte {
	if sqlType == mysql.MYSQL_TYPE_TIME {
		return appendTimeText(dst, unpackTime(int64(packed), 3))
	}

	fraction := time.Duration(packed&(1<<24-1)) * time.Microsecond
	return appendDateText(dst, sqlType, unpackDatetime(packed>>24, fraction))
}

func appendDateText(dst []byte, sqlType byte, t types.DateTime) []byte {
	dst = fmt.Appendf(dst, "%04d-%02d-%02d", t.Year, t.Month, t.Day)
	if sqlType == mysql.MYSQL_TYPE_DATE {
		return dst
	}
	return appendTimeText(append(dst, ' '), t.Clock)
}

func appendTimeText(dst []byte, d time.Duration) []byte {
	if d < 0 {
		dst, d = append(dst, '-'), -d
	}

	seconds := int64(d / time.Second)
	return fmt.Appendf(dst, "%02d:%02d:%02d.%06d", seconds/3600, seconds/60%60, seconds%60, d.Microseconds()%1e6)
}
