package commitlog

import (
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/disk"
)

// SegmentFile is the open file of a segment. It can still be read after the segment was removed.
type SegmentFile struct {
	disk.File
	Path        string
	DurableSize int64 // so many bytes at the beginning of the file never change
	FullSize    int64 // of the whole file

	// IsEvicted means that File holds only the outlines of the segment. Rebuild returns the content.
	IsEvicted bool
}

// PostponeRemovals makes Remove and Evict wait until resume is called.
func (l *Log) PostponeRemovals() (resume func()) {
	l.removing.Lock()
	return l.removing.Unlock
}

// OpenFiles opens the files that hold the log up to a durable position. The caller closes them. It must have postponed
// removals before it asked for the position.
func (l *Log) OpenFiles(end int64) (files []SegmentFile, err error) {
	for _, s := range l.Segments() {
		if s.First > end {
			break
		}

		path := segmentPath(l.dir, s.First)
		source, isEvicted := path, l.IsEvicted(s.First)
		if isEvicted {
			source = outlinePath(l.dir, s.First)
		}
		f, err := l.fs.Open(source)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("opening a log segment: %w", err), CloseFiles(files))
		}
		files = append(files, SegmentFile{
			File:        f,
			Path:        path,
			DurableSize: blockSize + min(end, s.End) - s.First,
			FullSize:    blockSize + s.End - s.First,
			IsEvicted:   isEvicted,
		})
	}
	return files, nil
}

// CloseFiles closes files that OpenFiles has returned.
func CloseFiles(files []SegmentFile) error {
	var errs []error
	for _, f := range files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
