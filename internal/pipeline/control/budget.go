package control

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// The changes that wait for the targets of all pipelines share one budget on the bundled broker's disk. Within it, no change is
// given up. At its end, the backlogs of mirrors go first, since a resync replaces them. If that is not enough, the pipeline
// that has the most pauses its source for a target that is behind. It gives up the oldest changes only where a pause would not
// help, would hold up other targets for too long, or would make the source keep more WAL than the user allows.

const (
	// A source that the budget has paused is resumed at this percentage of it, and changes are given up down to there.
	reliefPercent = 90

	// A backlog below this part of a pipeline's even share is that of a target which keeps up, and is never given up.
	negligibleShare = 20
)

// Usage is what the waiting changes of a flow take of the budget.
type Usage struct {
	Bytes       int64
	Replaceable int64 // what its largest backlog that a resync can replace would free
	IsHeld      bool  // its source is paused already
}

// Budget is the space for the waiting changes of all flows.
type Budget struct {
	Bytes  int64 // 0: it is not known
	Others []Usage
}

// BudgetOf returns the budget as a flow sees it that has just been measured. By default it has half of the space that is free or
// holds waiting changes. A flow that is not measured yet is missing on both sides, so it can't make the others give up anything.
func BudgetOf(f Flow, b Backlogs, others []Usage) Budget {
	if b.Limits.Budget > 0 || b.FreeBytes < 0 {
		return Budget{Bytes: b.Limits.Budget, Others: others}
	}

	space := b.FreeBytes + newNeeds(f, b, nil).bytes()
	for _, other := range others {
		space += other.Bytes
	}
	return Budget{Bytes: space / 2, Others: others}
}

// excess returns by how many bytes all flows exceed a percentage of the budget, if this one has some bytes.
func (b Budget) excess(own, percent int64) int64 {
	if b.Bytes == 0 {
		return 0
	}
	for _, other := range b.Others {
		own += other.Bytes
	}
	return own - b.Bytes/100*percent
}

func (b Budget) negligibleBytes() int64 { return b.Bytes / int64(negligibleShare*(1+len(b.Others))) }

// replaceable returns the most that another flow can free with one resync.
func (b Budget) replaceable() (bytes int64) {
	for _, other := range b.Others {
		bytes = max(bytes, other.Replaceable)
	}
	return bytes
}

// isLargest reports whether a flow with some bytes has the most, among those whose sources still run.
func (b Budget) isLargest(own int64) bool {
	isLarger := func(other Usage) bool { return !other.IsHeld && other.Bytes > own }
	return own > b.negligibleBytes() && !slices.ContainsFunc(b.Others, isLarger)
}

// needs has, for each topic of a flow, the first record that each of its targets still needs.
type needs struct {
	Backlogs
	flow    Flow
	byTopic map[string][]need
}

type need struct {
	target Side
	from   int64
}

// newNeeds returns what the targets need. A mirror that was given up needs only the last record, which shows it the gap.
func newNeeds(f Flow, b Backlogs, givenUp map[Key]int64) needs {
	n := needs{Backlogs: b, flow: f, byTopic: map[string][]need{}}
	for topic, table := range f.AllTables() {
		n.byTopic[topic] = nil
		for _, target := range f.Targets {
			key := Key{target.Name, topic}
			from := b.Committed[key]
			if _, isGivenUp := givenUp[key]; isGivenUp {
				from = max(from, b.Topics[topic].End-1)
			}
			if f.Keeps(target, table) {
				n.byTopic[topic] = append(n.byTopic[topic], need{target, from})
			}
		}
	}
	return n
}

// first returns the offset of the first record of a topic that a target needs, without those for which isLeftOut is true.
func (n needs) first(topic string, isLeftOut func(need) bool) int64 {
	first := n.Topics[topic].End
	for _, own := range n.byTopic[topic] {
		if isLeftOut != nil && isLeftOut(own) {
			own.from = max(own.from, n.Topics[topic].End-1)
		}
		first = min(first, own.from)
	}
	return first
}

// bytes returns the size of all records that a target needs.
func (n needs) bytes() int64 {
	bytes := n.Topics[n.flow.CommitsTopic()].bytesFrom(n.firstNeededCommit(n.flow)) + n.Connector.bytes()
	for topic := range n.byTopic {
		bytes += n.Topics[topic].bytesFrom(n.first(topic, nil))
	}
	return bytes
}

// candidate is the part of a topic that only some backlogs keep.
type candidate struct {
	topic  string
	before int64 // the offset at which it ends
	bytes  int64
}

// candidates returns what giving up some backlogs would free in each topic, the largest first. It leaves a target alone
// if all its backlogs of that kind together are negligible. The changes that it holds back do not count, since a barrier frees them.
func (n needs) candidates(isOfKind func(topic string, own need) bool) (found []candidate) {
	totals := map[string]int64{}
	for topic, all := range n.byTopic {
		for _, own := range all {
			if isOfKind(topic, own) {
				totals[own.target.Name] += n.Topics[topic].bytesFrom(max(own.from, own.target.heldBackUntil(topic)))
			}
		}
	}

	for topic := range n.byTopic {
		t := n.Topics[topic]
		kept := t.bytesFrom(n.first(topic, nil))
		before := n.first(topic, func(own need) bool {
			isFarBehind := totals[own.target.Name] > n.Budget.negligibleBytes() && 2*t.bytesFrom(own.from) >= kept
			return isFarBehind && isOfKind(topic, own)
		})
		if freed := kept - t.bytesFrom(before); freed > kept/negligibleShare {
			found = append(found, candidate{topic, before, freed})
		}
	}

	slices.SortFunc(found, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.topic, b.topic))
	})
	return found
}

// giveUp gives up the records of a topic before an offset. It notes the mirrors that lack them, which then need no later record.
func (n needs) giveUp(topic string, before int64, givenUp map[Key]int64) {
	for i, own := range n.byTopic[topic] {
		if own.from >= before {
			continue
		}

		n.byTopic[topic][i].from = before
		if key := (Key{own.target.Name, topic}); !own.target.KeepsPastRows() {
			givenUp[key] = n.Committed[key]
		}
	}
}

// giveUpReplaceable gives up the backlogs of mirrors while the budget is exceeded, unless another flow has a larger
// one. It returns what the flow takes of the budget afterwards.
func (n needs) giveUpReplaceable(givenUp map[Key]int64) Usage {
	usage := Usage{Bytes: n.bytes()}
	if n.flow.ReadsTopics {
		return usage
	}

	for _, c := range n.candidates(func(_ string, own need) bool { return !own.target.KeepsPastRows() }) {
		if n.Budget.excess(usage.Bytes, 100) <= 0 || c.bytes < n.Budget.replaceable() {
			usage.Replaceable = c.bytes
			break
		}
		n.giveUp(c.topic, c.before, givenUp)
		usage.Bytes -= c.bytes
	}
	return usage
}

// giveUpOldest gives up about so many bytes of the oldest changes that wait for a halted table, for a load, or for a target that
// the source does not wait for.
func (n needs) giveUpOldest(bytes int64, isLeftBehind func(target string) bool, givenUp map[Key]int64) {
	isOfKind := func(topic string, own need) bool {
		sink := own.target.Tables[topic]
		return isHalted(sink) || sink.Loads != "" || isLeftBehind(own.target.Name)
	}

	for _, c := range n.candidates(isOfKind) {
		if bytes <= 0 {
			return
		}
		if first := max(n.first(c.topic, nil), n.Topics[c.topic].Start); c.bytes > bytes {
			c.before = first + 1 + int64(float64(c.before-first-1)*float64(bytes)/float64(c.bytes))
		}
		n.giveUp(c.topic, c.before, givenUp)
		bytes -= c.bytes
	}
}

// stillGivenUp returns those of the mirrors that were given up which have committed nothing since.
func stillGivenUp(givenUp, committed map[Key]int64) map[Key]int64 {
	still := map[Key]int64{}
	maps.Copy(still, givenUp)
	maps.DeleteFunc(still, func(key Key, offset int64) bool { return committed[key] != offset })
	return still
}

// Trend estimates how fast the waiting changes grow. The zero value is ready to use.
type Trend struct{ samples []sample }

type sample struct {
	at    time.Time
	bytes int64
}

// Note adds a measurement.
func (t *Trend) Note(now time.Time, bytes int64) {
	const window = 2 * time.Minute
	t.samples = slices.DeleteFunc(t.samples, func(s sample) bool { return now.Sub(s.at) > window })
	if last := len(t.samples) - 1; last < 0 || now.Sub(t.samples[last].at) >= time.Second {
		t.samples = append(t.samples, sample{now, bytes})
	}
}

// TimeUntil returns how long it will take until the waiting changes have a size, or 0 if they do not grow.
func (t *Trend) TimeUntil(bytes int64) time.Duration {
	const shortest, longest = 5 * time.Second, 365 * 24 * time.Hour
	if len(t.samples) == 0 {
		return 0
	}

	first, last := t.samples[0], t.samples[len(t.samples)-1]
	span := last.at.Sub(first.at)
	if span < shortest || last.bytes <= first.bytes {
		return 0
	}
	left := float64(span) * float64(bytes-last.bytes) / float64(last.bytes-first.bytes)
	return time.Duration(min(max(left, float64(time.Second)), float64(longest)))
}

// TopicsWithPastRows returns the topics of a flow whose changes a table with past rows needs.
func TopicsWithPastRows(f Flow) (topics []string) {
	for topic, table := range f.Source.Tables {
		needsChanges := func(target Side) bool { return target.KeepsPastRows() && f.Keeps(target, table) }
		if f.ReadsTopics || slices.ContainsFunc(f.Targets, needsChanges) {
			topics = append(topics, topic)
		}
	}
	return topics
}
