package logtables

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"sync"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// Parquet's reader asks for the footer and for each column of each row group separately. In a bucket each of those would be a
// request, which takes as long as the transfer of a megabyte or more. So a small file is read whole, and a large one in windows.
//
// A task also keeps the small files that it has written or read, since the next commits look for keys in them, rewrite them or
// merge them. Their names are unique and their contents never change, so they can't be stale. The log alone says which of them the
// table has.
const (
	windowBytes   = 1 << 20
	keptWindows   = 4       // a batch of rows may span several row groups
	prefetchBytes = 4 << 20 // of small files that are read at once
)

// ErrFileLost means that the log has a data file which the store has not.
var ErrFileLost = errors.New("somebody has removed a data file")

// lostFileError is [ErrFileLost] for one file.
type lostFileError struct {
	path  string
	cause error
}

func (e lostFileError) Error() string {
	return fmt.Sprintf("%v, so the table needs a resync: %v", ErrFileLost, e.cause)
}

func (e lostFileError) Unwrap() []error { return []error{ErrFileLost, e.cause} }

// readError explains why a file can't be read. It returns nil for nil.
func readError(f *File, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		err = lostFileError{f.Path, err}
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", f.Path, err)
	}
	return nil
}

// Scan calls visit for the rows of some files, with some columns. A row is valid until visit returns.
func (t *Table) Scan(ctx context.Context, files map[string]*File, columns Columns, visit func(*File, uint32, rows.Row) error) error {
	layout := columns.Layout()
	return t.eachFile(ctx, inOrder(files), func(f *File) error {
		return t.read(ctx, f, layout, func(position uint32, row rows.Row) error {
			if f.isDeleted(position) {
				return nil
			}
			return visit(f, position, row)
		})
	})
}

// eachFile calls visit for one file after another, and reads small ones ahead of that.
func (t *Table) eachFile(ctx context.Context, files []*File, visit func(*File) error) error {
	for len(files) > 0 {
		count, err := t.prefetch(ctx, files)
		if err != nil {
			return err
		}
		for _, f := range files[:count] {
			if err := visit(f); err != nil {
				return err
			}
		}
		files = files[count:]
	}
	return nil
}

// prefetch reads the small ones among the first files into the cache, all at once. It returns how many files it has covered.
func (t *Table) prefetch(ctx context.Context, files []*File) (count int, _ error) {
	var missing []*File
	for size := int64(0); count < len(files) && size < min(prefetchBytes, t.warehouse.FileCacheBytes/2+1); count++ {
		if f := files[count]; t.mayCache(f) {
			if _, isCached := t.warehouse.files.Get(t.cacheKey(f.Path)); !isCached {
				missing = append(missing, f)
			}
			size += f.Size
		}
	}

	return count, filestore.ForEach(missing, func(f *File) error {
		_, err := t.readSmall(ctx, f)
		return readError(f, err)
	})
}

// mayCache reports false for the files of other engines, which have no RowBytes, and whose names may not be unique.
func (t *Table) mayCache(f *File) bool {
	return t.warehouse.FileCacheBytes > 0 && f.Size < smallFileBytes && f.RowBytes > 0
}

// cacheKey leaves out the folders within the table, since Hudi moves a file when it publishes it.
func (t *Table) cacheKey(location string) string { return t.name + "/" + path.Base(location) }

func (t *Table) keep(f *File, contents []byte) {
	if key := t.cacheKey(f.Path); t.mayCache(f) {
		t.warehouse.files.Add(key, contents, int64(cap(contents)+len(key)))
	}
}

func (t *Table) readSmall(ctx context.Context, f *File) ([]byte, error) {
	if contents, isCached := t.warehouse.files.Get(t.cacheKey(f.Path)); isCached {
		return contents, nil
	}

	contents, err := t.folder.Read(ctx, f.Path)
	if err == nil && int64(len(contents)) == f.Size {
		t.keep(f, contents)
	}
	return contents, err
}

// read calls visit for all rows of a file, also for deleted ones.
func (t *Table) read(ctx context.Context, f *File, layout *rows.Layout, visit func(uint32, rows.Row) error) error {
	if t.warehouse.isInBucket && f.Size < smallFileBytes {
		contents, err := t.readSmall(ctx, f)
		if err == nil {
			err = rows.ReadByName(ctx, bytes.NewReader(contents), layout, visit)
		}
		return readError(f, err)
	}

	file, err := t.folder.Open(ctx, f.Path)
	if err != nil {
		return readError(f, err)
	}
	defer func() { _ = file.Close() }()

	in := &watchedReader{ReaderAt: file}
	if t.warehouse.isInBucket {
		in.ReaderAt = &windowReader{in: file, size: f.Size}
	}
	if err = rows.ReadByName(ctx, io.NewSectionReader(in, 0, f.Size), layout, visit); in.err != nil {
		err = in.err
	}
	return readError(f, err)
}

// watchedReader keeps the error of a store, whose kind Parquet's reader does not always pass on.
type watchedReader struct {
	io.ReaderAt
	once sync.Once
	err  error
}

func (r *watchedReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(p, offset)
	if err != nil && n < len(p) {
		r.once.Do(func() { r.err = err })
	}
	return n, err
}

// windowReader reads at least windowBytes at once. It must not be read beyond its size.
type windowReader struct {
	in   io.ReaderAt
	size int64

	mu      sync.Mutex
	windows []window // the newest comes last
}

type window struct {
	offset   int64
	contents []byte
}

func (r *windowReader) ReadAt(p []byte, offset int64) (int, error) {
	if len(p) >= windowBytes {
		return r.in.ReadAt(p, offset)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.windows {
		if at := offset - w.offset; at >= 0 && at+int64(len(p)) <= int64(len(w.contents)) {
			return copy(p, w.contents[at:]), nil
		}
	}

	// The window at the end of the file has the whole footer, and not only its length.
	w := window{offset: max(min(offset, r.size-windowBytes), 0), contents: make([]byte, min(windowBytes, r.size))}
	if n, err := r.in.ReadAt(w.contents, w.offset); n < len(w.contents) {
		return 0, err
	}
	if r.windows = append(r.windows, w); len(r.windows) > keptWindows {
		r.windows = slices.Delete(r.windows, 0, 1)
	}
	return copy(p, w.contents[offset-w.offset:]), nil
}
