package filereader

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/settingname"
)

// csvRows reads the rows of a CSV file as cells.
type csvRows struct {
	*text
	layout   layout
	splitter splitter

	row  []byte // the last one, as it is in the file
	line int64  // on which it begins

	followsEmptyRow bool

	hasSwallowedRows bool
	skippedRows      int64 // that could be data, since they have a cell for each column
}

// nextCells returns a cell for each column. It skips blank rows, and the header where files were joined.
func (r *csvRows) nextCells() ([]cell, error) {
	r.followsEmptyRow = false
	for {
		if err := r.splitNext(); err != nil {
			return nil, err
		}

		cells, width := r.splitter.cells, len(r.layout.names)
		filled := len(cells)
		for filled > 0 && len(trim(cells[filled-1].text)) == 0 {
			filled--
		}
		if filled == 0 && !r.isBlankRowData(cells) || r.isHeader(cells[:filled]) {
			if len(cells) >= width && (width > 1 || r.file.Part.Sheet == "") {
				r.skippedRows++
			}
			r.followsEmptyRow = filled == 0
			continue
		}

		if len(cells) < width || filled > width {
			return nil, r.errWidth(len(cells))
		}
		if r.at.Row > r.line {
			r.checkSwallowedRows()
		}
		for i := 0; i < width && r.layout.isPadded; i++ {
			if !cells[i].isQuoted {
				cells[i].text = trim(cells[i].text)
			}
		}
		return cells[:width], nil
	}
}

// isBlankRowData reports whether a row that has nothing but white space in its cells is data, and no empty row of a spreadsheet.
func (r *csvRows) isBlankRowData(cells []cell) bool {
	f, l := r.file, &r.layout
	if f.Part.Sheet != "" || len(cells) < len(l.names) {
		return false
	}

	hasValue := func(c cell) bool {
		return c.isQuoted && l.quotesEmptyTexts || len(c.text) > 0 && (c.isQuoted || !l.isPadded)
	}
	return f.KeepsRowsOfNulls || f.KeepsEmptyRows && len(l.names) == 1 || slices.ContainsFunc(cells, hasValue)
}

// checkSwallowedRows warns of a row of several lines that would each be a whole row without quotes. Its quotes are then likely
// to be part of the values, as in 7", and the program that wrote the file does not quote at all.
func (r *csvRows) checkSwallowedRows() {
	separators := len(r.layout.names) - 1
	if separators == 0 || r.hasSwallowedRows || r.file.Part.Sheet != "" {
		return
	}
	for line := range bytes.SplitSeq(bytes.TrimRight(r.row, "\r\n"), []byte{r.lineEnd}) {
		if len(trim(line)) > 0 && bytes.Count(line, []byte{r.layout.separator}) != separators {
			return
		}
	}

	r.hasSwallowedRows = true
	r.file.noteGuess(fmt.Sprintf("lines %d to %d are read as one row, since a quoted cell spans them, but each looks like a "+
		"whole row; if quotes are part of the values, set %s to 0", r.line, r.at.Row, settingname.Of("csv.quote.char")))
}

func (r *csvRows) errWidth(cells int) error {
	width := len(r.layout.names)
	err := brokenRow(r.line, r.row, fmt.Errorf("the row has %d cells for %d columns; check its separators and quotes", cells, width))
	if cells < width && r.row[len(r.row)-1] != r.lineEnd {
		err.Problem, err.Err = Incomplete, errors.New("the file ends in the middle of a row, or is still being written")
	}
	if r.followsEmptyRow {
		err.Err = fmt.Errorf("%w. It follows an empty row: if a note or another table begins there, "+
			"move it to a file of its own", err.Err)
	}
	return err
}

// isHeader reports whether a row repeats the header. Quotes that the header lacks mark a row as data.
func (r *csvRows) isHeader(cells []cell) bool {
	isSame := len(cells) > 1 && slices.EqualFunc(cells, r.layout.header, func(c cell, name string) bool {
		return string(bytes.TrimPrefix(c.text, []byte(byteOrderMark))) == name
	})
	for i := 0; isSame && i < len(cells); i++ {
		isSame = !cells[i].isQuoted || r.layout.isHeaderQuoted[i]
	}
	return isSame
}

// splitNext divides the next row, and moves behind it.
func (r *csvRows) splitNext() error {
	for limit := r.file.maxRecordBytes(); ; r.fill() {
		rest := r.unread()
		if len(rest) == 0 && r.err != nil {
			return r.err
		}

		r.line = r.at.Row + 1
		size, lines, err := r.splitter.split(rest[:min(len(rest), limit)], r.isAtEnd() && len(rest) <= limit)
		switch {
		case size > 0:
			r.row = rest[:size]
			r.advance(size, lines)
			if err == nil {
				err = checkText(r.row)
			}
			if err != nil {
				return brokenRow(r.line, r.row, err)
			}
			return nil
		case len(rest) > limit && bytes.IndexByte(rest[:limit], r.lineEnd) < 0:
			return r.skipLongLine()
		case len(rest) > limit:
			return &Error{Line: r.line, Err: fmt.Errorf("a quote is not closed, or %w", r.file.errTooLong())}
		case r.isAtEnd():
			return &Error{Problem: Incomplete, Line: r.line, Err: errors.New("a quote is not closed, or the file is still being written")}
		case r.err != nil:
			return r.err
		}
	}
}

// csvDecoder makes structs of rows.
type csvDecoder struct {
	csvRows
	target  *connectapi.Schema
	columns []csvColumn // one for each field of target

	isBareNull, isQuotedNull bool // of empty cells of text
}

type csvColumn struct {
	converter
	index int // among the cells; negative if the file lacks it
}

func openCSV(f *file) (decoder, error) {
	t, err := openText(f)
	if err != nil {
		return nil, err
	}
	defer t.close()

	l, err := readLayout(t)
	if err != nil {
		return nil, err
	}
	d := &csvDecoder{
		csvRows:      csvRows{text: t, layout: l, splitter: splitter{dialect: l.dialect}},
		target:       f.Schema,
		isBareNull:   f.Nulls != "NEITHER" && f.Nulls != "EMPTY_QUOTES",
		isQuotedNull: !l.quotesEmptyTexts,
	}
	if f.NullText != "" {
		d.isBareNull, d.isQuotedNull = false, false
	}

	if f.Profile == nil && (f.InfersTypes || f.Schema != nil || f.NeedsColumns) {
		if f.Profile, err = profileCSV(&d.csvRows); err != nil {
			return nil, err
		}
	}
	if err := d.plan(); err != nil {
		return nil, err
	}
	d.text, err = resume(f, l.first)
	return d, err
}

// plan finds the schema unless it is given, and how each field is made.
func (d *csvDecoder) plan() (err error) {
	f, names := d.file, d.layout.names
	if d.target == nil {
		if d.target, err = d.inferSchema(); err != nil {
			return err
		}
	}

	for i, field := range d.target.Fields() {
		c := csvColumn{index: indexOfName(names, field.Name)}
		if c.index >= 0 && names[c.index] != field.Name && d.target.FieldIndex(names[c.index]) >= 0 { // another field has it
			c.index = -1
		}
		if d.layout.header == nil && i < len(names) {
			c.index = i
		}
		if c.converter, err = newConverter(field); err != nil {
			return err
		}
		if c.index < 0 && !field.Schema.Optional() {
			return fmt.Errorf("the header lacks the column %q", field.Name)
		}

		if c.index >= 0 && f.Profile != nil {
			c.declare(f.declaredKind(field.Name), &f.Profile.columns[c.index])
			if err := f.Profile.chooseSpelling(f, c.index, &c.converter); err != nil {
				return err
			}
		}
		d.columns = append(d.columns, c)
	}

	for i, name := range names {
		if !slices.ContainsFunc(d.columns, func(c csvColumn) bool { return c.index == i }) {
			f.note(fmt.Sprintf("column %.100q is left out, since the schema lacks it", name))
		}
	}
	return nil
}

func (d *csvDecoder) inferSchema() (*connectapi.Schema, error) {
	b := connectapi.NewStruct("")
	for i, name := range d.layout.names {
		if p := d.file.Profile; p != nil && d.file.InfersTypes {
			b.Field(name, p.declaredSchemaOf(d.file, i))
		} else {
			b.Field(name, connectapi.OptionalStringSchema)
		}
	}
	return b.Build()
}

// indexOfName returns the index of a name, or else of one that differs only in case, or -1.
func indexOfName(names []string, name string) int {
	if i := slices.Index(names, name); i >= 0 {
		return i
	}
	return slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(name, other) })
}

func (d *csvDecoder) schema() *connectapi.Schema { return d.target }

func (d *csvDecoder) next(r *Record) error {
	if _, err := d.nextCells(); err != nil {
		return err
	}
	return d.encode(r)
}

func (d *csvDecoder) nextInto(vectors []*columns.Vector) (isComplete bool, _ error) {
	if _, err := d.nextCells(); err != nil {
		return false, err
	}

	for i, v := range vectors {
		c := &d.columns[i]
		if text, isNull := d.valueOf(c); !c.appendTo(v, text, isNull) {
			return false, nil
		}
	}
	return true, nil
}

func (d *csvDecoder) encode(r *Record) error {
	for i := range d.columns {
		c := &d.columns[i]
		text, isNull := d.valueOf(c)

		value, err := c.append(r.Value, text, isNull)
		if err != nil {
			return brokenRow(d.line, d.row, err)
		}
		r.endField(value)
	}
	return nil
}

// valueOf returns a cell of the last row.
func (d *csvDecoder) valueOf(column *csvColumn) (text []byte, isNull bool) {
	if column.index < 0 {
		return nil, true
	}

	c := &d.splitter.cells[column.index]
	switch {
	case !column.isVerbatim():
		text = trim(c.text)
		return text, isNullWord(text) && !column.isEmptyBits(c, d.isQuotedNull) || d.file.isNullText(text)
	case len(c.text) > 0:
		isMarked := d.file.isNullText(c.text) && (!c.isQuoted || d.file.Part.Sheet != "")
		return c.text, isMarked || column.isNullInVerbatim(c)
	case holdsJSON(column.declared):
		return nil, true
	case !column.isOptional:
		return c.text, false
	case c.isQuoted:
		return nil, d.isQuotedNull
	}
	return nil, d.isBareNull
}

// isEmptyBits reports whether a cell is "" and means a string of no bits.
func (c *csvColumn) isEmptyBits(in *cell, isQuotedNull bool) bool {
	return c.declared == copies.BitsColumn && in.isQuoted && len(in.text) == 0 && !isQuotedNull
}

func (f *file) isNullText(text []byte) bool { return len(text) > 0 && string(text) == f.NullText }

// trim returns a cell without the white space around it. Most have none.
func trim(text []byte) []byte {
	if len(text) == 0 || isVisible(text[0]) && isVisible(text[len(text)-1]) {
		return text
	}
	return bytes.TrimSpace(text)
}

func isVisible(c byte) bool { return ' ' < c && c <= '~' }

// isNullWord reports whether a cell stands for no value, in a column that is not text.
func isNullWord(text []byte) bool {
	switch string(text) {
	case "", "NULL", "null", `\N`, "NA", "N/A", "n/a", "#N/A":
		return true
	}
	return false
}

// isNotAvailable reports whether a null word is one like NA, which may also be a value. It only counts if the column's type is given.
func isNotAvailable(word []byte) bool { return bytes.ContainsAny(word, "Aa") }
