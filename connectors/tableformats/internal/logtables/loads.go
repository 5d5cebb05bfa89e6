package logtables

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// NewLoadWriter returns a writer for files that [Edit.AddLoaded] takes in another process. They have only the table's columns.
func (e *Edit) NewLoadWriter(c *Contents) *FileWriter {
	w := e.NewWriter(c)
	w.isForLoad = true
	return w
}

// AddEncoded writes encoded structs with the columns of a writer from [Edit.NewLoadWriter], see [rows.Writer.AddEncoded].
func (w *FileWriter) AddEncoded(ctx context.Context, converter *rows.RowConverter, structs [][]byte) error {
	if w.order != nil {
		return w.addUnsorted(ctx, converter, structs)
	}
	return w.addToFile(ctx, func() error { return w.parquet.AddEncoded(converter, structs) })
}

// AddColumns is like AddEncoded for vectors.
func (w *FileWriter) AddColumns(ctx context.Context, converter *rows.RowConverter, b *columns.Batch) error {
	if w.order != nil {
		return converter.EachRow(b, func(row rows.Row) error { return w.Add(ctx, row) })
	}
	return w.addToFile(ctx, func() error { return w.parquet.AddColumns(converter, b) })
}

// addToFile calls add when there is a file, and ends that if it has become large.
func (w *FileWriter) addToFile(ctx context.Context, add func() error) error {
	if w.upload == nil {
		if err := w.beginFile(); err != nil {
			return fmt.Errorf("creating %s: %w", w.plan.Path, err)
		}
	}
	if err := add(); err != nil {
		return fmt.Errorf("writing %s: %w", w.plan.Path, err)
	}

	if w.rowBytes = w.parquet.RowBytes(); w.rowBytes >= maxFileBytes {
		return w.endFile(ctx)
	}
	return nil
}

func (w *FileWriter) addUnsorted(ctx context.Context, converter *rows.RowConverter, structs [][]byte) (err error) {
	var row rows.Row
	for _, encoded := range structs {
		if row, err = converter.Append(row[:0], encoded); err != nil {
			return table.Reject(err)
		}
		if err := w.Add(ctx, row); err != nil {
			return err
		}
	}
	return nil
}

// IsSmall reports whether the present file is much smaller than it may be, if there is one, or whether more
// rows should be sorted together.
func (w *FileWriter) IsSmall() bool {
	if w.order != nil {
		return w.unsortedBytes < maxSortedBytes
	}
	return w.upload == nil || w.rowBytes < maxFileBytes*3/4
}

// AddLoaded adds the rows of some files from [Edit.NewLoadWriter] to contents. With mayOverlap, they replace the rows that have
// their keys. It reports whether it has copied the rows, so that the files are not needed after the commit.
func (e *Edit) AddLoaded(ctx context.Context, c *Contents, files map[string]*File, mayOverlap bool) (isCopied bool, err error) {
	switch {
	case mayOverlap:
		return true, e.upsertFiles(ctx, c, files)
	case e.table.warehouse.Format.Origin != nil && c == &e.Contents:
		// The rows must name this commit. Swap does that for staged rows.
		return true, e.Copy(ctx, c, e.table, files, c.Columns)
	}

	for _, f := range files {
		c.Files[f.Path] = f
	}
	// A VACUUM knows nothing of loads.
	return false, filestore.ForEach(inOrder(files), func(f *File) error { return e.table.checkFile(ctx, f) })
}

// upsertFiles takes one file at a time, which bounds the memory.
func (e *Edit) upsertFiles(ctx context.Context, c *Contents, files map[string]*File) error {
	layout, keyIndexes := c.Columns.Layout(), c.KeyIndexes()
	for _, f := range inOrder(files) {
		var key rows.Row
		changes := &Changes{}
		err := e.table.read(ctx, f, layout, func(_ uint32, row rows.Row) error {
			key = AppendKey(key[:0], row, keyIndexes)
			changes.Upsert(key, row, nil)
			return nil
		})
		if err == nil {
			err = e.Apply(ctx, c, changes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkFile returns an error if the store lacks a file.
func (t *Table) checkFile(ctx context.Context, f *File) error {
	file, err := t.folder.Open(ctx, f.Path)
	if err == nil {
		defer func() { _ = file.Close() }()
		_, err = file.ReadAt(make([]byte, 1), 0)
	}
	return readError(f, err)
}

// RemoveFiles removes files that no version has. It leaves those to [Log.Clean] that it can't remove.
func (t *Table) RemoveFiles(ctx context.Context, files map[string]*File) {
	_ = filestore.RemoveEach(ctx, t.folder, slices.Collect(maps.Keys(files)))
}

// IsLoading reports whether the writers of a load may have files that are yet to be committed. [Log.Clean] spares those.
func (v *Version) IsLoading() bool {
	return v.Replica != nil && (v.Replica.AwaitsRanges || v.Replica.Staged != nil)
}
