package filereader

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/settingname"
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
	hasBareCell bool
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
			row.hasBareCell = row.hasBareCell || !c.isQuoted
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
	var dividingAll []byte
	for _, d.separator = range []byte(",;\t|") {
		rows := slices.DeleteFunc(sample(f, d, head, isWhole), func(r sampledRow) bool { return r.filled == 0 })
		width, count := usualWidth(rows)
		if count > 1 && count == len(rows) {
			dividingAll = append(dividingAll, d.separator)
		}

		score := [2]int{count, width}
		switch order := slices.Compare(score[:], bestScore[:]); {
		case order > 0:
			best, rival, bestScore = d.separator, 0, score
		case order == 0 && count > 0:
			rival = d.separator
		}
	}

	if len(dividingAll) > 1 { // the one that gives more columns may be a part of the names and the values
		best, rival = dividingAll[0], dividingAll[1]
	}
	if rival != 0 {
		return 0, fmt.Errorf("the separator may be %q or %q; set %s", best, rival, settingname.Of("csv.separator.char"))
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

	quotesEmptyTexts bool // its writer uses quotes only where they are needed, so "" is not null
}

// readLayout reads a text up to its first row of data.
func readLayout(t *text) (l layout, err error) {
	f := t.file
	l.dialect, _ = f.dialect() // Open has checked it
	l.lineEnd, l.keepsLineEnds = t.lineEnd, f.isExact()
	if err := l.skipPreamble(t); err != nil {
		return l, err
	}

	head := t.head()
	isWhole := t.isAtEnd() && len(head) == len(t.unread())
	if first, _, _ := bytes.Cut(head, []byte{t.lineEnd}); bytes.IndexByte(first, 0) >= 0 {
		return l, fmt.Errorf("the file is not text, or its encoding is not known; check %s and %s",
			settingname.Of("input.format"), settingname.Of("file.charset"))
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
		return l, fmt.Errorf("the first row does not end within %d KiB; check its quotes", headBytes>>10)
	case at < 0:
		return l, &Error{Problem: Incomplete, Err: errors.New("the file has no header yet")}
	case f.HasHeader == "false":
		l.names, l.quotesEmptyTexts = columnNames(make([]string, len(rows[at].cells))), f.isExact() && rows[at].hasBareCell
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
	if at > first && mayBeHeader(rows[at-1:]) {
		if f.HasHeader != "true" {
			return &Error{Line: t.at.Row + int64(rows[at-1].lines), Err: fmt.Errorf("this may be a title, or a header with "+
				"unnamed columns; set %s for the first, or %strue for the second",
				settingname.Of("csv.skip.lines"), settingname.Assignment("csv.first.row.as.header"))}
		}
		at--
	}
	row := rows[at]
	if t.advance(row.size, row.lines); row.err != nil {
		return &Error{Line: t.at.Row, Err: fmt.Errorf("reading the header: %w", row.err)}
	}

	isCertain := f.SkipLines > 0 || f.HasHeader == "true" && at == first
	if i := slices.IndexFunc(row.cells, looksLikeData); i >= 0 && !isCertain {
		return &Error{Line: t.at.Row, Err: fmt.Errorf("this should be the header, but %.40q looks like data; "+
			"set %s, and %s for the lines above a header",
			row.cells[i], settingname.Of("csv.first.row.as.header"), settingname.Of("csv.skip.lines"))}
	}
	if at > first {
		f.noteGuess(fmt.Sprintf("line %d is taken for the header, and what is above it for a title; "+
			"set %s to confirm or correct that", t.at.Row, settingname.Of("csv.skip.lines")))
	}

	if !isCertain && mayBeTitle(rows[at:]) {
		f.noteGuess(fmt.Sprintf("line %d is taken for the header, but the next row looks like a header too; set %s "+
			"to %d if line %[1]d is a title, or else %[4]s to true",
			t.at.Row, settingname.Of("csv.skip.lines"), t.at.Row, settingname.Of("csv.first.row.as.header")))
	}

	l.header, l.quotesEmptyTexts = row.cells, f.isExact() && row.hasBareCell
	for last := len(l.header) - 1; isBlankColumn(rows[at:], last); last-- {
		l.header = l.header[:last]
	}
	if len(l.header) > maxColumns {
		return fmt.Errorf("the header has more than %d columns", maxColumns)
	}
	l.names = columnNames(l.header)
	l.isPadded = len(l.header) > 1 && !slices.ContainsFunc(l.header[1:], func(name string) bool { return !strings.HasPrefix(name, " ") })
	return nil
}

// isBlankColumn reports whether a column is blank in the first row, and in the others that are as wide.
func isBlankColumn(rows []sampledRow, column int) bool {
	return !slices.ContainsFunc(rows, func(r sampledRow) bool {
		return len(r.cells) == len(rows[0].cells) && strings.TrimSpace(r.cells[column]) != ""
	})
}

// mayBeHeader reports whether the first row, which looks like a title, fits the rows below it as well as the second does. That is
// so unless a number or a date sets those apart from the second.
func mayBeHeader(rows []sampledRow) bool {
	hasData := func(r sampledRow) bool { return slices.ContainsFunc(r.cells, looksLikeData) }
	return rows[0].filled > 0 && len(rows[0].cells) == len(rows[1].cells) && !slices.ContainsFunc(rows[1:], hasData)
}

// mayBeTitle reports whether the second row that is not blank looks like a header: it has only words, and one of those stands
// above a column of numbers or dates.
func mayBeTitle(rows []sampledRow) bool {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r sampledRow) bool { return r.filled == 0 })
	if len(rows) < 3 || slices.ContainsFunc(rows[1].cells, looksLikeData) {
		return false
	}

	isValue := func(text []byte) bool { return isNumber(text) || isMoment(text) }
	for column, name := range rows[1].cells {
		word, values, others := trim([]byte(name)), 0, 0
		for _, row := range rows[2:] {
			if column >= len(row.cells) {
				continue
			}
			if text := trim([]byte(row.cells[column])); isValue(text) {
				values++
			} else if !isNullWord(text) {
				others++
			}
		}
		if !isNullWord(word) && !isValue(word) && values > 0 && others == 0 {
			return true
		}
	}
	return false
}

// summaryRows returns the size of a short block above the table, as banks write it, or 0. A blank row ends it, and all its rows
// are narrower than the two that follow. The first of those has no data.
func summaryRows(rows []sampledRow) int {
	const maxRows = 20
	widest := 0
	for i := 0; i < maxRows && i+2 < len(rows); i++ {
		if rows[i].filled > 0 {
			widest = max(widest, len(rows[i].cells))
			continue
		}

		header, next := rows[i+1], rows[i+2]
		if header.filled > widest && len(next.cells) == len(header.cells) && !slices.ContainsFunc(header.cells, looksLikeData) {
			return i + 1
		}
	}
	return 0
}

// titleRows returns how many rows stand above the header. A row with about as many names as the table has columns is never a
// title: it is the header, and the rows that do not fit it are broken.
func titleRows(rows []sampledRow) int {
	if count := summaryRows(rows); count > 0 {
		return count
	}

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
