package commitlog

import "github.com/penstockio/penstock/broker/disk"

const (
	readAheadBytes = 64 << 10

	// Reading ahead pays if frames begin at most maxFrameDistance apart. It begins after minCloseFrames of them in a row.
	maxFrameDistance = 4 << 10
	minCloseFrames   = 4
)

// ReadAhead saves system calls when many small batches lie close together: it reads a piece of the segment at once. It is
// for one goroutine, and for batches that were written before its first use. The zero value is ready to use.
type ReadAhead struct {
	segment     *segment // of the last frame, and of data
	last        int64    // position of the last frame
	closeFrames int      // how many frames in a row were close to the one before

	data      []byte
	start     int64 // position of data
	hasFailed bool  // so that a bad place on the disk is not read again for every batch before it
}

// frame returns the unchecked bytes of a frame that lies within the segment, or nil if the caller has to read it itself.
// r may be nil.
func (r *ReadAhead) frame(fsys disk.FS, s *segment, position int64, size int) []byte {
	if r == nil || r.hasFailed {
		return nil
	}
	r.moveTo(s, position)

	if offset := position - r.start; offset >= 0 && offset+int64(size) <= int64(len(r.data)) {
		return r.data[offset:][:size]
	}
	if r.closeFrames < minCloseFrames || size > maxFrameDistance {
		return nil
	}

	if r.data == nil {
		r.data = make([]byte, readAheadBytes)
	}
	r.start = position
	r.data = r.data[:min(readAheadBytes, s.end()-position)]
	if err := s.readAt(fsys, r.data, position); err != nil {
		r.hasFailed = true
		return nil
	}
	return r.data[:size]
}

// moveTo notes where the next frame is.
func (r *ReadAhead) moveTo(s *segment, position int64) {
	switch distance := position - r.last; {
	case s != r.segment:
		r.data, r.closeFrames = r.data[:0], 0
	case distance > 0 && distance <= maxFrameDistance:
		r.closeFrames++
	default:
		r.closeFrames = 0
	}
	r.segment, r.last = s, position
}
