package logtables

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/sorting"
)

// maxFileBytes bounds the rows of a new file before compression, and so the work that a change of one row causes.
const maxFileBytes = 64 << 20

// FileWriter adds rows to contents, in new files. It must be closed.
type FileWriter struct {
	edit      *Edit
	contents  *Contents
	replaces  *File // if set, all rows go into one file
	isForLoad bool

	// Rows that are to be sorted wait in the sorter until Flush.
	order         *rows.Order // nil: there is none
	orderID       string
	sorter        sorting.Sorter
	sortKey       []byte
	unsortedBytes int

	upload   filestore.Upload // nil between files
	plan     FilePlan
	counter  countingWriter
	buffered *bufio.Writer
	parquet  *rows.Writer
	rowBytes int
	key      []int // the indexes of its columns
	keyRange keyRange
	encoded  rows.Row
}

// NewWriter returns a writer for the table's contents, or those of its staging table.
func (e *Edit) NewWriter(c *Contents) *FileWriter {
	w := &FileWriter{edit: e, contents: c, order: e.table.Order.of(c.Columns)}
	if w.order != nil {
		w.orderID = e.table.Order.ID
	}
	return w
}

// Add writes a row, see [FilePlan.Encode].
func (w *FileWriter) Add(ctx context.Context, row rows.Row) error {
	if w.order == nil {
		return w.write(ctx, row)
	}
	w.sortKey, w.unsortedBytes = w.order.AppendKey(w.sortKey[:0], row), w.unsortedBytes+len(row)
	return w.sorter.Add(ctx, w.sortKey, row)
}

func (w *FileWriter) write(ctx context.Context, row rows.Row) error {
	if w.upload == nil {
		if err := w.beginFile(); err != nil {
			return fmt.Errorf("creating %s: %w", w.plan.Path, err)
		}
	}
	if w.key != nil {
		w.keyRange.add(row.Field(w.key[0]))
	}
	if w.plan.Encode != nil {
		w.encoded = w.plan.Encode(w.encoded[:0], row)
		row = w.encoded
	}
	if err := w.parquet.Add(row); err != nil {
		return fmt.Errorf("writing %s: %w", w.plan.Path, err)
	}

	if w.rowBytes += len(row); w.rowBytes >= maxFileBytes && w.replaces == nil {
		return w.endFile(ctx)
	}
	return nil
}

func (w *FileWriter) beginFile() error {
	w.plan = w.edit.table.NewFile(w.contents, w.edit.Time, w.replaces)
	w.key, w.keyRange = w.contents.KeyIndexes(), keyRange{}
	if w.isForLoad {
		w.plan.Path, w.plan.Columns, w.key = cmp.Or(w.plan.LoadPath, w.plan.Path), w.contents.Columns, nil
	}

	upload, err := w.edit.table.folder.Create(w.plan.Path)
	if err != nil {
		return err
	}

	w.upload, w.counter, w.rowBytes = upload, countingWriter{out: upload}, 0
	w.counter.keeps = w.edit.table.warehouse.FileCacheBytes > 0
	w.buffered = bufio.NewWriterSize(&w.counter, 64<<10)
	w.parquet, err = rows.NewWriter(w.buffered, w.plan.Columns.Layout(), parquetwrite.Zstd)
	if err == nil && w.orderID != "" {
		w.parquet.GroupBytes = rows.SortedGroupBytes
	}
	return err
}

// Flush adds all rows so far to the contents.
func (w *FileWriter) Flush(ctx context.Context) error {
	w.unsortedBytes = 0
	if err := w.sorter.Drain(ctx, func(_, row []byte) error { return w.write(ctx, row) }); err != nil {
		return err
	}
	return w.endFile(ctx)
}

// endFile ends the present file, if there is one, and adds it to the contents. In a bucket, a file that replaces another waits
// for more, so that their uploads overlap.
func (w *FileWriter) endFile(ctx context.Context) error {
	if w.upload != nil {
		if err := w.finishFile(); err != nil {
			return err
		}
	}

	if e := w.edit; w.replaces == nil || !e.table.warehouse.isInBucket || len(e.uploads) >= filestore.MaxOverlap {
		return e.publish(ctx)
	}
	return nil
}

// finishFile hands the present file over to the edit.
func (w *FileWriter) finishFile() error {
	defer w.closeFile()

	footer, err := w.parquet.Finish()
	if err == nil {
		err = w.buffered.Flush()
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", w.plan.Path, err)
	}

	f := &File{Path: w.plan.Path, Size: w.counter.size, Rows: footer.NumRows, RowBytes: int64(w.rowBytes), Order: w.orderID}
	if w.plan.Stats != nil {
		f.Stats = w.plan.Stats(footer, w.edit.SortedBy)
	}
	if w.key != nil {
		w.edit.table.warehouse.keyRanges.Add(path.Base(f.Path), w.keyRange)
	}
	w.contents.Files[f.Path], w.edit.written = f, append(w.edit.written, f.Path)
	if w.counter.keeps {
		w.edit.table.keep(f, w.counter.kept)
	}
	w.edit.uploads = append(w.edit.uploads, upload{w.upload, f.Path})
	w.upload = nil
	return nil
}

// upload is a complete file that is not in the store yet.
type upload struct {
	filestore.Upload
	path string
}

// publish stores the files that wait for it.
func (e *Edit) publish(ctx context.Context) error {
	defer e.closeUploads()
	return filestore.ForEach(e.uploads, func(u upload) error {
		if err := u.Publish(ctx); err != nil {
			return fmt.Errorf("writing %s: %w", u.path, err)
		}
		return nil
	})
}

func (e *Edit) closeUploads() {
	for _, u := range e.uploads {
		u.Close()
	}
	e.uploads = nil
}

// Close discards the rows since the last file.
func (w *FileWriter) Close() {
	w.sorter.Close()
	w.closeFile()
}

func (w *FileWriter) closeFile() {
	if w.upload != nil {
		w.upload.Close()
	}
	w.upload, w.parquet, w.counter = nil, nil, countingWriter{}
}

type countingWriter struct {
	out  io.Writer
	size int64

	keeps bool // a copy, until the file is too large for the cache
	kept  []byte
}

func (w *countingWriter) Write(b []byte) (int, error) {
	n, err := w.out.Write(b)
	w.size += int64(n)
	if w.keeps = w.keeps && w.size < smallFileBytes; w.keeps {
		w.kept = append(w.kept, b[:n]...)
	} else {
		w.kept = nil
	}
	return n, err
}

func inOrder(files map[string]*File) []*File {
	return slices.SortedFunc(maps.Values(files), func(a, b *File) int { return strings.Compare(a.Path, b.Path) })
}

// Copy adds the rows of some files in a table to contents. columns are those to read for each column of the contents.
func (e *Edit) Copy(ctx context.Context, to *Contents, from *Table, files map[string]*File, columns Columns) error {
	w := e.NewWriter(to)
	defer w.Close()

	err := from.Scan(ctx, files, columns, func(_ *File, _ uint32, row rows.Row) error { return w.Add(ctx, row) })
	if err != nil {
		return err
	}
	return w.Flush(ctx)
}

// rewrite replaces a file by one with what change returns for its rows, which are read with some columns. Nil deletes a row.
// The new file can't be read before [Edit.publish].
func (e *Edit) rewrite(ctx context.Context, c *Contents, f *File, columns Columns, change func(uint32, rows.Row) rows.Row) error {
	w := &FileWriter{edit: e, contents: c, replaces: f, orderID: f.Order}
	defer w.Close()
	delete(c.Files, f.Path)

	err := e.table.Scan(ctx, map[string]*File{f.Path: f}, e.withOrigin(columns), func(_ *File, position uint32, row rows.Row) error {
		if row = change(position, row); row == nil {
			return nil
		}
		return w.Add(ctx, row)
	})
	if err != nil {
		return err
	}
	return w.Flush(ctx)
}

func (e *Edit) withOrigin(columns Columns) Columns {
	return slices.Concat(columns, e.table.warehouse.Format.Origin)
}

// Alter replaces the columns of c, and rewrites its files unless columns are only added. former[i] is the old name of
// columns[i], or "" for a new column. A type may only be widened. Unless fill is nil, each row is replaced by what it returns.
func (e *Edit) Alter(ctx context.Context, c *Contents, columns Columns, former []string, fill func(rows.Row) rows.Row) error {
	if err := e.CheckNames(columns); err != nil {
		return err
	}

	read, unchanged := slices.Clone(columns), 0
	for i, column := range columns {
		read[i].Name = former[i] // no file has a column without a name
		if was := c.Columns.Index(former[i]); former[i] == column.Name && rows.HasSameForm(c.Columns[was].Type, column.Type) {
			unchanged++
		}
	}
	onlyAdds := unchanged == len(c.Columns)
	if c.Columns = Number(columns); onlyAdds && fill == nil {
		return nil
	}
	if fill == nil {
		fill = func(row rows.Row) rows.Row { return row }
	}

	return e.table.eachFile(ctx, inOrder(c.Files), func(f *File) error { // I3
		return e.rewrite(ctx, c, f, read, func(_ uint32, row rows.Row) rows.Row { return fill(row) })
	})
}

// Update replaces each row by what change returns for it, unless that is nil. It is called twice for some rows.
func (e *Edit) Update(ctx context.Context, c *Contents, change func(rows.Row) rows.Row) error {
	changed := map[string]*File{}
	err := e.table.Scan(ctx, c.Files, c.Columns, func(f *File, _ uint32, row rows.Row) error {
		if changed[f.Path] == nil && change(row) != nil {
			changed[f.Path] = f
		}
		return nil
	})
	if err != nil {
		return err
	}

	return e.table.eachFile(ctx, inOrder(changed), func(f *File) error {
		return e.rewrite(ctx, c, f, c.Columns, func(_ uint32, row rows.Row) rows.Row {
			if updated := change(row); updated != nil {
				return updated
			}
			return row
		})
	})
}

// Delete removes the rows that a function selects by some of their columns.
func (e *Edit) Delete(ctx context.Context, c *Contents, deciding Columns, selects func(rows.Row) bool) error {
	return e.table.eachFile(ctx, inOrder(c.Files), func(f *File) error {
		found := roaring.New()
		err := e.table.Scan(ctx, map[string]*File{f.Path: f}, deciding, func(_ *File, position uint32, row rows.Row) error {
			if selects(row) {
				found.Add(position)
			}
			return nil
		})

		switch {
		case err != nil, found.IsEmpty():
		case e.AllowsVectors && isMostlyAlive(f, int(found.GetCardinality())):
			marked := *f
			marked.Deleted = roaring.Or(found, cmp.Or(f.Deleted, found))
			c.Files[f.Path] = &marked
		default:
			err = e.rewrite(ctx, c, f, c.Columns, func(position uint32, row rows.Row) rows.Row {
				if found.Contains(position) {
					return nil
				}
				return row
			})
		}
		return err
	})
}

// Swap replaces the table's columns and files by those of its staging table.
func (e *Edit) Swap(ctx context.Context) error {
	staged := e.Replica.Staged
	e.Op, e.Replica.Staged = Overwrite, nil
	if e.table.warehouse.Format.Origin != nil { // the rows must name this commit, or incremental queries would miss them
		e.Contents = NewContents(staged.Columns, staged.Key)
		return e.Copy(ctx, &e.Contents, e.table, staged.Files, staged.Columns)
	}

	entries, err := e.table.folder.List(ctx, "", "")
	if err != nil {
		return err
	}
	missing := maps.Clone(staged.Files)
	for _, entry := range entries {
		delete(missing, entry.Name)
	}
	if len(missing) > 0 { // a VACUUM does not know staged files
		return fmt.Errorf("%w: %s", ErrFileLost, inOrder(missing)[0].Path)
	}
	e.Contents = *staged
	return nil
}
