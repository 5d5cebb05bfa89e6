package commitlog

import (
	"errors"
	"fmt"
	"slices"
)

// Checkpoint is a position up to which the index is complete. It is the end of an append group. The zero value
// means that there is no checkpoint.
type Checkpoint struct {
	Position int64
	Epoch    uint32 // writer epoch there
	Time     int64  // of the last frame before it
	Closed   bool   // the frame before it is that of a clean stop

	// IsLatestEpoch is true if the log was not opened for writing again after Epoch. If Closed is true as well, nothing
	// can follow the checkpoint, and Recover does not search there.
	IsLatestEpoch bool
}

// Recovery is the result of Recover.
type Recovery struct {
	End                  int64  // where writing goes on
	Epoch                uint32 // the highest writer epoch in the log
	Time                 int64  // the latest time in the log
	Cut                  int64  // how many bytes were cut off after the end, up to the last that was not zero
	Lost                 string // the file that keeps them, "" if there were none
	EndsBeforeCheckpoint bool   // the end is before the checkpoint, so the index must be built again

	// CompleteFrom is the position from which Recover has read the log up to End without a gap: where it began to read,
	// or where the log goes on after the last missing segment. Only without a checkpoint does it begin at the oldest
	// segment for certain. Then a value above 0 means that segments are missing.
	CompleteFrom int64
}

// recoveryScan walks over the frames of a log to find its end.
type recoveryScan struct {
	position     int64
	segmentIndex int    // of the segment that holds position; the number of segments at the end of the log
	endReason    string // why no valid frame begins at position

	groupEnd  int64 // where the last complete append group ends
	isInGroup bool
	epoch     uint32
	time      int64

	start      int64 // where the scan began, or where the log goes on after the last missing segment
	afterClose bool  // the scan began after the frame of a clean stop
}

// Recover finds the end of the log and cuts off an incomplete tail, as a crash leaves it. What is left is durable
// afterwards. If synced bytes are damaged it returns a *CorruptError. Without a checkpoint it reads the whole log,
// otherwise only the last part.
func (l *Log) Recover(cp Checkpoint) (Recovery, error) {
	if err := l.load(); err != nil {
		return Recovery{}, err
	}
	if len(l.segments) == 0 {
		l.setEnd(0)
		rec := Recovery{Epoch: cp.Epoch, Time: cp.Time, EndsBeforeCheckpoint: cp.Position > 0}
		return rec, l.removeSegmentsFrom(0, &Recovery{})
	}

	scan, err := l.beginScan(cp)
	if err != nil {
		return Recovery{}, err
	}
	if err := l.scanFrames(scan, cp.Position); err != nil {
		return Recovery{}, err
	}
	rest, err := l.searchRest(scan, cp)
	if err != nil {
		return Recovery{}, err
	}
	if scan.position < rest.synced {
		return Recovery{}, &CorruptError{
			File:     l.fileOf(scan),
			Position: scan.position,
			Reason:   fmt.Sprintf("%s, though the log was synced up to %d; restore it from a copy", scan.endReason, rest.synced),
		}
	}

	rec := Recovery{
		CompleteFrom:         scan.start,
		End:                  scan.groupEnd,
		Epoch:                scan.epoch,
		Time:                 max(scan.time, cp.Time),
		EndsBeforeCheckpoint: scan.groupEnd < cp.Position,
	}
	if err := l.cutTail(scan, rest, &rec); err != nil {
		return Recovery{}, fmt.Errorf("cutting off the incomplete end of the log at %d: %w", rec.End, err)
	}
	if err := l.syncLastBytes(rec.End); err != nil {
		return Recovery{}, err
	}
	l.setEnd(rec.End)
	return rec, nil
}

// syncLastBytes makes the last bytes before the end durable. A process that was killed may have written them without
// syncing them, and from now on the index relies on them.
func (l *Log) syncLastBytes(end int64) error {
	i := l.indexOfSegment(end - 1)
	if i < 0 || l.segments[i].evicted() {
		return nil
	}

	s := l.segments[i]
	f, err := s.file(l.fs)
	if err == nil {
		err = f.SyncData()
	}
	if err != nil {
		return fmt.Errorf("syncing the end of the log in %s: %w", s.path, err)
	}
	return nil
}

// setEnd sets where the recovered log ends. All of it is durable.
func (l *Log) setEnd(end int64) {
	l.nextPosition = end
	l.durable.Store(end)
}

// beginScan chooses where to begin. After a clean stop that is the checkpoint. Otherwise it is the beginning
// of the last segment that has frames, or of the checkpoint's segment if that comes earlier. If all segments up to the
// checkpoint were deleted, it is the beginning of the log.
func (l *Log) beginScan(cp Checkpoint) (*recoveryScan, error) {
	checkpointIndex := l.indexOfSegment(cp.Position)
	isClosed, err := l.hasCloseFrameBefore(cp, checkpointIndex)
	if err != nil {
		return nil, err
	}
	if isClosed {
		return &recoveryScan{
			position:     cp.Position,
			segmentIndex: checkpointIndex,
			groupEnd:     cp.Position,
			epoch:        cp.Epoch,
			time:         cp.Time,
			start:        cp.Position,
			afterClose:   true,
		}, nil
	}

	first, err := l.lastSegmentWithFrames()
	if err != nil {
		return nil, err
	}
	if checkpointIndex >= 0 {
		first = min(first, checkpointIndex)
	} else if cp.Position < l.segments[0].first {
		first = 0
	}
	s := l.segments[first]
	return &recoveryScan{
		position:     s.first,
		segmentIndex: first,
		groupEnd:     s.first,
		epoch:        s.epoch,
		time:         cp.Time,
		start:        s.first,
	}, nil
}

// lastSegmentWithFrames returns the index of the last segment that begins with a valid frame, and 0 if none does.
func (l *Log) lastSegmentWithFrames() (int, error) {
	for i := len(l.segments) - 1; i > 0; i-- {
		sc := &scanner{fs: l.fs}
		sc.enter(l.segments[i])
		_, _, err := sc.frame(l.segments[i].first)
		if err == nil {
			return i, nil
		}
		if !errors.As(err, new(invalidFrame)) {
			return 0, err
		}
	}
	return 0, nil
}

// hasCloseFrameBefore reports whether the log has the frame of a clean stop right before the checkpoint. It
// has none if an older copy of the log was put in its place.
func (l *Log) hasCloseFrameBefore(cp Checkpoint, segmentIndex int) (bool, error) {
	position := cp.Position - FrameSize(0)
	if !cp.Closed || segmentIndex < 0 || position < l.segments[segmentIndex].first {
		return false, nil
	}

	sc := &scanner{fs: l.fs}
	sc.enter(l.segments[segmentIndex])
	h, _, err := sc.frame(position)
	if errors.As(err, new(invalidFrame)) {
		return false, nil
	}
	return err == nil && h.kind == KindClosed && h.epoch == cp.Epoch, err
}

// scanFrames moves the scan over all valid frames. Segments may be missing below the checkpoint, or anywhere
// if there is none: they were removed to make space. Recovery.CompleteFrom tells the store, which then builds
// the index from a snapshot.
func (l *Log) scanFrames(scan *recoveryScan, checkpoint int64) error {
	sc := &scanner{fs: l.fs}
	for ; scan.segmentIndex < len(l.segments); scan.segmentIndex++ {
		s := l.segments[scan.segmentIndex]
		if isMissingBefore := s.first > scan.position; isMissingBefore && (checkpoint == 0 || s.first <= checkpoint) {
			*scan = recoveryScan{
				position:     s.first,
				segmentIndex: scan.segmentIndex,
				groupEnd:     s.first,
				epoch:        max(scan.epoch, s.epoch),
				time:         scan.time,
				start:        s.first,
			}
		}
		if scan.position < s.first || scan.position > s.end() {
			return &CorruptError{
				File:     s.path,
				Position: scan.position,
				Reason:   "the segment file that should begin here is missing",
			}
		}
		if s.headerDamage != "" {
			scan.endReason = s.headerDamage
			return nil
		}

		sc.enter(s)
		if err := scan.scanSegment(sc); err != nil || scan.position < s.end() {
			return err
		}
	}
	scan.endReason = "the log ends"
	return nil
}

// scanSegment moves the scan over the valid frames of the scanner's segment.
func (scan *recoveryScan) scanSegment(sc *scanner) error {
	for scan.position < sc.segment.end() {
		h, _, err := sc.frame(scan.position)
		if invalid, ok := errors.AsType[invalidFrame](err); ok {
			scan.endReason = invalid.reason
			return nil
		}
		if err != nil {
			return err
		}

		if !scan.acceptEpoch(&h) {
			return nil
		}
		if what := h.unsupported(); what != "" {
			return &UnsupportedError{File: sc.segment.path, Position: scan.position, What: what}
		}
		scan.pass(&h)
	}
	return nil
}

// acceptEpoch reports whether a frame can follow the frames before it. Its writer epoch has to be that of the
// last epoch frame; an epoch frame begins a higher one. Any other frame was left by an earlier start and is not part of
// the log.
func (scan *recoveryScan) acceptEpoch(h *frameHeader) bool {
	switch {
	case h.kind == KindEpoch && h.epoch > scan.epoch:
		scan.epoch = h.epoch
		return true
	case h.epoch == scan.epoch:
		return true
	case h.epoch < scan.epoch:
		scan.endReason = fmt.Sprintf("its writer epoch %d is older than %d", h.epoch, scan.epoch)
	default:
		scan.endReason = fmt.Sprintf("its writer epoch %d begins without an epoch frame", h.epoch)
	}
	return false
}

// pass moves the scan over a valid frame.
func (scan *recoveryScan) pass(h *frameHeader) {
	scan.position += h.frameSize()
	scan.time = max(scan.time, h.time)
	if h.kind != KindPad {
		scan.isInGroup = h.flags&FlagMore != 0
	}
	if !scan.isInGroup {
		scan.groupEnd = scan.position
	}
}

// searchRest looks at what lies after the last valid frame. It need not look if nobody has written since a
// clean stop.
func (l *Log) searchRest(scan *recoveryScan, cp Checkpoint) (remainder, error) {
	rest := newRemainder()
	if cp.IsLatestEpoch && scan.afterClose && scan.position == cp.Position {
		return rest, nil
	}

	sc := &scanner{fs: l.fs}
	for _, s := range l.segments[scan.segmentIndex:] {
		sc.enter(s)
		if err := sc.search(max(scan.position, s.first), scan.epoch, &rest); err != nil {
			return rest, err
		}
	}
	return rest, nil
}

// fileOf returns the path of the segment in which a scan has ended.
func (l *Log) fileOf(scan *recoveryScan) string {
	return l.segments[min(scan.segmentIndex, len(l.segments)-1)].path
}

// Replay calls visit for each frame of the complete append groups from a position to the end of the log. The
// position has to be the end of a group. isLast is true for the last frame of a group; end is where the frame ends.
// Of the record batches in evicted segments only the headers are there, and all of a transaction marker.
func (l *Log) Replay(from int64, visit func(f Frame, isLast bool, end int64) error) error {
	return l.ReplayTo(from, l.nextPosition, visit)
}

// ReplayTo is Replay up to a position.
func (l *Log) ReplayTo(from, to int64, visit func(f Frame, isLast bool, end int64) error) error {
	l.segmentsMu.RLock()
	segments := slices.Clone(l.segments)
	l.segmentsMu.RUnlock()

	sc := &scanner{fs: l.fs}
	for _, s := range segments {
		if s.end() <= from {
			continue
		}
		sc.enter(s)
		if err := l.replaySegment(sc, max(from, s.first), min(s.end(), to), visit); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) replaySegment(sc *scanner, from, to int64, visit func(f Frame, isLast bool, end int64) error) error {
	for position := from; position < to; {
		h, payload, err := sc.frame(position)
		if errors.As(err, new(invalidFrame)) {
			return &CorruptError{File: sc.segment.path, Position: position, Reason: err.Error()}
		}
		if err != nil {
			return err
		}
		if what := h.unsupported(); what != "" {
			return &UnsupportedError{File: sc.segment.path, Position: position, What: what}
		}
		if !supportedKinds[h.kind] { // a kind that may be skipped
			l.metrics.skippedFrames.Inc()
		}

		f := Frame{Kind: h.kind, Queue: h.queue, Position: position, Epoch: h.epoch, Time: h.time, Payload: payload}
		position += h.frameSize()
		isLast := h.kind != KindPad && h.flags&FlagMore == 0
		if err := visit(f, isLast, position); err != nil {
			return err
		}
	}
	return nil
}
