package pipeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	// These are the default [Limits].
	MaxBacklogBytes = 512 << 20
	patience        = time.Minute

	// Records of a topic below smallTopicBytes are deleted only at each sweepInterval, since a deletion is a write too.
	smallTopicBytes = 1 << 20
	sweepInterval   = time.Minute

	// maxDeletions is how many topics are trimmed at once, the largest first. Each costs the broker a sync.
	maxDeletions = 500

	// The changes that wait for a load never pause the source. They are applied when they reach Limits.Bytes, and deleted at this
	// multiple of it. That happens if they can't be applied for long: the target is down, builds an index, or the table has no key.
	maxLoadBacklogs = 8
)

// Limits bound the backlogs of a flow. Without Bytes, the defaults apply.
type Limits struct {
	Bytes int64         // that a target may have left to read before the source is paused. It is resumed at half of that
	Wait  time.Duration // for which a target that commits nothing may hold up the others
}

// Topic is what the broker has of a table.
type Topic struct {
	Start, End int64 // offsets
	Bytes      int64
}

// Backlogs is what the broker has of a flow.
type Backlogs struct {
	Limits    Limits
	Topics    map[string]Topic
	Committed map[Key]int64
}

// Pacing is what the controller remembers of the backlogs of a flow. The zero value is ready to use.
type Pacing struct {
	IsThrottled bool // the source has to be paused

	targets map[string]targetPace // never changed
	excused map[Key]int64         // the bytes that a table has left to read because of its last load; never changed
	sweepAt time.Time
}

type targetPace struct {
	committed  int64     // the sum of its offsets
	stuckSince time.Time // zero: it does not hold the source up
	isDetached bool      // nothing waits for it, until it commits again
}

// Pace returns the next state, and for some topics the offset before which their records can be deleted. A target that then
// misses records sees the gap, and asks for a load.
func Pace(p Pacing, f Flow, b Backlogs, now time.Time) (_ Pacing, deleteBefore map[string]int64) {
	if b.Limits.Bytes == 0 {
		b.Limits = Limits{Bytes: MaxBacklogBytes, Wait: patience}
	}
	limit := b.Limits.Bytes
	if p.IsThrottled {
		limit /= 2
	}

	next, isBehind, areAllBehind := Pacing{targets: map[string]targetPace{}, excused: map[Key]int64{}}, map[string]bool{}, true
	for _, target := range f.Targets {
		pace := p.targets[target.Name]
		bytes, committed := b.measure(f, target, p.excused, next.excused)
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
		next.targets[target.Name] = pace
	}

	for name, pace := range next.targets {
		if isBehind[name] && !areAllBehind && now.Sub(pace.stuckSince) >= b.Limits.Wait {
			pace.isDetached = true
			next.targets[name] = pace
		}
		next.IsThrottled = next.IsThrottled || isBehind[name] && !pace.isDetached
	}

	deleteBefore = next.deletions(f, b)
	if next.sweepAt = p.sweepAt; !now.Before(p.sweepAt) {
		next.sweepAt = now.Add(sweepInterval)
	}
	if p.sweepAt.IsZero() || now.Before(p.sweepAt) {
		maps.DeleteFunc(deleteBefore, func(topic string, _ int64) bool { return b.Topics[topic].Bytes < smallTopicBytes })
	}

	largestFirst := func(x, y string) int { return cmp.Compare(b.Topics[y].Bytes, b.Topics[x].Bytes) }
	if topics := slices.SortedFunc(maps.Keys(deleteBefore), largestFirst); len(topics) > maxDeletions {
		for _, topic := range topics[maxDeletions:] {
			delete(deleteBefore, topic)
		}
	}
	return next, deleteBefore
}

// measure returns about how many bytes a target has left to read, and the sum of its offsets. Halted tables do not count. Nor do the
// records in a transaction that the target has yet to commit, or the changes that have piled up during a load: a table is excused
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

func (p Pacing) deletions(f Flow, b Backlogs) map[string]int64 {
	deleteBefore := map[string]int64{}
	for name, table := range f.Source.Tables {
		topic := b.Topics[name]
		needed := topic.End
		for _, target := range f.Targets {
			key := Key{target.Name, name}
			isGivenUp := p.targets[target.Name].isDetached || b.hasWaitedTooMuch(key, target.Tables[name])
			switch {
			case !f.Keeps(target, table):
			case !isGivenUp:
				needed = min(needed, b.Committed[key])
			case target.IsTransactional: // a commit waits for the last record, which also shows the gap
				needed = min(needed, topic.End-1)
			}
		}
		if needed > topic.Start {
			deleteBefore[name] = needed
		}
	}

	if needed := b.firstNeededCommit(f); needed > b.Topics[f.CommitsTopic()].Start {
		deleteBefore[f.CommitsTopic()] = needed
	}
	return deleteBefore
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

// hasWaitedTooMuch reports whether a table that does not pause the source has more records left than are kept for it.
func (b Backlogs) hasWaitedTooMuch(key Key, sink connectapi.TableStatus) bool {
	if sink.Loads != "" {
		return b.unread(key) > maxLoadBacklogs*b.Limits.Bytes
	}
	return isHalted(sink) && b.unread(key) > b.Limits.Bytes
}
