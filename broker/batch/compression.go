package batch

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/limits/lz4check"
)

const (
	maxSnappyBlock = 64 << 20  // when it is decompressed
	maxZstdWindow  = 128 << 20 // the window of zstd's highest compression level

	// smallOutput is the size of the buffers in outputPool. Zstd records that fit into one are decompressed in one
	// piece, which is several times faster than a stream.
	smallOutput = 1 << 20
)

// Two budgets limit the memory of all decompressions together. Each reserves what it needs, and one that needs more than
// a whole budget has it alone. Large ones have a budget of their own, so that usual batches never wait behind them.
var (
	usualMemory = semaphore.NewWeighted(memoryBudget)
	largeMemory = semaphore.NewWeighted(memoryBudget)
)

const (
	memoryBudget   = 64 << 20
	maxUsualMemory = 8 << 20 // for the largest blocks of LZ4
)

// Decompressors and buffers are expensive to make, so they are used again.
var (
	gzipPool = sync.Pool{New: func() any { return new(gzip.Reader) }}
	lz4Pool  = sync.Pool{New: func() any { return lz4.NewReader(nil) }}
	zstdPool = sync.Pool{New: func() any {
		return newZstd(zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(maxWalk))
	}}
	zstdInOnePiece = sync.OnceValue(func() *zstd.Decoder {
		return newZstd(zstd.WithDecoderConcurrency(0), zstd.WithDecodeAllCapLimit(true))
	})
	outputPool = sync.Pool{New: func() any { return new([smallOutput]byte) }}
)

func newZstd(opts ...zstd.DOption) *zstd.Decoder {
	d, err := zstd.NewReader(nil, append(opts, zstd.WithDecoderMaxWindow(maxZstdWindow))...)
	if err != nil {
		panic(err) // it only fails for invalid options
	}
	return d
}

// decompression gives the records of a batch, either in one piece or as a stream. It has to be closed.
type decompression struct {
	records []byte        // all records, if stream is nil
	stream  io.Reader     // decompresses the records while it is read
	input   *bytes.Reader // the compressed records that the stream has not read yet; nil for Snappy

	// What close gives back:
	output         *[smallOutput]byte
	budget         *semaphore.Weighted
	reservedMemory int64
	returnReader   func()
}

func (d *decompression) close() {
	if d.returnReader != nil {
		d.returnReader()
	}
	if d.output != nil {
		outputPool.Put(d.output)
	}
	if d.budget != nil {
		d.budget.Release(d.reservedMemory)
	}
	*d = decompression{}
}

// reserveMemory waits until there are size bytes in a budget for this decompression.
func (d *decompression) reserveMemory(size int64) {
	d.budget, d.reservedMemory = usualMemory, min(size, memoryBudget)
	if size > maxUsualMemory {
		d.budget = largeMemory
	}
	_ = d.budget.Acquire(context.Background(), d.reservedMemory) // it only fails when its context ends
}

// reader returns a reader of the records, also if they are in one piece.
func (d *decompression) reader() io.Reader {
	if d.stream == nil {
		return bytes.NewReader(d.records)
	}
	return d.stream
}

// decompress begins to decompress the records of a batch.
func decompress(c Codec, src []byte) (d decompression, err error) {
	switch c {
	case None:
		d.records = src
	case Gzip:
		err = d.gzip(src)
	case Snappy:
		err = d.snappy(src)
	case LZ4:
		err = d.lz4(src)
	case Zstd:
		err = d.zstd(src)
	default:
		err = fmt.Errorf("compression type %d is unknown", c)
	}

	if err != nil {
		d.close()
	}
	return d, err
}

const gzipMemory = 64 << 10

func (d *decompression) gzip(src []byte) error {
	d.reserveMemory(gzipMemory)
	d.input = bytes.NewReader(src)
	z := gzipPool.Get().(*gzip.Reader)
	d.returnReader = func() { gzipPool.Put(z) }
	d.stream = z
	return z.Reset(d.input)
}

// An LZ4 frame begins with a magic number, flags, and the size of its blocks.
const (
	lz4FlagsOffset       = 4
	lz4BlockSizeOffset   = 5
	lz4IndependentBlocks = 0x20
)

func (d *decompression) lz4(src []byte) error {
	if len(src) <= lz4BlockSizeOffset {
		return io.ErrUnexpectedEOF
	}
	if src[lz4FlagsOffset]&lz4IndependentBlocks == 0 {
		return errors.New("its blocks depend on each other, which Kafka's clients can't read")
	}
	if err := lz4check.Check(src); err != nil {
		return err
	}

	blockSize := int64(256) << (2 * (src[lz4BlockSizeOffset] >> 4 & 7)) // from 4 for 64 KiB to 7 for 4 MiB
	d.reserveMemory(2 * blockSize)
	d.input = bytes.NewReader(src)
	z := lz4Pool.Get().(*lz4.Reader)
	d.returnReader = func() { lz4Pool.Put(z) }
	d.stream = z
	z.Reset(d.input)
	return nil
}

func (d *decompression) zstd(src []byte) error {
	var head zstd.Header
	if err := head.Decode(src); err != nil {
		return err
	}

	isKnownToBeLarge := head.HasFCS && head.FrameContentSize > smallOutput
	if !isKnownToBeLarge {
		d.reserveMemory(smallOutput)
		d.output = outputPool.Get().(*[smallOutput]byte)
		var err error
		d.records, err = zstdInOnePiece().DecodeAll(src, d.output[:0])
		isTooLarge := errors.Is(err, zstd.ErrDecoderSizeExceeded)
		if !isTooLarge {
			return err
		}
		d.close()
	}

	window := head.WindowSize
	if head.SingleSegment {
		window = head.FrameContentSize
	}
	window = min(max(window, smallOutput), maxZstdWindow)
	d.reserveMemory(int64(window) + smallOutput)
	d.input = bytes.NewReader(src)
	z := zstdPool.Get().(*zstd.Decoder)
	d.returnReader = func() {
		if z.Reset(nil) == nil {
			zstdPool.Put(z)
		}
	}
	d.stream = z
	return z.ResetWithOptions(d.input, zstd.WithDecoderMaxWindow(window)) // later frames must not need more than is reserved
}

// The Java client writes this header and then blocks, each with its length, as the library snappy-java does. Other
// clients write a single block without either.
var javaSnappyMagic = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const javaSnappyHeaderSize = 16

// snappy also accepts the extensions of S2, as snappy.Decode does, although other libraries can't read them.
// snappy.DecodeStrict would refuse them, but is slower.
func (d *decompression) snappy(src []byte) error {
	if len(src) >= javaSnappyHeaderSize && bytes.HasPrefix(src, javaSnappyMagic) {
		blocks := &javaSnappyReader{compressed: src[javaSnappyHeaderSize:]}
		largest, err := blocks.largestBlock()
		if err != nil {
			return err
		}
		d.reserveMemory(int64(largest))
		if largest <= smallOutput {
			d.output = outputPool.Get().(*[smallOutput]byte)
			blocks.buffer = d.output[:]
		}
		d.stream = blocks
		return nil
	}

	size, err := snappySize(src)
	if err != nil {
		return err
	}
	d.reserveMemory(int64(size))
	var dst []byte
	if size <= smallOutput {
		d.output = outputPool.Get().(*[smallOutput]byte)
		dst = d.output[:]
	}
	d.records, err = snappy.Decode(dst, src)
	return err
}

// snappySize returns the size that a block will have when it is decompressed, as the block says itself. It returns an
// error if that is too large or can't be true.
func snappySize(block []byte) (int, error) {
	n, err := snappy.DecodedLen(block)
	if err != nil {
		return 0, err
	}

	// The shortest code for 64 bytes has three bytes, so no block grows by a factor of 32.
	isPossible := n <= 32*len(block)+64
	if n > maxSnappyBlock || !isPossible {
		return 0, fmt.Errorf("a snappy block of %d bytes claims to hold %d", len(block), n)
	}
	return n, nil
}

// javaSnappyReader decompresses the blocks of snappy-java. Each has its length (4 bytes) before it.
type javaSnappyReader struct {
	compressed []byte // the blocks that were not decompressed yet
	unread     []byte // the part of buffer that was not read yet
	buffer     []byte // the last block, decompressed
}

func (r *javaSnappyReader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if len(r.compressed) == 0 {
			return 0, io.EOF
		}
		block, rest, err := cutBlock(r.compressed)
		if err != nil {
			return 0, err
		}
		if r.buffer, err = snappy.Decode(r.buffer[:cap(r.buffer)], block); err != nil {
			return 0, err
		}
		r.unread, r.compressed = r.buffer, rest
	}

	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// largestBlock checks the lengths of all blocks, and returns the size of the largest one when it is decompressed.
func (r *javaSnappyReader) largestBlock() (largest int, err error) {
	for rest := r.compressed; len(rest) > 0; {
		var block []byte
		if block, rest, err = cutBlock(rest); err != nil {
			return 0, err
		}
		size, err := snappySize(block)
		if err != nil {
			return 0, err
		}
		largest = max(largest, size)
	}
	return largest, nil
}

// cutBlock returns the first block, without its length, and what follows it.
func cutBlock(src []byte) (block, rest []byte, err error) {
	if len(src) < 4 {
		return nil, nil, io.ErrUnexpectedEOF
	}
	size := binary.BigEndian.Uint32(src)
	src = src[4:]
	if uint64(size) > uint64(len(src)) {
		return nil, nil, errors.New("a snappy block is longer than the batch")
	}
	return src[:size], src[size:], nil
}

// compress compresses the records of a new batch.
func compress(c Codec, src []byte) ([]byte, error) {
	var out bytes.Buffer
	var w io.WriteCloser
	switch c {
	case None:
		return src, nil
	case Gzip:
		w = gzip.NewWriter(&out)
	case Snappy:
		return snappy.Encode(nil, src), nil
	case LZ4:
		z := lz4.NewWriter(&out)
		// Readers need memory for a whole block. These are the smallest ones, which Java's producer also uses.
		if err := z.Apply(lz4.BlockSizeOption(lz4.Block64Kb)); err != nil {
			return nil, err
		}
		w = z
	case Zstd:
		z, err := zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
		if err != nil {
			return nil, err
		}
		w = z
	default:
		return nil, fmt.Errorf("compression type %d is unknown", c)
	}

	if _, err := w.Write(src); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
