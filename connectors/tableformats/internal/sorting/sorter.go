package sorting

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

const (
	defaultMemory = 24 << 20
	runsToMerge   = 64
	bufferBytes   = 32 << 10 // of each run
)

// Sorter sorts records by the bytes of their keys. The order of equal keys is not defined. The zero value is ready. It must be closed.
type Sorter struct {
	Folder string // for temporary files; empty: TMPDIR
	Memory int    // for the records that wait; 0: 24 MiB

	data    []byte
	entries []entry
	runs    []*run // the larger ones first
}

// entry is where a record is in data.
type entry struct{ key, value, end uint32 }

const entryBytes = 12

// run is a file of sorted records. It has no name, so that a killed process leaves nothing behind.
type run struct {
	file  *os.File
	level int // how often its records were merged

	in         *bufio.Reader
	record     []byte // the present one
	key, value []byte
}

// Visitor gets a record, which is valid until it returns.
type Visitor func(key, value []byte) error

// Add adds a copy of a record.
func (s *Sorter) Add(ctx context.Context, key, value []byte) error {
	size := len(s.data) + len(key) + len(value) + entryBytes*len(s.entries)
	if size > cmp.Or(s.Memory, defaultMemory) && len(s.entries) > 0 {
		if err := s.spill(ctx); err != nil {
			return err
		}
	}

	start := len(s.data)
	s.data = append(append(s.data, key...), value...)
	s.entries = append(s.entries, entry{uint32(start), uint32(start + len(key)), uint32(len(s.data))})
	return nil
}

// Drain visits all records in their order, and empties the sorter.
func (s *Sorter) Drain(ctx context.Context, visit Visitor) error {
	defer s.Close()
	if len(s.runs) == 0 {
		return s.drainMemory(visit)
	}

	if err := s.spill(ctx); err != nil {
		return err
	}
	s.data, s.entries = nil, nil
	return merge(ctx, s.runs, visit)
}

// Close empties the sorter.
func (s *Sorter) Close() {
	closeAll(s.runs)
	s.data, s.entries, s.runs = nil, nil, nil
}

func closeAll(runs []*run) {
	for _, r := range runs {
		_ = r.file.Close() // its records are no longer needed
	}
}

func (s *Sorter) drainMemory(visit Visitor) error {
	data := s.data
	slices.SortFunc(s.entries, func(a, b entry) int { return bytes.Compare(data[a.key:a.value], data[b.key:b.value]) })
	for _, e := range s.entries {
		if err := visit(data[e.key:e.value], data[e.value:e.end]); err != nil {
			return err
		}
	}
	s.data, s.entries = s.data[:0], s.entries[:0]
	return nil
}

// spill moves the records in memory into a run.
func (s *Sorter) spill(ctx context.Context) error {
	r, err := s.writeRun(s.drainMemory)
	for err == nil {
		s.runs = append(s.runs, r)
		first := len(s.runs) - runsToMerge
		if first < 0 || s.runs[first].level != r.level {
			return nil
		}

		merged := s.runs[first:]
		if r, err = s.writeRun(func(visit Visitor) error { return merge(ctx, merged, visit) }); err == nil {
			closeAll(merged)
			r.level, s.runs = merged[0].level+1, s.runs[:first]
		}
	}
	return fmt.Errorf("sorting in a temporary file in %s: %w", cmp.Or(s.Folder, os.TempDir()), err)
}

func (s *Sorter) writeRun(records func(Visitor) error) (*run, error) {
	file, err := os.CreateTemp(s.Folder, "penstock-sort-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}

	out := bufio.NewWriterSize(file, 8*bufferBytes)
	err = records(func(key, value []byte) error {
		record := binary.AppendUvarint(binary.AppendUvarint(out.AvailableBuffer(), uint64(len(key))), uint64(len(value)))
		_, err := out.Write(append(append(record, key...), value...))
		return err
	})
	if err = errors.Join(err, out.Flush()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &run{file: file}, nil
}

// next reads a record, and reports whether there was one.
func (r *run) next() (bool, error) {
	keyBytes, err := binary.ReadUvarint(r.in)
	if err != nil {
		if errors.Is(err, io.EOF) {
			err = nil
		}
		return false, err
	}
	valueBytes, err := binary.ReadUvarint(r.in)
	if err != nil {
		return false, err
	}

	r.record = slices.Grow(r.record[:0], int(keyBytes+valueBytes))[:keyBytes+valueBytes]
	r.key, r.value = r.record[:keyBytes], r.record[keyBytes:]
	_, err = io.ReadFull(r.in, r.record)
	return err == nil, err
}

// merge visits the records of some runs in their order.
func merge(ctx context.Context, runs []*run, visit Visitor) error {
	var heap []*run
	for _, r := range runs {
		if _, err := r.file.Seek(0, io.SeekStart); err != nil {
			return err
		}
		r.in = bufio.NewReaderSize(r.file, bufferBytes)
		if hasRecord, err := r.next(); err != nil {
			return err
		} else if hasRecord {
			heap = append(heap, r)
		}
	}
	slices.SortFunc(heap, func(a, b *run) int { return bytes.Compare(a.key, b.key) }) // which makes it a heap

	const recordsPerCheck = 1 << 12
	for count := 0; len(heap) > 0; count++ {
		if count%recordsPerCheck == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if err := visit(heap[0].key, heap[0].value); err != nil {
			return err
		}

		if hasRecord, err := heap[0].next(); err != nil {
			return err
		} else if !hasRecord {
			heap[0], heap = heap[len(heap)-1], heap[:len(heap)-1]
		}
		siftDown(heap)
	}
	return nil
}

// siftDown moves the top of a heap to its place. Package container/heap would take two calls through an interface for each level.
func siftDown(heap []*run) {
	for parent, child := 0, 1; child < len(heap); parent, child = child, 2*child+1 {
		if child+1 < len(heap) && bytes.Compare(heap[child+1].key, heap[child].key) < 0 {
			child++
		}
		if bytes.Compare(heap[parent].key, heap[child].key) <= 0 {
			return
		}
		heap[parent], heap[child] = heap[child], heap[parent]
	}
}
