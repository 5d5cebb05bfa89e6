package keyhash

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// Outcome says how a row differs from what was sent.
type Outcome int

// These are the outcomes.
const (
	Unchanged Outcome = iota
	New
	Changed  // or in doubt
	Repeated // the pass has had its key before
	Deferred // see Pass.Defers
)

// Pass compares some or all rows of a table with the store. It is fastest if the keys come in about their order as bytes.
type Pass struct {
	// Defers makes Compare store nothing for a row that differs. The row does not count as vanished, and the caller compares it
	// again later, without this option.
	Defers bool

	store *Store
	name  string
	table *tableRecord

	slotsAtStart uint64
	leavesDoubts bool

	seen     slotSet
	deferred slotSet
	batch    *pebble.Batch
	added    map[string]struct{} // the new keys in the batch
	stored   *pebble.Iterator    // nil after a write
	prefix   int                 // the length of what all keys of the table begin with
	key      []byte              // reused
	encoded  []byte              // reused
}

// Begin begins a pass over a table, which is empty if the store does not have it. A table has one pass at a time.
func (s *Store) Begin(name string) *Pass {
	s.lock(name)
	s.tablesMu.Lock()
	defer s.tablesMu.Unlock()

	if s.tables[name] == nil {
		var highest int64
		for _, t := range s.tables {
			highest = max(highest, t.Number)
		}
		s.tables[name] = &tableRecord{Number: highest + 1}
	}
	return s.newPass(name, s.tables[name])
}

func (s *Store) newPass(name string, t *tableRecord) *Pass {
	p := &Pass{store: s, name: name, table: t}
	p.seen, p.deferred, p.batch, p.added = slotSet{}, slotSet{}, s.db.NewBatch(), map[string]struct{}{}
	p.key = rowsOf(p.table.Number)
	p.prefix, p.slotsAtStart = len(p.key), p.table.Slots
	return p
}

// Close discards what was not committed.
func (p *Pass) Close() {
	p.free()
	p.store.inUse.Unlock(p.name)
}

func (p *Pass) free() {
	p.forgetIterator()
	_ = p.batch.Close() // it only frees memory
}

func (p *Pass) forgetIterator() {
	if p.stored != nil {
		_ = p.stored.Close() // find has returned its errors
		p.stored = nil
	}
}

func (p *Pass) fullKey(key []byte) []byte {
	p.key = append(p.key[:p.prefix], key...)
	return p.key
}

func (p *Pass) put(key []byte, e entry) {
	p.encoded = e.append(p.encoded[:0])
	_ = p.batch.Set(p.fullKey(key), p.encoded, nil) // only a batch with an index can fail
}

func (p *Pass) putInDoubt(key []byte, e entry) {
	p.table.HasDoubts = true
	p.put(key, entry{state: inDoubt, slot: e.slot})
}

// putChange adds an entry that the caller sends after the next commit.
func (p *Pass) putChange(key []byte, e entry) {
	e.sequence = p.store.header.Sequence + 1
	p.table.Sequence = e.sequence
	p.put(key, e)
}

func (p *Pass) find(key []byte) (e entry, isFound bool, err error) {
	if p.stored == nil {
		if err := p.Index(context.Background()); err != nil {
			return e, false, err
		}
		if p.stored, err = p.store.db.NewIter(p.table.bounds()); err != nil {
			return e, false, err
		}
	}
	if full := p.fullKey(key); !p.stored.SeekGE(full) || !bytes.Equal(p.stored.Key(), full) {
		return e, false, p.stored.Error()
	}
	e, err = decodeEntry(p.stored.Value())
	return e, true, err
}

// Compare notes a row. If it is New or Changed, the caller must send it after the next commit, and not before.
func (p *Pass) Compare(key []byte, hash uint64) (Outcome, error) {
	if _, isAdded := p.added[string(key)]; isAdded {
		return Repeated, nil
	}
	e, isFound, err := p.find(key)
	if err != nil {
		return Unchanged, err
	}

	isUnchanged := isFound && e.state == present && e.hash == hash
	if p.Defers && !isUnchanged {
		if isFound {
			p.deferred.add(e.slot)
		}
		return Deferred, nil
	}
	if !isFound {
		e, p.added[string(key)] = entry{state: removed, slot: p.table.Slots}, struct{}{}
		p.table.Slots++
	}

	if p.seen.has(e.slot) {
		return Repeated, nil
	}
	if p.seen.add(e.slot); isUnchanged {
		return Unchanged, nil
	}

	if p.putChange(key, entry{hash: hash, slot: e.slot}); e.state == removed {
		return New, nil
	}
	return Changed, nil
}

// IsFull reports whether it is time for a commit.
func (p *Pass) IsFull() bool { return p.batch.Len() >= batchBytes }

func (p *Pass) writeIfFull() error {
	if !p.IsFull() {
		return nil
	}
	return p.write(pebble.NoSync)
}

func (p *Pass) write(o *pebble.WriteOptions) error {
	p.forgetIterator()
	clear(p.added)
	defer p.batch.Reset()

	putRecord(p.batch, headerKey, p.store.header)
	putRecord(p.batch, tablePrefix+p.name, p.table)
	return p.batch.Commit(o)
}

// Commit stores the changes so far durably, and moves the store to their position.
func (p *Pass) Commit() error {
	p.store.header.Sequence++
	return p.write(pebble.Sync)
}

// SetNote stores a JSON value with the table. The pass must have no uncommitted changes. The note is durable with the next commit.
func (p *Pass) SetNote(note json.RawMessage) error {
	p.table.Note = note
	return p.write(pebble.NoSync)
}

func (p *Pass) each(visit func(key []byte, e entry) error) error {
	if err := p.Index(context.Background()); err != nil {
		return err
	}
	return p.store.scan(p.table.bounds(), func(key, value []byte) error {
		e, err := decodeEntry(value)
		if err != nil {
			return err
		}
		return visit(key, e)
	})
}

func (p *Pass) hasVanished(e entry) bool {
	return e.state != removed && !p.seen.has(e.slot) && !p.deferred.has(e.slot)
}

func (p *Pass) eachVanished(visit func(key []byte, e entry) error) error {
	return p.each(func(key []byte, e entry) error {
		if !p.hasVanished(e) {
			return nil
		}
		return visit(key, e)
	})
}

// CountVanished returns how many keys the pass has not seen, and how many the table had before the pass.
// It follows the commit of the last row.
func (p *Pass) CountVanished() (vanished, before int64, err error) {
	err = p.each(func(key []byte, e entry) error {
		switch {
		case e.state == removed && e.sequence <= p.store.acknowledged.Load():
			return cmp.Or(p.batch.Delete(p.fullKey(key), nil), p.writeIfFull())
		case e.state == removed:
		case p.hasVanished(e):
			vanished, before = vanished+1, before+1
		case e.slot < p.slotsAtStart:
			before++
		}
		return nil
	})
	return vanished, before, err
}

// RemoveVanished calls each with the keys that the pass has not seen. The caller must send their removal after the next commit,
// which it may do within each. A key is valid during the call.
func (p *Pass) RemoveVanished(each func(key []byte) error) error {
	return p.eachVanished(func(key []byte, e entry) error {
		p.putChange(key, entry{state: removed, slot: e.slot})
		return each(key)
	})
}

// DoubtSentAfter makes the next pass report the rows again that this one has seen, and that were sent after a sequence number.
func (p *Pass) DoubtSentAfter(sequence int64) error {
	if p.table.Sequence <= sequence {
		return nil
	}
	return p.doubtSeen(func(_ []byte, e entry) bool { return e.sequence > sequence })
}

func (p *Pass) doubtSeen(matches func(key []byte, e entry) bool) error {
	return p.store.doubt(p.name, func(key []byte, e entry) bool {
		isDoubted := p.seen.has(e.slot) && matches(key, e)
		p.leavesDoubts = p.leavesDoubts || isDoubted
		return isDoubted
	})
}

// DoubtSimilar makes the next pass report the rows again whose keys have the same fingerprint as one that has vanished. It is for
// a receiver that may take two keys for the same, so that the removal of one also removes the other.
func (p *Pass) DoubtSimilar(fingerprint func(key []byte) uint64) error {
	const maxFingerprints = 2 << 20 // in memory at once

	var vanished []uint64
	doubtMatches := func() error {
		slices.Sort(vanished)
		err := p.doubtSeen(func(key []byte, _ entry) bool {
			_, isSimilar := slices.BinarySearch(vanished, fingerprint(key))
			return isSimilar
		})
		vanished = vanished[:0]
		return err
	}

	err := p.eachVanished(func(key []byte, _ entry) error {
		if vanished = append(vanished, fingerprint(key)); len(vanished) < maxFingerprints {
			return nil
		}
		return doubtMatches()
	})
	if err != nil {
		return err
	}
	return doubtMatches()
}

// Complete notes that the pass has seen all rows, and that all its changes are committed.
func (p *Pass) Complete() error {
	p.table.HasDoubts = p.leavesDoubts
	return p.write(pebble.NoSync)
}
