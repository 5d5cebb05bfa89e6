package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
	"github.com/penstockio/penstock/internal/kafkaclient"
	"github.com/penstockio/penstock/internal/sandbox"
	"github.com/penstockio/penstock/runtime/budget"
)

// MaxDecompressed is how many bytes a fetched batch may have after it is decompressed, in every client of a worker.
const MaxDecompressed = kafkaclient.MaxDecompressed

// defaultMaxBatchBytes limits a batch that is produced. max.request.size replaces it for the records of connectors.
const defaultMaxBatchBytes = 16 << 20

// How much a consumer fetches at a time, unless fetch.max.bytes and max.partition.fetch.bytes are set. A larger batch
// comes nevertheless, alone. Kafka's consumers take up to 50 MB from a broker. That would make reading slower here: the
// records of a megabyte are still in the CPU's cache when they are converted.
const (
	maxFetchPerPartition = kafkaclient.MaxFetchPerPartition
	maxFetchPerBroker    = kafkaclient.MaxFetchPerBroker
)

// maxRequestBytes limits requests and their answers. It is Kafka's default of socket.request.max.bytes.
const maxRequestBytes = 100 << 20

// Dialer opens a connection to a broker. Inside `penstock server` there is one that reaches the bundled broker without
// the network.
type Dialer func(ctx context.Context, network, host string) (net.Conn, error)

// Config is how a worker reaches its cluster.
type Config struct {
	Bootstrap []string          // brokers, as host:port
	ClientID  string            // begins every client's id
	Props     map[string]string // the worker's configuration: client settings, also below producer., consumer. and admin.
	Dialer    Dialer            // nil: the network

	Watcher topicwatch.Watcher // of the broker that Dialer reaches; may be nil
	Sandbox *sandbox.Policy    // for the connections of clients with an owner; may be nil
}

// Clients makes Kafka clients. It is safe for concurrent use. Whoever gets a client closes it.
type Clients struct {
	cfg          Config
	log          *slog.Logger
	records      *kafkaclient.RecordPool
	decompressor kgo.Decompressor
	topicLists   *topicLists
	account      *budget.Account // see ChargedTo
	owner        string          // see OwnedBy
}

// New returns the clients of a worker, or an error if the configuration is wrong. It does not connect.
func New(cfg Config, log *slog.Logger) (*Clients, error) {
	cfg.Bootstrap = SplitList(strings.Join(cfg.Bootstrap, ",")) // an empty address would be port 9092 of this machine
	if len(cfg.Bootstrap) == 0 {
		return nil, errors.New("bootstrap.servers is empty: name at least one broker as host:port")
	}

	// The first client checks the configuration, and has the decompressor that ours wraps.
	c := &Clients{cfg: cfg, log: log, records: &kafkaclient.RecordPool{}}
	c.topicLists = &topicLists{byKey: map[listKey]*sharedList{}}
	client, err := c.newClient("check", nil, kgo.WithPools(c.records))
	if err != nil {
		return nil, err
	}
	defer client.Close()

	c.decompressor, err = kafkaclient.NewDecompressor(client)
	return c, err
}

// Watcher returns the watcher of the bundled broker, or nil if the clients use another cluster.
func (c *Clients) Watcher() topicwatch.Watcher { return c.cfg.Watcher }

// Bootstrap returns the configured brokers.
func (c *Clients) Bootstrap() []string { return withoutProtocols(c.cfg.Bootstrap) }

// withoutProtocols returns addresses as host:port. Java's clients ignore a prefix such as PLAINTEXT://.
func withoutProtocols(addresses []string) []string {
	plain := slices.Clone(addresses)
	for i, address := range addresses {
		if _, hostPort, hasProtocol := strings.Cut(address, "://"); hasProtocol {
			plain[i] = hostPort
		}
	}
	return plain
}

// OwnedBy returns clients that work for the owner of a connector, who may be "". Their ids name the owner, so that the
// bundled broker counts their consumer groups and transactional ids for that user.
func (c *Clients) OwnedBy(user string) *Clients {
	owned := *c
	owned.owner = user
	return &owned
}

// OfProducers returns clients for the cluster that producers with these overrides write to, with the same credentials.
func (c *Clients) OfProducers(overrides map[string]string) *Clients {
	return c.withCluster("producer.", overrides)
}

// OfConsumers is like OfProducers, for the cluster that consumers read.
func (c *Clients) OfConsumers(overrides map[string]string) *Clients {
	return c.withCluster("consumer.", overrides)
}

func (c *Clients) withCluster(prefix string, overrides map[string]string) *Clients {
	settings := c.settingsOf(prefix, overrides)
	cfg := c.cfg
	cfg.Props = withoutReplacedStores(c.cfg.Props, settings)
	if c.namesOtherServer(prefix, overrides) { // the settings of each kind of client are for the worker's cluster
		for _, kind := range []string{"producer.", "consumer.", "admin."} {
			for _, key := range append([]string{"bootstrap.servers"}, kafkaclient.SecurityKeys...) {
				delete(cfg.Props, kind+key)
			}
		}
	}

	for _, key := range kafkaclient.SecurityKeys {
		if value, isSet := settings[key]; isSet {
			cfg.Props[key] = value
		}
	}
	if servers := SplitList(settings["bootstrap.servers"]); len(servers) > 0 {
		cfg.Bootstrap, cfg.Dialer, cfg.Watcher = servers, nil, nil
	}

	other := *c
	other.cfg, other.topicLists = cfg, &topicLists{byKey: map[listKey]*sharedList{}}
	return &other
}

// Internal returns a client for one of the worker's own topics. It chooses partitions by key as Java's clients do, so
// that a key stays in its partition when Java's workers take the group's topics over, or hand them back.
func (c *Clients) Internal(role string, opts ...kgo.Opt) (*kgo.Client, error) {
	base := []kgo.Opt{
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)),
		kgo.ProducerBatchMaxBytes(defaultMaxBatchBytes),
		kgo.ProducerLinger(0),
	}
	compression, err := parseSettings(producerParsers, c.workerCompression())
	if err != nil {
		return nil, err
	}
	return c.newClient(role, nil, slices.Concat(base, compression, opts)...)
}

// workerCompression returns the worker's producer.compression.type as a setting, if it has one. All its producers follow
// that, since some services take only some codecs.
func (c *Clients) workerCompression() map[string]string {
	const key = "compression.type"
	if codec := c.ProducerSetting(key, nil); codec != "" {
		return map[string]string{key: codec}
	}
	return nil
}

// Producer returns a producer for records of connectors. Its settings are the worker's below producer., and then the
// overrides, which are keys of Kafka's producers.
func (c *Clients) Producer(role string, overrides map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	return c.newProducer(role, c.settingsOf("producer.", overrides), opts...)
}

// newProducer returns a producer. The settings are those that settingsOf returns for producers.
//
// Producers never make the broker create a topic: a deleted offset topic would come back with the settings of a data
// topic. For data topics, [FindOrCreateTopic] does it before the first record.
func (c *Clients) newProducer(role string, settings map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	fromSettings, err := parseSettings(producerParsers, settings)
	if err != nil {
		return nil, err
	}

	base := []kgo.Opt{
		kgo.RecordPartitioner(newPartitioner()),
		kgo.ProducerBatchMaxBytes(defaultMaxBatchBytes),
		kgo.ProducerLinger(5 * time.Millisecond),
		kgo.ProducerBatchCompression(kgo.SnappyCompression()), // it costs least, see docs/reference/benchmarks-components.md
		kgo.MaxBufferedBytes(64 << 20),
		kgo.MaxBufferedRecords(1 << 18), // each takes some 300 bytes besides its content
	}
	return c.newClient(role, settings, append(append(base, fromSettings...), opts...)...)
}

// TransactionalProducer returns a producer for transactions. Every source task has one: it writes the source offsets and,
// if exactly-once, the records. Its method ProducerID acquires the transactional id, and brokers refuse every earlier
// holder of that from then on.
func (c *Clients) TransactionalProducer(
	role string, overrides map[string]string, transactionalID string, opts ...kgo.Opt,
) (*kgo.Client, error) {
	settings := c.settingsOf("producer.", overrides)
	delete(settings, "acks") // transactions need all replicas, and idempotence
	delete(settings, "enable.idempotence")

	settings[TransactionTimeoutKey] = cmp.Or(settings[TransactionTimeoutKey], formatMillis(DefaultTransactionTimeout))

	return c.newProducer(role, settings, append(opts,
		kgo.TransactionalID(transactionalID),
		kgo.RequiredAcks(kgo.AllISRAcks()),
	)...)
}

// Consumer returns the consumer of a sink task, as a member of its group. It does not commit offsets by itself. Its
// settings are the worker's below consumer., and then the overrides, which are keys of Kafka's consumers.
func (c *Clients) Consumer(role, group string, overrides map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	settings := c.settingsOf("consumer.", overrides)
	if settings["group.id"] != "" {
		group = settings["group.id"]
	}
	fromSettings, err := parseSettings(consumerParsers, settings)
	if err != nil {
		return nil, err
	}

	base := []kgo.Opt{
		kgo.ConsumerGroup(group),
		kgo.DisableAutoCommit(),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxPartitionBytes(maxFetchPerPartition),
		kgo.MaxConcurrentFetches(2),
		kgo.WithPools(c.records),
		kgo.BlockRebalanceOnPoll(),
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.MetadataMaxAge(5 * time.Second), // so that new topics and partitions are found soon; Kafka's default is 5 minutes
	}
	fetchOption, fetchLimit := c.limitFetches(settings)
	fromSettings = append(fromSettings, fetchOption)
	if settings["fetch.max.bytes"] == "" && settings["max.partition.fetch.bytes"] == "" {
		base = append(base, kgo.WithHooks(&kafkaclient.FetchSizer{Limit: fetchLimit}))
	}
	return c.newClient(role, settings, append(append(base, fromSettings...), opts...)...)
}

// ConsumerCluster returns a client for the cluster that consumers with these overrides read, with the same credentials.
// It belongs to no group.
func (c *Clients) ConsumerCluster(role string, overrides map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	return c.newClient(role, c.settingsOf("consumer.", overrides), opts...)
}

// ProducerForConsumers returns a producer for the cluster that consumers with these overrides read, with the same
// credentials.
func (c *Clients) ProducerForConsumers(role string, overrides map[string]string) (*kgo.Client, error) {
	settings := c.settingsOf("consumer.", overrides)
	maps.Copy(settings, c.workerCompression())
	return c.newProducer(role, settings)
}

// Admin returns an admin client. Its settings are the worker's below admin., and then the overrides, which are keys of
// Kafka's admin clients.
func (c *Clients) Admin(role string, overrides map[string]string) (*kadm.Client, error) {
	client, err := c.newAdmin(role, overrides)
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(client), nil
}

func (c *Clients) newAdmin(role string, overrides map[string]string) (*kgo.Client, error) {
	settings := c.settingsOf("admin.", overrides)
	fromSettings, err := parseSettings(commonParsers, settings)
	if err != nil {
		return nil, err
	}
	return c.newClient(role, settings, fromSettings...)
}

// CheckOverrides returns an error if a kind of client can't be made with a connector's settings for the cluster and the
// login. It does not connect.
func (c *Clients) CheckOverrides(kind string, overrides map[string]string) error {
	client, err := c.newClient(kind, c.settingsOf(kind+".", overrides))
	if err == nil {
		client.Close()
	}
	return err
}

// Raw returns a client without the settings of any role.
func (c *Clients) Raw(role string, opts ...kgo.Opt) (*kgo.Client, error) {
	return c.newClient(role, nil, opts...)
}

// ConsumerSetting returns the setting of a consumer with these overrides, or "" if nobody set it.
func (c *Clients) ConsumerSetting(key string, overrides map[string]string) string {
	return c.settingsOf("consumer.", overrides)[key]
}

// ProducerSetting returns the setting of a producer with these overrides, or "" if nobody set it.
func (c *Clients) ProducerSetting(key string, overrides map[string]string) string {
	return c.settingsOf("producer.", overrides)[key]
}

// settingsOf returns the worker's settings below a prefix, and the overrides. The worker's credentials are empty there if
// the overrides would send them to another server.
func (c *Clients) settingsOf(prefix string, overrides map[string]string) map[string]string {
	settings := map[string]string{}
	for key, value := range c.cfg.Props {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			settings[rest] = strings.TrimSpace(value)
		}
	}
	if c.namesOtherServer(prefix, overrides) {
		for _, key := range credentialKeys {
			settings[key] = ""
		}
	}
	maps.Copy(settings, overrides)
	return settings
}

// namesOtherServer reports whether overrides name a broker or an identity provider that the worker's own settings don't.
func (c *Clients) namesOtherServer(prefix string, overrides map[string]string) bool {
	ownBrokers := c.Bootstrap()
	if servers := SplitList(c.cfg.Props[prefix+"bootstrap.servers"]); len(servers) > 0 {
		ownBrokers = withoutProtocols(servers)
	}
	for _, broker := range withoutProtocols(SplitList(overrides["bootstrap.servers"])) {
		if !slices.Contains(ownBrokers, broker) {
			return true
		}
	}

	tokenURL := overrides[TokenURLKey]
	return tokenURL != "" && tokenURL != cmp.Or(c.cfg.Props[prefix+TokenURLKey], c.cfg.Props[TokenURLKey])
}

// newClient returns a client with the worker's common settings. Of the settings of its role it applies those that say
// where the cluster is and who the client is. The options must hold the others.
func (c *Clients) newClient(role string, roleSettings map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	settings := withoutReplacedStores(c.cfg.Props, roleSettings)
	maps.Copy(settings, roleSettings)

	id := role
	if c.cfg.ClientID != "" {
		id = c.cfg.ClientID + "-" + role
	}
	bootstrap := c.cfg.Bootstrap
	hasOwnCluster := roleSettings["bootstrap.servers"] != ""
	if hasOwnCluster {
		bootstrap = SplitList(roleSettings["bootstrap.servers"])
	}

	dialer, err := c.dialerFor(settings, hasOwnCluster)
	if err != nil {
		return nil, err
	}
	fromWorker, err := parseSettings(commonParsers, c.cfg.Props)
	if err != nil {
		return nil, err
	}
	authentication, err := kafkaclient.SASLOptions(settings)
	if err != nil {
		return nil, err
	}

	seed, dial := combineSeeds(withoutProtocols(bootstrap), dialer.DialContext)
	all := []kgo.Opt{
		kgo.SeedBrokers(seed...),
		kgo.ClientID(access.ClientIDFor(c.owner, id)),
		kgo.SoftwareNameAndVersion("penstock", "1"),
		kgo.Dialer(dial),
		kgo.BrokerMaxReadBytes(maxRequestBytes),
		kgo.BrokerMaxWriteBytes(maxRequestBytes),
		kgo.MaxDecompressBatchBytes(MaxDecompressed), // I1
		kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.RetryBackoffFn(retryBackoff),
		kgo.RetryTimeout(40 * time.Second),
		kgo.RequestRetries(100), // more than fit into the retry timeout
		kgo.WithLogger(newClientLogger(c.log.With("client", id))),
	}
	if c.decompressor != nil { // the first client has the library's
		limit := &kafkaclient.FetchBudget{Decompressor: c.decompressor}
		var hook kgo.Decompressor = limit
		if c.account != nil {
			meter := newFetchMeter(limit, c.account)
			hook, all = meter, append(all, kgo.Dialer(meter.guard(dial)))
		}
		all = append(all, kgo.WithDecompressor(hook), kgo.WithHooks(hook)) // I1
	}
	all = append(all, fromWorker...)
	all = append(all, authentication...)
	all = append(all, opts...)
	client, err := kgo.NewClient(all...)
	if err != nil {
		return nil, fmt.Errorf("making the Kafka client %s: %w", id, err)
	}
	return client, nil
}

// dialerFor returns the dialer of one client. The configured one only reaches the worker's own cluster.
func (c *Clients) dialerFor(settings map[string]string, hasOwnCluster bool) (*spacedDialer, error) {
	tlsConfig, err := kafkaclient.TLSSettings(settings)
	if err != nil {
		return nil, err
	}

	if c.cfg.Dialer == nil || hasOwnCluster {
		dialer := &net.Dialer{Timeout: dialTimeout}
		if c.owner != "" {
			dialer.Control = c.cfg.Sandbox.Control
		}
		dial := Dialer(kafkaclient.NetworkDialer(settings, tlsConfig, dialer, c.log))
		if !strings.HasPrefix(strings.ToUpper(settings["security.protocol"]), "SASL_") {
			dial = withLocalToken(dial)
		}
		return newSpacedDialer(dial), nil
	}
	if tlsConfig != nil {
		return nil, fmt.Errorf("security.protocol=%s: the bundled broker is reached inside the process, "+
			"without TLS: leave it out", settings["security.protocol"])
	}
	return newSpacedDialer(c.cfg.Dialer), nil
}

// SplitList splits a comma-separated list. It drops blanks around the parts, and empty parts.
func SplitList(list string) []string {
	var parts []string
	for part := range strings.SplitSeq(list, ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}
