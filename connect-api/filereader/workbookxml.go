package filereader

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"
	"unicode/utf8"
)

// A sheet and the list of shared strings are long runs of small elements, for which encoding/xml needs most of the time of a copy.
// So after each such element, xmlReader tries to divide the next one by itself, in the buffer from which the decoder reads. It
// accepts only the plain XML that spreadsheet programs write. Anything else is left to encoding/xml, which has the last word and
// the messages.

const xmlBufferBytes = 256 << 10

var errLongElement = errors.New("the element is too long")

type xmlTokenKind uint8

const (
	xmlStart xmlTokenKind = iota
	xmlText
	xmlEnd
)

// xmlToken is a tag or a text. Names have no prefixes.
type xmlToken struct {
	kind       xmlTokenKind
	content    []byte // the name of a tag, or a text
	attributes []xmlAttribute
}

type xmlAttribute struct{ name, value []byte }

// attribute returns nil if the tag lacks it.
func (t *xmlToken) attribute(name string) []byte {
	for i := range t.attributes {
		if a := &t.attributes[i]; string(a.name) == name {
			return a.value
		}
	}
	return nil
}

// xmlReader reads the tokens of a file in a workbook.
type xmlReader struct {
	content io.ReadCloser
	limited io.LimitedReader
	in      *bufio.Reader
	decoder *xml.Decoder

	unit      string // the name of the elements that are repeated
	unitBytes int64  // that may be read for each
	isBetween bool   // the last token has ended such an element

	plain        plainElement
	pending      []xmlToken // of plain
	decoded      xmlToken
	skippedLines int // that the decoder has not seen
}

func (f *file) openXML(z *zip.File, unit string) (*xmlReader, error) {
	content, err := z.Open()
	if err != nil {
		return nil, err
	}
	return newXMLReader(content, unit, int64(f.maxRecordBytes())+readBytes), nil
}

func newXMLReader(content io.ReadCloser, unit string, unitBytes int64) *xmlReader {
	r := &xmlReader{content: content, limited: io.LimitedReader{R: content, N: unitBytes}, unit: unit, unitBytes: unitBytes}
	r.in = bufio.NewReaderSize(&r.limited, xmlBufferBytes)
	r.decoder = xml.NewDecoder(r.in) // it takes single bytes from such a reader, and none beyond the end of a tag
	return r
}

// next returns a token that is valid until the next call, or io.EOF, errLongElement or another error.
func (r *xmlReader) next() (t *xmlToken, err error) {
	if r.isBetween && len(r.pending) == 0 {
		r.limited.N = r.unitBytes
		r.takePlainElement()
	}

	if len(r.pending) > 0 {
		t, r.pending = &r.pending[0], r.pending[1:]
	} else if t, err = r.decode(); err != nil {
		return nil, err
	}
	r.isBetween = t.kind == xmlEnd && string(t.content) == r.unit
	return t, nil
}

func (r *xmlReader) takePlainElement() {
	if r.in.Buffered() < xmlBufferBytes/2 {
		_, _ = r.in.Peek(xmlBufferBytes) // an archive repeats its error for the decoder
	}

	text, _ := r.in.Peek(r.in.Buffered())
	if size := r.plain.scan(text); size > 0 {
		r.pending, r.skippedLines = r.plain.tokens, r.skippedLines+bytes.Count(text[:size], []byte{'\n'})
		_, _ = r.in.Discard(size) // they are in the buffer
	}
}

func (r *xmlReader) decode() (*xmlToken, error) {
	for {
		token, err := r.decoder.Token()
		if syntax, isSyntax := errors.AsType[*xml.SyntaxError](err); isSyntax {
			err = &xml.SyntaxError{Msg: syntax.Msg, Line: syntax.Line + r.skippedLines}
		}
		if r.limited.N <= 0 {
			return nil, errLongElement
		} else if err != nil {
			return nil, err
		}

		switch t := token.(type) {
		case xml.StartElement:
			r.decoded = xmlToken{kind: xmlStart, content: []byte(t.Name.Local), attributes: r.decoded.attributes[:0]}
			for _, a := range t.Attr {
				r.decoded.attributes = append(r.decoded.attributes, xmlAttribute{[]byte(a.Name.Local), []byte(a.Value)})
			}
		case xml.CharData:
			r.decoded.kind, r.decoded.content = xmlText, t
		case xml.EndElement:
			r.decoded.kind, r.decoded.content = xmlEnd, []byte(t.Name.Local)
		default:
			continue
		}
		return &r.decoded, nil
	}
}

// plainElement divides an element into tokens without allocating. Its methods take the text at which they begin, and return
// the rest, or nil if they do not accept it.
type plainElement struct {
	tokens     []xmlToken
	attributes []xmlAttribute
	unescaped  []byte
	open       [][]byte // the names of the tags, with their prefixes
}

// scan returns the size of the element with which a text begins, after any white space. It returns 0 unless that is plain and whole.
func (e *plainElement) scan(text []byte) (size int) {
	e.tokens, e.attributes, e.unescaped, e.open = e.tokens[:0], e.attributes[:0], e.unescaped[:0], e.open[:0]
	rest := e.takeText(text)
	for len(rest) > 1 {
		if rest[1] == '/' {
			rest = e.takeEndTag(rest[2:])
		} else {
			rest = e.takeStartTag(rest[1:])
		}

		if rest != nil && len(e.open) == 0 {
			return len(text) - len(rest)
		}
		rest = e.takeText(rest)
	}
	return 0
}

func (e *plainElement) takeStartTag(text []byte) (rest []byte) {
	name, local := plainName(text)
	if name == nil {
		return nil
	}

	first := len(e.attributes)
	for rest = text[len(name):]; len(rest) > 1 && rest[0] == ' '; {
		if rest = rest[1:]; rest[0] != '/' && rest[0] != '>' {
			rest = e.takeAttribute(rest)
		}
	}
	e.tokens = append(e.tokens, xmlToken{xmlStart, local, e.attributes[first:]})

	switch {
	case len(rest) > 0 && rest[0] == '>':
		e.open = append(e.open, name)
		return rest[1:]
	case len(rest) > 1 && rest[0] == '/' && rest[1] == '>':
		e.tokens = append(e.tokens, xmlToken{kind: xmlEnd, content: local})
		return rest[2:]
	}
	return nil
}

func (e *plainElement) takeAttribute(text []byte) (rest []byte) {
	name, local := plainName(text)
	if rest = text[len(name):]; name == nil || len(rest) < 2 || rest[0] != '=' || rest[1] != '"' {
		return nil
	}

	rest = rest[2:]
	for i, c := range rest {
		if c == '"' {
			e.attributes = append(e.attributes, xmlAttribute{local, rest[:i]})
			return rest[i+1:]
		} else if !isPlainInXML[c] {
			break
		}
	}
	return nil
}

func (e *plainElement) takeEndTag(text []byte) (rest []byte) {
	name, local := plainName(text)
	last := len(e.open) - 1
	if rest = text[len(name):]; last < 0 || !bytes.Equal(name, e.open[last]) || len(rest) == 0 || rest[0] != '>' {
		return nil
	}

	e.open, e.tokens = e.open[:last], append(e.tokens, xmlToken{kind: xmlEnd, content: local})
	return rest[1:]
}

// takeText adds a token for the text before the next tag, if there is any text.
func (e *plainElement) takeText(text []byte) (rest []byte) {
	size := 0
	for size < len(text) && isPlainInXML[text[size]] {
		size++
	}

	content := text[:size]
	if size < len(text) && text[size] != '<' {
		if size = bytes.IndexByte(text, '<'); size < 0 {
			return nil
		}
		if content = e.unescape(text[:size]); content == nil {
			return nil
		}
	}

	if size > 0 {
		e.tokens = append(e.tokens, xmlToken{kind: xmlText, content: content})
	}
	return text[size:]
}

var xmlEntities = map[string]byte{"&amp": '&', "&lt": '<', "&gt": '>', "&quot": '"', "&apos": '\'', "&#10": '\n'}

// unescape returns the content of a text that is not empty, or nil if it does not accept that.
func (e *plainElement) unescape(text []byte) []byte {
	start := len(e.unescaped)
	for len(text) > 0 {
		char, size := utf8.DecodeRune(text)
		isInvalid := char == utf8.RuneError || char == 0xFFFE || char == 0xFFFF
		switch {
		case isInvalid, char < ' ' && char != '\n' && char != '\t', char == ']' && bytes.HasPrefix(text, []byte("]]>")):
			return nil
		case char == '&':
			name, _, isEnded := bytes.Cut(text, []byte{';'})
			c, isKnown := xmlEntities[string(name)]
			if !isEnded || !isKnown {
				return nil
			}
			e.unescaped, size = append(e.unescaped, c), len(name)+1
		default:
			e.unescaped = append(e.unescaped, text[:size]...)
		}
		text = text[size:]
	}
	return e.unescaped[start:]
}

// isPlainInXML has the characters that stand for themselves in any text and in the value of any attribute.
var isPlainInXML = func() (isPlain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		isPlain[c] = !strings.ContainsRune("<>&", c)
	}
	return isPlain
}()

// plainName returns the name with which a text begins, with and without its prefix. It returns nil unless both parts of that
// are a letter with further letters and digits.
func plainName(text []byte) (name, local []byte) {
	start := 0
	for i, c := range text {
		switch {
		case (c|0x20)-'a' < 26, c-'0' <= 9 && i > start:
		case i == start:
			return nil, nil
		case c == ':' && start == 0:
			start = i + 1
		default:
			return text[:i], text[start:i]
		}
	}
	return nil, nil
}
