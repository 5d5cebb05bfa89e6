package worker

import (
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// Keys returns the configuration keys of a worker. They are those of Kafka Connect, and the defaults for automatic
// restarts of tasks. docs/operation/configuration.md lists the keys whose defaults differ from Kafka Connect's.
func Keys() []connectapi.ConfigKey {
	definition, err := connectapi.ConfigOf[configValues]()
	if err != nil {
		panic(err) // a tag of configValues is malformed
	}

	// Tags can't refer to the values of other packages, so these are added here.
	keys := runtime.RestartKeys()
	limits := admission.DefaultLimits()
	for _, key := range definition.Keys() {
		switch key.Name {
		case "schema.storage.topic":
			key.Default = new(registry.DefaultTopic)
		case "plugin.environment":
			key.Default = new("HOME,XDG_CACHE_HOME,AWS_*,SSL_CERT_*,HTTP_PROXY,HTTPS_PROXY,NO_PROXY,http_proxy,https_proxy,no_proxy")
		case "access.storage.topic":
			key.Default = new(access.DefaultTopic)
		case "rest.max.connections":
			key.Default = new(strconv.Itoa(limits.Connections))
		case "rest.max.connections.per.ip":
			key.Default = new(strconv.Itoa(limits.PerAddress))
		case "rest.max.connection.creation.rate":
			key.Default = new(strconv.Itoa(limits.Rate))
		case "rest.max.connection.creation.rate.per.ip":
			key.Default = new(strconv.Itoa(limits.RatePerAddress))
		case "rest.max.pending.logins":
			key.Default = new(strconv.Itoa(limits.Pending))
		case "inter.worker.key.generation.algorithm":
			key.Default, key.OneOf = new(peer.Default.KeyAlgorithm), peer.Algorithms()
		case "inter.worker.signature.algorithm":
			key.Default, key.OneOf = new(peer.Default.Algorithm), peer.Algorithms()
		case "inter.worker.verification.algorithms":
			key.Default = new(peer.Default.Algorithm)
		}
		keys = append(keys, key)
	}
	return keys
}

// configValues declares the worker's own keys, and holds their values. The keys of providers, of the REST interface and of
// security are only checked here; other packages read them. The comments of the fields are their descriptions in
// docs/reference/settings.md.
type configValues struct {
	// Brokers to connect to first, as host:port.
	Bootstrap []string `connect:"bootstrap.servers,default=127.0.0.1:9092"`

	// Name of the worker group. No consumer group may have the same name.
	Group string `connect:"group.id,default=connect-cluster"`

	// Names of providers that resolve references ${name:path:key} in configurations, each with
	// config.providers.<name>.class.
	Providers []string `connect:"config.providers,default="`

	// Folders of plugin binaries; default: plugins beside the penstock binary.
	PluginPath []string `connect:"plugin.path,default="`

	// The worker's environment variables that plugins get, too. A name may end with *. Keys adds the default.
	PluginEnvironment []string `connect:"plugin.environment"`

	// Folders with connectors of Kafka Connect, each a jar or a folder of jars; default: the folder java in plugin.path, and
	// the folders of plugin.path that have jars.
	JavaPluginPath []string `connect:"java.plugin.path,default="`

	// The Java runtime for these connectors, 17 or later; default: JAVA_HOME, or else java in PATH.
	JavaHome string `connect:"java.home,default="`

	// The largest heap of a Java connector that does not set its own.
	JavaHeap string `connect:"java.heap,default=256m"`

	// More arguments for the Java of each connector, separated by blanks.
	JavaOptions string `connect:"java.opts,default="`

	// Addresses of the REST interface, as host:port or https://host:port. Other workers are told the first one.
	Listeners string `connect:"listeners,default=127.0.0.1:8083"`

	// Origins whose pages may call the REST interface; *: all.
	AllowedOrigins []string `connect:"access.control.allow.origin,default="`

	// HTTP methods that pages of these origins may use. Without any: GET, HEAD and POST.
	AllowedMethods []string `connect:"access.control.allow.methods,default="`

	// Headers of every response, such as "set X-Frame-Options: DENY", comma separated.
	ResponseHeaders string `connect:"response.http.headers.config,default="`

	// Host name at which other workers reach this one.
	AdvertisedHost string `connect:"rest.advertised.host.name,default="`

	// Port at which other workers reach this one; 0: that of the listener.
	AdvertisedPort int32 `connect:"rest.advertised.port,default=0,min=0"`

	// With http or https, other workers are told the first listener that has this protocol.
	AdvertisedListener string `connect:"rest.advertised.listener,default="`

	// Whether the console is served at /ui/.
	HasConsole bool `connect:"console.enable,default=true"`

	// Further host names under which the REST interface is called without TLS; *: all.
	AllowedHosts []string `connect:"rest.allowed.hosts,default="`

	// How callers of the REST interface log in: basic, bearer, mtls, or none for User:ANONYMOUS. Without any: all that
	// are configured, once there are users.
	Authentication []string `connect:"rest.authentication,default="`

	// Connections that a REST listener holds. Keys adds the default.
	MaxConnections int32 `connect:"rest.max.connections,min=1"`

	// Connections that it holds for one address, other than localhost. Keys adds the default.
	MaxConnectionsPerIP int32 `connect:"rest.max.connections.per.ip,min=1"`

	// New connections in a second; further ones wait. Keys adds the default.
	ConnectionRate int32 `connect:"rest.max.connection.creation.rate,min=1"`

	// New connections in a second from one address, other than localhost; further ones are closed. Keys adds the default.
	ConnectionRatePerIP int32 `connect:"rest.max.connection.creation.rate.per.ip,min=1"`

	// Connections on which nobody has logged in yet; beyond that, the oldest are closed. Keys adds the default.
	MaxPendingLogins int32 `connect:"rest.max.pending.logins,min=1"`

	// Users that may do everything, as in User:admin;User:CN=worker.
	SuperUsers string `connect:"super.users,default="`

	// Name of a super user that is created if there are no users.
	BootstrapUser string `connect:"bootstrap.user,default="`

	// File with the password of that user.
	BootstrapPasswordFile string `connect:"bootstrap.password.file,default="`

	// Users of this machine, by name or id and comma separated, who are served besides the server's own user and root while
	// there are no users.
	LocalUsers string `connect:"allow.local.users,default="`

	// Whether everybody may do everything while there are no users: all users of this machine, and other machines if a
	// listener has another address than loopback.
	AllowsInsecureListeners bool `connect:"allow.insecure.listeners,default=false"`

	// Folder of the audit log; default: audit in the data directory. Each process needs its own.
	AuditDir string `connect:"audit.dir,default="`

	// Whether the audit log also has the operations that were allowed.
	AuditsAllows bool `connect:"audit.allows,default=false"`

	// Converter of keys for connectors that name none.
	KeyConverter string `connect:"key.converter,default=org.apache.kafka.connect.json.JsonConverter"`

	// Converter of values for connectors that name none.
	ValueConverter string `connect:"value.converter,default=org.apache.kafka.connect.json.JsonConverter"`

	// Converter of headers for connectors that name none.
	HeaderConverter string `connect:"header.converter,default=org.apache.kafka.connect.storage.SimpleHeaderConverter"`

	// Topic of configurations (one partition, compacted).
	ConfigTopic string `connect:"config.storage.topic,default=connect-configs"`

	// Replication factor of the topic of configurations; -1: the broker's default.
	ConfigReplication int16 `connect:"config.storage.replication.factor,default=3,min=-1"`

	// Topic of source offsets (compacted).
	OffsetTopic string `connect:"offset.storage.topic,default=connect-offsets"`

	// Number of partitions of the topic of source offsets; -1: the broker's default.
	OffsetPartitions int32 `connect:"offset.storage.partitions,default=25,min=-1"`

	// Replication factor of the topic of source offsets; -1: the broker's default.
	OffsetReplication int16 `connect:"offset.storage.replication.factor,default=3,min=-1"`

	// Topic of states (compacted).
	StatusTopic string `connect:"status.storage.topic,default=connect-status"`

	// Number of partitions of the topic of states; -1: the broker's default.
	StatusPartitions int32 `connect:"status.storage.partitions,default=5,min=-1"`

	// Replication factor of the topic of states; -1: the broker's default.
	StatusReplication int16 `connect:"status.storage.replication.factor,default=3,min=-1"`

	// Topic of the schema registry (one partition, compacted). It has the format of Confluent's registry, and is
	// created when the registry is first used. Keys adds the default.
	SchemaTopic string `connect:"schema.storage.topic"`

	// Replication factor of that topic; -1: the broker's default.
	SchemaReplication int16 `connect:"schema.storage.replication.factor,default=3,min=-1"`

	// Topic of users and ACLs (one partition, compacted). A penstock broker always has the default. Keys adds the default.
	AccessTopic string `connect:"access.storage.topic"`

	// Replication factor of that topic; -1: the broker's default.
	AccessReplication int16 `connect:"access.storage.replication.factor,default=3,min=-1"`

	// Time without a heartbeat after which a worker is removed from the group.
	SessionTimeout millis `connect:"session.timeout.ms,default=10000,min=1"`

	// Time between heartbeats, and so the longest time until a worker learns that another one has joined or left. A
	// crash is noticed after session.timeout.ms. Kafka Connect: 3000.
	HeartbeatInterval millis `connect:"heartbeat.interval.ms,default=500,min=1"`

	// Time that a worker may take to join a rebalance. If session.timeout.ms is longer, that counts.
	RebalanceTimeout millis `connect:"rebalance.timeout.ms,default=60000,min=1"`

	// Time for which the work of a worker that crashed is kept for it before others take it over. A worker that is
	// stopped hands over at once. Kafka Connect: 300000.
	MaxRebalanceDelay millis `connect:"scheduled.rebalance.max.delay.ms,default=0,min=0"`

	// Time between commits of offsets. Kafka Connect: 60000.
	OffsetCommitInterval millis `connect:"offset.flush.interval.ms,default=5000,min=1"`

	// Time that tasks have to stop cleanly.
	DrainTimeout millis `connect:"task.shutdown.graceful.timeout.ms,default=5000,min=0"`

	// Whether source tasks write records and offsets in one transaction. Switch a group on in two rolling restarts:
	// preparing, then enabled.
	ExactlyOnce string `connect:"exactly.once.source.support,default=disabled,one_of=disabled|preparing|enabled"`

	// Accepted for compatibility; all values mean the same.
	Protocol string `connect:"connect.protocol,default=sessioned,one_of=sessioned|compatible|eager"`

	// Whether source connectors' topic.creation.* settings take effect.
	TopicCreation bool `connect:"topic.creation.enable,default=true"`

	// Whether workers note which topics a connector uses (GET /connectors/{c}/topics).
	TopicTracking bool `connect:"topic.tracking.enable,default=true"`

	// Whether PUT /connectors/{c}/topics/reset may make them forget the topics of a connector.
	TopicReset bool `connect:"topic.tracking.allow.reset,default=true"`

	// Which settings of its clients a connector may override: All, None, Principal (only those that decide who the
	// client is), or Allowlist.
	OverridePolicy string `connect:"connector.client.config.override.policy,default=All"`

	// The settings that the policy Allowlist allows.
	OverrideAllowlist []string `connect:"connector.client.config.override.allowlist,default="`

	// Files and folders that a connector's ssl.*.location may name, in overrides and in converters. Without any, it may
	// name all files while there are no users, and none afterwards.
	OverridePaths []string `connect:"connector.client.config.override.allowed.paths,default="`

	// The https URLs that a connector's overrides may name as sasl.oauthbearer.token.endpoint.url.
	OverrideURLs []string `connect:"connector.client.config.override.allowed.urls,default="`

	// File with the key that seals the secrets of connectors in the config topic. All workers of a group need the same.
	// Without it, a server uses keys/secrets.key in its data directory.
	KeyFile string `connect:"secrets.key.file,default="`

	// Time after which the values of references are read again; 0: never. A connector restarts if one has changed.
	SecretRefreshInterval millis `connect:"secrets.refresh.interval.ms,default=60000,min=0"`

	// How many connectors a user who is no super user may own. Each is a process.
	MaxUserConnectors int32 `connect:"max.connectors.per.user,default=50,min=1"`

	// The limit for the sum of their tasks.max.
	MaxUserTasks int32 `connect:"max.tasks.per.user,default=200,min=1"`

	// Bytes of memory that those connectors may take together on this worker, with their plugin processes; at least 67108864.
	// 0: a quarter of the memory of the machine or the container.
	MaxUserMemory int64 `connect:"max.memory.per.user,default=0,min=0"`

	// Bytes that the waiting changes of all pipelines may take on the bundled broker. 0: half of the disk space that is free or
	// already theirs.
	BacklogBudget int64 `connect:"pipeline.backlog.budget.bytes,default=0,min=0"`

	// Bytes of changes that may wait for a table's load before they are applied early. If you set it, the source is also paused
	// when a target has so much left to read on the bundled broker, until half of it is left.
	MaxBacklogBytes int64 `connect:"pipeline.backlog.max.bytes,default=536870912,min=2097152"`

	// Time for which a target that commits nothing may keep the source paused, if other targets keep up. Then they go on without it.
	MaxBacklogWait millis `connect:"pipeline.backlog.max.wait.ms,default=60000,min=0"`

	// Hosts that the webhooks of event buses may call: names such as hooks.example.com or *.example.com, addresses, each with
	// or without a port, and ranges such as 10.0.0.0/8. A name that leads to a private address needs an entry for that too.
	WebhookHosts []string `connect:"bus.webhook.allowed,default="`

	// Hosts that the HTTP sinks, HTTP sources, embedding models and schema.registry.url of users who are no super users may call,
	// written as in bus.webhook.allowed. Empty: any host.
	TenantHosts []string `connect:"tenant.http.allowed,default="`

	// What of the worker the connectors and pipelines of users who are no super users may use: data-directory, listeners,
	// link-local, cloud-identity and ssh-keys.
	TenantGrants []string `connect:"tenant.grants,default="`

	// Whether the REST interface shows the secrets in connectors' configurations, as Kafka Connect does.
	ShowsSecrets bool `connect:"rest.secrets.plain,default=false"`

	// With sampled, records of sources that have no trace context get that of their batch, if tracing is on.
	TracingRecords string `connect:"tracing.records,default=none,one_of=none|sampled"`

	// Algorithm of the key that signs requests between workers. Keys adds the default.
	KeyAlgorithm string `connect:"inter.worker.key.generation.algorithm"`

	// Size of that key in bits; 0: the size that suits its algorithm.
	KeyBits int32 `connect:"inter.worker.key.size,default=0,min=0"`

	// Time after which the leader makes another key for signing; 0: never.
	KeyTTL millis `connect:"inter.worker.key.ttl.ms,default=3600000,min=0"`

	// Algorithm with which this worker signs requests to other workers. Keys adds the default.
	SignatureAlgorithm string `connect:"inter.worker.signature.algorithm"`

	// Algorithms with which other workers may sign their requests to this one. Keys adds the default.
	AcceptedAlgorithms []string `connect:"inter.worker.verification.algorithms"`
}

// millis is a time in milliseconds. Its keys are of type INT; those of a time.Duration would be of type LONG.
type millis int32

func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }
