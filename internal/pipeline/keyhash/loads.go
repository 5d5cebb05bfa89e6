package keyhash

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// A load gives all rows of a table to some receivers, in ranges. A range may be read several times, with other rows
// each time, and it is not known which of those reads a receiver has kept. Two rules keep the entries true:
//
//   - A row that differs from its entry is in doubt. So is a new key, once any receiver has the whole table.
//   - When a load has ended, a row is in doubt unless all complete reads of its range for each receiver have had it.
//
// The store does not know the order of the source's keys, so it can't tell the range of a key. Instead each read leaves
// a list of the slots that it has had. So only the rows that have really changed during a load are sent again.

// Load identifies a load for some receivers. They may go on separately, with the same generation.
type Load struct {
	Generation int64    `json:"generation"`
	Receivers  []string `json:"receivers"`
}

// Batch has some rows from one read of a range.
type Batch struct {
	Load
	Range, Read int64
	Rows        []Row
	IsLast      bool            // the read is complete
	Summary     json.RawMessage // of a complete read, for [Pass.Summaries]
}

// Row is a loaded row.
type Row struct {
	Key  []byte
	Hash uint64
}

// IsFilling reports whether a table was emptied for a load, and no receiver has all its rows yet.
func (s *Store) IsFilling(name string) bool {
	t := s.tables[name]
	return t != nil && t.Loads.Filling > 0
}

// BeginLoad notes the start of a load, whose receivers also get all changes after a sequence number. Like EndLoad, it
// takes effect with [Pass.SetNote].
func (p *Pass) BeginLoad(l Load, sequence int64) {
	if p.table.Loads.Begun == nil {
		p.table.Loads.Begun = map[int64]int64{}
	}
	p.table.Loads.Begun[l.Generation] = sequence
}

// BeginFirstLoad is like BeginLoad for an empty table and all receivers. If [Open] gets a lower sequence number, some
// receivers may not know of the load, so the table is dropped.
func (p *Pass) BeginFirstLoad(l Load, sequence int64) {
	p.table.Loads = loadsRecord{Filling: len(l.Receivers), EmptiedAt: sequence}
	p.BeginLoad(l, sequence)
}

// EndLoad notes that some receivers have all ranges. The load can go on after a crash until a sequence number is
// acknowledged. EndLoad reports false if the table lacks the start of the load, and so its rows.
func (p *Pass) EndLoad(l Load, sequence int64) bool {
	loads := &p.table.Loads
	if _, hasBegun := loads.Begun[l.Generation]; !hasBegun {
		return false
	}
	loads.Filling, loads.Ended, loads.EndedAt = 0, append(loads.Ended, l), sequence
	return true
}

// Add stores a batch durably, which has to precede the delivery of its rows. It ignores the batch of an unknown load.
// It waits while the table has a pass, until ctx ends.
func (s *Store) Add(ctx context.Context, name string, b Batch) error {
	s.closing.RLock()
	defer s.closing.RUnlock()
	if s.isClosed {
		return errors.New("the store is closed")
	}

	if err := s.addUnsynced(ctx, name, b); err != nil {
		return err
	}
	return s.db.LogData(nil, pebble.Sync) // other batches need not wait for the disk
}

func (s *Store) addUnsynced(ctx context.Context, name string, b Batch) error {
	if err := s.inUse.Lock(ctx, name); err != nil {
		return err
	}
	defer s.inUse.Unlock(name)

	s.tablesMu.Lock()
	t := s.tables[name]
	s.tablesMu.Unlock()
	if t == nil {
		return nil
	}
	if _, hasBegun := t.Loads.Begun[b.Generation]; !hasBegun {
		return nil
	}

	p := s.newPass(name, t)
	defer p.free()
	slots, err := p.putLoaded(ctx, b)
	if err != nil {
		return err
	}

	t.Loads.Batches++
	_ = p.batch.Set(readsOf(t.Number, b.Generation, b.Range, b.Read, t.Loads.Batches), appendRuns(nil, slots), nil) // see put
	if b.IsLast {
		putRecord(p.batch, string(readsOf(t.Number, b.Generation, b.Range, b.Read)), readRecord{b.Receivers, b.Summary})
	}
	putRecord(p.batch, tablePrefix+name, t)
	return p.batch.Commit(pebble.NoSync)
}

// putLoaded applies the first rule to the rows of a batch, and returns their slots.
func (p *Pass) putLoaded(ctx context.Context, b Batch) ([]uint64, error) {
	isFirst, err := p.isFirstRead(b)
	if err != nil {
		return nil, err
	}
	if isFirst {
		return p.spool(b.Rows), nil
	}
	if err := p.Index(ctx); err != nil {
		return nil, err
	}

	slices.SortFunc(b.Rows, func(x, y Row) int { return bytes.Compare(x.Key, y.Key) })
	slots := make([]uint64, len(b.Rows))
	for i, row := range b.Rows {
		e, isFound, err := p.find(row.Key)
		if err != nil {
			return nil, err
		}
		if !isFound {
			e = entry{hash: row.Hash, slot: p.table.Slots}
			p.table.Slots++
		}

		slots[i] = e.slot
		switch {
		case !isFound && p.table.Loads.Filling > 0:
			p.put(row.Key, e)
		case !isFound, e.state != present, e.hash != row.Hash:
			p.putInDoubt(row.Key, e)
		}
	}
	return slots, nil
}

// isFirstRead reports whether no other read has had the range of a batch, so that its keys need no lookups.
func (p *Pass) isFirstRead(b Batch) (bool, error) {
	t := p.table
	if t.Loads.Filling != len(b.Receivers) || len(t.Loads.Begun) > 1 {
		return false, nil
	}

	it, err := p.store.db.NewIter(&pebble.IterOptions{
		LowerBound: readsOf(t.Number, b.Generation, b.Range),
		UpperBound: readsOf(t.Number, b.Generation, b.Range+1),
	})
	if err != nil {
		return false, err
	}
	own := readsOf(t.Number, b.Generation, b.Range, b.Read)
	isFirst := !it.First() || bytes.HasPrefix(it.Key(), own) && it.Last() && bytes.HasPrefix(it.Key(), own)
	return isFirst, it.Close()
}

// completeRead is a read that has had all rows of its range.
type completeRead struct {
	readRecord
	ofRange int64
	slots   slotSet
}

// eachRead calls visit with the complete reads that any receiver of a load may have, in the order of their ranges.
func (p *Pass) eachRead(l Load, visit func(completeRead)) error {
	const idBytes = 16 // the numbers of a range and a read
	number := p.table.Number
	isReceiver := func(name string) bool { return slices.Contains(l.Receivers, name) }

	var read completeRead
	var id []byte
	finish := func() {
		if slices.ContainsFunc(read.Receivers, isReceiver) {
			visit(read)
		}
	}

	bounds := &pebble.IterOptions{LowerBound: readsOf(number, l.Generation), UpperBound: readsOf(number, l.Generation+1)}
	err := p.store.scan(bounds, func(key, value []byte) error {
		switch {
		case len(key) == idBytes: // the record of a read sorts before its batches
			finish()
			id, read = bytes.Clone(key), completeRead{ofRange: int64(binary.BigEndian.Uint64(key)), slots: slotSet{}}
			return decodeRecord(value, &read.readRecord)
		case id != nil && bytes.HasPrefix(key, id):
			return read.slots.addRuns(value, p.table.Slots)
		}
		return nil
	})
	finish()
	return err
}

// Summaries returns the summaries of the complete reads that the receivers of a load may have.
func (p *Pass) Summaries(l Load) (all []json.RawMessage, _ error) {
	err := p.eachRead(l, func(r completeRead) { all = append(all, r.Summary) })
	return all, err
}

// SettleLoads doubts the rows that the loads which have ended may have missed. It precedes the first row of a pass.
func (p *Pass) SettleLoads() error {
	loads := &p.table.Loads
	for ; len(loads.Ended) > 0; loads.Ended = loads.Ended[1:] {
		l := loads.Ended[0]
		delivered, err := p.deliveredBy(l)
		if err != nil {
			return err
		}
		if delivered.count() == p.table.Slots {
			continue
		}

		begunAt := loads.Begun[l.Generation]
		err = p.store.doubt(p.name, func(_ []byte, e entry) bool {
			return e.state == present && e.sequence <= begunAt && !delivered.has(e.slot)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// deliveredBy returns the slots that all complete reads of their range have had. Receivers that end a load together
// have had the same reads.
func (p *Pass) deliveredBy(l Load) (slotSet, error) {
	delivered, common := slotSet{}, completeRead{ofRange: -1}
	err := p.eachRead(l, func(r completeRead) {
		if r.ofRange == common.ofRange {
			common.slots.intersect(r.slots)
		} else {
			delivered.unite(common.slots)
			common = r
		}
	})
	delivered.unite(common.slots)
	return delivered, err
}

// ForgetLoads removes the records of loads, unless a crash could bring one back. It follows SettleLoads while the table
// has no load.
func (p *Pass) ForgetLoads() error {
	t := p.table
	if t.Loads.Begun == nil || t.Loads.EndedAt > p.store.acknowledged.Load() {
		return nil
	}
	t.Loads = loadsRecord{}
	return cmp.Or(p.batch.DeleteRange(readsOf(t.Number), readsOf(t.Number+1), nil), p.write(pebble.NoSync))
}
