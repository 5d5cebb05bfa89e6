package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/penstockio/penstock/broker/disk"
)

// cutTail makes the log end at rec.End. What was after it is copied to lost/ and overwritten with zeros.
func (l *Log) cutTail(scan *recoveryScan, rest remainder, rec *Recovery) error {
	dataEnd := rest.dataEnd
	if scan.position > scan.groupEnd { // valid frames of an incomplete append group
		dataEnd = max(dataEnd, scan.position)
	}

	i := l.indexOfSegment(rec.End)
	if i >= 0 && !l.segments[i].evicted() {
		s := l.segments[i]
		last := min(dataEnd, s.end())
		if last > rec.End {
			rec.Cut = dataEnd - rec.End
			file, err := l.keepLost(s, rec.End, last, rec.Epoch)
			if err != nil {
				return err
			}
			rec.Lost = file
		}
		if err := l.clearRest(s, rec.End, last); err != nil {
			return err
		}
	}
	return l.removeSegmentsFrom(i+1, rec)
}

// keepLost copies the positions from one to another to a new file under lost/ and returns the file's path.
func (l *Log) keepLost(s *segment, from, to int64, epoch uint32) (string, error) {
	dir := filepath.Join(l.dir, lostDir)
	if err := l.fs.MkdirAll(dir); err != nil {
		return "", err
	}
	path, f, err := l.createLostFile(dir, from, epoch)
	if err != nil {
		return "", err
	}

	buf := make([]byte, scanWindow)
	for position := from; position < to; {
		n := min(int64(len(buf)), to-position)
		if err := s.readAt(l.fs, buf[:n], position); err != nil {
			return "", errors.Join(err, f.Close())
		}
		if _, err := f.WriteAt(buf[:n], position-from); err != nil {
			return "", errors.Join(err, f.Close())
		}
		position += n
	}
	if err := errors.Join(f.SyncData(), f.Close()); err != nil {
		return "", err
	}
	return path, l.fs.SyncDir(dir)
}

// createLostFile creates a file that is named after a position, with a number if there are several.
func (l *Log) createLostFile(dir string, position int64, epoch uint32) (string, disk.File, error) {
	for n := 0; ; n++ {
		path := filepath.Join(dir, fmt.Sprintf("%020d-epoch%d-%d.bin", position, epoch, n))
		f, err := l.fs.Create(path)
		if err == nil {
			return path, f, nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", nil, err
		}
	}
}

// clearRest overwrites the positions from one to another with zeros, and gives the file the size that it should have.
func (l *Log) clearRest(s *segment, from, to int64) error {
	f, err := s.file(l.fs)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err != nil {
		return err
	}
	wantedSize := blockSize + s.capacity
	if from >= to && size == wantedSize {
		return nil
	}

	if err := s.writeZeros(f, from, to); err != nil {
		return err
	}
	switch {
	case size > wantedSize:
		err = f.Truncate(wantedSize)
	case size < wantedSize:
		err = f.Allocate(wantedSize)
	}
	if err != nil {
		return err
	}
	return f.SyncData()
}

// removeSegmentsFrom removes the segments from an index on, and files without a header. A segment that holds
// anything is moved to lost/.
func (l *Log) removeSegmentsFrom(index int, rec *Recovery) error {
	index = min(index, len(l.segments))
	removed := l.segments[index:]
	if len(removed) == 0 && len(l.blankFiles) == 0 {
		return nil
	}

	for _, path := range l.blankFiles {
		if err := l.fs.Remove(path); err != nil {
			return err
		}
	}
	for _, s := range removed {
		isEmpty, err := l.isEmpty(s)
		if err != nil {
			return err
		}
		if err := s.close(); err != nil {
			return err
		}
		if isEmpty {
			err = l.fs.Remove(s.path)
		} else {
			rec.Lost, err = l.moveToLost(s, rec.Epoch)
		}
		if err != nil {
			return err
		}
	}
	l.segments, l.blankFiles = l.segments[:index], nil
	return l.fs.SyncDir(l.dir)
}

// isEmpty reports whether a segment holds only zeros.
func (l *Log) isEmpty(s *segment) (bool, error) {
	const noEpoch = ^uint32(0) // no frame matters here, only data
	rest := newRemainder()
	sc := &scanner{fs: l.fs}
	sc.enter(s)
	err := sc.search(s.first, noEpoch, &rest)
	return rest.dataEnd < 0, err
}

// moveToLost moves a segment's file to lost/ and returns its new path.
func (l *Log) moveToLost(s *segment, epoch uint32) (string, error) {
	dir := filepath.Join(l.dir, lostDir)
	if err := l.fs.MkdirAll(dir); err != nil {
		return "", err
	}
	path := filepath.Join(dir, fmt.Sprintf("%s-epoch%d", filepath.Base(s.path), epoch))
	if err := l.fs.Rename(s.path, path); err != nil {
		return "", err
	}
	return path, l.fs.SyncDir(dir)
}
