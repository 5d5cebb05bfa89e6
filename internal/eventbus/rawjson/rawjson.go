package rawjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// MaxDepth is how deeply objects and arrays may be nested.
const MaxDepth = 64

// Validators of schemas compute with exact numbers, whose memory grows with the exponent.
const (
	maxNumberBytes    = 1000
	maxExponentDigits = 3
)

// Check returns an error unless a text is one JSON value in UTF-8, within the limits.
func Check(text []byte) error {
	if !utf8.Valid(text) {
		return errors.New("the JSON is not valid UTF-8")
	}
	if err := checkLimits(text); err != nil {
		return err
	}
	if gjson.ValidBytes(text) {
		return nil
	}

	var ignored json.RawMessage
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &ignored)); ok {
		return fmt.Errorf("malformed JSON at byte %d: %w", syntax.Offset, syntax)
	}
	return errors.New("malformed JSON")
}

func checkLimits(text []byte) error {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			i = stringEnd(text, i) - 1
		case c == '{' || c == '[':
			if depth++; depth > MaxDepth {
				return fmt.Errorf("the JSON is nested more than %d levels deep at byte %d", MaxDepth, i)
			}
		case c == '}' || c == ']':
			depth--
		case '0' <= c && c <= '9':
			end := scalarEnd(text, i)
			if end-i > maxExponentDigits && isHuge(text[i:end]) {
				return fmt.Errorf("the number at byte %d has more than %d digits, or more than %d in its exponent: "+
					"send it as a string", i, maxNumberBytes, maxExponentDigits)
			}
			i = end - 1
		}
	}
	return nil
}

func isHuge(number []byte) bool {
	for i, c := range number {
		if (c == 'e' || c == 'E') && len(bytes.TrimLeft(number[i+1:], "+-0")) > maxExponentDigits {
			return true
		}
	}
	return len(number) > maxNumberBytes
}

// Trim returns a value without the white space around it. The first byte of the result tells its type.
func Trim(value []byte) []byte { return bytes.Trim(value, " \t\r\n") }

// Members returns the names and the values of an object. It returns nothing for another value.
func Members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		if len(object) == 0 || object[0] != '{' {
			return
		}
		for i := nextToken(object, 1); object[i] == '"'; {
			nameEnd := stringEnd(object, i)
			start := nextToken(object, nameEnd)
			end := valueEnd(object, start)
			if !yield(Text(object[i:nameEnd]), object[start:end]) {
				return
			}
			i = nextToken(object, end)
		}
	}
}

// Elements returns the elements of an array. It returns nothing for another value.
func Elements(array []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if len(array) == 0 || array[0] != '[' {
			return
		}
		for i := nextToken(array, 1); array[i] != ']'; {
			end := valueEnd(array, i)
			if !yield(array[i:end]) {
				return
			}
			i = nextToken(array, end)
		}
	}
}

// Text returns the content of a string, and any other value as it is. It allocates only for a string with escapes.
func Text(value []byte) []byte {
	switch {
	case value[0] != '"':
		return value
	case bytes.IndexByte(value, '\\') < 0:
		return value[1 : len(value)-1]
	}

	var text string
	_ = json.Unmarshal(value, &text) // it has passed Check
	return []byte(text)
}

// nextToken skips white space, commas and colons.
func nextToken(text []byte, i int) int {
	for text[i] <= ' ' || text[i] == ',' || text[i] == ':' {
		i++
	}
	return i
}

// valueEnd returns the position after the value that begins at start.
func valueEnd(text []byte, start int) int {
	switch text[start] {
	case '"':
		return stringEnd(text, start)
	case '{', '[':
	default:
		return scalarEnd(text, start)
	}

	for i, depth := start, 0; ; i++ {
		switch text[i] {
		case '"':
			i = stringEnd(text, i) - 1
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				return i + 1
			}
		}
	}
}

// stringEnd returns the position after the string that begins at start, or the end of a text in which it is not closed.
func stringEnd(text []byte, start int) int {
	for i := start + 1; ; i++ {
		length := bytes.IndexByte(text[i:], '"')
		if length < 0 {
			return len(text)
		}
		i += length

		backslashes := 0 // the first quote ends them
		for text[i-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i + 1
		}
	}
}

func scalarEnd(text []byte, i int) int {
	for i < len(text) && isOfScalar(text[i]) {
		i++
	}
	return i
}

func isOfScalar(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || c == '.' || c == '-' || c == '+' || c == 'E'
}
