package commitlog

import (
	"encoding/binary"
	"fmt"
)

// ReadBatch appends the record batch whose frame begins at a position to dst. size is the size of the batch.
// A batch from a file is checked; one from memory need not be. The error is a *CorruptError if the bytes are not what
// was written, ErrGone if the segment was removed, and ErrEvicted if it was evicted.
func (l *Log) ReadBatch(dst []byte, queue uint32, position int64, size int) ([]byte, error) {
	return l.ReadNextBatch(dst, queue, position, size, nil)
}

// ReadNextBatch is ReadBatch for a caller that reads many batches in order, and passes the same ahead each time.
func (l *Log) ReadNextBatch(dst []byte, queue uint32, position int64, size int, ahead *ReadAhead) ([]byte, error) {
	_, prefix := l.batchFrameLayout()
	lead := HeaderSize + prefix

	n := len(dst)
	dst = grow(dst, lead+size)
	keepsTailInMemory := l.options.Store != StoreCold
	if keepsTailInMemory && l.tail.read(dst[n:n+size], position+HeaderSize) {
		l.metrics.memoryReads.Inc()
		return dst[:n+size], nil
	}

	s, err := l.segmentOf(position)
	if err != nil {
		return dst[:n], err
	}
	if s.evicted() {
		return dst[:n], ErrEvicted
	}
	l.metrics.diskReads.Inc()
	if position+int64(lead+size) > s.end() {
		return dst[:n], &CorruptError{
			File:     s.path,
			Position: position,
			Reason:   "the batch looked for does not fit into the segment",
		}
	}

	// If anything is wrong with what was read ahead, the ordinary read below decides.
	if frame := ahead.frame(l.fs, s, position, lead+size); frame != nil && l.checkBatchFrame(frame, queue, position) == nil {
		l.markChecked(s, position, size)
		return append(dst[:n], frame[lead:]...), nil
	}

	// The frame is read so that the batch lands where it belongs, right after the content of dst. So the frame's header
	// overwrites the end of that content, which is put back afterwards. The batch has to be moved only if dst holds
	// less than a header.
	overwritten := min(n, lead)
	var saved [HeaderSize + relocatedHeaderSize + relocatedRefSize]byte
	copy(saved[:], dst[n-overwritten:n])
	frame := dst[n-overwritten:][:lead+size]
	if err := s.readAt(l.fs, frame, position); err != nil {
		copy(dst[n-overwritten:n], saved[:])
		return dst[:n], err
	}

	err = l.checkBatchFrame(frame, queue, position)
	copy(dst[n-overwritten:n], saved[:])
	if err != nil {
		l.metrics.corruptReads.Inc()
		return dst[:n], &CorruptError{File: s.path, Position: position, Reason: err.Error()}
	}

	l.markChecked(s, position, size)
	if overwritten < lead {
		copy(dst[n:], frame[lead:])
	}
	return dst[:n+size], nil
}

// batchFrameLayout returns the kind of the frames that hold this log's batches, and how many bytes of their payload come
// before the batch.
func (l *Log) batchFrameLayout() (kind Kind, prefix int) {
	if l.options.Store == StoreCold {
		return KindRelocatedBatch, relocatedHeaderSize + relocatedRefSize
	}
	return KindData, 0
}

// checkBatchFrame returns an error unless frame is one whole, undamaged frame with a batch of the queue.
func (l *Log) checkBatchFrame(frame []byte, queue uint32, position int64) error {
	h, err := decodeHeader(frame, position)
	if err != nil {
		return err
	}

	kind, prefix := l.batchFrameLayout()
	payload := frame[HeaderSize:]
	if h.kind != kind || h.queue != queue || h.payloadSize != len(payload) || h.length != HeaderSize {
		return fmt.Errorf("it is not the batch of %d bytes of queue %d looked for", len(payload)-prefix, queue)
	}
	return h.verify(frame[:HeaderSize], payload)
}

// AppendTime returns when the batch at a position was first appended, also for a batch that was relocated to
// the cold log.
func (l *Log) AppendTime(position int64) (int64, error) {
	s, err := l.segmentOf(position)
	if err != nil {
		return 0, err
	}

	var b [HeaderSize + relocatedHeaderSize + relocatedRefSize]byte
	n := min(int64(len(b)), s.end()-position)
	if err := s.readAt(l.fs, b[:n], position); err != nil {
		return 0, err
	}
	h, err := decodeHeader(b[:], position)
	if err != nil {
		return 0, &CorruptError{File: s.path, Position: position, Reason: err.Error()}
	}

	if h.kind == KindRelocatedBatch {
		return int64(binary.BigEndian.Uint64(b[len(b)-8:])), nil // Ref.Time of the first place
	}
	return h.time, nil
}

// grow makes b longer by n bytes of any content.
func grow(b []byte, n int) []byte {
	size := len(b) + n
	if size <= cap(b) {
		return b[:size]
	}

	larger := make([]byte, size, max(size, 2*cap(b)))
	copy(larger, b)
	return larger
}
