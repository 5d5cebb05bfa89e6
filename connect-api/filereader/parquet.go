package filereader

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const parquetMagic = "PAR1"

// parquetDecoder reads a Parquet file, with one page of each column in memory.
type parquetDecoder struct {
	file    *file
	parquet *parquet.File
	root    *parquetType

	at      Position
	rows    parquet.Rows // of the row group; nil before it is opened
	buffer  [128]parquet.Row
	pending []parquet.Row
	columns parquetColumns
}

// recoverDamage turns a panic of the library, which trusts some numbers in a file, into an error.
func recoverDamage(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("the Parquet file is damaged: %v", cause)
	}
}

func openParquet(f *file) (_ decoder, err error) {
	defer recoverDamage(&err)
	if err := checkParquetEnds(f); err != nil {
		return nil, err
	}

	const columnBufferBytes = 64 << 10
	d := &parquetDecoder{file: f, at: f.From}
	d.parquet, err = parquet.OpenFile(f, f.Size,
		parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true), parquet.ReadBufferSize(columnBufferBytes))
	if err != nil {
		return nil, &Error{Err: fmt.Errorf("reading the footer of Parquet: %w", err)}
	}

	var expanded int64
	for _, group := range d.parquet.Metadata().RowGroups {
		for _, column := range group.Columns {
			expanded += column.MetaData.TotalUncompressedSize
		}
	}
	if err := f.checkExpansion(expanded); err != nil {
		return nil, err
	}

	d.root, err = parquetStruct(d.parquet.Root())
	d.columns = make(parquetColumns, len(d.parquet.Schema().Columns()))
	return d, err
}

func checkParquetEnds(f *file) error {
	var head [4]byte
	var tail [8]byte
	if _, err := io.ReadFull(f.from(0), head[:]); err != nil {
		return err
	}
	if string(head[:]) != parquetMagic {
		return errors.New("the file is not Parquet, or is encrypted; check input.format")
	}

	if _, err := io.ReadFull(f.from(max(f.Size-int64(len(tail)), 0)), tail[:]); err != nil {
		return err
	}
	footerBytes := int64(binary.LittleEndian.Uint32(tail[:]))
	if string(tail[4:]) != parquetMagic || footerBytes > f.Size {
		return fmt.Errorf("it has no footer: %w", io.ErrUnexpectedEOF)
	}
	if footerBytes > maxBlockBytes {
		return errLargeBlock
	}
	return nil
}

// checkPages refuses a column chunk with a page that the library would need too much memory for.
func (d *parquetDecoder) checkPages(chunk *format.ColumnMetaData) error {
	if chunk.TotalUncompressedSize <= maxBlockBytes {
		return nil
	}

	offset := chunk.DataPageOffset
	if chunk.DictionaryPageOffset > 0 {
		offset = min(offset, chunk.DictionaryPageOffset)
	}
	for end := offset + chunk.TotalCompressedSize; offset < end; {
		section := io.NewSectionReader(d.file, offset, end-offset)
		in := bufio.NewReader(section)
		var header format.PageHeader
		if err := thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(in)).Decode(&header); err != nil {
			return &Error{Err: fmt.Errorf("reading the page at byte %d: %w", offset, err)}
		}
		if header.UncompressedPageSize > maxBlockBytes || header.CompressedPageSize < 0 {
			return errLargeBlock
		}

		read, _ := section.Seek(0, io.SeekCurrent)
		offset += read - int64(in.Buffered()) + int64(header.CompressedPageSize)
	}
	return nil
}

// readRows fills pending, or returns io.EOF.
func (d *parquetDecoder) readRows() (err error) {
	defer recoverDamage(&err)
	groups := d.parquet.RowGroups()
	for d.at.Offset < int64(len(groups)) && d.at.Row >= groups[d.at.Offset].NumRows() {
		d.close()
		d.at = Position{Offset: d.at.Offset + 1}
	}
	if d.at.Offset >= int64(len(groups)) {
		return io.EOF
	}

	if d.rows == nil {
		for _, column := range d.parquet.Metadata().RowGroups[d.at.Offset].Columns {
			if err := d.checkPages(&column.MetaData); err != nil {
				return err
			}
		}
		d.rows = groups[d.at.Offset].Rows()
		for left := d.at.Row; left > 0; left -= int64(len(d.pending)) { // seeking needs the page index, which many files lack
			if err := d.readAtMost(left); err != nil {
				return err
			}
		}
	}
	return d.readAtMost(int64(len(d.buffer)))
}

func (d *parquetDecoder) readAtMost(rows int64) error {
	n, err := d.rows.ReadRows(d.buffer[:min(rows, int64(len(d.buffer)))])
	if n == 0 || err != nil && !errors.Is(err, io.EOF) {
		d.pending = nil
		return &Error{Err: fmt.Errorf("row group %d is damaged: %w", d.at.Offset+1, errors.Join(err, d.rows.Close()))}
	}
	d.pending = d.buffer[:n]
	return nil
}

func (d *parquetDecoder) next(r *Record) (err error) {
	if len(d.pending) == 0 {
		if err := d.readRows(); err != nil {
			return err
		}
	}

	defer recoverDamage(&err)
	d.pending[0].Range(func(column int, values []parquet.Value) bool {
		d.columns[column] = values
		return true
	})
	for _, field := range d.root.children {
		r.endField(field.append(r.Value, d.columns))
	}

	d.pending = d.pending[1:]
	d.at.Row++
	if len(r.Value) > d.file.maxRecordBytes() {
		return brokenRow(0, nil, fmt.Errorf("row %d of row group %d: %w", d.at.Row, d.at.Offset+1, d.file.errTooLong()))
	}
	return nil
}

func (d *parquetDecoder) schema() *connectapi.Schema { return d.root.schema }
func (d *parquetDecoder) position() Position         { return d.at }

func (d *parquetDecoder) close() {
	if d.rows != nil {
		_ = d.rows.Close() // nothing was written
		d.rows = nil
	}
}
