package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
)

// Meta describes a record without its key and value.
type Meta struct {
	OffsetDelta int32
	headers     int32
	Time        int64 // Unix ms
	HasKey      bool
	DeliverAt   int64 // the value of DeliverAtHeader; 0 without one, negative if it is no time
}

// ErrStop can be returned by the function given to Walk. It ends the walk without an error.
var ErrStop = errors.New("stop the walk")

// maxWalk is the largest size that the records of a batch may have when they are decompressed. It limits the time that a
// batch can take. Memory has limits of its own.
const maxWalk = 1 << 30

// The memory in bytes that a consumer needs for each record and each header, in addition to their content. Clients in
// Go need about this much, Java's need more. In a batch a record can be as small as seven bytes and a header as two, and
// if they are all the same, compression makes them even smaller. So a small batch could use up a consumer's memory.
const (
	recordMemory = 200
	headerMemory = 40
)

// Walk calls f for each record in order. If f returns an error, Walk ends and returns it, or nil for ErrStop. If the
// batch is invalid, it returns an *Error.
func (b Batch) Walk(f func(Meta) error) error { return b.walk(maxWalk, math.MaxInt64, f) }

// walk is Walk with two limits: limit is for the size of the records when they are decompressed, and memory for what a
// consumer needs in addition (see recordMemory).
func (b Batch) walk(limit, memory int64, f func(Meta) error) error {
	src, err := decompress(b.Codec(), b[HeaderSize:])
	if err != nil {
		return refuse(CodeCorruptMessage, "decompressing %s: %v", b.Codec(), err)
	}
	defer src.close()

	r := recordReader{source: &src, window: src.records, left: limit, memory: memory}
	if src.stream != nil {
		r.buffer = windowPool.Get().(*[windowSize]byte)
		defer windowPool.Put(r.buffer)
	}

	for i := int32(0); i < b.Count(); i++ {
		m, err := r.next()
		if err != nil {
			return b.walkError(&r, int(i), err)
		}
		if r.memory -= recordMemory + int64(m.headers)*headerMemory; r.memory < 0 {
			return b.walkError(&r, int(i), errTooMany)
		}

		m.Time += b.BaseTime()
		if b.AppendTime() {
			m.Time = b.MaxTime()
		}

		if err := f(m); errors.Is(err, ErrStop) {
			return nil
		} else if err != nil {
			return err
		}
	}

	r.fill(1)
	if len(r.window) > 0 {
		return refuse(CodeInvalidRecord, "bytes follow its last record")
	}
	if r.failed != nil {
		return b.walkError(&r, noRecord, r.failed)
	}
	return nil
}

// walkError returns the error for a record that can't be read. If decompressing has failed, that is the cause.
func (b Batch) walkError(r *recordReader, record int, err error) error {
	switch {
	case errors.Is(r.failed, errTooLarge):
		return refuse(CodeMessageTooLarge, "its records are too large when they are decompressed from %s", b.Codec())
	case r.failed != nil:
		return &Error{CodeCorruptMessage, record, fmt.Sprintf("decompressing %s: %v", b.Codec(), r.failed)}
	case errors.Is(err, errTooMany):
		return refuse(CodeMessageTooLarge, "it has so many records or headers that consumers would need more than "+
			"%d MiB for them, in addition to their content: send fewer in a batch", maxConsumerMemory>>20)
	}
	return &Error{CodeCorruptMessage, record, err.Error()}
}

// windowSize is how much of a stream is in memory at a time.
const windowSize = 64 << 10

var windowPool = sync.Pool{New: func() any { return new([windowSize]byte) }}

var (
	errTooLarge = errors.New("the records are too large")
	errTooMany  = errors.New("the records or their headers are too many")
	errShort    = errors.New("the batch ends before the record does")
)

// recordReader reads records from a window of bytes. If the records come as a stream, the window is refilled from it, so
// a record may be larger than the window.
type recordReader struct {
	source   *decompression
	buffer   *[windowSize]byte // the memory of the window, if the records come as a stream
	window   []byte            // bytes that were not read yet
	position int64             // how many bytes were read
	left     int64             // how many bytes may still come from the stream
	memory   int64             // how much memory further records and headers may need in a consumer
	failed   error             // why the stream could not be read further
}

// minRecordSize is the size of the smallest record: attributes, two deltas, two lengths and the number of headers.
const minRecordSize = 6

// next reads a record. Its time is relative to the batch's base time.
func (r *recordReader) next() (m Meta, err error) {
	if m, size := plainRecord(r.window); size > 0 {
		r.window = r.window[size:]
		r.position += int64(size)
		return m, nil
	}

	size, err := r.varint()
	if err != nil {
		return m, err
	}
	if size < minRecordSize || size > math.MaxInt32 {
		return m, fmt.Errorf("its length is %d", size)
	}

	end := r.position + size
	if err := r.skip(1); err != nil { // attributes, unused
		return m, err
	}
	if m.Time, err = r.varint(); err != nil {
		return m, err
	}
	offsetDelta, err := r.varint()
	if err != nil {
		return m, err
	}
	if offsetDelta < 0 || offsetDelta > math.MaxInt32 {
		return m, fmt.Errorf("its offset delta is %d", offsetDelta)
	}
	m.OffsetDelta = int32(offsetDelta)

	if m.HasKey, err = r.skipBytes(end); err != nil {
		return m, err
	}
	if _, err := r.skipBytes(end); err != nil {
		return m, err
	}
	if err := r.readHeaders(&m, end); err != nil {
		return m, err
	}
	if r.position != end {
		return m, fmt.Errorf("its length is %d, but its fields have %d bytes", size, size+r.position-end)
	}
	return m, nil
}

// plainRecord reads the record at the beginning of p and returns its size, with the length field. It is fast, but it can
// only read records that are valid, completely in p, have small numbers and no DeliverAtHeader. These are most. For all
// others it returns the size 0, and next reads them step by step.
func plainRecord(p []byte) (m Meta, size int) {
	length, at := shortVarint(p, 0)
	if length < minRecordSize || length > len(p)-at {
		return m, 0
	}
	p = p[:at+length]
	at++ // the attributes

	timeDelta, at := shortVarint(p, at)
	offsetDelta, at := shortVarint(p, at)
	keyLength, at := shortVarint(p, at)
	if offsetDelta < 0 || keyLength < -1 || keyLength > len(p)-at {
		return m, 0
	}
	at += max(keyLength, 0)

	valueLength, at := shortVarint(p, at)
	if valueLength < -1 || valueLength > len(p)-at {
		return m, 0
	}
	at += max(valueLength, 0)

	headers, at := shortVarint(p, at)
	for range headers {
		keyLength, next := shortVarint(p, at)
		if keyLength < 0 || keyLength > len(p)-next || string(p[next:next+keyLength]) == DeliverAtHeader {
			return m, 0
		}
		valueLength, next := shortVarint(p, next+keyLength)
		if valueLength < -1 || valueLength > len(p)-next {
			return m, 0
		}
		at = next + max(valueLength, 0)
	}
	if headers < 0 || at != len(p) {
		return m, 0
	}
	m = Meta{OffsetDelta: int32(offsetDelta), headers: int32(headers), Time: int64(timeDelta), HasKey: keyLength >= 0}
	return m, at
}

// shortVarint reads a number of up to three bytes and returns the index after it. If the number is longer or missing,
// that index is larger than any slice, so that the caller's next check of it fails.
func shortVarint(p []byte, at int) (v, next int) {
	shift := 0
	for ; uint(at) < uint(len(p)) && shift < 21; shift += 7 {
		b := p[at]
		at++
		v |= int(b&0x7f) << shift
		if b < 0x80 {
			return v>>1 ^ -(v & 1), at
		}
	}
	return 0, math.MaxInt / 2
}

// readHeaders fills in what m says about the headers of a record. If a consumer would need too much memory for them, it
// returns an error without reading them.
func (r *recordReader) readHeaders(m *Meta, end int64) error {
	count, err := r.varint()
	if err != nil {
		return err
	}
	if count < 0 || count > end-r.position {
		return fmt.Errorf("it can't have %d headers", count)
	}
	if count > r.memory/headerMemory {
		return errTooMany
	}

	m.headers = int32(count)
	for range count {
		isDeliverAt := string(r.peekShortField()) == DeliverAtHeader
		hasKey, err := r.skipBytes(end)
		if err != nil {
			return err
		}
		if !hasKey {
			return errors.New("a header has no key")
		}

		if isDeliverAt {
			m.DeliverAt = parseDeliverAt(r.peekShortField())
		}
		if _, err := r.skipBytes(end); err != nil {
			return err
		}
	}
	return nil
}

// peekShortField returns the content of the next field, which has its length before it, and leaves it unread. It
// returns nil for a field that is null, long or invalid.
func (r *recordReader) peekShortField() []byte {
	const maxLength = 32

	r.fill(binary.MaxVarintLen64 + maxLength)
	length, at := binary.Varint(r.window)
	if at <= 0 || length < 0 || length > maxLength || int(length) > len(r.window)-at {
		return nil
	}
	return r.window[at : at+int(length)]
}

// skipBytes skips a field that has its length before it. It returns false if the field is null, which has the length -1.
// end is the position at which the record ends.
func (r *recordReader) skipBytes(end int64) (notNull bool, err error) {
	size, err := r.varint()
	if err != nil {
		return false, err
	}
	if size < -1 || size > end-r.position {
		return false, errInvalidField
	}
	if size == -1 {
		return false, nil
	}
	return true, r.skip(size)
}

func (r *recordReader) varint() (int64, error) {
	if len(r.window) < binary.MaxVarintLen64 {
		r.fill(binary.MaxVarintLen64)
	}

	v, n := binary.Varint(r.window)
	if n == 0 {
		return 0, errShort
	}
	if n < 0 {
		return 0, errInvalidField
	}
	r.window = r.window[n:]
	r.position += int64(n)
	return v, nil
}

func (r *recordReader) skip(n int64) error {
	r.position += n
	for n > int64(len(r.window)) {
		n -= int64(len(r.window))
		r.window = nil
		if r.fill(1); len(r.window) == 0 {
			return errShort
		}
	}
	r.window = r.window[n:]
	return nil
}

// fill refills the window to at least n bytes, unless the stream has no more. Records that don't come as a stream are
// all in the window already.
func (r *recordReader) fill(n int) {
	if r.source.stream == nil || len(r.window) >= n {
		return
	}

	have := copy(r.buffer[:], r.window)
	for have < n && r.source.stream != nil {
		k, err := r.source.stream.Read(r.buffer[have:])
		have += k
		r.left -= int64(k)

		switch {
		case r.left < 0:
			err = errTooLarge
		case errors.Is(err, io.EOF) && r.source.input != nil && r.source.input.Len() > 0:
			err = errors.New("bytes follow the compressed records")
		}
		if err != nil {
			r.source.stream = nil
		}
		if err != nil && !errors.Is(err, io.EOF) {
			r.failed = err
			have = 0 // what was read is not valid
		}
	}
	r.window = r.buffer[:have]
}
