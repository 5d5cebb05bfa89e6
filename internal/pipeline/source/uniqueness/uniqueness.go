// Package uniqueness finds out whether a sequence of keys has one twice, with bounded memory.
//
// It keeps a 128-bit hash of each key. The latest hashes are in a set, so a repeat among those is found at once. A full set is
// sorted and written to a temporary file as a run, and the runs are merged at the end.
package uniqueness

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

// ErrRepeated says that a key was added twice.
var ErrRepeated = errors.New("a key is repeated")

type hash [16]byte

func compare(a, b hash) int { return bytes.Compare(a[:], b[:]) }

// Check finds repeated keys in one sequence. It must be closed.
type Check struct {
	runLength int
	seeds     [2]maphash.Seed
	latest    map[hash]struct{}

	file *os.File // nil until the first run is written
	runs int64
}

// New returns a check that keeps so many hashes in memory.
func New(runLength int) *Check {
	return &Check{runLength: runLength, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, latest: map[hash]struct{}{}}
}

// Add takes the next key. It returns ErrRepeated if that is among the latest ones.
func (c *Check) Add(key []byte) error {
	var h hash
	binary.LittleEndian.PutUint64(h[:8], maphash.Bytes(c.seeds[0], key))
	binary.LittleEndian.PutUint64(h[8:], maphash.Bytes(c.seeds[1], key))
	if _, isRepeated := c.latest[h]; isRepeated {
		return ErrRepeated
	}

	if c.latest[h] = struct{}{}; len(c.latest) < c.runLength {
		return nil
	}
	return c.writeRun()
}

func (c *Check) writeRun() (err error) {
	if c.file == nil {
		if c.file, err = os.CreateTemp("", "penstock-keys-"); err != nil {
			return fmt.Errorf("storing the hashes of keys: %w. Set TMPDIR to a folder that can be written", err)
		}
		_ = os.Remove(c.file.Name()) // so that a kill leaves nothing
	}

	run := make([]byte, 0, len(c.latest)*len(hash{}))
	for _, h := range slices.SortedFunc(maps.Keys(c.latest), compare) {
		run = append(run, h[:]...)
	}
	if _, err := c.file.Write(run); err != nil {
		return fmt.Errorf("storing the hashes of keys: %w. Make room there, or set TMPDIR to another folder", err)
	}
	c.runs++
	clear(c.latest)
	return nil
}

// Finish is called after the last key. It returns ErrRepeated if any key was added twice.
func (c *Check) Finish() error {
	if c.file == nil {
		return nil
	}
	if err := c.writeRun(); err != nil {
		return err
	}

	var merge cursors
	for run, size := int64(0), int64(c.runLength*len(hash{})); run < c.runs; run++ {
		next := &cursor{in: bufio.NewReader(io.NewSectionReader(c.file, run*size, size))}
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
			return ErrRepeated
		}
	}
	return nil
}

// Close removes the temporary file. The check may be nil.
func (c *Check) Close() {
	if c != nil && c.file != nil {
		_ = c.file.Close()
	}
}

// cursor reads one run.
type cursor struct {
	in   *bufio.Reader
	hash hash
}

func (c *cursor) advance() (hasMore bool, err error) {
	switch _, err := io.ReadFull(c.in, c.hash[:]); {
	case err == io.EOF:
		return false, nil
	case err != nil:
		return false, fmt.Errorf("reading the hashes of keys: %w", err)
	}
	return true, nil
}

// cursors is a heap with the lowest hash on top.
type cursors []*cursor

func (h cursors) Len() int           { return len(h) }
func (h cursors) Less(i, j int) bool { return compare(h[i].hash, h[j].hash) < 0 }
func (h cursors) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)        { *h = append(*h, c.(*cursor)) }

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
