package commitlog

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/broker/disk"
)

// readCounter is a disk that counts the reads of its files.
type readCounter struct {
	*disk.Mem
	reads atomic.Int64
}

func (d *readCounter) Open(name string) (disk.File, error) {
	f, err := d.Mem.Open(name)
	if err != nil {
		return nil, err
	}
	return countedFile{f, d}, nil
}

type countedFile struct {
	disk.File
	counter *readCounter
}

func (f countedFile) ReadAt(b []byte, offset int64) (int, error) {
	f.counter.reads.Add(1)
	return f.File.ReadAt(b, offset)
}

// TestReadAheadSavesReadsAndFindsDamage reads small batches from several segments. One of them is damaged.
func TestReadAheadSavesReadsAndFindsDamage(t *testing.T) {
	const queue, count, damaged = 7, 1500, 100
	d := &readCounter{Mem: disk.NewMem()}
	writer := begin(t, d)
	var positions []int64
	var written [][]byte
	for i := range count {
		position := writer.data(queue, int64(i), i%200)
		b, err := writer.ReadBatch(nil, queue, position, sizeAt(t, writer, position))
		if err != nil {
			t.Fatal(err)
		}
		positions, written = append(positions, position), append(written, b)
	}
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	reader := begin(t, d) // has nothing in memory
	flip(t, d, reader.seg(positions[damaged]), positions[damaged]+HeaderSize+70)
	d.reads.Store(0)

	var ahead ReadAhead
	for i, position := range positions {
		got, err := reader.ReadNextBatch(nil, queue, position, len(written[i]), &ahead)
		if i == damaged {
			if !errors.As(err, new(*CorruptError)) {
				t.Errorf("reading the damaged batch returned %v", err)
			}
		} else if err != nil || !bytes.Equal(got, written[i]) {
			t.Fatalf("batch %d is %x, %v; want %x", i, got, err, written[i])
		}
	}

	if reads := d.reads.Load(); reads == 0 || reads > count/20 {
		t.Errorf("%d batches took %d reads, want 1 to %d", count, reads, count/20)
	}
}
