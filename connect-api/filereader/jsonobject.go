package filereader

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"math/bits"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// jsonObject checks a usual JSON object and finds its members, in one pass and without allocating. Whatever it does not
// accept is left to encoding/json, which has the last word and the messages.
//
// The methods that skip something take the index of its first byte, and return the index after it, or notJSON.
type jsonObject struct {
	text    []byte
	members []jsonMember

	isScanned      bool
	hasEscapes     bool
	hasNestedSpace bool // an object or an array within it is not compact
}

type jsonMember struct{ name, value []byte }

const (
	notJSON      = math.MaxInt / 2 // it is beyond any text, so all later steps fail too
	maxScanDepth = 100
)

// scan reports whether a text in UTF-8 is a usual object.
func (o *jsonObject) scan(text []byte) bool {
	o.text, o.members, o.hasEscapes, o.hasNestedSpace = text, o.members[:0], false, false
	o.isScanned = o.at(0) == '{' && o.skipList(0, 0) == len(text)
	return o.isScanned
}

func (o *jsonObject) at(i int) byte {
	if uint(i) < uint(len(o.text)) {
		return o.text[i]
	}
	return 0
}

func (o *jsonObject) skipSpace(i, depth int) int {
	for c := o.at(i); c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r'); c = o.at(i) {
		i++
		o.hasNestedSpace = o.hasNestedSpace || depth > 0
	}
	return i
}

// skipList skips an object or an array. At depth 0 it notes the members.
func (o *jsonObject) skipList(i, depth int) int {
	closing := o.text[i] + ']' - '['
	if i = o.skipSpace(i+1, depth); o.at(i) == closing {
		return i + 1
	}

	for depth < maxScanDepth && len(o.members) < maxColumns {
		name, nameEnd := i, i
		if closing == '}' {
			nameEnd = o.skipString(i)
			if i = o.skipSpace(nameEnd, depth); o.at(i) != ':' {
				break
			}
			i = o.skipSpace(i+1, depth)
		}

		end := o.skipValue(i, depth)
		if depth == 0 && end != notJSON {
			o.members = append(o.members, jsonMember{o.unquote(o.text[name:nameEnd]), o.text[i:end]})
		}

		if i = o.skipSpace(end, depth); o.at(i) == closing {
			return i + 1
		} else if o.at(i) != ',' {
			break
		}
		i = o.skipSpace(i+1, depth)
	}
	return notJSON
}

func (o *jsonObject) skipValue(i, depth int) int {
	switch o.at(i) {
	case '"':
		return o.skipString(i)
	case '{', '[':
		return o.skipList(i, depth+1)
	case 'n':
		return o.skipWord(i, "null")
	case 't':
		return o.skipWord(i, "true")
	case 'f':
		return o.skipWord(i, "false")
	}
	return o.skipNumber(i)
}

func (o *jsonObject) skipWord(i int, word string) int {
	if end := i + len(word); end <= len(o.text) && string(o.text[i:end]) == word {
		return end
	}
	return notJSON
}

func (o *jsonObject) skipNumber(i int) int {
	if o.at(i) == '-' {
		i++
	}
	if o.at(i) == '0' {
		i++
	} else {
		i = o.skipDigits(i)
	}

	if o.at(i) == '.' {
		i = o.skipDigits(i + 1)
	}
	if o.at(i)|0x20 != 'e' {
		return i
	}
	if sign := o.at(i + 1); sign == '+' || sign == '-' {
		i++
	}
	return o.skipDigits(i + 1)
}

func (o *jsonObject) skipDigits(i int) int {
	if o.at(i)-'0' > 9 {
		return notJSON
	}
	return i + countDigits(o.text[i:])
}

func (o *jsonObject) skipString(i int) int {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	if o.at(i) != '"' {
		return notJSON
	}

	for text := o.text; ; {
		// Eight bytes are checked at once. A subtraction sets the high bit of the first byte that is too small for it.
		for i++; i+8 <= len(text); i += 8 {
			w := binary.LittleEndian.Uint64(text[i : i+8])
			if found := ((w - ' '*ones) | (w ^ '"'*ones - ones) | (w ^ '\\'*ones - ones)) &^ w & highBits; found != 0 {
				i += bits.TrailingZeros64(found) / 8
				break
			}
		}

		switch c := o.at(i); {
		case c == '"':
			return i + 1
		case c < ' ':
			return notJSON
		case c == '\\':
			i = o.skipEscape(i) - 1
		}
	}
}

func (o *jsonObject) skipEscape(i int) int {
	o.hasEscapes = true
	if strings.IndexByte(`"\/bfnrt`, o.at(i+1)) >= 0 {
		return i + 2
	}

	if end := i + len(`\u0000`); o.at(i+1) == 'u' && end <= len(o.text) {
		if _, err := hex.Decode(make([]byte, 2), o.text[i+2:end]); err == nil {
			return end
		}
	}
	return notJSON
}

// unquote returns the content of one of the object's strings.
func (o *jsonObject) unquote(text []byte) []byte {
	if o.hasEscapes {
		return unescapeJSON(text)
	}
	return text[1 : len(text)-1]
}

func unescapeJSON(text []byte) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return text[1 : len(text)-1]
	}

	var parser jsonvalue.Parser
	content, _ := parser.Parse(nil, connectapi.StringSchema, text) // it is a valid string
	return content
}

// memberIndex remembers the column of the member at each place, since most objects of a file have the same members.
type memberIndex []indexedMember

type indexedMember struct {
	name   []byte
	column int
}

// find is called for the members of an object in their order.
func (x *memberIndex) find(place int, name []byte, lookUp func(name []byte) int) (column int) {
	if place == len(*x) {
		*x = append(*x, indexedMember{slices.Clone(name), lookUp(name)})
	}

	m := &(*x)[place]
	if !bytes.Equal(m.name, name) {
		m.name, m.column = append(m.name[:0], name...), lookUp(name)
	}
	return m.column
}
