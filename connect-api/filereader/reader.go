package filereader

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/settingname"
)

// Options say which file is read, and how.
type Options struct {
	Config

	Name string // whose extension shows the format
	Size int64
	Part Part // of an archive or a workbook; see [ListParts]

	// Schema is the struct that the records get, whose fields are matched with the columns by their names. Nil: the file decides.
	Schema *connectapi.Schema

	// NeedsColumns makes structs of JSON Lines and of plain lines, too. Otherwise they are JSON without a schema, and strings.
	NeedsColumns bool

	// KeepsEmptyRows reads an empty line in CSV with one column as a row, since that is how programs write null.
	KeepsEmptyRows bool

	// KeepsRowsOfNulls reads a row of CSV that has only separators as data. Otherwise it is the empty row of a spreadsheet.
	KeepsRowsOfNulls bool

	// KeepsFooter reads what looks like a total, a note or a second table below the table as data. Otherwise it is an error.
	KeepsFooter bool

	// If HasNoTitle is set, the first row that is not blank is the header, even if it looks like a title.
	HasNoTitle bool

	// NullText is the cell of CSV that stands for null, unless it has quotes. With it, an empty cell of text is an empty text.
	NullText string

	// Aliases has the fields of Schema for the columns that the file spells in another case.
	Aliases *Aliases

	// Declared has the kinds of the columns that the cells of a text will go into. It may be nil.
	Declared *Declared

	// SheetPath is where the text of Part.Sheet is kept for later readers of the same bytes. The caller removes that file.
	SheetPath string

	// NeedsJSONLines refuses JSON arrays and indented JSON with [ErrJSONDocument].
	NeedsJSONLines bool

	// Profile is that of an earlier reader of the same bytes, with the same Config. It saves a pass over the file.
	Profile *Profile

	// Guesses lets the pass over CSV or JSON Lines stop after a sample; see [Profile.IsGuess]. The records of such a profile
	// only count if the readers of all its pieces have reached io.EOF. After [ErrWrongGuess], the caller discards all records and
	// notes, and opens the file again without Guesses and Profile.
	Guesses bool

	// CheckedPath begins the paths of the files in which the readers of a guess record what they have checked. A later pass over
	// the same bytes with the same options skips that. It may be empty. The caller removes those files.
	CheckedPath string

	// Until is the offset of the next piece, for the reader of a piece of a guess. With 0, it reads to the end of the file.
	Until int64

	// From is where to begin. If MayHaveChanged is set, it only counts for text that still has the same bytes before it.
	// Otherwise the reader begins at the start.
	From           Position
	MayHaveChanged bool
}

// Aliases maps the names of a file's columns to those of fields. [Options] has a pointer to it, so that options can be compared.
type Aliases map[string]string

// Position is the place between two records. The zero value is the start of a file.
type Position struct {
	Offset   int64  // in text: bytes; in Avro: where the block begins; in Parquet: the row group
	Row      int64  // in text: lines; otherwise: records of that block or row group
	Checksum uint32 // of the text before Offset
}

// Record is a record of a file. It is valid until the next call of [Reader.Next].
type Record struct {
	Value []byte // encoded with [Reader.Schema]
	Ends  []int  // of a struct: where each field ends in Value
}

// Field returns the encoding of a struct's field.
func (r *Record) Field(index int) []byte {
	if index == 0 {
		return r.Value[:r.Ends[0]]
	}
	return r.Value[r.Ends[index-1]:r.Ends[index]]
}

func (r *Record) reset() { r.Value, r.Ends = r.Value[:0], r.Ends[:0] }

// endField sets Value to its extension by one field, and records where that field ends.
func (r *Record) endField(value []byte) { r.Value, r.Ends = value, append(r.Ends, len(value)) }

// Problem is the kind of an [Error].
type Problem int

// The kinds of errors.
const (
	Unreadable Problem = iota // the rest of the file can't be read
	Incomplete                // the file ends early, so it may still be written
	BrokenRow                 // only one row is wrong, and Next goes on after it
)

// Error is a fault in the content of a file, as opposed to one of its storage.
type Error struct {
	Problem Problem
	Line    int64  // counted from 1; 0 if it is not known
	Text    []byte // of a broken row: at most its first MaxErrorText bytes
	Err     error
}

// MaxErrorText is the size to which [Error.Text] is cut.
const MaxErrorText = 64 << 10

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Err.Error()
	}
	return fmt.Sprintf("line %d: %v", e.Line, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

func brokenRow(line int64, text []byte, err error) *Error {
	return &Error{Problem: BrokenRow, Line: line, Text: slices.Clone(text[:min(len(text), MaxErrorText)]), Err: err}
}

func isBrokenRow(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Problem == BrokenRow
}

// decoder reads one format.
type decoder interface {
	schema() *connectapi.Schema
	next(*Record) error
	position() Position
	close()
}

// Reader reads the records of one file. It is not safe for concurrent use.
type Reader struct {
	file    *file
	decoder decoder
	record  Record
	vectors vectorDecoder
	check   *guessCheck // nil unless the profile is a guess
}

// Open returns a reader of a file, which the caller closes after the reader.
func Open(in io.ReaderAt, o Options) (*Reader, error) { return openWith(in, o, usualPassSizes()) }

func openWith(in io.ReaderAt, o Options, sizes passSizes) (*Reader, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}

	f := &file{in: in, Options: o, storedSize: o.Size, sizes: sizes}
	if o.Profile != nil {
		f.notes = slices.Clone(o.Profile.notes)
	}

	d, err := f.openDecoder()
	if err != nil {
		f.removeSpools()
		return nil, f.classify(err)
	}
	return &Reader{file: f, decoder: d, vectors: vectorDecoderOf(d), check: checkOf(d, f)}, nil
}

// Schema returns that of the records, which is nil for JSON.
func (r *Reader) Schema() *connectapi.Schema { return r.decoder.schema() }

// Next returns the next record, or io.EOF.
func (r *Reader) Next() (*Record, error) {
	r.record.reset()
	if err := r.decoder.next(&r.record); err != nil {
		return nil, r.explain(err)
	}
	if r.check != nil {
		if err := r.check.add(false); err != nil {
			return nil, err
		}
	}
	return &r.record, nil
}

func (r *Reader) explain(err error) error {
	switch isEnd := err == io.EOF; { //nolint:errorlint // a wrapped one is not the regular end
	case r.file.err != nil:
	case r.check != nil && isEnd:
		return r.check.end()
	case r.check != nil:
		return &Error{Err: ErrWrongGuess}
	case isEnd:
		return io.EOF
	}
	return r.file.classify(err)
}

// Pieces returns the pieces of the whole file. It returns none if the records have not been counted, as in Avro.
func (r *Reader) Pieces() []Piece {
	if r.file.Profile != nil {
		return r.file.Profile.pieces
	}
	return r.file.pieces
}

// Position returns the place after the last record or broken row.
func (r *Reader) Position() Position { return r.decoder.position() }

// Profile returns what a pass over the file has shown, or nil if none was needed.
func (r *Reader) Profile() *Profile { return r.file.Profile }

// Note is an assumption that a reader has made, such as that a line is a title. A user should see it.
type Note struct {
	Text    string
	IsGuess bool // values are wrong if it is, and the text names the setting that ends the doubt
}

// Notes returns what the reader has assumed so far.
func (r *Reader) Notes() []Note { return r.file.notes }

// Correction names what the file has that the first release of this package read as wrong values. It is empty for most files.
func (r *Reader) Correction() string { return r.file.correction }

// Close frees the reader.
func (r *Reader) Close() {
	r.decoder.close()
	r.file.removeSpools()
}

// file is a file with its options. It tells errors of the storage from those of the content, which libraries mix.
type file struct {
	Options
	in    io.ReaderAt
	err   error // the first of in
	notes []Note

	sizes     passSizes
	pieces    []Piece  // of Parquet
	keptSheet *os.File // at SheetPath, or nil

	packedBytes func() int64 // returns how much a decompressor has consumed; nil without one

	storedSize int64      // of the file that was opened; Size becomes that of its part
	spools     []*os.File // the temporary files of parts

	correction         string
	resumesWithinLines bool // its records need not end with a line
}

func (f *file) ReadAt(b []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, errors.New("the file is damaged: it has a negative offset")
	}

	n, err := f.in.ReadAt(b, offset)
	if err == io.EOF && offset+int64(n) < min(offset+int64(len(b)), f.Size) { //nolint:errorlint // as io.ReaderAt returns it
		err = errors.New("the file has become shorter while it was read")
	}
	if err != nil && err != io.EOF && f.err == nil { //nolint:errorlint // the same
		f.err = err
	}
	return n, err
}

// from returns a reader of the bytes after an offset.
func (f *file) from(offset int64) io.Reader { return io.NewSectionReader(f, offset, f.Size-offset) }

func (f *file) note(text string)      { f.addNote(Note{Text: text}) }
func (f *file) noteGuess(text string) { f.addNote(Note{Text: text, IsGuess: true}) }

func (f *file) addNote(n Note) {
	if !slices.Contains(f.notes, n) {
		f.notes = append(f.notes, n)
	}
}

func (f *file) classify(err error) error {
	if f.err != nil {
		return f.err
	}
	if _, isClassified := errors.AsType[*Error](err); isClassified {
		return err
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return &Error{Problem: Incomplete, Err: fmt.Errorf("the file is cut off, or is still being written: %w", err)}
	}
	return &Error{Problem: Unreadable, Err: err}
}

func (f *file) openDecoder() (d decoder, err error) {
	if err := f.enterPart(); err != nil {
		return nil, err
	}

	format, _ := f.FormatOf(f.Name)
	if f.MayHaveChanged && (format == Avro || format == Parquet) {
		f.From = Position{}
	}

	switch format {
	case CSV:
		return openCSV(f)
	case JSONLines:
		return openJSONLines(f)
	case Lines:
		return openLines(f)
	case Avro:
		d, err = openAvro(f)
	case Parquet:
		d, err = openParquet(f)
	default:
		err = fmt.Errorf("the name of the file shows no format; set %s", settingname.Of("input.format"))
	}

	if err != nil {
		return nil, err
	}
	return f.project(d)
}
