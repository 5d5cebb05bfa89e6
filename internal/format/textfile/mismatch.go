package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// ErrOtherEncoding is wrapped by the errors of [Encoding.CheckLine].
var ErrOtherEncoding = errors.New("the text is in another encoding")

// CheckLine returns an error if the first line of a text is clearly in UTF-16 while e has single bytes, or the reverse.
// That is so in a file whose start shows no encoding, and in one to which programs with different encodings append. size
// is what [Encoding.CutLine] has returned.
func (e *Encoding) CheckLine(text []byte, size int) error {
	if len(e.LF) > 1 {
		if beginsWithUTF8Lines(text) {
			return fmt.Errorf("%w: it seems to be in UTF-8 or ASCII, and not in UTF-16 or UTF-32", ErrOtherEncoding)
		}
		return nil
	}

	// A line end in UTF-16 has a zero byte beside the one that has ended the line.
	switch end := size - 1; {
	case end <= 0:
	case end%2 == 0 && size < len(text) && text[size] == 0 && isUTF16(text[:end], binary.LittleEndian):
		return fmt.Errorf("%w: it seems to be in UTF-16LE", ErrOtherEncoding)
	case end%2 == 1 && text[end-1] == 0 && isUTF16(text[:end-1], binary.BigEndian):
		return fmt.Errorf("%w: it seems to be in UTF-16BE", ErrOtherEncoding)
	}
	return nil
}

// isUTF16 reports whether a line is printable in UTF-16, and is not just UTF-8 with a few NULs or invalid bytes.
func isUTF16(line []byte, order binary.ByteOrder) bool {
	units, narrowUnits := make([]uint16, len(line)/2), 0
	for i := range units {
		if units[i] = order.Uint16(line[2*i:]); units[i] <= 0xff {
			narrowUnits++
		}
	}
	for _, char := range utf16.Decode(units) {
		if !isPrintable(char) {
			return false
		}
	}

	unprintableInUTF8 := 0
	for _, char := range string(line) {
		if char != 0 && !isPrintable(char) {
			unprintableInUTF8++
		}
	}
	return len(units) > 1 && (2*narrowUnits > len(units) || 2*unprintableInUTF8 >= len(units))
}

// beginsWithUTF8Lines reports whether a text begins with whole lines that are printable in UTF-8. Characters such as 上 have
// the byte of an LF in UTF-16, so a short line counts only if it ends with CRLF.
func beginsWithUTF8Lines(text []byte) bool {
	const enoughBytes, minBytesPerLine = 24, 4

	for size, lines := 0, 0; size < len(text); {
		char, charSize := utf8.DecodeRune(text[size:])
		if size += charSize; char != '\n' {
			if !isPrintable(char) {
				return false
			}
			continue
		}

		lines++
		isFirstWithCRLF := lines == 1 && bytes.IndexByte(text[:size], '\r') == size-2
		if size >= lines*minBytesPerLine && (size >= enoughBytes || isFirstWithCRLF) {
			return true
		}
	}
	return false
}

// isPrintable reports whether a character is at home in a line of a log, which may have colors and a byte order mark.
func isPrintable(char rune) bool {
	const escape = 0x1b
	isLayout := char == '\t' || char == '\r' || char == escape || unicode.Is(unicode.Cf, char)
	return char != utf8.RuneError && (unicode.IsGraphic(char) || isLayout)
}
