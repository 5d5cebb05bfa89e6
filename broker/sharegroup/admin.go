package sharegroup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// The states of a group, with Kafka's names.
const (
	Empty  = "Empty"
	Stable = "Stable"
)

// Description describes a group.
type Description struct {
	ID          string
	State       string
	Epoch       int32
	MemberCount int
	Members     []Member // sorted by id; List leaves them out
	Delayed     int64
	DeadLetters int64
}

func (g *group) describe() Description {
	g.expireMembers()
	d := Description{
		ID:          g.id,
		State:       Empty,
		Epoch:       g.epoch,
		MemberCount: len(g.members),
		Delayed:     g.delayed,
		DeadLetters: g.deadLetters,
	}
	if len(g.members) > 0 {
		d.State = Stable
	}
	return d
}

// List returns all groups, sorted by id.
func (c *Coordinator) List() (groups []Description) {
	c.eachGroup(func(g *group) {
		if g.exists {
			groups = append(groups, g.describe())
		}
	})
	return groups
}

// ListWithSettings returns the ids of all groups, and those for which there are only settings.
func (c *Coordinator) ListWithSettings() (ids []string) {
	c.eachGroup(func(g *group) { ids = append(ids, g.id) })
	return ids
}

// Exists reports whether there is a share group with an id.
func (c *Coordinator) Exists(id string) bool {
	g := c.lockGroup(id)
	if g == nil {
		return false
	}
	defer g.unlock()
	return g.exists
}

// Describe describes a group with its members.
func (c *Coordinator) Describe(id string) (Description, error) {
	g, err := c.lockExistingGroup(id)
	if err != nil {
		return Description{}, err
	}
	defer g.unlock()

	d := g.describe()
	for _, m := range g.members {
		d.Members = append(d.Members, m.Member)
	}
	slices.SortFunc(d.Members, func(a, b Member) int { return strings.Compare(a.ID, b.ID) })
	return d, nil
}

// Position says how far a group is in a partition.
type Position struct {
	ID          PartitionID
	StartOffset int64 // of the first message that is still to be delivered or acknowledged
	Lag         int64 // how many such messages there are
	LeaderEpoch int32
	Err         error
}

// Positions returns how far a group is in each partition that it has read, in the order in which these were created, and
// then in those that were added since.
// It leaves out those that are closed for reading.
func (c *Coordinator) Positions(id string) (positions []Position) {
	g := c.lockGroup(id)
	if g == nil {
		return nil
	}
	defer g.unlock()

	for _, p := range g.sortedPartitions() {
		bounds, err := c.store.Bounds(p.queue)
		if err != nil || p.isHidden() { // an error means that its topic is being deleted
			continue
		}
		position := Position{ID: p.id, Lag: p.lag(bounds), LeaderEpoch: bounds.LeaderEpoch}
		position.StartOffset, position.Err = p.startOffset()
		positions = append(positions, position)
	}
	return append(positions, g.addedPositions()...)
}

// addedPositions returns the partitions that were added to the group's topics, and from which no member has fetched yet.
// The group will read them from their beginning.
func (g *group) addedPositions() (positions []Position) {
	c := g.coordinator
	for id, known := range g.topics.all() {
		t := c.topics.GetByID(id)
		for number := known; t != nil && number < t.Partitions(); number++ {
			q, _ := t.Queue(number)
			position := Position{ID: PartitionID{id, number}}
			if bounds, err := c.store.Bounds(q); err == nil && g.partitions[position.ID] == nil {
				position.StartOffset, position.LeaderEpoch = bounds.LogStart, bounds.LeaderEpoch
				position.Lag = bounds.HighWatermark - bounds.LogStart
				positions = append(positions, position)
			}
		}
	}
	return positions
}

func (p *partition) lag(bounds store.Bounds) int64 {
	acquired, available := p.runs.count()
	return max(bounds.HighWatermark-max(p.next, bounds.LogStart), 0) + acquired + available + p.delayed
}

// Lags returns the lag of a group in each topic, and how many partitions it has looked at.
func (c *Coordinator) Lags(id string) (lags map[topic.ID]int64, partitions int) {
	g := c.lockGroup(id)
	if g == nil {
		return nil, 0
	}
	defer g.unlock()

	lags = map[topic.ID]int64{}
	for _, p := range g.partitions {
		if bounds, err := c.store.Bounds(p.queue); err == nil && !p.isHidden() {
			lags[p.id.Topic] += p.lag(bounds)
		}
	}
	added := g.addedPositions()
	for _, position := range added {
		lags[position.ID.Topic] += position.Lag
	}
	return lags, len(g.partitions) + len(added)
}

func (g *group) checkIsEmpty() error {
	if g.isQueue {
		return g.queueError(kerr.NonEmptyGroup)
	}
	if g.expireMembers(); len(g.members) > 0 {
		return fmt.Errorf("share group %q has %d members; stop them first: %w", g.id, len(g.members), kerr.NonEmptyGroup)
	}
	return nil
}

// Delete deletes a group that has no members, with its positions and its dead letters. As in Kafka, its settings stay.
func (c *Coordinator) Delete(id string) error {
	g, err := c.lockExistingGroup(id)
	if err != nil {
		return err
	}
	defer g.unlock()
	if err := g.checkIsEmpty(); err != nil {
		return err
	}

	stored := g.storedGroup
	stored.exists, stored.hasConsumers, stored.aliveLanes = false, false, nil
	if _, err = g.forgetTopics(func(topic.ID) bool { return true }); err == nil {
		err = g.appendAndWait(&record{group: &stored})
	}
	if err != nil {
		return fmt.Errorf("deleting share group %q: %w", id, err)
	}

	for _, s := range g.sessions {
		s.remove()
	}
	g.adopt(stored)
	g.stopTimer()
	g.epoch, g.lanes = 0, nil
	return nil
}

// Start is an offset at which a group is to begin.
type Start struct {
	Topic     *topic.Topic
	Partition int32
	Offset    int64
}

// Reset makes a group without members begin at other offsets, and creates the group if it does not exist. It delivers
// all messages from there on, as if it had never read them, and of those below only the delayed ones. Dead letters
// below stay. The errors are in the order of starts. Consumers need not stop for it: their receipts expire.
func (c *Coordinator) Reset(id, user string, starts []Start) (errs []error, err error) {
	g, err := c.lockOrCreateGroup(id, user)
	if err != nil {
		return nil, err
	}
	defer g.unlock()
	if err := g.checkIsEmpty(); err != nil && !g.hasConsumers {
		return nil, err
	}
	if err := g.create(); err != nil {
		return nil, err
	}

	errs = make([]error, len(starts))
	var last *store.PendingAppend
	isNamed := map[PartitionID]bool{}
	for i, start := range starts {
		id := PartitionID{start.Topic.ID, start.Partition}
		if isNamed[id] {
			errs[i] = fmt.Errorf("partition %d is named twice: %w", start.Partition, kerr.InvalidRequest)
			continue
		}
		isNamed[id] = true

		var p *partition
		if p, errs[i] = g.reset(start); errs[i] == nil {
			last = p.lastWrite
		}
	}
	if last != nil {
		err = last.Wait()
	}
	return errs, err
}

func (g *group) reset(start Start) (*partition, error) {
	p, isKnown := g.partitions[PartitionID{start.Topic.ID, start.Partition}]
	var err error
	if !isKnown {
		if p, err = g.newPartition(start.Topic, start.Partition); err != nil {
			return nil, err
		}
	}

	bounds, err := g.coordinator.store.Bounds(p.queue)
	if err != nil {
		return nil, err
	}
	if start.Offset < 0 || start.Offset > bounds.HighWatermark {
		return nil, fmt.Errorf("offset %d is outside partition %d of topic %q, which ends at %d: %w",
			start.Offset, start.Partition, start.Topic.Name, bounds.HighWatermark, kerr.OffsetOutOfRange)
	}
	offset := max(start.Offset, bounds.LogStart)

	if !isKnown {
		p.next = offset
		return p, g.beginPartition(p)
	}

	return p, p.reset(offset)
}

func (p *partition) reset(offset int64) (err error) {
	var dropped int64
	if !p.isDamaged {
		if dropped, err = p.dropAsideBelow(offset); err != nil {
			return err
		}
	}

	c := p.beginChange()
	if p.isDamaged {
		if err := cmp.Or(p.removeOutdatedTimes(), c.adoptReferences()); err != nil {
			return err
		}
	}

	if err := c.removeReferences(offset); err != nil {
		return err
	}
	if c.record.changesReferences() {
		c.heldThrough = max(c.heldThrough, c.next)
	}
	dropped += c.dropAvailableBelow(offset)
	c.next, c.runs, c.rest, c.mustBeWritten = offset, nil, nil, true
	if err := c.commit(); err != nil {
		return err
	}

	p.warn(&p.group.coordinator.lossLog, dropped, "a reset has dropped messages that a share group had read and was not done with")
	p.isDamaged, p.knowsAside = false, false
	return nil
}

// ForgetTopics removes all that a group without members has of some topics. The errors are in the order of
// topics.
func (c *Coordinator) ForgetTopics(id string, topics []topic.ID) (errs []error, err error) {
	g, err := c.lockExistingGroup(id)
	if err != nil {
		return nil, err
	}
	defer g.unlock()
	if err := g.checkIsEmpty(); err != nil {
		return nil, err
	}

	errs = make([]error, len(topics))
	isNamed := map[topic.ID]bool{}
	for i, t := range topics {
		isNamed[t] = true
		if !g.hasBegun(t) {
			errs[i] = fmt.Errorf("share group %q has no offsets in the topic: %w", id, kerr.UnknownTopicOrPartition)
		}
	}

	last, err := g.forgetTopics(func(t topic.ID) bool { return isNamed[t] })
	if last != nil && err == nil {
		err = last.Wait()
	}
	return errs, err
}
