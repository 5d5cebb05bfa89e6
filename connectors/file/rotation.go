package file

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"
)

// maxFinished is how many of the files that were read to their end are remembered.
const maxFinished = 64

// renamePause is how long the reader waits before it looks again at files that were just being renamed.
const renamePause = 5 * time.Millisecond

// quietPeriod says since when a renamed file has had the same size. The zero value means that no renamed file is being
// watched.
type quietPeriod struct {
	since time.Time
	size  int64
}

// handleEnd decides what to do at the end of the open file. If the log was rotated and the file gets no more lines,
// reading goes on with the next file. It reports whether there is anything new to read.
func (r *lineReader) handleEnd() (hasMore bool, err error) {
	info, err := r.file.Stat()
	if err != nil {
		return false, fmt.Errorf("looking at file %s: %w", r.fileName(), err)
	}
	next, err := r.nextFile(info)
	if next == nil || err != nil {
		r.quiet = quietPeriod{}
		return false, err
	}

	// More lines may have been written to the open file before the next one got its first. So the size is only checked
	// now.
	if info, err = r.file.Stat(); err != nil {
		return false, fmt.Errorf("looking at file %s: %w", r.fileName(), err)
	}
	readUpTo := r.offset + int64(len(r.buffer)-r.next-r.carried)
	if info.Size() > readUpTo {
		return true, nil
	}
	if !r.isQuiet(info) {
		return false, nil
	}

	f, err := next.open()
	if err != nil {
		return false, err
	}
	if isReplaced, err := r.isReplacedBy(f); err != nil {
		return false, errors.Join(err, f.Close())
	} else if isReplaced {
		return true, r.goOnIn(f)
	}
	r.log.Info("the file was rotated: reading goes on with the next one", "file", r.fileName(), "next", next.path)
	return true, r.startNext(f, info)
}

// nextFile returns the file that was written after the open one, or nil if there is none that has anything in it.
func (r *lineReader) nextFile(open fs.FileInfo) (*rotatedFile, error) {
	current, err := os.Stat(r.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("looking at file %s: %w", r.path, err)
	}
	if current != nil && os.SameFile(current, open) {
		return nil, nil
	}

	rotated, err := rotatedFiles(r.path)
	if err != nil {
		return nil, err
	}
	openIndex := slices.IndexFunc(rotated, func(file rotatedFile) bool { return os.SameFile(file.info, open) })
	for i, file := range rotated {
		isOlder := i <= openIndex
		if openIndex < 0 {
			isOlder = file.info.ModTime().Before(open.ModTime())
		}
		if isOlder {
			continue
		}
		if isFinished, err := r.isFinished(file); err != nil {
			return nil, err
		} else if !isFinished {
			return &file, nil
		}
	}

	if current != nil && current.Size() > 0 {
		return &rotatedFile{path: r.path, info: current}, nil
	}
	return nil, nil
}

// isQuiet reports whether a renamed file has had no new lines for rotateWait. Its modification time shows that. On a file
// server with a wrong clock it may not, so it is also enough that the size has not changed for so long.
func (r *lineReader) isQuiet(info fs.FileInfo) bool {
	if time.Since(info.ModTime()) >= r.rotateWait {
		return true
	}

	if r.quiet.since.IsZero() || r.quiet.size != info.Size() {
		r.quiet = quietPeriod{since: time.Now(), size: info.Size()}
	}
	return time.Since(r.quiet.since) >= r.rotateWait
}

// isReplacedBy reports whether f has taken the place of the open file and holds all that was read of that. Editors and
// rsync replace files in this way.
func (r *lineReader) isReplacedBy(f *os.File) (bool, error) {
	end := r.position()
	if end.offset < sampleSize || f.Name() != r.path {
		return false, nil
	}
	return end.isIn(f)
}

// goOnIn closes the open file, and goes on at the same offset in another one.
func (r *lineReader) goOnIn(f *os.File) error {
	position, err := r.leaveFile()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	return r.readFrom(f, position)
}

// startNext closes the open file, and goes on at the start of the next one. If the open file does not end with a newline,
// the rest is its last line (I2). But if the file is a copy, that line may go on in the next file.
func (r *lineReader) startNext(next *os.File, open fs.FileInfo) error {
	isCopy, encoding := r.isCopy, r.encoding
	rest := slices.Clone(r.buffer[r.next:])
	var lastLine []byte
	if !isCopy { // now, so that an error names the right file
		text, err := r.decode(bytes.TrimSuffix(rest, encoding.CR))
		if err != nil {
			return errors.Join(err, next.Close())
		}
		lastLine = append([]byte{}, text...)
	}
	end, err := r.leaveFile()
	if err != nil {
		return errors.Join(err, next.Close())
	}
	r.noteFinished(end)

	start := filePosition{
		modTime: later(r.modTime, open.ModTime()),
		isCopy:  isCopy && next.Name() != r.path, // the file with the log's own name is the truncated one, not a copy
	}
	if err := r.readFrom(next, start); err != nil {
		return err
	}

	switch {
	case len(encoding.ToUTF8(rest)) == 0:
	case isCopy:
		r.buffer, r.carried, r.beforeCarried = rest, len(rest), end
		r.encoding = encoding
	default:
		r.lastLine = lastLine
	}
	return nil
}

// noteFinished remembers a file that was read to its end, so that it is not read again. A file without a whole line is
// not remembered, since nothing would distinguish it from a later file with the same inode.
func (r *lineReader) noteFinished(end filePosition) {
	if end.offset == 0 {
		return
	}
	r.finished = append(r.finished, end)
	if len(r.finished) > maxFinished {
		r.finished = r.finished[1:]
	}
}

// pollInterval returns after what time to look at the files again if the kernel reports no change before.
func (r *lineReader) pollInterval() time.Duration {
	if r.isBeingRotated {
		return renamePause
	}
	if r.quiet.since.IsZero() {
		return maxPollInterval
	}
	quietIn := time.Until(r.quiet.since.Add(r.rotateWait))
	return min(maxPollInterval, max(quietIn, time.Millisecond))
}
