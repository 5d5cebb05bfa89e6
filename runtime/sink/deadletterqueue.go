package sink

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
)

// DeadLetterQueue writes records that failed to a topic, with their bytes unchanged (KIP-298).
type DeadLetterQueue struct {
	topic     string
	connector string
	task      int
	producer  *kgo.Client
	cluster   *kafka.Clients // that has the queue

	addsContext bool // to the headers: what failed, where and why

	mu          sync.Mutex
	earlier     map[letterKey]bool // the latest dead letters that the queue had when it was read; nil: it has to be read
	earlierSize int                // bytes that are charged for them
}

// letterKey identifies a record that failed. Its origin is not enough, since a topic can be created again.
type letterKey struct {
	origin     connectapi.Origin
	key, value [sha256.Size]byte
	timestamp  int64
}

// letterKeySize is about how many bytes a key takes in a map, without its topic.
const letterKeySize = 200

func newLetterKey(origin connectapi.Origin, r *kgo.Record) letterKey {
	return letterKey{origin, sha256.Sum256(r.Key), sha256.Sum256(r.Value), r.Timestamp.UnixMilli()}
}

// maxEarlierLetters is how many of the latest dead letters of each partition are recognized.
const maxEarlierLetters = 10_000

// OpenDeadLetterQueue returns the dead letter queue of a task, and creates its topic if need be. It returns nil if the
// connector's configuration has none. The connector's overrides for producers and admin clients apply.
func OpenDeadLetterQueue(
	ctx context.Context, cfg map[string]string, clients *kafka.Clients, connector string, task int,
) (*DeadLetterQueue, error) {
	topic := deadletter.TopicOf(cfg)
	if topic == "" {
		return nil, nil
	}
	if err := deadletter.EnsureTopic(ctx, cfg, clients); err != nil {
		return nil, err
	}

	producer, err := clients.Producer("dead-letter-"+topic, kafka.Overrides(cfg, "producer"))
	if err != nil {
		return nil, err
	}
	return &DeadLetterQueue{
		topic:       topic,
		connector:   connector,
		task:        task,
		producer:    producer,
		addsContext: policy.Is(cfg[policy.ContextHeadersKey], "true"),
		cluster:     clients.OfProducers(kafka.Overrides(cfg, "producer")),
	}, nil
}

// Close closes the producer. It may be called on nil.
func (q *DeadLetterQueue) Close() {
	if q != nil {
		q.producer.Close()
	}
}

// Write writes a record that failed, and waits until it is durable.
//
// After a restart, the records since the last commit come again and fail again. With context headers they are recognized,
// and not written twice.
func (q *DeadLetterQueue) Write(ctx context.Context, r *kgo.Record, stage policy.Stage, message string) error {
	origin := connectapi.Origin{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
	if q.addsContext && q.has(ctx, newLetterKey(origin, r)) {
		return nil
	}

	failed := &kgo.Record{
		Topic:     q.topic,
		Partition: kafka.ByKey,
		Key:       r.Key,
		Value:     r.Value,
		Timestamp: r.Timestamp,
	}
	failed.Headers = append(failed.Headers, r.Headers...)
	if q.addsContext {
		failure := deadletter.Failure{
			Origin:    origin,
			Connector: q.connector,
			Task:      q.task,
			Stage:     stage,
			Message:   message,
		}
		failed.Headers = append(failed.Headers, failure.Headers()...)
	}

	if err := q.producer.ProduceSync(ctx, failed).FirstErr(); err != nil {
		return fmt.Errorf("writing a failed record to the dead letter queue %s: %w", q.topic, err)
	}
	return nil
}

// has reports whether an earlier task has written a record to the queue.
func (q *DeadLetterQueue) has(ctx context.Context, key letterKey) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.earlier != nil {
		return q.earlier[key]
	}

	ctx, cancel := context.WithTimeout(ctx, readAgainTimeout)
	defer cancel()
	q.earlier = map[letterKey]bool{}
	options := kafka.ReadOptions{Last: maxEarlierLetters, SkipsOpenTransactions: true}

	// A task may have no right to read the queue. It then writes records twice, as Kafka Connect does.
	_ = q.cluster.ReadTopic(ctx, kadm.NewClient(q.producer), q.topic, options, func(letter *kgo.Record) error {
		if letter == nil {
			return nil
		}
		if failure := deadletter.FailureOf(letter); failure.Connector == q.connector {
			q.earlier[newLetterKey(failure.Origin, letter)] = true
			q.earlierSize += letterKeySize + len(failure.Origin.Topic)
			q.cluster.Account().Add(budget.Tasks, letterKeySize+len(failure.Origin.Topic))
		}
		return q.cluster.Account().Err()
	})
	return q.earlier[key]
}

// notePartitionsAssigned makes the next Write read the queue anew. It may be called on nil.
func (q *DeadLetterQueue) notePartitionsAssigned() {
	if q != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.cluster.Account().Add(budget.Tasks, -q.earlierSize)
		q.earlier, q.earlierSize = nil, 0
	}
}
