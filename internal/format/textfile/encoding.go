package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

// HeadSize is how many bytes at the start of a file [Encoding.OrMarked] looks at.
const HeadSize = 4

const byteOrderMark = "\uFEFF"

// Encoding is a character encoding.
type Encoding struct {
	// LF and CR are the line ends in this encoding. Their length is that of a code unit.
	LF, CR []byte

	codec encoding.Encoding // nil for UTF-8, whose bytes are left as they are
}

// Default is the encoding of text without a byte order mark, unless the user names one. It is UTF-8 without NUL characters,
// since UTF-16 would otherwise pass for UTF-8.
var Default = &Encoding{LF: []byte("\n"), CR: []byte("\r")}

var (
	// namedUTF8 is UTF-8 that the user or a byte order mark has named.
	namedUTF8 = &Encoding{LF: []byte("\n"), CR: []byte("\r")}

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
// cp1252. An empty name stands for [Default].
func Lookup(name string) (*Encoding, error) {
	registered := asRegistered.Replace(strings.ToLower(name))
	switch registered {
	case "":
		return Default, nil
	case "utf-8", "utf8", "utf-8-sig":
		return namedUTF8, nil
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

// OrMarked returns the encoding that the byte order mark at the start of a file names, or e if the file has none.
func (e *Encoding) OrMarked(head []byte) *Encoding {
	beginsWith := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }
	switch {
	case beginsWith(byteOrderMark):
		return namedUTF8
	case beginsWith("\xff\xfe\x00\x00"):
		return utf32LE
	case beginsWith("\x00\x00\xfe\xff"):
		return utf32BE
	case beginsWith("\xff\xfe"):
		return utf16LE
	case beginsWith("\xfe\xff"):
		return utf16BE
	}
	return e
}

// IsUTF8 reports whether text in this encoding needs no conversion.
func (e *Encoding) IsUTF8() bool { return e.codec == nil }

// ToUTF8 returns text in UTF-8, without byte order marks at its start. Text in UTF-8 is neither copied nor checked. The result
// is not valid UTF-8 if the text is not valid in its encoding.
func (e *Encoding) ToUTF8(text []byte) []byte {
	if !e.IsUTF8() {
		text, _, _ = transform.Bytes(e.newDecoder(), text) // decoders replace, and do not fail
	}

	for bytes.HasPrefix(text, []byte(byteOrderMark)) {
		text = text[len(byteOrderMark):]
	}
	return text
}

// NewReader returns a reader of the same text in UTF-8. Unlike [Encoding.ToUTF8], it keeps a byte order mark.
func (e *Encoding) NewReader(r io.Reader) io.Reader {
	if e.IsUTF8() {
		return r
	}
	return transform.NewReader(r, e.newDecoder())
}

// ErrUndecodable is the error for a line that is not valid in its encoding.
var ErrUndecodable = errors.New("the text is not valid in its encoding")

// DecodeLine is like [Encoding.ToUTF8], but returns [ErrUndecodable] for a line that is not valid. [Default] allows NUL characters
// only at the start of a line, where a log has them after it was truncated under its writer.
func (e *Encoding) DecodeLine(line []byte) ([]byte, error) {
	text := e.ToUTF8(line)
	if !utf8.Valid(text) || e == Default && bytes.IndexByte(bytes.TrimLeft(text, "\x00"), 0) >= 0 {
		return nil, ErrUndecodable
	}
	return text, nil
}

// strictDecoder is a decoder of x/text that hides no error. Those write U+FFFD for what they can't decode. It writes as many bytes
// that are not UTF-8, so that the reader of the text can name the line and go on after it.
type strictDecoder struct {
	transform.Transformer
	codec encoding.Encoding
}

func (e *Encoding) newDecoder() strictDecoder { return strictDecoder{e.codec.NewDecoder(), e.codec} }

func (d strictDecoder) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	const replacement, invalid = "\uFFFD", "\xff\xff\xff"
	written, read, err = d.Transformer.Transform(dst, src, atEOF)
	text := dst[:written]
	if !bytes.Contains(text, []byte(replacement)) {
		return written, read, err
	}

	// Some encodings have U+FFFD as a character of their own.
	if again, encodeErr := d.codec.NewEncoder().Bytes(text); encodeErr != nil || !bytes.Equal(again, src[:read]) {
		copy(text, bytes.ReplaceAll(text, []byte(replacement), []byte(invalid)))
	}
	return written, read, err
}
