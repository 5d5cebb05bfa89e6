package filereader

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

const (
	// maxUnpackedBytes is the size above which excelize keeps a sheet or the shared strings in a temporary file.
	maxUnpackedBytes = 4 << 20

	// maxWorkbookBytes limits the parts of a workbook that excelize keeps in memory, and maxSharedStringBytes the XML of the
	// shared strings, for which it keeps an index there.
	maxWorkbookBytes     = 128 << 20
	maxSharedStringBytes = 512 << 20

	// maxStyleBytes limits the parts that are parsed as a whole.
	maxStyleBytes = 16 << 20
)

// workbook is the directory of an Excel workbook.
type workbook struct {
	file   *file
	sheets []worksheet

	sharedStrings *zip.File // nil if it has none
	sharedSizes   []uint32  // set when a sheet is entered; see workbooktexts.go
}

type worksheet struct {
	name     string
	isHidden bool
	content  *zip.File
}

func (f *file) openWorkbook() (*workbook, error) {
	archive, err := f.openArchive()
	if err != nil {
		return nil, err
	}
	members := map[string]*zip.File{}
	for _, z := range archive.File {
		members[strings.ToLower(memberName(z))] = z
	}
	if err := checkWorkbookSize(archive); err != nil {
		return nil, err
	}

	var book struct {
		Sheets []struct {
			Name  string `xml:"name,attr"`
			State string `xml:"state,attr"`
			ID    string `xml:"id,attr"`
		} `xml:"sheets>sheet"`
	}
	var links struct {
		All []workbookLink `xml:"Relationship"`
	}
	err = errors.Join(decodeXML(members["xl/workbook.xml"], &book), decodeXML(members["xl/_rels/workbook.xml.rels"], &links))
	if err != nil || len(book.Sheets) > maxParts {
		return nil, errors.New("the file is damaged or is no Excel workbook; open it and save it as .xlsx")
	}

	w := &workbook{file: f, sharedStrings: members["xl/sharedstrings.xml"]}
	for _, sheet := range book.Sheets {
		i := slices.IndexFunc(links.All, func(l workbookLink) bool { return l.ID == sheet.ID })
		if i >= 0 && path.Base(links.All[i].Type) != "worksheet" { // such as a chart
			continue
		}
		if i < 0 || members[links.All[i].member()] == nil || sheet.Name == "" {
			return nil, fmt.Errorf("the workbook is damaged: it lacks the cells of sheet %.100q", sheet.Name)
		}

		isHidden := sheet.State != "" && sheet.State != "visible"
		w.sheets = append(w.sheets, worksheet{sheet.Name, isHidden, members[links.All[i].member()]})
	}
	return w, nil
}

// workbookLink says which file of a workbook has a sheet.
type workbookLink struct {
	ID     string `xml:"Id,attr"`
	Type   string `xml:"Type,attr"`
	Target string `xml:"Target,attr"`
}

func (l workbookLink) member() string {
	target := strings.ToLower(strings.ReplaceAll(l.Target, `\`, "/"))
	if !path.IsAbs(target) {
		target = "/xl/" + target
	}
	return path.Clean(target)[1:]
}

func decodeXML(z *zip.File, into any) error {
	if z == nil {
		return os.ErrNotExist
	}
	content, err := z.Open()
	if err != nil {
		return err
	}
	defer content.Close()
	return xml.NewDecoder(io.LimitReader(content, maxStyleBytes)).Decode(into)
}

// checkWorkbookSize refuses a workbook for which excelize would need too much memory.
func checkWorkbookSize(archive *zip.Reader) error {
	var inMemory uint64
	for _, z := range archive.File {
		name, size := strings.ToLower(memberName(z)), z.UncompressedSize64
		limit := uint64(maxWorkbookBytes)
		switch {
		case size > maxUnpackedBytes && strings.HasPrefix(name, "xl/worksheets/sheet"):
			continue
		case size > maxUnpackedBytes && name == "xl/sharedstrings.xml":
			limit = maxSharedStringBytes
		case name == "xl/styles.xml", strings.HasPrefix(name, "xl/theme/"):
			limit, inMemory = maxStyleBytes, inMemory+size
		default:
			inMemory += size
		}

		if size > limit || inMemory > maxWorkbookBytes {
			return fmt.Errorf("the workbook is too large to be read, because of its part %.100q; save its sheets as CSV", name)
		}
	}
	return nil
}

func (f *file) listSheets() (parts []ListedPart, err error) {
	w, err := f.openWorkbook()
	if err != nil {
		return nil, err
	}

	for _, sheet := range w.sheets {
		isEmpty := true
		err := w.scan(sheet, func(_ int, cells []sheetCell) (bool, error) {
			isEmpty = len(cells) == 0
			return isEmpty, nil
		})
		if err != nil {
			return nil, err
		}
		parts = append(parts, ListedPart{Part{Sheet: sheet.name}, isEmpty, sheet.isHidden})
	}
	return parts, nil
}

// sheetCell is what a cell is like. excelize tells only its text, unless it loads the whole sheet into memory.
type sheetCell struct {
	column       int    // counted from 1
	kind         string // its attribute t
	style        int
	isFormula    bool
	isCalculated bool // it has a value
	index        int  // of its shared string; negative if that is no number
}

// isShared reports whether the value of a cell is a shared string.
func (c sheetCell) isShared() bool { return c.kind == "s" && c.isCalculated }

// scan calls each with the rows of a sheet and those of their cells that are not empty, until it returns false. Unlike
// excelize, it reports XML that is damaged or cut off, and it limits the size of a row.
func (w *workbook) scan(sheet worksheet, each func(row int, cells []sheetCell) (bool, error)) error {
	content, err := sheet.content.Open()
	if err != nil {
		return err
	}
	defer content.Close()

	limited := &io.LimitedReader{R: content, N: int64(w.file.maxRecordBytes()) + readBytes}
	decoder := xml.NewDecoder(limited)
	var row sheetRow
	for {
		token, err := decoder.Token()
		isRowEnded, wasInData := false, row.isInData
		if err == nil {
			isRowEnded, err = row.add(token)
		}

		switch {
		case limited.N <= 0:
			return &Error{Line: int64(row.number), Err: w.file.errTooLong()}
		case err == io.EOF: //nolint:errorlint // as the decoder returns it
			return nil
		case err != nil:
			return &Error{Err: fmt.Errorf("sheet %.100q is damaged: %w", sheet.name, err)}
		case isRowEnded:
			if goesOn, err := each(row.number, row.cells); !goesOn || err != nil {
				return err
			}
			limited.N = int64(w.file.maxRecordBytes()) + readBytes
		case wasInData && !row.isInData: // links and merged cells follow, which only matter for the checksum
			_, err := io.Copy(io.Discard, content)
			return err
		}
	}
}

// sheetRow collects the cells of a row from the tokens of a sheet.
type sheetRow struct {
	number int
	cells  []sheetCell
	cell   sheetCell // the present one

	isInData, isInValue bool
}

func (r *sheetRow) add(token xml.Token) (isEnded bool, err error) {
	switch t := token.(type) {
	case xml.StartElement:
		if r.isInData = r.isInData || t.Name.Local == "sheetData"; r.isInData {
			return false, r.begin(t)
		}
	case xml.CharData:
		r.cell.isCalculated = r.cell.isCalculated || r.isInValue
		if r.isInValue && r.cell.isShared() {
			if r.cell.index, err = strconv.Atoi(string(bytes.TrimSpace(t))); err != nil {
				r.cell.index = -1
			}
		}
	case xml.EndElement:
		r.isInValue, r.isInData = false, r.isInData && t.Name.Local != "sheetData"
		if r.isInData && t.Name.Local == "c" && (r.cell.isCalculated || r.cell.isFormula) {
			r.cells = append(r.cells, r.cell)
		}
		return r.isInData && t.Name.Local == "row", nil
	}
	return false, nil
}

func (r *sheetRow) begin(e xml.StartElement) (err error) {
	attribute := func(name string) string {
		if i := slices.IndexFunc(e.Attr, func(a xml.Attr) bool { return a.Name.Local == name }); i >= 0 {
			return e.Attr[i].Value
		}
		return ""
	}

	switch e.Name.Local {
	case "row":
		last := r.number
		if r.number++; attribute("r") != "" {
			r.number, err = strconv.Atoi(attribute("r"))
		}
		if r.cells, r.cell = r.cells[:0], (sheetCell{}); r.number <= last || r.number > excelize.TotalRows {
			return errors.New("its rows are not in order")
		}
	case "c":
		last := r.cell.column
		r.cell = sheetCell{column: last + 1, kind: attribute("t")}
		r.cell.style, _ = strconv.Atoi(attribute("s")) // most cells have none
		if name := attribute("r"); name != "" {
			r.cell.column, _, err = excelize.CellNameToCoordinates(name)
		}
		if r.cell.column <= last || r.cell.column > excelize.MaxColumns {
			return fmt.Errorf("the cells of row %d are not in order", r.number)
		}
	case "f":
		r.cell.isFormula = true
	case "v", "t":
		r.isInValue = true
	}
	return err
}

// enterSheet makes the file stand for a sheet, as CSV. So a sheet gets its header and its types as a CSV file does. Only its
// cells of text have quotes, which keeps them from being taken for numbers.
func (f *file) enterSheet() (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the workbook is damaged: %v", cause)
		}
	}()

	w, err := f.openWorkbook()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(w.sheets, func(s worksheet) bool { return s.name == f.Part.Sheet })
	if i < 0 {
		return fmt.Errorf("the workbook lacks the sheet %.100q", f.Part.Sheet)
	}
	if w.sharedSizes, err = f.measureSharedStrings(w.sharedStrings); err != nil {
		return err
	}
	first, last, err := w.measure(w.sheets[i])
	if err != nil {
		return err
	}

	book, err := f.openWithExcelize()
	if err != nil {
		return err
	}
	defer func() { _ = book.Close() }() // it only removes temporary files

	err = f.become(f.Name, func(out io.Writer) error { return w.writeCSV(out, book, w.sheets[i], first, last) })
	f.useSheetDialect()
	if err == nil && f.SheetPath != "" {
		f.keepSheet()
	}
	return err
}

func (f *file) useSheetDialect() {
	f.Format, f.Charset, f.Separator, f.Quote, f.Escape, f.DecimalMark = CSV, "", ",", `"`, "", "point"
}

// keepSheet copies the text of a sheet to Options.SheetPath. If that fails, later readers convert the sheet again.
func (f *file) keepSheet() {
	draft, err := os.CreateTemp(filepath.Dir(f.SheetPath), "draft-")
	if err != nil {
		return
	}
	defer os.Remove(draft.Name())

	if _, err = io.Copy(draft, f.from(0)); errors.Join(err, draft.Close()) == nil {
		_ = os.Rename(draft.Name(), f.SheetPath)
	}
}

// enterKeptSheet makes the file stand for the text at Options.SheetPath, and reports whether that exists.
func (f *file) enterKeptSheet() bool {
	info, err := os.Stat(f.SheetPath)
	if err == nil {
		f.keptSheet, err = os.Open(f.SheetPath)
	}
	if err != nil {
		return false
	}

	f.in, f.Size = f.keptSheet, info.Size()
	f.useSheetDialect()
	return true
}

// measure returns the first and the last column that a sheet uses, and checks its shared strings.
func (w *workbook) measure(sheet worksheet) (first, last int, err error) {
	first, rows, hasUncalculated := math.MaxInt, 0, false
	err = w.scan(sheet, func(row int, cells []sheetCell) (bool, error) {
		for _, c := range cells {
			first, last = min(first, c.column), max(last, c.column)
			if c.isFormula && !c.isCalculated && c.kind != "str" && !hasUncalculated {
				name, _ := excelize.CoordinatesToCellName(c.column, row) // scan has checked them
				w.file.noteGuess(fmt.Sprintf("formulas such as that in %s have no stored result, and are read as null; "+
					"open the workbook in a spreadsheet program and save it", name))
				hasUncalculated = true
			}
		}
		rows += min(len(cells), 1)
		return true, w.checkSharedStrings(row, cells)
	})
	if err != nil {
		return 0, 0, err
	}
	return first, last, w.file.checkExpansion(int64(rows) * int64(max(last-first, 0)))
}

// openWithExcelize opens a copy of the file on disk. From a reader, excelize would take all of it into memory.
func (f *file) openWithExcelize() (*excelize.File, error) {
	spool, err := f.newSpool()
	if err != nil {
		return nil, err
	}
	defer os.Remove(spool.Name())
	if _, err := io.CopyBuffer(spoolWriter{f, spool}, f.from(0), make([]byte, min(f.Size, readBytes))); err != nil {
		return nil, err
	}

	// openArchive has limited the size of all parts.
	limits := excelize.Options{UnzipSizeLimit: math.MaxInt64, UnzipXMLSizeLimit: maxUnpackedBytes}
	book, err := excelize.OpenFile(spool.Name(), limits)
	if err != nil {
		if book != nil {
			_ = book.Close() // it only removes temporary files
		}
		return nil, &Error{Err: fmt.Errorf("the workbook is damaged: %w", err)}
	}
	return book, nil
}

// writeCSV writes the columns of a sheet from first to last, with a line for each row.
func (w *workbook) writeCSV(to io.Writer, book *excelize.File, sheet worksheet, first, last int) error {
	speller, err := newCellSpeller(book)
	if err != nil {
		return err
	}
	rows, err := book.Rows(sheet.name)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }() // nothing was written

	out := bufio.NewWriter(to)
	var line []byte
	var written int64
	present := 0
	err = w.scan(sheet, func(row int, cells []sheetCell) (_ bool, err error) {
		var texts []string
		for line = line[:0]; present < row && err == nil && rows.Next(); {
			texts, err = rows.Columns(excelize.Options{RawCellValue: true})
			if present++; present < row || len(cells) == 0 {
				line = append(line, '\n')
			}
		}
		if err != nil || present != row {
			return false, errors.Join(fmt.Errorf("row %d of the sheet can't be read", row), err)
		}
		if err := w.checkTexts(cells, texts); err != nil {
			return false, err
		}

		if len(cells) > 0 {
			column := first
			for _, c := range cells {
				line, column = append(line, bytes.Repeat([]byte{','}, c.column-column)...), c.column
				if c.column <= len(texts) {
					line = speller.append(line, c, texts[c.column-1])
				}
				if len(line) > w.file.maxRecordBytes()+excelize.TotalRows {
					return false, &Error{Line: int64(row), Err: w.file.errTooLong()}
				}
			}
			line = append(append(line, bytes.Repeat([]byte{','}, last-column)...), '\n')
		}

		written += int64(len(line)) // a shared string may be repeated any number of times
		_, err = out.Write(line)
		return true, errors.Join(err, w.file.checkExpansion(written))
	})
	return errors.Join(err, out.Flush())
}
