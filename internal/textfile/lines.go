package textfile

import (
	"bufio"
	"bytes"
	"io"
)

// CutLine returns the first line of a text without its end, and the number of bytes up to the next line. The size is 0
// if the line has no end yet. before is what precedes the text, and the first searched bytes are known to have no line end.
//
// LF and CRLF end a line. CR alone does so only where there is no LF, neither in the text nor just before it, so a record
// in an ordinary file keeps its CRs. If the text begins with the LF of a CRLF whose CR has already ended a line, that is
// returned as a nil line with a size.
func (e *Encoding) CutLine(before, text []byte, searched int) (line []byte, size int) {
	if bytes.HasSuffix(before, e.CR) && bytes.HasPrefix(text, e.LF) {
		return nil, len(e.LF)
	}

	end := indexOfUnit(text, e.LF, searched)
	if end < 0 && !bytes.HasSuffix(before, e.LF) {
		end = indexOfUnit(text, e.CR, searched)
	}
	if end < 0 {
		return nil, 0
	}
	return bytes.TrimSuffix(text[:end], e.CR), end + len(e.LF)
}

// indexOfUnit returns where a text has a code unit, beginning with the unit that holds the byte at from, or -1. Bytes of two
// neighbouring units do not count.
func indexOfUnit(text, unit []byte, from int) int {
	for from -= from % len(unit); ; from++ {
		i := bytes.Index(text[from:], unit)
		if i < 0 {
			return -1
		}
		if from += i; from%len(unit) == 0 {
			return from
		}
	}
}

// NewScanner returns a scanner for the lines of a stream, in UTF-8. The stream is in the given encoding, unless its start
// shows another. A line is returned as soon as its end has arrived, and the last one needs none.
func NewScanner(stream io.Reader, e *Encoding) *bufio.Scanner {
	lines := bufio.NewScanner(stream)
	lines.Split((&splitter{encoding: e}).split)
	return lines
}

// splitter finds the lines of one stream.
type splitter struct {
	encoding *Encoding
	lineEnd  []byte // of the previous line; nil before the first
}

// split implements [bufio.SplitFunc].
func (s *splitter) split(data []byte, atEOF bool) (size int, line []byte, err error) {
	e := s.encoding
	if s.lineEnd == nil {
		e = e.Detect(data)
	}

	line, size = e.CutLine(s.lineEnd, data, 0)
	if size == 0 {
		if !atEOF || len(e.ToUTF8(data)) == 0 {
			return 0, nil, nil
		}
		return len(data), e.ToUTF8(bytes.TrimSuffix(data, e.CR)), nil
	}

	s.encoding, s.lineEnd = e, append(s.lineEnd[:0], data[size-len(e.LF):size]...)
	if line == nil { // without a line, the scanner would wait for more input before it looks at the rest
		more, line, err := s.split(data[size:], atEOF)
		return size + more, line, err
	}
	if text := e.ToUTF8(line); text != nil {
		return size, text, nil
	}
	return size, []byte{}, nil
}
