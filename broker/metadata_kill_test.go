package broker

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// acknowledgedMetadata is what a broker has acknowledged of topics and committed offsets.
type acknowledgedMetadata struct {
	topics map[string]bool // false: the topic was deleted
	offset int64           // the last one that was committed; it only grows
}

const committedTopic = "r0-0" // the first topic that is created

func TestAcknowledgedTopicsAndOffsetsSurviveKills(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	dir := t.TempDir()
	p := startProcess(t, dir, reservedAddr())
	addr := p.addr
	defer func() { p.kill() }()

	acknowledged := &acknowledgedMetadata{topics: map[string]bool{}, offset: -1}
	for round := range 6 {
		var changes atomic.Int64
		done := make(chan struct{})
		go func() {
			defer close(done)
			acknowledged.change(t, addr, round, &changes)
		}()
		enough := int64(10 + rand.IntN(20))
		waitFor(t, "some changes are acknowledged", func() bool { return changes.Load() >= enough })

		p.kill()
		<-done
		p = startProcess(t, dir, addr)
		acknowledged.check(t, addr)
	}

	p.stop(t)
	p = startProcess(t, dir, addr)
	acknowledged.check(t, addr)
}

// change creates topics, commits offsets and deletes topics until there is an error.
func (a *acknowledgedMetadata) change(t *testing.T, addr string, round int, changes *atomic.Int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.RequestRetries(0), kgo.RetryTimeout(5*time.Second))
	if err != nil {
		t.Error(err)
		return
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	for i := 0; ; i++ {
		topic := fmt.Sprintf("r%d-%d", round, i)
		if _, err := admin.CreateTopic(ctx, 3, 1, nil, topic); err != nil {
			return
		}
		a.topics[topic] = true

		if i%2 == 1 {
			offset := int64(round*100_000 + i)
			offsets := kadm.Offsets{}
			offsets.AddOffset(committedTopic, 0, offset, -1)
			if err := admin.CommitAllOffsets(ctx, "g", offsets); err != nil {
				return
			}
			a.offset = offset
		}
		if i%3 == 2 {
			if _, err := admin.DeleteTopic(ctx, topic); err != nil {
				delete(a.topics, topic) // it may be there or not
				return
			}
			a.topics[topic] = false
		}
		changes.Add(1)
	}
}

// check compares what a broker has with what was acknowledged.
func (a *acknowledgedMetadata) check(t *testing.T, addr string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)

	topics, err := admin.ListTopics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for topic, want := range a.topics {
		if topics.Has(topic) != want {
			t.Errorf("topic %s exists: %v, acknowledged was %v", topic, topics.Has(topic), want)
		}
	}
	for topic := range topics {
		ends, err := admin.ListEndOffsets(t.Context(), topic)
		if err != nil || ends.Error() != nil || len(ends[topic]) != 3 {
			t.Errorf("topic %s has %d of 3 partitions: %v, %v", topic, len(ends[topic]), err, ends.Error())
		}
	}

	offsets, err := admin.FetchOffsets(t.Context(), "g")
	if offset, _ := offsets.Lookup(committedTopic, 0); err != nil || offset.At < a.offset {
		t.Errorf("the committed offset is %d, %d was acknowledged: %v", offset.At, a.offset, err)
	}
}
