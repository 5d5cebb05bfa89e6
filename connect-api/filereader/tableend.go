package filereader

import (
	"fmt"
	"regexp"
	"slices"
)

// tableEnd notices that a table has ended before its file does. People put notes and further tables below a table, after an
// empty row. Such rows would be read as data, and would turn columns of numbers into text. An empty row alone proves nothing,
// since people also put one between groups of rows. So the row after it must also differ from all rows above.
type tableEnd struct {
	line        int64 // of the first row that does not fit; 0: all do
	fewestCells int   // that are filled in a row so far; 0 before the first row

	// These describe the present row.
	filled           int
	fitsTypedColumn  bool
	contradictsAbove bool
}

// endRow notes that all cells of a row have been added.
func (e *tableEnd) endRow(rows *csvRows) {
	isSparse := e.filled < e.fewestCells && !e.fitsTypedColumn
	if e.line == 0 && e.fewestCells > 0 && rows.followsEmptyRow && (e.contradictsAbove || isSparse) {
		e.line = rows.line
	}

	if e.fewestCells == 0 || e.filled > 0 && e.filled < e.fewestCells {
		e.fewestCells = e.filled
	}
	e.filled, e.fitsTypedColumn, e.contradictsAbove = 0, false, false
}

var totalLabel = regexp.MustCompile(`(?i)^\s*((grand )?totals?|sum|summe|gesamt|合计|总计|合計):?\s*$`)

// checkFooter returns an error if the pass has seen a row of totals, a note or a second table, unless the user wants those as rows.
func (p *csvProfiler) checkFooter() error {
	hasNumbers := func(c columnProfile) bool { return c.sampledTyped > 0 }
	isTotal := totalLabel.Match(p.lastLabel) && slices.ContainsFunc(p.columns, hasNumbers)
	remedy := "or set " + nameOf("csv.keep.footer") + " to true to read it as data"

	switch {
	case p.rows.file.KeepsFooter:
	case p.end.line > 0 && (!isTotal || p.end.line != p.lastLine):
		return fmt.Errorf("line %d follows an empty row and does not fit the columns above; if a note or another table "+
			"begins there, move it to a sheet or a file of its own, %s", p.end.line, remedy)
	case isTotal:
		return fmt.Errorf("the last row looks like a total; remove it, %s", remedy)
	}
	return nil
}

// isTyped reports whether the column has values, and all of them are booleans, numbers or dates.
func (c *columnProfile) isTyped() bool { return c.hasValues && c.firstTextLine == 0 }

// hasName reports whether the header names a column.
func (l *layout) hasName(column int) bool { return column < len(l.header) && l.header[column] != "" }
