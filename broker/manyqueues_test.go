package broker

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const million = 1_000_000

func TestCreatingAMillionPartitionsAtOnceIsRefused(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "t", 1)
	create := emptyRequest(kmsg.CreateTopics, 5).(*kmsg.CreateTopicsRequest)
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: million, ReplicationFactor: 1}}
	grow := emptyRequest(kmsg.CreatePartitions, 3).(*kmsg.CreatePartitionsRequest)
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: million}}

	c := dial(t, b)
	created := c.mustRequest(create).(*kmsg.CreateTopicsResponse).Topics[0]
	grown := c.mustRequest(grow).(*kmsg.CreatePartitionsResponse).Topics[0]

	const hint = "the limit is 10000 at once; ask in steps"
	if created.ErrorCode != kerr.PolicyViolation.Code || !strings.Contains(*created.ErrorMessage, hint) {
		t.Errorf("creating returned %+v", created)
	}
	if grown.ErrorCode != kerr.PolicyViolation.Code || !strings.Contains(*grown.ErrorMessage, hint) {
		t.Errorf("growing returned %+v", grown)
	}
	if n := countPartitionsOf(b); n != 1 {
		t.Errorf("the broker has %d partitions", n)
	}
}

func countPartitionsOf(b *Broker) (n int32) {
	for _, t := range b.topics.All() {
		n += t.Partitions()
	}
	return n
}

// TestRequestThatNamesAMillionPartitionsEndsOnlyItsConnection also checks that the broker does not decode the request.
func TestRequestThatNamesAMillionPartitionsEndsOnlyItsConnection(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "t", 1)
	other := dial(t, b)

	for _, req := range requestsForAMillionPartitions() {
		name, c := kmsg.NameForKey(req.Key()), dial(t, b)
		encoded := c.encode(req)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := c.write(encoded)
		if err == nil {
			_, err = c.read()
		}
		runtime.ReadMemStats(&after)

		if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection was not closed: %v", name, err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 32<<20 {
			t.Errorf("%s of %d bytes: the broker has allocated %d", name, len(encoded), allocated)
		}
		if p := other.produce(newProduceRequest(9, -1, "t", smallBatch(t))); p.ErrorCode != 0 {
			t.Errorf("after %s, another client gets error %d", name, p.ErrorCode)
		}
	}
}

func requestsForAMillionPartitions() []kmsg.Request {
	produce := newProduceRequest(9, -1, "t", nil)
	produce.Topics[0].Partitions = make([]kmsg.ProduceRequestTopicPartition, million)
	fetch := newFetchRequest("t", 0, 0)
	fetch.Topics[0].Partitions = make([]kmsg.FetchRequestTopicPartition, million)
	list := newListOffsetsRequest(6, "t", 0, -1)
	list.Topics[0].Partitions = make([]kmsg.ListOffsetsRequestTopicPartition, million)

	commit := emptyRequest(kmsg.OffsetCommit, 8).(*kmsg.OffsetCommitRequest)
	commit.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, million)},
	}
	return []kmsg.Request{produce, fetch, list, commit}
}
