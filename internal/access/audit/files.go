package audit

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/localfile"
)

// The log takes 512 MiB at most.
const (
	maxFileBytes = 64 << 20
	maxFiles     = 8
)

// A file is named after the number of its first line.
const fileNameFormat = "audit-%016d.jsonl"

// files appends to the last file of a folder, and begins a new one when that is full.
type files struct {
	dir      string
	maxBytes int64

	lock     *os.File // the folder, while this process is its only writer
	file     *os.File // nil: not opened yet, or closed after an error
	size     int64
	last     link
	isClosed bool
}

// link is what the next line has to know about a line.
type link struct {
	number uint64
	hash   string
}

func linkTo(number uint64, line []byte) link {
	sum := sha256.Sum256(bytes.TrimSuffix(line, []byte("\n")))
	return link{number, hex.EncodeToString(sum[:])}
}

func newFiles(cfg Config) files {
	return files{dir: cfg.Dir, maxBytes: cmp.Or(cfg.fileBytes, maxFileBytes)}
}

func (f *files) append(events []Event) error {
	if err := f.prepare(); err != nil {
		return err
	}

	var lines []byte
	last := f.last
	for _, event := range events {
		event.Time = cmp.Or(event.Time, time.Now()).UTC().Truncate(time.Millisecond)
		event.Number, event.Previous = last.number+1, last.hash
		line, err := json.Marshal(event)
		if err != nil {
			return err
		}
		lines, last = append(append(lines, line...), '\n'), linkTo(event.Number, line)
	}

	_, err := f.file.Write(lines)
	if err == nil {
		err = f.file.Sync()
	}
	if err != nil {
		_ = f.file.Truncate(f.size) // if this fails too, the next open finds where the last whole line ends
		f.closeFile()
		return err
	}
	f.size, f.last = f.size+int64(len(lines)), last
	return nil
}

// prepare opens the file that the next lines go to.
func (f *files) prepare() error {
	if f.isClosed {
		return errors.New("it is closed")
	}
	if f.file != nil && isRemoved(f.file) { // nobody would ever see the lines
		f.closeFile()
		f.unlock()
	}
	if f.file == nil {
		if err := f.open(); err != nil {
			return err
		}
	}

	if f.size < f.maxBytes {
		return nil
	}
	f.closeFile()
	return f.startFile()
}

func isRemoved(file *os.File) bool {
	_, err := os.Stat(file.Name())
	return err != nil
}

// open continues the chain of lines that the folder has.
func (f *files) open() error {
	if err := f.lockDir(); err != nil {
		return err
	}
	paths, err := listFiles(f.dir)
	if err != nil {
		return err
	}

	for i := len(paths) - 1; i >= 0; i-- {
		size, last, err := findEnd(paths[i])
		if err != nil {
			return err
		}
		if size == 0 {
			continue
		}

		if err := os.Truncate(paths[i], size); err != nil { // a crash may have left half a line
			return err
		}
		f.size, f.last = size, last
		f.file, err = os.OpenFile(paths[i], os.O_WRONLY|os.O_APPEND, 0)
		return err
	}
	return f.startFile()
}

func (f *files) lockDir() error {
	if f.lock != nil {
		return nil
	}
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return err
	}
	dir, err := os.Open(f.dir)
	if err != nil {
		return err
	}

	if err := localfile.TryLock(dir); err != nil {
		dir.Close()
		return fmt.Errorf("another process writes to this folder; give each its own: %w", err)
	}
	f.lock = dir
	return nil
}

// findEnd returns where the last whole line of a file ends, and the link to that line.
func findEnd(path string) (size int64, last link, err error) {
	var lastLine []byte
	err = eachLine(path, func(line []byte) error {
		size, lastLine = size+int64(len(line)), line
		return nil
	})
	if err != nil || size == 0 {
		return 0, link{}, err
	}

	var event Event
	if err := json.Unmarshal(lastLine, &event); err != nil {
		return 0, link{}, fmt.Errorf("the last line of %s is damaged; move the file away: %w", path, err)
	}
	return size, linkTo(event.Number, lastLine), nil
}

// startFile begins a new file, and removes the oldest ones.
func (f *files) startFile() (err error) {
	path := filepath.Join(f.dir, fmt.Sprintf(fileNameFormat, f.last.number+1))
	if f.file, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600); err != nil {
		return err
	}
	f.size = 0

	paths, err := listFiles(f.dir)
	for ; err == nil && len(paths) > maxFiles; paths = paths[1:] {
		err = os.Remove(paths[0])
	}
	return errors.Join(err, f.lock.Sync())
}

func (f *files) closeFile() {
	if f.file != nil {
		f.file.Close() // what was written is synced already
		f.file = nil
	}
}

func (f *files) unlock() {
	if f.lock != nil {
		f.lock.Close()
		f.lock = nil
	}
}

func (f *files) close() error {
	f.closeFile()
	f.unlock()
	f.isClosed = true
	return nil
}

// listFiles returns the paths of the log's files, the oldest first.
func listFiles(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), "audit-") && strings.HasSuffix(entry.Name(), ".jsonl") {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths, err
}

// eachLine calls f with each line of a file that ends in a line feed.
func eachLine(path string, f func(line []byte) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()

	reader := bufio.NewReader(file)
	for {
		line, err := reader.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = f(line)
		}
		if err != nil {
			return err
		}
	}
}

// Summary describes a log that is intact.
type Summary struct {
	First    uint64 `json:"first"` // the number of the first line that is still there
	Last     uint64 `json:"last"`
	LastHash string `json:"last_hash"`
}

// Verify checks that no line of the log in a folder was changed or removed, and names the first place where one was.
//
// It can't see that lines were cut off the end, or that all later lines were rewritten too. To notice that, keep the
// summary elsewhere, or send the lines to another machine.
func Verify(dir string) (summary Summary, err error) {
	paths, err := listFiles(dir)
	if err != nil {
		return summary, fmt.Errorf("reading the audit log: %w", err)
	}

	var last link
	for _, path := range paths {
		lineNumber := 0
		err := eachLine(path, func(line []byte) error {
			lineNumber++
			var event Event
			switch err := json.Unmarshal(line, &event); {
			case err != nil:
				return fmt.Errorf("it is no event: %w", err)
			case last.number == 0 && filepath.Base(path) != fmt.Sprintf(fileNameFormat, event.Number):
				return fmt.Errorf("the events before %d are missing from the file", event.Number)
			case last.number == 0:
				summary.First = event.Number
			case event.Number != last.number+1:
				return fmt.Errorf("event %d follows event %d", event.Number, last.number)
			case event.Previous != last.hash:
				return fmt.Errorf("event %d before it was changed", last.number)
			}
			last = linkTo(event.Number, line)
			return nil
		})
		if err != nil {
			return summary, fmt.Errorf("%s, line %d: %w", path, lineNumber, err)
		}
	}

	summary.Last, summary.LastHash = last.number, last.hash
	return summary, nil
}
