package clusters

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long It runs a hand-written connector with real servers.
func TestReplicatorPassesTheAcceptanceSuite(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	bin, err := testenv.Build("replicator")
	must(t, err)
	_, c := startBroker(t)
	c.createTopic("orders", 1)

	acceptance.Run(t, acceptance.Source{
		Binary:    filepath.Join(bin, "plugins", "penstock-connector-replicator"),
		Connector: "replicator-source",
		Config:    replication(c, c),
		Wrong:     replication(c, c, "topics", "("),
		WrongKey:  "topics",
		Produce:   func(_ *testing.T, from, n int) { c.produce("orders", 0, from, from+n) },
		Want:      strconv.Itoa,
		Text:      func(row *connectapi.RawRow) (string, error) { return string(row.Value.Encoded()), nil },
	})

	if topics, err := c.admin.ListTopics(t.Context()); err != nil || topics.Has("east.east.orders") {
		t.Errorf("within one cluster, copies were copied: %v, %v", topics.Names(), err)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestGroupResumesExactlyAfterAFailoverWithTheExample(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	broker, east := startBroker(t)
	server, west := startServer(t)
	east.createTopic("orders", 1)
	east.produce("orders", 0, 0, 1000)
	deleteBefore(east, "orders", 300)
	east.commit("shop", "orders", 777)

	apply(t, server, example(t, "replicator/standby.yaml", "127.0.0.1:19092", east.addr, "127.0.0.1:9092", west.addr))
	west.awaitCommitted("shop", "east.orders", 477)
	broker.Kill()

	if repeated := west.expectNumbers("east.orders", 0, 477, 777, 1000); repeated > 0 {
		t.Errorf("the group reads %d records again", repeated)
	}
	west.readUntil("heartbeats", 0, 0, func(r *kgo.Record) bool { return string(r.Key) == "\x00\x04east\x00\x04west" })
}

func deleteBefore(c *cluster, topic string, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	responses, err := c.admin.DeleteRecords(c.t.Context(), offsets)
	must(c.t, err)
	must(c.t, responses.Error())
}

func TestRecordsSettingsAndGroupsAreCopied(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	_, east := startBroker(t)
	server, west := startServer(t)

	expectReplication(t, server, east, west)
}

// expectReplication checks what a replicator on a server copies from east to west.
func expectReplication(t *testing.T, server *testenv.Penstock, east, west *cluster, settings ...string) {
	ctx := t.Context()
	east.createTopic("orders", 2, "retention.ms", "-1", "retention.bytes", "123456789")
	sent := []*kgo.Record{
		{Key: []byte{0xff, 0}, Value: []byte{0xfe}, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{0xff}}, {Key: "h"}}},
		{Key: []byte{}, Value: nil, Headers: []kgo.RecordHeader{{Key: "", Value: []byte{}}}},
		{Key: nil, Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "h"}}},
		{Key: []byte{}, Value: nil},
		{Key: nil, Value: []byte{}},
		{Value: []byte(strings.Repeat("large", 150_000))},
	}
	for i, record := range sent {
		record.Topic, record.Partition, record.Timestamp = "orders", 1, time.UnixMilli(1_700_000_000_000-int64(i))
	}
	must(t, east.client.ProduceSync(ctx, sent...).FirstErr())
	produceInTransaction(east, "aborted", kgo.TryAbort)
	produceInTransaction(east, "0", kgo.TryCommit)
	east.produce("orders", 0, 1, 10)

	server.Create(t, "copy", replication(east, west, append(settings, "tasks.max", "2")...))

	copies := west.readUntil("east.orders", 1, 0, func(r *kgo.Record) bool { return len(r.Value) > 1000 })
	if !slices.EqualFunc(sent, copies, func(a, b *kgo.Record) bool { return describe(a) == describe(b) }) {
		t.Errorf("%d records differ from those that were sent; the first is %s", len(copies), describe(copies[0]))
	}
	if got := strings.Join(west.readTo("east.orders", 0, 0, 9), ""); got != "0123456789" {
		t.Errorf("around transactions, the copy has %s", got)
	}
	west.awaitSettings("east.orders", "retention.ms", "-1", "retention.bytes", "123456789")

	// Later changes follow.
	changes := []kadm.AlterConfig{{Name: "retention.ms", Value: new("9000000000000")}, {Op: kadm.DeleteConfig, Name: "retention.bytes"}}
	_, err := east.admin.AlterTopicConfigs(ctx, changes, "orders")
	must(t, err)
	expectGroupsOnlyMoveForwardWhenIdle(t, east, west)
	west.awaitSettings("east.orders", "retention.ms", "9000000000000", "retention.bytes", "-1")

	_, err = east.admin.UpdatePartitions(ctx, 3, "orders")
	must(t, err)
	testenv.Eventually(t, patience, "the new partition takes a record", func() bool {
		east.client.ForceMetadataRefresh()
		return east.client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: 2, Value: []byte("0")}).FirstErr() == nil
	})
	east.createTopic("late-orders", 1)
	east.produce("late-orders", 0, 0, 1)
	west.expectNumbers("east.orders", 2, 0, 0, 1)
	west.expectNumbers("east.late-orders", 0, 0, 0, 1)
}

func describe(r *kgo.Record) string {
	return fmt.Sprintf("%#v %t %q %#v %d", r.Key, r.Value == nil, r.Value, append([]kgo.RecordHeader{}, r.Headers...), r.Timestamp.UnixMilli())
}

func produceInTransaction(c *cluster, value string, end kgo.TransactionEndTry) {
	producer := c.newClient(kgo.TransactionalID(value), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(c.t, producer.BeginTransaction())
	must(c.t, producer.ProduceSync(c.t.Context(), &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr())
	must(c.t, producer.EndTransaction(c.t.Context(), end))

	testenv.Eventually(c.t, patience, "the transaction has its marker", func() bool {
		stable, _ := c.admin.ListCommittedOffsets(c.t.Context(), "orders")
		offset, _ := stable.Lookup("orders", 0)
		return offset.Offset == map[kgo.TransactionEndTry]int64{kgo.TryAbort: 2, kgo.TryCommit: 4}[end]
	})
}

// expectGroupsOnlyMoveForwardWhenIdle needs a topic whose offset 10 is 7 in the copy.
func expectGroupsOnlyMoveForwardWhenIdle(t *testing.T, east, west *cluster) {
	member := west.newClient(kgo.ConsumerGroup("active"), kgo.ConsumeTopics("east.orders"), kgo.DisableAutoCommit())
	must(t, member.PollRecords(t.Context(), 1).Err())
	west.commit("ahead", "east.orders", 9)

	for _, group := range []string{"active", "ahead", "idle"} {
		east.commit(group, "orders", 10)
	}
	west.awaitCommitted("idle", "east.orders", 7)
	east.commit("idle", "orders", 11) // so a whole round has seen all groups
	west.awaitCommitted("idle", "east.orders", 8)

	if active, ahead := west.committed("active", "east.orders"), west.committed("ahead", "east.orders"); active != -1 || ahead != 9 {
		t.Errorf("the group with a member is at %d, and the one that was ahead at %d", active, ahead)
	}
}

//tier:long It runs a hand-written connector with real servers.
func TestActiveClustersGetEachRecordOnce(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	eastServer, east := startServer(t)
	westServer, west := startServer(t)

	expectActiveActive(t, eastServer, westServer, east, west)
}

// expectActiveActive copies in both directions: orders by the default policy, and carts under the same name.
func expectActiveActive(t *testing.T, eastServer, westServer *testenv.Penstock, east, west *cluster) {
	for _, c := range []*cluster{east, west} {
		c.createTopic("orders", 1)
		c.createTopic("carts", 1)
	}
	back := []string{"source.cluster.alias", "west", "target.cluster.alias", "east"}
	identity := []string{"topics", "carts", "replication.policy.class", "IdentityReplicationPolicy", "connector.class", "replicator-source"}
	westServer.Create(t, "orders", replication(east, west))
	westServer.Create(t, "carts", replication(east, west, identity...))
	eastServer.Create(t, "orders", replication(west, east, back...))
	eastServer.Create(t, "carts", replication(west, east, slices.Concat(back, identity)...))

	// An echo of a record would arrive before the next one.
	for i := range 6 {
		from, to, alias := east, west, "east"
		if i%2 == 1 {
			from, to, alias = west, east, "west"
		}
		from.produce("orders", 0, i, i+1)
		from.produce("carts", 0, i, i+1)

		to.readTo(alias+".orders", 0, 0, i)
		if got := to.readTo("carts", 0, 0, i); len(got) != i+1 {
			t.Fatalf("carts has %v", got)
		}
	}

	// Once a heartbeat was copied, the topics have been listed again.
	for alias, c := range map[string]*cluster{"east": west, "west": east} {
		c.readUntil(alias+".heartbeats", 0, 0, func(*kgo.Record) bool { return true })
		topics, err := c.admin.ListTopics(t.Context())
		must(t, err)
		if topics.Has("east.west.orders") || topics.Has("west.east.orders") {
			t.Errorf("a topic has come back: %v", topics.Names())
		}
	}
}

func TestReplicatorReportsLossOutageAndRecreationAtTheSource(t *testing.T) {
	tier.In(t, tier.Chaos)
	broker, east := startBroker(t)
	server, west := startServer(t)
	east.createTopic("orders", 1)
	east.produce("orders", 0, 0, 10)
	server.Create(t, "copy", replication(east, west, "admin.timeout.ms", "3000"))
	west.expectNumbers("east.orders", 0, 0, 0, 10)

	must(t, server.Client().Do(t.Context(), http.MethodPut, "copy", "/stop"))
	awaitStatus(t, server, "copy", `"tasks":[]`)
	east.produce("orders", 0, 10, 30)
	deleteBefore(east, "orders", 20)
	must(t, server.Client().Do(t.Context(), http.MethodPut, "copy", "/resume"))
	awaitStatus(t, server, "copy", "has deleted the offsets 10 to 19")

	broker.Hang(t)
	awaitStatus(t, server, "copy", "a cluster: listing the topics of the source cluster")
	broker.Continue(t)
	west.expectNumbers("east.orders", 0, 10, 20, 30)

	// The new topic is longer than the old one, so only its id tells them apart.
	_, err := east.admin.DeleteTopic(t.Context(), "orders")
	must(t, err)
	east.createTopic("orders", 1)
	clusterAt(t, east.addr).produce("orders", 0, 30, 100)
	west.expectNumbers("east.orders", 0, 10, 20, 100)
}

func TestACopyWithItsTopicsNameOnlyGetsChangedSettings(t *testing.T) {
	tier.In(t, tier.Oracle)
	_, east := startBroker(t)
	server, west := startServer(t)
	east.createTopic("orders", 1, "retention.ms", "111111111")
	server.Create(t, "copy", replication(east, west,
		"replication.policy.class", "IdentityReplicationPolicy", "sync.topic.configs.interval.seconds", "1"))
	set := func(c *cluster, name, value string) {
		_, err := c.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, "orders")
		must(t, err)
	}
	west.awaitSettings("orders", "retention.ms", "111111111")
	set(east, "retention.bytes", "1000000001") // its arrival shows that the job has run
	west.awaitSettings("orders", "retention.bytes", "1000000001")

	set(west, "retention.ms", "222222222")
	set(east, "retention.bytes", "1000000002")

	west.awaitSettings("orders", "retention.bytes", "1000000002", "retention.ms", "222222222")
}

func TestADeletedCopyIsMadeAgain(t *testing.T) {
	tier.In(t, tier.Chaos)
	_, east := startBroker(t)
	server, west := startServer(t)
	east.createTopic("orders", 1)
	east.produce("orders", 0, 0, 10)
	server.Create(t, "copy", replication(east, west))
	west.expectNumbers("east.orders", 0, 0, 0, 10)

	_, err := west.admin.DeleteTopic(t.Context(), "east.orders")
	must(t, err)

	awaitStatus(t, server, "copy", "has a copy that was deleted")
	clusterAt(t, west.addr).expectNumbers("east.orders", 0, 0, 0, 10)
}

func TestReplicatorLosesNothingInKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	east := clusterAt(t, testenv.StartKafka(t))
	east.createTopic("orders", 2)
	end := 0

	for _, exactlyOnce := range []string{"disabled", "enabled"} {
		t.Run("exactly once "+exactlyOnce, func(t *testing.T) {
			random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
			server, west := startServer(t, "exactly.once.source.support="+exactlyOnce)
			server.Create(t, "copy", replication(east, west, "tasks.max", "2"))

			for kill := range tier.Kills(5, 50) {
				for range 1 + random.IntN(20) {
					east.produce("orders", 0, end, end+200)
					east.produce("orders", 1, end, end+200)
					end += 200
				}

				if pid := pluginOf(server); kill%5 == 0 && pid > 0 {
					must(t, syscall.Kill(pid, syscall.SIGKILL))
				} else {
					server.Kill()
					server.Start(t)
				}
				west.readTo("east.orders", 0, 0, max(end-1-random.IntN(2000), 0))
			}

			repeated := west.expectNumbers("east.orders", 0, 0, 0, end) + west.expectNumbers("east.orders", 1, 0, 0, end)
			t.Logf("%d of %d records came again", repeated, 2*end)
			if exactlyOnce == "enabled" && repeated > 0 {
				t.Fail()
			}

			for i := range 5 {
				group, offset := fmt.Sprint(exactlyOnce, i), random.IntN(end)
				east.commit(group, "orders", int64(offset))
				testenv.Eventually(t, patience, "the group is copied", func() bool { return west.committed(group, "east.orders") >= 0 })
				again := west.expectNumbers("east.orders", 0, west.committed(group, "east.orders"), offset, end)
				t.Logf("a group at %d reads %d records again", offset, again)
			}
		})
	}
}

// pluginOf returns the id of a server's process of the replicator, or 0.
func pluginOf(s *testenv.Penstock) int {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", s.PID()))
	for _, file := range files {
		children, _ := os.ReadFile(file) // empty if the thread has exited
		for child := range strings.FieldsSeq(string(children)) {
			if program, _ := os.Readlink("/proc/" + child + "/exe"); strings.HasSuffix(program, "replicator") {
				pid, _ := strconv.Atoi(child)
				return pid
			}
		}
	}
	return 0
}
