package lake

import (
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// file is an open file together with its side files. These are its parts: they have a row for the same records, and
// differ in their names only by the extension.
type file struct {
	contents
	found contents // of the file with the same records that was there when this one was published; mostly zero

	name  fileName // it is set with the first row
	parts []*part  // one for each format of the task; the first has the values

	slot       *slot
	firstRowAt time.Time
	endOffset  int64 // the file must end with this record; -1 if it need not

	laterStarts    []int64 // offsets at which published files may begin, in ascending order; set with the name
	repeatsOffsets bool    // a file from another history of the topic begins at the same offset

	stagedRows int   // since the last drain
	isInBatch  bool  // it is in the task's batchFiles
	isClosed   bool  // all its bytes are written, or it was discarded
	memory     int64 // as the task has last accounted for it
}

func newFile(s *slot, formats []*format, layouts []*encoding.Layout, files store.Store) *file {
	f := &file{contents: contents{origin: s.partition.tp, history: s.key.history}, slot: s, endOffset: -1}
	for i, format := range formats {
		f.parts = append(f.parts, newPart(format, layouts[i], files, tempPrefix(f.origin)))
	}
	return f
}

// accepts reports whether a row has the columns of the file.
func (f *file) accepts(r *row) bool {
	for i, p := range f.parts {
		if !p.layout.Equals(r.layouts[i]) {
			return false
		}
	}
	return true
}

// stage adds a row to all parts, or to none (I5). An error is the record's fault. Either keep or unstage must follow.
func (f *file) stage(r *row, record *connectapi.Record) error {
	for i, p := range f.parts {
		if err := p.encoder.Stage(r.values[i], record); err != nil {
			for _, staged := range f.parts[:i] {
				staged.encoder.Unstage()
			}
			return err
		}
	}
	return nil
}

// unstage takes back the row that was staged last.
func (f *file) unstage() {
	for _, p := range f.parts {
		p.encoder.Unstage()
	}
}

// keep makes the row that was staged last a part of the file's contents.
func (f *file) keep(offset int64, now time.Time) {
	if f.rows == 0 {
		f.first, f.firstRowAt = offset, now
	}
	f.last = offset
	f.rows++
	f.stagedRows++
}

// drain makes sure that nothing in the file refers to the present batch (I6).
func (f *file) drain() error {
	f.stagedRows = 0
	return f.forEachPart(func(p *part) error { return p.encoder.Drain() })
}

// spill writes the rows that are in memory to disk.
func (f *file) spill() error {
	return f.forEachPart(func(p *part) error { return p.encoder.Spill() })
}

// close writes the rest of the file, unless that was done before.
func (f *file) close() error {
	if f.isClosed {
		return nil
	}

	err := f.forEachPart(func(p *part) error { return p.close(f.contents) })
	f.isClosed = err == nil
	return err
}

func (f *file) forEachPart(write func(p *part) error) error {
	for _, p := range f.parts {
		if err := write(p); err != nil {
			return fmt.Errorf("writing file %s: %w", f.pathOf(p), err)
		}
	}
	return nil
}

// measureMemory returns about how many bytes the file takes in any case, and how many more spill would free.
func (f *file) measureMemory() (fixed, buffered int64) {
	if f.isClosed {
		return 0, 0
	}

	for _, p := range f.parts {
		partFixed, partBuffered := p.encoder.Memory()
		fixed += partFixed + compressorMemory[p.format.compression]
		buffered += partBuffered
	}
	return fixed, buffered
}

// size returns the bytes that were written into all parts.
func (f *file) size() (size int64) {
	for _, p := range f.parts {
		size += p.out.size
	}
	return size
}

// discard frees the file's space on disk. What was published stays.
func (f *file) discard() error {
	f.isClosed = true

	var errs []error
	for _, p := range f.parts {
		if p.out.upload != nil {
			errs = append(errs, p.out.upload.Discard())
		}
	}
	return errors.Join(errs...)
}

func (f *file) pathOf(p *part) string {
	return f.name.String() + p.format.extension
}
