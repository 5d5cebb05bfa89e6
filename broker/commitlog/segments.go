package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sort"
)

// Segment is one file of the log, named by the positions that it holds.
type Segment struct {
	First, End int64
}

// Segments lists the segments, oldest first.
func (l *Log) Segments() []Segment {
	l.segmentsMu.RLock()
	defer l.segmentsMu.RUnlock()

	list := make([]Segment, len(l.segments))
	for i, s := range l.segments {
		list[i] = Segment{s.first, s.end()}
	}
	return list
}

// SegmentOf returns the segment that holds a position, and false if there is none.
func (l *Log) SegmentOf(position int64) (Segment, bool) {
	s, err := l.segmentOf(position)
	if err != nil {
		return Segment{}, false
	}
	return Segment{s.first, s.end()}, true
}

// EpochAt returns the writer epoch at which the segment with a position was made, and 0 if there is no such segment.
func (l *Log) EpochAt(position int64) uint32 {
	s, err := l.segmentOf(position)
	if err != nil {
		return 0
	}
	return s.epoch
}

// segmentOf returns the segment that holds a position. It returns ErrGone if there is none, for example
// because it was removed.
func (l *Log) segmentOf(position int64) (*segment, error) {
	l.segmentsMu.RLock()
	defer l.segmentsMu.RUnlock()

	i := l.indexOfSegment(position)
	if i < 0 || position == l.segments[i].end() {
		return nil, fmt.Errorf("log position %d: %w", position, ErrGone)
	}
	return l.segments[i], nil
}

// indexOfSegment returns the index of the segment that holds a position or ends there, and -1 if there is none.
func (l *Log) indexOfSegment(position int64) int {
	i := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].first > position }) - 1
	if i < 0 || position > l.segments[i].end() {
		return -1
	}
	return i
}

// Remove deletes a full segment that nobody needs any more. Reading from it returns ErrGone from then on. If the file
// can't be deleted, the segment still belongs to the log.
func (l *Log) Remove(first int64) error {
	l.removing.Lock()
	defer l.removing.Unlock()

	s := l.fullSegment(first)
	if s == nil {
		return fmt.Errorf("removing the log segment at %d: it is not there or still written to", first)
	}

	s.setRemoved(true)
	for _, path := range []string{s.outlinePath(), s.path} { // a crash during Evict leaves both
		if err := l.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.setRemoved(false)
			return fmt.Errorf("removing the log segment %s: %w", path, err)
		}
	}

	l.segmentsMu.Lock()
	l.segments = slices.DeleteFunc(slices.Clone(l.segments), func(other *segment) bool { return other == s })
	l.metrics.segments.Set(float64(len(l.segments)))
	l.segmentsMu.Unlock()
	l.metrics.segmentsRemoved.Inc()

	if err := errors.Join(s.close(), l.fs.SyncDir(l.dir)); err != nil {
		return fmt.Errorf("removing the log segment %s: %w", s.path, err)
	}
	return nil
}

// fullSegment returns the segment that begins at a position, and nil if there is none or if it is not durable
// as a whole.
func (l *Log) fullSegment(first int64) *segment {
	l.segmentsMu.RLock()
	defer l.segmentsMu.RUnlock()

	i := slices.IndexFunc(l.segments, func(s *segment) bool { return s.first == first })
	if i < 0 || l.segments[i].end() > l.durable.Load() {
		return nil
	}
	return l.segments[i]
}
