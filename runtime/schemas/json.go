package schemas

import (
	"bytes"
	"encoding/json"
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
