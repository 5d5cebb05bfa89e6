package schemas

import (
	"bytes"
	"encoding/json"
	"slices"
)

// CompactJSON returns a JSON text without white space, and with strings in the form of QuoteJSON. Clients write the same
// schema in different ways: "ü" and "\u00fc" are the same.
func CompactJSON(text []byte) ([]byte, error) {
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return nil, err
	}
	rest := compact.Bytes()
	if !bytes.Contains(rest, []byte(`\`)) {
		return rest, nil
	}

	var result []byte
	for {
		start := bytes.IndexByte(rest, '"')
		if start < 0 {
			return append(result, rest...), nil
		}

		end := start + stringLength(rest[start:])
		var value string
		if err := json.Unmarshal(rest[start:end], &value); err != nil {
			return nil, err
		}
		result = append(result, rest[:start]...)
		result = append(result, QuoteJSON(value)...)
		rest = rest[end:]
	}
}

// SplitJSON returns the elements of an array, or the names and the values of an object in turn. The text must be
// valid. Unlike json.Unmarshal, it copies nothing, so a text that is split level by level takes its memory only once.
func SplitJSON(text []byte) (parts []json.RawMessage) {
	depth, start := 0, 0
	endPart := func(end int) {
		if part := bytes.TrimSpace(text[start:end]); len(part) > 0 {
			parts = append(parts, slices.Clip(part))
		}
		start = end + 1
	}

	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i += stringLength(text[i:]) - 1
		case '[', '{':
			if depth++; depth == 1 {
				start = i + 1
			}
		case ',', ':':
			if depth == 1 {
				endPart(i)
			}
		case ']', '}':
			if depth--; depth == 0 {
				endPart(i)
			}
		}
	}
	return parts
}

// stringLength returns the length of the JSON string with which a valid text begins.
func stringLength(text []byte) int {
	i := 1
	for text[i] != '"' {
		if text[i] == '\\' {
			i++
		}
		i++
	}
	return i + 1
}

// QuoteJSON returns a JSON string. Unlike json.Marshal, it does not escape <, > and &.
func QuoteJSON(text string) []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // a string can always be encoded
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
