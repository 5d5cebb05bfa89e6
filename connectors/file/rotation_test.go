package file

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api"
)

// follower reads a log as the task does, and can be restarted at its last source offset.
type follower struct {
	t         *testing.T
	cfg       SourceConfig
	reader    *lineReader
	lines     []string          // that were read
	committed connectapi.Offset // behind the last line
}

func newFollower(t *testing.T, path string) *follower {
	f := &follower{t: t, cfg: SourceConfig{File: path, MaxLine: 1 << 20}}
	f.start()
	t.Cleanup(func() { _ = f.reader.close() })
	return f
}

func (f *follower) start() {
	f.t.Helper()
	var resumeAt *filePosition
	if f.committed != "" {
		position, err := parseSourceOffset(f.committed)
		if err != nil {
			f.t.Fatal(err)
		}
		resumeAt = &position
	}
	var err error
	if f.reader, err = newLineReader(f.cfg, resumeAt, &statusContext{}); err != nil {
		f.t.Fatal(err)
	}
}

func (f *follower) restart() {
	f.t.Helper()
	if err := f.reader.close(); err != nil {
		f.t.Fatal(err)
	}
	f.start()
}

// read reads the lines that are there, up to a number.
func (f *follower) read(maxLines int) {
	f.t.Helper()
	for range maxLines {
		line, ok, err := f.reader.nextLine()
		if err != nil {
			f.t.Fatal(err)
		}
		if !ok {
			return
		}
		f.lines = append(f.lines, string(line))
		position := f.reader.position()
		f.committed = position.sourceOffset()
	}
}

const allLines = 1 << 20

// readUntil reads until a number of lines has come, or a minute is over.
func (f *follower) readUntil(count int) {
	f.t.Helper()
	for end := time.Now().Add(time.Minute); len(f.lines) < count && time.Now().Before(end); {
		f.read(allLines)
		time.Sleep(time.Millisecond)
	}
}

// check reads the rest, and compares all lines that were read.
func (f *follower) check(want []string) {
	f.t.Helper()
	f.read(allLines)
	lineAt := func(lines []string, i int) string {
		if i >= len(lines) {
			return "nothing"
		}
		return fmt.Sprintf("%.40q", lines[i])
	}
	for i := range max(len(f.lines), len(want)) {
		if got, want := lineAt(f.lines, i), lineAt(want, i); got != want {
			f.t.Fatalf("line %d is %s, want %s", i+1, got, want)
		}
	}
}

// TestEveryLineComesOnceThroughRotations does random things to a log: writing, reading, rotating and restarting the
// reader.
func TestEveryLineComesOnceThroughRotations(t *testing.T) {
	for _, kind := range []string{"rename", "copy and truncate"} {
		for seed := range uint64(12) {
			t.Run(fmt.Sprintf("%s %d", kind, seed), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(seed, 4))
				w := newLogWriter(t)
				f := newFollower(t, w.path)
				f.read(1) // from now on the log is followed
				w.writeLine(10)
				f.read(1)

				var steps []string
				note := func(format string, args ...any) { steps = append(steps, fmt.Sprintf(format, args...)) }
				defer func() {
					if t.Failed() {
						t.Logf("the steps were: %s", strings.Join(steps, ", "))
					}
				}()
				for range 80 {
					switch step := random.IntN(10); {
					case step < 4:
						count := 1 + random.IntN(5)
						note("write %d lines", count)
						for range count {
							w.writeLine(random.IntN(600))
						}
					case step == 4:
						note("begin a line")
						w.beginLine(random.IntN(600), 1+random.IntN(300))
					case step < 7:
						count := random.IntN(12)
						note("read %d lines", count)
						f.read(count)
					case step == 7:
						note("restart")
						f.restart()
					case kind == "rename":
						note("rename")
						w.rotateByRename()
						if random.IntN(2) == 0 {
							note("write a line into the old file")
							w.writeLine(10)
							f.read(random.IntN(3))
						} else if w.hasIncompleteLine() {
							w.writeLine(0)
						}
						w.reopen()
					default:
						note("copy and truncate")
						w.rotateByCopy()
					}
				}

				if w.hasIncompleteLine() {
					w.writeLine(0)
				}
				w.writeLine(1)
				f.check(w.completeLines())
			})
		}
	}
}

// TestEveryLineComesOnceWhileTheLogIsRotated writes and rotates as fast as it can while another goroutine reads, and
// restarts the reader.
func TestEveryLineComesOnceWhileTheLogIsRotated(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			w := newLogWriter(t)
			w.writeLine(10)
			f := newFollower(t, w.path)
			f.read(1)

			written := make(chan struct{})
			go func() {
				defer close(written)
				random := rand.New(rand.NewPCG(seed, 6))
				for range 30 {
					for range random.IntN(20) {
						w.writeLine(random.IntN(300))
					}
					w.rotateByRename()
					w.writeLine(5)
					w.reopen()
				}
				w.writeLine(5)
			}()
			random := rand.New(rand.NewPCG(seed, 5))
			for isWriting := true; isWriting; {
				f.read(random.IntN(20))
				if random.IntN(10) == 0 {
					f.restart()
				}
				select {
				case <-written:
					isWriting = false
				default:
				}
			}

			f.readUntil(len(w.completeLines()))
			f.check(w.completeLines())
		})
	}
}

// writeNumbered writes a file with lines from one number to another, and returns the lines.
func writeNumbered(t *testing.T, path string, first, last int) []string {
	t.Helper()
	var lines []string
	for i := first; i <= last; i++ {
		lines = append(lines, fmt.Sprintf("line %d %s", i, strings.Repeat("x", 100)))
	}
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return lines
}

// TestFileIsReplacedByALongerOne reads 50 lines and replaces the file, while the reader runs or before it starts again.
func TestFileIsReplacedByALongerOne(t *testing.T) {
	for _, c := range []struct {
		name    string
		replace func(t *testing.T, path string) (newLines []string)
	}{
		{
			name:    "other content, overwritten",
			replace: func(t *testing.T, path string) []string { return writeNumbered(t, path, 1000, 1100) },
		},
		{
			name: "other content, renamed over it",
			replace: func(t *testing.T, path string) []string {
				defer func() { _ = os.Rename(path+"-new", path) }()
				return writeNumbered(t, path+"-new", 1000, 1100)
			},
		},
		{
			name: "the same content and more, renamed over it",
			replace: func(t *testing.T, path string) []string {
				defer func() { _ = os.Rename(path+"-new", path) }()
				return writeNumbered(t, path+"-new", 1, 100)[50:]
			},
		},
	} {
		for _, isRunning := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, running %v", c.name, isRunning), func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "data.txt")
				want := writeNumbered(t, path, 1, 50)
				f := newFollower(t, path)
				f.read(100)

				if !isRunning {
					f.restart()
				}
				want = append(want, c.replace(t, path)...)

				f.check(want)
			})
		}
	}
}

// TestLinesThatComeLateToARenamedFileAreRead writes to the old file while the new one has a line already. Programs
// write to a renamed file until they open the new one, and not all of them do that at the same moment.
func TestLinesThatComeLateToARenamedFileAreRead(t *testing.T) {
	w := newLogWriter(t)
	w.writeLine(10)
	f := newFollower(t, w.path)
	f.reader.rotateWait = time.Hour
	f.read(10)
	w.rotateByRename()
	if err := os.WriteFile(w.path, []byte("of another process\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.writeLine(10)

	f.read(10)
	w.writeLine(10)
	f.read(10)
	if want := w.completeLines(); len(f.lines) < 2 || f.lines[1] != want[1] {
		t.Fatalf("before the file is quiet the lines are %q", f.lines)
	}

	f.reader.rotateWait = 50 * time.Millisecond
	f.readUntil(4)
	f.check(append(slices.Clone(w.completeLines()), "of another process"))
}

// TestLogThatLogrotateMovedOutOfItsWayIsRead does what logrotate does with "create" if the program is quicker to create
// the new log.
func TestLogThatLogrotateMovedOutOfItsWayIsRead(t *testing.T) {
	w := newLogWriter(t)
	w.writeLine(10)
	f := newFollower(t, w.path)
	f.read(10)

	w.rotateByRename()
	w.reopen()
	w.check(os.Rename(w.path, w.path+"-2026122508.backup"))
	w.writeLine(10)
	w.reopen()
	w.writeLine(10)

	f.check(w.completeLines())
}

func TestFilesRotatedBeforeTheFirstStartAreNotRead(t *testing.T) {
	w := newLogWriter(t)
	w.writeLine(10)
	w.rotateByRename()
	w.reopen()
	f := newFollower(t, w.path)
	f.read(10)

	w.writeLine(10)

	f.check(w.completeLines()[1:])
}

func TestNamesOfRotatedFiles(t *testing.T) {
	dir := t.TempDir()
	want := []string{ // the oldest first
		"app.log.10",
		"app.log.2",
		"app.log-20260130",
		"app-20260131.log",
		"app.3.log",
		"app.log.2026-02-01T10:00",
	}
	others := []string{
		"app.log",
		"app.log.1.gz",
		"app.log.bak",
		"app.log.1.swp",
		"other.log.1",
		"app.log1",
		"myapp.log.1",
		"app-2.log",
	}
	oldest := time.Now().Add(-time.Hour)
	for i, name := range slices.Concat(want, others) {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		modTime := oldest.Add(time.Duration(i) * time.Second)
		if err := os.Chtimes(path, modTime, modTime); err != nil {
			t.Fatal(err)
		}
	}

	files, err := rotatedFiles(filepath.Join(dir, "app.log"))
	if err != nil {
		t.Fatal(err)
	}

	var names []string
	for _, file := range files {
		names = append(names, filepath.Base(file.path))
	}
	if !slices.Equal(names, want) {
		t.Errorf("got %v, want %v", names, want)
	}
}

// TestPositionIsKeptWhileThereIsNoFile: a task asks for the position after it has read all lines that are there, and by
// then the file may be gone.
func TestPositionIsKeptWhileThereIsNoFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, "old\n")
	f := newFollower(t, path)
	if line, ok, err := f.reader.nextLine(); string(line) != "old" || !ok || err != nil {
		t.Fatalf("got %q, %v, %v", line, ok, err)
	}

	if err := errors.Join(os.Truncate(path, 0), os.Remove(path)); err != nil {
		t.Fatal(err)
	}
	if line, ok, err := f.reader.nextLine(); ok || err != nil {
		t.Fatalf("got %q, %v, %v", line, ok, err)
	}
	position := f.reader.position()
	f.committed = position.sourceOffset()
	writeFile(t, path, "the first line of a new file\n")
	f.restart()

	f.check([]string{"the first line of a new file"})
}

func TestLineAboveItsLimitIsNeverReturned(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, "short\n"+strings.Repeat("x", 1025)+"\n") // one read gets all of it
	f := newFollower(t, path)
	f.cfg.MaxLine = 1024
	f.restart()
	f.read(1)

	line, ok, err := f.reader.nextLine()

	if ok || connectapi.KindOf(err) != connectapi.Data {
		t.Errorf("got a line of %d bytes and the error %v", len(line), err)
	}
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
