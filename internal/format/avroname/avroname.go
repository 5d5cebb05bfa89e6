package avroname

import (
	"fmt"
	"strings"
	"unicode/utf16"
)

// The values of field.name.adjustment.mode and schema.name.adjustment.mode, other than none. Avro allows only ASCII
// letters, digits and _ in names, and no digit at the beginning.
const (
	adjustAvro        = "avro"         // other characters become _
	adjustAvroUnicode = "avro_unicode" // other characters, and _ itself, become escapes such as _u002d
)

// Adjust returns the name of a field as a mode wants it.
func Adjust(mode, name string) string {
	if mode != adjustAvro && mode != adjustAvroUnicode {
		return name
	}

	var adjusted strings.Builder
	for i, c := range utf16.Encode([]rune(name)) { // as Java counts characters
		isLetter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		isDigit := c >= '0' && c <= '9'
		switch {
		case isLetter, isDigit && i > 0:
			adjusted.WriteByte(byte(c))
		case mode == adjustAvroUnicode:
			fmt.Fprintf(&adjusted, "_u%04x", c)
		case isDigit:
			adjusted.Write([]byte{'_', byte(c)})
		default:
			adjusted.WriteByte('_')
		}
	}
	return adjusted.String()
}

// AdjustFull adjusts each part of a name with dots.
func AdjustFull(mode, name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		parts[i] = Adjust(mode, part)
	}
	return strings.Join(parts, ".")
}

// Scrub returns a name as scrub.invalid.names wants it: with _ for each character that is not possible, and an x before a digit.
func Scrub(name string) string {
	var b strings.Builder
	for _, c := range name {
		isLetter := c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		isDigit := c >= '0' && c <= '9'
		if isDigit && b.Len() == 0 {
			b.WriteByte('x')
		}
		if !isLetter && !isDigit {
			c = '_'
		}
		b.WriteRune(c)
	}
	return b.String()
}
