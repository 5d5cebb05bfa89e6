package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
)

func TestMain(m *testing.M) {
	if childMain() {
		return
	}
	goleak.VerifyTestMain(m)
}

func TestRecordsAndOffsetsSurviveARestart(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1, 2)

	first := put(t, s, 1, newBatch(t, 1000, "a", "b"))
	put(t, s, 2, newBatch(t, 1000, "x"))
	second := put(t, s, 1, newBatch(t, 1002, "c"))
	if first != 0 || second != 2 {
		t.Fatalf("base offsets are %d and %d, want 0 and 2", first, second)
	}

	want := []string{"0=a", "1=b", "2=c"}
	if got := values(t, s, 1, 0); !slices.Equal(got, want) {
		t.Fatalf("read %v", got)
	}
	if got := values(t, s, 1, 1); !slices.Equal(got, want) {
		t.Fatalf("an offset inside a batch must return the whole batch, read %v", got)
	}

	stop(t, s)
	s = start(t, "/data", o)
	if got := values(t, s, 1, 0); !slices.Equal(got, want) {
		t.Fatalf("read %v after a restart", got)
	}
	if third := put(t, s, 1, newBatch(t, 1003, "d")); third != 3 {
		t.Fatalf("the base offset after a restart is %d, want 3", third)
	}
}

func TestRecordsInManySegments(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	large := make([]byte, 100<<10)
	var want []string
	for i := range 60 {
		value := fmt.Sprintf("%d%s", i, large)
		put(t, s, 1, newBatch(t, int64(i), value))
		want = append(want, fmt.Sprintf("%d=%s", i, value))
	}
	if got := values(t, s, 1, 0); !slices.Equal(got, want) {
		t.Fatal("read something else than was written")
	}

	stop(t, s)
	o.Directory.IndexFS = vfs.NewMem()
	s = start(t, "/data", o)
	if got := values(t, s, 1, 0); !slices.Equal(got, want) {
		t.Fatal("read something else than was written, after the index was rebuilt")
	}
}

func TestDefaultOptionsOnDisk(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir, Options{})
	open(t, s, forever, 7)
	put(t, s, 7, newBatch(t, 5, "a", "b"))
	stop(t, s)

	s = start(t, dir, Options{})
	put(t, s, 7, newBatch(t, 6, "c"))

	if got := values(t, s, 7, 0); !slices.Equal(got, []string{"0=a", "1=b", "2=c"}) {
		t.Fatalf("read %v", got)
	}
}

func TestOnlyOneProcessUsesADirectory(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir, Options{})
	if _, err := Open(dir, Options{}, quiet(), nil); !errors.Is(err, disk.ErrLocked) {
		t.Fatalf("the second open returned %v", err)
	}

	stop(t, s)
	start(t, dir, Options{})
}

// TestLargestMessage: the smallest segments allowed for message.max.bytes hold a message of that size, again
// and again, also when it is larger than the memory for the log's end.
func TestLargestMessage(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	o.Directory.SegmentBytes, o.Directory.MaxMessageBytes = 8<<20, 2<<20
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	largest := newBatch(t, 1, string(make([]byte, o.Directory.MaxMessageBytes-batch.HeaderSize-20)))
	if len(largest) > o.Directory.MaxMessageBytes || len(largest) < o.Directory.MaxMessageBytes-40 {
		t.Fatalf("the batch has %d bytes", len(largest))
	}

	for want := range int64(10) {
		if offset := put(t, s, 1, largest); offset != want {
			t.Fatalf("the base offset is %d, want %d", offset, want)
		}
	}
	if got := values(t, s, 1, 0); len(got) != 10 {
		t.Fatalf("read %d records, want 10", len(got))
	}

	pending := s.Append(Durable, batchEntry(1, largest), batchEntry(1, largest))
	if err := pending.Wait(); !errors.Is(err, ErrTooLarge) {
		t.Fatalf("two of them together: %v", err)
	}
	if end := highWatermark(t, s, 1); end != 10 {
		t.Fatalf("the refused append moved the end to %d", end)
	}
}

func TestWaitReturnsWhenThereIsEnough(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	b := newBatch(t, 1, "hello")
	waited := make(chan error, 1)
	go func() { waited <- s.Wait(ctx, len(b)+1, Cursor{Queue: 1}) }()
	put(t, s, 1, b)
	select {
	case err := <-waited:
		t.Fatalf("Wait returned before there was enough: %v", err)
	default:
	}

	put(t, s, 1, b)
	if err := <-waited; err != nil {
		t.Fatal(err)
	}
	if err := s.Wait(ctx, 1, Cursor{Queue: 1}); err != nil {
		t.Fatalf("waiting for what is there already: %v", err)
	}
}

func TestWaitReturnsForInvalidCursorsAndEndedContexts(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)

	if err := s.Wait(t.Context(), 1, Cursor{Queue: 9}); err != nil {
		t.Fatalf("a queue that is not there: %v", err)
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Wait(ended, 1, Cursor{Queue: 1}); !errors.Is(err, context.Canceled) {
		t.Fatalf("an ended context: %v", err)
	}
}

func TestClosedStore(t *testing.T) {
	s := start(t, "/data", memOptions(disk.NewMem(), vfs.NewMem()))
	open(t, s, forever, 1)
	waited := make(chan error, 1)
	go func() { waited <- s.Wait(context.Background(), 1, Cursor{Queue: 1}) }()

	stop(t, s)

	if err := <-waited; !errors.Is(err, ErrClosed) {
		t.Fatalf("Wait returned %v", err)
	}
	if err := s.Append(Durable, batchEntry(1, newBatch(t, 1, "a"))).Wait(); !errors.Is(err, ErrClosed) {
		t.Fatalf("Append returned %v", err)
	}
}
