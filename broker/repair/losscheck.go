package repair

import (
	"fmt"
	"log/slog"
	"math"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// LossCheck finds records that are in no segment though they should be, while the index is rebuilt.
//
// A segment that was deleted because nothing lived in it and one that was lost look the same: there is no file. The
// index knows the difference. If the index is lost, too, offsets tell: the batches of a queue follow each other without
// a gap, from its start to its end. Only compaction takes batches out of the middle, so queues that were compacted, or
// whose policy asks for it, are not checked.
type LossCheck struct {
	dir     *datadir.Dir
	queues  *queue.Table
	logger  *slog.Logger
	missing []missingSegments

	seen    map[queue.ID]bool
	current *queueCheck             // nil if the queue is not checked
	found   *commitlog.CorruptError // the first loss
}

// missingSegments is a stretch of positions without a segment.
type missingSegments struct {
	store uint8
	LogRange
}

// queueCheck is the state of the check of one queue.
type queueCheck struct {
	id      queue.ID
	next    int64 // the offset that has to come
	end     int64 // the end of the queue
	last    index.Entry
	hasLast bool // false before the first entry
}

// NewLossCheck returns a check of all queues, nil if no segment is missing.
func NewLossCheck(dir *datadir.Dir, queues *queue.Table, logger *slog.Logger) *LossCheck {
	c := &LossCheck{dir: dir, queues: queues, logger: logger, seen: map[queue.ID]bool{}}
	for _, r := range missingRanges(dir.Log) {
		c.missing = append(c.missing, missingSegments{index.StoreMain, r})
	}
	for _, r := range missingRanges(dir.ColdLog) {
		c.missing = append(c.missing, missingSegments{index.StoreCold, r})
	}
	if len(c.missing) == 0 {
		return nil
	}
	return c
}

// missingRanges returns the positions before the end of a log that no segment holds.
func missingRanges(log *commitlog.Log) (missing []LogRange) {
	next := int64(0)
	for _, s := range log.Segments() {
		if s.First > next {
			missing = append(missing, LogRange{next, s.First})
		}
		next = s.End
	}
	return missing
}

// Add checks the next entry of the index. Entries must come in order, queue by queue.
func (c *LossCheck) Add(q queue.ID, e *index.Entry) {
	if !c.seen[q] {
		c.finishQueue()
		c.beginQueue(q)
	}
	if c.current == nil || c.found != nil {
		return
	}

	if e.Base > c.current.next {
		c.addGap(e.Base, e)
	}
	c.current.next = max(c.current.next, e.Last+1)
	c.current.last, c.current.hasLast = *e, true
}

func (c *LossCheck) beginQueue(q queue.ID) {
	c.seen[q] = true
	state, policy, ok := c.queues.Get(q)
	if ok && !policy.Compact && state.CompactedTo == 0 {
		c.current = &queueCheck{id: q, next: state.LogStart, end: state.HighWatermark}
	}
}

// finishQueue checks that the entries reached the end of the queue.
func (c *LossCheck) finishQueue() {
	if c.current != nil && c.current.next < c.current.end {
		c.addGap(c.current.end, nil)
	}
	c.current = nil
}

// Finish returns an error that names the first loss, nil if nothing is lost.
func (c *LossCheck) Finish() error {
	c.finishQueue()
	for _, q := range c.queues.IDs() {
		if !c.seen[q] { // there was no entry at all
			c.beginQueue(q)
			c.finishQueue()
		}
	}

	if c.found == nil {
		return nil
	}
	return fmt.Errorf("rebuilding the index in %s: %w; "+
		"put the file back from a copy, or accept the loss with `penstock log repair --yes`",
		c.dir.Path, c.found)
}

// addGap notes that offsets are missing before an entry, or before the end of the queue if there is none. It is a loss
// if a missing segment explains it and no repair has accepted it.
func (c *LossCheck) addGap(to int64, next *index.Entry) {
	if c.found != nil {
		return
	}
	if c.isAccepted() {
		c.logger.Warn("records are missing, probably those whose loss a repair accepted",
			"queue", c.current.id, "from", c.current.next, "to", to-1)
		return
	}

	for _, m := range c.missing {
		if !c.mayExplain(m, next) {
			continue
		}
		c.found = &commitlog.CorruptError{
			File:     c.dir.SegmentPath(m.store, m.From),
			Position: m.From,
			Reason: fmt.Sprintf(
				"the segments of log positions %d to %d are missing, and with them records that were not deleted: "+
					"offsets %d to %d of queue %d",
				m.From, m.To, c.current.next, to-1, c.current.id),
		}
		return
	}
}

// isAccepted reports whether the gap after the last entry counts as accepted by a repair. A repair does not list gaps.
// It only stores where the main log ended then, so a gap is known to be newer only if the entry before it lies beyond
// that position. All other gaps pass with a warning, even if they are newer.
func (c *LossCheck) isAccepted() bool {
	accepted, last := c.dir.Meta.AcceptedLossEnd, &c.current.last
	isAfterRepair := c.current.hasLast && last.Store == index.StoreMain && last.Position >= accepted
	return accepted > 0 && !isAfterRepair
}

// mayExplain reports whether missing segments may have held the batches between the last entry and the next one, which
// is nil at the end of the queue.
func (c *LossCheck) mayExplain(m missingSegments, next *index.Entry) bool {
	from, to := int64(-1), int64(math.MaxInt64)
	if c.current.hasLast {
		from = c.current.last.Position
	}
	if next != nil {
		to = next.Position
	}

	isLastRelocated := c.current.hasLast && c.current.last.Store != index.StoreMain
	isNextRelocated := next != nil && next.Store != index.StoreMain
	if isLastRelocated || isNextRelocated {
		return true // positions of the cold log say nothing about the order
	}
	return m.store == index.StoreMain && m.To > from && m.From < to
}
