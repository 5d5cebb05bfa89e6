package parquetwrite

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
)

// AppendFile adds the row groups of a file that a Writer with the same schema has written. It decodes no page.
func (w *Writer) AppendFile(file io.ReaderAt, size int64) error {
	f, end, err := readFooter(file, size)
	if err := cmp.Or(err, w.EndGroup()); err != nil {
		return err
	}

	w.begin()
	start := int64(len(magic))
	shift := w.written - start
	for _, group := range f.RowGroups {
		group.FileOffset, group.Ordinal = group.FileOffset+shift, int16(len(w.footer.RowGroups))
		for i := range group.Columns {
			chunk := &group.Columns[i].MetaData
			if chunk.DataPageOffset += shift; chunk.DictionaryPageOffset != 0 {
				chunk.DictionaryPageOffset += shift
			}
		}
		w.footer.RowGroups = append(w.footer.RowGroups, group)
	}

	copied, err := io.Copy(w.out, io.NewSectionReader(file, start, end-start))
	w.written, w.footer.NumRows = w.written+copied, w.footer.NumRows+f.NumRows
	w.fail(err)
	return w.err
}

// readFooter returns the footer of a file, and the offset at which it begins.
func readFooter(file io.ReaderAt, size int64) (f footer, start int64, err error) {
	var length [4]byte
	end := size - int64(len(magic)+len(length))
	if end >= 0 {
		_, err = file.ReadAt(length[:], end)
	}
	if start = end - int64(binary.LittleEndian.Uint32(length[:])); start < 0 || err != nil {
		return f, 0, cmp.Or(err, errors.New("a Parquet file has no footer"))
	}

	encoded := make([]byte, end-start)
	if _, err = file.ReadAt(encoded, start); err == nil {
		err = thrift.Unmarshal(new(thrift.CompactProtocol), encoded, &f)
	}
	if err != nil {
		return f, 0, fmt.Errorf("reading the footer of a Parquet file: %w", err)
	}
	return f, start, nil
}
