package filereader

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/settingname"
)

// People put titles above their tables, and banks put summaries there. Skipping such rows is a guess that can cost the real header
// and rows of data. So it takes two steps. titleRows finds the rows that do not have the shape of the table, and isTitle looks for
// evidence that they are no part of it. Without that evidence the user has to decide.

// takeHeader finds the header among the rows, of which first is the first that is not blank, and moves the text behind it.
func (l *layout) takeHeader(t *text, rows []sampledRow, first int) error {
	f, at := t.file, first
	isCertain := f.SkipLines > 0 || f.HasNoTitle
	if !isCertain {
		at += titleRows(rows[first:])
	}
	if at > first && !f.isTitle(rows[first:at], rows[at:], l.separator) {
		if f.HasHeader != "true" || len(rows[first].cells) != len(rows[at].cells) {
			return errMayBeTitle(t.at.Row+int64(rows[first].lines), t.at.Row+int64(rows[at-1].lines))
		}
		at = first
	}

	row := rows[at]
	if t.advance(row.size, row.lines); row.err != nil {
		return &Error{Line: t.at.Row, Err: fmt.Errorf("reading the header: %w", row.err)}
	}
	if isCertain = isCertain || f.HasHeader == "true" && at == first; !isCertain {
		if err := f.checkHeader(rows[at:], t.at.Row); err != nil {
			return err
		}
	}
	if at > first {
		f.noteGuess(fmt.Sprintf("line %d is taken for the header, and what is above it for a title; set %s to %d to confirm that, "+
			"or to another number, or set %sfalse", t.at.Row, nameOf("csv.skip.lines"), t.at.Row-1, settingname.Assignment("csv.find.title")))
	}

	l.header, l.isHeaderQuoted, l.quotesEmptyTexts = row.cells, row.isQuoted, f.quotesEmptyTexts(row)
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

func errMayBeTitle(line, titleLines int64) error {
	return &Error{Line: line, Err: fmt.Errorf("this may be a title, or else the header, perhaps of a single column or with unnamed columns; "+
		"set %s to %d for a title, or %sfalse for the header",
		nameOf("csv.skip.lines"), titleLines, settingname.Assignment("csv.find.title"))}
}

// checkHeader returns an error if the first of some rows, which ends on a line, does not look like their header.
func (f *file) checkHeader(rows []sampledRow, line int64) error {
	if i := slices.IndexFunc(rows[0].cells, looksLikeData); i >= 0 {
		return &Error{Line: line, Err: fmt.Errorf("this should be the header, but %.40q looks like data; "+
			"set %s, and %s for the lines above a header",
			rows[0].cells[i], settingname.Of("csv.first.row.as.header"), nameOf("csv.skip.lines"))}
	}

	// A word above a single number, or in a list, is rather a value.
	below := withoutBlankRows(rows[1:])
	values := f.valuesBelowHeader(below)
	if values == 0 {
		return nil
	}
	doubt := fmt.Errorf("line %d is taken for the header, but the next row looks like a header too; set %s "+
		"to %d if line %[1]d is a title, or else %[4]s to true", line, nameOf("csv.skip.lines"), line, settingname.Of("csv.first.row.as.header"))
	if values > 1 && len(rows[0].cells) > 1 {
		return &Error{Err: doubt}
	}
	f.noteGuess(doubt.Error())
	return nil
}

func withoutBlankRows(rows []sampledRow) []sampledRow {
	return slices.DeleteFunc(slices.Clone(rows), func(r sampledRow) bool { return r.filled == 0 })
}

// isBlankColumn reports whether a column is blank in the first row, and in the others that are as wide.
func isBlankColumn(rows []sampledRow, column int) bool {
	return !slices.ContainsFunc(rows, func(r sampledRow) bool {
		return len(r.cells) == len(rows[0].cells) && strings.TrimSpace(r.cells[column]) != ""
	})
}

// isTitle reports whether the rows above a table are clearly neither its header nor its data.
func (f *file) isTitle(title, table []sampledRow, separator byte) bool {
	width := len(table[0].cells)
	isOneColumn := separator != ','
	for i, row := range title {
		isOneColumn = isOneColumn && len(row.cells) == 1
		if row.filled < 2 || strings.HasSuffix(strings.TrimSpace(row.cells[0]), ":") { // a text, or a label with its value
			continue
		}

		hasRowBelow := i+1 < len(title) && title[i+1].filled > 1
		if hasRowBelow || len(row.cells) == width && 2*row.filled > width {
			return false
		}
	}

	// With commas as the separator, the whole file may be one column whose cells happen to have the other separator.
	isSetApart := title[len(title)-1].filled == 0 && !isOneColumn
	return isSetApart || f.valuesBelowHeader(withoutBlankRows(table)) > 0
}

// valuesBelowHeader returns 0 unless the first row looks like a header: it has only words, and one of those stands above a column of
// numbers or dates. Then it returns the most values that such a column has.
func (f *file) valuesBelowHeader(rows []sampledRow) (most int) {
	if len(rows) == 0 || slices.ContainsFunc(rows[0].cells, looksLikeData) {
		return 0
	}

	isValue := func(text []byte) bool { return isNumber(text) || isMoment(text) }
	isNull := func(text []byte) bool { return isNullWord(text) || f.isNullText(text) || string(text) == "-" }
	for column, name := range rows[0].cells {
		word, values, others := trim([]byte(name)), 0, 0
		for _, row := range rows[1:] {
			if column >= len(row.cells) {
				continue
			}
			if text := trim([]byte(row.cells[column])); isValue(text) {
				values++
			} else if !isNull(text) {
				others++
			}
		}
		if !isNull(word) && !isValue(word) && others == 0 {
			most = max(most, values)
		}
	}
	return most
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

// identifier matches an e-mail address, a URL and a UUID.
var identifier = regexp.MustCompile(`^(?:[^\s@]+@[\w-]+(?:\.[\w-]+)+|https?://\S+|(?i:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}))$`)

// looksLikeData reports whether a cell is a date, an identifier, or a number other than a year.
func looksLikeData(cell string) bool {
	text := bytes.TrimSpace([]byte(cell))
	if year, err := strconv.Atoi(string(text)); err == nil {
		return year < 1900 || year > 2100
	}

	return isNumber(text) || isMoment(text) || identifier.Match(text)
}
