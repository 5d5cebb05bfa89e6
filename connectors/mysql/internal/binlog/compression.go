package binlog

import (
	"bytes"
	"fmt"
	"io"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
)

// payloadReader unpacks the events of a transaction that MySQL has compressed, one at a time.
type payloadReader struct {
	zstd   *zstd.Decoder // made at first use
	events io.Reader
	left   uint64 // bytes of events that were not returned yet
	event  bytes.Buffer
}

func (p *payloadReader) hasMore() bool {
	return p.left > 0
}

// open starts to read the body of a TRANSACTION_PAYLOAD_EVENT.
func (p *payloadReader) open(body []byte) error {
	const (
		fieldEnd, fieldAlgorithm, fieldUnpackedSize = 0, 2, 3
		algorithmZstd, algorithmNone                = 0, 255
		maxWindow                                   = 128 << 20 // of the highest level
	)

	c := cursor{data: body}
	var algorithm uint64
	for field := c.packedUint(); field != fieldEnd; field = c.packedUint() {
		value := cursor{data: c.bytes(c.packedUint())}
		switch field {
		case fieldAlgorithm:
			algorithm = value.packedUint()
		case fieldUnpackedSize:
			p.left = value.packedUint()
		}
	}

	switch {
	case c.err != nil:
		return c.err
	case algorithm == algorithmNone:
		p.events, p.left = bytes.NewReader(c.data), uint64(len(c.data))
		return nil
	case algorithm != algorithmZstd:
		return fmt.Errorf("compression algorithm %d is not known", algorithm)
	}

	if p.zstd == nil {
		var err error
		if p.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow)); err != nil {
			return err
		}
	}
	p.events = p.zstd
	return p.zstd.Reset(bytes.NewReader(c.data))
}

// next returns an event with its header. It is valid until the next call.
func (p *payloadReader) next() ([]byte, error) {
	if p.event.Reset(); p.event.Cap() > readBufferSize {
		p.event = bytes.Buffer{}
	}
	if err := readExactly(&p.event, p.events, headerSize); err != nil {
		return nil, err
	}

	size := uint64(littleEndian.Uint32(p.event.Bytes()[9:]))
	if size < headerSize || size > p.left {
		return nil, ErrMalformed
	}
	p.left -= size

	err := readExactly(&p.event, p.events, size-headerSize)
	return p.event.Bytes(), err
}

// appendInflated appends the part of an event that MariaDB has compressed. That begins with a byte whose low bits are
// the size of the length that follows.
func appendInflated(dst, compressed []byte) ([]byte, error) {
	c := cursor{data: compressed}
	size := mysql.BFixedLengthInt(c.bytes(c.uint(1) & 0x07))

	r, err := zlib.NewReader(bytes.NewReader(c.data))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}

	buffer := bytes.NewBuffer(dst)
	err = readExactly(buffer, r, size)
	return buffer.Bytes(), err
}

// readExactly appends size bytes to a buffer. The buffer grows as they come, since size can't be trusted.
func readExactly(buffer *bytes.Buffer, r io.Reader, size uint64) error {
	if size > maxEventSize {
		return ErrMalformed
	}
	if _, err := io.CopyN(buffer, r, int64(size)); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}
