package deadletter

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// A replayed record becomes the latest one of its key, for all consumers of its topic. If the row was changed or deleted
// meanwhile, that brings its old state back. So a replay first reads what its topics have got since the failures.

type digest = [sha256.Size]byte

// candidate is a dead letter with a key that is to go back to its topic.
type candidate struct {
	id     ID
	origin connectapi.Origin // without an offset, millis tells where in the topic the record belongs
	millis int64
	value  digest
}

// candidates holds the candidates for one topic by their keys.
type candidates map[digest][]candidate

// findSuperseded returns the dead letters of a request whose topics have a later record with the same key.
func (q *Queue) findSuperseded(ctx context.Context, request ReplayRequest, target Target) (map[ID]bool, error) {
	byTopic := map[string]candidates{}
	err := q.scanIDs(ctx, request.IDs, func(letter Letter, stored *kgo.Record) {
		record, _ := target.Restore(ctx, stored) // the replay itself reports errors
		if record == nil || record.Key == nil || request.isRedirected(record) {
			return
		}

		c := candidate{letter.ID, letter.Failure.Origin, letter.Timestamp.UnixMilli(), sha256.Sum256(record.Value)}
		if !record.Timestamp.IsZero() {
			c.millis = record.Timestamp.UnixMilli()
		}
		topic, key := request.topicOf(record), sha256.Sum256(record.Key)
		if byTopic[topic] == nil {
			byTopic[topic] = candidates{}
		}
		byTopic[topic][key] = append(byTopic[topic][key], c)
	})
	if err != nil {
		return nil, err
	}
	delete(byTopic, "")

	superseded := map[ID]bool{}
	for topic, byKey := range byTopic {
		err := byKey.readLaterRecords(ctx, target.Cluster, topic, func(record *kgo.Record) error {
			for _, c := range byKey[sha256.Sum256(record.Key)] {
				superseded[c.id] = superseded[c.id] || q.supersedes(record, c)
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("nothing was replayed: looking for later records with the same keys in topic %s, "+
				"which the option force leaves out: %w", topic, err)
		}
	}
	return superseded, nil
}

// readLaterRecords reads a topic from where the first candidate belongs.
func (byKey candidates) readLaterRecords(
	ctx context.Context, cluster *kafka.Clients, topic string, each func(*kgo.Record) error,
) error {
	client, err := cluster.Raw("dead-letter-check")
	if err != nil {
		return err
	}
	defer client.Close()
	if isMissing, err := kafka.IsTopicMissing(ctx, client, topic); isMissing || err != nil {
		return err
	}

	since := int64(math.MaxInt64)
	for _, sameKey := range byKey {
		for _, c := range sameKey {
			since = min(since, max(c.millis, 0))
		}
	}
	admin := kadm.NewClient(client)
	starts, err := admin.ListOffsetsAfterMilli(ctx, since, topic)
	if err == nil {
		err = starts.Error()
	}

	starts.Each(func(start kadm.ListedOffset) {
		if err == nil {
			part := kafka.TopicPart{Topic: topic, Partition: start.Partition, Start: start.Offset, End: math.MaxInt64}
			err = cluster.ReadPart(ctx, admin, part, each)
		}
	})
	return err
}

// supersedes reports whether a record with the key of a candidate is a later one.
func (q *Queue) supersedes(record *kgo.Record, c candidate) bool {
	if sha256.Sum256(record.Value) == c.value {
		return false // it may be the very record that failed
	}

	for _, header := range record.Headers {
		if text, isOurs := strings.CutPrefix(string(header.Value), q.Topic+":"); isOurs && header.Key == replayedHeader {
			replayed, _ := ParseID(text)
			return replayed.compare(c.id) > 0
		}
	}

	if c.origin.Offset >= 0 && c.origin.Partition == record.Partition {
		return record.Offset > c.origin.Offset
	}
	return record.Timestamp.UnixMilli() >= c.millis
}
