package pattern

import (
	"bytes"
	"net/netip"
	"unicode"
	"unicode/utf8"
)

type testKind uint8

const (
	equalsText   testKind = iota
	equalsWord            // true, false or null
	hasPrefix             // text
	hasSuffix             // text
	fitsWildcard          // parts has the texts between the asterisks
	inRange               // from low to high, both included
	inNetwork             // text has what appendNetwork makes of the addresses in it
	isNoneOf              // passes none of parts; without any, every value does
	isAbsent              // only while parsing; see condition.allowsAbsence
)

// test is one element of a field's list.
type test struct {
	kind        testKind
	ignoresCase bool // text is in lower case
	bits        uint8
	text        string
	low, high   float64
	parts       []test
}

// value is a string, a number, a boolean or a null in an event.
type value struct {
	text     []byte // of a string its content, and of the others their JSON
	number   float64
	isString bool
	isNumber bool
	isCut    bool  // its field has more values than were collected
	element  int32 // the innermost element of an array that it is in; see scratch.elements
	next     int32 // the next value of its field, or 0
}

// passes reports whether a value passes a test.
func (s *scratch) passes(t *test, v *value) bool {
	const bytesPerStep = 64
	s.steps++

	switch t.kind {
	case equalsWord:
		return !v.isString && string(v.text) == t.text
	case inRange:
		return v.isNumber && t.low <= v.number && v.number <= t.high
	case isNoneOf:
		for i := range t.parts {
			if s.passes(&t.parts[i], v) {
				return false
			}
		}
		return true
	}
	if !v.isString {
		return false
	}

	if t.ignoresCase || t.kind == fitsWildcard {
		s.steps += len(v.text) / bytesPerStep
	}
	text := s.inCase(v.text, t.ignoresCase)
	switch t.kind {
	case hasPrefix:
		return string(head(text, len(t.text))) == t.text
	case hasSuffix:
		return string(tail(text, len(t.text))) == t.text
	case fitsWildcard:
		return fits(text, t.parts)
	case inNetwork:
		return string(s.networkOf(text, t.bits)) == t.text
	}
	return string(text) == t.text
}

func head(text []byte, n int) []byte { return text[:min(n, len(text))] }
func tail(text []byte, n int) []byte { return text[max(len(text)-n, 0):] }

// fits reports whether a text consists of the parts, with anything between them.
func fits(text []byte, parts []test) bool {
	first, last := parts[0].text, parts[len(parts)-1].text
	hasEnds := string(head(text, len(first))) == first && string(tail(text, len(last))) == last
	if !hasEnds || len(text) < len(first)+len(last) {
		return false
	}

	text = text[len(first) : len(text)-len(last)]
	for _, part := range parts[1 : len(parts)-1] {
		var isFound bool
		if _, text, isFound = bytes.Cut(text, []byte(part.text)); !isFound {
			return false
		}
	}
	return true
}

// inCase returns a text in the form that a test compares. The result is valid until the next call.
func (s *scratch) inCase(text []byte, ignoresCase bool) []byte {
	if !ignoresCase {
		return text
	}
	s.buffer = appendLower(s.buffer[:0], text)
	return s.buffer
}

func appendLower(dst, text []byte) []byte {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		dst, text = utf8.AppendRune(dst, unicode.ToLower(r)), text[size:]
	}
	return dst
}

// networkOf returns what appendNetwork makes of an address, or nothing if the text is none.
func (s *scratch) networkOf(text []byte, bits uint8) []byte {
	const longestAddress = 45
	if len(text) > longestAddress {
		return nil
	}
	address, err := netip.ParseAddr(string(text))
	if err != nil {
		return nil
	}
	s.buffer = appendNetwork(s.buffer[:0], address, bits)
	return s.buffer
}

// appendNetwork appends the 4 or 16 bytes of an address, with zeros after its first bits.
func appendNetwork(dst []byte, address netip.Addr, bits uint8) []byte {
	prefix, _ := address.Prefix(int(bits)) // an address with fewer bits gives the zero value, which has no bytes
	dst, _ = prefix.Addr().AppendBinary(dst)
	return dst
}
