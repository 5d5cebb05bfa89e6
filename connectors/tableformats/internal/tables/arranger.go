package tables

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/sorting"
)

// MaxFileRows keeps the positions in a file within 32 bits, however well its rows compress.
const MaxFileRows = 1 << 30

// Arranger writes rows into data files of the target size, by partition and in the table's sort order. It sorts the rows on the
// local disk, and then writes one file at a time. So its memory does not depend on the number of rows or partitions.
type Arranger struct {
	// OnRow, unless it is nil, is told for each row that is written how many were added before it.
	OnRow func(ordinal uint64)

	table       *Table
	layout      *rows.Layout
	partition   Partition // its values are those of all rows, unless there is a partitioner
	partitioner *rows.Partitioner
	order       *rows.Order // may be nil
	fileBytes   int64

	sorter   sorting.Sorter
	key      []byte // the partition as a field, the key of the order, and the ordinal
	count    uint64
	rowBytes int64

	open     *FileWriter // nil between files
	openKey  []byte      // of its partition
	openRows int
	files    []iceberg.DataFile
	uploads  uploads
}

// NewArranger returns an arranger for the partitions of a spec. It must be closed.
func (t *Table) NewArranger(spec iceberg.PartitionSpec, layout *rows.Layout) (_ *Arranger, err error) {
	a := t.NewArrangerIn(Partition{Spec: spec.ID()}, layout)
	a.fileBytes = t.TargetFileSize()
	if !spec.IsUnpartitioned() {
		if a.partitioner, err = rows.NewPartitioner(layout, spec); err != nil {
			return nil, fmt.Errorf("the partitions of table %s are %w: %w", t.Name, ErrUnsupported, err)
		}
	}
	return a, nil
}

// NewArrangerIn is like NewArranger for rows that are all in one partition, and that the caller has found to fit into one file.
func (t *Table) NewArrangerIn(partition Partition, layout *rows.Layout) *Arranger {
	return &Arranger{table: t, layout: layout, partition: partition, order: t.Order(layout), fileBytes: math.MaxInt64}
}

// Order returns the table's sort order for rows of a layout, or nil if there is none that they can have.
func (t *Table) Order(layout *rows.Layout) *rows.Order {
	return rows.NewOrder(layout, fieldsOf(t.SortOrder()))
}

func fieldsOf(order table.SortOrder) (fields []table.SortField) {
	for _, f := range order.Fields() {
		fields = append(fields, f)
	}
	return fields
}

// Reorders reports whether the rows are written in another order than they are added.
func (a *Arranger) Reorders() bool { return a.partitioner != nil || a.order != nil }

// RowBytes returns the size of the rows so far, before compression.
func (a *Arranger) RowBytes() int64 { return a.rowBytes }

// Add adds a row, and does not keep it.
func (a *Arranger) Add(ctx context.Context, row rows.Row) error {
	ordinal := a.count
	a.count, a.rowBytes = a.count+1, a.rowBytes+int64(len(row))
	if !a.Reorders() {
		return a.write(nil, row)
	}

	var partition []byte
	if a.partitioner != nil {
		partition = a.partitioner.KeyOf(row)
	}
	if a.key = rows.Row(a.key[:0]).Append(partition); a.order != nil {
		a.key = a.order.AppendKey(a.key, row)
	}
	a.key = binary.BigEndian.AppendUint64(a.key, ordinal)
	return a.sorter.Add(ctx, a.key, row)
}

// Finish makes all rows durable, and returns their files in the order in which they were written. They are then the caller's.
func (a *Arranger) Finish(ctx context.Context) ([]iceberg.DataFile, error) {
	err := a.sorter.Drain(ctx, func(key, row []byte) error {
		if a.OnRow != nil {
			a.OnRow(binary.BigEndian.Uint64(key[len(key)-8:]))
		}
		return a.write(rows.Row(key).Field(0), row)
	})
	if err == nil {
		err = a.endFile()
	}
	if err == nil {
		err = a.uploads.wait()
	}
	if err != nil {
		return nil, err
	}

	files := a.files
	a.files = nil
	return files, nil
}

func (a *Arranger) write(partition []byte, row rows.Row) error {
	isFull := a.open != nil && (a.open.Weight(a.openRows) >= a.fileBytes || a.openRows == MaxFileRows)
	if isFull || a.open != nil && !bytes.Equal(partition, a.openKey) {
		if err := a.endFile(); err != nil {
			return err
		}
	}
	if a.open == nil {
		if err := a.beginFile(partition, row); err != nil {
			return err
		}
	}

	a.openRows++
	return a.open.Rows.Add(row)
}

func (a *Arranger) beginFile(key []byte, first rows.Row) (err error) {
	partition := a.partition
	if a.partitioner != nil {
		partition.Values = a.partitioner.Values(bytes.Clone(first)) // a value may point into the row
	}
	if a.open, err = a.table.NewFileWriter(iceberg.EntryContentData, partition, a.layout); err != nil {
		return err
	}

	if a.openKey, a.openRows = append(a.openKey[:0], key...), 0; a.order != nil {
		a.open.args.SortOrderID, a.open.Rows.GroupBytes = a.table.SortOrder().OrderID(), rows.SortedGroupBytes
	}
	return nil
}

func (a *Arranger) endFile() error {
	open := a.open
	if open == nil {
		return nil
	}

	a.open = nil
	file, err := a.uploads.finish(open)
	if err == nil {
		a.files = append(a.files, file)
	}
	return err
}

// Close removes the files that Finish has not returned.
func (a *Arranger) Close() {
	if a.sorter.Close(); a.open != nil {
		a.open.Discard()
	}
	_ = a.uploads.wait() // the files are removed anyway
	for _, f := range a.files {
		a.table.Remove(f.FilePath())
	}
	a.open, a.files = nil, nil
}

// Finish is like [Arranger.Finish] for files that are removed if no commit of the transaction names them.
func (tx *Transaction) Finish(ctx context.Context, a *Arranger) ([]iceberg.DataFile, error) {
	files, err := a.Finish(ctx)
	tx.keep(files...)
	return files, err
}
