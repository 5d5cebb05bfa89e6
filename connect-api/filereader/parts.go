package filereader

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// maxParts limits the files of an archive, and the sheets of a workbook.
const maxParts = 10_000

// Part is a file in a zip archive, a sheet of a workbook, or a sheet of a workbook in an archive. The zero value is a whole file.
type Part struct {
	Member string // its path in the archive
	Sheet  string
}

// ListedPart is a part with what [ListParts] has found out about it.
type ListedPart struct {
	Part
	IsEmpty  bool
	IsHidden bool // of a sheet
}

// IsWorkbook reports whether a name is that of an Excel workbook.
func IsWorkbook(name string) bool {
	extension := strings.ToLower(path.Ext(name))
	return extension == ".xlsx" || extension == ".xlsm"
}

// HasParts reports whether a name is that of a zip archive or of a workbook.
func HasParts(name string) bool { return IsWorkbook(name) || strings.EqualFold(path.Ext(name), ".zip") }

// ListParts returns the sheets of a workbook, or the files of an archive with sheets in the place of its workbooks. It leaves
// out the files for whose paths selects returns false. Its errors are like those of [Open].
func ListParts(in io.ReaderAt, o Options, selects func(member string) bool) ([]ListedPart, error) {
	f := &file{in: in, Options: o, storedSize: o.Size}
	list := f.listSheets
	if !IsWorkbook(o.Name) {
		list = func() ([]ListedPart, error) { return f.listMembers(selects) }
	}

	parts, err := list()
	if err != nil {
		return nil, f.classify(err)
	}
	return parts, nil
}

func (f *file) listMembers(selects func(string) bool) (parts []ListedPart, err error) {
	archive, err := f.openArchive()
	if err != nil {
		return nil, err
	}

	isListed := map[string]bool{}
	for _, z := range archive.File {
		name := memberName(z)
		if z.FileInfo().IsDir() || !selects(name) {
			continue
		}
		if isListed[name] {
			return nil, fmt.Errorf("the archive has two files named %.200q; rename one", name)
		}
		isListed[name] = true

		if !IsWorkbook(name) {
			parts = append(parts, ListedPart{Part: Part{Member: name}, IsEmpty: z.UncompressedSize64 == 0})
			continue
		}
		sheets, err := f.listSheetsOf(z)
		if err != nil {
			return nil, fmt.Errorf("reading %.200q: %w", name, err)
		}
		for _, sheet := range sheets {
			sheet.Member = name
			parts = append(parts, sheet)
		}
	}
	return parts, nil
}

func (f *file) listSheetsOf(z *zip.File) ([]ListedPart, error) {
	workbook := &file{Options: f.Options, storedSize: f.storedSize}
	defer workbook.removeSpools()
	if err := workbook.become(memberName(z), unpack(z)); err != nil {
		return nil, err
	}
	return workbook.listSheets()
}

// openArchive opens the file as a zip archive, unless that would expand too much. Package zip refuses a file that is larger
// than the directory states.
func (f *file) openArchive() (*zip.Reader, error) {
	archive, err := zip.NewReader(f, f.Size)
	if errors.Is(err, zip.ErrFormat) {
		return nil, f.explainMissingDirectory()
	}
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // no path is used for a file on disk
		return nil, err
	}
	if len(archive.File) > maxParts {
		return nil, fmt.Errorf("the archive has more than %d files; unpack it", maxParts)
	}

	const isEncrypted, tooLarge = 1, 1 << 48
	var expanded int64
	for _, z := range archive.File {
		if z.Flags&isEncrypted != 0 {
			return nil, errors.New("the archive has a password; write it without one")
		}
		expanded += int64(min(z.UncompressedSize64, tooLarge))
	}
	return archive, f.checkExpansion(expanded)
}

func (f *file) explainMissingDirectory() error {
	head := make([]byte, 4)
	_, _ = io.ReadFull(f.from(0), head) // a shorter file matches no magic
	switch {
	case bytes.HasPrefix(head, []byte("PK")):
		return io.ErrUnexpectedEOF // the directory is written last
	case string(head) == "\xd0\xcf\x11\xe0":
		return errors.New("the workbook has a password, or is in the old format .xls; save it as .xlsx without a password")
	}
	return errors.New("the file is neither a zip archive nor a workbook; give it the extension of its format")
}

// memberName returns the path of a file in an archive, in UTF-8 and with slashes.
func memberName(z *zip.File) string {
	name := z.Name
	if !utf8.ValidString(name) { // the format prescribes this encoding, and it has a character for each byte
		name, _ = charmap.CodePage437.NewDecoder().String(name)
	}
	return strings.TrimPrefix(path.Clean("/"+strings.ReplaceAll(name, `\`, "/")), "/")
}

func unpack(z *zip.File) func(io.Writer) error {
	return func(w io.Writer) error {
		content, err := z.Open()
		if errors.Is(err, zip.ErrAlgorithm) {
			return errors.New("the archive has another compression than Deflate; unpack it")
		}
		if err != nil {
			return err
		}
		defer content.Close()

		_, err = io.Copy(w, content)
		return err
	}
}

// enterPart makes the file stand for Options.Part.
func (f *file) enterPart() error {
	if f.Part.Sheet != "" && f.Profile != nil && f.enterKeptSheet() { // only the profile has the notes about the workbook
		return nil
	}

	if member := f.Part.Member; member != "" {
		archive, err := f.openArchive()
		if err != nil {
			return err
		}
		i := slices.IndexFunc(archive.File, func(z *zip.File) bool { return memberName(z) == member && !z.FileInfo().IsDir() })
		if i < 0 {
			return fmt.Errorf("the archive lacks the file %.200q", member)
		}
		if err := f.become(member, unpack(archive.File[i])); err != nil {
			return err
		}
	}

	if f.Part.Sheet != "" {
		return f.enterSheet()
	}
	return nil
}

// become replaces the name and the content of the file. The content is kept in a temporary file, since readers need to seek.
func (f *file) become(name string, write func(io.Writer) error) error {
	spool, err := f.newSpool()
	if err != nil {
		return err
	}

	if err := write(spoolWriter{f, spool}); err != nil {
		return err
	}
	f.Size, err = spool.Seek(0, io.SeekCurrent)
	f.in, f.Name = spool, name
	return f.noteSpoolError(err)
}

func (f *file) newSpool() (*os.File, error) {
	spool, err := os.CreateTemp("", "penstock-part-")
	if err != nil {
		return nil, f.noteSpoolError(err)
	}
	_ = os.Remove(spool.Name()) // so that it does not outlast a crash; removeSpools tries again
	f.spools = append(f.spools, spool)
	return spool, nil
}

// noteSpoolError records an error of a temporary file as one of the storage, since the content is not to blame.
func (f *file) noteSpoolError(err error) error {
	if err != nil && f.err == nil {
		f.err = fmt.Errorf("unpacking into a temporary file: %w. Free some space, or set TMPDIR", err)
	}
	return err
}

func (f *file) removeSpools() {
	for _, spool := range f.spools {
		_ = spool.Close() // it is not read any more
		_ = os.Remove(spool.Name())
	}
	f.spools = nil

	if f.keptSheet != nil {
		f.keptSheet.Close()
	}
}

type spoolWriter struct {
	file  *file
	spool *os.File
}

func (w spoolWriter) Write(b []byte) (int, error) {
	n, err := w.spool.Write(b)
	return n, w.file.noteSpoolError(err)
}
