package rowbuffer

import (
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
)

// entryOverhead is about what an entry takes in memory beside its row.
const entryOverhead = 128

// Buffer has the rows of a table that wait, with at most one for each key.
type Buffer struct {
	Encoder *Encoder
	Stamp   []byte // the encoded _synced_at of all rows; nil: null
	data    []byte // rows with all columns

	Changes int // that were added, including those that later ones have replaced

	loaded  []int // the ends of rows whose keys are new. They are first in data
	entries []entry
	byKey   map[string]int
	others  []int // the columns that are not part of the key

	Spool                     replica.Spool // has earlier rows whose keys are new; nil if there are none. There are no entries beside it
	SpooledRows, SpooledBytes int
	IsSealed                  bool // a commit of the spool has failed, and must be repeated before anything is added
	IsSpoolRefused            bool

	Receipts   [][]byte // of ranges that the target has to commit. There are no rows beside them
	MayOverlap bool     // see Load.MayOverlap

	// These are for a table whose rows are found by their hashes.
	inserted    map[string][]int64
	unfound     map[string]int    // how many older rows are to be deleted
	fieldHashes map[string]string // for those of unfound that depend on originals: the hashes without them
	DeletesRows bool
}

type entry struct {
	op       replica.Op
	from, to int   // in data
	missing  []int // of Patch, in ascending order

	unchanged []int // of Upsert: the columns that have the values of the target's row, see [replica.Batch.Unchanged]
}

// NewBuffer returns an empty buffer for the rows of an encoder.
func NewBuffer(enc *Encoder) *Buffer {
	return &Buffer{
		Encoder:     enc,
		byKey:       map[string]int{},
		others:      enc.allBut(),
		inserted:    map[string][]int64{},
		unfound:     map[string]int{},
		fieldHashes: map[string]string{},
	}
}

// Size returns about how many bytes of memory the rows take.
func (b *Buffer) Size() int {
	return len(b.data) + 32*len(b.loaded) + entryOverhead*(len(b.entries)+len(b.unfound)+len(b.fieldHashes))
}

// HasLoadedRows reports whether rows wait that can't be found by their keys. The buffer may be nil.
func (b *Buffer) HasLoadedRows() bool {
	return b != nil && (len(b.loaded) > 0 || b.Spool != nil)
}

// HasReceipts reports whether ranges wait. The buffer may be nil.
func (b *Buffer) HasReceipts() bool { return b != nil && len(b.Receipts) > 0 }

// addLoaded takes the row at the end of data as one that no other has the key of. The buffer must have no entries.
func (b *Buffer) addLoaded() {
	b.loaded = append(b.loaded, len(b.data))
}

// add takes the row at the end of data, which begins at from.
func (b *Buffer) add(op replica.Op, from int, missing []int) {
	b.addEntry(entry{op: op, from: from, to: len(b.data), missing: missing})
}

// addEntry buffers the row at the end of data. That row replaces any earlier row with the same key.
func (b *Buffer) addEntry(e entry) {
	key := b.Encoder.appendWithout(b.data, b.data[e.from:], b.others)[e.to:]

	index, isKnown := b.byKey[string(key)]
	if !isKnown {
		b.byKey[string(key)] = len(b.entries)
		b.entries = append(b.entries, e)
		return
	}

	// The target never gets the earlier row, so a value only counts as unchanged if neither change has touched it.
	earlier := b.entries[index]
	e.unchanged = slices.DeleteFunc(e.unchanged, func(column int) bool { return !slices.Contains(earlier.unchanged, column) })

	if e.op == replica.Patch {
		e = b.merge(earlier, e)
	}
	b.entries[index] = e
}

// merge returns the entry that has the effect of an earlier one and a patch.
func (b *Buffer) merge(earlier, patch entry) entry {
	if earlier.op == replica.Delete {
		// The row was deleted, so there are no values for the patch to keep. It becomes a whole row, with null in its missing
		// columns.
		return entry{op: replica.Upsert, from: patch.from, to: patch.to}
	}

	merged := entry{op: earlier.op, from: len(b.data)}
	for _, column := range earlier.missing {
		if slices.Contains(patch.missing, column) {
			merged.missing = append(merged.missing, column)
		}
	}

	rows := [][]byte{b.data[earlier.from:earlier.to], b.data[patch.from:patch.to]}
	b.data = b.Encoder.appendFields(b.data, rows, func(column int) int {
		if slices.Contains(patch.missing, column) {
			return 0
		}
		return 1
	})
	merged.to = len(b.data)
	return merged
}

// Batches returns the rows. Deletes are first, since they may free values that a user's unique index needs.
func (b *Buffer) Batches() ([]*replica.Batch, error) {
	var batches []*replica.Batch
	type group struct {
		op      replica.Op
		missing string
	}
	groups := map[group]*replica.Batch{}

	batchFor := func(op replica.Op, missing []int) (*replica.Batch, error) {
		g := group{op: op}
		if op == replica.Patch {
			g.missing = fmt.Sprint(missing)
		}
		if groups[g] == nil {
			batch, err := b.Encoder.part(missing)
			if err != nil {
				return nil, err
			}
			batch.Op, groups[g], batches = op, &batch, append(batches, &batch)
		}
		return groups[g], nil
	}

	if len(b.loaded) > 0 {
		batch, err := batchFor(replica.Append, nil)
		if err != nil {
			return nil, err
		}
		batch.Rows = b.AppendLoaded(make([][]byte, 0, len(b.loaded)))
	}

	for _, e := range b.entries {
		if e.op == replica.Delete {
			e.missing = b.others
		} else if e.op == replica.Patch && len(e.missing) == 0 {
			e.op = replica.Upsert
		}
		batch, err := batchFor(e.op, e.missing)
		if err != nil {
			return nil, err
		}

		row := b.data[e.from:e.to]
		if len(e.missing) > 0 {
			row = b.Encoder.appendWithout(nil, row, e.missing)
		}
		batch.Rows = append(batch.Rows, row)

		if len(e.unchanged) > 0 && batch.Unchanged == nil {
			batch.Unchanged = make([][]int, len(batch.Rows)-1, len(b.entries))
		}
		if batch.Unchanged != nil {
			batch.Unchanged = append(batch.Unchanged, e.unchanged)
		}
	}

	slices.SortStableFunc(batches, func(x, y *replica.Batch) int { return int(y.Op) - int(x.Op) })
	return batches, nil
}

// Reuse gives an empty buffer the memory that recycle has returned.
func (b *Buffer) Reuse(spare []byte) { b.data = spare }

// Recycle ends the use of the buffer. It returns the memory to keep for a later buffer, which is its own or spare.
func (b *Buffer) Recycle(spare []byte) []byte {
	if cap(b.data) > cap(spare) && cap(b.data) <= maxSpareBytes {
		return b.data[:0]
	}
	return spare
}

// NewRowBytes returns the size of the rows if all of them have new keys, and otherwise 0.
func (b *Buffer) NewRowBytes() int {
	if len(b.entries) > 0 || len(b.unfound) > 0 {
		return 0
	}
	return len(b.data)
}

// NoteSpooled empties a buffer whose rows are in its spool now.
func (b *Buffer) NoteSpooled() {
	b.SpooledRows, b.SpooledBytes = b.SpooledRows+len(b.loaded), b.SpooledBytes+len(b.data)
	b.Reset()
}

// Reset empties a buffer whose rows all have new keys.
func (b *Buffer) Reset() { b.data, b.loaded = b.data[:0], b.loaded[:0] }

// AppendLoaded appends the rows whose keys are new.
func (b *Buffer) AppendLoaded(rows [][]byte) [][]byte {
	from := 0
	for _, to := range b.loaded {
		rows, from = append(rows, b.data[from:to]), to
	}
	return rows
}

// WantsHashes reports whether older rows have to be found by their hashes. The buffer may be nil.
func (b *Buffer) WantsHashes() bool { return b != nil && len(b.unfound) > 0 }

// WantedHashes returns how many older rows with each hash are to be deleted, or nil if there are none.
func (b *Buffer) WantedHashes() map[string]int {
	if len(b.unfound) == 0 {
		return nil
	}

	wanted := maps.Clone(b.unfound)
	for hash, fieldHash := range b.fieldHashes {
		wanted[fieldHash] += b.unfound[hash]
	}
	return wanted
}

// maxSpareBytes bounds the memory of a buffer that is kept for the next one.
const maxSpareBytes = 24 << 20
