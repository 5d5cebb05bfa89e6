package textfile

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// HeadSize is how many bytes at the start of a file [Encoding.Detect] looks at.
const HeadSize = 4

const byteOrderMark = "\uFEFF"

// Encoding is a character encoding.
type Encoding struct {
	// LF and CR are the line ends in this encoding. Their length is that of a code unit.
	LF, CR []byte

	codec encoding.Encoding // nil for UTF-8, whose bytes are left as they are
}

// UTF8 is the encoding of text that shows no other.
var UTF8 = &Encoding{LF: []byte("\n"), CR: []byte("\r")}

var (
	utf16LE = newEncoding(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM))
	utf16BE = newEncoding(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM))
	utf32LE = newEncoding(utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM))
	utf32BE = newEncoding(utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM))
)

func newEncoding(codec encoding.Encoding) *Encoding {
	lf, _ := codec.NewEncoder().Bytes([]byte("\n")) // every encoding has both
	cr, _ := codec.NewEncoder().Bytes([]byte("\r"))
	return &Encoding{LF: lf, CR: cr, codec: codec}
}

// asRegistered turns the names that Python, Windows and PostgreSQL use into those of IANA.
var asRegistered = strings.NewReplacer(
	"cp125", "windows-125", "win125", "windows-125", "latin-", "latin", "latin_", "latin", "iso8859", "iso-8859",
	"cp932", "shift_jis", "sjis", "shift_jis", "shift-jis", "shift_jis", "utf16", "utf-16", "gb2312", "gbk",
)

// Lookup returns the encoding with a name that IANA has registered, such as windows-1252, or with a usual other spelling, such as
// cp1252. An empty name stands for UTF-8.
func Lookup(name string) (*Encoding, error) {
	registered := asRegistered.Replace(strings.ToLower(name))
	switch registered {
	case "", "utf-8", "utf8", "utf-8-sig":
		return UTF8, nil
	case "utf-16": // a byte order mark overrides this
		return utf16LE, nil
	}

	codec, err := ianaindex.IANA.Encoding(name)
	if err != nil || codec == nil {
		codec, err = ianaindex.IANA.Encoding(registered)
	}
	if err != nil || codec == nil {
		return nil, fmt.Errorf("%q is not a known encoding: use a name such as UTF-8, UTF-16LE, windows-1252, "+
			"ISO-8859-15 or Shift_JIS", name)
	}
	return newEncoding(codec), nil
}

// Detect returns the encoding that the start of a file shows, and else e. A byte order mark shows one, and so do two
// ASCII characters in UTF-16.
func (e *Encoding) Detect(head []byte) *Encoding {
	beginsWith := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }
	switch {
	case beginsWith(byteOrderMark):
		return UTF8
	case beginsWith("\xff\xfe\x00\x00"):
		return utf32LE
	case beginsWith("\x00\x00\xfe\xff"):
		return utf32BE
	case beginsWith("\xff\xfe"):
		return utf16LE
	case beginsWith("\xfe\xff"):
		return utf16BE
	case len(head) < HeadSize:
		return e
	case isASCIIText(head[0]) && head[1] == 0 && isASCIIText(head[2]) && head[3] == 0:
		return utf16LE
	case head[0] == 0 && isASCIIText(head[1]) && head[2] == 0 && isASCIIText(head[3]):
		return utf16BE
	}
	return e
}

func isASCIIText(c byte) bool { return ' ' <= c && c <= '~' || c == '\t' || c == '\n' || c == '\r' }

// ToUTF8 returns text in UTF-8, without byte order marks at its start. Text in UTF-8 is neither copied nor checked. In
// other encodings, U+FFFD replaces what is not valid.
func (e *Encoding) ToUTF8(text []byte) []byte {
	converted, _ := e.Convert(text)
	return converted
}

// Convert is like [Encoding.ToUTF8], and also reports whether it has replaced anything.
func (e *Encoding) Convert(text []byte) (converted []byte, hasReplaced bool) {
	converted = text
	if e.codec != nil {
		converted, _ = e.codec.NewDecoder().Bytes(text) // decoders replace, and do not fail

		// Some encodings have U+FFFD as a character of their own.
		if bytes.Contains(converted, []byte("\uFFFD")) {
			again, err := e.codec.NewEncoder().Bytes(converted)
			hasReplaced = err != nil || !bytes.Equal(again, text)
		}
	}

	for bytes.HasPrefix(converted, []byte(byteOrderMark)) {
		converted = converted[len(byteOrderMark):]
	}
	return converted, hasReplaced
}

// NewReader returns a reader of the same text in UTF-8. Unlike [Encoding.ToUTF8], it keeps a byte order mark.
func (e *Encoding) NewReader(r io.Reader) io.Reader {
	if e.codec == nil {
		return r
	}
	return e.codec.NewDecoder().Reader(r)
}
