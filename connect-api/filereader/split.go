package filereader

import (
	"bytes"
	"errors"
)

// dialect has the characters that give a CSV file its structure. 0 stands for none.
type dialect struct {
	separator, quote, escape, lineEnd byte
}

type cell struct {
	text     []byte
	isQuoted bool
}

var errStrayQuote = errors.New("text follows the closing quote of a cell; a quote within quotes must be doubled")

// splitter divides rows into cells. Unlike encoding/csv it allocates nothing, and tells empty cells with quotes from others.
type splitter struct {
	dialect
	cells    []cell
	unquoted []byte // the memory of the cells that had quotes
}

// split divides the first row of a text, and returns its size and the number of its lines. The size is 0 if the row does not
// end in the text. After a stray quote only the first line counts, since the quote may have swallowed the next rows.
func (s *splitter) split(text []byte, isWhole bool) (size, lines int, err error) {
	line, _, isEnded := bytes.Cut(text, []byte{s.lineEnd})
	if !isEnded && !isWhole {
		return 0, 0, nil
	}
	s.cells, size = s.cells[:0], min(len(line)+1, len(text))

	if !s.splitLine(bytes.TrimRight(line, "\r")) {
		s.cells = s.cells[:0]
		rowSize, err := s.splitQuoted(text, isWhole)
		if err != nil {
			return size, 1, err
		}
		return rowSize, 1 + bytes.Count(text[:max(rowSize-1, 0)], []byte{s.lineEnd}), nil
	}

	return size, 1, nil
}

// splitLine divides a line without copying its cells. It reports false unless all quotes simply enclose whole cells.
func (s *splitter) splitLine(line []byte) bool {
	plain := len(line) // the bytes before the first quote
	if at := bytes.IndexByte(line, s.quote); at >= 0 && s.quote != 0 {
		if bytes.IndexByte(line, '\r') >= 0 || s.escape != 0 && bytes.IndexByte(line, s.escape) >= 0 {
			return false
		}
		plain = at
	}

	for start := 0; ; {
		rest := line[start:]
		if start >= plain && len(rest) > 0 && rest[0] == s.quote {
			end := bytes.IndexByte(rest[1:], s.quote) + 2
			if end < 2 || end < len(rest) && rest[end] != s.separator || len(s.cells) > maxColumns {
				return false
			}
			s.cells, start = append(s.cells, cell{text: rest[1 : end-1], isQuoted: true}), start+end+1
		} else {
			end := bytes.IndexByte(rest, s.separator)
			if end < 0 || len(s.cells) > maxColumns {
				end = len(rest)
			}
			if start+end > plain && (end > 0 && rest[0] == ' ' || len(s.cells) > maxColumns) {
				return false
			}
			s.cells, start = append(s.cells, cell{text: rest[:end]}), start+end+1
		}

		if start > len(line) {
			return true
		}
	}
}

func (s *splitter) splitQuoted(text []byte, isWhole bool) (size int, err error) {
	s.unquoted = s.unquoted[:0]
	for at := 0; ; at++ {
		var c cell
		if opening := s.skipSpaces(text, at); opening < len(text) && text[opening] == s.quote {
			if c.text, at = s.unquote(text, opening+1); at < 0 {
				return 0, nil
			}
			c.isQuoted, at = true, s.skipSpaces(text, at)
		} else {
			start := at
			for at < len(text) && text[at] != s.separator && text[at] != s.lineEnd {
				at++
			}
			c.text = bytes.TrimRight(text[start:at], "\r")
		}
		if len(s.cells) <= maxColumns {
			s.cells = append(s.cells, c)
		}

		switch {
		case at == len(text) && !isWhole:
			return 0, nil
		case at == len(text):
			return at, nil
		case text[at] == s.lineEnd:
			return at + 1, nil
		case text[at] != s.separator:
			return 0, errStrayQuote
		}
	}
}

func (s *splitter) skipSpaces(text []byte, at int) int {
	for at < len(text) && (text[at] == ' ' || text[at] == '\r') && text[at] != s.separator && text[at] != s.lineEnd {
		at++
	}
	return at
}

// unquote returns the content of a cell, and the index after its closing quote, or else -1.
func (s *splitter) unquote(text []byte, at int) (content []byte, end int) {
	start := len(s.unquoted)
	for ; at < len(text); at++ {
		c, next := text[at], byte(0)
		if at+1 < len(text) {
			next = text[at+1]
		}

		isEscape := s.escape != 0 && c == s.escape && (next == s.quote || next == s.escape)
		switch {
		case isEscape, c == s.quote && next == s.quote:
			c, at = next, at+1
		case c == s.quote:
			return s.unquoted[start:], at + 1
		}
		s.unquoted = append(s.unquoted, c)
	}
	return nil, -1
}
