package encoding

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	parquetformat "github.com/parquet-go/parquet-go/format"
)

const (
	// MaxStatistics is the most bytes that the minimum and maximum of a column chunk may have together. The Java
	// implementation of Parquet has the same limit.
	MaxStatistics = 4096

	// indexedBytes is how many bytes of a minimum or maximum the column index holds.
	indexedBytes = parquet.DefaultColumnIndexSizeLimit
)

// closeWriter ends the Parquet file. The library stores whole values as minimum and maximum in the footer, so the end of
// the file is held back until long ones have been removed from it.
func (e *parquetEncoder) closeWriter() error {
	if err := e.writer.Flush(); err != nil {
		return err
	}

	var heldBack bytes.Buffer
	out := e.out.w
	e.out.w = &heldBack
	if err := e.writer.Close(); err != nil {
		return err
	}

	end, meta := heldBack.Bytes(), e.writer.File().Metadata()
	if isChanged, indexBytes := removeLongStatistics(meta); isChanged {
		var err error
		if end, err = replaceFooter(end, meta, indexBytes); err != nil {
			return err
		}
	}
	_, err := out.Write(end)
	return err
}

// removeLongStatistics removes the minimum and maximum of column chunks where they are long, and reports whether it has
// changed anything. If the page index has such a maximum too, the file loses that index, whose size is then returned.
func removeLongStatistics(meta *parquetformat.FileMetaData) (isChanged bool, indexBytes int) {
	isIndexLong := false
	for chunk := range chunks(meta) {
		stats := &chunk.MetaData.Statistics
		if len(stats.MinValue)+len(stats.MaxValue) <= MaxStatistics {
			continue
		}

		// The index rounds a maximum up to shorten it. That is impossible if all bytes it would keep are 0xff.
		if len(stats.MaxValue) > indexedBytes && allOnes(stats.MaxValue[:indexedBytes]) {
			isIndexLong = true
		}
		stats.MinValue, stats.MaxValue, isChanged = nil, nil, true
	}

	if isIndexLong { // parquet-go cannot read a file where only some columns have an index
		for chunk := range chunks(meta) {
			indexBytes += int(chunk.ColumnIndexLength + chunk.OffsetIndexLength)
			chunk.ColumnIndexOffset, chunk.ColumnIndexLength, chunk.OffsetIndexOffset, chunk.OffsetIndexLength = 0, 0, 0, 0
		}
	}
	return isChanged, indexBytes
}

// chunks returns the column chunks of all row groups.
func chunks(meta *parquetformat.FileMetaData) iter.Seq[*parquetformat.ColumnChunk] {
	return func(yield func(*parquetformat.ColumnChunk) bool) {
		for i := range meta.RowGroups {
			for j := range meta.RowGroups[i].Columns {
				if !yield(&meta.RowGroups[i].Columns[j]) {
					return
				}
			}
		}
	}
}

func allOnes(b []byte) bool {
	return len(bytes.Trim(b, "\xff")) == 0
}

// replaceFooter returns the end of a Parquet file with another footer, and without the indexBytes before the old one.
// Behind the footer are its length, in 4 bytes, and the 4 bytes "PAR1".
func replaceFooter(end []byte, meta *parquetformat.FileMetaData, indexBytes int) ([]byte, error) {
	const trailer = 8
	length := int(binary.LittleEndian.Uint32(end[len(end)-trailer:])) + indexBytes
	start := len(end) - trailer - length
	if start < 0 {
		return nil, fmt.Errorf("the footer has %d bytes, but only %d were written", length, len(end)-trailer)
	}

	footer, err := thrift.Marshal(new(thrift.CompactProtocol), meta)
	if err != nil {
		return nil, fmt.Errorf("encoding the footer: %w", err)
	}
	end = append(end[:start], footer...)
	end = binary.LittleEndian.AppendUint32(end, uint32(len(footer)))
	return append(end, "PAR1"...), nil
}
