package pgoutput

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"time"
)

const (
	bufferBytes   = 256 << 10
	headerBytes   = 5             // of a frame: its type and its length
	maxFrameBytes = 1<<30 + 1<<20 // the server can't build a larger one
)

// frameReader divides the bytes of a connection into the messages of PostgreSQL's protocol.
type frameReader struct {
	conn       net.Conn
	buffer     []byte
	start, end int // of the bytes in the buffer that were not returned yet

	readAt time.Time // when bytes have last come
}

// next returns the next frame, which is valid until the next call. Its type is 0 if it has not come within wait.
func (f *frameReader) next(wait time.Duration) (kind byte, body []byte, err error) {
	var deadline time.Time
	for {
		size := headerBytes
		if unread := f.buffer[f.start:f.end]; len(unread) >= headerBytes {
			size = 1 + int(binary.BigEndian.Uint32(unread[1:]))
			if size < headerBytes || size > maxFrameBytes {
				return 0, nil, fmt.Errorf("%w with a length of %d bytes", ErrMalformed, size)
			}
			if len(unread) >= size {
				f.start += size
				return unread[0], unread[headerBytes:size], nil
			}
		}

		if deadline.IsZero() {
			deadline = time.Now().Add(wait)
		}
		f.makeRoom(size)
		if err := f.read(deadline); errors.Is(err, os.ErrDeadlineExceeded) {
			return 0, nil, nil
		} else if err != nil {
			return 0, nil, err
		}
	}
}

// makeRoom makes room for more bytes of a frame of that size. The buffer grows only when it is full.
func (f *frameReader) makeRoom(size int) {
	unread := f.buffer[f.start:f.end]
	switch {
	case len(unread) == len(f.buffer):
		f.buffer = make([]byte, max(min(size, 4*len(unread)), bufferBytes))
	case len(f.buffer) > bufferBytes && size <= bufferBytes:
		f.buffer = make([]byte, bufferBytes)
	case f.start == 0:
		return
	}
	f.start, f.end = 0, copy(f.buffer, unread)
}

func (f *frameReader) read(deadline time.Time) error {
	if err := f.conn.SetReadDeadline(deadline); err != nil {
		return err
	}

	n, err := f.conn.Read(f.buffer[f.end:])
	if n == 0 {
		return err
	}
	f.end, f.readAt = f.end+n, time.Now()
	return nil
}
