package filereader

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"unicode/utf8"

	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/settingname"
)

const (
	byteOrderMark = "\uFEFF"

	// headBytes is how much of a text shows its line ends and its dialect.
	headBytes = 256 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// text is the buffered content of a file, decompressed and in UTF-8.
type text struct {
	file         *file
	in           io.Reader
	decompressor io.Closer // may be nil
	isPlain      bool      // offsets are those of the file
	lineEnd      byte      // CR in a file without any LF
	err          error     // of in, once it has ended

	buffer   []byte
	start    int      // of what is unread in buffer
	at       Position // of start, but its checksum ends at unsummed
	unsummed int

	lacksChecksums bool // a part of it was skipped because of a guess, so they are 0
}

// openText returns the text of a file, at its start.
func openText(f *file) (*text, error) {
	const magicBytes = 16
	head := make([]byte, min(f.Size, magicBytes))
	if _, err := io.ReadFull(f.from(0), head); err != nil {
		return nil, err
	}
	content, err := f.decompress(head)
	if err != nil {
		return nil, err
	}

	t := &text{file: f, in: f.from(0), lineEnd: '\n', buffer: make([]byte, 0, min(f.Size+1, readBytes))}
	if content != nil {
		buffered := bufio.NewReader(content)
		head, err = buffered.Peek(textfile.HeadSize)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, errors.Join(err, content.Close())
		}
		t.in, t.decompressor = buffered, content
	}

	named, _ := textfile.Lookup(f.Charset) // Open has checked it
	encoding := named.OrMarked(head)
	if t.isPlain = content == nil && encoding.IsUTF8(); content == nil && !t.isPlain {
		t.in = bufio.NewReaderSize(t.in, cap(t.buffer))
	}
	t.in = encoding.NewReader(t.in)

	for len(t.buffer) < headBytes && t.err == nil {
		t.fill()
	}
	if head := t.head(); bytes.Count(head, []byte("\r")) > 2*bytes.Count(head, []byte("\n")) && !bytes.Contains(head, []byte("\r\n")) {
		t.lineEnd = '\r'
	}
	for bytes.HasPrefix(t.unread(), []byte(byteOrderMark)) {
		t.advance(len(byteOrderMark), 0)
	}

	// UTF-16 without a byte order mark would pass for UTF-8 with NUL characters.
	first, rest, _ := bytes.Cut(t.head(), []byte{t.lineEnd})
	if hasNUL := bytes.IndexByte(first, 0) >= 0 || bytes.HasPrefix(rest, []byte{0}); hasNUL && encoding == textfile.Default {
		t.close()
		return nil, fmt.Errorf("the file is not text, or not in UTF-8; check %s, or set %s to its encoding, such as UTF-16LE",
			settingname.Of("input.format"), nameOf("file.charset"))
	}
	return t, nil
}

func (t *text) close() {
	if t.decompressor != nil {
		_ = t.decompressor.Close() // nothing was written
	}
}

func (t *text) unread() []byte { return t.buffer[t.start:] }

func (t *text) head() []byte { return t.buffer[t.start:max(t.start, min(len(t.buffer), headBytes))] }

// isAtEnd reports whether the buffer has all the rest of the text.
func (t *text) isAtEnd() bool { return t.err == io.EOF } //nolint:errorlint // as io.Reader returns it

// fill reads more, which may move what is unread.
func (t *text) fill() {
	if t.start > 0 {
		t.position()
		t.buffer = t.buffer[:copy(t.buffer, t.unread())]
		t.start, t.unsummed = 0, 0
	}
	if len(t.buffer) == cap(t.buffer) {
		t.buffer = append(make([]byte, 0, 2*len(t.buffer)), t.buffer...)
	}

	for t.err == nil && len(t.buffer) < cap(t.buffer) {
		var n int
		n, t.err = t.in.Read(t.buffer[len(t.buffer):cap(t.buffer)])
		t.buffer = t.buffer[:len(t.buffer)+n]
	}
}

func (t *text) advance(size, lines int) {
	t.start += size
	t.at.Offset += int64(size)
	t.at.Row += int64(lines)
}

func (t *text) position() Position {
	if !t.lacksChecksums {
		t.at.Checksum = crc32.Update(t.at.Checksum, castagnoli, t.buffer[t.unsummed:t.start])
	}
	t.unsummed = t.start
	return t.at
}

// resume returns the text at Options.From, or else at first, where its records begin.
func resume(f *file, first Position) (*text, error) {
	t, err := openText(f)
	if err != nil {
		return nil, err
	}
	to := f.From
	if to.Offset <= first.Offset {
		to = first
	}

	isFar, lacksChecksum := to.Offset > int64(len(t.buffer)), to != first && to.Checksum == 0 // see guess.go
	if t.isPlain && !f.MayHaveChanged && (isFar || lacksChecksum) && to.Offset <= f.Size {
		t.seek(to)
		return t, nil
	}

	isBetweenLines, err := t.skipTo(to.Offset)
	if err != nil && !t.isAtEnd() {
		t.close()
		return nil, err
	}
	if to != first && (err != nil || !isBetweenLines || t.position().Checksum != to.Checksum) {
		t.close()
		f.From = Position{}
		return resume(f, first)
	}
	t.at.Row = to.Row
	return t, nil
}

// seek moves a plain text to a position.
func (t *text) seek(to Position) {
	t.in, t.err, t.at = t.file.from(to.Offset), nil, to
	t.buffer, t.start, t.unsummed = t.buffer[:0], 0, 0
}

// endAt cuts the text off at an offset that it has not passed.
func (t *text) endAt(offset int64) {
	if missing := offset - t.at.Offset - int64(len(t.unread())); missing > 0 {
		t.in = io.LimitReader(t.in, missing)
	} else {
		t.buffer, t.err = t.buffer[:len(t.buffer)+int(missing)], io.EOF
	}
}

// skipTo moves to an offset. That is not between lines if the file has ended there in the middle of one, and has grown since.
func (t *text) skipTo(offset int64) (isBetweenLines bool, err error) {
	last := t.lineEnd
	for t.at.Offset < offset || len(t.unread()) == 0 && t.err == nil {
		switch size := int(min(offset-t.at.Offset, int64(len(t.unread())))); {
		case size > 0:
			last = t.unread()[size-1]
			t.advance(size, 0)
		case t.err != nil:
			return false, t.err
		default:
			t.fill()
		}
	}

	rest := t.unread()
	return t.file.resumesWithinLines || last == t.lineEnd || len(rest) == 0 || rest[0] == '\n' || rest[0] == '\r', nil
}

// nextLine returns the next line without its end, and whether it has one.
func (t *text) nextLine() (line []byte, isEnded bool, err error) {
	for {
		rest := t.unread()
		end := bytes.IndexByte(rest, t.lineEnd)
		switch limit := t.file.maxRecordBytes(); {
		case end > limit, end < 0 && len(rest) > limit:
			return nil, false, t.skipLongLine()
		case end >= 0:
			t.advance(end+1, 1)
			return bytes.TrimSuffix(rest[:end], []byte("\r")), true, nil
		case t.isAtEnd() && len(rest) > 0:
			t.advance(len(rest), 1)
			return bytes.TrimSuffix(rest, []byte("\r")), false, nil
		case t.err != nil:
			return nil, false, t.err
		}
		t.fill()
	}
}

// skipLongLine moves behind a line without keeping it, and returns the error for it.
func (t *text) skipLongLine() error {
	tooLong := brokenRow(t.at.Row+1, t.unread(), t.file.errTooLong())
	before := t.position()
	for {
		if end := bytes.IndexByte(t.unread(), t.lineEnd); end >= 0 {
			t.advance(end+1, 1)
			return tooLong
		}

		t.advance(len(t.unread()), 0)
		switch {
		case t.isAtEnd():
			t.advance(0, 1)
			return tooLong
		case t.err != nil:
			t.at, t.unsummed = before, t.start
			return t.err
		}
		t.fill()
	}
}

func (f *file) errTooLong() error {
	return fmt.Errorf("the row has more than %d bytes; if that is right, raise %s",
		f.maxRecordBytes(), settingname.Of("record.max.bytes"))
}

// checkText returns an error if a row was not valid in the encoding of its file.
func checkText(row []byte) error {
	if utf8.Valid(row) {
		return nil
	}
	return fmt.Errorf("the text is not valid in its encoding, which is UTF-8 unless one is named; set %s to that of the file, "+
		"such as windows-1252, windows-1250 or Shift_JIS", nameOf("file.charset"))
}
