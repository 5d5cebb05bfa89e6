package parquetfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"
)

var errPageSize = errors.New("it does not have the size that its header states")

// pageCodecs decompresses the pages of Parquet. The zero value is ready to use.
type pageCodecs struct {
	gzip   gzip.Reader
	brotli brotli.Reader
	zstd   *zstd.Decoder
}

// decompress fills page. It returns an error unless the stored bytes yield exactly that many.
func (c *pageCodecs) decompress(codec format.CompressionCodec, page, stored []byte) (err error) {
	if len(page) == 0 { // writers need not compress nothing
		return nil
	}

	size := len(page)
	switch codec {
	case format.Uncompressed:
		size = copy(page, stored)
	case format.Snappy:
		if size, err = s2.DecodedLen(stored); err == nil && size == len(page) {
			_, err = s2.Decode(page, stored)
		}
	case format.Gzip:
		if err = c.gzip.Reset(bytes.NewReader(stored)); err == nil {
			err = readExactly(&c.gzip, page)
		}
	case format.Brotli:
		if err = c.brotli.Reset(bytes.NewReader(stored)); err == nil {
			err = readExactly(&c.brotli, page)
		}
	case format.Zstd:
		size, err = c.decodeZstd(page, stored)
	case format.Lz4Raw:
		size, err = lz4.UncompressBlock(stored, page)
	case format.Lz4: // Hadoop frames the blocks of this codec, and early versions of Arrow did not
		if !decodeHadoopLZ4(page, stored) {
			size, err = lz4.UncompressBlock(stored, page)
		}
	default:
		return &RefusalError{fmt.Errorf("the codec %s is not supported; write the file with Snappy, zstd, gzip, Brotli or LZ4", codec)}
	}

	if err == nil && size != len(page) {
		err = errPageSize
	}
	if err != nil {
		//nolint:errorlint // a wrapped io.EOF would end the chunk
		return fmt.Errorf("a page can't be decompressed with %s: %s", codec, err.Error())
	}
	return nil
}

func readExactly(in io.Reader, page []byte) error {
	if _, err := io.ReadFull(in, page); err != nil {
		return err
	}

	more, err := io.Copy(io.Discard, io.LimitReader(in, 1))
	if more > 0 {
		return errPageSize
	}
	return err
}

func (c *pageCodecs) decodeZstd(page, stored []byte) (size int, err error) {
	if c.zstd == nil {
		if c.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true)); err != nil {
			return 0, err
		}
	}

	decoded, err := c.zstd.DecodeAll(stored, page[:0:len(page)])
	copy(page, decoded)
	return len(decoded), err
}

// decodeHadoopLZ4 reports whether the stored bytes are in Hadoop's framing and fill the page. A frame has its decompressed size,
// and then blocks that each begin with their compressed size.
func decodeHadoopLZ4(page, stored []byte) bool {
	takeSize := func() int {
		if len(stored) < 4 {
			return -1
		}
		size := binary.BigEndian.Uint32(stored)
		stored = stored[4:]
		return int(size)
	}

	for len(stored) > 0 {
		frameSize := takeSize()
		if frameSize < 0 || frameSize > len(page) {
			return false
		}

		for frame := page[:frameSize]; len(frame) > 0; {
			blockSize := takeSize()
			if blockSize < 0 || blockSize > len(stored) {
				return false
			}
			n, err := lz4.UncompressBlock(stored[:blockSize], frame)
			if err != nil {
				return false
			}
			frame, stored = frame[n:], stored[blockSize:]
		}
		page = page[frameSize:]
	}
	return len(page) == 0
}

func (c *pageCodecs) close() {
	if c.zstd != nil {
		c.zstd.Close()
		c.zstd = nil
	}
}
