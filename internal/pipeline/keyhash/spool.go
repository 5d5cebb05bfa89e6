package keyhash

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// An entry for each row would cost a first load several times as much as the rows themselves, and keep its transactions in the
// source open for that long. Scattered keys cost most, since each small batch overlaps all others in Pebble. So the batches of a
// first read are spooled, each as one value. Whoever first needs the table's entries sorts many batches at once, and
// indexes them.

// sortBytes is how much of a spool is sorted at once.
const sortBytes = 24 << 20

const hashBytes = 8

func spoolOf(table, batch int64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte(spoolPrefix), uint64(table)), uint64(batch))
}

// spool adds rows whose keys are new, and returns their slots.
func (p *Pass) spool(rows []Row) []uint64 {
	t, slots, size := p.table, make([]uint64, len(rows)), binary.MaxVarintLen64
	for _, row := range rows {
		size += 2 + len(row.Key) + hashBytes
	}

	data := binary.AppendUvarint(make([]byte, 0, size), t.Slots)
	for i, row := range rows {
		data = append(binary.AppendUvarint(data, uint64(len(row.Key))), row.Key...)
		data = binary.BigEndian.AppendUint64(data, row.Hash)
		slots[i] = t.Slots
		t.Slots++
	}

	_ = p.batch.Set(spoolOf(t.Number, t.Loads.Batches), data, nil) // see put
	t.isIndexed = false
	p.store.isSpooling.Store(true)
	return slots
}

// spooledRow locates a key in the data of a sorter. Its hash follows it.
type spooledRow struct {
	from, to uint32
	slot     uint64
}

// sorter has the rows of some spooled batches.
type sorter struct {
	data []byte
	rows []spooledRow
}

func (s *sorter) keyOf(r spooledRow) []byte { return s.data[r.from:r.to] }

func (s *sorter) add(batch []byte) error {
	slot, n := binary.Uvarint(batch)
	if n <= 0 {
		return errMalformed
	}

	at := len(s.data) + n
	for s.data = append(s.data, batch...); at < len(s.data); slot++ {
		length, n := binary.Uvarint(s.data[at:])
		if room := len(s.data) - at - n - hashBytes; n <= 0 || room < 0 || length > uint64(room) {
			return errMalformed
		}
		s.rows = append(s.rows, spooledRow{uint32(at + n), uint32(at+n) + uint32(length), slot})
		at += n + int(length) + hashBytes
	}
	return nil
}

var errSorterFull = errors.New("the sorter is full")

// Index makes entries of the spooled rows. The other methods do that when they need the entries, but can't be interrupted.
func (p *Pass) Index(ctx context.Context) error {
	var s sorter
	for t := p.table; !t.isIndexed; {
		s.data, s.rows = s.data[:0], s.rows[:0]
		prefix, end := spoolOf(t.Number, 0)[:len(rowsOf(0))], spoolOf(t.Number+1, 0)
		err := p.store.scan(&pebble.IterOptions{LowerBound: prefix, UpperBound: end}, func(number, batch []byte) error {
			if len(s.data) >= sortBytes {
				end = slices.Concat(prefix, number)
				return errSorterFull
			}
			return s.add(batch)
		})
		if err != nil && !errors.Is(err, errSorterFull) {
			return err
		}

		if t.isIndexed = len(s.data) == 0; !t.isIndexed {
			if err := cmp.Or(p.putSorted(&s, end), ctx.Err()); err != nil {
				return err
			}
		}
	}
	return nil
}

// putSorted stores the entries for the rows of a sorter, and then removes the batches before end. A crash in between
// repeats both.
func (p *Pass) putSorted(s *sorter, end []byte) error {
	slices.SortFunc(s.rows, func(a, b spooledRow) int {
		return cmp.Or(bytes.Compare(s.keyOf(a), s.keyOf(b)), cmp.Compare(a.slot, b.slot))
	})

	p.store.isSpooling.Store(false)
	w := p.store.newPass(p.name, p.table)
	defer w.free()
	for _, r := range s.rows {
		w.put(s.keyOf(r), entry{hash: binary.BigEndian.Uint64(s.data[r.to:]), slot: r.slot})
		if w.IsFull() {
			if err := w.batch.Commit(pebble.NoSync); err != nil {
				return err
			}
			w.batch.Reset()
		}
	}
	return cmp.Or(w.batch.DeleteRange(spoolOf(p.table.Number, 0), end, nil), w.batch.Commit(pebble.NoSync))
}
