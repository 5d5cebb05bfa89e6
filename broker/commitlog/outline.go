package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/penstockio/penstock/broker/batch"
)

// Outline is a stretch of a segment without the records in it. docs/internals/formats/tiered-storage.md describes the bytes.
type Outline struct {
	From, To int64
	Frames   []byte // compressed
	Locator  []byte // says where the record batches are; this package only keeps it
}

// BatchFrame is a whole frame that holds a record batch, with its padding.
type BatchFrame struct {
	Queue    uint32
	Position int64
	Bytes    []byte
}

var (
	outlineEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
		return zstd.NewWriter(nil,
			zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
	})
	outlineDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(math.MaxInt32))
	})
)

// ReadStretch reads and checks durable frames of one segment, from a position up to another one at most. It takes as
// many as fit into buffer, and at least one. The batches that it returns share the memory of buffer.
func (l *Log) ReadStretch(buffer []byte, from, to int64) (Outline, []BatchFrame, error) {
	s, err := l.segmentOf(from)
	if err != nil {
		return Outline{}, nil, err
	}
	buffer = buffer[:min(int64(len(buffer)), to-from)]
	if err := s.readAt(l.fs, buffer, from); err != nil {
		return Outline{}, nil, err
	}

	var outline outlineWriter
	var batches []BatchFrame
	position := from
	for position+HeaderSize <= from+int64(len(buffer)) {
		rest := buffer[position-from:]
		h, err := decodeHeader(rest, position)
		if err == nil && position+h.frameSize() > to {
			err = fmt.Errorf("its length %d does not fit into the log", h.payloadSize)
		}
		if err != nil {
			return Outline{}, nil, &CorruptError{File: s.path, Position: position, Reason: err.Error()}
		}

		if isCut := h.kind != KindPad && h.frameSize() > int64(len(rest)); isCut {
			if position == from {
				return l.ReadStretch(make([]byte, h.frameSize()), from, to)
			}
			break
		}
		if err := outline.add(&h, rest); err != nil {
			return Outline{}, nil, &CorruptError{File: s.path, Position: position, Reason: err.Error()}
		}
		if h.kind.holdsBatch() {
			batches = append(batches, BatchFrame{h.queue, position, rest[:h.frameSize()]})
		}
		position += h.frameSize()
	}

	encoder, err := outlineEncoder()
	if err != nil {
		return Outline{}, nil, err
	}
	return Outline{From: from, To: position, Frames: encoder.EncodeAll(outline.frames, nil)}, batches, nil
}

func (k Kind) holdsBatch() bool { return k == KindData || k == KindRelocatedBatch }

// outlineWriter encodes the frames of an outline.
type outlineWriter struct {
	frames []byte
	time   int64 // of the last frame
}

// add checks the frame at the beginning of b, and adds it. The payload of a pad need not be there.
func (w *outlineWriter) add(h *frameHeader, b []byte) error {
	if h.length != HeaderSize {
		return errors.New("its header has extensions, which this version can't upload")
	}
	kept, isAbridged, err := keptPayload(h, b)
	if err != nil {
		return err
	}

	w.frames = append(w.frames, byte(h.kind), h.flags)
	for _, n := range []uint64{uint64(h.epoch), uint64(h.queue), uint64(h.payloadSize), uint64(len(kept))} {
		w.frames = binary.AppendUvarint(w.frames, n)
	}
	w.frames = binary.AppendVarint(w.frames, h.time-w.time)
	w.frames, w.time = append(w.frames, kept...), h.time

	if isAbridged { // the batch's checksum is of no use without the records, and can't be compressed
		header := w.frames[len(w.frames)-batch.HeaderSize:]
		clear(header[batch.Uncovered-4 : batch.Uncovered])
	}
	return nil
}

// keptPayload checks a frame, and returns the beginning of its payload that an outline keeps. isAbridged is true if that
// ends with the header of a record batch.
func keptPayload(h *frameHeader, b []byte) (kept []byte, isAbridged bool, err error) {
	if h.kind == KindPad {
		if headerCRC(b[:HeaderSize], h.kind, nil) != binary.BigEndian.Uint32(b[offsetHeaderCRC:]) {
			return nil, false, errors.New("its header CRC does not hold")
		}
		return nil, false, nil
	}

	payload := b[HeaderSize:][:h.payloadSize]
	if err := h.verify(b[:HeaderSize], payload); err != nil || !h.kind.holdsBatch() {
		return payload, false, err
	}

	records := batch.Batch(payload)
	if h.kind == KindRelocatedBatch {
		relocated, err := DecodeRelocatedBatch(payload)
		if err != nil {
			return nil, false, err
		}
		records = relocated.Batch
	}
	if records.Control() {
		return payload, false, nil
	}
	return payload[:len(payload)-len(records)+batch.HeaderSize], true, nil
}

// outlineFrames decodes the frames of an outline, one after the other.
type outlineFrames struct {
	rest          []byte
	position, end int64
	time          int64
}

func (o *Outline) decode() (outlineFrames, error) {
	decoder, err := outlineDecoder()
	if err != nil {
		return outlineFrames{}, err
	}
	frames, err := decoder.DecodeAll(o.Frames, nil)
	return outlineFrames{rest: frames, position: o.From, end: o.To}, err
}

// Edges returns the writer epoch of the outline's first frame, and whether its last frame leaves an append group incomplete.
func (o *Outline) Edges() (firstEpoch uint32, endsInGroup bool, err error) {
	frames, err := o.decode()
	if err != nil {
		return 0, false, err
	}

	for frames.position < frames.end {
		h, _, err := frames.next()
		if err != nil {
			return 0, false, err
		}
		if h.position == o.From {
			firstEpoch = h.epoch
		}
		if h.kind != KindPad {
			endsInGroup = h.flags&FlagMore != 0
		}
	}
	return firstEpoch, endsInGroup, nil
}

var errInvalidOutline = errors.New("a frame of the outline makes no sense")

// next returns the frame at f.position, with what was kept of its payload. The header has no checksums.
func (f *outlineFrames) next() (h frameHeader, kept []byte, err error) {
	if len(f.rest) < 2 {
		return h, nil, errInvalidOutline
	}
	b := f.rest[2:]

	var numbers [4]uint64
	for i := range numbers {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > math.MaxUint32 {
			return h, nil, errInvalidOutline
		}
		numbers[i], b = n, b[size:]
	}
	elapsed, size := binary.Varint(b)
	if size <= 0 {
		return h, nil, errInvalidOutline
	}
	b = b[size:]

	h = frameHeader{
		kind:        Kind(f.rest[0]),
		flags:       f.rest[1],
		length:      HeaderSize,
		epoch:       uint32(numbers[0]),
		queue:       uint32(numbers[1]),
		payloadSize: int(numbers[2]),
		position:    f.position,
		time:        f.time + elapsed,
	}
	keptSize := int(numbers[3])
	if keptSize > len(b) || keptSize > h.payloadSize || f.position+h.frameSize() > f.end {
		return h, nil, errInvalidOutline
	}
	f.rest, f.position, f.time = b[keptSize:], f.position+h.frameSize(), h.time
	return h, b[:keptSize], nil
}

// NextBatchFrame returns the frame at the beginning of b, and false if there is no whole one. It checks no checksum.
func NextBatchFrame(b []byte) (BatchFrame, bool) {
	if len(b) < HeaderSize {
		return BatchFrame{}, false
	}
	size := FrameSize(int(binary.BigEndian.Uint32(b[offsetPayloadSize:])))
	if size > int64(len(b)) {
		return BatchFrame{}, false
	}

	queue, position := binary.BigEndian.Uint32(b[offsetQueue:]), int64(binary.BigEndian.Uint64(b[offsetPosition:]))
	return BatchFrame{queue, position, b[:size]}, true
}

// OpenBatchFrame checks a frame of this log that was kept elsewhere. It returns the record batch in it, which must have
// the given size, and when that was first appended.
func (l *Log) OpenBatchFrame(f BatchFrame, size int) (b batch.Batch, appendTime int64, err error) {
	kind, prefix := l.batchFrameLayout()
	lead := HeaderSize + prefix
	if lead+size > len(f.Bytes) {
		return nil, 0, fmt.Errorf("it is too short for a batch of %d bytes", size)
	}
	if err := l.checkBatchFrame(f.Bytes[:lead+size], f.Queue, f.Position); err != nil {
		return nil, 0, err
	}

	timeAt := offsetTime
	if kind == KindRelocatedBatch {
		timeAt = lead - 8 // Ref.Time of the first place
	}
	return f.Bytes[lead:][:size], int64(binary.BigEndian.Uint64(f.Bytes[timeAt:])), nil
}
