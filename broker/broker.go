package broker

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/amqp"
	"github.com/penstockio/penstock/broker/internal/drain"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/kafka"
	"github.com/penstockio/penstock/broker/internal/mqtt"
	"github.com/penstockio/penstock/broker/internal/rocketmq"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
	"github.com/penstockio/penstock/broker/internal/txn"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// Config is the configuration of a broker.
type Config struct {
	DataDir   string
	Listeners []Listener // none: the broker can only be reached with Dial

	// AdvertisedListeners are the addresses that clients are told to connect to. Each replaces the address of the
	// listener with the same name.
	AdvertisedListeners []Listener

	RocketMQListen string // host:port for the clients of RocketMQ 5; "": they are not served
	MQTTListen     string // the same for MQTT clients
	AMQPListen     string // the same for clients of AMQP 0-9-1

	NameServerListen string // host:port for RocketMQ's classic clients; "": they are not served

	// OpenAccessKey returns the secret of a user's sealed access key. nil: RocketMQ clients can't log in with one.
	OpenAccessKey func(user, sealed string) (string, error)

	Settings map[string]string // Kafka's broker settings; see Keys

	Security Security

	BackupDirs []string // the folders in which backups may be made

	// IsSmall suits a broker whose records are deleted soon after they are written, as those of a pipeline are. It takes less
	// disk space and memory, and gives space back sooner. The setting has no effect on what is stored.
	IsSmall bool

	// Lease makes the store of the lease the lasting place of the data directory; see [StateStore]. It may be nil.
	Lease *Lease

	rebuildIndex bool    // throw the index away and build it again
	isInspected  bool    // a tool only looks at the broker's state
	disk         disk.FS // for tests; nil: the operating system's file system
	indexFS      vfs.FS  // for tests; nil: the operating system's file system
}

// Security is what the broker shares with the other interfaces of its process.
type Security struct {
	// Access is a new store, which the broker fills and keeps. nil: one without an audit log, with the setting super.users.
	Access *access.Store

	// BootstrapUser, if it is set, becomes a super user when there are no users.
	BootstrapUser     string
	BootstrapPassword string

	// AllowsInsecureListeners lets the broker listen on other addresses than loopback while there are no users.
	AllowsInsecureListeners bool
}

// Broker is a broker. It is safe for concurrent use.
type Broker struct {
	log         *slog.Logger
	clusterID   string
	store       *store.Store
	topics      *topic.Registry
	groups      *group.Coordinator
	txns        *txn.Coordinator
	shareGroups *sharegroup.Coordinator
	messages    messageParts
	mqttState   *mqtt.State
	amqpState   *amqp.State
	producers   producers.Tracker
	transit     *drain.Transit
	server      *kafka.Server
	watcher     *topicWatcher

	backups         backups
	transitInterval time.Duration
	seedsOffsets    bool

	lease     *Lease // nil: the data directory lasts
	isForTool bool   // it runs for Reindex, Repair, Restore or Topics, which don't know the user's settings

	security        Security
	access          *access.Store
	wantsAuthorizer bool                  // the settings ask for access rules
	accessError     atomic.Pointer[error] // of the last attempt to read the users and rules
	following       sync.WaitGroup
	stopFollowing   context.CancelFunc // nil until the broker has started

	listeners  []boundListener
	others     []*protocolListener       // of the protocols besides Kafka's
	selfSigned []*rocketmq.Config        // of the listeners that need a self-signed certificate
	mqtt       *mqtt.Server              // nil: it has no listener
	amqp       *amqp.Server              // nil: it has no listener
	endpoints  map[string]kafka.Endpoint // the advertised address of each listener, by its name
	inProcess  *kafka.Listener           // for the connections of Dial
	accepting  sync.WaitGroup            // a goroutine for each listener

	mu          sync.Mutex
	phase       phase
	listenError error // why a listener ended although the broker was not closed; nil: none did
}

// phase says whether a broker was started and closed. It only moves forward.
type phase int

const (
	opened phase = iota
	running
	closed
)

// ErrNotRunning is returned by Dial and Health before Start and after Close.
var ErrNotRunning = errors.New("the broker is not running")

// Check returns an error if Open would refuse one of the settings by itself. It opens nothing, and reads no certificate.
func Check(cfg Config, log *slog.Logger) error {
	if err := errors.Join(checkProtections(cfg.Settings), checkBackupDirs(cfg), checkOtherListeners(cfg)); err != nil {
		return err
	}
	values, err := resolveSettings(cfg.Settings, log)
	if err != nil {
		return err
	}
	_, err = tierOptions(cfg.DataDir, values)
	return err
}

// Open checks the configuration, binds the listeners and locks the data directory. Nothing is served before
// Start. Call Close also if Start is never called. registerer may be nil.
func Open(cfg Config, log *slog.Logger, registerer prometheus.Registerer) (_ *Broker, err error) {
	if cfg.DataDir == "" {
		return nil, errors.New("opening the broker: no data directory is given (data-dir)")
	}
	if err := errors.Join(checkProtections(cfg.Settings), checkBackupDirs(cfg), checkOtherListeners(cfg)); err != nil {
		return nil, err
	}
	if err := checkRestoreIsComplete(cfg.DataDir); err != nil && !cfg.rebuildIndex {
		return nil, err
	}
	values, err := resolveSettings(cfg.Settings, log)
	if err != nil {
		return nil, err
	}

	b := &Broker{
		log:             log.With("component", "broker"),
		backups:         backups{folders: cfg.BackupDirs, dataDir: cfg.DataDir},
		lease:           cfg.Lease,
		isForTool:       cfg.rebuildIndex || cfg.isInspected,
		transitInterval: values.duration(transitCheckMs),
		seedsOffsets:    values.isTrue(seedOffsets),
		security:        cfg.Security,
		access:          cfg.Security.Access,
		wantsAuthorizer: cfg.Settings[authorizerName] != "",
		inProcess:       &kafka.Listener{Name: inProcessListener, Limits: values.limits()},
	}
	if b.access == nil {
		names, err := access.ParseSuperUsers(cfg.Settings[superUsers])
		if err != nil {
			return nil, err
		}
		b.access = access.NewStore(access.Config{SuperUsers: names})
	}

	if b.listeners, err = listen(cfg.Listeners); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			b.closeListeners()
		}
	}()
	if b.endpoints, err = advertisedEndpoints(b.listeners, cfg.AdvertisedListeners); err != nil {
		return nil, err
	}

	if err := b.listenForRocketMQ(cfg); err != nil {
		return nil, err
	}
	if err := b.listenAsNameServer(cfg, values); err != nil {
		return nil, err
	}
	if err := b.listenForMQTT(cfg); err != nil {
		return nil, err
	}
	if err := b.listenForAMQP(cfg); err != nil {
		return nil, err
	}
	if err := b.configureListeners(cfg.Settings); err != nil {
		return nil, err
	}

	options := storeOptions(cfg, values)
	if cfg.Lease != nil {
		options.Tier, err = leasedTierOptions(cfg.Lease, values)
	} else {
		options.Tier, err = tierOptions(cfg.DataDir, values)
		options.Tier.IsReadOnly = b.isForTool
	}
	if err != nil {
		return nil, err
	}
	b.store, err = store.Open(cfg.DataDir, options, log, registerer)
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("%w; stop that process or choose another data-dir", err)
	}
	if err != nil {
		return nil, err
	}
	if err := b.loadRocketMQCertificate(cfg.DataDir); err != nil {
		return nil, errors.Join(err, b.store.Close(context.Background()))
	}
	uuid := b.store.Meta().ClusterUUID
	b.clusterID = base64.RawURLEncoding.EncodeToString(uuid[:])

	b.addCoordinators(values, log, registerer)
	b.addServer(cfg, values, log, registerer)
	b.mqttState = mqtt.NewState(b.store) // also without a listener, since the log may have its records
	b.amqpState = amqp.NewState(b.store)
	for _, l := range b.others {
		l.server = l.newServer(log, registerer)
	}
	if registerer != nil {
		registerer.MustRegister(groupCollector{b})
	}
	return b, nil
}

func storeOptions(cfg Config, values settings) store.Options {
	options := store.Options{
		Directory: datadir.Options{
			Disk:            cfg.disk,
			IndexFS:         cfg.indexFS,
			NodeID:          int32(values.number(nodeID)),
			SegmentBytes:    values.number(segmentBytes),
			MaxMessageBytes: int(values.number(messageMaxBytes)),
			TailBytes:       values.number(tailBytes),
		},
		Maintenance: maintenance.Options{
			RetentionInterval:  values.duration(retentionCheckMs),
			CompactionInterval: values.duration(cleanerBackoffMs),
			CompactionMemory:   values.number(cleanerMemory),
			MinCompactionBytes: values.number(cleanerMinDirtyBytes),
			// A setting of 0 switches off the limit or the scrubbing. In the options that is -1, and 0 the default.
			ScrubRate:       cmp.Or(values.number(scrubRate), -1),
			MaintenanceRate: cmp.Or(values.number(cleanerRate), -1),
		},
		RebuildIndex: cfg.rebuildIndex,
	}

	if cfg.IsSmall {
		d := &options.Directory
		d.MaxFileBytes, d.MemTableBytes, d.CacheBytes = 16<<20, 2<<20, 8<<20
		if _, isSet := cfg.Settings[tailBytes]; !isSet {
			d.TailBytes = 4 << 20
		}
		if _, isSet := cfg.Settings[cleanerBackoffMs]; !isSet {
			options.Maintenance.CompactionInterval = 2 * time.Second
		}
	}
	if cfg.Lease != nil {
		options.Directory.MaxFileBytes = leasedFileBytes
	}
	return options
}

// addCoordinators creates the parts that keep topics, consumer groups and transactions.
func (b *Broker) addCoordinators(values settings, log *slog.Logger, registerer prometheus.Registerer) {
	b.topics = topic.New(b.store, topic.NewDefaults(values.given), log, registerer)
	b.store.SetRemoteQueues(b.remoteQueues)
	b.topics.LimitPartitions(values.number(maxPartitions))
	b.topics.LimitPartitionsForUsers(values.number(maxPartitionsForUsers))

	b.groups = group.New(b.store, group.Config{
		MinSessionTimeout:     values.duration(minSessionTimeoutMs),
		MaxSessionTimeout:     values.duration(maxSessionTimeoutMs),
		InitialRebalanceDelay: values.duration(initialRebalanceDelayMs),
		MaxSize:               int(values.number(groupMaxSize)),
		MaxMemory:             values.number(groupMaxMemory),
		OffsetsRetention:      values.minutes(offsetsRetentionMinutes),
	}, log, registerer)
	b.watcher = newTopicWatcher(b)
	b.topics.OnDelete(func(t *topic.Topic) {
		b.groups.DeleteTopicOffsets(t.ID)
		b.watcher.noteDeleted(t)
	})
	b.topics.SetReaders(topicReaders{b})
	b.transit = drain.NewTransit(b.store, b.topics, topicReaders{b}, log, registerer)

	b.shareGroups = sharegroup.New(b.store, b.topics, sharegroup.Config{
		MaxSize:        int(values.number(groupMaxSize)),
		MaxMemory:      values.number(shareMaxMemory),
		MaxDelayed:     values.number(shareMaxDelayed),
		MaxDeadLetters: values.number(shareMaxDeadLetters),
		BrokerSettings: values.given,
		WasRepaired:    b.store.Meta().AcceptedLossEnd > 0,
	}, log, registerer)

	b.addMessageParts(values, log, registerer)

	b.txns = txn.New(b.store, b.groups, txn.Config{
		MaxTimeoutMs:              int32(values.number(txnMaxTimeoutMs)),
		CheckInterval:             values.duration(txnCheckMs),
		TransactionalIDExpiration: values.duration(transactionalIDExpirationMs),
		ProducerExpiration:        values.duration(producerIDExpirationMs),
	}, log, registerer)
}

func (b *Broker) addServer(cfg Config, values settings, log *slog.Logger, registerer prometheus.Registerer) {
	config := kafka.Config{
		NodeID:                 int32(values.number(nodeID)),
		ClusterID:              b.clusterID,
		DataDir:                cfg.DataDir,
		AutoCreateTopics:       values.isTrue(autoCreateTopics),
		DefaultPartitions:      int32(values.number(numPartitions)),
		ClampReplicationFactor: values.isTrue(clampReplicationFactor),
		MaxFetchBytes:          int(values.number(fetchMaxBytes)),
		MaxOffsetMetadata:      int(values.number(offsetMetadataMaxBytes)),
		RequestMemory:          values.number(requestMemory),
		BrokerSettings:         values.describe(),
		AdvertisedEndpoint:     b.endpoint,
	}

	backend := kafka.Backend{
		Store:        b.store,
		Topics:       b.topics,
		Groups:       b.groups,
		Transactions: b.txns,
		ShareGroups:  b.shareGroups,
		Transit:      b.transit,
		Producers:    &b.producers,
		Access:       b.access,
	}
	b.server = kafka.New(config, backend, log, registerer)

	for _, l := range b.allListeners() {
		if l.served.TLS != nil && registerer != nil {
			registerer.MustRegister(l.served.TLS.Metrics(l.Name)...)
		}
	}
}

// Start recovers the store and then accepts connections. If ctx ends during the recovery, Start returns an error. Later
// it has no effect.
func (b *Broker) Start(ctx context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.phase != opened {
		return errors.New("starting the broker: it was started or closed before")
	}

	began := time.Now()
	if err := b.store.Start(ctx); err != nil {
		return fmt.Errorf("starting the broker: %w", err)
	}
	b.topics.Start()
	if !b.isForTool {
		if err := b.topics.UpdatePolicies(); err != nil { // the broker must also start on a full disk
			b.log.Error("topics keep their earlier retention and compaction until the next start", "error", err)
		}
	}
	b.groups.Start(func(id topic.ID) (string, bool) {
		if t := b.topics.GetByID(id); t != nil {
			return t.Name, true
		}
		return "", false
	})
	if err := b.shareGroups.Start(); err != nil {
		return fmt.Errorf("starting the broker: %w", err)
	}
	b.txns.SetLeaderEpoch(b.store.Meta().LeaderEpoch)
	b.txns.Start() // after the groups, because it completes transactions that commit their offsets
	if !b.isForTool {
		if err := b.startAccess(ctx); err != nil {
			return fmt.Errorf("starting the broker: %w", err)
		}
		if err := b.messages.start(); err != nil {
			return fmt.Errorf("starting the broker: %w", err)
		}
		b.transit.Start(b.transitInterval)
	}
	if b.mqtt != nil {
		if err := b.mqtt.Start(ctx); err != nil {
			return fmt.Errorf("starting the broker: %w", err)
		}
	}
	if b.amqp != nil {
		if err := b.amqp.Start(); err != nil {
			return fmt.Errorf("starting the broker: %w", err)
		}
	}
	b.phase = running

	for _, l := range b.listeners {
		b.accepting.Go(func() { b.accept(l) })
		b.log.Info("broker listens", "listener", l.Name, "address", l.socket.Addr().String(),
			"advertised", endpointAddress(b.endpoints[l.Name]))
	}
	b.serveOthers()
	b.log.Info("broker is ready", "cluster", b.clusterID, "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// accept serves the connections of a listener until the broker is closed, or until the listener fails. The broker
// goes on without a failed listener, and Health reports it.
func (b *Broker) accept(l boundListener) {
	err := b.server.Serve(l.socket, l.served)
	if err != nil && !errors.Is(err, kafka.ErrClosed) {
		b.noteListenerEnded(l.Name, err)
	}
}

func (b *Broker) noteListenerEnded(name string, err error) {
	b.log.Error("a listener ended", "listener", name, "error", err)
	b.mu.Lock()
	b.listenError = fmt.Errorf("listener %s ended: %w", name, err)
	b.mu.Unlock()
}

// ClusterID returns the id of the cluster. It was chosen at random when the data directory was made.
func (b *Broker) ClusterID() string { return b.clusterID }

// ShareGroups returns the coordinator of share groups, for the work with dead letters. It needs a started broker.
func (b *Broker) ShareGroups() *sharegroup.Coordinator { return b.shareGroups }

// Producers returns the recent figures of the clients that write to each topic.
func (b *Broker) Producers() *producers.Tracker { return &b.producers }

// inProcessListener is the name that connections of Dial have in place of a listener's.
const inProcessListener = "memory"

// Dial returns a connection to the broker in memory, for Kafka clients in the same process. The client may do
// everything; user is its name in the audit log. A client that finds AdvertisedAddr in the broker's metadata has to
// use Dial for that address, too.
func (b *Broker) Dial(ctx context.Context, user string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	b.mu.Lock()
	isRunning := b.phase == running
	b.mu.Unlock()
	if !isRunning {
		return nil, ErrNotRunning
	}

	client, server := net.Pipe()
	if err := b.server.ServeInProcess(server, user, b.inProcess); err != nil {
		client.Close()
		return nil, fmt.Errorf("connecting inside the process: %w", err)
	}
	return client, nil
}

// Health returns nil if the broker can do all its work, and otherwise the reason why it can't.
func (b *Broker) Health() error {
	b.mu.Lock()
	isRunning, listenError := b.phase == running, b.listenError
	b.mu.Unlock()

	if !isRunning {
		return ErrNotRunning
	}
	if listenError != nil {
		return listenError
	}
	return cmp.Or(b.store.Health(), b.accessProblem())
}

// FreeSpace deletes the files that only deleted records have used. A broker that keeps running does so by itself.
func (b *Broker) FreeSpace(ctx context.Context) error { return b.store.FreeSpace(ctx) }

// Close refuses new requests, answers those in flight, and closes the store. When ctx ends, it cuts the connections
// whose requests are not answered yet, and returns an error. Further calls do nothing.
func (b *Broker) Close(ctx context.Context) error {
	b.mu.Lock()
	if b.phase == closed {
		b.mu.Unlock()
		return nil
	}
	wasRunning := b.phase == running
	b.phase = closed
	b.mu.Unlock()

	drainError := b.drainServers(ctx)
	b.closeListeners()
	b.accepting.Wait()
	if b.stopFollowing != nil {
		b.stopFollowing()
		b.following.Wait()
	}
	b.backups.close()
	b.messages.close()
	b.transit.Close()
	if wasRunning && b.lease != nil && !b.isForTool && b.lease.Check() == nil {
		b.tidyUp(ctx)
	}
	b.txns.Close()
	b.groups.Close()
	b.shareGroups.Close()
	storeError := b.store.Close(context.WithoutCancel(ctx))
	if err := errors.Join(drainError, storeError); err != nil {
		return fmt.Errorf("closing the broker: %w", err)
	}
	return nil
}
