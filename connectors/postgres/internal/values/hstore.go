package values

import (
	"bytes"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

func (o *Options) hstoreMapping() mapping {
	if o.isHstoreMap {
		schema := connectapi.NewMap(connectapi.StringSchema, connectapi.OptionalStringSchema)
		return mapping{schema: schema, encode: appendHstoreAsMap}
	}
	return semantic(connectapi.TypeString, "data.Json", appendHstoreAsJSON).withZero("")
}

// cutPair returns the first pair of a text such as "a"=>"1", "b"=>NULL, and the other pairs. The value is nil for NULL.
func cutPair(text []byte) (key, value, rest []byte, ok bool) {
	key, rest, hasKey := cutQuoted(text)
	rest, hasArrow := bytes.CutPrefix(rest, []byte("=>"))
	rest, hasValue := bytes.CutPrefix(rest, []byte("NULL"))
	if !hasValue {
		value, rest, hasValue = cutQuoted(rest)
	}
	return key, value, bytes.TrimPrefix(rest, []byte(", ")), hasKey && hasArrow && hasValue
}

func appendHstoreAsMap(dst, text []byte) ([]byte, error) {
	text, problem := repairUTF8(text)

	dst, entries := beginBlock(dst)
	for ; len(text) > 0; entries.count++ {
		key, value, rest, ok := cutPair(text)
		if !ok {
			return nil, errMalformed
		}

		dst, text = connectapi.AppendBytes(dst, key), rest
		if value == nil {
			dst = connectapi.AppendNull(dst)
		} else {
			dst = connectapi.AppendBytes(connectapi.AppendNotNull(dst), value)
		}
	}
	return entries.end(dst), problem
}

func appendHstoreAsJSON(dst, text []byte) ([]byte, error) {
	text, problem := repairUTF8(text)

	dst, start := types.BeginBytes(dst)
	dst = append(dst, '{')
	for len(text) > 0 {
		key, value, rest, ok := cutPair(text)
		if !ok {
			return nil, errMalformed
		}

		dst = append(jsonvalue.AppendString(dst, key), ':')
		if value == nil {
			dst = append(dst, "null"...)
		} else {
			dst = jsonvalue.AppendString(dst, value)
		}
		if text = rest; len(text) > 0 {
			dst = append(dst, ',')
		}
	}
	return types.EndBytes(append(dst, '}'), start), problem
}
