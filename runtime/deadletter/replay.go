package deadletter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/runtime/kafka"
)

// replayedHeader names the dead letter that a record was, as topic:partition:offset.
const replayedHeader = "penstock.replayed.from"

// noteTimeout is the time for noting replayed letters. That is also done if the caller has gone away.
const noteTimeout = 15 * time.Second

// ReplayRequest selects which dead letters are replayed, and how.
type ReplayRequest struct {
	IDs    []ID
	Topic  string // instead of the original one
	Again  bool   // also those that were replayed or discarded before
	Force  bool   // also those that are superseded
	DryRun bool
}

func (r ReplayRequest) topicOf(record *kgo.Record) string { return cmp.Or(r.Topic, record.Topic) }

// isRedirected reports whether a record is known to go to another topic than its own.
func (r ReplayRequest) isRedirected(record *kgo.Record) bool {
	return record.Topic != "" && r.topicOf(record) != record.Topic
}

// Target is the part of a replay that differs between sources and sinks.
type Target struct {
	// Restore returns the record for a dead letter, or nil if a transform drops it. Its topic is empty if it is not known.
	Restore func(ctx context.Context, letter *kgo.Record) (*kgo.Record, error)

	// CheckTopic returns an error if no records may be replayed to a topic.
	CheckTopic func(topic string) error

	// CheckCompare returns an error if dead letters may not be compared with the records of a topic. The outcomes tell which keys
	// and values it has, and whoever can write to the queue can make up dead letters.
	CheckCompare func(ctx context.Context, topic string) error

	// IsTruncation reports whether a record without a key says that its table was truncated. It may be nil.
	IsTruncation func(ctx context.Context, record *kgo.Record) (bool, error)

	// HasSeveralTopics is set if dead letters that do not name their topic may be from different ones.
	HasSeveralTopics bool

	// ListTopics returns the topics in which to look for the origin of a dead letter that names none. It is nil for a source.
	ListTopics func(ctx context.Context) ([]string, error)

	Cluster *kafka.Clients // that has the original topics
	Produce func(ctx context.Context, record *kgo.Record) error
}

// Result is what became of a dead letter in a replay.
type Result string

// The results.
const (
	Replayed       Result = "replayed"
	WouldReplay    Result = "would be replayed"
	ReplayedBefore Result = "replayed before"
	Superseded     Result = "superseded" // by a later record with the same key, or a truncation
	Dropped        Result = "dropped by a transform"
	Discarded      Result = "discarded"
	WouldDiscard   Result = "would be discarded"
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
	request.IDs = slices.Compact(slices.SortedFunc(slices.Values(request.IDs), ID.compare))

	if request.Topic == "" && target.ListTopics != nil {
		var err error
		if q.origins, err = q.findOrigins(ctx, request.IDs, target); err != nil {
			return nil, fmt.Errorf("nothing was replayed: looking for the origins of dead letters without context headers: %w", err)
		}
	}

	var found verdicts
	if !request.Force {
		var err error
		if found, err = q.judge(ctx, request, target); err != nil {
			return nil, err
		}
	}

	outcomes := q.replayAll(ctx, request, target, found)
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

func (q *Queue) replayAll(ctx context.Context, request ReplayRequest, target Target, found verdicts) []Outcome {
	byID := map[ID]Outcome{}
	err := q.scanIDs(ctx, request.IDs, func(letter Letter, record *kgo.Record) {
		switch outcome, isWithheld := found.withheld[letter.ID]; {
		case letter.IsReplayed && !request.Again:
			byID[letter.ID] = Outcome{Result: ReplayedBefore}
		case letter.IsDiscarded && !request.Again:
			byID[letter.ID] = Outcome{Result: Discarded}
		case isWithheld:
			byID[letter.ID] = outcome
		default:
			byID[letter.ID] = q.replayOne(ctx, record, request, target, found).shortened()
		}
	})

	outcomes := make([]Outcome, len(request.IDs))
	for i, id := range request.IDs {
		outcome, wasRead := byID[id]
		if !wasRead {
			outcome = Outcome{Result: Failed, Err: cmp.Or(err, ErrNotFound)}
		}
		outcome.ID = id
		outcomes[i] = outcome
	}
	return outcomes
}

// shortened returns an outcome that takes little memory. A dead letter chooses its topic, and parts of its error.
func (o Outcome) shortened() Outcome {
	const maxBytes = 4 << 10
	if o.Err != nil { // it may also hold on to the record's schema
		o.Err = errors.New(strings.Clone(shorten.Middle(o.Err.Error(), maxBytes, " […] ")))
	}
	o.Topic = strings.Clone(shorten.End(o.Topic, maxBytes))
	return o
}

var errUnknownTopic = errors.New("the dead letter does not say from which of the connector's topics it came " +
	"(errors.deadletterqueue.context.headers.enable=true would), and none or several of them have its record: name the topic")

var errMixedTopics = errors.New("the dead letter does not name its topic, and the connector reads several. In the wrong " +
	"topic it would reach all sinks of that one. Replay one at a time, or use the option force if all are of this topic")

func (q *Queue) replayOne(ctx context.Context, letter *kgo.Record, request ReplayRequest, target Target, found verdicts) Outcome {
	record, err := target.Restore(ctx, letter)
	if err != nil {
		return Outcome{Result: Failed, Err: err}
	}
	if record == nil {
		return Outcome{Result: Dropped}
	}

	isGuessed := record.Topic == "" && request.Topic != "" && target.HasSeveralTopics
	if isGuessed && len(request.IDs) > 1 && !request.Force {
		return Outcome{Result: Failed, Err: errMixedTopics}
	}
	if request.topicOf(record) != record.Topic {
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
	records := []*kgo.Record{record}
	if found.needsTombstone[id] {
		tombstone := *record
		tombstone.Value = nil
		records = append(records, &tombstone)
	}

	for _, record := range records {
		if err := target.Produce(ctx, record); err != nil {
			return Outcome{Result: Failed, Topic: record.Topic, Err: err}
		}
	}
	q.replayed.add(id)
	return Outcome{Result: Replayed, Topic: record.Topic}
}
