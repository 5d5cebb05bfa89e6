package textfile

import (
	"bufio"
	"bytes"
	"io"
)

// LineEnds says what ends a line.
type LineEnds int

const (
	// LFEnds are LF and CRLF. Any other CR is part of its line.
	LFEnds LineEnds = iota

	// AllEnds are LF, CRLF and CR.
	AllEnds
)

// CutLine returns the first line of a text without its end, and the number of bytes up to the next line. The size is 0
// if the line has no end yet. before is what precedes the text, and the first searched bytes are known to have no line end.
//
// If the text begins with the LF of a CRLF whose CR has already ended a line, that is returned as a nil line with a size.
// So the lines do not depend on the pieces in which a text arrives.
func (e *Encoding) CutLine(ends LineEnds, before, text []byte, searched int) (line []byte, size int) {
	unit := len(e.LF)
	if ends == LFEnds {
		end := indexOfUnit(text, e.LF, searched)
		if end < 0 {
			return nil, 0
		}
		return bytes.TrimSuffix(text[:end], e.CR), end + unit
	}

	if bytes.HasSuffix(before, e.CR) && bytes.HasPrefix(text, e.LF) {
		return nil, unit
	}
	for end := searched - searched%unit; end+unit <= len(text); end += unit {
		isCR := bytes.HasPrefix(text[end:], e.CR)
		if isCR && bytes.HasPrefix(text[end+unit:], e.LF) {
			return text[:end], end + 2*unit
		}
		if isCR || bytes.HasPrefix(text[end:], e.LF) {
			return text[:end], end + unit
		}
	}
	return nil, 0
}

// HasInnerCR reports whether a line, which need not be whole, has a CR before its last character.
func (e *Encoding) HasInnerCR(line []byte) bool {
	i := indexOfUnit(line, e.CR, 0)
	return i >= 0 && i+2*len(e.CR) <= len(line)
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

// Scanner scans the lines of a stream.
type Scanner struct {
	*bufio.Scanner
	splitter *splitter
}

// HasAssumedCREnds reports whether the stream is split at its CRs although that was not asked for.
func (s Scanner) HasAssumedCREnds() bool {
	return s.splitter != nil && s.splitter.hasAssumedCREnds
}

// NewScanner returns a scanner for the lines of a stream, in UTF-8. The stream is in the given encoding, unless it has a
// byte order mark. A line is returned as soon as its end has arrived, and the last one needs none. A stream that ends with a
// CR and has no LF is split at its CRs, also with [LFEnds]. A line that is not valid ends the scan with [ErrUndecodable].
func NewScanner(stream io.Reader, e *Encoding, ends LineEnds) Scanner {
	lines := Scanner{bufio.NewScanner(stream), &splitter{encoding: e, ends: ends}}
	lines.Split(lines.splitter.split)
	return lines
}

// splitter finds the lines of one stream.
type splitter struct {
	encoding *Encoding
	ends     LineEnds
	lineEnd  []byte // of the previous line; nil before the first

	hasAssumedCREnds bool
}

// split implements [bufio.SplitFunc].
func (s *splitter) split(data []byte, atEOF bool) (size int, line []byte, err error) {
	e := s.encoding
	if s.lineEnd == nil {
		e = e.OrMarked(data)
		if atEOF && s.ends == LFEnds && bytes.HasSuffix(data, e.CR) && indexOfUnit(data, e.LF, 0) < 0 {
			s.ends, s.hasAssumedCREnds = AllEnds, e.HasInnerCR(data)
		}
	}

	line, size = e.CutLine(s.ends, s.lineEnd, data, 0)
	if size == 0 {
		if !atEOF || len(e.ToUTF8(data)) == 0 {
			return 0, nil, nil
		}
		line, err = e.token(bytes.TrimSuffix(data, e.CR))
		return len(data), line, err
	}

	s.encoding, s.lineEnd = e, append(s.lineEnd[:0], data[size-len(e.LF):size]...)
	if line == nil { // without a line, the scanner would wait for more input before it looks at the rest
		more, line, err := s.split(data[size:], atEOF)
		return size + more, line, err
	}
	line, err = e.token(line)
	return size, line, err
}

// token returns a line for a scanner, which would skip a nil one.
func (e *Encoding) token(line []byte) ([]byte, error) {
	text, err := e.DecodeLine(line)
	if text == nil && err == nil {
		return []byte{}, nil
	}
	return text, err
}
