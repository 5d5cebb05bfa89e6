package broker

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/internal/txn"
)

// groupConsumer is a member of a consumer group that consumes all the time.
type groupConsumer struct {
	client *kgo.Client

	mu         sync.Mutex
	partitions map[int32]bool  // that are assigned to it
	values     map[string]bool // of the records that it got
}

// joinGroup starts a consumer of one topic.
func joinGroup(t testing.TB, b *Broker, group, topic string, opts ...kgo.Opt) *groupConsumer {
	t.Helper()
	c := &groupConsumer{partitions: map[int32]bool{}, values: map[string]bool{}}
	opts = append([]kgo.Opt{
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.HeartbeatInterval(50 * time.Millisecond),
		kgo.SessionTimeout(5 * time.Second),
		kgo.OnPartitionsAssigned(c.assign),
		kgo.OnPartitionsRevoked(c.revoke),
		kgo.OnPartitionsLost(c.revoke),
	}, opts...)
	c.client = newClient(t, b, opts...)
	go c.consume()
	return c
}

func (c *groupConsumer) assign(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, partitions := range assigned {
		for _, p := range partitions {
			c.partitions[p] = true
		}
	}
}

func (c *groupConsumer) revoke(_ context.Context, _ *kgo.Client, revoked map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, partitions := range revoked {
		for _, p := range partitions {
			delete(c.partitions, p)
		}
	}
}

func (c *groupConsumer) consume() {
	for {
		fetches := c.client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		c.mu.Lock()
		fetches.EachRecord(func(r *kgo.Record) { c.values[string(r.Value)] = true })
		c.mu.Unlock()
	}
}

// assigned returns how many partitions are assigned to the consumer.
func (c *groupConsumer) assigned() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.partitions)
}

// received returns how many different records the consumer got.
func (c *groupConsumer) received() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.values)
}

func TestGroupRebalancesWhenMembersJoinAndLeave(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	admin := newAdmin(t, b)
	createTopic(t, b, "shared", 4)
	produceNumbered(t, b, "shared", 0, 200)

	first := joinGroup(t, b, "g", "shared")
	waitFor(t, "the first member has everything", func() bool { return first.assigned() == 4 && first.received() == 200 })
	second := joinGroup(t, b, "g", "shared")
	waitFor(t, "two members share the partitions", func() bool { return first.assigned() == 2 && second.assigned() == 2 })
	groups, err := admin.DescribeGroups(t.Context(), "g")
	if err != nil || groups["g"].State != "Stable" || len(groups["g"].Members) != 2 {
		t.Fatalf("describing the group: %v, %+v", err, groups)
	}

	second.client.Close()
	waitFor(t, "the remaining member has all partitions", func() bool { return first.assigned() == 4 })
	first.client.Close()
	waitFor(t, "the group is empty", func() bool {
		groups, err := admin.DescribeGroups(t.Context(), "g")
		return err == nil && groups["g"].State == "Empty"
	})

	if _, err := admin.DeleteGroup(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	if _, err := admin.DeleteGroup(t.Context(), "g"); !errors.Is(err, kerr.GroupIDNotFound) {
		t.Fatalf("deleting a group twice: %v", err)
	}
}

func TestStaticMemberComesBackWithoutRebalance(t *testing.T) {
	for _, restarted := range []string{"leader", "follower"} {
		t.Run(restarted, func(t *testing.T) {
			b := startBroker(t, t.TempDir(), nil)
			createTopic(t, b, "static", 2)

			// A leader of franz-go that comes back asks for a rebalance if it would assign the partitions in another way now.
			// The range balancer always assigns them in the same way.
			join := func(instance string) *groupConsumer {
				return joinGroup(t, b, "s", "static", kgo.InstanceID(instance), kgo.Balancers(kgo.RangeBalancer()))
			}
			leader := join("leader")
			waitFor(t, "the first member has both partitions", func() bool { return leader.assigned() == 2 })
			follower := join("follower")
			waitFor(t, "each member has a partition", func() bool { return leader.assigned() == 1 && follower.assigned() == 1 })
			before, _ := b.groups.Describe("s")

			members := map[string]*groupConsumer{"leader": leader, "follower": follower}
			members[restarted].client.Close() // a static member does not leave the group
			replacement := join(restarted)
			waitFor(t, "its replacement has the partition", func() bool { return replacement.assigned() == 1 })

			after, _ := b.groups.Describe("s")
			if after.Generation != before.Generation || len(after.Members) != 2 {
				t.Fatalf("the generation went from %d to %d, with %d members",
					before.Generation, after.Generation, len(after.Members))
			}
		})
	}
}

// restartTwice restarts a broker two times: one start may replay the log, the next one reads what that has
// left in the index.
func restartTwice(t *testing.T, b *Broker, dir string) *Broker {
	t.Helper()
	for range 2 {
		stopBroker(t, b)
		b = startBroker(t, dir, nil)
	}
	return b
}

func TestRestartKeepsTopicsAndOffsets(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	createTopic(t, b, "kept", 3, "cleanup.policy", "compact")
	produceNumbered(t, b, "kept", 0, 30)
	commitOffset(t, b, "simple", "kept", 1, 7)
	topicID, clusterID := b.topics.Get("kept").ID, b.ClusterID()

	b = restartTwice(t, b, dir)

	if b.ClusterID() != clusterID {
		t.Errorf("the cluster id went from %s to %s", clusterID, b.ClusterID())
	}
	kept := b.topics.Get("kept")
	if kept == nil || kept.ID != topicID || kept.Partitions() != 3 || !kept.Config.Compact {
		t.Fatalf("the topic came back as %+v", kept)
	}
	if records := consume(t, b, "kept", 30); len(records) != 30 {
		t.Errorf("%d records came back", len(records))
	}
	if offset, ok := b.groups.FetchOffset("simple", topicID, 1); !ok || offset.Offset != 7 {
		t.Errorf("the committed offset came back as %+v, %v", offset, ok)
	}

	createTopic(t, b, "new", 1)
	newQueue, _ := b.topics.Get("new").Queue(0)
	for p := range int32(3) {
		if q, _ := kept.Queue(p); q == newQueue {
			t.Errorf("queue %d was given to a second topic", newQueue)
		}
	}
}

// Members over TCP can come back after a restart. Members inside the process have ended with it.
func TestRestartKeepsMembersOfOtherProcesses(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	createTopic(t, b, "kept", 3)
	remote := joinGroup(t, b, "remote", "kept")
	local := joinGroup(t, b, "local", "kept", inProcess(b))
	waitFor(t, "both groups are stable", func() bool { return remote.assigned() == 3 && local.assigned() == 3 })
	before, _ := b.groups.Describe("remote")

	b = restartTwice(t, b, dir)

	after, ok := b.groups.Describe("remote")
	if !ok || after.State != "Stable" || after.Generation != before.Generation || len(after.Members) != 1 {
		t.Errorf("the group over TCP came back as %+v", after)
	}
	if g, ok := b.groups.Describe("local"); !ok || g.State != "Empty" || len(g.Members) != 0 {
		t.Errorf("the group inside the process came back as %+v", g)
	}
}

// newProducer returns a producer that asks for its first producer id.
func newProducer(transactionalID string) txn.Producer {
	return txn.Producer{TransactionalID: transactionalID, ProducerID: -1, Epoch: -1}
}

func TestRestartKeepsProducerIDs(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	lastID, err := b.txns.NewProducerID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	before, err := b.txns.InitProducerID(t.Context(), newProducer("tx"), 1000)
	if err != nil {
		t.Fatal(err)
	}

	b = restartTwice(t, b, dir)

	if id, err := b.txns.NewProducerID(t.Context()); err != nil || id <= lastID {
		t.Errorf("producer id %d was given after %d: %v", id, lastID, err)
	}
	after, err := b.txns.InitProducerID(t.Context(), newProducer("tx"), 1000)
	if err != nil || after.ProducerID != before.ProducerID || after.Epoch != before.Epoch+1 {
		t.Errorf("the transactional id came back as %+v after %+v: %v", after, before, err)
	}
}

func TestTransactionalIDFencesEarlierProducers(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	init := func(p txn.Producer) (txn.Producer, error) { return b.txns.InitProducerID(t.Context(), p, 1000) }
	first, err := init(newProducer("t"))
	if err != nil {
		t.Fatal(err)
	}

	second, err := init(newProducer("t"))
	if err != nil || second.ProducerID != first.ProducerID || second.Epoch != first.Epoch+1 {
		t.Fatalf("%+v, then %+v: %v", first, second, err)
	}
	if _, err := init(first); !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("the first producer took the id back: %v", err)
	}

	third, err := init(second)
	if err != nil || third.Epoch != second.Epoch+1 {
		t.Fatalf("%+v, then %+v: %v", second, third, err)
	}
	if repeated, err := init(second); err != nil || repeated.Epoch != third.Epoch {
		t.Fatalf("a repeated request got %+v and not %+v: %v", repeated, third, err)
	}

	other := txn.Producer{TransactionalID: "t", ProducerID: first.ProducerID + 1}
	if _, err := init(other); !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("a producer with another id: %v", err)
	}
	_, err = b.txns.InitProducerID(t.Context(), newProducer("t"), 10_000_000)
	if !errors.Is(err, kerr.InvalidTransactionTimeout) {
		t.Fatalf("too long a timeout: %v", err)
	}
}
