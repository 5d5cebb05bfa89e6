package topicreader

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
)

// settleTime is how long a new message waits for earlier ones that are on their way to other partitions.
const settleTime = 250 * time.Millisecond

// inputState is how far a topic is in its table stream.
type inputState struct {
	ID         string      `json:"id,omitempty"`
	Cursors    []cursor    `json:"partitions"`
	Truncation *truncation `json:"truncation,omitempty"` // the last one; it is never changed

	DeadLetters  int64  `json:"dead_letters,omitempty"`
	WasCompacted bool   `json:"compacted,omitempty"`
	Loss         string `json:"loss,omitempty"` // why the topic lacks messages that the table has
}

// cursor is a place in a partition.
type cursor struct {
	Next int64 `json:"next"`
	topictables.Trail
}

type truncation struct {
	topictables.Stamp
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// input is a topic that has a table.
type input struct {
	inputState // without Cursors, which are in the partitions
	stream     *stream
	table      *topictables.Table
	parser     *topictables.Parser
	partitions []*partition

	isListed, hasPolicy bool
	isDenied            bool  // the pipeline selects the topic, but may not read it
	unreadable          int64 // messages in the present replay
	tombstoneRetention  time.Duration
}

// partition is a partition of an input, with the messages that were fetched and not taken yet.
type partition struct {
	cursor cursor // where it is being read
	live   cursor // during a replay: where that ends

	start, listedEnd int64 // at the last refresh
	invalidatedEnd   int64 // the end when the targets were last told that tombstones may be missing
	end              int64 // as far as it is known
	goal             int64 // that the next barrier follows
	sentMillis       int64 // of the last message

	queue         []fetched
	queuedBytes   int
	fetched       int64 // the offset after the queue
	isFetchPaused bool
	hasNewClient  bool // that has fetched no message yet

	head message // the first of the queue, if it has a record
}

type fetched struct {
	records []*kgo.Record
	bytes   int
	at      time.Time
}

func (p *partition) add(from kgo.FetchPartition) {
	if p.end = max(p.end, from.HighWatermark); len(from.Records) == 0 {
		return
	}

	f := fetched{records: from.Records, at: time.Now()}
	for _, r := range f.records {
		f.bytes += sizeOf(r)
	}
	p.queue, p.queuedBytes, p.fetched = append(p.queue, f), p.queuedBytes+f.bytes, f.records[len(f.records)-1].Offset+1
}

// pop passes the first message. The memory of its record is reused.
func (p *partition) pop() {
	f := &p.queue[0]
	p.cursor.Next, p.head.record = f.records[0].Offset+1, nil
	f.records[0].Recycle()
	if f.records = f.records[1:]; len(f.records) == 0 {
		p.queuedBytes -= f.bytes
		p.queue[0], p.queue = fetched{}, p.queue[1:]
	}
}

// seek empties the queue of a partition, and has it read from a cursor.
func (in *input) seek(p *partition, to cursor) {
	p.cursor, p.fetched, p.queue, p.queuedBytes, p.head.record = to, to.Next, nil, 0, nil
	in.stream.task.consumer.isOutdated = true
}

func (in *input) isRead() bool { return in.isListed && in.stream.obstacle == nil }

// state returns the state after the messages that were taken so far.
func (in *input) state() inputState {
	state := in.inputState
	for _, p := range in.partitions {
		if in.stream.replay != nil {
			state.Cursors = append(state.Cursors, p.live)
		} else {
			state.Cursors = append(state.Cursors, p.cursor)
		}
	}
	return state
}

// restore goes on from a state.
func (in *input) restore(state inputState) {
	in.inputState, in.partitions = state, nil
	for _, c := range state.Cursors {
		in.addPartition(c)
	}
	in.Cursors = nil
}

func (in *input) addPartition(at cursor) {
	p := &partition{}
	in.partitions = append(in.partitions, p)
	in.seek(p, at)
}

// follow takes what the cluster says about the topic. l is nil if the topic is gone, or is no longer selected.
func (in *input) follow(l *listing) {
	s, topic := in.stream, in.table.Topic
	if isListed := l != nil; isListed != in.isListed {
		s.abandonReplay()
		in.isListed, s.task.consumer.isOutdated = isListed, true
	}
	if l == nil {
		return
	}

	if in.ID != "" && l.id != "" && l.id != in.ID {
		s.abandonReplay()
		in.restore(inputState{Loss: "topic " + topic + " was deleted and created again"})
		s.noteGap(in.Loss)
	}
	in.ID, in.hasPolicy, in.tombstoneRetention = cmp.Or(l.id, in.ID), l.policy != "", l.tombstoneRetention
	if strings.Contains(l.policy, "compact") && !in.WasCompacted {
		s.abandonReplay()
		in.WasCompacted, s.isDirty = true, true
	}

	for i, part := range l.parts {
		if i == len(in.partitions) {
			in.addPartition(cursor{})
		}
		p := in.partitions[i]
		if p.start, p.listedEnd, p.end = part.Start, part.End, part.End; part.End < max(p.fetched, p.live.Next) {
			in.cutBack(p, part.End)
		}
	}
}

// cutBack goes on at an earlier offset, since the cluster has lost the messages from there on.
func (in *input) cutBack(p *partition, end int64) {
	in.stream.abandonReplay()
	in.seek(p, cursor{min(end, p.cursor.Next), p.cursor.Trail})
	p.goal, in.Truncation = min(p.goal, end), nil
	in.Loss = "topic " + in.table.Topic + " has lost its last messages, as after a restore"
	in.stream.noteGap(in.Loss)
}

// whyPartial returns why reading the topic again may not give all rows of its table, or "".
func (in *input) whyPartial() string {
	topic := in.table.Topic
	for i, p := range in.partitions {
		if p.start > 0 {
			return fmt.Sprintf("topic %s no longer has the messages before offset %d in partition %d", topic, p.start, i)
		}
	}

	switch {
	case !in.isListed:
		return "topic " + topic + " is gone, or is no longer read"
	case in.Loss != "" || in.table.SurvivesCompaction():
		return in.Loss
	case in.WasCompacted:
		return "topic " + topic + " is compacted"
	case !in.hasPolicy:
		return "topic " + topic + " may be compacted, which only a user with the ACL DescribeConfigs can see"
	}
	return ""
}

// skipExpired moves the partitions past the messages that have expired before they were read.
func (in *input) skipExpired() {
	s := in.stream
	for i, p := range in.partitions {
		if len(p.queue) > 0 || p.cursor.Next >= p.start || s.replay != nil && p.cursor.Next >= p.live.Next {
			continue
		}

		if s.replay == nil {
			s.noteGap(fmt.Sprintf("the messages at offsets %d to %d in partition %d of topic %s have expired "+
				"before they were read", p.cursor.Next, p.start-1, i, in.table.Topic))
		} else if s.replay.isComplete {
			s.abandonReplay()
			return
		}
		in.seek(p, cursor{p.start, p.cursor.Trail})
	}
}

// next returns the partition whose head is to be taken now, or nil. If the order matters, that is the earliest of all
// heads.
func (in *input) next(ctx context.Context, now time.Time) (first *partition, _ error) {
	isOrdered, isReplay, hasIdle := in.table.IsOrdered(), in.stream.replay != nil, false
	for _, p := range in.partitions {
		if p.head.record == nil {
			if err := in.decodeHead(ctx, p); err != nil {
				return nil, err
			}
		}

		switch {
		case isReplay && p.cursor.Next >= p.live.Next:
		case p.head.record == nil && isOrdered && p.cursor.Next < p.end:
			return nil, nil
		case p.head.record == nil:
			hasIdle = true
		case !isOrdered, p.head.problem != nil, in.table.HasEvents && p.head.Value.IsNull():
			return p, nil
		case first == nil || p.head.ComesBefore(&first.head.Event):
			first = p
		}
	}

	if first != nil && hasIdle && first.head.Offset >= first.listedEnd && now.Sub(first.queue[0].at) < settleTime {
		return nil, nil
	}
	return first, nil
}

// decodeHead decodes the first message of a queue, and moves the cursor past the offsets without a message.
func (in *input) decodeHead(ctx context.Context, p *partition) error {
	for len(p.queue) > 0 {
		r := p.queue[0].records[0]
		if p.cursor.Next < min(r.Offset, p.start) { // skipExpired reports that
			in.seek(p, p.cursor)
			return nil
		}
		if mayBeCompacted := in.WasCompacted || !in.hasPolicy; mayBeCompacted && r.Offset > p.cursor.Next {
			in.checkHole(p, r)
			p.cursor.IsAfterHole = true
		}
		if !r.Attrs.IsControl() {
			p.cursor.Next = r.Offset
			return in.stream.task.decode(ctx, in.parser, r, &p.head)
		}
		p.pop()
		in.stream.isDirty = true
	}
	return nil
}

func (in *input) isScattered(m *message) bool { return len(in.partitions) > 1 && m.IsScattered() }

// isObsolete reports whether the head of a partition is a repeat, or came before the last truncation. It adds the event
// to trail, which is a copy of the partition's.
func (in *input) isObsolete(ctx context.Context, p *partition, trail *topictables.Trail) bool {
	m, t := &p.head, in.Truncation
	if t != nil && m.Partition == t.Partition && m.Offset <= t.Offset {
		return true
	}

	isUndone := t != nil && m.IsUndoneBy(&t.Stamp)
	if m.IsTruncation() {
		return isUndone || in.stream.replay != nil
	}

	m.Partitions = len(in.partitions)
	isRepeat := trail.Follow(&m.Event)
	switch {
	case in.isScattered(m):
		isRepeat = in.table.HasSeen(&m.Event) && in.table.ConfirmRepeat(&m.Event, in.following(ctx, p))
	case m.MayBeRepeat():
		if earlier := p.cursor.Trail; earlier.ConfirmRepeat(&m.Event, in.following(ctx, p)) {
			*trail, isRepeat = earlier, true
		}
	}
	return isRepeat || isUndone
}

// following yields the fetched events after the head of a partition, without tombstones, as far as they can be read.
func (in *input) following(ctx context.Context, p *partition) iter.Seq[*topictables.Event] {
	return func(yield func(*topictables.Event) bool) {
		var m message
		for _, f := range p.queue {
			for _, r := range f.records {
				if r == p.head.record || r.Attrs.IsControl() || r.Value == nil {
					continue
				}
				if in.stream.task.decode(ctx, in.parser, r, &m) != nil || m.problem != nil || !yield(&m.Event) {
					return
				}
			}
		}
	}
}
