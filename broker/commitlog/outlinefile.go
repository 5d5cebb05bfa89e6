package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/disk"
)

// The outline file of a segment has the segment's header, and then its outlines in order. Each begins with its two
// positions, the sizes of its locator and its frames, the checksum of all that with the locator, and that of the frames.
const (
	outlineSuffix     = ".outline"
	outlineHeaderSize = 32
	newOutlineFile    = "outline.tmp"
)

func outlinePath(dir string, first int64) string {
	return strings.TrimSuffix(segmentPath(dir, first), segmentSuffix) + outlineSuffix
}

func (s *segment) outlinePath() string { return outlinePath(filepath.Dir(s.path), s.first) }

// isOutlineInUse reports whether a file is an outline file that stands for its segment. It does not while the segment's
// own file is there, too. names are those of the directory, sorted.
func isOutlineInUse(name string, names []string) bool {
	position, isOutline := strings.CutSuffix(name, outlineSuffix)
	_, hasSegment := slices.BinarySearch(names, position+segmentSuffix)
	return isOutline && !hasSegment && segmentName.MatchString(position+segmentSuffix)
}

// writeOutlineFile makes the outline file of a segment, atomically and durably.
func (l *Log) writeOutlineFile(h segmentHeader, outlines iter.Seq2[Outline, error]) error {
	temp := filepath.Join(l.dir, newOutlineFile)
	if err := l.fs.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := l.fs.Create(temp)
	if err != nil {
		return err
	}

	err = writeOutlines(io.NewOffsetWriter(f, 0), h, outlines)
	if err == nil {
		err = f.SyncData()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, l.fs.Remove(temp))
	}

	if err := l.fs.Rename(temp, outlinePath(l.dir, h.first)); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

func writeOutlines(w io.Writer, h segmentHeader, outlines iter.Seq2[Outline, error]) error {
	if _, err := w.Write(h.encode()); err != nil {
		return err
	}

	next := h.first
	for o, err := range outlines {
		if err != nil {
			return err
		}
		if o.From != next {
			return fmt.Errorf("the outline at log position %d does not follow the one that ends at %d", o.From, next)
		}
		next = o.To

		b := binary.BigEndian.AppendUint64(nil, uint64(o.From))
		b = binary.BigEndian.AppendUint64(b, uint64(o.To))
		b = binary.BigEndian.AppendUint32(b, uint32(len(o.Locator)))
		b = binary.BigEndian.AppendUint32(b, uint32(len(o.Frames)))
		b = binary.BigEndian.AppendUint32(b, crc32.Update(payloadCRC(b), castagnoli, o.Locator))
		b = binary.BigEndian.AppendUint32(b, payloadCRC(o.Frames))
		if _, err := w.Write(slices.Concat(b, o.Locator, o.Frames)); err != nil {
			return err
		}
	}

	if end := h.first + h.capacity; next != end {
		return fmt.Errorf("the outlines end at log position %d, and their segment at %d", next, end)
	}
	return nil
}

// storedOutline is an outline in its file. Its frames are read when they are needed.
type storedOutline struct {
	Outline
	framesAt, framesSize int64
	framesCRC            uint32
}

// listOutlines returns the outlines in the file of a segment, without their frames.
func listOutlines(f disk.File, path string, h segmentHeader) (outlines []storedOutline, err error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}

	offset := int64(segmentHeaderSize)
	for position := h.first; position < h.first+h.capacity; {
		damaged := &CorruptError{File: path, Position: position, Reason: "the outline is cut, or its checksum does not hold"}
		var b [outlineHeaderSize]byte
		if offset+outlineHeaderSize > size {
			return nil, damaged
		}
		if _, err := f.ReadAt(b[:], offset); err != nil {
			return nil, err
		}

		o := storedOutline{
			Outline:    Outline{From: int64(binary.BigEndian.Uint64(b[:])), To: int64(binary.BigEndian.Uint64(b[8:]))},
			framesAt:   offset + outlineHeaderSize + int64(binary.BigEndian.Uint32(b[16:])),
			framesSize: int64(binary.BigEndian.Uint32(b[20:])),
			framesCRC:  binary.BigEndian.Uint32(b[28:]),
		}
		if o.From != position || o.To <= o.From || o.framesAt+o.framesSize > size {
			return nil, damaged
		}
		o.Locator = make([]byte, o.framesAt-offset-outlineHeaderSize)
		if _, err := f.ReadAt(o.Locator, offset+outlineHeaderSize); err != nil {
			return nil, err
		}
		if crc32.Update(payloadCRC(b[:24]), castagnoli, o.Locator) != binary.BigEndian.Uint32(b[24:]) {
			return nil, damaged
		}

		outlines = append(outlines, o)
		position, offset = o.To, o.framesAt+o.framesSize
	}
	return outlines, nil
}

// readFrames reads the frames of an outline from its file.
func (o storedOutline) readFrames(f disk.File, path string) (outlineFrames, error) {
	o.Frames = make([]byte, o.framesSize)
	if _, err := f.ReadAt(o.Frames, o.framesAt); err != nil {
		return outlineFrames{}, err
	}
	if payloadCRC(o.Frames) != o.framesCRC {
		return outlineFrames{}, &CorruptError{File: path, Position: o.From, Reason: "the outline's checksum does not hold"}
	}
	return o.decode()
}

// withOutlineFile calls read with the outline file of an evicted segment.
func (s *segment) withOutlineFile(fsys disk.FS, read func(f disk.File, path string) error) error {
	path := s.outlinePath()
	f, err := fsys.Open(path)
	if err == nil {
		err = errors.Join(read(f, path), f.Close())
	}
	if err != nil && s.removed() {
		return ErrGone
	}
	return err
}

// outlineScanner reads the frames of an evicted segment. It is fast if they are asked for in order.
type outlineScanner struct {
	fs      disk.FS
	segment *segment

	outlines []storedOutline
	frames   outlineFrames
	payload  []byte // zeros, but for the kept bytes of the last frame
	keptSize int
}

// frame returns the frame at a position. Zeros stand for what the outline lacks of its payload, and a pad has none.
func (s *outlineScanner) frame(position int64) (frameHeader, []byte, error) {
	if position < s.frames.position || position >= s.frames.end {
		if err := s.enterOutline(position); err != nil {
			return frameHeader{}, nil, err
		}
	}

	for s.frames.position <= position {
		h, kept, err := s.frames.next()
		switch {
		case err != nil:
			return h, nil, &CorruptError{File: s.segment.outlinePath(), Position: position, Reason: err.Error()}
		case h.position != position:
		case h.kind == KindPad || len(kept) == h.payloadSize:
			return h, kept, nil
		default:
			return h, s.fillUp(kept, h.payloadSize), nil
		}
	}
	return frameHeader{}, nil, invalidFrame{errNoFrame.Error()}
}

// enterOutline goes to the beginning of the outline that holds a position.
func (s *outlineScanner) enterOutline(position int64) error {
	return s.segment.withOutlineFile(s.fs, func(f disk.File, path string) (err error) {
		if s.outlines == nil {
			if s.outlines, err = listOutlines(f, path, s.segment.segmentHeader); err != nil {
				return err
			}
		}

		i := slices.IndexFunc(s.outlines, func(o storedOutline) bool { return position < o.To })
		if i < 0 {
			return invalidFrame{errNoFrame.Error()}
		}
		s.frames, err = s.outlines[i].readFrames(f, path)
		return err
	})
}

// fillUp returns a payload of a size that begins with some bytes.
func (s *outlineScanner) fillUp(kept []byte, size int) []byte {
	clear(s.payload[:s.keptSize])
	if len(s.payload) < size {
		s.payload = make([]byte, size)
	}
	s.keptSize = copy(s.payload, kept)
	return s.payload[:size]
}
