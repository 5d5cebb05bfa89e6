package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
)

// Query selects lines of a log.
type Query struct {
	Text   string // that they contain, in any case
	Before uint64 // their numbers are below it; 0: any
	Limit  int
}

// Search returns the last lines of the log in a folder that a query selects, the newest first. It does not verify them.
func Search(ctx context.Context, dir string, query Query) ([]json.RawMessage, error) {
	const maxFoundBytes = 4 << 20

	paths, err := listFiles(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	found, size, text := []json.RawMessage{}, 0, bytes.ToLower([]byte(query.Text))
	needsMore := func() bool { return len(found) < query.Limit && size < maxFoundBytes && ctx.Err() == nil }
	for _, path := range slices.Backward(paths) {
		err := eachLineBackward(path, func(line []byte) bool {
			var event struct {
				Number uint64 `json:"n"`
			}
			isWanted := bytes.Contains(bytes.ToLower(line), text) && json.Unmarshal(line, &event) == nil
			if isWanted && (query.Before == 0 || event.Number < query.Before) {
				found, size = append(found, slices.Clone(line)), size+len(line)
			}
			return needsMore()
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // the oldest file may have been removed meanwhile
			return nil, err
		}
		if !needsMore() {
			break
		}
	}
	return found, ctx.Err()
}

// eachLineBackward calls f with each line of a file, from the last one on, until it returns false.
func eachLineBackward(path string, f func(line []byte) bool) error {
	const blockSize = 256 << 10

	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	end, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}

	var rest []byte // the end of a line that begins in an earlier block
	for end > 0 {
		block := make([]byte, min(end, blockSize))
		end -= int64(len(block))
		if _, err := file.ReadAt(block, end); err != nil {
			return err
		}

		lines := bytes.Split(append(block, rest...), []byte("\n"))
		if end > 0 {
			rest, lines = lines[0], lines[1:]
		}
		for _, line := range slices.Backward(lines) {
			if !f(line) {
				return nil
			}
		}
	}
	return nil
}
