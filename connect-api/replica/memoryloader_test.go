package replica_test

import (
	"context"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
)

// loadingMemory is a memory whose writers store their rows themselves. With atomic writes they record their ranges, like
// those of a SQL database. Otherwise they replace rows by their keys.
type loadingMemory struct{ *memory }

func (m loadingMemory) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	return &memoryRanges{memory: m.memory, load: l, batches: map[int64][]*replica.Batch{}}, nil
}

// indexingMemory is a loadingMemory with a step after the ranges.
type indexingMemory struct{ loadingMemory }

func (m indexingMemory) EndRanges(ctx context.Context, s *replica.Step, _ bool) error {
	return m.Write(ctx, s, nil)
}

type memoryRanges struct {
	*memory
	load    *replica.Load
	batches map[int64][]*replica.Batch // by range
}

func (w *memoryRanges) Add(_ context.Context, number int64, b *replica.Batch) error {
	if w.batches[number] = append(w.batches[number], cloneBatch(b)); w.traits.HasAtomicWrites {
		return nil
	}
	return w.store()
}

func (w *memoryRanges) EndRange(_ context.Context, number int64) (bool, error) {
	w.batches[number] = append(w.batches[number], &replica.Batch{})
	return false, nil
}

func (w *memoryRanges) Commit(context.Context) ([]byte, error) { return nil, w.store() }
func (*memoryRanges) Close()                                   {}

func (w *memoryRanges) store() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer clear(w.batches)

	name := w.load.Table.Name
	if !w.load.IsCurrent(w.states[name]) {
		return replica.ErrLoadEnded
	}
	t := w.tables[name]
	if w.load.Table.IsStaged {
		t = w.staged[name]
	}

	for number, batches := range w.batches {
		if id := [2]int64{w.load.Generation, number}; !t.ranges[id] {
			t.ranges[id] = w.traits.HasAtomicWrites
			w.addRanges(t, batches, w.load.MayOverlap)
		}
	}
	return nil
}

func (m *memory) addRanges(t *memoryTable, batches []*replica.Batch, mayOverlap bool) {
	for _, b := range batches {
		for _, encoded := range b.Rows {
			key, row := decodeRow(b, encoded)
			if t.rows[key] != nil && m.traits.HasAtomicWrites && !mayOverlap {
				panic("the key " + key + " is loaded twice")
			}
			t.apply(b, key, row)
		}
	}
}

// committingMemory is a memory whose writers return receipts, like those of a lake. It must have atomic writes.
type committingMemory struct {
	spoolingMemory
	files [][]*replica.Batch // a receipt is an index
}

func (m *committingMemory) OpenRanges(context.Context, *replica.Load) (replica.RangeWriter, error) {
	return &memoryFile{target: m}, nil
}

func (m *committingMemory) CommitRanges(ctx context.Context, s *replica.Step, receipts [][]byte, mayOverlap bool) error {
	return m.step(ctx, s, false, func(t *memoryTable) error {
		for _, receipt := range receipts {
			index, err := strconv.Atoi(string(receipt))
			if err != nil {
				return err
			}
			m.addRanges(t, m.files[index], mayOverlap)
		}
		return nil
	})
}

type memoryFile struct {
	target  *committingMemory
	batches []*replica.Batch
}

func (f *memoryFile) Add(_ context.Context, _ int64, b *replica.Batch) error {
	f.batches = append(f.batches, cloneBatch(b))
	return nil
}

func (*memoryFile) EndRange(context.Context, int64) (bool, error) { return true, nil }
func (*memoryFile) Close()                                        {}

func (f *memoryFile) Commit(context.Context) ([]byte, error) {
	if len(f.batches) == 0 {
		return nil, nil
	}

	f.target.mu.Lock()
	defer f.target.mu.Unlock()
	f.target.files = append(f.target.files, f.batches)
	return []byte(strconv.Itoa(len(f.target.files) - 1)), nil
}
