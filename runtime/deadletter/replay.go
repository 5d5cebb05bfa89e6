package deadletter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/kafka"
)

// replayedHeader says which dead letter a record was, as topic:partition:offset.
const replayedHeader = "penstock.replayed.from"

// noteTimeout is the time for noting replayed letters. That is also done if the caller has gone away.
const noteTimeout = 15 * time.Second

// ReplayRequest says which dead letters are replayed, and how.
type ReplayRequest struct {
	IDs    []ID
	Topic  string // instead of the original one
	Again  bool   // also those that were replayed before
	DryRun bool
}

// Target is the part of a replay that differs between sources and sinks.
type Target struct {
	// Restore returns the record for a dead letter, or nil if a transform drops it. Its topic is empty if it is not known.
	Restore func(ctx context.Context, letter *kgo.Record) (*kgo.Record, error)

	// CheckTopic returns an error if no records may be replayed to a topic.
	CheckTopic func(topic string) error

	Produce func(ctx context.Context, record *kgo.Record) error
}

// Result is what became of a dead letter in a replay.
type Result string

// The results.
const (
	Replayed       Result = "replayed"
	WouldReplay    Result = "would be replayed"
	ReplayedBefore Result = "replayed before"
	Dropped        Result = "dropped by a transform"
	Failed         Result = "failed"
)

// Outcome is what became of one dead letter.
type Outcome struct {
	ID     ID
	Result Result
	Topic  string // that it went to
	Err    error  // if it failed
}

// Replay produces dead letters again, in the order of their ids, and returns an outcome for each.
func (q *Queue) Replay(ctx context.Context, request ReplayRequest, target Target) ([]Outcome, error) {
	ids := slices.Compact(slices.SortedFunc(slices.Values(request.IDs), ID.compare))

	var outcomes []Outcome
	for len(ids) > 0 {
		count := 1
		for count < len(ids) && ids[count].Partition == ids[0].Partition {
			count++
		}
		outcomes = append(outcomes, q.replayPartition(ctx, ids[:count], request, target)...)
		ids = ids[count:]
	}

	if !slices.ContainsFunc(outcomes, func(o Outcome) bool { return o.Result == Replayed }) {
		return outcomes, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), noteTimeout)
	defer cancel()
	if err := q.replayed.store(ctx); err != nil {
		return nil, fmt.Errorf("dead letters were replayed, but noting that failed, so another replay would repeat them: %w", err)
	}
	return outcomes, nil
}

// replayPartition replays the dead letters with sorted ids of one partition.
func (q *Queue) replayPartition(ctx context.Context, ids []ID, request ReplayRequest, target Target) []Outcome {
	outcomes := make([]Outcome, len(ids))
	err := q.scan(ctx, ids[0], ids[len(ids)-1].Offset+1, func(letter Letter, record *kgo.Record) error {
		i, isWanted := slices.BinarySearchFunc(ids, letter.ID, ID.compare)
		switch {
		case !isWanted:
		case letter.IsReplayed && !request.Again:
			outcomes[i].Result = ReplayedBefore
		default:
			outcomes[i] = q.replayOne(ctx, record, request, target)
		}
		return ctx.Err()
	})
	if err == nil {
		err = ErrNotFound
	}

	for i, id := range ids {
		if outcomes[i].Result == "" {
			outcomes[i] = Outcome{Result: Failed, Err: err}
		}
		outcomes[i].ID = id
	}
	return outcomes
}

var errUnknownTopic = errors.New("the dead letter does not say from which topic it came " +
	"(errors.deadletterqueue.context.headers.enable=true would): name the topic")

func (q *Queue) replayOne(ctx context.Context, letter *kgo.Record, request ReplayRequest, target Target) Outcome {
	record, err := target.Restore(ctx, letter)
	if err != nil {
		return Outcome{Result: Failed, Err: err}
	}
	if record == nil {
		return Outcome{Result: Dropped}
	}

	if request.Topic != "" && request.Topic != record.Topic {
		record.Topic, record.Partition = request.Topic, kafka.ByKey
	}
	if record.Topic == "" {
		return Outcome{Result: Failed, Err: errUnknownTopic}
	}
	if err := target.CheckTopic(record.Topic); err != nil {
		return Outcome{Result: Failed, Topic: record.Topic, Err: err}
	}
	if request.DryRun {
		return Outcome{Result: WouldReplay, Topic: record.Topic}
	}

	id := ID{letter.Partition, letter.Offset}
	record.Headers = slices.DeleteFunc(record.Headers, func(h kgo.RecordHeader) bool { return h.Key == replayedHeader })
	record.Headers = append(record.Headers, kgo.RecordHeader{Key: replayedHeader, Value: []byte(q.Topic + ":" + id.String())})
	if err := target.Produce(ctx, record); err != nil {
		return Outcome{Result: Failed, Topic: record.Topic, Err: err}
	}
	q.replayed.add(id)
	return Outcome{Result: Replayed, Topic: record.Topic}
}
