package file

import (
	"bytes"
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/textfile"
)

// sampleSize is how many bytes at the start of a file, and how many before an offset in it, are compared to find out
// whether the file is still the same.
const sampleSize = 1 << 10

// filePosition is an offset in a file, with what is needed to find the file again after it was renamed, copied or
// replaced.
type filePosition struct {
	offset int64 // the end of a line, or 0

	file    fileID
	head    uint64    // hash of the file's first sampleSize bytes, or of all before the offset if there are fewer
	tail    uint64    // hash of the last sampleSize bytes before the offset, or of all if there are fewer
	modTime time.Time // of the file before it was last read; a copy that holds more has a later one
	isCopy  bool      // the file is a copy of one that was truncated afterwards

	// isOffsetOnly means that only the offset is known. So it is if the source offset comes from Kafka Connect or an
	// earlier version, or if a person has changed it.
	isOffsetOnly bool
}

// positionVersion is the first part of the member "file" of a source offset. A later version of the connector can change
// the other parts, and then uses another number.
const positionVersion = "1"

// The members of source partitions and source offsets. The first two are Kafka Connect's.
const (
	filenameField = "filename"
	positionField = "position"
	fileField     = "file"
)

// sourceOffset returns the source offset that stands for a position. Kafka Connect's source reads its member "position"
// and ignores the other one.
func (p *filePosition) sourceOffset() connectapi.Offset {
	if p.isOffsetOnly {
		return connectapi.NewOffset(positionField, p.offset)
	}

	isCopy := 0
	if p.isCopy {
		isCopy = 1
	}
	file := fmt.Sprintf("%s:%x:%x:%x:%x:%x:%x:%d",
		positionVersion, p.file.device, p.file.inode, p.offset, p.head, p.tail, uint64(p.modTime.UnixNano()), isCopy)
	return connectapi.NewOffset(positionField, p.offset, fileField, file)
}

// parseSourceOffset returns the position that a source offset stands for. The member "file" repeats the offset in bytes.
// If the two differ, a person has changed "position", and the rest of "file" does not belong to it.
func parseSourceOffset(sourceOffset connectapi.Offset) (filePosition, error) {
	offset, err := sourceOffset.Int64(positionField)
	if err != nil || offset < 0 {
		return filePosition{}, fmt.Errorf("offset %s has no number of bytes, 0 or more, in %q", sourceOffset, positionField)
	}
	offsetOnly := filePosition{offset: offset, isOffsetOnly: true}

	text, _ := sourceOffset.Text(fileField)
	parts := strings.Split(text, ":")
	if len(parts) != 8 || parts[0] != positionVersion {
		return offsetOnly, nil
	}
	var numbers [7]uint64
	for i := range numbers {
		if numbers[i], err = strconv.ParseUint(parts[i+1], 16, 64); err != nil {
			return offsetOnly, nil
		}
	}
	if numbers[2] != uint64(offset) {
		return offsetOnly, nil
	}

	return filePosition{
		offset:  offset,
		file:    fileID{device: numbers[0], inode: numbers[1]},
		head:    numbers[3],
		tail:    numbers[4],
		modTime: time.Unix(0, int64(numbers[5])),
		isCopy:  numbers[6] == 1,
	}, nil
}

// sampleHash returns a hash of a sample. It need not be secure against people who make collisions.
func sampleHash(b []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(b) // never fails
	return h.Sum64()
}

// readSamples returns up to sampleSize bytes from the start of a file, and as many before an offset. It returns false if
// the file ends before the offset.
func readSamples(f *os.File, offset int64) (head, tail []byte, ok bool, err error) {
	size := min(offset, sampleSize)
	head, tail = make([]byte, size), make([]byte, size)
	for _, sample := range []struct {
		bytes  []byte
		offset int64
	}{
		{head, 0},
		{tail, offset - size},
	} {
		_, err := f.ReadAt(sample.bytes, sample.offset)
		if err == io.EOF {
			return nil, nil, false, nil
		}
		if err != nil {
			return nil, nil, false, fmt.Errorf("reading file %s: %w", f.Name(), err)
		}
	}
	return head, tail, true, nil
}

// isIn reports whether a file has the same content up to the offset as the position's file had. It compares only the
// samples.
func (p *filePosition) isIn(f *os.File) (bool, error) {
	head, tail, ok, err := readSamples(f, p.offset)
	return ok && sampleHash(head) == p.head && sampleHash(tail) == p.tail, err
}

// endOfLastLine returns the offset after the last line end of a file, or 0 if it has none. named is the encoding of a
// file without a byte order mark.
func endOfLastLine(ctx context.Context, path string, named *textfile.Encoding, ends textfile.LineEnds) (int64, error) {
	f, err := openIfExists(path)
	if f == nil {
		return 0, err
	}
	defer f.Close()

	head, err := io.ReadAll(io.LimitReader(f, textfile.HeadSize))
	if err != nil {
		return 0, fmt.Errorf("reading file %s: %w", path, err)
	}
	encoding := named.OrMarked(head)
	afterLF, err := endOfLastUnit(ctx, f, encoding.LF)
	if err != nil || ends == textfile.LFEnds {
		return afterLF, err
	}
	afterCR, err := endOfLastUnit(ctx, f, encoding.CR)
	return max(afterLF, afterCR), err
}

// endOfLastUnit returns the offset after the last occurrence of a code unit in a file, or 0 if there is none.
func endOfLastUnit(ctx context.Context, f *os.File, unit []byte) (int64, error) {
	end, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return 0, err
	}
	end -= end % int64(len(unit))

	buffer := make([]byte, 64<<10)
	for end > 0 && ctx.Err() == nil {
		start := max(end-int64(len(buffer)), 0)
		block := buffer[:end-start]
		if _, err := f.ReadAt(block, start); err != nil {
			return 0, fmt.Errorf("reading file %s: %w", f.Name(), err)
		}
		for ; len(block) > 0; block = block[:len(block)-len(unit)] {
			if bytes.HasSuffix(block, unit) {
				return start + int64(len(block)), nil
			}
		}
		end = start
	}
	return 0, ctx.Err()
}
