package parquetwrite

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// CalendarKey and CalendarValue are an entry of a footer's metadata, which tells Spark that the dates of the file are in the
// proleptic Gregorian calendar. Spark has no other sign for that than a version of its own from 3.0.0 on. Without the entry,
// Spark 3 fails at a date before 1582-10-15 or a timestamp before 1900, or is set to shift those as if they were Julian.
const CalendarKey, CalendarValue = "org.apache.spark.version", "3.0.0"

// Writer writes a file. Give each column the values of the same rows, and then call EndRows. A row group is in memory, with its pages
// compressed, until it ends. After an error the file is of no use.
type Writer struct {
	Columns []Column // one for each leaf of the schema

	out     io.Writer
	codec   Codec
	footer  footer
	written int64
	rows    int64 // of the present row group
	err     error

	// All columns use this memory in turn.
	page, levels, compressed []byte
	dense                    Values
	frames                   frameWriter
}

// NewWriter returns a writer that writes nothing before its first row group ends. The version is that of the program.
func NewWriter(out io.Writer, s *Schema, codec Codec, version string) *Writer {
	w := &Writer{Columns: make([]Column, len(s.Leaves)), out: out, codec: codec}
	w.footer = footer{Version: 1, Schema: s.elements, CreatedBy: "penstock version " + version}
	w.footer.Metadata = []format.KeyValue{{Key: CalendarKey, Value: CalendarValue}}
	for i := range s.Leaves {
		w.Columns[i] = Column{Leaf: &s.Leaves[i], file: w}
		w.Columns[i].beginChunk()
		w.footer.ColumnOrders = append(w.footer.ColumnOrders, format.ColumnOrder{Value: &format.TypeDefinedOrder{}})
	}
	return w
}

// EndRows counts the rows that the columns have got since its last call, and returns any error so far.
func (w *Writer) EndRows(count int) error {
	w.rows += int64(count)
	return w.err
}

// Written returns the size of the row groups that have ended.
func (w *Writer) Written() int64 { return w.written }

// Buffered returns about how many bytes the present row group takes in memory.
func (w *Writer) Buffered() (size int64) {
	for i := range w.Columns {
		size += int64(w.Columns[i].size())
	}
	return size
}

func (w *Writer) fail(err error) { w.err = cmp.Or(w.err, err) }

func (w *Writer) write(data []byte) {
	if w.err == nil && len(data) > 0 {
		_, w.err = w.out.Write(data)
	}
	w.written += int64(len(data))
}

func (w *Writer) begin() {
	if w.written == 0 {
		w.write([]byte(magic))
	}
}

// EndGroup writes the present row group, unless that is empty.
func (w *Writer) EndGroup() error {
	if w.rows == 0 {
		return w.err
	}

	w.begin()
	group := format.RowGroup{NumRows: w.rows, FileOffset: w.written, Ordinal: int16(len(w.footer.RowGroups))}
	for i := range w.Columns {
		c := &w.Columns[i]
		chunk := c.endChunk()
		if c.MaxRepetition == 0 && chunk.NumValues != w.rows {
			w.fail(fmt.Errorf("the column %s has %d values for %d rows", strings.Join(c.Path, "."), chunk.NumValues, w.rows))
		}

		group.Columns = append(group.Columns, format.ColumnChunk{MetaData: chunk})
		group.TotalByteSize += chunk.TotalUncompressedSize
		group.TotalCompressedSize += chunk.TotalCompressedSize
	}

	w.footer.RowGroups, w.footer.NumRows, w.rows = append(w.footer.RowGroups, group), w.footer.NumRows+w.rows, 0
	return w.err
}

// Close writes the rest of the file, and returns its footer in Thrift's encoding. It does not close the output.
func (w *Writer) Close() ([]byte, error) {
	if err := w.EndGroup(); err != nil {
		return nil, err
	}
	encoded, err := thrift.Marshal(new(thrift.CompactProtocol), &w.footer)
	if err != nil {
		return nil, fmt.Errorf("encoding the footer: %w", err)
	}

	w.begin()
	w.write(append(binary.LittleEndian.AppendUint32(encoded, uint32(len(encoded))), magic...))
	return encoded, w.err
}
