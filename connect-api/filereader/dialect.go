package filereader

import (
	"bytes"
	"cmp"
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
	size, lines int    // of the text up to its end
	filled      int    // cells that are not blank
	isQuoted    []bool // for each cell
	err         error
}

// sample returns the first rows of a text as they are in a dialect. One with a stray quote has a single cell.
func sample(d dialect, head []byte, isWhole bool) (rows []sampledRow) {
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

		row := sampledRow{size: size, lines: lines, err: cmp.Or(checkText(head[size-n:size]), err)}
		for _, c := range s.cells {
			row.isQuoted = append(row.isQuoted, c.isQuoted)
			if row.cells = append(row.cells, string(c.text)); len(bytes.TrimSpace(c.text)) > 0 {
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
		rows := slices.DeleteFunc(sample(d, head, isWhole), func(r sampledRow) bool { return r.filled == 0 })
		if f.HasNoTitle && len(rows) > 0 && len(rows[0].cells) == 1 {
			continue
		}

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
		return 0, fmt.Errorf("the separator may be %q or %q; set %s", best, rival, nameOf("csv.separator.char"))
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

	isHeaderQuoted   []bool // for each cell
	quotesEmptyTexts bool   // "" is not null
}

// quotesEmptyTexts reports whether "" is an empty text in a file with a first row. It is if the writer uses quotes only where they
// are needed.
func (f *file) quotesEmptyTexts(first sampledRow) bool {
	switch f.Nulls {
	case "NEITHER", "EMPTY_SEPARATORS":
		return true
	case "BOTH", "EMPTY_QUOTES":
		return false
	}
	return slices.Contains(first.isQuoted, false)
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
	if l.separator == 0 {
		if l.separator, err = findSeparator(f, l.dialect, head, isWhole); err != nil {
			return l, err
		}
	}

	rows := sample(l.dialect, head, isWhole)
	at := slices.IndexFunc(rows, func(r sampledRow) bool { return r.filled > 0 })
	switch {
	case at < 0 && t.err != nil && !t.isAtEnd():
		return l, t.err
	case at < 0 && len(rows) == 0 && len(head) > 0:
		return l, fmt.Errorf("the first row does not end within %d KiB; check its quotes", headBytes>>10)
	case at < 0:
		return l, &Error{Problem: Incomplete, Err: errors.New("the file has no header yet")}
	case f.HasHeader == "false":
		l.names, l.quotesEmptyTexts = columnNames(make([]string, len(rows[at].cells))), f.quotesEmptyTexts(rows[at])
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
