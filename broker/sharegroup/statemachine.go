package sharegroup

import (
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/broker/internal/store"
)

// keysVersion is the version of the keys that share groups have in the index.
const keysVersion = 1

// stateMachine writes the metadata records of share groups to the index. The coordinator reads them from there when the
// store has started.
type stateMachine struct {
	statemachine.Keys
	coordinator *Coordinator
}

var _ store.StateMachine = stateMachine{}

func newStateMachine(c *Coordinator) stateMachine {
	return stateMachine{statemachine.Keys{FormatVersion: keysVersion, Prefixes: []index.Prefix{index.PrefixShare}}, c}
}

// Load implements store.StateMachine.
func (m stateMachine) Load(db *index.DB) error {
	m.coordinator.index = db
	return nil
}

// Apply implements store.StateMachine.
func (stateMachine) Apply(f commitlog.Frame, b *index.Batch) error {
	r, err := decodeRecord(f.Payload)
	if err != nil {
		return err
	}
	if r.queue == 0 {
		return r.applyToGroup(b)
	}
	return r.applyToQueue(b)
}

func (r *record) applyToGroup(b *index.Batch) (err error) {
	if r.isCleared {
		for _, kind := range []byte{keyKindGroup, keyKindProgress, keyKindDelayed, keyKindDue, keyKindDeadLetter} {
			prefix := groupKey(kind, r.number)
			err = errors.Join(err, b.DeleteRange(prefix, endOf(prefix)))
		}
	}
	switch {
	case r.group == nil:
	case !r.group.exists && len(r.group.ownSettings) == 0:
		err = errors.Join(err, b.Delete(groupKey(keyKindGroup, r.number)))
	default:
		state := record{number: r.number, group: r.group}
		err = errors.Join(err, b.Set(groupKey(keyKindGroup, r.number), state.encode()))
	}
	return err
}

func (r *record) applyToQueue(b *index.Batch) (err error) {
	key := func(kind byte, numbers ...int64) []byte { return queueKey(kind, r.number, r.queue, numbers...) }

	if r.isCleared {
		err = errors.Join(
			b.DeleteRange(key(keyKindDelayed), endOf(key(keyKindDelayed))),
			b.DeleteRange(key(keyKindDue), endOf(key(keyKindDue))),
			b.DeleteRange(key(keyKindDeadLetter, r.keptBelow), endOf(key(keyKindDeadLetter))),
		)
	}
	if r.progress == nil {
		err = errors.Join(err, b.Delete(key(keyKindProgress)))
	} else {
		state := record{number: r.number, queue: r.queue, progress: r.progress}
		err = errors.Join(err, b.Set(key(keyKindProgress), state.encode()))
	}

	for _, m := range r.removedDelays {
		err = errors.Join(err, b.Delete(key(keyKindDelayed, m.offset)), b.Delete(key(keyKindDue, m.time, m.offset)))
	}
	for _, m := range r.removedLetters {
		err = errors.Join(err, b.Delete(key(keyKindDeadLetter, m.offset)))
	}
	for _, m := range r.addedDelays {
		value := m.appendTo(nil)
		err = errors.Join(err, b.Set(key(keyKindDelayed, m.offset), value), b.Set(key(keyKindDue, m.time, m.offset), value))
	}
	for _, m := range r.addedLetters {
		err = errors.Join(err, b.Set(key(keyKindDeadLetter, m.offset), m.appendTo(nil)))
	}
	return err
}

// load reads all groups and their partitions from the index.
func (c *Coordinator) load() error {
	byNumber := map[uint64]*group{}
	orphans := map[uint64]PartitionID{}
	for _, kind := range []byte{keyKindGroup, keyKindProgress} {
		err := scan(c.index, kindKey(kind), endOf(kindKey(kind)), func(value []byte) (bool, error) {
			r, err := decodeRecord(value)
			switch {
			case err != nil:
				return false, err
			case r.group != nil:
				byNumber[r.number] = c.restoreGroup(r.number, r.group)
			case r.progress != nil && byNumber[r.number] != nil:
				p := &partition{queue: r.queue, progress: *r.progress}
				byNumber[r.number].addPartition(p)
				p.group.restoreLocks(p)
			case r.progress != nil:
				orphans[r.number] = r.progress.id
			}
			return true, nil
		})
		if err != nil {
			return fmt.Errorf("reading the share groups from the index: %w", err)
		}
	}

	if c.cfg.WasRepaired {
		return c.checkAfterRepair(orphans)
	}
	return nil
}

func (c *Coordinator) restoreGroup(number uint64, stored *storedGroup) *group {
	g := &group{coordinator: c, number: number, settings: c.defaults}
	g.adopt(*stored)
	for _, key := range g.aliveLanes {
		put(&g.lanes, key, &lane{endsAt: c.uptime() + max(g.settings.laneLinger, laneRestartGrace)})
	}
	g.countMemory(groupMemory(g.id) + settingsMemory(g.ownSettings))
	c.groups[g.id] = g
	return g
}
