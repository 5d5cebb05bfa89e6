package file

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/textfile"
)

const (
	readSize = 64 << 10

	// maxKeptBuffer is the size above which a buffer is replaced by a smaller one after a long line was returned.
	maxKeptBuffer = 1 << 20
)

// lineReader reads the lines of a log, whose file grows and may be truncated, replaced or rotated. The methods in
// reader.go find lines in the open file. Those in rotation.go handle its end, and those in resume.go find a file again.
type lineReader struct {
	path       string
	maxLine    int
	rotateWait time.Duration
	named      *textfile.Encoding // of a file without a byte order mark
	lineEnds   textfile.LineEnds
	log        *slog.Logger
	status     *connectapi.Status

	// The open file, which may have another name by now:
	file    *os.File  // nil: none
	offset  int64     // the end of the last line that was returned (I1)
	head    []byte    // the first sampleSize bytes, or all before the offset if there are fewer
	modTime time.Time // the file's modification time before it was last read
	isCopy  bool      // it is a copy of a file that was then truncated; its last line may go on in the next file

	encoding *textfile.Encoding

	// buffer[next:] was read and not returned. Before that it has at least the last sampleSize bytes before the offset,
	// or all if there are fewer.
	buffer   []byte
	next     int
	searched int // bytes from next on that have no line end

	// A line that begins at the end of a copy and goes on in the next file:
	carried       int          // bytes from next on that are of the copy
	beforeCarried filePosition // the end of the last returned line, in the copy; valid while carried is not 0

	// lastLine is the last line of a rotated file that does not end with a newline, in UTF-8. It is the next line to
	// return; nil if there is none.
	lastLine []byte

	resumeAt *filePosition  // while no file is open: where reading goes on; nil: at the start of the file at path
	finished []filePosition // the ends of rotated files that were read completely
	quiet    quietPeriod

	isBeingRotated bool // files were being renamed when they were last looked at
}

func newLineReader(cfg SourceConfig, resumeAt *filePosition, task connectapi.TaskContext) (*lineReader, error) {
	encoding, err := cfg.encoding()
	if err != nil {
		return nil, err
	}

	return &lineReader{
		path:       cfg.File,
		maxLine:    int(cfg.MaxLine),
		rotateWait: cfg.RotateWait,
		named:      encoding,
		lineEnds:   cfg.lineEnds(),
		log:        task.Log(),
		status:     connectapi.NewStatus(task),
		encoding:   encoding,
		resumeAt:   resumeAt,
	}, nil
}

// warn tells users that lines may be lost, doubled or changed.
func (r *lineReader) warn(code, text string) {
	r.status.Set(connectapi.Condition{Code: code, Severity: connectapi.SeverityDataLoss, Message: text})
}

const crAdvice = "set cr.ends.lines=true if its lines end with carriage returns"

// reportCR shows a condition for as long as the task waits for the LF of a line that has a CR in it.
func (r *lineReader) reportCR(isWaiting bool) {
	if !isWaiting || !r.encoding.HasInnerCR(r.buffer[r.next:]) {
		r.status.Clear(codeNoLineFeed, connectapi.Subject{})
		return
	}
	r.status.Set(connectapi.Condition{
		Code:     codeNoLineFeed,
		Severity: connectapi.SeverityWarning,
		Message:  fmt.Sprintf("the end of file %s has carriage returns, and is not sent until a line feed follows: %s", r.fileName(), crAdvice),
	})
}

func (r *lineReader) close() error {
	if r.file == nil {
		return nil
	}
	err := r.file.Close()
	r.file = nil
	return err
}

// nextLine returns the next whole line without its end. The line is valid until the next call. It returns false if
// there is none yet.
func (r *lineReader) nextLine() (line []byte, ok bool, err error) {
	line, ok, err = r.findLine()
	r.isBeingRotated = errors.Is(err, errRenamed)
	if r.isBeingRotated {
		return nil, false, nil
	}
	return line, ok, err
}

// findLine returns the next line, and reads as much as is needed for it. It returns errRenamed if the log is being
// rotated at this moment.
func (r *lineReader) findLine() ([]byte, bool, error) {
	for {
		if line, ok, err := r.takeLine(); ok || err != nil {
			return line, ok, err
		}

		if r.file == nil {
			if ok, err := r.open(); err != nil || !ok {
				return nil, false, err
			}
		}
		result, err := r.read()
		if err != nil {
			return nil, false, err
		}

		switch result {
		case fileHadMore:
		case fileHasChanged:
			if err := r.closeChanged(); err != nil {
				return nil, false, err
			}
		case fileHasEnded:
			if hasMore, err := r.handleEnd(); err != nil || !hasMore {
				return nil, false, err
			}
		}
	}
}

// fileName returns the name that the open file had when it was opened. If no file is open, it returns the log's name.
func (r *lineReader) fileName() string {
	if r.file == nil {
		return r.path
	}
	return r.file.Name()
}

// takeLine takes the next line out of the buffer. It returns false if the buffer has no whole line.
func (r *lineReader) takeLine() (line []byte, ok bool, err error) {
	if r.lastLine != nil {
		line := r.lastLine
		r.lastLine = nil
		return line, true, nil
	}

	if r.file != nil && r.offset < textfile.HeadSize && r.carried == 0 {
		r.encoding = r.named.OrMarked(r.buffer[r.next-len(r.head):])
	}
	r.skipRestOfUnit()

	unread := r.buffer[r.next:]
	line, size := r.encoding.CutLine(r.lineEnds, r.buffer[:r.next], unread, max(r.searched, r.carried))
	if len(line) > r.maxLine || size == 0 && len(unread) > r.maxLine {
		err := fmt.Errorf("file %s: the line at byte %d is longer than line.max.bytes=%d", r.fileName(), r.offset, r.maxLine)
		if size == 0 {
			line = unread
		}
		if r.encoding.HasInnerCR(line) {
			err = fmt.Errorf("%w: %s", err, crAdvice)
		}
		return nil, false, connectapi.DataError(err)
	}
	if size == 0 {
		r.searched = len(unread)
		return nil, false, nil
	}

	if line == nil { // it was the rest of a line end
		r.advance(size)
		return r.takeLine()
	}
	if line, err = r.decode(line); err != nil {
		return nil, false, err
	}
	r.advance(size)
	return line, true, nil
}

// skipRestOfUnit moves an offset that is within a code unit to its end. Kafka Connect's source and earlier versions store
// such offsets for UTF-16, since they take the byte 0x0A for a line end.
func (r *lineReader) skipRestOfUnit() {
	for r.offset%int64(len(r.encoding.LF)) != 0 && r.next < len(r.buffer) {
		r.advance(1)
	}
}

// advance counts the next bytes of the buffer as returned.
func (r *lineReader) advance(size int) {
	sizeInFile := size - r.carried
	r.next += size
	r.offset += int64(sizeInFile)
	r.searched, r.carried = 0, 0
	if missing := sampleSize - len(r.head); missing > 0 {
		r.head = append(r.head, r.buffer[r.next-sizeInFile:][:min(sizeInFile, missing)]...)
	}
}

// decode returns the line at the offset in UTF-8.
func (r *lineReader) decode(line []byte) ([]byte, error) {
	text, err := r.encoding.DecodeLine(line)
	if err != nil {
		return nil, connectapi.DataError(fmt.Errorf("file %s, in the line at byte %d: %w. Set file.encoding to that of the file, such as "+
			"windows-1252 or UTF-16LE, or to UTF-8 if it has NUL characters. If only this line is damaged, move the offset behind it",
			r.fileName(), r.offset, err))
	}
	return text, nil
}

// position returns the position after the last line that was returned, from which a new reader can go on.
func (r *lineReader) position() filePosition {
	if r.carried > 0 {
		return r.beforeCarried
	}
	if r.file == nil && r.resumeAt != nil {
		return *r.resumeAt
	}
	if r.file == nil { // no file was ever open
		return filePosition{isOffsetOnly: true}
	}

	p := filePosition{offset: r.offset, modTime: r.modTime, isCopy: r.isCopy}
	info, err := r.file.Stat()
	if err != nil {
		p.isOffsetOnly = true
		return p
	}
	n := int(min(r.offset, sampleSize))
	p.file = idOf(info)
	p.head = sampleHash(r.head[:n])
	p.tail = sampleHash(r.buffer[r.next-n : r.next])
	return p
}

// readResult is what read found.
type readResult int

const (
	fileHadMore    readResult = iota // there are new bytes in the buffer
	fileHasEnded                     // there are no new bytes
	fileHasChanged                   // what was read before is not there any more: the file was truncated or overwritten
)

// read reads the bytes that follow those in the buffer. It also reads the last known bytes again. If they have changed,
// the file was truncated, although it may be longer than before by now.
func (r *lineReader) read() (readResult, error) {
	r.makeRoom()
	info, err := r.file.Stat()
	if err != nil {
		return 0, fmt.Errorf("looking at file %s: %w", r.fileName(), err)
	}

	buffered := len(r.buffer)
	readOffset := r.offset + int64(buffered-r.next-r.carried)
	overlap := int(min(readOffset, sampleSize))
	var known [sampleSize]byte
	copy(known[:], r.buffer[buffered-overlap:])

	end := min(cap(r.buffer), buffered+max(readSize, buffered-r.next))
	target := r.buffer[buffered-overlap : end]
	n, err := r.file.ReadAt(target, readOffset-int64(overlap))
	if err != nil && err != io.EOF {
		copy(target, known[:overlap])
		return 0, fmt.Errorf("reading file %s at byte %d: %w", r.fileName(), readOffset, err)
	}
	if n < overlap || !bytes.Equal(target[:overlap], known[:overlap]) {
		copy(target, known[:overlap])
		return fileHasChanged, nil
	}

	// At the start of a file there are no known bytes to compare. If the file had lines that were never read, and was
	// then copied and truncated, only the copy shows that.
	isFirstRead := readOffset == 0 && (n > 0 || info.ModTime().After(r.modTime))
	if isFirstRead {
		if hasMissed, err := r.hasMissedFile(); err != nil {
			return 0, err
		} else if hasMissed {
			return fileHasChanged, nil
		}
	}

	r.modTime = later(r.modTime, info.ModTime())
	r.buffer = r.buffer[:buffered+n-overlap]
	if n == overlap {
		return fileHasEnded, nil
	}
	return fileHadMore, nil
}

// makeRoom makes room in the buffer for readSize bytes. It drops the lines that were returned, except for their last
// sampleSize bytes.
func (r *lineReader) makeRoom() {
	if returned := r.next - sampleSize; returned > 0 {
		r.buffer = r.buffer[:copy(r.buffer, r.buffer[returned:])]
		r.next = sampleSize
	}

	used := len(r.buffer)
	if cap(r.buffer) > maxKeptBuffer && used < readSize {
		r.buffer = slices.Clone(r.buffer)
	}
	if cap(r.buffer)-used < readSize {
		r.buffer = append(make([]byte, 0, 2*used+2*readSize), r.buffer...)
	}
}

// waitsFor returns what the reader waits for, for the task's status. It is "" if all lines of the file were returned.
func (r *lineReader) waitsFor() string {
	switch {
	case r.file == nil:
		return "the file to be created"
	case len(r.buffer) > r.next:
		return "the end of the last line"
	}
	return ""
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
