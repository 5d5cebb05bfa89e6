package deadletter

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// A replayed record becomes the latest one of its key, for all consumers of its topic. If the row was changed or deleted
// meanwhile, that brings its old state back. So a replay first reads what its topics have got since the failures.
//
// The tombstone that follows a delete event does not supersede that, since many sinks drop tombstones. The event is replayed, and
// the tombstone after it again. The value may be unreadable, so such a pair is known by its times.
//
// A truncation supersedes all earlier dead letters of its topic, also those without a key. One that is itself a dead letter is only
// replayed if nothing has followed it.

type digest = [sha256.Size]byte

// FollowsHeader marks a source's record that has the same timestamp as a row that failed before it. Its value is that of the
// header SequenceHeader in the row's dead letter, which grows with each failure.
const (
	FollowsHeader  = "penstock.follows.failure"
	SequenceHeader = "sequence" // after HeaderPrefix
)

// candidate is a dead letter that is to go back to its topic.
type candidate struct {
	id       ID
	origin   connectapi.Origin
	millis   int64
	sequence int64 // 0 for that of a sink
	value    digest

	isTruncation bool
	hasKey       bool

	isOvertaken  bool // by a truncation or, if it is one, by any record
	isFound      bool // the record that failed in a sink was read
	isSuperseded bool // by the records that were read so far
	hasTombstone bool // one has followed at once
}

// maxTombstoneDelay is how much later than a delete event its tombstone can be, in milliseconds.
const maxTombstoneDelay = 1000

// verdicts are what the later records of their topics mean for dead letters.
type verdicts struct {
	withheld       map[ID]Outcome
	needsTombstone map[ID]bool
}

// valueDigest distinguishes a tombstone from an empty value.
func valueDigest(record *kgo.Record) digest {
	if record.Value == nil {
		return digest{}
	}
	return sha256.Sum256(record.Value)
}

// candidates holds the candidates for one topic by their keys.
type candidates map[digest][]*candidate

var errOriginGone = errors.New("the record that failed is not in its topic any more, so later changes of its key may " +
	"be gone too, and a replay could undo them. Use the option force if it should come back")

var errLaterRows = errors.New("it is a truncation, and a replay would also remove the rows that have followed it. " +
	"Use the option force if it should, and then resync the table")

// withheld returns the outcome for a candidate that must not be replayed, after all later records were compared with it.
func (c *candidate) withheld() (_ Outcome, isWithheld bool) {
	isOfSink := c.sequence == 0 && c.origin.Offset >= 0
	switch {
	case c.isOvertaken && c.isTruncation:
		return Outcome{Result: Failed, Err: errLaterRows}, true
	case c.isSuperseded, c.isOvertaken:
		return Outcome{Result: Superseded}, true
	case isOfSink && c.hasKey && !c.isFound:
		return Outcome{Result: Failed, Err: errOriginGone}, true
	}
	return Outcome{}, false
}

// judge finds the dead letters of a request whose topics have a later record with the same key or a later truncation, or may
// have had one.
func (q *Queue) judge(ctx context.Context, request ReplayRequest, target Target) (verdicts, error) {
	byTopic := map[string]candidates{}
	err := q.scanIDs(ctx, request.IDs, func(letter Letter, stored *kgo.Record) {
		record, _ := target.Restore(ctx, stored) // the replay itself reports errors
		if record == nil || request.isRedirected(record) {
			return
		}

		c := &candidate{
			id:     letter.ID,
			origin: letter.Failure.Origin,
			millis: letter.Timestamp.UnixMilli(),
			value:  valueDigest(record),
			hasKey: record.Key != nil,
		}
		c.isTruncation, _ = target.isTruncation(ctx, record) // the same error ends the reading of its topic
		c.sequence, _ = strconv.ParseInt(Header(stored, SequenceHeader), 10, 64)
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
		return verdicts{}, err
	}
	delete(byTopic, "")

	found := verdicts{withheld: map[ID]Outcome{}, needsTombstone: map[ID]bool{}}
	for topic, byKey := range byTopic {
		if err := target.CheckCompare(ctx, topic); err != nil {
			byKey.withholdAll(found.withheld, Outcome{Result: Failed, Topic: topic, Err: err})
			continue
		}

		if err := byKey.readLaterRecords(ctx, target.Cluster, topic, q.comparer(ctx, byKey, target)); err != nil {
			return verdicts{}, fmt.Errorf("nothing was replayed: looking for later records with the same keys in topic %s, "+
				"which the option force leaves out: %w", topic, err)
		}

		for _, sameKey := range byKey {
			for _, c := range sameKey {
				if outcome, isWithheld := c.withheld(); isWithheld {
					found.withheld[c.id] = outcome
				}
				found.needsTombstone[c.id] = c.hasTombstone
			}
		}
	}
	return found, nil
}

// withholdAll withholds the candidates with a key. The others can be replayed without the right to read their topic.
func (byKey candidates) withholdAll(withheld map[ID]Outcome, outcome Outcome) {
	for _, sameKey := range byKey {
		for _, c := range sameKey {
			if c.hasKey {
				withheld[c.id] = outcome
			}
		}
	}
}

// comparer returns a function that updates the candidates of a topic with its next record.
func (q *Queue) comparer(ctx context.Context, byKey candidates, target Target) func(*kgo.Record) error {
	all := slices.Concat(slices.Collect(maps.Values(byKey))...)
	truncations := slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return !c.isTruncation })

	return func(record *kgo.Record) error {
		if record.Key != nil {
			for _, c := range byKey[sha256.Sum256(record.Key)] {
				if c.hasKey {
					q.compare(c, record)
				}
			}
		}

		isTruncation, err := target.isTruncation(ctx, record)
		overtaken := truncations
		if isTruncation {
			overtaken = all
		}
		for _, c := range overtaken {
			c.isOvertaken = c.isOvertaken || c.precedes(record)
		}
		return err
	}
}

// precedes reports whether a candidate may have come before a record. Only offsets tell that within one millisecond.
func (c *candidate) precedes(record *kgo.Record) bool {
	delay := record.Timestamp.UnixMilli() - c.millis
	if c.origin.Offset >= 0 && c.origin.Partition == record.Partition {
		return record.Offset > c.origin.Offset || delay > 0 // the topic may have been created again
	}
	return delay >= 0
}

// isTruncation reports whether a record truncates a table. Such a record has no key.
func (t Target) isTruncation(ctx context.Context, record *kgo.Record) (bool, error) {
	if record.Key != nil || t.IsTruncation == nil {
		return false, nil
	}
	return t.IsTruncation(ctx, record)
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

// compare updates a candidate with the next record that has its key.
func (q *Queue) compare(c *candidate, record *kgo.Record) {
	replayed, isReplay := q.replayedFrom(record)
	if valueDigest(record) == c.value { // it may be the very record that failed, and a replay changes nothing
		c.isFound, c.isSuperseded, c.hasTombstone = c.sequence == 0, false, c.hasTombstone && isReplay
		return
	}
	if isReplay {
		c.isSuperseded = c.isSuperseded || replayed.compare(c.id) > 0
		return
	}

	// A lower offset proves nothing, since the topic may have been created again.
	hasHigherOffset := c.origin.Offset >= 0 && c.origin.Partition == record.Partition && record.Offset > c.origin.Offset
	isMarked := c.sequence > 0 && slices.ContainsFunc(record.Headers, func(header kgo.RecordHeader) bool {
		sequence, _ := strconv.ParseInt(string(header.Value), 10, 64)
		return header.Key == FollowsHeader && sequence >= c.sequence
	})
	delay := record.Timestamp.UnixMilli() - c.millis
	switch isLater := c.isFound || hasHigherOffset || isMarked || delay > 0; {
	case isLater && record.Value == nil && delay <= maxTombstoneDelay:
		c.hasTombstone = true
	case isLater:
		c.isSuperseded = true
	}
}

// replayedFrom returns the dead letter of this queue that a record was.
func (q *Queue) replayedFrom(record *kgo.Record) (id ID, isReplay bool) {
	for _, header := range record.Headers {
		if text, isOurs := strings.CutPrefix(string(header.Value), q.Topic+":"); isOurs && header.Key == replayedHeader {
			id, err := ParseID(text)
			return id, err == nil
		}
	}
	return ID{}, false
}
