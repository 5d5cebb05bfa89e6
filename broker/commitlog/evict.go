package commitlog

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"

	"github.com/penstockio/penstock/broker/disk"
)

func (s *segment) evicted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isEvicted
}

// IsEvicted reports whether a position is in an evicted segment.
func (l *Log) IsEvicted(position int64) bool {
	s, err := l.segmentOf(position)
	return err == nil && s.evicted()
}

// EvictedSegments lists the evicted segments, oldest first.
func (l *Log) EvictedSegments() (list []Segment) {
	l.segmentsMu.RLock()
	defer l.segmentsMu.RUnlock()

	for _, s := range l.segments {
		if s.evicted() {
			list = append(list, Segment{s.first, s.end()})
		}
	}
	return list
}

// Evict replaces the file of a full segment by outlines, which must cover all of it in order. Its record batches must be
// safe elsewhere. Only one call may run at a time.
func (l *Log) Evict(first int64, outlines iter.Seq2[Outline, error]) error {
	s := l.fullSegment(first)
	if s == nil {
		return fmt.Errorf("evicting the log segment at %d: %w", first, ErrGone)
	}
	if err := l.writeOutlineFile(s.segmentHeader, outlines); err != nil {
		return fmt.Errorf("evicting the log segment %s: %w", s.path, err)
	}

	l.removing.Lock()
	defer l.removing.Unlock()

	obsolete := s.path
	if s.removed() {
		obsolete = s.outlinePath()
	}
	s.mu.Lock()
	s.isEvicted = true
	s.mu.Unlock()

	err := l.fs.Remove(obsolete)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err := errors.Join(err, s.close(), l.fs.SyncDir(l.dir)); err != nil {
		return fmt.Errorf("evicting the log segment %s: %w", s.path, err)
	}
	return nil
}

// AddEvicted adds an evicted segment with its writer epoch. It must be called before the log is recovered.
func (l *Log) AddEvicted(s Segment, epoch uint32, outlines iter.Seq2[Outline, error]) error {
	return l.writeOutlineFile(segmentHeader{
		logUUID:  l.options.LogUUID,
		store:    l.options.Store,
		first:    s.First,
		epoch:    epoch,
		capacity: s.End - s.First,
	}, outlines)
}

// Locators returns the locators of an evicted segment's outlines, in order.
func (l *Log) Locators(first int64) (locators [][]byte, err error) {
	s, err := l.segmentOf(first)
	if err != nil {
		return nil, err
	}

	err = s.withOutlineFile(l.fs, func(f disk.File, path string) error {
		outlines, err := listOutlines(f, path, s.segmentHeader)
		for _, o := range outlines {
			locators = append(locators, o.Locator)
		}
		return err
	})
	return locators, err
}

// Rebuild writes the file that an evicted segment had. download returns the frames with the record batches that a locator
// names, in any order.
func (f SegmentFile) Rebuild(to io.Writer, download func(locator []byte) ([]byte, error)) error {
	block := make([]byte, blockSize)
	if _, err := f.ReadAt(block[:segmentHeaderSize], 0); err != nil {
		return err
	}
	header, err := decodeSegmentHeader(block)
	if err != nil {
		return err
	}
	outlines, err := listOutlines(f, f.Path, header)
	if err != nil {
		return err
	}

	w := bufio.NewWriterSize(to, scanWindow) // it keeps its first error for Flush
	_, _ = w.Write(block)
	for _, o := range outlines {
		frames, err := o.readFrames(f, f.Path)
		if err != nil {
			return err
		}
		batches, err := download(o.Locator)
		if err != nil {
			return err
		}
		if err := errors.Join(frames.rebuild(w, batches), w.Flush()); err != nil {
			return err
		}
	}
	return nil
}

// rebuild writes the stretch of the log that the frames and their record batches were taken from. The caller flushes w.
func (f *outlineFrames) rebuild(w *bufio.Writer, batches []byte) error {
	byPosition := map[int64][]byte{}
	for frame, ok := NextBatchFrame(batches); ok; frame, ok = NextBatchFrame(batches) {
		byPosition[frame.Position], batches = frame.Bytes, batches[len(frame.Bytes):]
	}

	for f.position < f.end {
		h, kept, err := f.next()
		if err != nil {
			return err
		}
		if h.kind.holdsBatch() {
			if int64(len(byPosition[h.position])) != h.frameSize() {
				return fmt.Errorf("the record batch at log position %d is missing", h.position)
			}
			_, _ = w.Write(byPosition[h.position])
			continue
		}

		h.payloadCRC = payloadCRC(kept)
		if h.kind == KindPad {
			h.payloadCRC = crcOfZeros(int64(h.payloadSize))
		}
		var header [HeaderSize]byte
		h.encodeTo(header[:], kept)
		_, _ = w.Write(header[:])
		_, _ = w.Write(kept)
		for left := int(h.frameSize()) - HeaderSize - len(kept); left > 0; left -= len(zeros) {
			_, _ = w.Write(zeros[:min(left, len(zeros))])
		}
	}
	return nil
}
