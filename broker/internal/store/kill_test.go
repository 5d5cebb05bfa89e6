package store

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// childDir names the data directory of a child process: the test binary, as a writer that runs until it is killed.
const childDir = "PENSTOCK_STORE_CHILD"

// childMain runs the writer if this is a child process, and reports whether it is.
func childMain() bool {
	dir := os.Getenv(childDir)
	if dir == "" {
		return false
	}
	if err := writeForever(dir); err != nil {
		fmt.Println("error", err)
		os.Exit(1)
	}
	return true
}

func killOptions() Options {
	return Options{
		Directory:     datadir.Options{SegmentBytes: 8 << 20, MaxMessageBytes: 1 << 20},
		FlushLogBytes: 256 << 10,
		FlushInterval: 50 * time.Millisecond,
	}
}

// writeForever appends to three queues, and prints "queue offset value" for each record that is durable.
func writeForever(dir string) error {
	s, err := Open(dir, killOptions(), quiet(), nil)
	if err != nil {
		return err
	}
	if err := s.Start(context.Background()); err != nil {
		return err
	}
	if err := s.OpenQueues(forever, 1, 2, 3); err != nil {
		return err
	}
	lines := make(chan string, 1000)
	go printLines(lines)

	inFlight := make(chan struct{}, 50)
	for n := 0; ; n++ {
		inFlight <- struct{}{}
		q := queue.ID(1 + n%3)
		value := fmt.Sprintf("%d-%d-%s", os.Getpid(), n, strings.Repeat("v", n%3000))
		var builder batch.Builder
		b, err := builder.Add(batch.Record{Time: int64(n), Key: []byte("k"), Value: []byte(value)}).Build()
		if err != nil {
			return err
		}

		pending := s.Append(Durable, batchEntry(q, b))
		pending.OnDone(func() {
			<-inFlight
			if pending.Err() == nil && pending.Results()[0].Err == nil {
				lines <- fmt.Sprintf("%d %d %s", q, pending.Results()[0].BaseOffset, value)
			}
		})
	}
}

func printLines(lines <-chan string) {
	w := bufio.NewWriter(os.Stdout)
	for line := range lines {
		fmt.Fprintln(w, line)
		if len(lines) == 0 {
			w.Flush()
		}
	}
}

// ackedRecords are the values of acknowledged records, by queue and offset.
type ackedRecords map[queue.ID]map[int64]string

// runAndKill lets a child process write until it has acknowledged so many records, kills it, and returns what it has
// acknowledged.
func runAndKill(t *testing.T, dir string, acks int) ackedRecords {
	t.Helper()
	child := exec.Command(os.Args[0])
	child.Env = append(os.Environ(), childDir+"="+dir)
	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}

	acked := ackedRecords{1: {}, 2: {}, 3: {}}
	lines := bufio.NewReader(out)
	for n := 0; ; n++ {
		if n == acks {
			if err := child.Process.Kill(); err != nil {
				t.Fatal(err)
			}
		}
		line, err := lines.ReadString('\n')
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		var q queue.ID
		var offset int64
		var value string
		if _, err := fmt.Sscanf(line, "%d %d %s", &q, &offset, &value); err != nil {
			t.Fatalf("the child printed %q", line)
		}
		acked[q][offset] = value
	}
	if err := child.Wait(); err == nil {
		t.Fatal("the child ended by itself")
	}
	return acked
}

// TestKilledStoreKeepsWhatItAcknowledged kills a writing process again and again.
func TestKilledStoreKeepsWhatItAcknowledged(t *testing.T) {
	dir := t.TempDir()
	all := ackedRecords{1: {}, 2: {}, 3: {}}
	for range 5 {
		for q, records := range runAndKill(t, dir, 200+rand.IntN(2000)) {
			for offset, value := range records {
				if old, ok := all[q][offset]; ok && old != value {
					t.Fatalf("offset %d of queue %d was given twice", offset, q)
				}
				all[q][offset] = value
			}
		}

		s := start(t, dir, killOptions())
		for q := range all {
			checkAcked(t, s, q, all[q], 0)
		}
		stop(t, s)
	}
}

// checkAcked checks the acknowledged records of a queue, of which the latest may be missing, and appends another one.
func checkAcked(t *testing.T, s *Store, q queue.ID, acked map[int64]string, mayMiss int) (missing int) {
	t.Helper()
	got := values(t, s, q, 0)
	for offset, value := range acked {
		if offset >= int64(len(got)) {
			missing++
		} else if got[offset] != fmt.Sprintf("%d=%s", offset, value) {
			t.Fatalf("queue %d has another record at offset %d", q, offset)
		}
	}
	if missing > mayMiss {
		t.Fatalf("queue %d: %d acknowledged records are missing, at most %d may be", q, missing, mayMiss)
	}

	bounds, err := s.Bounds(q)
	if err != nil || bounds.End != int64(len(got)) {
		t.Fatalf("queue %d: the next offset is %d after %d records: %v", q, bounds.End, len(got), err)
	}
	if offset := put(t, s, q, newBatch(t, 1, "next")); offset != bounds.End {
		t.Fatalf("queue %d: the next record is at %d, want %d", q, offset, bounds.End)
	}
	acked[bounds.End] = "next"
	return missing
}

// TestFilesDamagedByAKill does to the files of a killed store what disks may do. It starts by itself each
// time, and at most the last record is lost.
func TestFilesDamagedByAKill(t *testing.T) {
	killed := t.TempDir()
	acked := runAndKill(t, killed, 500)
	last := findLastRecord(t, killed)

	// Each case changes the newest segment, or another file in the directory.
	segment := func(change func(f *os.File, size int64) error) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) { changeNewestSegment(t, dir, change) }
	}
	for _, c := range []struct {
		name    string
		mayMiss int
		damage  func(t *testing.T, dir string)
	}{
		{"the file is 7 bytes shorter", 0, segment(func(f *os.File, size int64) error {
			return f.Truncate(size - 7)
		})},
		{"the last record is 7 bytes shorter", 1, segment(func(f *os.File, _ int64) error {
			return f.Truncate(last.end - 7)
		})},
		{"20 bytes of the last record are overwritten", 1, segment(func(f *os.File, _ int64) error {
			_, err := f.WriteAt([]byte(strings.Repeat("\xff", 20)), last.start+50)
			return err
		})},
		{"100 random bytes are behind the end", 0, segment(func(f *os.File, _ int64) error {
			b := make([]byte, 100)
			for i := range b {
				b[i] = byte(rand.Uint32()) | 1
			}
			_, err := f.WriteAt(b, last.end)
			return err
		})},
		{"100 random bytes are behind the file", 0, segment(func(f *os.File, size int64) error {
			_, err := f.WriteAt([]byte(strings.Repeat("r\xff", 50)), size)
			return err
		})},
		{"the index is missing", 0, func(t *testing.T, dir string) {
			if err := os.RemoveAll(filepath.Join(dir, "index")); err != nil {
				t.Fatal(err)
			}
		}},
		{"every other file of the index is missing", 0, func(t *testing.T, dir string) {
			files, err := filepath.Glob(filepath.Join(dir, "index", "*"))
			if err != nil {
				t.Fatal(err)
			}
			for i := 0; i < len(files); i += 2 {
				if err := os.RemoveAll(files[i]); err != nil {
					t.Fatal(err)
				}
			}
		}},
		{"the next segment is an empty file", 0, func(t *testing.T, dir string) {
			next := filepath.Join(dir, "log", fmt.Sprintf("%020d.log", 8<<20-4096))
			if err := os.WriteFile(next, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(killed)); err != nil {
				t.Fatal(err)
			}
			c.damage(t, dir)

			s := start(t, dir, killOptions())
			missing := 0
			for q := range acked {
				missing += checkAcked(t, s, q, maps.Clone(acked[q]), c.mayMiss)
			}
			if missing > c.mayMiss {
				t.Fatalf("%d records are missing, at most %d may be", missing, c.mayMiss)
			}

			stop(t, s)
			start(t, dir, killOptions())
		})
	}
}

// changeNewestSegment calls change with the newest segment of the main log and its size.
func changeNewestSegment(t *testing.T, dir string, change func(f *os.File, size int64) error) {
	t.Helper()
	segments, err := filepath.Glob(filepath.Join(dir, "log", "*.log"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	f, err := os.OpenFile(slices.Max(segments), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if err := change(f, info.Size()); err != nil {
		t.Fatal(err)
	}
}

// fileRange is a part of a file.
type fileRange struct{ start, end int64 }

// findLastRecord returns where the frame of the last record is in the newest segment. It does not change the
// directory.
func findLastRecord(t *testing.T, dir string) fileRange {
	t.Helper()
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	opened, err := datadir.OpenExisting(copied, killOptions().Directory, quiet())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := opened.Log.Recover(commitlog.Checkpoint{}); err != nil {
		t.Fatal(err)
	}

	var position, size int64
	err = opened.Log.Replay(0, func(f commitlog.Frame, _ bool, _ int64) error {
		if f.Kind == commitlog.KindData {
			position, size = f.Position, commitlog.HeaderSize+int64(len(f.Payload))
		}
		return nil
	})
	segment, _ := opened.Log.SegmentOf(position)
	if err := errors.Join(err, opened.Close()); err != nil {
		t.Fatal(err)
	}
	start := fileOffset(segment, position)
	return fileRange{start, start + size}
}
