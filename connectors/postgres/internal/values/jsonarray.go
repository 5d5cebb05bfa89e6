package values

import (
	"bytes"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// IsArray reports whether a type is an array, or a domain of one.
func (t *Type) IsArray() bool {
	t, _ = t.withoutDomains(noModifier)
	return t.Element != nil
}

// jsonArrayMapping sends an array of any number of dimensions as the text of a JSON array.
func jsonArrayMapping(t *Type) mapping {
	t, _ = t.withoutDomains(noModifier)
	element, _ := t.Element.withoutDomains(noModifier)

	e := jsonArrayEncoder{element: element.knownName(), delimiter: t.Delimiter}
	return semantic(connectapi.TypeString, "data.Json", e.append).withZero("{}")
}

type jsonArrayEncoder struct {
	element   string // the name of its type
	delimiter byte
}

// append appends a text such as {{1,2},{3,NULL}} as [[1,2],[3,null]].
func (e jsonArrayEncoder) append(dst, text []byte) ([]byte, error) {
	if len(text) > 0 && text[0] == '[' {
		_, text, _ = bytes.Cut(text, []byte("=")) // the bounds
	}
	var problem error
	if !utf8.Valid(text) {
		text, problem = []byte(validText(string(text))), errInvalidUTF8
	}

	dst, start := types.BeginBytes(dst)
	depth, hasValue := 0, false // hasValue: an element or an array has just ended
	for len(text) > 0 {
		switch char := text[0]; {
		case char == '{' && !hasValue:
			dst, text, depth = append(dst, '['), text[1:], depth+1
		case depth == 0:
			return nil, errMalformed
		case char == '}' && (hasValue || dst[len(dst)-1] == '['):
			dst, text, depth, hasValue = append(dst, ']'), text[1:], depth-1, true
		case char == e.delimiter && hasValue:
			dst, text, hasValue = append(dst, ','), text[1:], false
		default:
			element, rest, ok := e.cutElement(text)
			if !ok || hasValue {
				return nil, errMalformed
			}
			dst, text, hasValue = e.appendElement(dst, element), rest, true
		}
	}

	if depth > 0 || !hasValue {
		return nil, errMalformed
	}
	return types.EndBytes(dst, start), problem
}

// cutElement returns the first element, which is nil for NULL, and what follows it.
func (e jsonArrayEncoder) cutElement(text []byte) (element, rest []byte, ok bool) {
	if text[0] == '"' {
		return cutQuoted(text)
	}

	end := 0
	for end < len(text) && text[end] != e.delimiter && text[end] != '}' {
		end++
	}
	if string(text[:end]) == "NULL" {
		return nil, text[end:], true
	}
	return text[:end], text[end:], end > 0
}

// appendElement appends numbers, booleans and JSON as such, and all else as the string that PostgreSQL prints.
func (e jsonArrayEncoder) appendElement(dst, element []byte) []byte {
	if element == nil {
		return append(dst, "null"...)
	}

	switch e.element {
	case "bool":
		if string(element) == "t" {
			return append(dst, "true"...)
		}
		return append(dst, "false"...)
	case "json", "jsonb":
		return append(dst, element...)
	case "int2", "int4", "int8", "oid", "float4", "float8", "numeric":
		if _, isSpecial := specialNumbers[string(element)]; !isSpecial {
			return append(dst, element...)
		}
	}
	return jsonvalue.AppendString(dst, string(element))
}
