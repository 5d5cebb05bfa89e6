package tables

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table/dv"
)

// HasVectors reports whether rows of the table are deleted with deletion vectors, as format version 3 demands.
func (t *Table) HasVectors() bool {
	return t.Metadata().FormatVersion() >= 3
}

// IsVector reports whether a delete file is a deletion vector. Several of them may be in one Puffin file.
func IsVector(f iceberg.DataFile) bool {
	return f.FileFormat() == iceberg.PuffinFile
}

// fileID tells apart the files of a table, also the vectors in one Puffin file.
type fileID struct {
	path   string
	offset int64
}

func idOf(f iceberg.DataFile) fileID {
	return fileID{f.FilePath(), valueOf(f.ContentOffset())}
}

func idsOf(files []*File) map[fileID]bool {
	ids := map[fileID]bool{}
	for _, f := range files {
		ids[idOf(f)] = true
	}
	return ids
}

// SizeOf returns the bytes that a file takes. Those of a vector are a part of its Puffin file.
func SizeOf(f iceberg.DataFile) int64 {
	if IsVector(f) {
		return valueOf(f.ContentSizeInBytes())
	}
	return f.FileSizeBytes()
}

// Vector has all deleted rows of a data file.
type Vector struct {
	Of        iceberg.DataFile
	Positions *roaring.Bitmap
}

// WriteVectors writes vectors into one Puffin file. The commit must remove the earlier vectors of their data files (I5).
func (tx *Transaction) WriteVectors(ctx context.Context, t *Table, vectors []Vector) ([]iceberg.DataFile, error) {
	w := dv.NewDVWriter(t.fs, func(id int32) *iceberg.PartitionSpec { return t.Metadata().PartitionSpecByID(int(id)) })
	for _, v := range vectors {
		positions, err := widen(v.Positions)
		if err != nil {
			return nil, fmt.Errorf("encoding the deletion vector of %s: %w", v.Of.FilePath(), err)
		}
		w.Load(v.Of.FilePath(), positions, v.Of.SpecID(), v.Of.Partition())
	}

	path := t.locations.NewDataLocation(t.newFileName(".puffin"), "")
	files, err := w.Flush(ctx, path)
	if err != nil {
		t.Remove(path)
		return nil, fmt.Errorf("writing %s: %w", path, err)
	}
	if len(files) > 0 {
		tx.keep(files[0]) // all have the same path
	}
	return files, nil
}

// widen returns positions as the library's bitmap of 64 bits. That is encoded as the number of its bitmaps of 32 bits, and
// each of them after its upper bits.
func widen(positions *roaring.Bitmap) (*dv.RoaringPositionBitmap, error) {
	encoded := bytes.NewBuffer(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, 1), 0))
	if _, err := positions.WriteTo(encoded); err != nil {
		return nil, err
	}
	return dv.DeserializeRoaringPositionBitmap(encoded.Bytes())
}

// readVectors sets the positions of vectors that are in one Puffin file.
func (t *Table) readVectors(vectors []*File) error {
	var files []iceberg.DataFile
	for _, v := range vectors {
		files = append(files, v.DataFile)
	}
	bitmaps, err := dv.ReadDVs(t.ctx, t.cachedFS(), files)
	if err != nil {
		return fmt.Errorf("reading %s: %w", files[0].FilePath(), err)
	}

	for i, v := range vectors {
		v.Positions = Positions{}
		positions := v.Positions.In(valueOf(v.ReferencedDataFile()))
		for position := range bitmaps[i].Positions() {
			if position > math.MaxUint32 {
				return fmt.Errorf("%s deletes row %d of a file, which is %w", v.FilePath(), position, ErrUnsupported)
			}
			positions.Add(uint32(position))
		}
	}
	return nil
}
