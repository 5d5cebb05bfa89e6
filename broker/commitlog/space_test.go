package commitlog

import (
	"errors"
	"testing"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
)

// data appends one batch of a queue and waits until it is synced.
func (h *harness) data(queue uint32, base int64, n int) int64 {
	h.t.Helper()
	var bd batch.Builder
	b, err := bd.Add(batch.Record{Time: 1000 + base, Key: []byte("k"), Value: make([]byte, n)}).Build()
	if err != nil {
		h.t.Fatal(err)
	}
	if err := h.Begin(FrameSize(len(b)), true); err != nil {
		h.t.Fatal(err)
	}
	at := h.PutBatch(queue, b, Patch{BaseOffset: base}, false).Position
	done := make(chan error, 1)
	h.Current().Tag = done
	h.End()
	if err := <-done; err != nil {
		h.t.Fatal(err)
	}
	return at
}

// sizeAt reads a data frame's batch size from its header.
func sizeAt(t testing.TB, h *harness, at int64) int {
	t.Helper()
	s, err := h.segmentOf(at)
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, HeaderSize)
	if err := s.readAt(h.fs, b, at); err != nil {
		t.Fatal(err)
	}
	hd, err := decodeHeader(b, at)
	if err != nil {
		t.Fatal(err)
	}
	return hd.payloadSize
}

func TestRemove(t *testing.T) {
	d := disk.NewMem()
	h := begin(t, d)
	at := h.data(1, 0, 30<<10)
	size := sizeAt(t, h, at)
	for i := range 100 {
		h.data(1, int64(i+1), 30<<10)
	}
	segs := h.Segments()
	if err := h.Remove(segs[len(segs)-1].First); err == nil {
		t.Fatal("the segment being written was removed")
	}
	if _, err := h.ReadBatch(nil, 1, at, size); err != nil {
		t.Fatal(err)
	}
	s, _ := h.segmentOf(at)
	if err := h.Remove(segs[0].First); err != nil {
		t.Fatal(err)
	}
	if _, err := h.ReadBatch(nil, 1, at, size); !errors.Is(err, ErrGone) {
		t.Fatal(err)
	}
	if err := s.readAt(h.fs, make([]byte, 8), at); !errors.Is(err, ErrGone) {
		t.Fatal(err)
	}
	if h.First() != segs[1].First || len(segments(t, d)) != len(segs)-1 {
		t.Fatal("the file is still there")
	}
}

// TestColdStore: a log of the cold store keeps copies, and is not mistaken for the main log.
func TestColdStore(t *testing.T) {
	d := disk.NewMem()
	h := begin(t, d)
	var bd batch.Builder
	b, err := bd.Add(batch.Record{Time: 1, Key: []byte("k"), Value: []byte("v")}).Build()
	if err != nil {
		t.Fatal(err)
	}
	cold, err := Open(Options{FS: d, Dir: "/cold", Store: StoreCold, LogUUID: uuid, SegmentBytes: 128 << 10, TailBytes: 1 << 20, Now: clock, Log: h.logger})
	if err != nil {
		t.Fatal(err)
	}
	rec, err := cold.Recover(Checkpoint{})
	if err != nil {
		t.Fatal(err)
	}
	c := &harness{Log: cold, t: t, rec: rec, written: func() {}}
	if err := c.start(); err != nil {
		t.Fatal(err)
	}
	payload := AppendRelocatedBatch(nil, &RelocatedBatch{Refs: []Ref{{Queue: 7, Base: 5}}, Batch: b})
	if err := c.Begin(FrameSize(len(payload)), true); err != nil {
		t.Fatal(err)
	}
	at := c.Put(KindRelocatedBatch, 7, payload, false).Position
	done := make(chan error, 1)
	c.Current().Tag = done
	c.End()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	got, err := c.ReadBatch(nil, 7, at, len(b))
	if err != nil || string(got) != string(b) {
		t.Fatal(got, err)
	}
	if _, err := c.ReadBatch(nil, 8, at, len(b)); !errors.As(err, new(*CorruptError)) {
		t.Fatal(err)
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if err := d.Rename("/cold/00000000000000000000.log", dir+"/00000000000000000000.log"); err != nil {
		t.Fatal(err)
	}
	if _, err := open(t, d, Checkpoint{}); !errors.As(err, new(*CorruptError)) {
		t.Fatal(err)
	}
}

func FuzzPayloads(f *testing.F) {
	b, err := new(batch.Builder).Add(batch.Record{Time: 1, Value: []byte("v")}).Build()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(AppendRelocatedBatch(nil, &RelocatedBatch{Refs: []Ref{{Queue: 1}, {Queue: 2}}, Batch: b}))
	f.Fuzz(func(t *testing.T, p []byte) {
		if c, err := DecodeRelocatedBatch(p); err == nil && string(AppendRelocatedBatch(nil, &c)) != string(p) {
			t.Fatalf("%x became %+v", p, c)
		}
	})
}
