package commitlog

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/disk"
)

const scanWindow = 1 << 20

// scanner reads the frames of a segment from front to back, through a window in memory.
type scanner struct {
	fs      disk.FS
	segment *segment
	window  []byte
	first   int64 // position of the window's first byte

	outline *outlineScanner // nil until the segment turns out to be evicted
}

// enter makes the scanner read another segment.
func (s *scanner) enter(segment *segment) {
	s.segment, s.window, s.first, s.outline = segment, s.window[:0], segment.first, nil
}

// bytes returns n bytes of the segment at a position. They are valid until the next call.
func (s *scanner) bytes(position, n int64) ([]byte, error) {
	if position >= s.first && position+n <= s.first+int64(len(s.window)) {
		return s.window[position-s.first:][:n], nil
	}

	size := min(max(n, scanWindow), s.segment.end()-position)
	if int64(cap(s.window)) < size {
		s.window = make([]byte, size)
	}
	s.window, s.first = s.window[:size], position
	if err := s.segment.readAt(s.fs, s.window, position); err != nil {
		s.window = s.window[:0]
		return nil, err
	}
	return s.window[:n], nil
}

// invalidFrame is the error for a position at which no valid frame begins. Any other error of the scanner means that
// reading failed.
type invalidFrame struct{ reason string }

func (e invalidFrame) Error() string { return e.reason }

// frame reads and checks the frame at a position. The payload is valid until the next call. In an evicted segment,
// record batches have zeros in the place of their records.
func (s *scanner) frame(position int64) (frameHeader, []byte, error) {
	if s.outline == nil {
		h, payload, err := s.storedFrame(position)
		if !errors.Is(err, ErrEvicted) {
			return h, payload, err
		}
		s.outline = &outlineScanner{fs: s.fs, segment: s.segment}
	}
	return s.outline.frame(position)
}

// storedFrame is frame for a segment that is on the disk.
func (s *scanner) storedFrame(position int64) (frameHeader, []byte, error) {
	left := s.segment.end() - position
	if left < HeaderSize {
		return frameHeader{}, nil, invalidFrame{"a frame does not fit into the rest of the segment"}
	}

	b, err := s.bytes(position, HeaderSize)
	if err != nil {
		return frameHeader{}, nil, err
	}
	h, err := decodeHeader(b, position)
	if err != nil {
		return h, nil, invalidFrame{err.Error()}
	}
	leftAfter := left - h.frameSize()
	if leftAfter < 0 || (leftAfter > 0 && leftAfter < HeaderSize) {
		return h, nil, invalidFrame{fmt.Sprintf("its length %d does not fit into the segment", h.payloadSize)}
	}

	b, err = s.bytes(position, int64(h.length)+int64(h.payloadSize))
	if err != nil {
		return h, nil, err
	}
	header, payload := b[:h.length], b[h.length:]
	if err := h.verify(header, payload); err != nil {
		return h, nil, invalidFrame{err.Error()}
	}
	return h, payload, nil
}

// remainder describes what lies after the last valid frame.
type remainder struct {
	synced  int64 // the highest position that a frame there states as synced, -1 if none does
	dataEnd int64 // where the last byte ends that is not zero, -1 if there are only zeros
}

func newRemainder() remainder { return remainder{synced: -1, dataEnd: -1} }

// search adds what lies between a position and the segment's end to r. It looks for frames of at least the
// given writer epoch at every place where one can begin, and skips parts of the file that were never written.
func (s *scanner) search(position int64, epoch uint32, r *remainder) error {
	f, err := s.segment.file(s.fs)
	if errors.Is(err, ErrEvicted) { // all of it was durable
		r.synced = max(r.synced, s.segment.end())
		return nil
	}
	if err != nil {
		return err
	}

	for position < s.segment.end() {
		nextData, err := f.NextData(s.segment.fileOffset(position))
		if err != nil {
			return fmt.Errorf("looking for data in %s: %w", s.segment.path, err)
		}
		if next := (nextData - blockSize + s.segment.first) &^ (frameAlign - 1); next > position {
			position = next
			continue
		}

		b, err := s.block(position)
		if err != nil {
			return err
		}
		size := int64(len(b))
		if !isZero(b) {
			if err := s.searchBlock(position, b, epoch, r); err != nil {
				return err
			}
		}
		position += size
	}
	return nil
}

// block returns the bytes at a position, at most as many as zeros has.
func (s *scanner) block(position int64) ([]byte, error) {
	return s.bytes(position, min(int64(len(zeros)), s.segment.end()-position))
}

func isZero(block []byte) bool { return bytes.Equal(block, zeros[:len(block)]) }

func (s *scanner) searchBlock(position int64, block []byte, epoch uint32, r *remainder) error {
	r.dataEnd = max(r.dataEnd, position+int64(len(bytes.TrimRight(block, "\x00"))))

	for _, candidate := range frameCandidates(position, block) {
		h, payload, err := s.frame(candidate)
		if errors.As(err, new(invalidFrame)) {
			continue
		}
		if err != nil {
			return err
		}
		if h.epoch >= epoch {
			r.synced = max(r.synced, statedSyncedPosition(&h, payload))
		}
	}
	return nil
}

// frameCandidates returns the positions in a block at which a frame may begin.
func frameCandidates(position int64, block []byte) []int64 {
	var candidates []int64
	for i := 0; i < len(block); i += frameAlign {
		if block[i] == frameMagic {
			candidates = append(candidates, position+int64(i))
		}
	}
	return candidates
}
