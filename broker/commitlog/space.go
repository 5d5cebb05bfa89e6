package commitlog

import (
	"fmt"
	"time"

	"github.com/penstockio/penstock/broker/disk"
)

// spaceRetryInterval bounds how often a full disk is asked again.
const spaceRetryInterval = 100 * time.Millisecond

// Purpose is what an append is for. When the log can't grow, the purpose decides how much of the last
// segment the append must leave free.
//
// A log that is full of data which retention would delete must still take the frames that say so. So the last
// part of each segment is kept for them. A snapshot, without which segments can't be removed, may use half of
// that part. When that is used up, the log goes on in a short segment, if necessary with the disk space that is kept in
// reserve. While the reserve is in use, the store refuses data.
type Purpose int

const (
	ForData      Purpose = iota
	ForSnapshots         // and for relocations that empty segments
	ForFreeing           // for records that delete something, and for the frames of a start and a clean stop
)

const (
	keptFreeShare     = 64 // 1/64 of a segment is kept free of data: 4 MiB of 256
	shortSegmentShare = 8  // a short segment has 1/8 of the size of others: 32 MiB of 256
)

// mustLeaveFree returns how much of a segment an append with this purpose must leave free.
func (l *Log) mustLeaveFree(purpose Purpose) int64 {
	kept := l.options.FileBytes / keptFreeShare
	switch purpose {
	case ForData:
		return kept
	case ForSnapshots:
		return kept / 2
	default:
		return 0
	}
}

// spaceState remembers whether the log can grow.
type spaceState struct {
	err              error // a *SpaceError while it can't
	lastAttempt      time.Time
	isFillingBlocked bool // the space is missing for zeros ahead of the log's end, not for a new segment
}

// mayRetry reports whether enough time has passed to ask the file system again.
func (s *spaceState) mayRetry(now time.Time) bool {
	return now.Sub(s.lastAttempt).Abs() >= spaceRetryInterval
}

// makeRoom makes sure that there is space for an append group, in the current segment or in a new one. The
// caller holds the lock.
func (l *Log) makeRoom(purpose Purpose, size int64) error {
	switch {
	case l.failure != nil:
		return l.failure
	case l.state != writerOpen:
		return ErrClosed
	case size > l.MaxGroup():
		return fmt.Errorf("appending %d bytes: %w", size, ErrTooLarge)
	case l.space.isFillingBlocked:
		l.retryZeroFill()
		return l.space.err
	}

	free := l.freeAfter(size)
	if free >= l.mustLeaveFree(ForData) {
		return nil
	}

	err := l.roll(size)
	if err == nil || err != l.space.err { // there is a new segment, or writing has failed
		return err
	}
	if free >= l.mustLeaveFree(purpose) {
		return nil
	}
	if purpose != ForData && l.rollShort(size) {
		return nil
	}
	return err
}

// freeAfter returns how much of the current segment would stay free after an append group and the frames
// that the log adds. It is negative if the group doesn't fit.
func (l *Log) freeAfter(size int64) int64 {
	if l.currentSegment == nil {
		return -1
	}
	needed := size + segmentEndSize()
	if l.filling == nil {
		needed += FrameSize(syncedSize)
	}
	return l.currentSegment.end() - l.nextPosition - needed
}

// segmentEndSize returns the space that ending a segment takes at most: a synced frame and a pad.
func segmentEndSize() int64 { return FrameSize(syncedSize) + HeaderSize }

// MaxGroup returns the largest size of an append group: a quarter of a segment and one header, so that a
// message of a quarter segment fits.
func (l *Log) MaxGroup() int64 { return FrameSize(int(l.options.SegmentBytes / 4)) }

// capacityFor returns the capacity of a segment whose file has a size, or more if a first append group of
// size bytes needs it.
func (l *Log) capacityFor(fileBytes, size int64) int64 {
	least := size + segmentEndSize() + FrameSize(syncedSize) + l.mustLeaveFree(ForData) + blockSize
	return align(max(fileBytes, least)) - blockSize
}

// roll creates the next segment, with space for an append group of size bytes, and then ends the current one.
// If there is no space it returns l.space.err.
func (l *Log) roll(size int64) error {
	if l.space.err != nil && !l.space.mayRetry(l.options.Now()) {
		return l.space.err
	}

	s, err := l.createNextSegment(l.capacityFor(l.options.FileBytes, size))
	if err != nil && !disk.MayHeal(err) {
		l.fail(err)
		return l.failure
	}
	if err != nil {
		l.metrics.spaceFailures.Inc()
		if l.space.err == nil {
			l.logger.Warn("the log cannot grow; appends are refused until it can", "error", err)
		}
		l.space.err, l.space.lastAttempt = &SpaceError{err}, l.options.Now()
		return l.space.err
	}

	if l.space.err != nil {
		l.space.err = nil
		l.logger.Info("the log grows again")
	}
	l.continueIn(s)
	return nil
}

// rollShort creates a short segment where there is no space for a whole one. If necessary it uses the space
// that is kept in reserve. It reports whether it succeeded.
func (l *Log) rollShort(size int64) bool {
	if !disk.IsNoSpace(l.space.err) {
		return false
	}

	capacity := l.capacityFor(l.options.FileBytes/shortSegmentShare, size)
	s, err := l.createNextSegment(capacity)
	if disk.IsNoSpace(err) && l.options.GiveReserve != nil && l.options.GiveReserve() {
		s, err = l.createNextSegment(capacity)
	}
	if err != nil {
		return false
	}

	l.logger.Info("the log got a short segment", "position", s.first, "bytes", capacity)
	l.continueIn(s)
	return true
}

// LeaveSegment goes on in a short segment although the current one is not full, if the log can't grow
// otherwise. Then the current one can be removed when little of it is needed. It reports whether there is a
// new segment.
func (l *Log) LeaveSegment() bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	isWritable := l.failure == nil && l.state == writerOpen && l.currentSegment != nil
	isOutOfSegments := l.space.err != nil && !l.space.isFillingBlocked
	if !isWritable || !isOutOfSegments {
		return false
	}

	isShort := l.currentSegment.capacity < 2*l.capacityFor(l.options.FileBytes/shortSegmentShare, 0)
	if isShort || !l.rollShort(0) { // leaving a short segment for another short one gains nothing
		return false
	}
	l.batchPending.Signal() // the end of the current segment has to be written
	return true
}

// EndSegment goes on in a new segment although the current one is not full. It does nothing unless the log is being written.
// After an error the log stays in the current segment.
func (l *Log) EndSegment() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.failure != nil || l.state != writerOpen || l.currentSegment == nil || l.space.err != nil {
		return nil
	}
	s, err := l.createNextSegment(l.capacityFor(l.options.FileBytes, 0))
	if err != nil {
		return err
	}

	l.continueIn(s)
	l.batchPending.Signal() // the end of the current segment has to be written
	return nil
}

// IsOutOfSpace reports whether the log could not grow when it last tried.
func (l *Log) IsOutOfSpace() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.space.err != nil
}

func (l *Log) createNextSegment(capacity int64) (*segment, error) {
	first := l.nextPosition
	if l.currentSegment != nil {
		first = l.currentSegment.end()
	}
	return createSegment(l.fs, l.dir, segmentHeader{
		logUUID:  l.options.LogUUID,
		store:    l.options.Store,
		first:    first,
		epoch:    l.startEpoch,
		capacity: capacity,
	})
}

// continueIn ends the current segment and makes another one the current.
func (l *Log) continueIn(next *segment) {
	l.endSegment()

	l.segmentsMu.Lock()
	l.segments = append(l.segments, next)
	l.metrics.segments.Set(float64(len(l.segments)))
	l.segmentsMu.Unlock()
	l.metrics.segmentsCreated.Inc()

	l.currentSegment, l.nextPosition = next, next.first
}

// endSegment fills the rest of the current segment. What is left is either nothing or enough for a frame.
func (l *Log) endSegment() {
	if l.currentSegment == nil {
		return
	}

	end := l.currentSegment.end()
	if l.filling == nil && end-l.nextPosition >= segmentEndSize() {
		l.openBatch(withSyncedFrame)
	}
	if l.nextPosition < end {
		l.padTo(end)
	}
	l.Seal()
}

// padTo places a pad frame that ends at a position. Its payload is not written, since the file is zero there already.
func (l *Log) padTo(end int64) {
	b := l.openBatch(withoutSyncedFrame)
	size := end - l.nextPosition - HeaderSize
	h := frameHeader{
		kind:        KindPad,
		payloadSize: int(size),
		epoch:       l.epoch,
		position:    l.nextPosition,
		time:        l.lastTime,
		payloadCRC:  crcOfZeros(size),
	}
	h.encodeTo(l.extend(b, HeaderSize), nil)
	l.nextPosition = end
	b.End = end
}
