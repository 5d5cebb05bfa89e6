package queue

import (
	"slices"
	"sync"
)

// Policy holds the settings of a topic that the store needs for its queues.
type Policy struct {
	LogAppendTime      bool  // message.timestamp.type=LogAppendTime
	RetentionMs        int64 // -1: for ever
	RetentionBytes     int64 // -1: unlimited
	Compact, Delete    bool  // cleanup.policy
	MinCompactionLagMs int64
	MaxCompactionLagMs int64
	DeleteRetentionMs  int64 // how long tombstones and markers stay after compaction has first met them
	MinDirtyPermille   int32 // min.cleanable.dirty.ratio in thousandths
}

// State is the state of a queue. It holds no pointers, so that a million of them cost the garbage collector nothing.
type State struct {
	LogStart      int64
	HighWatermark int64 // end of what is durable and can be read
	NextOffset    int64 // the next offset to be assigned
	Bytes         int64 // of all batches that are kept
	MaxTime       int64 // the highest timestamp ever appended, -1 without records
	MaxTimeOffset int64 // last offset of the batch with that timestamp
	CompactedTo   int64 // compaction has been through everything below this offset
	Epoch         int32 // leader epoch
	HasAborts     bool  // there were aborted transactions

	IsHeadDeferred bool // the index has an older state, which does not count the newest batches

	isInUse bool // false in a free slot of the table
	id      ID

	policy   uint32 // index in Table.policies
	dropping bool
	closed   bool
}

// IsDropping reports whether the queue's drop was appended to the log. Nothing more may be appended to the queue.
func (s *State) IsDropping() bool { return s.dropping }

// IsClosed reports whether the queue is closed for writing.
func (s *State) IsClosed() bool { return s.closed }

const slabSize = 1024

// Table holds the state of all queues. It is safe for concurrent use.
type Table struct {
	mu        sync.RWMutex
	slots     slotIndex          // where a queue's state is in slabs
	slabs     []*[slabSize]State // grows without moving the states
	freeSlots []uint32

	policies    []Policy // each different one once
	policyIndex map[Policy]uint32

	oldestOpen map[ID]int64 // first offset of the oldest open transaction, for queues that have one
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{
		slots:       slotIndex{pages: map[ID]*slotPage{}},
		policyIndex: map[Policy]uint32{},
		oldestOpen:  map[ID]int64{},
	}
}

// Put adds a queue, or replaces its state and policy.
func (t *Table) Put(q ID, s State, p Policy) {
	t.mu.Lock()
	defer t.mu.Unlock()

	slot, ok := t.slots.get(q)
	if !ok {
		slot = t.newSlot()
		t.slots.add(q, slot)
	}
	s.id, s.isInUse, s.policy = q, true, t.indexOfPolicy(p)
	*t.at(slot) = s
}

// Get returns a queue's state and policy, and false if there is no such queue.
func (t *Table) Get(q ID) (State, Policy, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()

	slot, ok := t.slots.get(q)
	if !ok {
		return State{}, Policy{}, false
	}
	s := *t.at(slot)
	return s, t.policies[s.policy], true
}

// GetWithLastStable returns a queue's state and its last stable offset, and false if there is no such queue.
func (t *Table) GetWithLastStable(q ID) (s State, lastStable int64, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()

	slot, ok := t.slots.get(q)
	if !ok {
		return State{}, -1, false
	}
	s = *t.at(slot)
	return s, t.lastStableOffset(q, &s), true
}

// lastStableOffset returns where the oldest open transaction begins, or the high watermark if there is none.
func (t *Table) lastStableOffset(q ID, s *State) int64 {
	if first, ok := t.oldestOpen[q]; ok {
		return min(max(first, s.LogStart), s.HighWatermark)
	}
	return s.HighWatermark
}

// Advance changes a queue's state and the first offset of its oldest open transaction (-1 without one) in one
// step. It returns the last stable offset before and after the change, or -1 and -1 if there is no such
// queue. change must be quick.
func (t *Table) Advance(q ID, oldestOpen int64, change func(*State)) (from, to int64) {
	t.mu.Lock()
	defer t.mu.Unlock()

	slot, ok := t.slots.get(q)
	if !ok {
		return -1, -1
	}
	s := t.at(slot)
	from = t.lastStableOffset(q, s)

	change(s)
	if oldestOpen >= 0 {
		t.oldestOpen[q] = oldestOpen
	} else {
		delete(t.oldestOpen, q)
	}
	return from, t.lastStableOffset(q, s)
}

// SetPolicy changes a queue's policy. It reports whether there is such a queue.
func (t *Table) SetPolicy(q ID, p Policy) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	slot, ok := t.slots.get(q)
	if ok {
		t.at(slot).policy = t.indexOfPolicy(p)
	}
	return ok
}

// AssignOffsets assigns the next n offsets of a queue and returns its state before that. It returns false if
// there is no such queue, or if it is being dropped.
func (t *Table) AssignOffsets(q ID, n int64) (before State, p Policy, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	slot, ok := t.slots.get(q)
	if !ok || t.at(slot).dropping {
		return State{}, Policy{}, false
	}
	s := t.at(slot)
	before = *s
	s.NextOffset += n
	return before, t.policies[s.policy], true
}

// MarkDropping notes that a queue's drop was appended. It returns false if there is no such queue, or if it
// was marked before.
func (t *Table) MarkDropping(q ID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	slot, ok := t.slots.get(q)
	if !ok || t.at(slot).dropping {
		return false
	}
	t.at(slot).dropping = true
	return true
}

// SetClosed closes a queue for writing, or opens it. It does nothing if there is no such queue.
func (t *Table) SetClosed(q ID, isClosed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if slot, ok := t.slots.get(q); ok {
		t.at(slot).closed = isClosed
	}
}

// Remove forgets a queue.
func (t *Table) Remove(q ID) {
	t.mu.Lock()
	defer t.mu.Unlock()

	slot, ok := t.slots.get(q)
	if !ok {
		return
	}
	t.slots.remove(q)
	delete(t.oldestOpen, q)
	*t.at(slot) = State{}
	t.freeSlots = append(t.freeSlots, slot)
}

// IDs returns all queues in ascending order.
func (t *Table) IDs() []ID { return t.Select(func(ID, *State, *Policy) bool { return true }) }

// Select returns the queues for which isWanted is true, in ascending order. It takes some milliseconds for a million
// queues. isWanted must be quick, and must neither change its arguments nor use the table.
func (t *Table) Select(isWanted func(ID, *State, *Policy) bool) []ID {
	var ids []ID
	t.each(func(s *State) {
		if isWanted(s.id, s, &t.policies[s.policy]) {
			ids = append(ids, s.id)
		}
	})
	slices.Sort(ids)
	return ids
}

// each calls f for each queue. It holds the lock for one slab at a time, so that appends go on.
func (t *Table) each(f func(*State)) {
	t.mu.RLock()
	slabs := t.slabs
	t.mu.RUnlock()

	for _, slab := range slabs {
		t.mu.RLock()
		for i := range slab {
			if slab[i].isInUse {
				f(&slab[i])
			}
		}
		t.mu.RUnlock()
	}
}

// Len returns the number of queues.
func (t *Table) Len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.slots.count
}

// Bytes returns the size of all batches in all queues.
func (t *Table) Bytes() (n int64) {
	t.each(func(s *State) { n += s.Bytes })
	return n
}

func (t *Table) at(slot uint32) *State { return &t.slabs[slot/slabSize][slot%slabSize] }

// newSlot returns a slot that no queue uses.
func (t *Table) newSlot() uint32 {
	if k := len(t.freeSlots); k > 0 {
		slot := t.freeSlots[k-1]
		t.freeSlots = t.freeSlots[:k-1]
		return slot
	}

	slot := uint32(t.slots.count) // without free slots all below are used
	if int(slot) == len(t.slabs)*slabSize {
		t.slabs = append(t.slabs, new([slabSize]State))
	}
	return slot
}

// indexOfPolicy returns the index of a policy and adds the policy if it is new.
func (t *Table) indexOfPolicy(p Policy) uint32 {
	if i, ok := t.policyIndex[p]; ok {
		return i
	}

	if len(t.policies) > 2*t.slots.count+1024 {
		t.forgetUnusedPolicies()
	}
	i := uint32(len(t.policies))
	t.policies = append(t.policies, p)
	t.policyIndex[p] = i
	return i
}

func (t *Table) forgetUnusedPolicies() {
	newIndex := map[uint32]uint32{}
	var used []Policy
	for slot := range uint32(len(t.slabs) * slabSize) {
		s := t.at(slot)
		if !s.isInUse {
			continue
		}

		i, ok := newIndex[s.policy]
		if !ok {
			i = uint32(len(used))
			newIndex[s.policy] = i
			used = append(used, t.policies[s.policy])
		}
		s.policy = i
	}

	t.policies = used
	clear(t.policyIndex)
	for i, p := range used {
		t.policyIndex[p] = uint32(i)
	}
}
