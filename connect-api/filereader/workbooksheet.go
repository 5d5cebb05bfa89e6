package filereader

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
)

// These are the limits of Excel.
const maxSheetRows, maxSheetColumns = 1 << 20, 1 << 14

// sheetCell is a cell as a sheet stores it.
type sheetCell struct {
	column       int // counted from 1
	kind         cellKind
	style        int
	isFormula    bool
	isCalculated bool   // it has a value
	value        []byte // for a shared string, its index
}

// cellKind is the attribute t of a cell.
type cellKind uint8

const (
	numberCell cellKind = iota
	booleanCell
	sharedCell
	inlineCell
	formulaTextCell
	otherCell // an error such as #DIV/0!, or a date in ISO 8601
)

func cellKindOf(attribute []byte) cellKind {
	switch string(attribute) {
	case "", "n":
		return numberCell
	case "b":
		return booleanCell
	case "s":
		return sharedCell
	case "inlineStr":
		return inlineCell
	case "str":
		return formulaTextCell
	}
	return otherCell
}

// scan calls each with the rows of a sheet and those of their cells that are not empty, until it returns false.
func (w *workbook) scan(sheet worksheet, each func(row int, cells []sheetCell) (bool, error)) error {
	in, err := w.file.openXML(sheet.content, "row")
	if err != nil {
		return err
	}
	defer in.content.Close()

	row := sheetRow{}
	for {
		token, err := in.next()
		wasInData := row.isInData
		if err == nil {
			err = row.add(token)
		}

		switch {
		case err == nil && row.isInData && in.isBetween:
			if goesOn, err := each(row.number, row.cells); !goesOn || err != nil {
				return err
			}
		case err == nil && wasInData && !row.isInData: // links and merged cells follow, which only matter for the checksum
			_, err := io.Copy(io.Discard, in.content)
			return err
		case err == nil:
		case errors.Is(err, errLongElement):
			return &Error{Line: int64(row.number), Err: w.file.errTooLong()}
		case err == io.EOF: //nolint:errorlint // as the decoder returns it
			return nil
		default:
			return &Error{Err: fmt.Errorf("sheet %.100q is damaged: %w", sheet.name, err)}
		}
	}
}

// sheetRow collects the cells of a row from the tokens of a sheet.
type sheetRow struct {
	isInData bool

	number int
	cells  []sheetCell
	values []byte // the memory of the cells

	// These are of the present cell.
	cell                 sheetCell
	value                []byte
	inline               richText
	isInValue, hasInline bool
}

func (r *sheetRow) add(t *xmlToken) error {
	if r.hasInline {
		r.inline.add(t)
	}

	switch t.kind {
	case xmlStart:
		if r.isInData = r.isInData || string(t.content) == "sheetData"; r.isInData {
			return r.begin(t)
		}
	case xmlText:
		if r.cell.isCalculated = r.cell.isCalculated || r.isInValue || r.inline.isInText; r.isInValue {
			r.value = append(r.value, t.content...)
		}
	case xmlEnd:
		r.isInValue, r.isInData = false, r.isInData && string(t.content) != "sheetData"
		if r.isInData && string(t.content) == "c" && (r.cell.isCalculated || r.cell.isFormula) {
			r.endCell()
		}
	}
	return nil
}

func (r *sheetRow) begin(t *xmlToken) error {
	switch string(t.content) {
	case "row":
		last := r.number
		r.number++
		if given := t.attribute("r"); len(given) > 0 {
			r.number, _ = strconv.Atoi(string(given)) // an error makes it 0
		}
		r.cells, r.values, r.cell = r.cells[:0], r.values[:0], sheetCell{}
		if r.number <= last || r.number > maxSheetRows {
			return errors.New("its rows are not in order")
		}

	case "c":
		last := r.cell.column
		r.cell = sheetCell{column: last + 1, kind: cellKindOf(t.attribute("t"))}
		r.value, r.inline, r.hasInline = r.value[:0], richText{content: r.inline.content[:0]}, false
		if style := t.attribute("s"); len(style) > 0 {
			r.cell.style, _ = strconv.Atoi(string(style)) // 0 is the usual style
		}
		if name := t.attribute("r"); len(name) > 0 {
			r.cell.column = columnOfCell(name)
		}
		if r.cell.column <= last || r.cell.column > maxSheetColumns {
			return fmt.Errorf("the cells of row %d are not in order", r.number)
		}

	case "f":
		r.cell.isFormula = true
	case "v":
		r.isInValue, r.value = true, r.value[:0]
		r.cell.isCalculated = r.cell.isFormula && r.cell.kind == formulaTextCell // its result may be an empty text
	case "is":
		r.hasInline = true
	}
	return nil
}

func (r *sheetRow) endCell() {
	value, start := r.value, len(r.values)
	if r.cell.kind == inlineCell && r.hasInline {
		value = unescapeCharacters(r.inline.content)
	} else if r.cell.kind == formulaTextCell {
		value = unescapeCharacters(value)
	}

	r.values = append(r.values, value...)
	r.cell.value = r.values[start:]
	r.cells = append(r.cells, r.cell)
}

// columnOfCell returns the column in a name such as AB12, or 0 if that is no such name.
func columnOfCell(name []byte) (column int) {
	for i, c := range name {
		switch letter := (c | 0x20) - 'a'; {
		case letter < 26 && column <= maxSheetColumns:
			column = 26*column + int(letter) + 1
		case c == '$':
		case countDigits(name[i:]) == len(name)-i:
			return column
		default:
			return 0
		}
	}
	return 0
}

func nameOfCell(column, row int) string {
	name := strconv.Itoa(row)
	for ; column > 0; column = (column - 1) / 26 {
		name = string(rune('A'+(column-1)%26)) + name
	}
	return name
}

// sheetDraft converts a sheet to CSV. Each line needs a cell for all columns that the sheet uses, and only its last row shows which
// those are. So the lines first go into a temporary file, each with only the cells from its own first to its last.
type sheetDraft struct {
	file    *file
	speller *cellSpeller
	shared  *sharedStrings
	out     *bufio.Writer

	first, last int // of the columns
	rows        int // that have cells
	bytes       int64
	line        []byte
}

// draftLine precedes each line in the temporary file. All but Row are 0 for a row without cells.
type draftLine struct{ Row, First, Last, Size int32 }

// writeCSV writes a line for each row of a sheet.
func (w *workbook) writeCSV(to io.Writer, sheet worksheet) (err error) {
	d := &sheetDraft{file: w.file, first: math.MaxInt}
	if d.shared, err = w.file.readSharedStrings(w.sharedStrings); err != nil {
		return err
	}
	if d.speller, err = w.newCellSpeller(); err != nil {
		return err
	}
	spool, err := w.file.newSpool()
	if err != nil {
		return err
	}

	d.out = bufio.NewWriterSize(spoolWriter{w.file, spool}, readBytes)
	if err := w.scan(sheet, func(row int, cells []sheetCell) (bool, error) { return true, d.addRow(row, cells) }); err != nil {
		return err
	}
	if err := d.out.Flush(); err != nil {
		return err
	}
	if err := w.file.checkExpansion(d.bytes + int64(d.rows)*int64(max(d.last-d.first, 0))); err != nil {
		return err
	}
	return w.file.noteSpoolError(d.padLines(to, io.NewSectionReader(spool, 0, math.MaxInt64)))
}

func (d *sheetDraft) addRow(row int, cells []sheetCell) (err error) {
	head := draftLine{Row: int32(row)}
	d.line = d.line[:0]
	for i, c := range cells {
		if i == 0 {
			head.First, head.Last, d.rows = int32(c.column), int32(c.column), d.rows+1
		}
		d.first, d.last = min(d.first, c.column), max(d.last, c.column)
		d.line, head.Last = appendRepeated(d.line, ',', c.column-int(head.Last)), int32(c.column)

		if c.isFormula && !c.isCalculated {
			return &Error{Err: fmt.Errorf("formulas such as that in %s have no stored result; "+
				"open the workbook in a spreadsheet program and save it", nameOfCell(c.column, row))}
		}
		if c.kind == sharedCell && c.isCalculated {
			if c.value, err = d.shared.text(row, c.value); err != nil {
				return err
			}
		}

		if d.line = d.speller.append(d.line, c); len(d.line) > d.file.maxRecordBytes() {
			return &Error{Line: int64(row), Err: d.file.errTooLong()}
		}
	}

	head.Size = int32(len(d.line))
	d.bytes += int64(len(d.line)) - int64(head.Last-head.First) // a shared string may be repeated any number of times
	if err := binary.Write(d.out, binary.NativeEndian, head); err != nil {
		return err
	}
	_, err = d.out.Write(d.line)
	return errors.Join(err, d.file.checkExpansion(d.bytes))
}

// padLines copies the lines of the draft, and gives them all columns. It adds an empty line for each row that the sheet lacks.
func (d *sheetDraft) padLines(to io.Writer, draft io.Reader) error {
	in, out := bufio.NewReaderSize(draft, readBytes), bufio.NewWriterSize(to, readBytes)
	for row := int32(0); ; {
		var head draftLine
		if err := binary.Read(in, binary.NativeEndian, &head); errors.Is(err, io.EOF) {
			return out.Flush()
		} else if err != nil {
			return err
		}

		line := appendRepeated(d.line[:0], '\n', int(head.Row-row-1))
		if head.First > 0 {
			line = appendRepeated(line, ',', int(head.First)-d.first)
			line = append(line, make([]byte, head.Size)...)
			if _, err := io.ReadFull(in, line[len(line)-int(head.Size):]); err != nil {
				return err
			}
			line = appendRepeated(line, ',', d.last-int(head.Last))
		}

		d.line, row = append(line, '\n'), head.Row
		if _, err := out.Write(d.line); err != nil {
			return err
		}
	}
}

func appendRepeated(dst []byte, c byte, count int) []byte {
	for range count {
		dst = append(dst, c)
	}
	return dst
}
