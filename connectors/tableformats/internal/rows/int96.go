package rows

import (
	"context"
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/iceberg-go"
)

// These are the numbers of two physical types in a footer.
const int96Type, fixedBytesType = 3, 7

// openParquet opens a file so that its INT96 timestamps, which Spark writes, are read as their 12 bytes. Arrow would make
// nanoseconds of them, which only reach from 1677 to 2262. The pages of the two types are the same.
func openParquet(ctx context.Context, in parquet.ReaderAtSeeker) (*file.Reader, error) {
	f, err := file.NewParquetReader(in)
	if err != nil {
		return nil, err
	}

	footer, hasInt96 := f.MetaData(), false
	for _, element := range footer.FileMetaData.Schema {
		if element.Type != nil && *element.Type == int96Type {
			*element.Type, element.TypeLength, hasInt96 = fixedBytesType, new(int32(parquet.Int96SizeBytes)), true
		}
	}
	if !hasInt96 {
		return f, nil
	}

	footer.FileMetaData.KeyValueMetadata = nil // which may have Arrow's schema
	for _, group := range footer.RowGroups {
		for _, chunk := range group.Columns {
			if m := chunk.MetaData; m != nil && m.Type == int96Type {
				m.Type, m.Statistics = fixedBytesType, nil
			}
		}
	}

	encoded, err := footer.Serialize(ctx)
	if err != nil {
		return nil, err
	}
	changed, err := metadata.NewFileMetaData(encoded, nil)
	if err != nil {
		return nil, err
	}
	changed.SetSourceFileSize(footer.GetSourceFileSize())
	return file.NewParquetReader(in, file.WithMetadata(changed))
}

// wasInt96 reports whether the values of a column are timestamps that openParquet has turned into bytes.
func wasInt96(column iceberg.Type, values *array.FixedSizeBinary) bool {
	isTimestamp := column == iceberg.PrimitiveTypes.Timestamp || column == iceberg.PrimitiveTypes.TimestampTz
	return isTimestamp && values.DataType().(*arrow.FixedSizeBinaryType).ByteWidth == parquet.Int96SizeBytes
}

// microsOfInt96 converts the nanoseconds of a day, followed by its Julian number.
func microsOfInt96(b []byte) int64 {
	const julianEpoch, microsPerDay = 2_440_588, 24 * 60 * 60 * 1_000_000
	nanos, day := int64(binary.LittleEndian.Uint64(b)), int64(int32(binary.LittleEndian.Uint32(b[8:])))
	return (day-julianEpoch)*microsPerDay + nanos/1000
}
