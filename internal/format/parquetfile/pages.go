package parquetfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// chunkSpan is the room that each column chunk has in a [plainFile].
const chunkSpan = 1 << 40

// plainFile presents a file as one without compression. Its column chunk i begins at the offset (i+1)*chunkSpan, and a footer
// that says so follows the last one. Pages are decompressed while they are read.
type plainFile struct {
	stored  *io.SectionReader
	chunks  []chunk
	columns []pageStream // one for each column, in its present chunk
	tail    []byte       // the footer, its size and the magic

	codecs         pageCodecs
	expanded       int64
	checkExpansion func(bytes int64) error // may be nil
}

// describe sets the chunks and the tail.
func (p *plainFile) describe(footer *footer) error {
	plain := format.FileMetaData{Version: 1, Schema: footer.Schema}

	var declared int64
	for _, group := range footer.RowGroups {
		if len(group.Columns) != len(p.columns) {
			return errors.New("the Parquet file is damaged: a row group does not have the columns of the schema")
		}

		plainGroup := format.RowGroup{NumRows: group.NumRows}
		for _, column := range group.Columns {
			if column.FilePath != "" {
				return errors.New("the Parquet file only describes other files, which have the rows; exclude it")
			}
			p.chunks = append(p.chunks, column.MetaData)
			declared += column.MetaData.TotalUncompressedSize
			plainGroup.Columns = append(plainGroup.Columns, format.ColumnChunk{MetaData: format.ColumnMetaData{
				Type:                column.MetaData.Type,
				NumValues:           column.MetaData.NumValues,
				DataPageOffset:      int64(len(p.chunks)) * chunkSpan,
				TotalCompressedSize: chunkSpan,
			}})
		}
		plain.RowGroups = append(plain.RowGroups, plainGroup)
	}

	encoded, err := thrift.Marshal(new(thrift.CompactProtocol), &plain)
	p.tail = append(binary.LittleEndian.AppendUint32(encoded, uint32(len(encoded))), magic...)
	return errors.Join(err, p.checkSize(declared))
}

func (p *plainFile) checkSize(expanded int64) error {
	if p.checkExpansion == nil {
		return nil
	}
	if err := p.checkExpansion(expanded); err != nil {
		return &RefusalError{err}
	}
	return nil
}

func (p *plainFile) tailOffset() int64 { return int64(len(p.chunks)+1) * chunkSpan }

func (p *plainFile) size() int64 { return p.tailOffset() + int64(len(p.tail)) }

// ReadAt implements io.ReaderAt. Each chunk must be read once, from its start.
func (p *plainFile) ReadAt(b []byte, offset int64) (n int, err error) {
	if offset >= p.tailOffset() {
		return bytes.NewReader(p.tail).ReadAt(b, offset-p.tailOffset())
	}

	index := int(offset/chunkSpan) - 1
	s := &p.columns[index%len(p.columns)]
	if offset%chunkSpan == 0 {
		p.begin(s, &p.chunks[index], offset)
	}
	if offset != s.offset {
		return 0, errors.New("a page refers to a dictionary that does not precede it")
	}

	for n < len(b) && s.err == nil {
		if len(s.unread) == 0 {
			s.page, s.err = p.readPage(s)
			s.unread = s.page
		}

		copied := copy(b[n:], s.unread)
		if n, s.unread = n+copied, s.unread[copied:]; len(s.unread) == 0 {
			freeBuffer(s.page)
			s.page, s.unread = nil, nil
		}
	}
	s.offset += int64(n)
	return n, s.err
}

// pageStream is a place in the pages of a column chunk.
type pageStream struct {
	in      *bufio.Reader
	headers *thrift.Decoder
	codec   format.CompressionCodec
	values  int64 // that the pages yet to be read must have

	offset int64  // of unread in the plainFile
	page   []byte // from takeBuffer
	unread []byte // the rest of page
	err    error
}

func (p *plainFile) begin(s *pageStream, chunk *chunk, offset int64) {
	const bufferBytes = 64 << 10
	start := chunk.DataPageOffset
	if dictionary := chunk.DictionaryPageOffset; dictionary > 0 && (dictionary < start || start == 0) {
		start = dictionary
	}

	// The count of values ends a chunk, since old versions of parquet-mr understate its size.
	in := bufio.NewReaderSize(io.NewSectionReader(p.stored, start, p.stored.Size()), int(min(chunk.TotalCompressedSize, bufferBytes)))
	*s = pageStream{
		in:      in,
		headers: thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(in)),
		codec:   chunk.Codec,
		values:  chunk.NumValues,
		offset:  offset,
	}
}

// readPage returns the next page with its header, both without compression, or io.EOF.
func (p *plainFile) readPage(s *pageStream) ([]byte, error) {
	if s.values <= 0 {
		return nil, io.EOF
	}

	var header format.PageHeader
	if err := s.headers.Decode(&header); err != nil {
		//nolint:errorlint // a wrapped io.EOF would end the chunk
		return nil, fmt.Errorf("the header of a page can't be read: %s", err.Error())
	}
	stored, err := p.readStored(s, &header)
	if err != nil {
		return nil, err
	}
	defer freeBuffer(stored)

	values, levelBytes, codec := int32(0), 0, s.codec
	switch v2 := &header.DataPageHeaderV2.V; header.Type {
	case format.IndexPage:
		return nil, nil
	case format.DataPage:
		values = header.DataPageHeader.V.NumValues
	case format.DataPageV2: // its levels are never compressed
		values, levelBytes = v2.NumValues, int(v2.RepetitionLevelsByteLength)+int(v2.DefinitionLevelsByteLength)
		if v2.IsCompressed.Valid && !v2.IsCompressed.V {
			codec = format.Uncompressed
		}
	}

	size := int(header.UncompressedPageSize)
	switch s.values -= int64(values); {
	case levelBytes < 0 || levelBytes > min(len(stored), size) || s.values < 0:
		return nil, errors.New("the header of a page contradicts the page or the footer")
	case max(values, header.DictionaryPageHeader.V.NumValues) > maxPageBytes:
		return nil, errLargePage
	case codec == format.Uncompressed:
		size = len(stored)
	}

	header.CompressedPageSize, header.UncompressedPageSize, header.CRC = int32(size), int32(size), 0
	encoded, err := thrift.Marshal(new(thrift.CompactProtocol), &header)
	if err != nil {
		return nil, err
	}
	page := takeBuffer(len(encoded) + size)
	content := page[copy(page, encoded):]
	copy(content, stored[:levelBytes])
	if err := p.codecs.decompress(codec, content[levelBytes:], stored[levelBytes:]); err != nil {
		return nil, err
	}
	return page, nil
}

// readStored returns the bytes that follow the header of a page.
func (p *plainFile) readStored(s *pageStream, header *format.PageHeader) ([]byte, error) {
	storedSize, size := int64(header.CompressedPageSize), int64(header.UncompressedPageSize)
	if storedSize < 0 || storedSize > p.stored.Size() || size < 0 {
		return nil, errors.New("the header of a page has a wrong size")
	}
	if size > maxPageBytes || storedSize > 2*maxPageBytes {
		return nil, errLargePage
	}
	p.expanded += size
	if err := p.checkSize(p.expanded); err != nil {
		return nil, err
	}

	stored := takeBuffer(int(storedSize))
	if _, err := io.ReadFull(s.in, stored); err != nil {
		return nil, errors.New("the file ends within a page")
	}
	if header.CRC != 0 && uint32(header.CRC) != crc32.ChecksumIEEE(stored) {
		return nil, errors.New("the checksum of a page is wrong")
	}
	return stored, nil
}
