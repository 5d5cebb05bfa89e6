package topicreader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
)

// stream makes the records of one table stream.
type stream struct {
	streamState
	task    *Task
	topic   string
	inputs  []*input
	outputs []string // the topics of its change events

	isUndefined bool  // its tables or its rules may have changed
	obstacle    error // why it is paused
	replay      *replay
	loaded      int64 // the number of the last load that has ended

	barrier, nextBarrier int64 // the last that was sent, and the one whose goals the partitions have
	sequence             uint64
	lossAt               time.Time

	header  streamformat.Header // of the next record, if data is not empty
	data    []byte
	records []*kgo.Record // that wait for a flush. Each has its checkpoint
	isDirty bool

	hadOtherChanges bool // than new rows, in the last record

	end int64 // of the topic, or -1 if that may not exist. It belongs to the goroutine that writes
}

func (k *Task) newStream(state streamState) *stream {
	if state.Version, state.Era = stateVersion, max(state.Era+1, uint64(time.Now().Unix())); state.Checkpoints == nil {
		state.Checkpoints = []checkpoint{{Inputs: map[string]inputState{}}}
	}
	topic := streamformat.TopicOf(k.Spec.Prefix, state.Name)
	return &stream{streamState: state, task: k, topic: topic, outputs: k.Spec.OutputsOf(state.Name), end: -1}
}

// addInput adds the topic of a table. The topic is only read while the rules lead its table into this stream.
func (s *stream) addInput(t *topictables.Table, state inputState) *input {
	in := &input{stream: s, table: t, parser: s.task.Settings.NewParser()}
	in.restore(state)
	s.inputs = append(s.inputs, in)

	if name, isReplicated := s.task.Settings.StreamOf(t.Name); isReplicated && name == s.Name {
		s.task.inputs[t.Topic], s.isUndefined = in, true
	}
	return in
}

// define applies the rules to the present columns. That may pause the stream, or call for a load.
func (s *stream) define() {
	s.cut()
	s.abandonReplay()
	s.isUndefined, s.isDirty = false, true

	for _, topic := range s.outputs {
		if s.task.inputs[topic] != nil {
			s.pause(fmt.Errorf("its change events would go to the topic %s, which the pipeline reads. "+
				"Give the target another topic", topic))
			return
		}
	}

	if err := s.checkLeaks(); err != nil {
		s.pause(err)
		return
	}

	if whyLoad, err := s.Define(s.task.Settings, s.whyPartial()); err != nil {
		s.pause(err)
	} else if whyLoad != "" {
		s.requestLoad(nil, whyLoad)
	}
	s.ShowWarnings(s.task.status)
}

func (s *stream) pause(cause error) {
	s.abandonReplay()
	s.obstacle = cause
	for _, in := range s.inputs {
		for _, p := range in.partitions {
			in.seek(p, p.cursor)
		}
	}
}

// resume approves what has paused the stream, and tries again.
func (s *stream) resume() {
	if s.obstacle == nil {
		return
	}
	if obstacle, ok := errors.AsType[*topictables.Obstacle](s.obstacle); ok && obstacle.Approve != nil {
		obstacle.Approve()
	}
	s.obstacle, s.task.consumer.isOutdated = nil, true
	s.define()
}

// approve ends the wait of some columns, and tries again. It approves nothing else.
func (s *stream) approve(columns []string) {
	if s.Approve(s.task.Settings, columns) {
		s.obstacle, s.task.consumer.isOutdated = nil, true
		s.define()
	}
}

// advance takes the messages that wait, and sends the records of loads and barriers that are due.
func (s *stream) advance(ctx context.Context) error {
	if s.followDenials(); s.obstacle != nil || s.Definition == nil {
		return nil
	}
	if s.needsLoad() && s.replay == nil {
		s.beginLoad()
	}

	for _, in := range s.inputs {
		if err := s.drain(ctx, in); err != nil {
			return err
		}
	}

	if s.replay != nil && s.hasReached(func(p *partition) int64 { return p.live.Next }) {
		s.endReplay()
	}
	s.followBarrier()
	return nil
}

func (s *stream) takesMessages() bool {
	return s.obstacle == nil && (s.replay != nil || !s.needsLoad())
}

func (s *stream) drain(ctx context.Context, in *input) error {
	if !in.isListed {
		return nil
	}
	in.skipExpired()

	var count uint64
	defer func() { s.task.messageCount.Add(count) }()
	for now := time.Now(); s.takesMessages(); count++ {
		p, err := in.next(ctx, now)
		if p == nil {
			return err
		}
		s.take(ctx, in, p)

		if len(s.data) >= streamformat.BlockBytes {
			s.cut()
		}
		if s.task.store.pendingBytes >= flushBytes {
			if err := s.task.store.flush(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// take handles the head of a partition. The head stays if something else has to happen first.
func (s *stream) take(ctx context.Context, in *input, p *partition) {
	m, trail := &p.head, p.cursor.Trail
	if s.isDirty = true; m.problem != nil {
		s.refuse(in, p, m.problem)
		return
	}
	if isMarker(m.record) {
		p.pop()
		return
	}
	if in.isScattered(m) && !in.table.KnowsRecentEvents() {
		s.beginReplay(replay{last: topictables.RememberedEvents})
		return
	}
	if in.table.HasEvents && in.isObsolete(ctx, p, &trail) {
		p.cursor.Trail = trail
		p.pop()
		return
	}

	if s.replay == nil && m.Offset > p.start {
		if err := in.table.CheckRepeat(&m.Event); err != nil {
			s.refuse(in, p, err)
			return
		}
	}

	isChanged, err := in.table.Learn(&m.Event, s.canRebuild)
	var changes []streamformat.Change
	switch {
	case isChanged:
		s.define()
		return
	case err == nil && m.IsTruncation():
		s.truncate(in, p)
		return
	case err == nil:
		changes, err = in.table.Convert(&m.Event)
	}

	switch {
	case err == nil:
		if s.replay == nil && m.Offset > p.start {
			in.table.NoteLater(&m.Event)
		}
		s.add(in.table, changes, m.Millis())
		p.cursor.Trail, p.sentMillis = trail, m.Stamp.Sent
		p.pop()
	case errors.Is(err, topictables.ErrNeedsRecall):
		if s.abandonReplay(); !s.needsLoad() {
			s.beginReplay(replay{})
		}
	default:
		s.refuse(in, p, err)
	}
}

// refuse handles a message that can't be read (I3).
func (s *stream) refuse(in *input, p *partition, problem error) {
	k, r := s.task, p.head.record
	switch {
	case topictables.IsObstacle(problem), s.replay == nil && k.Spec.DeadLetterTopic == "":
		s.pause(explain(r, problem))
		return

	case s.replay != nil:
		if in.unreadable++; s.replay.isComplete && in.unreadable > in.DeadLetters { // the table has the row of this message (I4)
			s.pause(fmt.Errorf("its resync would lose the message at offset %d in partition %d of topic %s, "+
				"which can no longer be read: %w", r.Offset, r.Partition, r.Topic, problem))
			return
		}

	default:
		in.DeadLetters++
		k.store.addLetter(k.deadLetterOf(r, problem))
		s.noteLoss(connectapi.Condition{
			Code:     codeDeadLettered,
			Subject:  connectapi.Subject{Topic: r.Topic},
			Severity: connectapi.SeverityDataLoss,
			Message: fmt.Sprintf("messages of topic %s that can't be read have gone to the topic %s", r.Topic,
				k.Spec.DeadLetterTopic),
			Count: 1,
		})
	}
	p.pop()
}

// truncate takes a truncation. A partition that has had later events already is read again.
func (s *stream) truncate(in *input, p *partition) {
	m, isMerged := &p.head, len(s.inputs) > 1
	t := &truncation{m.Stamp, m.Partition, m.Offset}
	if why := s.whyPartial(); isMerged && why != "" {
		s.refuse(in, p, errors.New("it truncates a part of a merged table, which can't be resynced, since "+why))
		return
	}

	s.cut()
	in.Truncation, p.cursor.Trail = t, topictables.Trail{}
	in.table.ClearEvents()
	if p.pop(); isMerged {
		s.requestLoad(nil, "the shard "+in.table.Name.String()+" was truncated")
		return
	}

	for _, other := range in.partitions {
		if last := other.cursor.Last; other != p && last != (topictables.Stamp{}) && !last.Precedes(&t.Stamp) {
			in.seek(other, cursor{Next: other.start})
		}
	}
	s.send(streamformat.Header{Kind: streamformat.Truncate, Millis: m.Millis()})
}

// followBarrier sends a barrier once all messages are taken that the topics had when it was asked for.
func (s *stream) followBarrier() {
	if s.nextBarrier == s.barrier && s.barrier < s.task.barrier {
		s.nextBarrier = s.task.barrier
		for _, in := range s.inputs {
			for _, p := range in.partitions {
				p.goal = p.listedEnd
			}
		}
	}

	isDue := s.nextBarrier > s.barrier && s.obstacle == nil && s.replay == nil && !s.needsLoad()
	if isDue && s.hasReached(func(p *partition) int64 { return p.goal }) {
		s.cut()
		s.barrier = s.nextBarrier
		s.send(streamformat.Header{Kind: streamformat.Describe, Barrier: s.barrier, IsSettled: true})
		s.followBarrier()
	}
}

func (s *stream) hasReached(offsetOf func(*partition) int64) bool {
	isBehind := func(p *partition) bool { return p.cursor.Next < offsetOf(p) }
	return !slices.ContainsFunc(s.inputs, func(in *input) bool {
		return in.isListed && slices.ContainsFunc(in.partitions, isBehind)
	})
}

func (s *stream) nextPosition() streamformat.Position {
	s.sequence++
	return streamformat.Position{s.Era, s.sequence}
}

// add adds the changes of one message to the next record.
func (s *stream) add(t *topictables.Table, changes []streamformat.Change, millis int64) {
	if len(changes) == 0 || s.replay != nil && s.replay.generation == 0 {
		return
	}
	if len(s.data) == 0 {
		if s.header = (streamformat.Header{Kind: streamformat.Changes, Millis: millis, HasNewRows: true}); s.replay != nil {
			s.header.Generation = s.replay.generation
		}
	}

	s.header.HasNewRows = s.header.HasNewRows && t.IsNewRow()
	size := len(s.data)
	for i := range changes {
		changes[i].Position = s.nextPosition()
		s.data = streamformat.AppendChange(s.data, &changes[i])
	}
	s.task.store.pendingBytes += len(s.data) - size
}

// cut ends the next record. It is called between two messages (I2), and before any change of the state that another
// record stands for.
func (s *stream) cut() {
	if len(s.data) == 0 {
		return
	}

	// A sink commits new rows before it takes other changes, which is only worth it for many rows.
	isWorthIt := !s.hadOtherChanges || len(s.data) >= streamformat.BlockBytes
	s.header.HasNewRows = s.header.HasNewRows && isWorthIt
	s.addRecord(s.header, s.data)
	s.data, s.hadOtherChanges = s.data[:0], !s.header.HasNewRows
}

// send adds a record without data, and has it written soon. No changes may wait.
func (s *stream) send(header streamformat.Header) {
	header.Position = s.nextPosition()
	s.addRecord(header, nil)
	s.task.store.flushAt = time.Time{}
}

func (s *stream) addRecord(header streamformat.Header, data []byte) {
	s.records = append(s.records, s.encode(header, data))
	last := s.checkpoint()
	s.Checkpoints, s.isDirty = append(s.Checkpoints, last), true
	s.task.store.pendingBytes += s.Definition.Size()
	if len(s.records) >= maxFlushRecords || (len(s.Checkpoints)+1)*last.storedBytes() > safeBatchBytes {
		s.task.store.pendingBytes += flushBytes
	}
}

func (s *stream) encode(header streamformat.Header, data []byte) *kgo.Record {
	if header.HidingID = s.task.Settings.HidingID; header.Millis <= 0 {
		header.Millis = time.Now().UnixMilli()
	}
	record := streamformat.Record{Header: header, Definition: s.Definition, Data: data}
	return &kgo.Record{Topic: s.topic, Value: record.Append(nil)}
}

// noteGap reports that the table lacks messages.
func (s *stream) noteGap(cause string) {
	s.noteLoss(connectapi.Condition{
		Code:     streamspec.CodeChangesMissing,
		Subject:  connectapi.Subject{Topic: s.topic, Table: s.Name.String()},
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf("table %s has a gap: %s", s.Name, cause),
	})
}

// noteLoss reports a condition about missing or wrong data. The runtime stores that a little later, so the state has it meanwhile.
// A loss that a user has accepted is only a warning, and is not stored.
func (s *stream) noteLoss(c connectapi.Condition) {
	const maxLosses = 20
	s.task.status.Add(c)
	if c.Severity != connectapi.SeverityDataLoss {
		return
	}

	isSame := func(l loss) bool { return l.Code == c.Code && l.subject() == c.Subject }
	if s.lossAt, s.isDirty = time.Now(), true; len(s.Losses) < maxLosses && !slices.ContainsFunc(s.Losses, isSame) {
		s.Losses = append(s.Losses, loss{c.Code, c.Subject.Topic, c.Subject.Table, c.Subject.Column, c.Message})
	}
}

func (s *stream) forgetLosses() {
	s.Losses, s.isDirty = nil, s.isDirty || s.Losses != nil
}
