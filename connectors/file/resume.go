package file

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// open opens the file in which reading begins or goes on. It returns false if there is none yet.
func (r *lineReader) open() (bool, error) {
	if r.resumeAt != nil && !r.resumeAt.isOffsetOnly {
		return r.resume(*r.resumeAt)
	}

	f, err := openIfExists(r.path)
	if f == nil {
		return false, err
	}
	start, err := r.startPosition(f)
	if err != nil {
		return false, errors.Join(err, f.Close())
	}
	return true, r.readFrom(f, start)
}

// startPosition returns where to begin in the log's current file, if there is no source offset or one with a position
// alone.
func (r *lineReader) startPosition(f *os.File) (filePosition, error) {
	info, err := f.Stat()
	if err != nil {
		return filePosition{}, fmt.Errorf("looking at file %s: %w", r.path, err)
	}

	// Files that were rotated before the first start are not read. A modification time that is not before theirs makes
	// them count as read.
	start := filePosition{modTime: info.ModTime()}
	rotated, err := rotatedFiles(r.path)
	if err != nil {
		return filePosition{}, err
	}
	if len(rotated) > 0 {
		start.modTime = later(start.modTime, rotated[len(rotated)-1].info.ModTime())
	}

	switch {
	case r.resumeAt == nil:
	case r.resumeAt.offset <= info.Size():
		start.offset = r.resumeAt.offset
	default:
		r.warn(codeFileTruncated, fmt.Sprintf("file %s is shorter than the %d bytes that were read of it: it was truncated or replaced, "+
			"and is read from its start", r.path, r.resumeAt.offset))
	}
	return start, nil
}

// readFrom makes f the open file, from which lines are read from the offset of a position on. Of the position's other
// fields it uses only modTime and isCopy, which have to be right for f.
func (r *lineReader) readFrom(f *os.File, p filePosition) error {
	head, tail, ok, err := readSamples(f, p.offset)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	if !ok { // it was truncated a moment ago; read will look for a copy of what it held
		p.offset = 0
	}

	r.file, r.offset, r.head, r.modTime, r.isCopy = f, p.offset, head, p.modTime, p.isCopy
	r.encoding = r.named.OrMarked(head)
	r.setBuffer(tail)
	r.resumeAt, r.quiet = nil, quietPeriod{}
	return nil
}

// setBuffer replaces the buffer by one without unread bytes. returned are the last bytes before the offset.
func (r *lineReader) setBuffer(returned []byte) {
	r.buffer, r.next, r.searched, r.carried = returned, len(returned), 0, 0
}

// closeChanged closes the file because it does not hold any more what was read of it. It was truncated, perhaps after it
// was copied, or overwritten. The reader then looks for the rest as it does after a restart.
func (r *lineReader) closeChanged() error {
	r.log.Info("the file was truncated or overwritten", "file", r.fileName(), "position", r.position().offset)
	_, err := r.leaveFile()
	return err
}

// leaveFile closes the open file and returns the position in it. Until another file is open, that stays the reader's
// position.
func (r *lineReader) leaveFile() (filePosition, error) {
	end := r.position()
	r.resumeAt = &end
	r.setBuffer(nil)
	if err := r.close(); err != nil {
		return end, fmt.Errorf("closing file: %w", err)
	}
	return end, nil
}

// logFiles are the files of a log at one moment.
type logFiles struct {
	current *os.File      // the file that has the log's name; nil: none
	rotated []rotatedFile // the oldest first

	// isSameFile means that the current file has the inode of the position that is looked for. Either it has only grown,
	// or it was truncated after it was copied.
	isSameFile bool
}

// resume opens the file of a position, whatever its name is now, and goes on there. If the file is gone, reading goes
// on at the start of the first one that was written after it. It returns false if there is none yet.
func (r *lineReader) resume(p filePosition) (bool, error) {
	files, err := r.listFiles(p)
	if err != nil {
		return false, err
	}
	f, start, err := r.findNext(p, files)
	if files.current != nil && f != files.current {
		_ = files.current.Close() // it was only read, so an error means nothing
	}
	if f == nil || err != nil {
		return false, err
	}
	return true, r.readFrom(f, start)
}

// listFiles returns the log's files, for a position that is looked for in them. The caller has to close the current one.
// It returns errRenamed if the log is being rotated at this moment.
func (r *lineReader) listFiles(p filePosition) (files logFiles, err error) {
	files.current, err = openIfExists(r.path)
	if err != nil {
		return files, err
	}
	defer func() {
		if err != nil && files.current != nil {
			_ = files.current.Close() // it was only read, so an error means nothing
		}
	}()

	files.rotated, err = rotatedFiles(r.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the folder may be created later
		return files, err
	}
	if files.current != nil {
		info, err := files.current.Stat()
		if err != nil {
			return files, fmt.Errorf("looking at file %s: %w", r.path, err)
		}
		files.isSameFile = idOf(info) == p.file
	}
	if !r.isCurrent(files.current) {
		return files, errRenamed
	}
	return files, nil
}

// isCurrent reports whether the log's name still stands for an open file, or for none if f is nil.
func (r *lineReader) isCurrent(f *os.File) bool {
	current, err := os.Stat(r.path)
	if f == nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	if err != nil {
		return false
	}
	info, err := f.Stat()
	return err == nil && os.SameFile(current, info)
}

// findNext returns the open file in which reading goes on after a position, and where. It returns nil if there is none
// yet.
func (r *lineReader) findNext(p filePosition, files logFiles) (*os.File, filePosition, error) {
	if p.offset > 0 {
		f, isCopy, err := findFileOf(p, files)
		if err != nil {
			return nil, p, err
		}
		if f != nil {
			if f.Name() != r.path {
				r.log.Info("the file goes on under another name", "file", r.path, "now", f.Name(), "position", p.offset)
			}
			p.isCopy = isCopy
			return f, p, nil
		}
	}

	// The position's file is gone, so reading goes on with the first file that was not read. If the log is copied and
	// truncated when it is rotated, that is a copy, unless it is the current file.
	for _, rotated := range files.rotated {
		isUnread, err := r.isUnread(rotated, p)
		if err != nil {
			return nil, p, err
		}
		if !isUnread {
			continue
		}
		f, err := rotated.open()
		if err != nil {
			return nil, p, err
		}
		r.warnOfLostFile(p, f)
		return f, filePosition{modTime: p.modTime, isCopy: files.isSameFile || p.isCopy}, nil
	}

	if files.current != nil {
		r.warnOfLostFile(p, files.current)
	}
	return files.current, filePosition{modTime: p.modTime}, nil
}

func (r *lineReader) warnOfLostFile(p filePosition, next *os.File) {
	if p.offset > 0 {
		r.warn(codeFileLost, fmt.Sprintf("the file that was read last is gone, or has other content: if it held more than %d bytes, "+
			"those lines are lost. Reading goes on at the start of %s, also if that repeats lines", p.offset, next.Name()))
	}
}

// findFileOf returns the open file that holds what was read up to a position, or nil if there is none. isCopy reports
// whether it is a copy of a file that was truncated.
func findFileOf(p filePosition, files logFiles) (f *os.File, isCopy bool, err error) {
	// The file itself may have its old name or another one.
	if files.isSameFile {
		if isSame, err := p.isIn(files.current); isSame || err != nil {
			return files.current, false, err
		}
	}
	for _, rotated := range files.rotated {
		if idOf(rotated.info) == p.file {
			if f, err := rotated.openIfHas(p); f != nil || err != nil {
				return f, p.isCopy, err
			}
		}
	}

	// Another file may have the content: a copy of the file, if that was truncated, or the file itself after it was
	// moved to another disk. A few bytes alone prove nothing, since many logs begin with the same line.
	wasTruncated := files.isSameFile
	hasFullSample := p.offset >= sampleSize
	if !wasTruncated && !hasFullSample {
		return nil, false, nil
	}
	if files.current != nil && !wasTruncated {
		if isSame, err := p.isIn(files.current); isSame || err != nil {
			return files.current, false, err
		}
	}
	f, err = findCopy(p, files.rotated)
	return f, wasTruncated, err
}

// findCopy opens the longest of the rotated files that hold what was read up to a position. It returns nil if there is
// none.
func findCopy(p filePosition, rotated []rotatedFile) (*os.File, error) {
	bySize := slices.Clone(rotated)
	slices.SortStableFunc(bySize, func(a, b rotatedFile) int { return cmp.Compare(b.info.Size(), a.info.Size()) })

	for _, candidate := range bySize {
		isOlder := candidate.info.ModTime().Before(p.modTime)
		if isOlder || candidate.info.Size() < p.offset {
			continue
		}
		if f, err := candidate.openIfHas(p); f != nil || err != nil {
			return f, err
		}
	}
	return nil, nil
}

// isUnread reports whether a rotated file was written after a position was reached, and was not read yet.
func (r *lineReader) isUnread(rotated rotatedFile, p filePosition) (bool, error) {
	if !rotated.info.ModTime().After(p.modTime) {
		return false, nil
	}
	if isFinished, err := r.isFinished(rotated); isFinished || err != nil {
		return false, err
	}
	if p.offset < sampleSize {
		return true, nil
	}

	// It may be a copy of the position's own file that lacks its last lines: they were written, and read, while the
	// copy was made.
	f, err := rotated.open()
	if err != nil {
		return false, err
	}
	defer f.Close()
	head, _, isLongEnough, err := readSamples(f, sampleSize)
	return !isLongEnough || sampleHash(head) != p.head, err
}

// isFinished reports whether this reader has read a rotated file to its end.
func (r *lineReader) isFinished(rotated rotatedFile) (bool, error) {
	for _, end := range r.finished {
		if end.file != idOf(rotated.info) {
			continue
		}
		f, err := rotated.openIfHas(end)
		if f != nil {
			return true, f.Close()
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// hasMissedFile reports whether there are rotated files that were written after the reader last looked at the log, and
// were not read. It is called before the first bytes of the current file are used.
func (r *lineReader) hasMissedFile() (bool, error) {
	current, err := os.Stat(r.path)
	if err != nil {
		return false, nil // a rotation is under way, and handleEnd will find the next file
	}
	info, err := r.file.Stat()
	if err != nil || !os.SameFile(current, info) {
		return false, err
	}

	rotated, err := rotatedFiles(r.path)
	if err != nil {
		return false, err
	}
	for _, file := range rotated {
		if isUnread, err := r.isUnread(file, filePosition{modTime: r.modTime}); isUnread || err != nil {
			return isUnread, err
		}
	}
	return false, nil
}

// These are the codes of the conditions that the source reports.
const (
	codeFileLost      = "file-lost"
	codeFileTruncated = "file-truncated"
	codeNoLineFeed    = "no-line-feed"
)
