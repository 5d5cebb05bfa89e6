package commitlog

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/disk"
)

// lostDir is the directory for bytes that recovery or a repair took out of the log.
const lostDir = "lost"

// Options configures a log.
type Options struct {
	FS           disk.FS
	Dir          string // the directory of the segments, which is made if it is missing
	LogUUID      [16]byte
	Store        byte  // StoreMain or StoreCold
	SegmentBytes int64 // an append group may take a quarter of it
	FileBytes    int64 // size of new segment files; at most SegmentBytes, which is also the default
	TailBytes    int64 // memory for the end of the log; Begin can wait while what is not durable yet fills it

	// Zeros are written ahead of the log's end, because that makes an fdatasync cheaper. FillAfter is how
	// many bytes must have been written since the start before it begins, FillAhead how far ahead the zeros go. With
	// a FillAhead of 0 no zeros are written.
	FillAfter int64
	FillAhead int64

	// GiveReserve frees disk space that was kept for a full disk, and reports whether there was any. It may be nil.
	GiveReserve func() bool

	Now        func() time.Time
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Hooks are called by the goroutine that writes the log, one at a time and in the order of the log. Each sync
// batch ends with either Synced or Failed.
type Hooks struct {
	Written func(*SyncBatch)
	Synced  func(*SyncBatch) // the batch is durable; call Log.Release when its memory is no longer needed
	Failed  func(*SyncBatch, error)
}

// Log is a log in a directory. Call Open, Recover and Start in this order.
type Log struct {
	fs      disk.FS
	dir     string
	options Options
	logger  *slog.Logger
	metrics *metrics
	tail    tail

	segmentsMu sync.RWMutex
	segments   []*segment // by position
	blankFiles []string   // segment files without a header, found by load
	removing   sync.Mutex // held by Remove, and by those who postpone it

	durable atomic.Int64 // the position up to which the log is on disk

	writer
}

const smallestSegment = 64 << 10

// Open prepares a log. It makes the directory if it is missing, but reads and writes no files.
func Open(o Options) (*Log, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.SegmentBytes < smallestSegment {
		return nil, fmt.Errorf("opening the log in %s: segments of %d bytes are too small", o.Dir, o.SegmentBytes)
	}
	o.SegmentBytes = align(o.SegmentBytes)
	if o.FileBytes <= 0 || o.FileBytes > o.SegmentBytes {
		o.FileBytes = o.SegmentBytes
	}
	o.FileBytes = align(o.FileBytes)

	if err := o.FS.MkdirAll(o.Dir); err != nil {
		return nil, fmt.Errorf("making the log directory %s: %w", o.Dir, err)
	}

	l := &Log{fs: o.FS, dir: o.Dir, options: o, logger: o.Log, metrics: newMetrics(o.Registerer, o.Store)}
	l.tail.limit = o.TailBytes
	l.initWriter()
	return l, nil
}

var segmentName = regexp.MustCompile(`^[0-9]{20}\.log$`)

// load reads the headers of all segment files.
func (l *Log) load() error {
	if err := l.closeFiles(); err != nil {
		return fmt.Errorf("closing the files of the log in %s: %w", l.dir, err)
	}
	names, err := l.fs.List(l.dir)
	if err != nil {
		return fmt.Errorf("listing the log directory %s: %w", l.dir, err)
	}

	l.segments, l.blankFiles = nil, nil
	for _, name := range names {
		if !segmentName.MatchString(name) && !isOutlineInUse(name, names) {
			continue
		}
		path := filepath.Join(l.dir, name)
		s, err := l.loadSegment(path)
		if errors.Is(err, errBlankHeader) {
			l.blankFiles = append(l.blankFiles, path)
			continue
		}
		if err != nil {
			return err
		}
		l.segments = append(l.segments, s)
	}
	l.metrics.segments.Set(float64(len(l.segments)))
	return nil
}

// loadSegment reads the header of a segment file and checks that it belongs to this log. It returns
// errBlankHeader for a file that holds only zeros.
func (l *Log) loadSegment(path string) (*segment, error) {
	first, err := strconv.ParseInt(strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)), 10, 64)
	if err != nil {
		return nil, &CorruptError{File: path, Reason: "its name is no log position"}
	}

	corrupt := func(format string, args ...any) (*segment, error) {
		return nil, &CorruptError{File: path, Position: first, Reason: fmt.Sprintf(format, args...)}
	}

	s, err := openSegment(l.fs, path)
	isOutline := filepath.Ext(path) == outlineSuffix
	switch {
	case err != nil && isOutline && !errors.Is(err, errNewerSegment):
		return corrupt("%v", err)
	case errors.Is(err, errBlankHeader):
		if err := l.checkBlankFile(path); err != nil {
			return nil, err
		}
		return nil, errBlankHeader
	case errors.Is(err, errNewerSegment):
		return nil, fmt.Errorf("opening %s: %w", path, err)
	case err != nil:
		return l.segmentWithoutHeader(path, first, err)
	case s.logUUID != l.options.LogUUID:
		return corrupt("it belongs to log %x, not %x", s.logUUID, l.options.LogUUID)
	case s.store != l.options.Store:
		return corrupt("it is a segment of store %d, not %d", s.store, l.options.Store)
	case s.first != first:
		return corrupt("its header says it begins at %d", s.first)
	}
	s.path, s.isEvicted = segmentPath(l.dir, first), isOutline
	return s, nil
}

// segmentWithoutHeader makes a segment of a file with a damaged header, from its name and size. Whether that
// stops the start is decided by recovery: it does not matter in a part of the log that the index already
// covers.
func (l *Log) segmentWithoutHeader(path string, first int64, damage error) (*segment, error) {
	size, err := l.sizeOf(path)
	if err != nil {
		return nil, err
	}
	l.logger.Error("a log segment has a damaged header", "file", path, "error", damage)

	return &segment{
		segmentHeader: segmentHeader{
			logUUID:  l.options.LogUUID,
			store:    l.options.Store,
			first:    first,
			capacity: max(size-blockSize, frameAlign) &^ (frameAlign - 1),
		},
		path:         path,
		headerDamage: damage.Error(),
	}, nil
}

// checkBlankFile returns a *CorruptError if a file without a header holds anything else.
func (l *Log) checkBlankFile(path string) error {
	size, err := l.sizeOf(path)
	if err != nil {
		return err
	}

	s := &segment{segmentHeader: segmentHeader{capacity: align(max(size-blockSize, 0))}, path: path}
	sc := &scanner{fs: l.fs}
	sc.enter(s)
	rest := newRemainder()
	if err := errors.Join(sc.search(0, 0, &rest), s.close()); err != nil {
		return err
	}
	if rest.dataEnd >= 0 {
		return &CorruptError{File: path, Reason: "its header block is empty, but bytes follow"}
	}
	return nil
}

func (l *Log) sizeOf(path string) (int64, error) {
	f, err := l.fs.Open(path)
	if err != nil {
		return 0, fmt.Errorf("opening %s: %w", path, err)
	}
	defer f.Close()

	size, err := f.Size()
	if err != nil {
		return 0, fmt.Errorf("reading the size of %s: %w", path, err)
	}
	return size, nil
}

func (l *Log) closeFiles() error {
	l.segmentsMu.Lock()
	defer l.segmentsMu.Unlock()

	var errs []error
	for _, s := range l.segments {
		errs = append(errs, s.close())
	}
	return errors.Join(errs...)
}

// First returns the position at which the oldest segment begins, 0 if there is none.
func (l *Log) First() int64 {
	l.segmentsMu.RLock()
	defer l.segmentsMu.RUnlock()
	if len(l.segments) == 0 {
		return 0
	}
	return l.segments[0].first
}

// Durable returns the position up to which the log is on disk.
func (l *Log) Durable() int64 { return l.durable.Load() }
