package sharegroup

import (
	"math"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/internal/queue"
)

// minHold is for how long a message is at least kept after it was due.
const minHold = 24 * time.Hour

// heldFrom returns the offset from which retention by time and transit topics must leave a queue alone, because a group
// has delayed messages or dead letters there. The hold ends some time after the last of them was due or was given up, so
// that a group which nobody uses keeps nothing for ever.
func (c *Coordinator) heldFrom(q queue.ID) (int64, error) {
	if !c.isRunning.Load() {
		return 0, nil
	}
	c.mu.RLock()
	partitions := slices.Clone(c.byQueue[q])
	c.mu.RUnlock()

	from := int64(math.MaxInt64)
	for _, p := range partitions {
		offset, err := p.heldFrom()
		if err != nil {
			return 0, err
		}
		from = min(from, offset)
	}
	return from, nil
}

func (p *partition) heldFrom() (int64, error) {
	g := p.group
	g.mu.Lock()
	defer g.mu.Unlock()

	if p.isDamaged && !p.isGone {
		return 0, nil
	}
	if p.isGone || g.coordinator.cautiousNow() > p.latestTime+max(g.settings.deadLetterAge, minHold).Milliseconds() {
		return math.MaxInt64, nil
	}
	if len(p.runs) == 0 && p.delayed+p.deadLetters == 0 && p.next >= p.heldThrough {
		return math.MaxInt64, nil
	}
	return p.firstNeeded()
}

// firstNeeded returns the first offset that the group still has to deliver, or of which it has a dead letter.
func (p *partition) firstNeeded() (int64, error) {
	if p.isDamaged {
		return 0, nil
	}
	start, err := p.startOffset()
	if err != nil {
		return 0, err
	}
	deadLetter, err := p.firstOffsetOf(keyKindDeadLetter, p.deadLetters)
	return min(start, deadLetter), err
}
