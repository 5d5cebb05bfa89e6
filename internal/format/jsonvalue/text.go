package jsonvalue

import (
	"unicode/utf16"
	"unicode/utf8"
)

// escapes says how strings are written where JSON leaves a choice.
type escapes int

const (
	fewestEscapes  escapes = iota
	jacksonEscapes         // in upper case, and also for characters beyond U+FFFF
)

// AppendString appends a JSON string. Bytes that are not UTF-8 become U+FFFD, because JSON can't contain them.
func AppendString[T string | []byte](dst []byte, s T) []byte {
	return appendString(dst, s, fewestEscapes)
}

// AppendString appends a JSON string with the escapes of the format.
func (f Format) AppendString(dst []byte, s string) []byte {
	return appendString(dst, s, f.escapes())
}

func (f Format) escapes() escapes {
	if f.isLikeJackson() {
		return jacksonEscapes
	}
	return fewestEscapes
}

func appendString[T string | []byte](dst []byte, s T, e escapes) []byte {
	dst = append(dst, '"')
	copied := 0 // s is copied up to here
	for i := 0; i < len(s); {
		c := s[i]
		if plainCharacters[c] {
			i += plainPrefix(s[i:])
			continue
		}

		if c < utf8.RuneSelf {
			dst = append(dst, s[copied:i]...)
			dst = appendEscape(dst, c, e)
			i++
			copied = i
			continue
		}

		char, size := decodeRune(s[i:])
		switch {
		case char == utf8.RuneError && size == 1:
			dst = append(dst, s[copied:i]...)
			dst = append(dst, "\ufffd"...)
			copied = i + 1
		case size == utf8.UTFMax && e == jacksonEscapes:
			high, low := utf16.EncodeRune(char)
			dst = append(dst, s[copied:i]...)
			dst = appendUnicodeEscape(appendUnicodeEscape(dst, high, e), low, e)
			copied = i + size
		}
		i += size
	}
	dst = append(dst, s[copied:]...)
	return append(dst, '"')
}

// isPlain reports whether a byte is an ASCII character that needs no escape.
func isPlain(c byte) bool {
	return c >= 0x20 && c != '"' && c != '\\' && c < utf8.RuneSelf
}

// plainPrefix returns the number of characters at the beginning of s that need no escape and no check.
func plainPrefix[T string | []byte](s T) int {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080

	// Eight characters are checked at once. A subtraction sets the high bit of the first byte that is too small for it.
	i := 0
	for ; len(s)-i >= 8; i += 8 {
		b := s[i : i+8]
		w := uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 |
			uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56

		controls, quotes, backslashes := w-' '*ones, (w^'"'*ones)-ones, (w^'\\'*ones)-ones
		if (w|controls|quotes|backslashes)&highBits != 0 {
			break
		}
	}

	for i < len(s) && plainCharacters[s[i]] {
		i++
	}
	return i
}

// plainCharacters has the results of isPlain. A look at it takes half the time.
var plainCharacters = func() (table [256]bool) {
	for c := range table {
		table[c] = isPlain(byte(c))
	}
	return table
}()

func decodeRune[T string | []byte](s T) (char rune, size int) {
	var buf [utf8.UTFMax]byte
	n := copy(buf[:], s)
	return utf8.DecodeRune(buf[:n])
}

func appendEscape(dst []byte, c byte, e escapes) []byte {
	switch c {
	case '"', '\\':
		return append(dst, '\\', c)
	case '\n':
		return append(dst, '\\', 'n')
	case '\r':
		return append(dst, '\\', 'r')
	case '\t':
		return append(dst, '\\', 't')
	case '\b':
		return append(dst, '\\', 'b')
	case '\f':
		return append(dst, '\\', 'f')
	}
	return appendUnicodeEscape(dst, rune(c), e)
}

// appendUnicodeEscape appends an escape such as \u001f, for a character up to U+FFFF.
func appendUnicodeEscape(dst []byte, c rune, e escapes) []byte {
	digits := "0123456789abcdef"
	if e == jacksonEscapes {
		digits = "0123456789ABCDEF"
	}
	return append(dst, '\\', 'u', digits[c>>12], digits[c>>8&15], digits[c>>4&15], digits[c&15])
}

// appendUnescaped appends the text of a JSON string without its quotes. It returns false if an escape is malformed.
// What is not UTF-8 becomes U+FFFD.
func appendUnescaped(dst, s []byte) (_ []byte, ok bool) {
	for i := 0; i < len(s); {
		c := s[i]
		switch {
		case c < 0x20:
			return dst, false

		case c < utf8.RuneSelf && c != '\\':
			dst = append(dst, c)
			i++

		case c != '\\':
			char, size := utf8.DecodeRune(s[i:])
			dst = utf8.AppendRune(dst, char)
			i += size

		default:
			char, size := unescape(s[i:])
			if size == 0 {
				return dst, false
			}
			dst = utf8.AppendRune(dst, char)
			i += size
		}
	}
	return dst, true
}

// unescape returns the character of the escape at the beginning of s, and the length of the escape: 0 if it is
// malformed. Half a surrogate pair becomes U+FFFD.
func unescape(s []byte) (char rune, size int) {
	if len(s) < 2 {
		return 0, 0
	}
	switch s[1] {
	case '"', '\\', '/':
		return rune(s[1]), 2
	case 'n':
		return '\n', 2
	case 'r':
		return '\r', 2
	case 't':
		return '\t', 2
	case 'b':
		return '\b', 2
	case 'f':
		return '\f', 2
	}

	char, ok := unicodeEscape(s)
	if !ok {
		return 0, 0
	}
	if utf16.IsSurrogate(char) {
		if low, ok := unicodeEscape(s[6:]); ok {
			if pair := utf16.DecodeRune(char, low); pair != utf8.RuneError {
				return pair, 12
			}
		}
		return utf8.RuneError, 6
	}
	return char, 6
}

// unicodeEscape returns the character of an escape such as \u00e9, with which s begins.
func unicodeEscape(s []byte) (char rune, ok bool) {
	if len(s) < 6 || s[0] != '\\' || s[1] != 'u' {
		return 0, false
	}
	for _, c := range s[2:6] {
		char <<= 4
		switch {
		case c >= '0' && c <= '9':
			char |= rune(c - '0')
		case c >= 'a' && c <= 'f':
			char |= rune(c-'a') + 10
		case c >= 'A' && c <= 'F':
			char |= rune(c-'A') + 10
		default:
			return 0, false
		}
	}
	return char, true
}
