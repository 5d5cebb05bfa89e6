package parquetfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

const (
	magic = "PAR1"

	// maxPageBytes limits a page after decompression, and the footer.
	maxPageBytes = 64 << 20
)

// ErrNotParquet is the error for a file that does not begin as Parquet does.
var ErrNotParquet = errors.New("the file is not Parquet, or is encrypted")

// RefusalError is about a file that may well be valid, but that has a feature or a size which is not supported.
type RefusalError struct{ error }

func (e *RefusalError) Unwrap() error { return e.error }

var errLargePage = &RefusalError{fmt.Errorf("a page has more than %d MiB; write the file with smaller ones", maxPageBytes>>20)}

// File is an open file. The library's part of it has only the schema and the numbers of rows. A column is read in one row group at a
// time, from its start. A File is not safe for concurrent use, and the library may panic on a damaged one.
type File struct {
	*parquet.File

	// Leaves has the definitions of the leaf columns. The library drops some of their logical types.
	Leaves []format.SchemaElement

	CreatedBy string // the program that has written the file

	plain *plainFile
}

// Open opens a file. checkExpansion, unless it is nil, is called with the size of the pages after decompression, and may refuse
// it. The error for a file without a footer wraps io.ErrUnexpectedEOF or io.EOF.
func Open(in io.ReaderAt, size int64, checkExpansion func(bytes int64) error) (*File, error) {
	stored := io.NewSectionReader(in, 0, size)
	footer, err := readFooter(stored)
	if err != nil {
		return nil, err
	}

	f := &File{Leaves: slices.DeleteFunc(slices.Clone(footer.Schema), func(e format.SchemaElement) bool {
		return !e.Type.Valid || e.NumChildren.V > 0
	})}
	f.CreatedBy = footer.CreatedBy
	f.plain = &plainFile{stored: stored, columns: make([]pageStream, len(f.Leaves)), checkExpansion: checkExpansion}
	if err := f.plain.describe(footer); err != nil {
		return nil, err
	}

	f.File, err = parquet.OpenFile(f.plain, f.plain.size(),
		parquet.SkipMagicBytes(true), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		//nolint:errorlint // a wrapped io.EOF would mean a missing footer
		return nil, fmt.Errorf("the schema of Parquet can't be read: %s", err.Error())
	}
	return f, nil
}

// Uses reports whether a column of the file is compressed with a codec.
func (f *File) Uses(codec format.CompressionCodec) bool {
	return slices.ContainsFunc(f.plain.chunks, func(c chunk) bool { return c.Codec == codec })
}

// Bounds returns the lowest and the highest value of a leaf column in each row group, in the plain encoding. It reports false if
// the file does not tell them all.
func (f *File) Bounds(leaf int) (bounds [][]byte, areKnown bool) {
	for i := leaf; i < len(f.plain.chunks); i += len(f.Leaves) {
		switch c := f.plain.chunks[i]; {
		case len(c.Statistics.MinValue) > 0 && len(c.Statistics.MaxValue) > 0:
			bounds = append(bounds, c.Statistics.MinValue, c.Statistics.MaxValue)
		case c.Statistics.NullCount != c.NumValues:
			return nil, false
		}
	}
	return bounds, true
}

// Close frees the file. It does not close its reader.
func (f *File) Close() { f.plain.codecs.close() }

// footer has what a reader needs of a file's metadata. The library's own type refuses a key that has no value.
type footer struct {
	Schema    []format.SchemaElement `thrift:"2,required"`
	RowGroups []struct {
		Columns []struct {
			FilePath string `thrift:"1,optional"`
			MetaData chunk  `thrift:"3,optional"`
		} `thrift:"1,required"`
		NumRows int64 `thrift:"3,required"`
	} `thrift:"4,required"`
	CreatedBy  string                `thrift:"6,optional"`
	Encryption thrift.Null[struct{}] `thrift:"8,optional"`
}

// chunk describes the pages of one column in one row group.
type chunk struct {
	Type                  format.Type             `thrift:"1,required"`
	Codec                 format.CompressionCodec `thrift:"4,required"`
	NumValues             int64                   `thrift:"5,required"`
	TotalUncompressedSize int64                   `thrift:"6,required"`
	TotalCompressedSize   int64                   `thrift:"7,required"`
	DataPageOffset        int64                   `thrift:"9,required"`
	DictionaryPageOffset  int64                   `thrift:"11,optional"`

	Statistics struct {
		NullCount int64  `thrift:"3,optional"`
		MaxValue  []byte `thrift:"5,optional"`
		MinValue  []byte `thrift:"6,optional"`
	} `thrift:"12,optional"`
}

func readFooter(stored *io.SectionReader) (*footer, error) {
	var head [4]byte
	var tail [8]byte
	if _, err := stored.ReadAt(head[:], 0); err != nil {
		return nil, err
	}
	if string(head[:]) != magic {
		return nil, ErrNotParquet
	}

	end := max(stored.Size()-int64(len(tail)), 0)
	if n, err := stored.ReadAt(tail[:], end); n < len(tail) {
		return nil, err
	}
	size := int64(binary.LittleEndian.Uint32(tail[:]))
	if string(tail[4:]) != magic || size > end {
		return nil, fmt.Errorf("it has no footer: %w", io.ErrUnexpectedEOF)
	}
	if size > maxPageBytes {
		return nil, &RefusalError{fmt.Errorf("the footer has more than %d MiB; write the file with larger row groups", maxPageBytes>>20)}
	}

	encoded := make([]byte, size)
	if _, err := stored.ReadAt(encoded, end-size); err != nil {
		return nil, err
	}
	var f footer
	if err := thrift.NewDecoder(new(thrift.CompactProtocol).NewReaderFromBytes(encoded)).Decode(&f); err != nil {
		//nolint:errorlint // a wrapped io.EOF would mean a missing footer
		return nil, fmt.Errorf("the footer of Parquet is damaged: %s", err.Error())
	}
	if f.Encryption.Valid {
		return nil, &RefusalError{errors.New("the Parquet file has encrypted columns; write it without encryption")}
	}
	return &f, nil
}
