package clusters

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestMain(m *testing.M) { testenv.Main(m) }

const patience = 90 * time.Second

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster is a Kafka cluster of any make, with a client.
type cluster struct {
	t      *testing.T
	addr   string
	client *kgo.Client
	admin  *kadm.Client
}

func clusterAt(t *testing.T, addr string) *cluster {
	c := &cluster{t: t, addr: addr}
	c.client = c.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	c.admin = kadm.NewClient(c.client)
	return c
}

func (c *cluster) newClient(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(c.addr), kgo.MetadataMinAge(20*time.Millisecond), kgo.DisableClientMetrics())
	client, err := kgo.NewClient(options...)
	must(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

// startBroker starts our broker alone.
func startBroker(t *testing.T) (*testenv.Broker, *cluster) {
	broker := testenv.NewBroker(t)
	broker.Start(t)
	return broker, clusterAt(t, broker.Addr)
}

// startServer starts a server with the replicator, and further settings.
func startServer(t *testing.T, settings ...string) (*testenv.Penstock, *cluster) {
	s := start(t, testenv.NewPenstock(t, []string{"replicator"}), settings...)
	return s, clusterAt(t, s.Broker)
}

func start(t *testing.T, s *testenv.Penstock, settings ...string) *testenv.Penstock {
	file := filepath.Join(s.Dir, "penstock.properties")
	must(t, os.WriteFile(file, []byte("offset.flush.interval.ms=200\n"+strings.Join(settings, "\n")), 0o600))
	s.Args = append(s.Args, "--config", file)
	s.Start(t)
	return s
}

// example returns the path of a copy of an example, in which texts are replaced in pairs.
func example(t *testing.T, name string, replacements ...string) string {
	text, err := os.ReadFile(filepath.Join(testenv.Root(), "examples", name))
	must(t, err)

	path := filepath.Join(t.TempDir(), filepath.Base(name))
	must(t, os.WriteFile(path, []byte(strings.NewReplacer(replacements...).Replace(string(text))), 0o600))
	return path
}

// apply runs penstock connector apply.
func apply(t *testing.T, s *testenv.Penstock, path string) {
	bin, err := testenv.Build()
	must(t, err)

	command := exec.Command(filepath.Join(bin, "penstock"), "connector", "apply", "-f", path, "--url", s.REST)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// awaitStatus waits until a connector's status has a text.
func awaitStatus(t *testing.T, s *testenv.Penstock, name, text string) {
	t.Helper()
	testenv.Eventually(t, patience, "the status of "+name+" has "+text, func() bool {
		return strings.Contains(get(t, s, "/connectors/"+name+"/status"), text)
	})
}

func get(t *testing.T, s *testenv.Penstock, path string) string {
	var body json.RawMessage
	_ = s.Client().Get(t.Context(), path, &body) // the callers wait for a text
	return string(body)
}

// createTopic takes settings in pairs.
func (c *cluster) createTopic(topic string, partitions int32, pairs ...string) {
	settings := map[string]*string{}
	for i := 0; i < len(pairs); i += 2 {
		settings[pairs[i]] = &pairs[i+1]
	}
	_, err := c.admin.CreateTopic(c.t.Context(), partitions, 1, settings, topic)
	must(c.t, err)
}

// produce writes the numbers from first up to end into a partition.
func (c *cluster) produce(topic string, partition int32, first, end int) {
	c.t.Helper()
	var records []*kgo.Record
	for i := first; i < end; i++ {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(strconv.Itoa(i))})
	}
	must(c.t, c.client.ProduceSync(c.t.Context(), records...).FirstErr())
}

// readUntil reads the committed records of a partition from an offset, up to one for which isLast holds.
func (c *cluster) readUntil(topic string, partition int32, from int64, isLast func(*kgo.Record) bool) (records []*kgo.Record) {
	c.t.Helper()
	consumer := c.newClient(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.MetadataMaxAge(200*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(from)}}))
	defer consumer.Close()

	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for ctx.Err() == nil {
		for _, record := range consumer.PollFetches(ctx).Records() {
			if records = append(records, record); isLast(record) {
				return records
			}
		}
	}
	c.t.Fatalf("partition %d of %s lacks the awaited record; it has %d others", partition, topic, len(records))
	return nil
}

// readTo returns the values of a partition from an offset, up to a value.
func (c *cluster) readTo(topic string, partition int32, from int64, last any) (values []string) {
	c.t.Helper()
	isLast := func(r *kgo.Record) bool { return string(r.Value) == fmt.Sprint(last) }
	for _, record := range c.readUntil(topic, partition, from, isLast) {
		values = append(values, string(record.Value))
	}
	return values
}

// expectNumbers checks that a partition has the numbers from first up to end in order, from an offset on. Some may come
// again; it returns how many.
func (c *cluster) expectNumbers(topic string, partition int32, from int64, first, end int) (repeated int) {
	c.t.Helper()
	next := first
	for _, value := range c.readTo(topic, partition, from, end-1) {
		switch n, _ := strconv.Atoi(value); {
		case n > next:
			c.t.Fatalf("partition %d of %s lacks the numbers from %d to %d", partition, topic, next, n-1)
		case n == next:
			next++
		default:
			repeated++
		}
	}
	return repeated
}

// commit commits an offset of partition 0.
func (c *cluster) commit(group, topic string, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	must(c.t, c.admin.CommitAllOffsets(c.t.Context(), group, offsets))
}

// committed returns a group's offset of partition 0, or -1.
func (c *cluster) committed(group, topic string) int64 {
	offsets, _ := c.admin.FetchOffsets(c.t.Context(), group)
	if offset, ok := offsets.Lookup(topic, 0); ok {
		return offset.At
	}
	return -1
}

func (c *cluster) awaitCommitted(group, topic string, want int64) {
	c.t.Helper()
	testenv.Eventually(c.t, patience, fmt.Sprint("group ", group, " is at ", want), func() bool {
		return c.committed(group, topic) == want
	})
}

// awaitSettings waits until a topic has settings, which are given in pairs.
func (c *cluster) awaitSettings(topic string, pairs ...string) {
	c.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		testenv.Eventually(c.t, patience, topic+" has "+pairs[i]+"="+pairs[i+1], func() bool {
			resources, _ := c.admin.DescribeTopicConfigs(c.t.Context(), topic)
			resource, _ := resources.On(topic, nil)
			return slices.ContainsFunc(resource.Configs, func(s kadm.Config) bool {
				return s.Key == pairs[i] && s.MaybeValue() == pairs[i+1]
			})
		})
	}
}

// replication returns the configuration of a replicator with short intervals. Further settings come in pairs.
func replication(from, to *cluster, pairs ...string) map[string]string {
	config := map[string]string{
		"connector.class":                  "replicator",
		"topics":                           ".*orders",
		"source.cluster.alias":             "east",
		"source.cluster.bootstrap.servers": from.addr,
		"target.cluster.alias":             "west",
		"target.cluster.bootstrap.servers": to.addr,
		"sync.group.offsets.enabled":       "true",
	}
	for _, job := range []string{"refresh.topics", "sync.topic.configs", "emit.checkpoints", "sync.group.offsets"} {
		config[job+".interval.seconds"] = "1"
	}
	for i := 0; i < len(pairs); i += 2 {
		config[pairs[i]] = pairs[i+1]
	}
	return config
}
