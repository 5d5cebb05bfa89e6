package deadletter

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// Without context headers, the dead letter of a sink does not say where it came from. But it has the timestamp, the key and
// the value of the record that failed, so a replay can find that record in the sink's topics.

// maxTimestampDisorder is how far a search reads beyond the timestamp of the newest dead letter.
const maxTimestampDisorder = time.Minute

// A fingerprint is what a dead letter has in common with the record that failed.
type fingerprint struct {
	millis     int64
	key, value digest
}

func fingerprintOf(record *kgo.Record) fingerprint {
	return fingerprint{record.Timestamp.UnixMilli(), sha256.Sum256(record.Key), valueDigest(record)}
}

// originSearch looks for the records that some dead letters were.
type originSearch struct {
	wanted         map[fingerprint]bool
	oldest, newest int64 // timestamps, in Unix ms

	found       map[fingerprint]connectapi.Origin
	isAmbiguous map[fingerprint]bool // several topics have such a record
}

// findOrigins looks for the origins of those dead letters that name none. It returns nil if all have one.
func (q *Queue) findOrigins(ctx context.Context, ids []ID, target Target) (*originSearch, error) {
	s := &originSearch{
		wanted:      map[fingerprint]bool{},
		oldest:      math.MaxInt64,
		found:       map[fingerprint]connectapi.Origin{},
		isAmbiguous: map[fingerprint]bool{},
	}
	if err := q.scanIDs(ctx, ids, s.add); err != nil || len(s.wanted) == 0 {
		return nil, err
	}

	topics, err := target.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	client, err := target.Cluster.Raw("dead-letter-origins")
	if err != nil {
		return nil, err
	}
	defer client.Close()

	for _, topic := range topics {
		if target.CheckCompare(ctx, topic) != nil {
			continue // the caller must not learn what it has
		}
		if err := s.read(ctx, target.Cluster, kadm.NewClient(client), topic); err != nil {
			return nil, fmt.Errorf("reading topic %s: %w", topic, err)
		}
	}
	return s, nil
}

func (s *originSearch) add(letter Letter, record *kgo.Record) {
	if letter.Failure.Origin.Topic != "" {
		return
	}

	f := fingerprintOf(record)
	s.wanted[f] = true
	s.oldest, s.newest = min(s.oldest, max(f.millis, 0)), max(s.newest, f.millis)
}

// read compares the records of a topic that are about as old as the dead letters.
func (s *originSearch) read(ctx context.Context, cluster *kafka.Clients, admin *kadm.Client, topic string) error {
	starts, err := admin.ListOffsetsAfterMilli(ctx, s.oldest, topic)
	if err != nil {
		return err
	}

	for _, start := range starts[topic] {
		if start.Err != nil {
			return start.Err
		}
		part := kafka.TopicPart{Topic: topic, Partition: start.Partition, Start: start.Offset, End: math.MaxInt64}
		if err := cluster.ReadPart(ctx, admin, part, s.compare); err != nil && !errors.Is(err, errEnough) {
			return err
		}
	}
	return nil
}

func (s *originSearch) compare(record *kgo.Record) error {
	f := fingerprintOf(record)
	if f.millis-maxTimestampDisorder.Milliseconds() > s.newest {
		return errEnough
	}
	if !s.wanted[f] {
		return nil
	}

	if first, exists := s.found[f]; !exists {
		s.found[f] = connectapi.Origin{Topic: record.Topic, Partition: record.Partition, Offset: record.Offset}
	} else if first.Topic != record.Topic {
		s.isAmbiguous[f] = true
	}
	return nil
}

// originOf returns the origin of a dead letter that names none, if exactly one topic has its record. s may be nil.
func (s *originSearch) originOf(letter *kgo.Record) (_ connectapi.Origin, isFound bool) {
	if s == nil || Header(letter, "topic") != "" {
		return connectapi.Origin{}, false
	}

	f := fingerprintOf(letter)
	origin, isFound := s.found[f]
	return origin, isFound && !s.isAmbiguous[f]
}
