package rows

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Read calls visit for each row of a Parquet file, with its position. The row has the columns of the layout; those that
// the file lacks are null. It is valid until visit returns.
func Read(ctx context.Context, in parquet.ReaderAtSeeker, l *Layout, visit func(position uint32, row Row) error) error {
	return reader{}.read(ctx, in, l, visit)
}

// ReadByName is like [Read] for the table formats that find columns by their names. Those have no unit below microseconds, but
// other writers may store timestamps in a type that counts nanoseconds.
func ReadByName(ctx context.Context, in parquet.ReaderAtSeeker, l *Layout, visit func(position uint32, row Row) error) error {
	return reader{usesNames: true}.read(ctx, in, l, visit)
}

// FormError says that a file is in a form that this package does not read.
type FormError string

func (e FormError) Error() string { return string(e) }

// ErrNoFieldIDs is the error of [Read] for a file that only a name mapping assigns to the columns of its table.
const ErrNoFieldIDs = FormError("its columns have no ids, as in a file that was imported. Rewrite it with a query engine")

// CheckFieldIDs returns [ErrNoFieldIDs] if Read would. It reads only the footer.
func CheckFieldIDs(ctx context.Context, in parquet.ReaderAtSeeker) error {
	parquetFile, err := openParquet(ctx, in)
	if err == nil {
		_, err = reader{}.leavesOf(parquetFile, &Layout{})
	}
	return err
}

// reader plans how the columns of a file are read.
type reader struct {
	usesNames bool // in place of ids
}

func (r reader) read(ctx context.Context, in parquet.ReaderAtSeeker, l *Layout, visit func(uint32, Row) error) error {
	groups := &groupReader{ReaderAtSeeker: in}
	parquetFile, err := openParquet(ctx, groups)
	if err != nil {
		return err
	}
	leaves, err := r.leavesOf(parquetFile, l)
	if err != nil {
		return err
	}

	if err := groups.plan(parquetFile, leaves); err != nil {
		return err
	}

	properties := pqarrow.ArrowReadProperties{BatchSize: rowsPerBatch(parquetFile)}
	arrowFile, err := pqarrow.NewFileReader(parquetFile, properties, memory.DefaultAllocator)
	if err != nil {
		return err
	}
	batches, err := arrowFile.GetRecordReader(ctx, leaves, nil)
	if err != nil {
		return err
	}
	defer batches.Release()

	var row Row
	var position uint32
	for batches.Next() {
		batch := batches.RecordBatch()
		read, err := r.planStructReader(l.columns, batch.Schema().Fields(), batch.Column)
		if err != nil {
			return err
		}

		for i := range int(batch.NumRows()) {
			row = read(row[:0], i)
			if err := visit(position, row); err != nil {
				return err
			}
			position++
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}

	if err := batches.Err(); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if int64(position) != parquetFile.NumRows() {
		return fmt.Errorf("only %d of its %d rows could be read", position, parquetFile.NumRows())
	}
	return nil
}

// rowsPerBatch returns how many rows of a file take about batchBytes.
func rowsPerBatch(f *file.Reader) int64 {
	var size int64
	for i := range f.NumRowGroups() {
		size += f.MetaData().RowGroup(i).TotalByteSize()
	}
	return max(1, min(batchRows, batchBytes*f.NumRows()/max(size, 1)))
}

// leavesOf returns the indexes of the file's columns that belong to the layout.
func (r reader) leavesOf(f *file.Reader, l *Layout) (leaves []int, err error) {
	schema := f.MetaData().Schema
	for i := range schema.NumColumns() {
		switch root := schema.ColumnRoot(i); {
		case r.usesNames:
			if indexOfName(l.columns, root.Name(), false) >= 0 {
				leaves = append(leaves, i)
			}
		case root.FieldID() <= 0:
			return nil, ErrNoFieldIDs
		case indexOfID(l.columns, int(root.FieldID())) >= 0:
			leaves = append(leaves, i)
		}
	}

	if leaves == nil {
		leaves = []int{0} // some column must be read to count the rows
	}
	return leaves, nil
}

// readFunc appends the value with an index in an Arrow array.
type readFunc func(dst []byte, index int) []byte

func (r reader) planStructReader(columns []iceberg.NestedField, fields []arrow.Field, arrayOf func(int) arrow.Array) (readFunc, error) {
	readers := make([]readFunc, len(columns))
	for i, column := range columns {
		source := slices.IndexFunc(fields, func(f arrow.Field) bool {
			if r.usesNames {
				return f.Name == column.Name
			}
			id, _ := f.Metadata.GetValue("PARQUET:field_id")
			return id == strconv.Itoa(column.ID)
		})
		if source < 0 {
			readers[i] = func(dst []byte, _ int) []byte { return Row(dst).Append(nil) }
			continue
		}

		var err error
		if readers[i], err = r.planFieldReader(column, arrayOf(source)); err != nil {
			return nil, err
		}
	}

	return func(dst []byte, index int) []byte {
		for _, read := range readers {
			dst = read(dst, index)
		}
		return dst
	}, nil
}

// planFieldReader returns a function that appends whole fields, which may be null.
func (r reader) planFieldReader(column iceberg.NestedField, values arrow.Array) (readFunc, error) {
	read, err := r.planValueReader(column.Type, values)
	return func(dst []byte, index int) []byte {
		if values.IsNull(index) {
			return Row(dst).Append(nil)
		}
		dst, start := beginField(dst)
		return endField(read(dst, index), start)
	}, inColumn(column.Name, err)
}

func (r reader) planValueReader(t iceberg.Type, values arrow.Array) (readFunc, error) {
	if a, isFixed := values.(*array.FixedSizeBinary); isFixed && wasInt96(t, a) {
		return func(dst []byte, i int) []byte { return appendInt(dst, microsOfInt96(a.Value(i))) }, nil
	}

	switch a := values.(type) {
	case *array.Boolean:
		return func(dst []byte, i int) []byte { return connectapi.AppendBool(dst, a.Value(i)) }, nil
	case *array.Int8:
		return integerReader(a.Int8Values(), 1), nil
	case *array.Int16:
		return integerReader(a.Int16Values(), 1), nil
	case *array.Int32:
		return integerReader(a.Int32Values(), 1), nil
	case *array.Int64:
		return integerReader(a.Int64Values(), 1), nil
	case *array.Date32:
		return integerReader(a.Date32Values(), 1), nil
	case *array.Time64:
		return timeReader(a.Time64Values(), a.DataType())
	case *array.Timestamp:
		if r.usesNames && a.DataType().(*arrow.TimestampType).Unit == arrow.Nanosecond {
			return func(dst []byte, i int) []byte { return appendInt(dst, int64(a.Value(i))/1000) }, nil
		}
		return timeReader(a.TimestampValues(), a.DataType())
	case *array.Float32:
		return func(dst []byte, i int) []byte { return appendFloat(dst, float64(a.Value(i))) }, nil
	case *array.Float64:
		return func(dst []byte, i int) []byte { return appendFloat(dst, a.Value(i)) }, nil
	case *array.Decimal128:
		return func(dst []byte, i int) []byte { return appendDecimal(dst, a.Value(i)) }, nil
	case interface{ Value(int) string }:
		return func(dst []byte, i int) []byte { return append(dst, a.Value(i)...) }, nil
	case interface{ Value(int) []byte }:
		return func(dst []byte, i int) []byte { return append(dst, a.Value(i)...) }, nil
	case array.ExtensionArray:
		return r.planValueReader(t, a.Storage())
	case *array.Struct:
		return r.planStructReader(childrenOf(t), a.DataType().(*arrow.StructType).Fields(), a.Field)
	case *array.Map:
		return r.planRepeatedReader(childrenOf(t), a, a.Keys(), a.Items())
	case array.ListLike:
		return r.planRepeatedReader(childrenOf(t), a, a.ListValues())
	}
	return nil, FormError(fmt.Sprintf("values of the type %s can't be read", values.DataType()))
}

func integerReader[T ~int8 | ~int16 | ~int32 | ~int64](values []T, factor int64) readFunc {
	return func(dst []byte, i int) []byte { return appendInt(dst, int64(values[i])*factor) }
}

func timeReader[T ~int64](values []T, t arrow.DataType) (readFunc, error) {
	microseconds := t.(arrow.TemporalWithUnit).TimeUnit().Multiplier().Microseconds()
	if microseconds == 0 {
		return nil, FormError(fmt.Sprintf("values of the type %s are finer than microseconds", t))
	}
	return integerReader(values, microseconds), nil
}

// planRepeatedReader plans a list or a map. Each of its elements has these parts.
func (r reader) planRepeatedReader(columns []iceberg.NestedField, list array.ListLike, parts ...arrow.Array) (_ readFunc, err error) {
	if len(columns) != len(parts) {
		return nil, FormError(fmt.Sprintf("the file has values of the type %s", list.DataType()))
	}

	readers := make([]readFunc, len(parts))
	for i, part := range parts {
		if readers[i], err = r.planFieldReader(columns[i], part); err != nil {
			return nil, err
		}
	}

	return func(dst []byte, index int) []byte {
		start, end := list.ValueOffsets(index)
		for element := start; element < end; element++ {
			for _, read := range readers {
				dst = read(dst, int(element))
			}
		}
		return dst
	}, nil
}
