package files

import (
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/connectors/lake/internal/formats"
	"github.com/penstockio/penstock/connectors/lake/internal/paths"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// File is an open file together with its side files. These are its parts: they have a row for the same records, and
// differ in their names only by the extension.
type File struct {
	Contents
	Found Contents // of the file with the same records that was there when this one was published; mostly zero

	Name  paths.Name // it is set with the first row
	parts []*part    // one for each format of the task; the first has the values

	store      store.Store
	FirstRowAt time.Time
	endOffset  int64 // the file must end with this record; -1 if it need not

	laterStarts    []int64 // offsets at which published files may begin, in ascending order; set with the name
	RepeatsOffsets bool    // a file from another history of the topic begins at the same offset

	StagedRows int  // since the last drain
	IsClosed   bool // all its bytes are written, or it was discarded
}

// New returns a file without rows. c has its origin, history and connector. There is a layout for each format.
func New(s store.Store, c Contents, all []*formats.Format, layouts []*encoding.Layout) *File {
	f := &File{Contents: c, store: s, endOffset: -1}
	for i, format := range all {
		f.parts = append(f.parts, newPart(format, layouts[i], s, paths.TempPrefix(f.Origin)))
	}
	return f
}

// Accepts reports whether a row with these layouts has the columns of the file.
func (f *File) Accepts(layouts []*encoding.Layout) bool {
	for i, p := range f.parts {
		if !p.layout.Equals(layouts[i]) {
			return false
		}
	}
	return true
}

// Stage adds a row to all parts, or to none (I1). An error is the record's fault. Either Keep or Unstage must follow.
func (f *File) Stage(values []connectapi.Value, record *connectapi.Record) error {
	for i, p := range f.parts {
		if err := p.encoder.Stage(values[i], record); err != nil {
			for _, staged := range f.parts[:i] {
				staged.encoder.Unstage()
			}
			return err
		}
	}
	return nil
}

// Unstage takes back the row that was staged last.
func (f *File) Unstage() {
	for _, p := range f.parts {
		p.encoder.Unstage()
	}
}

// Keep makes the row that was staged last a part of the file's contents.
func (f *File) Keep(offset int64, now time.Time) {
	if f.Rows == 0 {
		f.First, f.FirstRowAt = offset, now
	}
	f.Last = offset
	f.Rows++
	f.StagedRows++
}

// Drain makes sure that nothing in the file refers to the present batch.
func (f *File) Drain() error {
	f.StagedRows = 0
	return f.forEachPart(func(p *part) error { return p.encoder.Drain() })
}

// Spill writes the rows that are in memory to disk.
func (f *File) Spill() error {
	return f.forEachPart(func(p *part) error { return p.encoder.Spill() })
}

// Close writes the rest of the file, unless that was done before.
func (f *File) Close() error {
	if f.IsClosed {
		return nil
	}

	err := f.forEachPart(func(p *part) error { return p.close(f.Contents) })
	f.IsClosed = err == nil
	return err
}

func (f *File) forEachPart(write func(p *part) error) error {
	for _, p := range f.parts {
		if err := write(p); err != nil {
			return fmt.Errorf("writing file %s: %w", f.pathOf(p), err)
		}
	}
	return nil
}

// MeasureMemory returns about how many bytes the file takes in any case, and how many more Spill would free.
func (f *File) MeasureMemory() (fixed, buffered int64) {
	if f.IsClosed {
		return 0, 0
	}

	for _, p := range f.parts {
		partFixed, partBuffered := p.encoder.Memory()
		fixed += partFixed + compressorMemory[p.format.Compression]
		buffered += partBuffered
	}
	return fixed, buffered
}

// Size returns the bytes that were written into all parts.
func (f *File) Size() (size int64) {
	for _, p := range f.parts {
		size += p.out.size
	}
	return size
}

// Discard frees the file's space on disk. What was published stays.
func (f *File) Discard() error {
	f.IsClosed = true

	var errs []error
	for _, p := range f.parts {
		if p.out.upload != nil {
			errs = append(errs, p.out.upload.Discard())
		}
	}
	return errors.Join(errs...)
}

// Path returns the path of the part with the values.
func (f *File) Path() string { return f.pathOf(f.parts[0]) }

func (f *File) pathOf(p *part) string {
	return f.Name.String() + p.format.Extension
}
