package control

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

const (
	// These are the default [Limits].
	MaxBacklogBytes = 512 << 20
	patience        = time.Minute

	// Records of a topic below smallTopicBytes are deleted only at each sweepInterval, since a deletion is a write too.
	smallTopicBytes = 1 << 20
	sweepInterval   = time.Minute

	// barrierInterval is the least time between two barriers for the sake of the backlogs.
	barrierInterval = 5 * time.Second

	// maxDeletions is how many topics are trimmed at once, the largest first. Each costs the broker a sync.
	maxDeletions = 500
)

// Limits bound the backlogs of a flow. Without Bytes, the defaults of Bytes and Wait apply.
type Limits struct {
	Bytes int64         // of the changes that wait for a load, at which they are applied early
	Wait  time.Duration // for which a target that commits nothing may hold up the others

	// PausesSource says that a user has set Bytes. The source is then paused when a target has so much left to read, until half of
	// it is left.
	PausesSource bool

	Budget int64 // for the waiting changes of all flows, see budget.go; 0: it depends on the disk
}

// Topic is what the broker has of a table.
type Topic struct {
	Start, End int64 // offsets
	Bytes      int64
}

// Backlogs is what the broker has of a flow.
type Backlogs struct {
	Limits    Limits
	Budget    Budget
	Topics    map[string]Topic
	Committed map[Key]int64
	Connector ConnectorTopics
	FreeBytes int64 // on the bundled broker's disk; negative if that is not known
}

// Pacing is what the controller remembers of the backlogs of a flow. The zero value is ready to use.
type Pacing struct {
	IsThrottled  bool // the source has to be paused
	IsExhausted  bool // the budget is used up, and this flow has to make room
	NeedsBarrier bool // so that the targets commit the changes that they hold back
	Usage        Usage

	targets   map[string]targetPace // never changed
	excused   map[Key]int64         // the bytes that a table has left to read because of its last load; never changed
	givenUp   map[Key]int64         // the offsets of the mirrors whose backlogs were given up; never changed
	sweepAt   time.Time
	barrierAt time.Time // when one was last needed

	hasMoreDeletions bool // than one call returns
}

// IsSettled reports whether nothing is left to do before the next sweep, unless the backlogs change.
func (p Pacing) IsSettled() bool { return !p.IsThrottled && !p.IsExhausted && !p.hasMoreDeletions }

type targetPace struct {
	committed  int64     // the sum of its offsets
	stuckSince time.Time // zero: it does not hold the source up
	isDetached bool      // nothing waits for it, until it commits again
}

// Pace returns the next state, and for some topics the offset before which their records can be deleted. A target that then
// misses records sees the gap, and asks for a load.
func Pace(p Pacing, f Flow, b Backlogs, now time.Time) (_ Pacing, deleteBefore map[string]int64) {
	if b.Limits.Bytes == 0 {
		b.Limits.Bytes, b.Limits.Wait = MaxBacklogBytes, patience
	}

	next := Pacing{targets: map[string]targetPace{}, excused: map[Key]int64{}, givenUp: stillGivenUp(p.givenUp, b.Committed)}
	needs := newNeeds(f, b, next.givenUp)
	next.Usage = needs.giveUpReplaceable(next.givenUp)

	excess := b.Budget.excess(next.Usage.Bytes, reliefPercent)
	if p.IsExhausted && p.IsThrottled {
		next.IsExhausted = excess > 0 && next.Usage.Bytes > b.Budget.negligibleBytes()
	} else {
		isExceeded := b.Budget.excess(next.Usage.Bytes, 100) > 0 && b.Budget.replaceable() == 0
		next.IsExhausted = isExceeded && b.Budget.isLargest(next.Usage.Bytes)
	}

	isBehind := next.followTargets(p, f, b, now)
	mayPause := f.MaxRetainedBytes == 0 || f.Source.Log.RetainedBytes <= f.MaxRetainedBytes
	for name, pace := range next.targets {
		next.IsThrottled = next.IsThrottled || mayPause && isBehind[name] && !pace.isDetached
	}
	next.IsThrottled = next.IsThrottled || next.IsExhausted && f.ReadsTopics
	if next.IsExhausted && !next.IsThrottled {
		needs.giveUpOldest(excess, func(name string) bool { return isBehind[name] || next.targets[name].isDetached }, next.givenUp)
		next.Usage.Bytes = needs.bytes()
	}
	next.Usage.IsHeld = next.IsThrottled

	next.NeedsBarrier, next.barrierAt = now.Sub(p.barrierAt) >= barrierInterval && b.holdBackTooMuch(f, next.Usage), p.barrierAt
	if next.NeedsBarrier {
		next.barrierAt = now
	}

	deleteBefore = needs.deletions()
	if next.sweepAt = p.sweepAt; !now.Before(p.sweepAt) {
		next.sweepAt = now.Add(sweepInterval)
	}
	if p.sweepAt.IsZero() || now.Before(p.sweepAt) {
		maps.DeleteFunc(deleteBefore, func(topic string, _ int64) bool { return b.Topics[topic].Bytes < smallTopicBytes })
	}

	b.Connector.addDeletions(deleteBefore, b.Budget)

	largestFirst := func(x, y string) int { return cmp.Compare(b.Topics[y].Bytes, b.Topics[x].Bytes) }
	if topics := slices.SortedFunc(maps.Keys(deleteBefore), largestFirst); len(topics) > maxDeletions {
		next.hasMoreDeletions = true
		for _, topic := range topics[maxDeletions:] {
			delete(deleteBefore, topic)
		}
	}
	return next, deleteBefore
}

// Consumed returns the offsets before which all targets have the records of some topics. Unlike [Pace], it gives nothing up, and
// includes small topics.
func Consumed(f Flow, b Backlogs) (deleteBefore map[string]int64) {
	return newNeeds(f, b, nil).deletions()
}

// holdBackTooMuch reports whether the changes that some target holds back to save commits have come halfway to a limit.
func (b Backlogs) holdBackTooMuch(f Flow, usage Usage) bool {
	const halfway = 50
	return slices.ContainsFunc(f.Targets, func(target Side) bool {
		var held int64
		for topic := range target.Tables {
			committed := b.Committed[Key{target.Name, topic}]
			held += b.Topics[topic].bytesFrom(committed) - b.Topics[topic].bytesFrom(max(committed, target.heldBackUntil(topic)))
		}
		strainsBudget := b.Budget.excess(usage.Bytes, halfway) > 0 && held > b.Budget.negligibleBytes()
		return strainsBudget || b.Limits.PausesSource && held > b.Limits.Bytes/2
	})
}

// heldBackUntil returns the offset up to which a target has read the changes of a table and only waits to commit them, or 0.
func (s Side) heldBackUntil(topic string) int64 {
	if table := s.Tables[topic]; table.Commits.HoldsBack() {
		return table.Taken
	}
	return 0
}

// HoldsBack reports whether some target lets changes wait to save commits, so that a barrier costs money.
func (f Flow) HoldsBack() bool {
	for _, target := range f.Targets {
		for _, table := range target.Tables {
			if table.Commits.HoldsBack() {
				return true
			}
		}
	}
	return false
}

// Hold is like [Pace] for a flow that a user has paused. Its changes count toward the budget, and only those of mirrors are given up.
func Hold(p Pacing, f Flow, b Backlogs) (_ Pacing, deleteBefore map[string]int64) {
	p.givenUp = stillGivenUp(p.givenUp, b.Committed)
	needs := newNeeds(f, b, p.givenUp)
	p.Usage = needs.giveUpReplaceable(p.givenUp)
	p.Usage.IsHeld = true

	deleteBefore = map[string]int64{}
	for key := range p.givenUp {
		if _, exists := needs.byTopic[key.Topic]; exists && needs.first(key.Topic, nil) > b.Topics[key.Topic].Start {
			deleteBefore[key.Topic] = needs.first(key.Topic, nil)
		}
	}
	return p, deleteBefore
}

// followTargets returns which targets have so much left to read that the source should wait for them. It detaches those that have
// held up the others for too long. before is the last state.
func (p *Pacing) followTargets(before Pacing, f Flow, b Backlogs, now time.Time) (isBehind map[string]bool) {
	limit := int64(math.MaxInt64)
	if b.Limits.PausesSource {
		if limit = b.Limits.Bytes; before.IsThrottled {
			limit /= 2
		}
	}
	if p.IsExhausted {
		limit = min(limit, p.Usage.Bytes/int64(2*max(len(f.Targets), 1)))
		before.excused = nil // or they could come on top of the budget
	}

	isBehind, areAllBehind := map[string]bool{}, true
	for _, target := range f.Targets {
		pace := before.targets[target.Name]
		bytes, committed := b.measure(f, target, before.excused, p.excused)
		if committed != pace.committed {
			pace = targetPace{committed: committed}
		}

		isBehind[target.Name] = bytes > limit
		if !isBehind[target.Name] {
			pace.stuckSince = time.Time{}
		} else if pace.stuckSince.IsZero() {
			pace.stuckSince = now
		}
		areAllBehind = areAllBehind && (isBehind[target.Name] || pace.isDetached)
		p.targets[target.Name] = pace
	}

	for name, pace := range p.targets {
		if isBehind[name] && !areAllBehind && now.Sub(pace.stuckSince) >= b.Limits.Wait {
			pace.isDetached = true
			p.targets[name] = pace
		}
	}
	return isBehind
}

// measure returns about how many bytes a target has left to read, and the sum of its offsets. Halted tables do not count. Nor do the
// records that the target has taken and has yet to commit, or the changes that have piled up during a load: a table is excused
// for those while it catches up, and measure notes how many are left.
func (b Backlogs) measure(f Flow, target Side, wasExcused, excused map[Key]int64) (bytes, committed int64) {
	for name, table := range f.Source.Tables {
		key, sink := Key{target.Name, name}, target.Tables[name]
		next := max(b.Committed[key], sink.Taken)
		committed += next

		// A transactional target may not get to a table before the source has sent a barrier.
		awaitsSource := target.IsTransactional && target.IsRunning && !target.IsUnreachable && sink.Topic == ""
		if !f.Keeps(target, table) || isHalted(sink) || awaitsSource {
			continue
		}

		unread := b.Topics[name].bytesFrom(next)
		if sink.Loads != "" {
			excused[key] = unread
		} else if left := min(wasExcused[key], unread); left > 0 {
			excused[key] = left
		}
		bytes += unread - excused[key]
	}
	return bytes, committed
}

func (b Backlogs) unread(key Key) int64 { return b.Topics[key.Topic].bytesFrom(b.Committed[key]) }

// bytesFrom estimates the size of the records from an offset on.
func (t Topic) bytesFrom(offset int64) int64 {
	next := max(offset, t.Start)
	if next >= t.End {
		return 0
	}
	return int64(float64(t.Bytes) * float64(t.End-next) / float64(t.End-t.Start))
}

// deletions returns the offsets before which no target needs the records of their topics.
func (n needs) deletions() map[string]int64 {
	deleteBefore := map[string]int64{}
	for topic := range n.byTopic {
		if needed := min(n.first(topic, nil), n.firstNeededByCommits(topic)); needed > n.Topics[topic].Start {
			deleteBefore[topic] = needed
		}
	}

	commits := n.flow.CommitsTopic()
	if needed := n.firstNeededCommit(n.flow); needed > n.Topics[commits].Start {
		deleteBefore[commits] = needed
	}
	return deleteBefore
}

// firstNeededByCommits returns the offset of a topic's last record while any transactional target has not passed it, and
// otherwise the topic's end. A target that ignores the table counts too: if it includes the table later, it needs that
// record to stop waiting for the table.
func (n needs) firstNeededByCommits(topic string) int64 {
	end := n.Topics[topic].End
	isBehind := func(target Side) bool { return target.IsTransactional && n.Committed[Key{target.Name, topic}] < end }
	if slices.ContainsFunc(n.flow.Targets, isBehind) {
		return end - 1
	}
	return end
}

// firstNeededCommit returns the offset before which no target needs the source's commits, or before which they are too many.
func (b Backlogs) firstNeededCommit(f Flow) int64 {
	end := b.Topics[f.CommitsTopic()].End
	needed := end
	for _, target := range f.Targets {
		switch key := (Key{target.Name, f.CommitsTopic()}); {
		case !target.IsTransactional:
		case b.unread(key) > max(b.Limits.Bytes, MaxBacklogBytes):
			needed = min(needed, end-1)
		default:
			needed = min(needed, b.Committed[key])
		}
	}
	return needed
}
