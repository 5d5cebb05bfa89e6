package sharegroup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// Reason says how the last delivery of a message ended. The numbers are stored.
type Reason uint8

// The reasons.
const (
	Rejected    Reason = 1
	Released    Reason = 2
	LockExpired Reason = 3
	MemberLeft  Reason = 4
)

func (r Reason) String() string {
	switch r {
	case Rejected:
		return "rejected"
	case Released:
		return "released"
	case LockExpired:
		return "lock expired"
	case MemberLeft:
		return "member left"
	}
	return fmt.Sprint("reason ", uint8(r))
}

// MessageID identifies a message.
type MessageID struct {
	Topic     string
	Partition int32
	Offset    int64
}

func (m MessageID) String() string { return fmt.Sprintf("%s:%d:%d", m.Topic, m.Partition, m.Offset) }

// ParseMessageID parses what String returns.
func ParseMessageID(text string) (MessageID, error) {
	if parts := strings.SplitN(text, ":", 3); len(parts) == 3 && len(parts[0]) <= topic.MaxNameLength {
		partition, partitionErr := strconv.ParseUint(parts[1], 10, 31)
		offset, offsetErr := strconv.ParseUint(parts[2], 10, 63)
		if partitionErr == nil && offsetErr == nil {
			return MessageID{parts[0], int32(partition), int64(offset)}, nil
		}
	}
	return MessageID{}, fmt.Errorf("%.300q is not the id of a message: want topic:partition:offset, such as orders:0:17", text)
}

func (m MessageID) compare(other MessageID) int {
	return cmp.Or(m.comparePartition(other), cmp.Compare(m.Offset, other.Offset))
}

func (m MessageID) comparePartition(other MessageID) int {
	return cmp.Or(cmp.Compare(m.Topic, other.Topic), cmp.Compare(m.Partition, other.Partition))
}

// DeadLetter is a message that a group has given up.
type DeadLetter struct {
	MessageID
	Time       time.Time // when it was given up
	Deliveries int16
	Reason     Reason
}

// DeadLetters returns up to limit dead letters of a group, from one on, in the order of their ids. It leaves out the
// topics for which isVisible returns false.
func (c *Coordinator) DeadLetters(
	id string, from MessageID, limit int, isVisible func(topic string) bool,
) (letters []DeadLetter, err error) {
	g, err := c.lockExistingGroup(id)
	if err != nil {
		return nil, err
	}
	defer g.unlock()

	starts := map[MessageID]*partition{}
	for _, p := range g.partitions {
		t := c.topics.GetByID(p.id.Topic)
		bounds, err := c.store.Bounds(p.queue)
		if p.deadLetters == 0 || t == nil || err != nil || !isVisible(t.Name) {
			continue
		}
		start := MessageID{t.Name, p.id.Partition, bounds.LogStart}
		if start.comparePartition(from) == 0 {
			start.Offset = max(start.Offset, from.Offset)
		}
		if start.compare(from) >= 0 {
			starts[start] = p
		}
	}

	for _, start := range slices.SortedFunc(maps.Keys(starts), MessageID.compare) {
		if len(letters) >= limit {
			break
		}
		err := starts[start].scanReferences(keyKindDeadLetter, func(r reference) bool {
			id := MessageID{start.Topic, start.Partition, r.offset}
			letters = append(letters, DeadLetter{id, time.UnixMilli(r.time), r.deliveries, r.reason})
			return len(letters) < limit
		}, start.Offset)
		if err != nil {
			return nil, err
		}
	}
	return letters, nil
}

// LetterAction says what becomes of a dead letter that is removed.
type LetterAction int

// The actions.
const (
	Discard LetterAction = iota
	Replay               // its group delivers it again, with all its tries; no other group gets it
)

// Removal names dead letters that are to be removed.
type Removal struct {
	Messages []MessageID
	Action   LetterAction
	IsDryRun bool
}

// RemoveDeadLetters replays or discards dead letters of a group. The errors are in the order of the messages.
func (c *Coordinator) RemoveDeadLetters(id string, removal Removal) (errs []error, err error) {
	messages := removal.Messages
	if len(messages) > maxAtOnce {
		return nil, fmt.Errorf("%w: a request may name %d dead letters: %w", ErrLimit, maxAtOnce, kerr.InvalidRequest)
	}
	g, err := c.lockExistingGroup(id)
	if err != nil {
		return nil, err
	}
	defer g.unlock()

	errs = make([]error, len(messages))
	changes := map[*partition]*change{}
	removed := map[MessageID]bool{}
	for i, m := range messages {
		p, letter, err := g.findDeadLetter(m)
		if errs[i] = err; err != nil || removed[m] {
			continue
		}
		if changes[p] == nil {
			changes[p] = p.beginChange()
		}
		if removal.Action == Replay {
			if p.isHidden() {
				errs[i] = errors.New("its partition is closed for reading: open it with penstock topic alter --read-partitions")
				continue
			}
			if !changes[p].hasRoomForDelays(1) {
				errs[i] = fmt.Errorf("%w: the group has group.share.max.delayed.records messages waiting", ErrLimit)
				continue
			}
			changes[p].delay(reference{offset: letter.offset, time: c.now()})
		}
		changes[p].removeDeadLetter(letter)
		removed[m] = true
	}
	if removal.IsDryRun {
		return errs, nil
	}

	var last *store.PendingAppend
	for p, change := range changes {
		if err := change.commit(); err != nil {
			return nil, err
		}
		if change.mustBeWritten {
			last = p.lastWrite
		}
	}
	if last != nil {
		err = last.Wait()
	}
	return errs, err
}

func (g *group) findDeadLetter(m MessageID) (p *partition, letter reference, err error) {
	if t := g.coordinator.topics.Get(m.Topic); t != nil {
		p = g.partitions[PartitionID{t.ID, m.Partition}]
	}

	isFound := false
	if p != nil && m.Offset >= 0 {
		err = p.scanReferences(keyKindDeadLetter, func(r reference) bool {
			letter, isFound = r, r.offset == m.Offset
			return false
		}, m.Offset)
	}
	if err == nil && !isFound {
		err = fmt.Errorf("group %q has no such dead letter", g.id)
	}
	if err != nil {
		return nil, letter, err
	}

	bounds, err := g.coordinator.store.Bounds(p.queue)
	if err == nil && m.Offset < bounds.LogStart {
		err = errors.New("its record was deleted")
	}
	return p, letter, err
}

func (c *change) removeDeadLetter(letter reference) {
	c.record.removedLetters = append(c.record.removedLetters, letter)
	c.deadLetters--
	c.mustBeWritten = true
}

// expireDeadLetters removes the first dead letters, as long as they are too old or their records were deleted.
func (p *partition) expireDeadLetters() error {
	g := p.group
	bounds, err := g.coordinator.store.Bounds(p.queue)
	if p.deadLetters == 0 || err != nil {
		return nil //nolint:nilerr // its topic is being deleted
	}

	oldest := g.coordinator.cautiousNow() - g.settings.deadLetterAge.Milliseconds()
	c := p.beginChange()
	err = p.scanReferences(keyKindDeadLetter, func(letter reference) bool {
		if letter.time >= oldest && letter.offset >= bounds.LogStart {
			return false
		}
		if letter.time >= oldest {
			c.outcomes[outcomeDeleted]++
		}
		c.removeDeadLetter(letter)
		return len(c.record.removedLetters) < maxAtOnce
	})
	if err != nil {
		return err
	}
	p.warn(&g.coordinator.expiryLog, int64(len(c.record.removedLetters))-c.outcomes[outcomeDeleted],
		"dead letters of a share group have expired, and can't be replayed any more")
	return c.commit()
}
