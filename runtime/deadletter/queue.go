package deadletter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/kafka"
)

// ID is the place of a dead letter in its queue.
type ID struct {
	Partition int32
	Offset    int64
}

func (id ID) String() string { return fmt.Sprintf("%d:%d", id.Partition, id.Offset) }

func (id ID) compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Partition, other.Partition), cmp.Compare(id.Offset, other.Offset))
}

// ParseID reads what [ID.String] returns.
func ParseID(text string) (ID, error) {
	first, second, _ := strings.Cut(text, ":")
	partition, partitionErr := strconv.ParseUint(first, 10, 31)
	offset, offsetErr := strconv.ParseUint(second, 10, 62)
	if partitionErr != nil || offsetErr != nil {
		return ID{}, fmt.Errorf("%.50q is not the id of a dead letter, which is its partition and offset, such as 0:17", text)
	}
	return ID{int32(partition), int64(offset)}, nil
}

// Letter describes a dead letter.
type Letter struct {
	ID          ID
	Timestamp   time.Time
	Failure     Failure
	IsReplayed  bool
	IsDiscarded bool // and not replayed since
}

// ErrNotFound means that a queue has no dead letter of the connector with some id.
var ErrNotFound = errors.New("the connector has no such dead letter, or retention has deleted it")

// Queue is the dead letter queue of one connector. Other connectors may use the same topic. Their records are left out,
// as far as headers tell. A Queue is used by one goroutine, for a short time.
type Queue struct {
	Topic string

	connector  string
	cluster    *kafka.Clients
	admin      *kadm.Client
	partitions int32
	replayed   *letterSet
	discarded  *letterSet
	origins    *originSearch // of a replay; nil: there was none
}

// Open opens a queue. One whose topic does not exist yet is empty.
func Open(ctx context.Context, cluster *kafka.Clients, connector, topic string, notes Notes) (_ *Queue, err error) {
	client, err := cluster.Raw("dead-letter-reader")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			client.Close()
		}
	}()

	q := &Queue{Topic: topic, connector: connector, cluster: cluster, admin: kadm.NewClient(client)}
	details, err := q.admin.ListTopics(ctx, topic)
	if err = cmp.Or(err, details.Error()); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, fmt.Errorf("describing the dead letter queue %s: %w", topic, err)
	}
	q.partitions = int32(len(details[topic].Partitions))

	if q.replayed, err = loadLetterSet(ctx, notes, "__penstock-replayed-"+connector, details[topic]); err != nil {
		return nil, err
	}
	q.discarded, err = loadLetterSet(ctx, notes, "__penstock-discarded-"+connector, details[topic])
	return q, err
}

// Close closes the queue's connections.
func (q *Queue) Close() { q.admin.Close() }

// errEnough ends a scan early.
var errEnough = errors.New("enough records were read")

// scan calls each with the connector's dead letters in one partition, from an id up to an exclusive offset.
func (q *Queue) scan(ctx context.Context, from ID, end int64, each func(Letter, *kgo.Record) error) error {
	part := kafka.TopicPart{Topic: q.Topic, Partition: from.Partition, Start: from.Offset, End: end}
	return q.cluster.ReadPart(ctx, q.admin, part, func(record *kgo.Record) error {
		if origin, isFound := q.origins.originOf(record); isFound {
			record.Headers = append(record.Headers, Failure{Origin: origin, Connector: q.connector}.Headers()...)
		}

		letter := Letter{ID: ID{record.Partition, record.Offset}, Timestamp: record.Timestamp, Failure: FailureOf(record)}
		if owner := letter.Failure.Connector; owner != "" && owner != q.connector {
			return nil
		}
		letter.IsReplayed = q.replayed.has(letter.ID)
		letter.IsDiscarded = !letter.IsReplayed && q.discarded.has(letter.ID)
		return each(letter, record)
	})
}

// scanIDs calls each with the dead letters that have one of some sorted ids.
func (q *Queue) scanIDs(ctx context.Context, ids []ID, each func(Letter, *kgo.Record)) error {
	for len(ids) > 0 {
		count := 1
		for count < len(ids) && ids[count].Partition == ids[0].Partition {
			count++
		}

		err := q.scan(ctx, ids[0], ids[count-1].Offset+1, func(letter Letter, record *kgo.Record) error {
			if _, isWanted := slices.BinarySearchFunc(ids, letter.ID, ID.compare); isWanted {
				each(letter, record)
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
		ids = ids[count:]
	}
	return nil
}

// List returns dead letters in the order of their ids. next is the id of the first one that did not fit, if there is one.
func (q *Queue) List(ctx context.Context, from ID, limit int) (letters []Letter, next *ID, err error) {
	for ; from.Partition < q.partitions && err == nil; from = (ID{Partition: from.Partition + 1}) {
		err = q.scan(ctx, from, math.MaxInt64, func(letter Letter, _ *kgo.Record) error {
			if len(letters) == limit {
				next = &letter.ID
				return errEnough
			}
			letters = append(letters, letter)
			return nil
		})
	}
	if errors.Is(err, errEnough) {
		err = nil
	}
	return letters, next, err
}

// Get returns a dead letter with its record.
func (q *Queue) Get(ctx context.Context, id ID) (letter Letter, record *kgo.Record, err error) {
	err = q.scan(ctx, id, id.Offset+1, func(l Letter, r *kgo.Record) error {
		letter, record = l, r
		return nil
	})
	if err == nil && record == nil {
		err = ErrNotFound
	}
	return letter, record, err
}
