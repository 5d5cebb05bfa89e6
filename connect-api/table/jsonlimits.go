package table

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf16"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// JSONLimits say which values of the kind JSON a target can't hold if it parses them.
type JSONLimits struct {
	MaxDepth         int  // a value with more nested objects and arrays becomes null; 0: there is no limit
	NoLoneSurrogates bool // an escape such as \ud800 without its other half becomes U+FFFD
	NoRepeatedKeys   bool // an object keeps only one member with each name. Such a value is only reported
	OnlyDoubles      bool // like [Limits.RoundsJSONNumbers], but for no other kind of values

	// NoNull is for JSON that is embedded in the JSON of an array or a map, where its null would be taken for a missing value.
	NoNull bool `json:",omitempty"`
}

var (
	deepJSON      = &excess{CodeJSONChanged, "JSON that is nested so deeply", "null"}
	loneSurrogate = &excess{CodeJSONChanged, `lone surrogates such as \ud800 in JSON`, "U+FFFD"}
	repeatedKey   = &excess{CodeJSONChanged, "JSON objects that have a key twice", "objects with one of those members"}
	embeddedNull  = &excess{CodeJSONChanged, "elements that are the JSON value null", "null"}
)

// replacementOfJSON is replacement for the kind JSON. Of several excesses, it returns the one that changes most.
func (l Limits) replacementOfJSON(t *Type, v connectapi.Value) (found *excess, text []byte) {
	text = v.Encoded()
	if l.JSON.NoNull && string(bytes.TrimSpace(text)) == "null" {
		return embeddedNull, nil
	}
	if found = l.JSON.checkStructure(text); found == deepJSON {
		return found, nil
	}

	if l.RoundsJSONNumbers || l.JSON.OnlyDoubles {
		if ofNumbers, _ := l.replacementOfJSONNumbers(t, v); ofNumbers == hugeNumber {
			return hugeNumber, nil
		} else if found == nil {
			found = ofNumbers
		}
	}
	if l.JSON.NoLoneSurrogates {
		if replaced := withoutLoneSurrogates(text); replaced != nil {
			found, text = loneSurrogate, replaced
		}
	}
	if l.NoNULCharacters {
		if replaced := withoutNUL(text, true); replaced != nil {
			found, text = nulCharacter, replaced
		}
	}
	return found, text
}

// checkStructure returns deepJSON, repeatedKey or nil.
func (l JSONLimits) checkStructure(text []byte) (found *excess) {
	if !l.NoRepeatedKeys && (l.MaxDepth == 0 || len(text) <= 2*l.MaxDepth) {
		return nil
	}

	var lastString []byte
	keys := make([][]byte, 0, 32)   // of all open objects
	firstKeys := make([]int, 0, 16) // for each open object or array
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			end := endOfString(text, i)
			lastString, i = text[i:end], end-1
		case c == ':' && l.NoRepeatedKeys:
			keys = append(keys, unescaped(lastString))
		case c == '{', c == '[':
			firstKeys = append(firstKeys, len(keys))
			if l.MaxDepth > 0 && len(firstKeys) > l.MaxDepth {
				return deepJSON
			}
		case (c == '}' || c == ']') && len(firstKeys) > 0:
			own := keys[firstKeys[len(firstKeys)-1]:]
			slices.SortFunc(own, bytes.Compare)
			if len(slices.CompactFunc(own, bytes.Equal)) < len(own) {
				found = repeatedKey
			}
			keys, firstKeys = keys[:len(keys)-len(own)], firstKeys[:len(firstKeys)-1]
		}
	}
	return found
}

// endOfString returns the index after the string of JSON that begins at an index.
func endOfString(text []byte, start int) int {
	i := start + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return min(i+1, len(text))
}

// unescaped returns a string of JSON with its quotes, and with characters in the place of its escapes.
func unescaped(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted
	}

	var text string
	_ = json.Unmarshal(quoted, &text) // a malformed value fails when it is written
	return []byte(`"` + text + `"`)
}

const unicodeEscapeBytes = len(`\u0000`)

// withoutLoneSurrogates returns JSON with U+FFFD for each lone surrogate, or nil if it has none.
func withoutLoneSurrogates(text []byte) (replaced []byte) {
	for i := 0; i < len(text); {
		plain := bytes.IndexByte(text[i:], '\\')
		if plain < 0 {
			break
		}

		i += plain
		switch r := escapedRune(text[i:]); {
		case !utf16.IsSurrogate(r):
			i += 2
		case utf16.DecodeRune(r, escapedRune(text[i+unicodeEscapeBytes:])) != unicode.ReplacementChar:
			i += 2 * unicodeEscapeBytes
		default:
			if replaced == nil {
				replaced = bytes.Clone(text)
			}
			i += copy(replaced[i:], `\ufffd`)
		}
	}
	return replaced
}

// escapedRune returns the number in the escape \uXXXX with which a text begins, or 0.
func escapedRune(text []byte) rune {
	if len(text) < unicodeEscapeBytes || !bytes.HasPrefix(text, []byte(`\u`)) {
		return 0
	}
	n, _ := strconv.ParseUint(string(text[2:unicodeEscapeBytes]), 16, 16)
	return rune(n)
}
