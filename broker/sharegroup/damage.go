package sharegroup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
)

// errDamaged is what members get for a damaged partition. That is one of which a repair of the log has taken out a
// record that added or removed references. Nobody knows which messages these were. So the group stops there, and keeps
// all records, until a person has chosen where it goes on.
var errDamaged = fmt.Errorf("a repair of the broker's log took out delayed messages or dead letters of this share group; "+
	"stop its members, and set it back with `penstock group reset`: %w", kerr.InvalidRecordState)

// checkAfterRepair looks for what a repair has taken from the groups. orphans has a partition of each group whose own
// record is gone, by the group's number.
func (c *Coordinator) checkAfterRepair(orphans map[uint64]PartitionID) (err error) {
	for number, id := range orphans {
		err = errors.Join(err, c.removeOrphan(number, id))
	}
	c.eachGroup(func(g *group) { err = errors.Join(err, g.findDamage()) })
	if err != nil {
		return fmt.Errorf("checking the share groups after a repair of the log: %w", err)
	}
	return nil
}

// findDamage marks the partitions whose references are not those that their progress was stored with.
func (g *group) findDamage() error {
	for _, p := range g.partitions {
		delays, delayErr := p.listReferences(keyKindDelayed, 0)
		due, dueErr := p.listReferences(keyKindDue, 0)
		letters, letterErr := p.listReferences(keyKindDeadLetter, 0)
		if err := cmp.Or(delayErr, dueErr, letterErr); err != nil {
			return err
		}

		hasSameCounts := delays.count == p.delayed && letters.count == p.deadLetters
		p.isDamaged = !hasSameCounts || delays.checksum+letters.checksum != p.checksum || due.checksum != delays.checksum
		if p.isDamaged {
			g.coordinator.log.Error("a share group gets no messages from a partition", "error", errDamaged,
				"group", g.id, "topic", g.coordinator.topicName(p.id.Topic), "partition", p.id.Partition,
				"delayed", p.delayed, "delayed_found", delays.count,
				"dead_letters", p.deadLetters, "dead_letters_found", letters.count)
		}
	}
	return nil
}

// adoptReferences makes a change count the references that the index has.
func (c *change) adoptReferences() error {
	delays, delayErr := c.partition.listReferences(keyKindDelayed, 0)
	letters, letterErr := c.partition.listReferences(keyKindDeadLetter, 0)
	c.delayed, c.deadLetters, c.checksum = delays.count, letters.count, delays.checksum+letters.checksum
	return cmp.Or(delayErr, letterErr)
}

// removeOutdatedTimes removes the keys by time that a lost record would have removed. They belong to messages that were
// delivered since, and perhaps delayed again. The partition's progress stays as it is.
func (p *partition) removeOutdatedTimes() error {
	for {
		r, err := p.findOutdatedTimes()
		if err != nil || len(r.removedDelays) == 0 {
			return err
		}
		if err := p.group.appendAndWait(r); err != nil {
			return err
		}
	}
}

// findOutdatedTimes returns a record that removes up to maxAtOnce of these keys.
func (p *partition) findOutdatedTimes() (*record, error) {
	r := &record{queue: p.queue, progress: &p.progress}
	var lookupErr error
	err := p.scanReferences(keyKindDue, func(due reference) bool {
		current := reference{offset: -1}
		lookupErr = p.scanReferences(keyKindDelayed, func(m reference) bool {
			current = m
			return false
		}, due.offset)

		if current != due {
			r.removedDelays = append(r.removedDelays, due)
		}
		if current != due && current.offset == due.offset { // the removal takes its key by offset, too
			r.addedDelays = append(r.addedDelays, current)
		}
		return lookupErr == nil && len(r.removedDelays) < maxAtOnce
	})
	return r, cmp.Or(err, lookupErr)
}

// removeOrphan removes the rest of a group whose own record was lost, and with that its name.
func (c *Coordinator) removeOrphan(number uint64, id PartitionID) error {
	c.log.Error("a repair of the broker's log took out a share group. Its members would start over, so set it back with "+
		"`penstock group reset` before they start", "topic", c.topicName(id.Topic))
	orphan := group{coordinator: c, number: number}
	return orphan.appendAndWait(&record{isCleared: true})
}
