package group

import (
	"encoding/binary"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
)

// Both state machines write their metadata records to the index. While the store starts, they also fill the
// coordinator's groups with them. docs/internals/formats/index.md describes the keys and their values.

// groupStateMachine applies the metadata records of groups.
type groupStateMachine struct {
	statemachine.Keys
	coordinator *Coordinator
}

// offsetStateMachine applies the metadata records of committed offsets.
type offsetStateMachine struct {
	statemachine.Keys
	coordinator *Coordinator
}

var (
	_ store.StateMachine = groupStateMachine{}
	_ store.StateMachine = offsetStateMachine{}
)

func newGroupStateMachine(c *Coordinator) groupStateMachine {
	return groupStateMachine{
		Keys:        statemachine.Keys{FormatVersion: recordVersion, Prefixes: []index.Prefix{index.PrefixGroup}},
		coordinator: c,
	}
}

func newOffsetStateMachine(c *Coordinator) offsetStateMachine {
	return offsetStateMachine{
		Keys:        statemachine.Keys{FormatVersion: recordVersion, Prefixes: []index.Prefix{index.PrefixOffset}},
		coordinator: c,
	}
}

func groupKey(id string) []byte { return append([]byte{byte(index.PrefixGroup)}, id...) }

// Load implements store.StateMachine.
func (m groupStateMachine) Load(db *index.DB) error {
	return m.Each(db, func(key, value []byte) error {
		g, isDeleted, err := decodeGroup(value)
		if err != nil {
			return fmt.Errorf("reading key %q from the index: %w", key, err)
		}
		m.replay(g, isDeleted)
		return nil
	})
}

// Apply implements store.StateMachine.
func (m groupStateMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	g, isDeleted, err := decodeGroup(f.Payload)
	if err != nil {
		return fmt.Errorf("applying the frame at %d: %w", f.Position, err)
	}
	if !m.coordinator.isStarted() {
		m.replay(g, isDeleted)
	}

	if isDeleted {
		return b.Delete(groupKey(g.id))
	}
	return b.Set(groupKey(g.id), f.Payload)
}

// replay replaces a group of the coordinator by the one that was decoded from a record, or removes it. Its offsets are
// in other records, so they are taken from the group that it replaces.
func (m groupStateMachine) replay(g *group, isDeleted bool) {
	c := m.coordinator
	c.mu.Lock()
	defer c.mu.Unlock()
	if isDeleted {
		delete(c.groups, g.id)
		return
	}

	g.coordinator = c
	if old := c.groups[g.id]; old != nil {
		g.offsets, g.pendingOffsets = old.offsets, old.pendingOffsets
	}
	c.groups[g.id] = g
}

// pendingKeyBit marks the keys of pending offsets. It is the highest bit of the group id's length, which is always 0
// because no id is that long (maxNameLength).
const pendingKeyBit = 0x8000

func offsetKey(groupID string, o *PartitionOffset) []byte {
	key := make([]byte, 0, 3+len(groupID)+len(o.Topic)+4)
	key = append(key, byte(index.PrefixOffset))
	key = binary.BigEndian.AppendUint16(key, uint16(len(groupID)))
	key = append(key, groupID...)
	key = append(key, o.Topic[:]...)
	return binary.BigEndian.AppendUint32(key, uint32(o.Partition))
}

func pendingOffsetKey(groupID string, producerID int64, o *PartitionOffset) []byte {
	key := make([]byte, 0, 3+len(groupID)+8+len(o.Topic)+4)
	key = append(key, byte(index.PrefixOffset))
	key = binary.BigEndian.AppendUint16(key, uint16(len(groupID))|pendingKeyBit)
	key = append(key, groupID...)
	key = binary.BigEndian.AppendUint64(key, uint64(producerID))
	key = append(key, o.Topic[:]...)
	return binary.BigEndian.AppendUint32(key, uint32(o.Partition))
}

// Load implements store.StateMachine.
func (m offsetStateMachine) Load(db *index.DB) error {
	return m.Each(db, func(key, value []byte) error {
		r, err := decodeOffsetRecord(value)
		if err != nil {
			return fmt.Errorf("reading key %q from the index: %w", key, err)
		}
		m.replay(&r)
		return nil
	})
}

// Apply implements store.StateMachine.
func (m offsetStateMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	r, err := decodeOffsetRecord(f.Payload)
	if err != nil {
		return fmt.Errorf("applying the frame at %d: %w", f.Position, err)
	}
	if !m.coordinator.isStarted() {
		m.replay(&r)
	}

	for i := range r.offsets {
		if err := r.writeToIndex(i, b); err != nil {
			return err
		}
	}
	return nil
}

// replayedSequence is the commit sequence of all commits from before the start. They are applied in order, so they need
// no numbers of their own. Every new commit has a higher one: see nextCommitSequence.
const replayedSequence = 0

// replay applies a record to the offsets of a group. If the group has no offsets afterwards and no record of its own,
// it does not exist any more.
func (m offsetStateMachine) replay(r *offsetRecord) {
	c := m.coordinator
	c.mu.Lock()
	g := c.groups[r.groupID]
	if g == nil {
		g = newGroup(c, r.groupID)
		g.emptySinceMs = r.timeMs
		c.groups[r.groupID] = g
	}
	c.mu.Unlock()

	g.mu.Lock()
	switch {
	case r.producerID == noProducer:
		g.applyCommit(r.offsets, r.timeMs, replayedSequence)
	case r.outcome == noOutcome:
		g.addPendingOffsets(r.producerID, r.offsets)
	default:
		g.endTransaction(r, replayedSequence)
	}
	isGone := !g.hasOffsets() && !g.isRecorded
	g.mu.Unlock()

	if isGone {
		c.mu.Lock()
		delete(c.groups, r.groupID)
		c.mu.Unlock()
	}
}

// writeToIndex writes one offset of a record. The value of its key is a record with this offset alone.
func (r *offsetRecord) writeToIndex(i int, b *index.Batch) error {
	offset := &r.offsets[i]
	single := *r
	single.offsets = r.offsets[i : i+1]

	if r.producerID != noProducer {
		pendingKey := pendingOffsetKey(r.groupID, r.producerID, offset)
		if r.outcome == noOutcome && !offset.isDeleted {
			return b.Set(pendingKey, single.encode())
		}
		if err := b.Delete(pendingKey); err != nil {
			return err
		}
		if r.outcome != transactionCommitted {
			return nil
		}
		single.producerID, single.outcome = noProducer, noOutcome // from now on it is an ordinary committed offset
	}

	if offset.isDeleted {
		return b.Delete(offsetKey(r.groupID, offset))
	}
	return b.Set(offsetKey(r.groupID, offset), single.encode())
}
