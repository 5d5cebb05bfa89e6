package filereader

import (
	"archive/zip"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/localfile"
)

const (
	// maxSharedStringBytes limits the XML of the shared strings.
	maxSharedStringBytes = 512 << 20

	// maxStyleBytes limits the parts that are parsed as a whole.
	maxStyleBytes = 16 << 20
)

// workbook is the directory of an Excel workbook.
type workbook struct {
	file   *file
	sheets []worksheet

	sharedStrings, styles *zip.File // nil if it has none
	isFrom1904            bool      // its dates count from that year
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
	w := &workbook{file: f, sharedStrings: members["xl/sharedstrings.xml"], styles: members["xl/styles.xml"]}
	if err := cmp.Or(checkPartSize(w.sharedStrings, maxSharedStringBytes), checkPartSize(w.styles, maxStyleBytes)); err != nil {
		return nil, err
	}

	var book struct {
		Properties struct {
			IsFrom1904 bool `xml:"date1904,attr"`
		} `xml:"workbookPr"`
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

	w.isFrom1904 = book.Properties.IsFrom1904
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

// checkPartSize refuses a file of a workbook that would need too much memory. z may be nil.
func checkPartSize(z *zip.File, limit uint64) error {
	if z == nil || z.UncompressedSize64 <= limit {
		return nil
	}
	return fmt.Errorf("the workbook is too large to be read, because of its part %.100q; save its sheets as CSV",
		strings.ToLower(memberName(z)))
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

// enterSheet makes the file stand for a sheet, as CSV. So a sheet gets its header and its types as a CSV file does. Only its
// cells of text have quotes, which keeps them from being taken for numbers.
func (f *file) enterSheet() error {
	w, err := f.openWorkbook()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(w.sheets, func(s worksheet) bool { return s.name == f.Part.Sheet })
	if i < 0 {
		return fmt.Errorf("the workbook lacks the sheet %.100q", f.Part.Sheet)
	}

	err = f.become(f.Name, func(out io.Writer) error { return w.writeCSV(out, w.sheets[i]) })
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
	_ = localfile.Replace(f.SheetPath, func(w io.Writer) error {
		_, err := io.Copy(w, f.from(0))
		return err
	})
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
