package tablescan

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// AppendList appends the canonical text of an array from those of its elements, as in ["1","2",null]. Nil is null.
func AppendList(dst []byte, elements [][]byte) []byte {
	dst = append(dst, '[')
	for i, element := range elements {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendQuoted(dst, element)
	}
	return append(dst, ']')
}

// AppendEntries appends the canonical text of a map or a struct from those of its parts, as in {"a":"1","b":null}.
func AppendEntries(dst []byte, entries map[string][]byte) []byte {
	dst = append(dst, '{')
	for i, key := range slices.Sorted(maps.Keys(entries)) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendQuoted(append(strconv.AppendQuote(dst, key), ':'), entries[key])
	}
	return append(dst, '}')
}

func appendQuoted(dst, text []byte) []byte {
	if text == nil {
		return append(dst, "null"...)
	}
	return strconv.AppendQuote(dst, string(text))
}

// appendParts appends an array, a map or a struct.
func appendParts(dst []byte, t *table.Type, v connectapi.Value) []byte {
	in := v.Reader()
	next := func(t *table.Type) []byte {
		if part := in.Value(t.Schema); !part.IsNull() {
			return AppendValue([]byte{}, t, part)
		}
		return nil
	}

	var elements [][]byte
	entries := map[string][]byte{}
	if t.Kind == table.Struct {
		for _, f := range t.Fields {
			entries[f.Name] = next(f.Type)
		}
		return AppendEntries(dst, entries)
	}

	for count := in.Block(t.Schema); count > 0; count = in.Block(t.Schema) {
		for range count {
			if t.Kind == table.Array {
				elements = append(elements, next(t.Elem))
			} else {
				key := string(next(t.Key))
				entries[key] = next(t.Elem)
			}
		}
	}
	if t.Kind == table.Array {
		return AppendList(dst, elements)
	}
	return AppendEntries(dst, entries)
}

// AppendJSON appends the canonical text for JSON other than null, such as a [table.JSONEncoder] writes with any options.
func AppendJSON(dst []byte, t *table.Type, text []byte) []byte {
	switch inner, isString := unquote(text); {
	case len(text) == 0:
		return dst
	case isString:
		return appendJSONString(dst, t, inner)
	case t.Kind == table.Array, t.Kind == table.Map, t.Kind == table.Struct, t.Kind == table.Geometry:
		return appendJSONParts(dst, t, text)
	}
	return AppendText(dst, t, text)
}

// unquote returns the text of a JSON string. It reports false for anything else.
func unquote(text []byte) (_ []byte, isString bool) {
	if len(text) < len(`""`) || text[0] != '"' {
		return nil, false
	}

	inner := text[1 : len(text)-1]
	needsDecoder := func(c byte) bool { return c < ' ' || c == '"' || c == '\\' }
	if text[len(text)-1] == '"' && !slices.ContainsFunc(inner, needsDecoder) && utf8.Valid(inner) {
		return inner, true
	}

	var decoded string
	err := json.Unmarshal(text, &decoded)
	return []byte(decoded), err == nil
}

func appendJSONString(dst []byte, t *table.Type, text []byte) []byte {
	if t.Kind != table.Bytes && (t.Kind != table.Bits || len(bytes.Trim(text, "01")) == 0) {
		return AppendText(dst, t, text)
	}

	decoded, err := base64.StdEncoding.AppendDecode([]byte{}, text)
	if err != nil {
		return append(dst, text...)
	}
	return AppendValue(dst, t, connectapi.NewValue(t.Schema, decoded))
}

func appendJSONParts(dst []byte, t *table.Type, text []byte) []byte {
	textOf := func(t *table.Type, part json.RawMessage) []byte {
		if len(part) == 0 || string(part) == "null" {
			return nil
		}
		return AppendJSON([]byte{}, t, part)
	}

	var (
		shape struct {
			WKB  []byte
			SRID int64
		}
		elements []json.RawMessage
		members  map[string]json.RawMessage
		pairs    []struct{ Key, Value json.RawMessage }
		tuples   [][2]json.RawMessage // JsonConverter's form of a map whose keys are not strings
	)
	entries := map[string][]byte{}
	switch {
	case t.Kind == table.Geometry && json.Unmarshal(text, &shape) == nil:
		return AppendShape(dst, t, shape.WKB, shape.SRID)
	case t.Kind == table.Array && json.Unmarshal(text, &elements) == nil:
		texts := make([][]byte, len(elements))
		for i, element := range elements {
			texts[i] = textOf(t.Elem, element)
		}
		return AppendList(dst, texts)
	case t.Kind == table.Struct && json.Unmarshal(text, &members) == nil:
		for _, f := range t.Fields {
			entries[f.Name] = textOf(f.Type, members[f.Name])
		}
	case t.Kind == table.Map && json.Unmarshal(text, &members) == nil:
		for key, member := range members {
			entries[string(AppendText(nil, t.Key, []byte(key)))] = textOf(t.Elem, member)
		}
	case t.Kind == table.Map && json.Unmarshal(text, &pairs) == nil:
		for _, pair := range pairs {
			entries[string(textOf(t.Key, pair.Key))] = textOf(t.Elem, pair.Value)
		}
	case t.Kind == table.Map && json.Unmarshal(text, &tuples) == nil:
		for _, tuple := range tuples {
			entries[string(textOf(t.Key, tuple[0]))] = textOf(t.Elem, tuple[1])
		}
	default:
		return append(dst, text...)
	}
	return AppendEntries(dst, entries)
}

// appendDocument appends a value of the kind JSON. Without details, its form survives MySQL's JSON and PostgreSQL's JSONB.
func appendDocument(dst, text []byte, kept table.Details) []byte {
	if kept.Has(table.KeepsJSONText) || !json.Valid(text) {
		return append(dst, text...)
	}
	if kept.Has(table.KeepsJSONTokens) {
		compact := bytes.NewBuffer(dst)
		_ = json.Compact(compact, text) // it is valid
		return compact.Bytes()
	}

	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if kept.Has(table.KeepsJSONOrder) {
		return appendInOrder(dst, decoder, kept)
	}

	var document any
	_ = decoder.Decode(&document) // it is valid
	return appendDecoded(dst, document, kept)
}

// appendInOrder is like appendDecoded for the next value of valid JSON, but leaves the members of objects in their order.
func appendInOrder(dst []byte, decoder *json.Decoder, kept table.Details) []byte {
	token, _ := decoder.Token()
	opening, hasParts := token.(json.Delim)
	if !hasParts {
		return appendDecoded(dst, token, kept)
	}

	var parts [][]byte
	places := map[string]int{} // of the members in parts
	for decoder.More() {
		var name []byte
		if opening == '{' {
			name = append(appendInOrder(nil, decoder, kept), ':')
		}
		part := appendInOrder(name, decoder, kept)

		if i, isRepeat := places[string(name)]; isRepeat && name != nil && !kept.Has(table.KeepsJSONRepeats) {
			parts[i] = part
		} else {
			places[string(name)], parts = len(parts), append(parts, part)
		}
	}

	token, _ = decoder.Token()
	closing, _ := token.(json.Delim)
	dst = append(append(dst, byte(opening)), bytes.Join(parts, []byte(","))...)
	return append(dst, byte(closing))
}

func appendDecoded(dst []byte, document any, kept table.Details) []byte {
	switch v := document.(type) {
	case bool:
		return strconv.AppendBool(dst, v)
	case string:
		return jsonvalue.AppendString(dst, v)
	case json.Number:
		return appendJSONNumber(dst, string(v), kept)
	case []any:
		dst = append(dst, '[')
		for _, element := range v {
			dst = append(appendDecoded(dst, element, kept), ',')
		}
		return append(bytes.TrimSuffix(dst, []byte(",")), ']')
	case map[string]any:
		dst = append(dst, '{')
		for _, name := range slices.Sorted(maps.Keys(v)) {
			dst = append(appendDecoded(append(jsonvalue.AppendString(dst, name), ':'), v[name], kept), ',')
		}
		return append(bytes.TrimSuffix(dst, []byte(",")), '}')
	}
	return append(dst, "null"...)
}

func appendJSONNumber(dst []byte, text string, kept table.Details) []byte {
	const exactDigits = 15

	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return strconv.AppendInt(dst, n, 10)
	}

	var number []byte
	switch f, _ := strconv.ParseFloat(text, 64); { // one that is too large is infinite
	case kept.Has(table.KeepsJSONScale):
		number = withoutExponent(text)
	case kept.Has(table.KeepsJSONDigits):
		number = trimFraction(withoutExponent(text))
	case f == 0:
		number = []byte("0")
	default:
		number = table.AppendFloat(nil, f, 64)
	}

	dst = append(dst, number...)
	if kept.Has(table.KeepsJSONFractions) && len(number) <= exactDigits && !bytes.ContainsAny(number, ".eI") {
		dst = append(dst, ".0"...)
	}
	return dst
}

// withoutExponent returns a number of JSON as PostgreSQL's numeric prints it, such as 15.0 for 1.50e1. A number that is beyond that
// type stays as it is.
func withoutExponent(number string) []byte {
	const maxExponent = 1 << 17

	mantissa, exponentText, _ := strings.Cut(strings.ToLower(number), "e")
	exponent, err := strconv.Atoi(cmp.Or(exponentText, "0"))
	if err != nil || exponent > maxExponent || exponent < -maxExponent {
		return []byte(number)
	}

	whole, fraction, _ := strings.Cut(strings.TrimPrefix(mantissa, "-"), ".")
	digits, scale := whole+fraction, len(fraction)-exponent
	if scale < 0 {
		digits, scale = digits+strings.Repeat("0", -scale), 0
	}
	digits = strings.TrimLeft(digits, "0")

	var plain []byte
	if digits != "" && mantissa[0] == '-' {
		plain = append(plain, '-')
	}
	digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
	plain = append(plain, digits[:len(digits)-scale]...)
	if scale > 0 {
		plain = append(append(plain, '.'), digits[len(digits)-scale:]...)
	}
	return plain
}

// keepsJSONDigits has the details with which a text has all digits of the numbers in JSON.
const keepsJSONDigits = table.KeepsJSONText | table.KeepsJSONTokens | table.KeepsJSONDigits | table.KeepsJSONScale

// hasRoundedNumber reports whether the canonical text of a JSON document stands for another number than the document has.
func hasRoundedNumber(text []byte) bool {
	const exactDigits = 15

	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"': // digits in a string are no number
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}

		case '0' <= c && c <= '9':
			start := i
			for i < len(text) && strings.IndexByte("0123456789.eE+-", text[i]) >= 0 {
				i++
			}
			number := text[start:i]
			if len(number) <= exactDigits {
				continue
			}

			canonical := appendJSONNumber(nil, string(number), 0)
			if !bytes.Equal(digitsOf(number), digitsOf(canonical)) {
				return true
			}
		}
	}
	return false
}

// digitsOf returns the significant digits of a number without a sign.
func digitsOf(number []byte) []byte {
	if exponent := bytes.IndexAny(number, "eE"); exponent >= 0 {
		number = number[:exponent]
	}
	return bytes.Trim(bytes.ReplaceAll(number, []byte("."), nil), "0")
}
