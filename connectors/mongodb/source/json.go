package source

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// style is a dialect of Extended JSON.
type style struct {
	colon, comma string
	isRelaxed    bool // version 2 in the relaxed mode, and not version 1 in the strict mode
	isOfJava     bool // strings are escaped as by the Java driver
	hasPaths     bool // the names at the top are paths with dots
	keepsBytes   bool // bytes that are not UTF-8 stay, although the result is no valid JSON then
}

// Debezium has three styles. They are kept to the byte, since the text of a key chooses its partition.
var (
	eventStyle  = &style{colon: ": ", comma: ",", isOfJava: true}
	keyStyle    = &style{colon: ": ", comma: ",", isOfJava: true, isRelaxed: true}
	updateStyle = &style{colon: ": ", comma: ", ", isOfJava: true, isRelaxed: true, hasPaths: true}
	rowStyle    = &style{colon: ":", comma: ",", isRelaxed: true}
)

// originalStyle is for the original of a document that rowStyle can't write exactly.
var originalStyle = &style{colon: ":", comma: ",", isRelaxed: true, keepsBytes: true}

// elements yields the names and the values of a document or an array. It ends at what is malformed.
func elements(document bsoncore.Document) iter.Seq2[[]byte, bsoncore.Value] {
	return func(yield func([]byte, bsoncore.Value) bool) {
		for rest := document[min(4, len(document)):]; len(rest) > 1; {
			name, data, _ := bytes.Cut(rest[1:], []byte{0})
			v, next, isWhole := bsoncore.ReadValue(data, bsoncore.Type(rest[0]))
			if !isWhole || !yield(name, v) {
				return
			}
			rest = next
		}
	}
}

// paths name fields within a document. Arrays on the way do not count.
type paths [][]string

// within returns the paths below a field, and reports whether one names that itself.
func (p paths) within(name string) (below paths, isNamed bool) {
	for _, path := range p {
		if path[0] != name {
			continue
		}
		if len(path) == 1 {
			return nil, true
		}
		below = append(below, path[1:])
	}
	return below, false
}

// withinPath is like within for a path with dots. A number in it may be the name of a field, or an index of an array.
func (p paths) withinPath(path string) (below paths, isNamed bool) {
	for name := range strings.SplitSeq(path, ".") {
		if below, isNamed = p.within(name); isNamed {
			return nil, true
		}
		if strings.Trim(name, "0123456789") == "" {
			below = slices.Concat(below, p)
		}
		p = below
	}
	return p, false
}

func (s *style) appendDocument(dst []byte, document bsoncore.Document, excluded paths) []byte {
	dst = append(dst, '{')
	start := len(dst)
	for name, v := range elements(document) {
		var below paths
		isExcluded := false
		if len(excluded) > 0 && s.hasPaths {
			below, isExcluded = excluded.withinPath(string(name))
		} else if len(excluded) > 0 {
			below, isExcluded = excluded.within(string(name))
		}
		if isExcluded {
			continue
		}

		if len(dst) > start {
			dst = append(dst, s.comma...)
		}
		dst = s.appendValue(append(s.appendString(dst, name), s.colon...), v, below)
	}
	return append(dst, '}')
}

func (s *style) appendValue(dst []byte, v bsoncore.Value, excluded paths) []byte {
	switch v.Type {
	case bsoncore.TypeString:
		return s.appendString(dst, v.Data[4:max(len(v.Data)-1, 4)])
	case bsoncore.TypeEmbeddedDocument:
		return s.appendDocument(dst, v.Data, excluded)
	case bsoncore.TypeArray:
		dst = append(dst, '[')
		start := len(dst)
		for _, element := range elements(v.Data) {
			if len(dst) > start {
				dst = append(dst, s.comma...)
			}
			dst = s.appendValue(dst, element, excluded)
		}
		return append(dst, ']')
	case bsoncore.TypeInt32:
		return strconv.AppendInt(dst, int64(v.Int32()), 10)
	case bsoncore.TypeInt64:
		if s.isRelaxed {
			return strconv.AppendInt(dst, v.Int64(), 10)
		}
		return s.appendLong(dst, v.Int64())
	case bsoncore.TypeDouble:
		if s.isRelaxed && !table.IsFinite(v.Double()) {
			return append(connectapi.AppendFloatText(append(s.open(dst, "$numberDouble"), '"'), v.Double(), 64), `"}`...)
		}
		return connectapi.AppendFloatText(dst, v.Double(), 64)
	case bsoncore.TypeBoolean:
		return strconv.AppendBool(dst, v.Boolean())
	case bsoncore.TypeNull, 0:
		return append(dst, "null"...)
	case bsoncore.TypeObjectID:
		return append(hex.AppendEncode(append(s.open(dst, "$oid"), '"'), v.Data), `"}`...)
	case bsoncore.TypeDateTime:
		return append(s.appendDate(s.open(dst, "$date"), v.DateTime()), '}')
	case bsoncore.TypeDecimal128:
		return append(append(append(s.open(dst, "$numberDecimal"), '"'), bson.NewDecimal128(v.Decimal128()).String()...), `"}`...)
	}
	return s.appendRareValue(dst, v)
}

// open begins an object with one name.
func (s *style) open(dst []byte, name string) []byte {
	return append(append(append(append(dst, `{"`...), name...), '"'), s.colon...)
}

func (s *style) appendLong(dst []byte, n int64) []byte {
	return append(strconv.AppendInt(append(s.open(dst, "$numberLong"), '"'), n, 10), `"}`...)
}

func (s *style) appendDate(dst []byte, millis int64) []byte {
	const endOfYear9999 = 253402300799999
	switch {
	case !s.isRelaxed:
		return strconv.AppendInt(dst, millis, 10)
	case millis < 0 || millis > endOfYear9999:
		return s.appendLong(dst, millis)
	}
	return append(time.UnixMilli(millis).UTC().AppendFormat(append(dst, '"'), time.RFC3339Nano), '"')
}

// appendRareValue appends the types that have an object of their own.
func (s *style) appendRareValue(dst []byte, v bsoncore.Value) []byte {
	object := func(namesAndValues ...string) string {
		var members []string
		for pair := range slices.Chunk(namesAndValues, 2) {
			members = append(members, `"`+pair[0]+`"`+s.colon+pair[1])
		}
		return "{" + strings.Join(members, s.comma) + "}"
	}
	quote := func(text string) string { return string(s.appendString(nil, []byte(text))) }

	var text string
	switch v.Type {
	case bsoncore.TypeBinary:
		subtype, data := v.Binary()
		encoded, kind := `"`+base64.StdEncoding.EncodeToString(data)+`"`, fmt.Sprintf(`"%02X"`, subtype)
		if text = object("$binary", encoded, "$type", kind); s.isRelaxed {
			text = object("$binary", object("base64", encoded, "subType", kind))
		}
	case bsoncore.TypeRegex:
		pattern, flags := v.Regex()
		if text = object("$regex", quote(pattern), "$options", quote(flags)); s.isRelaxed {
			text = object("$regularExpression", object("pattern", quote(pattern), "options", quote(flags)))
		}
	case bsoncore.TypeTimestamp:
		second, increment := v.Timestamp()
		text = object("$timestamp", object("t", fmt.Sprint(second), "i", fmt.Sprint(increment)))
	case bsoncore.TypeJavaScript:
		text = object("$code", quote(v.JavaScript()))
	case bsoncore.TypeCodeWithScope:
		code, scope := v.CodeWithScope()
		text = object("$code", quote(code), "$scope", string(s.appendDocument(nil, scope, nil)))
	case bsoncore.TypeSymbol:
		text = object("$symbol", quote(v.Symbol()))
	case bsoncore.TypeDBPointer:
		namespace, id := v.DBPointer()
		text = object("$ref", quote(namespace), "$id", object("$oid", quote(hex.EncodeToString(id[:]))))
	case bsoncore.TypeMinKey:
		text = object("$minKey", "1")
	case bsoncore.TypeMaxKey:
		text = object("$maxKey", "1")
	default:
		text = object("$undefined", "true")
	}
	return append(dst, text...)
}

// printedByJava are the characters beyond ASCII that the Java driver does not escape, as far as they are below U+10000.
var printedByJava = []*unicode.RangeTable{unicode.Lu, unicode.Ll, unicode.Lt, unicode.Lo, unicode.N, unicode.Zs, unicode.P, unicode.S}

func (s *style) appendString(dst, text []byte) []byte {
	const special, letters = "\"\\\b\f\n\r\t", `"\bfnrt`
	if s.keepsBytes {
		return appendStringWithBytes(dst, text)
	}
	if !s.isOfJava {
		return jsonvalue.AppendString(dst, text)
	}

	dst = append(dst, '"')
	for {
		plain := 0
		for plain < len(text) && text[plain]-' ' < 0x7f-' ' && text[plain] != '"' && text[plain] != '\\' {
			plain++
		}
		if dst, text = append(dst, text[:plain]...), text[plain:]; len(text) == 0 {
			return append(dst, '"')
		}

		r, size := utf8.DecodeRune(text)
		switch i := strings.IndexByte(special, text[0]); {
		case i >= 0:
			dst = append(dst, '\\', letters[i])
		case r <= 0xffff && unicode.In(r, printedByJava...):
			dst = utf8.AppendRune(dst, r)
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				dst = fmt.Appendf(dst, `\u%04x`, unit)
			}
		}
		text = text[size:]
	}
}

// appendStringWithBytes appends a JSON string in which the bytes that are not UTF-8 stay as they are.
func appendStringWithBytes(dst, text []byte) []byte {
	dst = append(dst, '"')
	for _, b := range text {
		if b < ' ' || b == '"' || b == '\\' {
			quoted := jsonvalue.AppendString(nil, []byte{b})
			dst = append(dst, quoted[1:len(quoted)-1]...)
		} else {
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}

// appendRowID appends the column _id of a table stream. That is the digits of an ObjectId, a string as it is, or else JSON. A
// string that could be taken for one of the others is JSON too, so that different values have different texts.
func appendRowID(dst []byte, id bsoncore.Value) []byte {
	if id.Type == bsoncore.TypeObjectID {
		return hex.AppendEncode(dst, id.Data)
	}
	if text, isString := id.StringValueOK(); isString {
		if _, err := bson.ObjectIDFromHex(text); err != nil && !json.Valid([]byte(text)) && !strings.Contains(text, "\x00") {
			return append(dst, text...)
		}
	}
	if f, isDouble := id.DoubleOK(); isDouble && f == math.Trunc(f) && math.Abs(f) < 1<<63 { // 3.0 is the same key as 3
		return strconv.AppendInt(dst, int64(f), 10)
	}
	return rowStyle.appendValue(dst, id, nil)
}

// parseRowID is the reverse of appendRowID, except for the type of a number.
func parseRowID(text string) any {
	if id, err := bson.ObjectIDFromHex(text); err == nil {
		return id
	}
	var key bson.Raw
	if !json.Valid([]byte(text)) || bson.UnmarshalExtJSON([]byte(`{"_id":`+text+`}`), false, &key) != nil {
		return text
	}
	return key.Lookup("_id")
}
