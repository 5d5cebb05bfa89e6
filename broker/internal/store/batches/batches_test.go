package batches

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// newReader returns a reader with an index, and without logs.
func newReader(t *testing.T) *Reader {
	t.Helper()
	db, err := index.Open(index.Options{Dir: "/index", FS: vfs.NewMem(), MemTableBytes: 1 << 20, Log: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return &Reader{Index: db}
}

// addEntries puts entries into the index, one for each of the offsets from 0 on.
func addEntries(t *testing.T, r *Reader, q queue.ID, count int64) {
	t.Helper()
	b := r.Index.NewBatch()
	for offset := range count {
		e := index.Entry{Last: offset, Base: offset, Position: offset * 100, Size: 50, Count: 1}
		if err := b.Set(index.BatchKey(uint32(q), offset), index.AppendEntry(nil, &e)); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Index.Commit(b); err != nil {
		t.Fatal(err)
	}
}

func TestIteratorStaysInItsQueue(t *testing.T) {
	r := newReader(t)
	addEntries(t, r, 1, 3)
	addEntries(t, r, 2, 1)
	it := r.Iterator()
	defer it.CloseQuietly()

	ok, err := it.Seek(1, 2)
	if !ok || err != nil || it.Entry.Base != 2 {
		t.Fatalf("looking for offset 2: found %v, %+v, %v", ok, it.Entry, err)
	}
	if ok, err := it.Next(); ok || err != nil {
		t.Fatalf("behind the end: found %v, %+v, %v", ok, it.Entry, err)
	}

	if ok, err := it.Seek(2, 0); !ok || err != nil || it.Entry.Base != 0 {
		t.Fatalf("in the next queue: found %v, %+v, %v", ok, it.Entry, err)
	}
	if ok, err := it.Seek(3, 0); ok || err != nil {
		t.Fatalf("in a queue without batches: found %v, %v", ok, err)
	}
}

// TestEntries: more entries than are read ahead, ranges that end in the middle, and a caller that stops early.
func TestEntries(t *testing.T) {
	r := newReader(t)
	const count = 2*entriesAtOnce + 10
	addEntries(t, r, 1, count)
	addEntries(t, r, 2, 5)

	for _, c := range []struct{ first, last, want int64 }{
		{0, count + 100, count},
		{0, entriesAtOnce - 1, entriesAtOnce},
		{entriesAtOnce, entriesAtOnce + 4, 5},
		{count, count + 5, 0},
	} {
		next := c.first
		for e, err := range r.Entries(1, c.first, c.last) {
			if err != nil || e.Base != next {
				t.Fatalf("from %d to %d: the entry of offset %d comes, want %d: %v", c.first, c.last, e.Base, next, err)
			}
			next++
		}
		if got := next - c.first; got != c.want {
			t.Errorf("from %d to %d there are %d entries, want %d", c.first, c.last, got, c.want)
		}
	}

	var seen []int64
	for e := range r.Entries(1, 0, count) {
		seen = append(seen, e.Base)
		if len(seen) == 3 {
			break
		}
	}
	if !slices.Equal(seen, []int64{0, 1, 2}) {
		t.Errorf("a caller that stops has seen %v", seen)
	}
}

func TestDamageIsRememberedOnce(t *testing.T) {
	d := NewDamage("/data", quiet())
	e := &index.Entry{Position: 100, Size: 50}
	if d.NoteUnreadable(nil, e) || d.NoteUnreadable(fs.ErrPermission, e) || d.Err() != nil {
		t.Fatalf("what is no damage was noted: %v", d.Err())
	}

	corrupt := &commitlog.CorruptError{File: "/data/log/0.log", Position: 100, Reason: "its checksum does not hold"}
	for range 2 {
		if !d.NoteUnreadable(corrupt, e) {
			t.Fatal("damage was not recognized")
		}
	}
	if !d.NoteUnreadable(commitlog.ErrGone, e) {
		t.Fatal("a missing segment was not recognized")
	}
	if d.Count() != 2 || d.Err() == nil {
		t.Fatalf("%d places are known, want 2: %v", d.Count(), d.Err())
	}

	d.Replace(nil, nil)
	if err := d.Err(); err != nil {
		t.Fatalf("after everything was found in order: %v", errors.Unwrap(err))
	}
}

func TestHeadsGetTheEntriesOfTheMainLogAfterTheirEnds(t *testing.T) {
	r := newReader(t)
	addEntries(t, r, 1, 20)
	addEntries(t, r, 3, 2)
	b := r.Index.NewBatch()
	copied := index.Entry{Last: 5, Base: 5, Store: index.StoreCold, Size: 50, Count: 1}
	err := errors.Join(
		b.Set(index.HeadKey(1), index.AppendHead(nil, &index.Head{Next: 17, Bytes: 850})),
		b.Set(index.HeadKey(2), index.AppendHead(nil, &index.Head{})),
		b.Set(index.HeadKey(3), index.AppendHead(nil, &index.Head{Bytes: 50})),
		b.Set(index.BatchKey(3, copied.Last), index.AppendEntry(nil, &copied)),
		r.Index.Commit(b))
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	err = r.EachHead(func(q queue.ID, head *index.Head, added []index.Entry) error {
		got = append(got, fmt.Sprintf("%d: next %d, %d bytes, %d added", q, head.Next, head.Bytes, len(added)))
		return nil
	})

	want := []string{"1: next 20, 1000 bytes, 3 added", "2: next 0, 0 bytes, 0 added", "3: next 2, 150 bytes, 2 added"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
