package replicator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/internal/kafkaclient"
)

const dialTimeout = 10 * time.Second

// cluster is the source or the target.
type cluster struct {
	role    string // "source" or "target"
	options []kgo.Opt
	client  *kgo.Client // for requests, and for producing offset syncs
	admin   *kadm.Client

	pool         *kafkaclient.RecordPool
	decompressor kgo.Decompressor
}

// newCluster reads the settings ROLE.cluster.*. It does not connect.
func newCluster(role string, servers []string, config map[string]string) (*cluster, error) {
	prefix := role + ".cluster."
	if len(servers) == 0 {
		return nil, connectapi.ConfigErrorf(prefix+"bootstrap.servers", "name at least one broker as host:port")
	}
	security, err := securityOptions(prefix, config)
	if err != nil {
		return nil, err
	}

	seeds := make([]string, len(servers))
	for i, server := range servers { // Java's clients ignore a prefix such as PLAINTEXT://
		seeds[i] = server[strings.LastIndexByte(server, '/')+1:]
	}
	c := &cluster{role: role, pool: &kafkaclient.RecordPool{}}
	c.options = append(security,
		kgo.SeedBrokers(seeds...),
		kgo.ClientID("penstock-replicator"),
		kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(250*time.Millisecond),
		kgo.MaxDecompressBatchBytes(kafkaclient.MaxDecompressed),
		kgo.WithPools(c.pool),
	)

	c.client, err = kgo.NewClient(append(slices.Clip(c.options), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		return nil, connectapi.ConfigError(prefix+"bootstrap.servers", err)
	}
	c.admin = kadm.NewClient(c.client)
	if c.decompressor, err = kafkaclient.NewDecompressor(c.client); err != nil {
		c.client.Close()
		return nil, err
	}
	return c, nil
}

func securityOptions(prefix string, config map[string]string) ([]kgo.Opt, error) {
	settings := map[string]string{}
	for _, key := range kafkaclient.SecurityKeys {
		if value, isSet := config[prefix+key]; isSet {
			settings[key] = strings.TrimSpace(value)
		}
	}
	if strings.HasPrefix(strings.ToLower(settings[kafkaclient.TokenURLKey]), "file:") {
		return nil, connectapi.ConfigErrorf(prefix+kafkaclient.TokenURLKey,
			"a connector may not send a file of the worker to a broker: use the URL of an identity provider")
	}

	tlsConfig, tlsErr := kafkaclient.TLSSettings(settings)
	options, saslErr := kafkaclient.SASLOptions(settings)
	if err := errors.Join(tlsErr, saslErr); err != nil {
		return nil, connectapi.ConfigErrorf(prefix+"security.protocol", "in the settings %s*: %w", prefix, err)
	}
	dial := kafkaclient.NetworkDialer(settings, tlsConfig, &net.Dialer{Timeout: dialTimeout}, slog.Default())
	return append(options, kgo.Dialer(dial)), nil
}

// check returns a configuration error if the cluster can't be used.
func (c *cluster) check(ctx context.Context) error {
	err := c.client.Ping(ctx)
	if err == nil {
		return nil
	}

	err = fmt.Errorf("connecting to the %s cluster: %w; check the address and the settings %[1]s.cluster.*", c.role, err)
	if !isRefusal(err) {
		err = connectapi.NotConnectedError(err)
	}
	return connectapi.ConfigError(c.role+".cluster.bootstrap.servers", err)
}

// isRefusal reports whether a broker has responded with an error that waiting does not end.
func isRefusal(err error) bool {
	response, ok := errors.AsType[*kerr.Error](err)
	return ok && !response.Retriable
}

// describe returns the current metadata of some topics, or of all. It leaves out those that do not exist.
func (c *cluster) describe(ctx context.Context, topics ...string) (kadm.Metadata, error) {
	metadata, err := c.admin.Metadata(kadm.WithAuthorizedOps(ctx), topics...) // the option bypasses the client's cache
	if err != nil {
		return metadata, fmt.Errorf("listing the topics of the %s cluster: %w", c.role, err)
	}

	for name, topic := range metadata.Topics {
		if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			delete(metadata.Topics, name)
		} else if topic.Err != nil {
			return metadata, fmt.Errorf("describing topic %s of the %s cluster: %w", name, c.role, topic.Err)
		}
	}
	return metadata, nil
}

// topicSpec is how a topic is created.
type topicSpec struct {
	partitions  int
	replication replication
	settings    map[string]*string
}

// ensureTopics creates the topics and partitions that are missing, and waits until the cluster lists them.
func (c *cluster) ensureTopics(ctx context.Context, specs map[string]topicSpec) error {
	pause := backoff.Backoff{First: 20 * time.Millisecond, Max: time.Second}
	for len(specs) > 0 {
		metadata, err := c.describe(ctx, keysOf(specs)...)
		if err != nil {
			return err
		}

		isComplete := true
		for name, spec := range specs {
			switch existing := len(metadata.Topics[name].Partitions); {
			case existing == 0:
				isComplete, err = false, c.createTopic(ctx, name, spec, len(metadata.Brokers))
			case existing < spec.partitions:
				isComplete, err = false, c.addPartitions(ctx, name, spec.partitions)
			}
			if err != nil {
				return err
			}
		}

		if isComplete {
			break
		}
		if err := pause.Wait(ctx); err != nil {
			return fmt.Errorf("waiting for new topics of the %s cluster: %w", c.role, err)
		}
	}
	return nil
}

func (c *cluster) createTopic(ctx context.Context, name string, spec topicSpec, brokers int) error {
	factor := spec.replication.factor
	if !spec.replication.isSet {
		factor = int16(min(int(factor), brokers))
	}

	response, err := c.admin.CreateTopic(ctx, int32(spec.partitions), factor, spec.settings, name)
	switch {
	case err == nil, errors.Is(err, kerr.TopicAlreadyExists):
		return nil
	case errors.Is(err, kerr.InvalidConfig) && len(spec.settings) > 0: // syncSettings applies the others, and names this one
		spec.settings = nil
		return c.createTopic(ctx, name, spec, brokers)
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return fmt.Errorf("creating topic %s: the %s cluster has %d brokers, so lower %s: %w",
			name, c.role, brokers, spec.replication.setting, err)
	}
	return fmt.Errorf("creating topic %s in the %s cluster: %w %s", name, c.role, err, response.ErrMessage)
}

func (c *cluster) addPartitions(ctx context.Context, name string, total int) error {
	responses, err := c.admin.UpdatePartitions(ctx, total, name)
	if err == nil {
		err = responses.Error()
	}
	if err != nil && !errors.Is(err, kerr.InvalidPartitions) { // another task has added them
		return fmt.Errorf("adding partitions to topic %s in the %s cluster: %w", name, c.role, err)
	}
	return nil
}

// ensureOwnTopic creates a topic for offset syncs, checkpoints or heartbeats.
func (c *cluster) ensureOwnTopic(ctx context.Context, name string, r replication) error {
	compacted := map[string]*string{"cleanup.policy": new("compact")}
	return c.ensureTopics(ctx, map[string]topicSpec{name: {1, r, compacted}})
}

// startOffsets are the offsets at which a consumer begins, by topic and partition.
type startOffsets = map[string]map[int32]kgo.Offset

// newConsumer returns a client that reads partitions within bounded memory. It must be read with poll.
func (c *cluster) newConsumer(from startOffsets, options ...kgo.Opt) (*kgo.Client, error) {
	budget := &kafkaclient.FetchBudget{Decompressor: c.decompressor}
	return kgo.NewClient(slices.Concat(c.options, options, []kgo.Opt{
		kgo.ConsumePartitions(from),
		kgo.KeepControlRecords(), // so that a reader gets to the end of a partition that ends with one
		kgo.FetchMaxBytes(kafkaclient.MaxFetchPerBroker),
		kgo.FetchMaxPartitionBytes(kafkaclient.MaxFetchPerPartition),
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.MaxConcurrentFetches(3),
		kgo.WithDecompressor(budget),
		kgo.WithHooks(budget, &kafkaclient.FetchSizer{Limit: kafkaclient.MaxFetchPerBroker}),
	})...)
}

func poll(ctx context.Context, consumer *kgo.Client) kgo.Fetches {
	return kafkaclient.WithoutCuts(consumer.PollFetches(ctx))
}

// bounds returns the start and end offsets of all partitions of some topics.
func (c *cluster) bounds(ctx context.Context, topics ...string) (starts, ends kadm.ListedOffsets, err error) {
	if len(topics) == 0 { // which would stand for all
		return nil, nil, nil
	}

	if starts, err = c.admin.ListStartOffsets(ctx, topics...); err == nil {
		ends, err = c.admin.ListEndOffsets(ctx, topics...)
	}
	if err = cmp.Or(err, starts.Error(), ends.Error()); err != nil {
		return nil, nil, fmt.Errorf("listing offsets of the %s cluster: %w", c.role, err)
	}
	return starts, ends, nil
}

// topicReader reads a topic with one partition in steps.
type topicReader struct {
	cluster *cluster
	topic   string
	next    int64
}

// catchUp calls add for the records that were written since the last call. add must not keep their bytes.
func (r *topicReader) catchUp(ctx context.Context, add func(*kgo.Record)) error {
	metadata, err := r.cluster.describe(ctx, r.topic)
	if err != nil || len(metadata.Topics) == 0 {
		return err
	}
	starts, ends, err := r.cluster.bounds(ctx, r.topic)
	if err != nil {
		return err
	}

	start, end := starts[r.topic][0].Offset, ends[r.topic][0].Offset
	if r.next < start || r.next > end {
		r.next = start
	}
	if r.next == end {
		return nil
	}
	consumer, err := r.cluster.newConsumer(startOffsets{r.topic: {0: kgo.NewOffset().At(r.next)}})
	if err != nil {
		return err
	}
	defer consumer.Close()

	for r.next < end {
		fetches := poll(ctx, consumer)
		fetches.EachRecord(func(record *kgo.Record) {
			if r.next = record.Offset + 1; !record.Attrs.IsControl() {
				add(record)
			}
		})
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("reading topic %s of the %s cluster: %w", r.topic, r.cluster.role, err)
		}
	}
	return nil
}
