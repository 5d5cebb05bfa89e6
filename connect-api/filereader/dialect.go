package filereader

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	sampleRows = 200
	maxColumns = 10_000
)

// sampledRow is one of the first rows of a CSV file.
type sampledRow struct {
	cells       []string
	size, lines int // of the text up to its end
	filled      int // cells that are not blank
	err         error
}

// sample returns the first rows of a text as they are in a dialect. One with a stray quote has a single cell.
func sample(f *file, d dialect, head []byte, isWhole bool) (rows []sampledRow) {
	s := splitter{dialect: d}
	for size, lines := 0, 0; size < len(head) && len(rows) < sampleRows; {
		n, rowLines, err := s.split(head[size:], isWhole)
		if n == 0 {
			break
		}
		if err != nil {
			s.cells = []cell{{text: head[size : size+n]}}
		}
		size, lines = size+n, lines+rowLines

		row := sampledRow{size: size, lines: lines, err: err}
		for _, c := range s.cells {
			text, err := f.toUTF8(c.text)
			if err != nil {
				text, row.err = c.text, err
			}
			if row.cells = append(row.cells, string(text)); len(bytes.TrimSpace(text)) > 0 {
				row.filled++
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// usualWidth returns the most frequent number of cells above 1, and how many rows have it. Both are 0 if the rows rather
// have a single column.
func usualWidth(rows []sampledRow) (width, count int) {
	counts, total, isFirstDivided := map[int]int{}, 0, false
	for i, row := range slices.DeleteFunc(slices.Clone(rows), func(r sampledRow) bool { return r.filled == 0 }) {
		n := len(row.cells)
		if n > 1 || total > 0 {
			total++
		}
		if n == 1 {
			continue
		}

		isFirstDivided = isFirstDivided || i == 0
		if counts[n]++; counts[n] >= count {
			width, count = n, counts[n]
		}
	}

	if !isFirstDivided && (count < 2 || 2*count <= total) {
		return 0, 0
	}
	return width, count
}

// findSeparator returns the separator that divides most rows alike.
func findSeparator(f *file, d dialect, head []byte, isWhole bool) (byte, error) {
	var best, rival byte = ',', 0
	var bestScore [2]int
	for _, d.separator = range []byte(",;\t|") {
		width, count := usualWidth(sample(f, d, head, isWhole))
		score := [2]int{count, width}
		switch order := slices.Compare(score[:], bestScore[:]); {
		case order > 0:
			best, rival, bestScore = d.separator, 0, score
		case order == 0 && count > 0:
			rival = d.separator
		}
	}

	if rival != 0 {
		return 0, fmt.Errorf("the separator may be %q or %q; set csv.separator.char", best, rival)
	}
	return best, nil
}

// layout is what the first rows of a CSV file show.
type layout struct {
	dialect
	names    []string
	header   []string // as it is written; nil if there is none
	isPadded bool     // spaces around the separators are not part of the cells
	first    Position // of the rows
}

// readLayout reads a text up to its first row of data.
func readLayout(t *text) (l layout, err error) {
	f := t.file
	l.dialect, _ = f.dialect() // Open has checked it
	l.lineEnd = t.lineEnd
	if err := l.skipPreamble(t); err != nil {
		return l, err
	}

	head := t.head()
	isWhole := t.isAtEnd() && len(head) == len(t.unread())
	if first, _, _ := bytes.Cut(head, []byte{t.lineEnd}); bytes.IndexByte(first, 0) >= 0 {
		return l, errors.New("the file is not text, or its encoding is not known; check input.format and file.charset")
	}
	if l.separator == 0 {
		if l.separator, err = findSeparator(f, l.dialect, head, isWhole); err != nil {
			return l, err
		}
	}

	rows := sample(f, l.dialect, head, isWhole)
	at := slices.IndexFunc(rows, func(r sampledRow) bool { return r.filled > 0 })
	switch {
	case at < 0 && t.err != nil && !t.isAtEnd():
		return l, t.err
	case at < 0 && len(rows) == 0 && len(head) > 0:
		return l, errors.New("the first row does not end; check its quotes")
	case at < 0:
		return l, &Error{Problem: Incomplete, Err: errors.New("the file has no header yet")}
	case f.HasHeader == "false":
		l.names = columnNames(make([]string, len(rows[at].cells)))
	default:
		err = l.takeHeader(t, rows, at)
	}

	l.first = t.position()
	return l, err
}

// skipPreamble skips the lines that the user has asked for, and the line in which Excel names the separator.
func (l *layout) skipPreamble(t *text) error {
	for range t.file.SkipLines {
		if _, _, err := t.nextLine(); err != nil {
			return err
		}
	}

	first, _, _ := bytes.Cut(t.head(), []byte{t.lineEnd})
	named, isHint := bytes.CutPrefix(bytes.Trim(first, "\"\r"), []byte("sep="))
	if !isHint || len(named) != 1 {
		return nil
	}
	l.separator = named[0]
	_, _, err := t.nextLine()
	return err
}

// takeHeader finds the header among the rows, of which first is the first that is not blank, and moves the text behind it.
func (l *layout) takeHeader(t *text, rows []sampledRow, first int) error {
	f, at := t.file, first
	if f.SkipLines == 0 {
		at += titleRows(rows[first:])
	}
	row := rows[at]
	if t.advance(row.size, row.lines); row.err != nil {
		return &Error{Line: t.at.Row, Err: fmt.Errorf("reading the header: %w", row.err)}
	}

	isCertain := f.SkipLines > 0 || f.HasHeader == "true" && at == first
	if i := slices.IndexFunc(row.cells, looksLikeData); i >= 0 && !isCertain {
		return &Error{Line: t.at.Row, Err: fmt.Errorf("this should be the header, but %.40q looks like data; "+
			"set csv.first.row.as.header, and csv.skip.lines for the lines above a header", row.cells[i])}
	}
	if at > first {
		f.note(fmt.Sprintf("line %d is taken for the header, and what is above it for a title; "+
			"if that is wrong, set csv.skip.lines or csv.separator.char", t.at.Row))
	}

	l.header = row.cells
	for strings.TrimSpace(l.header[len(l.header)-1]) == "" {
		l.header = l.header[:len(l.header)-1]
	}
	if len(l.header) > maxColumns {
		return fmt.Errorf("the header has more than %d columns", maxColumns)
	}
	l.names = columnNames(l.header)
	l.isPadded = len(l.header) > 1 && !slices.ContainsFunc(l.header[1:], func(name string) bool { return !strings.HasPrefix(name, " ") })
	return nil
}

// titleRows returns how many rows stand above the header. A row with about as many names as the table has columns is never a
// title: it is the header, and the rows that do not fit it are broken.
func titleRows(rows []sampledRow) int {
	width, _ := usualWidth(rows)
	fullest := 0
	for _, row := range rows {
		if len(row.cells) == width {
			fullest = max(fullest, row.filled)
		}
	}

	for i, row := range rows {
		isLoneCell := row.filled == 1 && fullest > 1 && (strings.TrimSpace(row.cells[0]) != "" || fullest > 2)
		isSparse := fullest > 3 && 2*row.filled <= fullest
		isSetApart := row.filled < fullest && i+1 < len(rows) && rows[i+1].filled == 0
		if row.filled > 0 && !isLoneCell && !isSparse && !isSetApart {
			return i
		}
	}
	return 0
}

// looksLikeData reports whether a cell is a date, or a number other than a year.
func looksLikeData(cell string) bool {
	text := bytes.TrimSpace([]byte(cell))
	if year, err := strconv.Atoi(string(text)); err == nil {
		return year < 1900 || year > 2100
	}

	return isNumber(text) || isMoment(text)
}

// columnNames returns a name of its own for each cell of a header.
func columnNames(header []string) []string {
	names, isTaken := make([]string, len(header)), map[string]bool{}
	for i, cell := range header {
		base := strings.Join(strings.Fields(cell), " ")
		if base == "" {
			base = "column_" + strconv.Itoa(i+1)
		}

		names[i] = base
		for n := 2; isTaken[strings.ToLower(names[i])]; n++ {
			names[i] = base + "_" + strconv.Itoa(n)
		}
		isTaken[strings.ToLower(names[i])] = true
	}
	return names
}
