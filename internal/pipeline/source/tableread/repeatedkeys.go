package tableread

import (
	"bufio"
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"os"
	"slices"
)

// errRepeatedKey says that a key was added twice.
var errRepeatedKey = errors.New("a key is repeated")

type keyHash [16]byte

func compareKeyHashes(a, b keyHash) int { return bytes.Compare(a[:], b[:]) }

// repeatFinder finds out whether a sequence of keys has one twice, with bounded memory. It must be closed.
//
// It keeps a 128-bit hash of each key. The latest hashes are in a set, so a repeat among those is found at once. A full set is
// sorted and written to a temporary file as a run, and the runs are merged at the end.
type repeatFinder struct {
	runLength int
	seeds     [2]maphash.Seed
	latest    map[keyHash]struct{}

	file *os.File // nil until the first run is written
	runs int64
}

// newRepeatFinder returns a finder that keeps runLength hashes in memory.
func newRepeatFinder(runLength int) *repeatFinder {
	seeds := [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}
	return &repeatFinder{runLength: runLength, seeds: seeds, latest: map[keyHash]struct{}{}}
}

// Add takes the next key. It returns errRepeatedKey if that is among the latest ones.
func (f *repeatFinder) Add(key []byte) error {
	var h keyHash
	binary.LittleEndian.PutUint64(h[:8], maphash.Bytes(f.seeds[0], key))
	binary.LittleEndian.PutUint64(h[8:], maphash.Bytes(f.seeds[1], key))
	if _, isRepeated := f.latest[h]; isRepeated {
		return errRepeatedKey
	}

	if f.latest[h] = struct{}{}; len(f.latest) < f.runLength {
		return nil
	}
	return f.writeRun()
}

func (f *repeatFinder) writeRun() (err error) {
	if f.file == nil {
		if f.file, err = os.CreateTemp("", "penstock-keys-"); err != nil {
			return fmt.Errorf("storing the hashes of keys: %w. Set TMPDIR to a folder that can be written", err)
		}
		_ = os.Remove(f.file.Name()) // so that a kill leaves nothing
	}

	run := make([]byte, 0, len(f.latest)*len(keyHash{}))
	for _, h := range slices.SortedFunc(maps.Keys(f.latest), compareKeyHashes) {
		run = append(run, h[:]...)
	}
	if _, err := f.file.Write(run); err != nil {
		return fmt.Errorf("storing the hashes of keys: %w. Make room there, or set TMPDIR to another folder", err)
	}
	f.runs++
	clear(f.latest)
	return nil
}

// Finish is called after the last key. It returns errRepeatedKey if any key was added twice.
func (f *repeatFinder) Finish() error {
	if f.file == nil {
		return nil
	}
	if err := f.writeRun(); err != nil {
		return err
	}

	var merge runCursors
	for run, size := int64(0), int64(f.runLength*len(keyHash{})); run < f.runs; run++ {
		next := &runCursor{in: bufio.NewReader(io.NewSectionReader(f.file, run*size, size))}
		if hasMore, err := next.advance(); err != nil {
			return err
		} else if hasMore {
			heap.Push(&merge, next)
		}
	}

	for len(merge) > 0 {
		lowest := merge[0].hash
		if hasMore, err := merge[0].advance(); err != nil {
			return err
		} else if hasMore {
			heap.Fix(&merge, 0)
		} else {
			heap.Pop(&merge)
		}

		if len(merge) > 0 && merge[0].hash == lowest {
			return errRepeatedKey
		}
	}
	return nil
}

// Close removes the temporary file. The finder may be nil.
func (f *repeatFinder) Close() {
	if f != nil && f.file != nil {
		_ = f.file.Close()
	}
}

// runCursor reads one run.
type runCursor struct {
	in   *bufio.Reader
	hash keyHash
}

func (c *runCursor) advance() (hasMore bool, err error) {
	switch _, err := io.ReadFull(c.in, c.hash[:]); {
	case err == io.EOF:
		return false, nil
	case err != nil:
		return false, fmt.Errorf("reading the hashes of keys: %w", err)
	}
	return true, nil
}

// runCursors is a heap with the lowest hash on top.
type runCursors []*runCursor

func (h runCursors) Len() int           { return len(h) }
func (h runCursors) Less(i, j int) bool { return compareKeyHashes(h[i].hash, h[j].hash) < 0 }
func (h runCursors) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runCursors) Push(c any)        { *h = append(*h, c.(*runCursor)) }

func (h *runCursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
