package logtables

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
	"time"
)

func TestCleaningFollowsTheCommits(t *testing.T) {
	for interval, want := range map[time.Duration]int{time.Second: 24, 10 * time.Second: 24, time.Minute: 4, 5 * time.Minute: 2} {
		var c cleaning
		start, got := time.Now(), 0
		for passed := time.Duration(0); passed < 2*time.Hour; passed += interval {
			if c.noteCommit(start.Add(passed)) {
				got++
			}
		}

		if got != want {
			t.Errorf("with a commit every %v, two hours have %d cleanings, want %d", interval, got, want)
		}
	}
}

type countingReader struct {
	io.ReaderAt
	reads int
}

func (r *countingReader) ReadAt(p []byte, offset int64) (int, error) {
	r.reads++
	return r.ReaderAt.ReadAt(p, offset)
}

func TestALargeFileIsReadInFewRequests(t *testing.T) {
	const size, chunkBytes = 5*windowBytes + 123, 10_000
	contents := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(contents) // it never fails
	store := &countingReader{ReaderAt: bytes.NewReader(contents)}
	in := io.NewSectionReader(&windowReader{in: store, size: size}, 0, size)
	read := func(offset, length int) {
		got := make([]byte, length)
		if n, _ := in.ReadAt(got, int64(offset)); !bytes.Equal(got[:n], contents[offset:min(offset+length, size)]) {
			t.Fatalf("the %d bytes at %d are wrong", length, offset)
		}
	}

	read(size-8, 8)
	read(size-5000, 4992)
	for offset := 0; offset < size; offset += chunkBytes {
		read(offset, chunkBytes)
	}
	read(1, 2*windowBytes)

	if store.reads != 8 {
		t.Errorf("there are %d reads, want one for the footer, six for the small chunks, and one for the large one", store.reads)
	}
}
