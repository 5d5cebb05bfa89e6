package sharegroup

import (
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

// findDamage marks the partitions whose numbers of references differ from those in the index.
func (g *group) findDamage() error {
	for _, p := range g.partitions {
		delayed, deadLetters, err := p.countReferences()
		if err != nil {
			return err
		}

		p.isDamaged = delayed != p.delayed || deadLetters != p.deadLetters
		if p.isDamaged {
			g.coordinator.log.Error("a share group gets no messages from a partition", "error", errDamaged,
				"group", g.id, "topic", g.coordinator.topicName(p.id.Topic), "partition", p.id.Partition,
				"delayed", p.delayed, "delayed_found", delayed, "dead_letters", p.deadLetters, "dead_letters_found", deadLetters)
		}
	}
	return nil
}

// countReferences returns what the index has of the partition.
func (p *partition) countReferences() (delayed, deadLetters int64, err error) {
	if _, delayed, err = p.listReferences(keyKindDelayed, 0); err == nil {
		_, deadLetters, err = p.listReferences(keyKindDeadLetter, 0)
	}
	return delayed, deadLetters, err
}

// removeOrphan removes the rest of a group whose own record was lost, and with that its name.
func (c *Coordinator) removeOrphan(number uint64, id PartitionID) error {
	c.log.Error("a repair of the broker's log took out a share group. Its members would begin anew, so set it back with "+
		"`penstock group reset` before they start", "topic", c.topicName(id.Topic))
	orphan := group{coordinator: c, number: number}
	return orphan.appendAndWait(&record{isCleared: true})
}
