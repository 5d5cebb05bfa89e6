package filereader

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
)

// A workbook stores each text once, as a shared string, and its cells have the index. excelize does not report a shared
// string that it can't read: the cell is then empty, or has the index as its text. It also builds a whole row at once, however
// often the row repeats a long text. So the shared strings are checked and measured first, and each row is checked against
// their sizes.

// maxSharedStrings limits the index that excelize keeps in memory, which takes 40 bytes for each.
const maxSharedStrings = 16 << 20

// measureSharedStrings returns the size of each shared string in bytes. z is nil if the workbook has none.
func (f *file) measureSharedStrings(z *zip.File) (sizes []uint32, err error) {
	if z == nil {
		return nil, nil
	}
	content, err := z.Open()
	if err != nil {
		return nil, err
	}
	defer content.Close()

	limited := &io.LimitedReader{R: content, N: int64(f.maxRecordBytes()) + readBytes}
	decoder := xml.NewDecoder(limited)
	var size uint32
	var isInText, isInReading bool // a reading tells how to pronounce a text, and is no part of it
	for {
		token, err := decoder.Token()
		switch {
		case limited.N <= 0:
			return nil, &Error{Err: f.errTooLong()}
		case len(sizes) > maxSharedStrings:
			return nil, errors.New("the workbook has too many different texts to be read; save its sheets as CSV")
		case err == io.EOF: //nolint:errorlint // as the decoder returns it
			return sizes, nil
		case err != nil:
			return nil, &Error{Err: fmt.Errorf("the list of the workbook's texts is damaged: %w", err)}
		}

		switch t := token.(type) {
		case xml.StartElement:
			isInText, isInReading = t.Name.Local == "t", isInReading || t.Name.Local == "rPh"
		case xml.CharData:
			if isInText && !isInReading {
				size += uint32(len(f.withoutSurrogates(t)))
			}
		case xml.EndElement:
			isInText, isInReading = false, isInReading && t.Name.Local != "rPh"
			if t.Name.Local == "si" {
				sizes, size = append(sizes, size), 0
				limited.N = int64(f.maxRecordBytes()) + readBytes
			}
		}
	}
}

// escapedSurrogate matches half of a character as some programs write it. excelize drops those.
var escapedSurrogate = regexp.MustCompile(`_x[dD][89a-fA-F][0-9a-fA-F]{2}_`)

// withoutSurrogates returns what excelize keeps of a text, and warns if that is not all.
func (f *file) withoutSurrogates(text []byte) []byte {
	if !bytes.Contains(text, []byte("_x")) || !escapedSurrogate.Match(text) {
		return text
	}
	f.noteGuess("emoji and other characters that the workbook has in the form _xD83D_ are left out; save the sheet as CSV in UTF-8")
	return escapedSurrogate.ReplaceAll(text, nil)
}

// checkSharedStrings returns an error if a row refers to a shared string that does not exist, or to too many bytes of them.
func (w *workbook) checkSharedStrings(row int, cells []sheetCell) error {
	total := 0
	for _, c := range cells {
		if !c.isShared() {
			continue
		}
		if c.index < 0 || c.index >= len(w.sharedSizes) {
			return &Error{Line: int64(row), Err: errors.New("the workbook is damaged: it lacks the text of a cell")}
		}
		total += int(w.sharedSizes[c.index])
	}

	if total > w.file.maxRecordBytes() {
		return &Error{Line: int64(row), Err: w.file.errTooLong()}
	}
	return nil
}

// checkTexts returns an error if excelize has lost a shared string of a row. Since the workbook has it, the cause is the temporary
// file in which excelize keeps the shared strings.
func (w *workbook) checkTexts(cells []sheetCell, texts []string) error {
	for _, c := range cells {
		if c.isShared() && w.sharedSizes[c.index] > 0 && (c.column > len(texts) || texts[c.column-1] == "") {
			return w.file.noteSpoolError(errors.New("the text of a cell is lost"))
		}
	}
	return nil
}
