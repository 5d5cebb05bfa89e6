package sink

import (
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// partitions holds how far the task has come in each of its partitions. It is safe for concurrent use.
type partitions struct {
	mu     sync.Mutex
	states map[connectapi.TopicPartition]*partitionState
}

// partitionState is how far the task has come in one partition. Each offset is that of the next record, and -1 if there
// is none.
type partitionState struct {
	start     int64 // where the task began to read; -1: the group had no committed offset
	read      int64 // after the last record that was read
	sent      int64 // after the last record that was sent to the plugin; later records were dropped or skipped
	durable   int64 // the plugin's durable offset
	committed int64 // what the task has committed
	lastEpoch int32 // leader epoch of the last record that was read; -1: unknown

	lag *measuredLag // that the metrics show; nil if they show none
}

// start notes where reading begins in partitions that were assigned, or where it goes on after a seek.
func (p *partitions) start(offsets connectapi.Offsets) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for tp, offset := range offsets {
		p.states[tp] = &partitionState{
			start:     offset,
			read:      -1,
			sent:      -1,
			durable:   -1,
			committed: -1,
			lastEpoch: -1,
		}
	}
}

// remove forgets partitions that were revoked or lost.
func (p *partitions) remove(removed []connectapi.TopicPartition) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, tp := range removed {
		delete(p.states, tp)
	}
}

// removeTopics forgets the partitions of the sorted topics.
func (p *partitions) removeTopics(topics []string) {
	p.mu.Lock()
	defer p.mu.Unlock()

	maps.DeleteFunc(p.states, func(tp connectapi.TopicPartition, _ *partitionState) bool { return has(topics, tp.Topic) })
}

func (p *partitions) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.states)
}

// next returns the offset from which the task reads a partition now, or -1.
func (p *partitions) next(tp connectapi.TopicPartition) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()

	if state := p.states[tp]; state != nil {
		return max(state.start, state.read)
	}
	return -1
}

// positions returns the offsets from which the task reads the first partitions of some topics now. It has 0 for an offset that
// is not known.
func (p *partitions) positions(isWanted func(topic string) bool) map[string]int64 {
	p.mu.Lock()
	defer p.mu.Unlock()

	positions := map[string]int64{}
	for tp, state := range p.states {
		if tp.Partition == 0 && isWanted(tp.Topic) {
			positions[tp.Topic] = max(state.start, state.read, 0)
		}
	}
	return positions
}

// onlyAssigned returns the offsets of partitions that the task has.
func (p *partitions) onlyAssigned(offsets connectapi.Offsets) connectapi.Offsets {
	p.mu.Lock()
	defer p.mu.Unlock()

	assigned := maps.Clone(offsets)
	maps.DeleteFunc(assigned, func(tp connectapi.TopicPartition, _ int64) bool { return p.states[tp] == nil })
	return assigned
}

// noteEpoch notes the leader epoch of the last record that was read.
func (p *partitions) noteEpoch(tp connectapi.TopicPartition, epoch int32) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if state := p.states[tp]; state != nil {
		state.lastEpoch = epoch
	}
}

// noteSent is called right before a batch goes to the plugin, with the offsets that the task has read and sent then.
func (p *partitions) noteSent(read, sent connectapi.Offsets) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for tp, offset := range read {
		if state := p.states[tp]; state != nil {
			state.read = offset
		}
	}
	for tp, offset := range sent {
		if state := p.states[tp]; state != nil {
			state.sent = offset
		}
	}
}

// noteDurable takes the plugin's durable offsets, and returns how many partitions came further. An offset counts only
// as far as the task has read. The plugin may still report a partition that another task has now, or what it wrote
// before the partition left and came back: committing that would move the group back.
func (p *partitions) noteDurable(offsets connectapi.Offsets) (advanced int) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for tp, offset := range offsets {
		state := p.states[tp]
		if state == nil || offset < max(state.start, 0) {
			continue
		}

		offset = min(offset, max(state.start, state.read, 0))
		if offset > max(state.durable, 0) {
			advanced++
		}
		state.durable = offset
	}
	return advanced
}

// noteCommitted notes what was committed.
func (p *partitions) noteCommitted(offsets map[connectapi.TopicPartition]kgo.EpochOffset) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for tp, committed := range offsets {
		if state := p.states[tp]; state != nil {
			state.committed = committed.Offset
		}
	}
}

// committable returns the offsets that may be committed (I1) and are not yet, each with the leader epoch of the last
// record.
func (p *partitions) committable() map[connectapi.TopicPartition]kgo.EpochOffset {
	p.mu.Lock()
	defer p.mu.Unlock()

	result := map[connectapi.TopicPartition]kgo.EpochOffset{}
	for tp, state := range p.states {
		offset := state.committableOffset()
		if offset > 0 && offset != state.committed {
			result[tp] = kgo.EpochOffset{Offset: offset, Epoch: state.lastEpoch}
		}
	}
	return result
}

// committableOffset returns the durable offset. If the plugin has stored all records that were sent to it, the later
// ones were dropped or skipped, and can be committed, too.
func (s *partitionState) committableOffset() int64 {
	if s.durable >= s.sent {
		return max(s.durable, s.read)
	}
	return s.durable
}

// committedOrStart returns the offset that the task has committed in each partition. Where it has committed none yet, it
// returns the one from which the task began to read, which is -1 if the group had none.
func (p *partitions) committedOrStart() connectapi.Offsets {
	p.mu.Lock()
	defer p.mu.Unlock()

	offsets := make(connectapi.Offsets, len(p.states))
	for tp, state := range p.states {
		offsets[tp] = state.start
		if state.committed >= 0 {
			offsets[tp] = state.committed
		}
	}
	return offsets
}

// unread returns how many records the task has yet to read of a partition that starts and ends at these offsets.
func (p *partitions) unread(tp connectapi.TopicPartition, start, end int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()

	state := p.states[tp]
	if state == nil {
		return 0
	}
	return max(end-max(start, state.start, state.read), 0)
}

// ifLagIsNew calls f if the task has the partition, and its lag is not that of the last call. The partition can't be removed
// meanwhile.
func (p *partitions) ifLagIsNew(tp connectapi.TopicPartition, lag measuredLag, f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if state := p.states[tp]; state != nil && (state.lag == nil || *state.lag != lag) {
		state.lag = new(lag)
		f()
	}
}
