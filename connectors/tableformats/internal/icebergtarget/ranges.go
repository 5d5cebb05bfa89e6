package icebergtarget

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

const (
	receiptFormat = 1

	// A larger receipt goes into a file, and the one in the topic only names that.
	maxReceiptBytes = 16 << 10

	// A writer that sorts asks for ranges until its rows have so many times the size of a file, since they compress about so well.
	rowBytesPerFileByte = 3
)

// receipt names the files of a writer. docs/internals/formats/iceberg-state.md describes it.
type receipt struct {
	Format int    `json:"format"`
	Path   string `json:"path,omitempty"` // of a file with the whole receipt

	Table   string   `json:"table,omitempty"`   // its tables.Table.FilePrefix
	Columns []int    `json:"columns,omitempty"` // their ids
	Spec    int      `json:"spec,omitempty"`
	Files   [][]byte `json:"files,omitempty"` // see tables.Table.Describe
}

// rangeWriter writes data files that span many ranges.
type rangeWriter struct {
	table     *tables.Table
	cancel    context.CancelFunc // ends the uploads
	layout    *rows.Layout
	converter *rows.RowConverter
	spec      iceberg.PartitionSpec
	fileBytes int64 // the size at which a file ends

	open     *tables.FileWriter // of a table without partitions and sort order; nil between files
	openRows int
	arranger *tables.Arranger // of any other table, or nil
	row      rows.Row

	files       []iceberg.DataFile
	isCommitted bool
}

// OpenRanges implements [replica.Loader]. Its writer needs no fence, since only the sink commits files.
func (t *Target) OpenRanges(ctx context.Context, l *replica.Load) (replica.RangeWriter, error) {
	w, err := t.openWriter(ctx, l.Table)
	if err != nil {
		return nil, err
	}
	return w, nil
}

func (t *Target) openWriter(ctx context.Context, of *replica.Table) (_ *rangeWriter, err error) {
	filesCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	defer func() {
		if err != nil {
			cancel()
		}
	}()

	loaded, err := t.load(filesCtx, of)
	if err != nil {
		return nil, err
	}
	w := &rangeWriter{cancel: cancel, spec: loaded.BranchSpec(), fileBytes: loaded.TargetFileSize()}
	w.table = loaded.WithSpec(&w.spec).ForLoad()
	w.converter, _ = targetrows.ConverterOf(of.Columns, &replica.Batch{Columns: of.Columns})

	switch {
	case of.IsStaged && loaded.Head() == nil:
		return nil, errNoStaging
	case !tables.HasSources(w.spec, loaded.Schema()):
		return nil, errLostPartitionColumn
	}
	if w.layout, err = layoutOf(loaded, of); err != nil {
		return nil, err
	}
	if !w.spec.IsUnpartitioned() || w.table.Order(w.layout) != nil {
		w.arranger, err = w.table.NewArranger(w.spec, w.layout)
	}
	return w, err
}

func (w *rangeWriter) Add(ctx context.Context, _ int64, b *replica.Batch) error {
	defer context.AfterFunc(ctx, w.cancel)()
	if w.arranger != nil {
		return explain(w.addUnsorted(ctx, b))
	}
	return explain(w.addToFile(ctx, len(b.Rows), func(file *rows.Writer) error { return file.AddEncoded(w.converter, b.Rows) }))
}

// AddColumns implements [replica.ColumnWriter].
func (w *rangeWriter) AddColumns(ctx context.Context, _ int64, b *columns.Batch) error {
	defer context.AfterFunc(ctx, w.cancel)()
	if w.arranger != nil {
		return explain(w.converter.EachRow(b, func(row rows.Row) error { return w.arranger.Add(ctx, row) }))
	}
	return explain(w.addToFile(ctx, b.Rows, func(file *rows.Writer) error { return file.AddColumns(w.converter, b) }))
}

// addToFile calls add, which adds so many rows to the present file.
func (w *rangeWriter) addToFile(ctx context.Context, count int, add func(*rows.Writer) error) (err error) {
	if w.open == nil {
		partition := tables.Partition{Spec: w.spec.ID()}
		if w.open, err = w.table.NewFileWriter(iceberg.EntryContentData, partition, w.layout); err != nil {
			return err
		}
	}
	if err := add(w.open.Rows); err != nil {
		return err
	}

	if w.openRows += count; w.open.Weight(w.openRows) < w.fileBytes && w.openRows < tables.MaxFileRows {
		return nil
	}
	return w.endFiles(ctx)
}

func (w *rangeWriter) addUnsorted(ctx context.Context, b *replica.Batch) (err error) {
	for _, encoded := range b.Rows {
		if w.row, err = w.converter.Append(w.row[:0], encoded); err != nil {
			return table.Reject(err)
		}
		if err := w.arranger.Add(ctx, w.row); err != nil {
			return err
		}
	}
	return nil
}

// endFiles makes all rows so far durable.
func (w *rangeWriter) endFiles(ctx context.Context) error {
	if w.arranger != nil {
		files, err := w.arranger.Finish(ctx)
		w.files = append(w.files, files...)
		return err
	}

	open := w.open
	if open == nil {
		return nil
	}
	w.open, w.openRows = nil, 0
	file, err := open.Finish()
	if err == nil {
		w.files = append(w.files, file)
	}
	return err
}

// EndRange wants more until the file is so large that compaction leaves it alone.
func (w *rangeWriter) EndRange(context.Context, int64) (wantsMore bool, err error) {
	if w.arranger != nil {
		return w.arranger.RowBytes() < w.fileBytes*rowBytesPerFileByte, nil
	}
	return len(w.files) == 0 && (w.open == nil || w.open.Weight(w.openRows) < w.fileBytes*3/4), nil
}

func (w *rangeWriter) Commit(ctx context.Context) ([]byte, error) {
	defer context.AfterFunc(ctx, w.cancel)()
	if err := w.endFiles(ctx); err != nil || len(w.files) == 0 {
		return nil, explain(err)
	}

	r := receipt{Format: receiptFormat, Table: w.table.FilePrefix(), Columns: w.layout.IDs(), Spec: w.spec.ID()}
	for _, f := range w.files {
		entry, err := w.table.Describe(f)
		if err != nil {
			return nil, fmt.Errorf("describing %s: %w", f.FilePath(), err)
		}
		r.Files = append(r.Files, entry)
	}

	text, err := json.Marshal(r)
	if err == nil && len(text) > maxReceiptBytes {
		text, err = w.storeReceipt(text)
	}
	w.isCommitted = err == nil
	return text, explain(err)
}

// storeReceipt writes a receipt into a file, and returns one that names the file.
func (w *rangeWriter) storeReceipt(text []byte) ([]byte, error) {
	path, err := w.table.WriteOwnFile(".receipt", func(out io.Writer) error {
		_, err := out.Write(text)
		return err
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(receipt{Format: receiptFormat, Path: path})
}

func (w *rangeWriter) Close() {
	if !w.isCommitted {
		for _, f := range w.files {
			w.table.Remove(f.FilePath())
		}
	}

	if w.arranger != nil {
		w.arranger.Close()
	}
	w.cancel() // so that an upload is abandoned
	if w.open != nil {
		w.open.Discard()
	}
	w.open, w.files = nil, nil
}

// CommitRanges implements [replica.RangeCommitter].
func (t *Target) CommitRanges(ctx context.Context, s *replica.Step, receipts [][]byte, mayOverlap bool) error {
	return t.commitRows(ctx, s, func(c *commit) error {
		if s.Table.IsStaged && c.table.Head() == nil {
			return errNoStaging
		}
		layout, err := layoutOf(c.table, s.Table)
		if err != nil {
			return err
		}

		c.Spec = new(c.table.BranchSpec())
		for _, text := range receipts {
			if err := c.addReceipt(text, layout); err != nil {
				return err
			}
		}

		// Other programs that remove orphans know nothing of loads.
		if hasAll, err := c.table.HasAll(c.Added); err != nil {
			return err
		} else if !hasAll {
			return errLostFile
		}
		if !mayOverlap {
			return nil
		}

		key, err := keyOf(layout, s.Table)
		if err != nil {
			return err
		}
		return c.deleteOverlap(ctx, key)
	})
}

var errLostFile = fmt.Errorf("%w: somebody has removed a file of its load", replica.ErrNeedsLoad)

// addReceipt plans to add the files of a receipt.
func (c *commit) addReceipt(text []byte, layout *rows.Layout) error {
	r, err := c.readReceipt(text)
	if err != nil {
		return err
	}
	spec := c.table.WithSpec(c.Spec).SpecByID(r.Spec)
	if r.Table != c.table.FilePrefix() || !slices.Equal(r.Columns, layout.IDs()) || spec == nil {
		return fmt.Errorf("%w: somebody has replaced it, a column of it or its partitions", replica.ErrNeedsLoad)
	}

	for _, entry := range r.Files {
		f, err := c.table.Described(entry, *spec)
		if err != nil {
			return fmt.Errorf("%w: the receipt of a writer is damaged: %w", replica.ErrNeedsLoad, err)
		}
		c.Added = append(c.Added, f)
	}
	return nil
}

func (c *commit) readReceipt(text []byte) (receipt, error) {
	r, err := replica.DecodeReceipt[receipt](text, receiptFormat)
	if err != nil || r.Path == "" {
		return r, err
	}

	file, err := c.table.OpenOwnFile(r.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, errLostFile
	} else if err != nil {
		return r, err
	}
	text, err = io.ReadAll(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return r, fmt.Errorf("reading %s: %w", r.Path, err)
	}
	return c.readReceipt(text)
}

// deleteOverlap plans to delete the rows that have the keys of the added files.
func (c *commit) deleteOverlap(ctx context.Context, key *rows.Projection) error {
	const keysAtOnce = 100_000
	var keys []string
	deleted := map[*tables.File][]uint32{}
	findKeys := func() error {
		defer func() { keys = keys[:0] }()
		return c.withIndex(ctx, key, func(indexed *keyindex.Table[*tables.File]) error {
			// There are so many keys to look up that it is worth waiting until the index of keys is built.
			index, err := keyindex.Follow(ctx, c.indexes, indexed, func(int64) {})
			if err != nil {
				return err
			}
			return index.Find(keys, func(_ string, at keyindex.Place) { deleted[at.File] = append(deleted[at.File], at.Position) })
		})
	}

	for _, f := range c.Added {
		err := c.table.Read(ctx, f, key.Layout, func(_ uint32, row rows.Row) error {
			if keys = append(keys, string(row)); len(keys) < keysAtOnce {
				return nil
			}
			return findKeys()
		})
		if err != nil {
			return err
		}
	}
	if err := findKeys(); err != nil {
		return err
	}
	return c.deletePositions(ctx, deleted)
}
