package connectapi

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Partitions and offsets of sources are flat JSON objects in canonical form: names are sorted, there are no
// spaces, and nothing is escaped without need. So two of them are equal if their texts are.

// canonicalOf returns an object in canonical form. Names and values alternate. It panics if they make no flat object.
func canonicalOf(namesAndValues []any) string {
	if len(namesAndValues)%2 != 0 {
		panic("connectapi: a partition or offset of an odd number of names and values")
	}
	members := make(map[string]any, len(namesAndValues)/2)
	for i := 0; i < len(namesAndValues); i += 2 {
		members[namesAndValues[i].(string)] = namesAndValues[i+1]
	}
	if err := checkIsFlat(members); err != nil {
		panic("connectapi: " + err.Error())
	}
	return encodeMembers(members)
}

// canonicalJSON returns the canonical form of an object.
func canonicalJSON(text []byte) (string, error) {
	if hasMorePartsThan(text, maxOffsetParts) {
		return "", fmt.Errorf("a partition or offset must be a flat JSON object with %d members at most: %.200q", maxOffsetParts, text)
	}
	if isPlainCanonical(text) {
		return string(text), nil
	}

	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var members map[string]any
	if err := d.Decode(&members); err != nil || members == nil || d.More() {
		return "", fmt.Errorf("a partition or offset must be one JSON object: %.200q", text)
	}
	if err := checkIsFlat(members); err != nil {
		return "", err
	}
	return encodeMembers(members), nil
}

// maxOffsetParts bounds the memory for decoding a partition or an offset. Users can write anything into an offset topic.
const maxOffsetParts = 10_000

// hasMorePartsThan reports whether JSON text has more than so many members and elements, at any depth.
func hasMorePartsThan(text []byte, limit int) bool {
	if len(text) <= limit {
		return false
	}

	parts, isInString := 0, false
	for i := 0; i < len(text) && parts <= limit; i++ {
		switch c := text[i]; {
		case c == '"':
			isInString = !isInString
		case isInString && c == '\\':
			i++
		case !isInString && (c == ',' || c == '{' || c == '['):
			parts++
		}
	}
	return parts > limit
}

func checkIsFlat(members map[string]any) error {
	for name, value := range members {
		switch value.(type) {
		case nil, string, bool, json.Number:
		case int, int8, int16, int32, int64, uint, uint8, uint16, uint32, uint64, float32, float64:
		default:
			return fmt.Errorf("member %.200q of a partition or offset is not a string, number, boolean or null", name)
		}
	}
	return nil
}

func encodeMembers(members map[string]any) string {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer) // sorts the names
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(members); err != nil {
		panic("connectapi: encoding a partition or offset: " + err.Error())
	}
	return string(bytes.TrimSuffix(buffer.Bytes(), []byte{'\n'}))
}

func decodeMembers(text string) (map[string]any, error) {
	value, err := decodeJSON([]byte(text))
	members, ok := value.(map[string]any)
	if err != nil || !ok {
		return nil, fmt.Errorf("not a JSON object: %.200q", text)
	}
	return members, nil
}

// isPlainCanonical recognizes most objects that are in canonical form, without decoding them. That matters
// because every batch of a source has positions. It returns false for some canonical objects, such as those
// with floats or characters other than ASCII, but never true for an object in another form.
func isPlainCanonical(text []byte) bool {
	if len(text) < 2 || text[0] != '{' || text[len(text)-1] != '}' {
		return false
	}
	rest := text[1 : len(text)-1]
	var lastName []byte
	for isFirst := true; len(rest) > 0; isFirst = false {
		if !isFirst {
			if rest[0] != ',' {
				return false
			}
			rest = rest[1:]
		}

		nameLength := plainStringLength(rest)
		if nameLength < 0 || bytes.IndexByte(rest[:nameLength], '\\') >= 0 { // escapes would change the order of names
			return false
		}
		name := rest[1 : nameLength-1]
		isSorted := isFirst || bytes.Compare(name, lastName) > 0
		rest = rest[nameLength:]
		if !isSorted || len(rest) < 2 || rest[0] != ':' {
			return false
		}
		lastName = name

		valueLength := plainValueLength(rest[1:])
		if valueLength < 0 {
			return false
		}
		rest = rest[1+valueLength:]
	}
	return true
}

// plainStringLength returns the length of the string with which text begins, including its quotes. It returns
// -1 if text does not begin with a string, or the string has characters that are not printable ASCII. The offset of a
// pipeline has JSON within a string, so quotes and backslashes may be escaped.
func plainStringLength(text []byte) int {
	if len(text) < 2 || text[0] != '"' {
		return -1
	}
	for i := 1; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			return i + 1
		case c == '\\' && i+1 < len(text) && (text[i+1] == '"' || text[i+1] == '\\'):
			i++
		case c < 0x20 || c >= 0x7f || c == '\\':
			return -1
		}
	}
	return -1
}

// plainValueLength returns the length of the string, integer, boolean or null with which text begins, or -1.
func plainValueLength(text []byte) int {
	if n := plainStringLength(text); n > 0 {
		return n
	}
	for _, word := range []string{"true", "false", "null"} {
		if len(text) >= len(word) && string(text[:len(word)]) == word {
			return len(word)
		}
	}
	return plainIntegerLength(text)
}

func plainIntegerLength(text []byte) int {
	isNegative := len(text) > 0 && text[0] == '-'
	start := 0
	if isNegative {
		start = 1
	}
	end := start
	for end < len(text) && text[end] >= '0' && text[end] <= '9' {
		end++
	}

	hasDigits := end > start
	if !hasDigits {
		return -1
	}
	hasLeadingZero := text[start] == '0' && (end > start+1 || isNegative)
	isWholeNumber := end == len(text) || text[end] == ',' // otherwise a fraction or an exponent follows
	if hasLeadingZero || !isWholeNumber {
		return -1
	}
	return end
}
