package deadletter

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Notes stores which dead letters were replayed. They take the form of the source offset of a connector that does not
// exist, so that they need no topic of their own:
//
//	["__penstock-replayed-NAME",{"topic":"orders-dlq"}]  →  {"ranges":"{\"0\":[[3,5],[9,10]]}","topic_id":"…"}
//
// "ranges" has pairs of a first offset and an exclusive end for each partition. The discarded ones are noted in the same way,
// under the name __penstock-discarded-NAME.
type Notes interface {
	Committed(ctx context.Context, connector string) ([]connectapi.Position, error)
	Write(ctx context.Context, connector string, position connectapi.Position) error
}

// maxRanges bounds the ranges that are noted for a partition. The oldest ones are forgotten.
const maxRanges = 10_000

// letterSet is the set of a connector's dead letters that were replayed, or of those that were discarded.
type letterSet struct {
	notes   Notes
	owner   string
	key     connectapi.Partition
	topicID string
	ranges  map[int32][][2]int64 // sorted, with gaps between them
}

func loadLetterSet(ctx context.Context, notes Notes, owner string, topic kadm.TopicDetail) (*letterSet, error) {
	r := &letterSet{
		notes:   notes,
		owner:   owner,
		key:     connectapi.NewPartition("topic", topic.Topic),
		topicID: kafka.TopicID(topic.ID),
		ranges:  map[int32][][2]int64{},
	}

	stored, err := notes.Committed(ctx, r.owner)
	for _, position := range stored {
		fields, _ := position.Offset.Fields()
		if text, ok := fields["ranges"].(string); ok && position.Partition == r.key && fields["topic_id"] == r.topicID {
			err = json.Unmarshal([]byte(text), &r.ranges)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("reading which dead letters were replayed or discarded: %w", err)
	}
	return r, nil
}

func (r *letterSet) store(ctx context.Context) error {
	text, err := json.Marshal(r.ranges)
	if err != nil {
		return err
	}
	offset := connectapi.NewOffset("topic_id", r.topicID, "ranges", string(text))
	return r.notes.Write(ctx, r.owner, connectapi.Position{Partition: r.key, Offset: offset})
}

// find returns the index of the first range that ends after an id, and whether that contains it.
func (r *letterSet) find(id ID) (index int, isContained bool) {
	ranges := r.ranges[id.Partition]
	index, _ = slices.BinarySearchFunc(ranges, id.Offset+1, func(r [2]int64, end int64) int { return cmp.Compare(r[1], end) })
	return index, index < len(ranges) && ranges[index][0] <= id.Offset
}

func (r *letterSet) has(id ID) bool {
	_, isContained := r.find(id)
	return isContained
}

func (r *letterSet) add(id ID) {
	index, isContained := r.find(id)
	if isContained {
		return
	}

	// The new range replaces the neighbors that it touches.
	ranges, added := r.ranges[id.Partition], [2]int64{id.Offset, id.Offset + 1}
	first, end := index, index
	if index > 0 && ranges[index-1][1] == added[0] {
		first, added[0] = index-1, ranges[index-1][0]
	}
	if index < len(ranges) && ranges[index][0] == added[1] {
		end, added[1] = index+1, ranges[index][1]
	}
	ranges = slices.Replace(ranges, first, end, added)
	r.ranges[id.Partition] = ranges[max(len(ranges)-maxRanges, 0):]
}

// MarkDelivered marks the dead letters of records below some offsets as replayed. It is for records that have reached
// their target in another way.
func (q *Queue) MarkDelivered(ctx context.Context, below connectapi.Offsets) error {
	hasMarked := false
	for partition := range q.partitions {
		err := q.scan(ctx, ID{Partition: partition}, math.MaxInt64, func(letter Letter, _ *kgo.Record) error {
			origin := letter.Failure.Origin
			end := below[connectapi.TopicPartition{Topic: origin.Topic, Partition: origin.Partition}]
			if !letter.IsReplayed && origin.Offset >= 0 && origin.Offset < end {
				q.replayed.add(letter.ID)
				hasMarked = true
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}

	if !hasMarked {
		return nil
	}
	return q.replayed.store(ctx)
}
