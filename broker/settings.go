package broker

import (
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/broker/internal/kafka"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
)

// Key describes a setting of the broker. Settings have Kafka's names. Those that Kafka does not have say so
// in their Doc.
type Key struct {
	Name     string
	Type     topic.Type
	Default  string
	Doc      string
	min, max int64      // the values allowed, for the types Int and Long
	topicKey *topic.Key // the setting of topics for which this is the default; nil: none
	isSecret bool       // its value is not described
}

// The names of the settings that the broker uses.
const (
	nodeID                      = "node.id"
	autoCreateTopics            = "auto.create.topics.enable"
	numPartitions               = "num.partitions"
	maxPartitions               = "max.partitions"
	maxPartitionsForUsers       = "max.partitions.for.users"
	defaultReplicationFactor    = "default.replication.factor"
	clampReplicationFactor      = "replication.factor.clamp"
	messageMaxBytes             = "message.max.bytes"
	segmentBytes                = "log.segment.bytes"
	tailBytes                   = "log.tail.bytes"
	retentionCheckMs            = "log.retention.check.interval.ms"
	transitCheckMs              = "log.transit.check.interval.ms"
	seedOffsets                 = "partition.growth.seed.offsets"
	cleanerBackoffMs            = "log.cleaner.backoff.ms"
	cleanerMemory               = "log.cleaner.dedupe.buffer.size"
	cleanerMinDirtyBytes        = "log.cleaner.min.dirty.bytes"
	cleanerRate                 = "log.cleaner.io.max.bytes.per.second"
	scrubRate                   = "log.scrub.io.max.bytes.per.second"
	fetchMaxBytes               = "fetch.max.bytes"
	requestMaxBytes             = "socket.request.max.bytes"
	requestMemory               = "queued.max.request.bytes"
	maxConnections              = "max.connections"
	maxConnectionsPerIP         = "max.connections.per.ip"
	maxConnectionsPerUser       = "max.connections.per.user"
	connectionRate              = "max.connection.creation.rate"
	connectionRatePerIP         = "max.connection.creation.rate.per.ip"
	maxPendingLogins            = "max.pending.logins"
	loginTimeoutMs              = "connection.login.timeout.ms"
	failedLoginDelayMs          = "connection.failed.authentication.delay.ms"
	maxReauthMs                 = "connections.max.reauth.ms"
	connectionsMaxIdleMs        = "connections.max.idle.ms"
	initialRebalanceDelayMs     = "group.initial.rebalance.delay.ms"
	minSessionTimeoutMs         = "group.min.session.timeout.ms"
	maxSessionTimeoutMs         = "group.max.session.timeout.ms"
	groupMaxSize                = "group.max.size"
	groupMaxMemory              = "group.memory.max.bytes"
	shareMaxMemory              = "group.share.memory.max.bytes"
	shareMaxDelayed             = "group.share.max.delayed.records"
	shareMaxDeadLetters         = "group.share.max.dead.letters"
	offsetMetadataMaxBytes      = "offset.metadata.max.bytes"
	offsetsRetentionMinutes     = "offsets.retention.minutes"
	producerIDExpirationMs      = "producer.id.expiration.ms"
	txnCheckMs                  = "transaction.abort.timed.out.transaction.cleanup.interval.ms"
	txnMaxTimeoutMs             = "transaction.max.timeout.ms"
	transactionalIDExpirationMs = "transactional.id.expiration.ms"
)

const mib = 1 << 20

// brokerKeys are the settings of the broker itself. Keys also has those that are defaults for topics.
var brokerKeys = []Key{
	{
		Name:    autoCreateTopics,
		Type:    topic.Boolean,
		Default: "true",
		Doc:     "Create a topic when a client first asks for it.",
	},
	{
		Name:    connectionsMaxIdleMs,
		Type:    topic.Long,
		Default: "600000",
		min:     1000,
		max:     math.MaxInt32,
		Doc:     "A connection is closed when its client has sent nothing for this long and waits for no response.",
	},
	{
		Name:    defaultReplicationFactor,
		Type:    topic.Int,
		Default: "1",
		min:     1,
		max:     1,
		Doc:     "Replicas of a new topic: this broker is one node.",
	},
	{
		Name:    fetchMaxBytes,
		Type:    topic.Int,
		Default: "57671680",
		min:     1024,
		max:     1 << 30,
		Doc:     "Largest response to one Fetch; the first batch is sent even if it is larger.",
	},
	{
		Name:    initialRebalanceDelayMs,
		Type:    topic.Int,
		Default: "0",
		min:     0,
		max:     math.MaxInt32,
		Doc:     "How long the first rebalance of an empty group waits for more members.",
	},
	{
		Name:    groupMaxSize,
		Type:    topic.Int,
		Default: "100000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most members of one group.",
	},
	{
		Name:    groupMaxMemory,
		Type:    topic.Long,
		Default: "268435456",
		min:     mib,
		max:     1 << 40,
		Doc: "Memory for all consumer groups together: members, their assignments, committed offsets. " +
			"Not a Kafka setting.",
	},
	{
		Name:    shareMaxMemory,
		Type:    topic.Long,
		Default: "268435456",
		min:     mib,
		max:     1 << 40,
		Doc:     "Memory for all share groups together: members, sessions, positions and locks. Not a Kafka setting.",
	},
	{
		Name:    shareMaxDelayed,
		Type:    topic.Long,
		Default: "10000000",
		min:     1,
		max:     1 << 40,
		Doc: "Most delayed messages of one share group; a user may have four times as many. " +
			"They take no memory. Not a Kafka setting.",
	},
	{
		Name:    shareMaxDeadLetters,
		Type:    topic.Long,
		Default: "1000000",
		min:     1,
		max:     1 << 40,
		Doc: "Most dead letters of one share group; a user may have four times as many. " +
			"Further ones are dropped. Not a Kafka setting.",
	},
	{
		Name:    maxSessionTimeoutMs,
		Type:    topic.Int,
		Default: "1800000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Longest session timeout a group member may ask for.",
	},
	{
		Name:    minSessionTimeoutMs,
		Type:    topic.Int,
		Default: "6000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Shortest session timeout a group member may ask for.",
	},
	{
		Name:    cleanerBackoffMs,
		Type:    topic.Long,
		Default: "15000",
		min:     100,
		max:     math.MaxInt32,
		Doc:     "How often the broker looks for topics to compact and for space to free in the log.",
	},
	{
		Name:    cleanerMemory,
		Type:    topic.Long,
		Default: "33554432",
		min:     mib,
		max:     1 << 40,
		Doc:     "Memory for the keys of a compaction, 32 bytes a key; with more keys it takes more passes.",
	},
	{
		Name:    cleanerMinDirtyBytes,
		Type:    topic.Long,
		Default: "1048576",
		min:     1,
		max:     1 << 50,
		Doc: "A partition with fewer bytes to compact than this is only compacted when they are older than " +
			"max.compaction.lag.ms, or when it has tombstones to remove. Not a Kafka setting.",
	},
	{
		Name:    cleanerRate,
		Type:    topic.Long,
		Default: "67108864",
		min:     0,
		max:     1 << 50,
		Doc:     "Bytes a second that compaction, freeing space and snapshots may read and write; 0: no limit.",
	},
	{
		Name:    scrubRate,
		Type:    topic.Long,
		Default: "8388608",
		min:     0,
		max:     1 << 50,
		Doc: "Bytes a second that may be read to find damage. Everything is read once a day; 0: never. " +
			"Not a Kafka setting.",
	},
	{
		Name:    retentionCheckMs,
		Type:    topic.Long,
		Default: "300000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "How often the broker looks for records to delete because of their age or the size of their partition.",
	},
	{
		Name:    segmentBytes,
		Type:    topic.Int,
		Default: "268435456",
		min:     64 << 10,
		max:     math.MaxInt32,
		Doc: "Size of the log's segments, which all topics share. It must be at least four times message.max.bytes. " +
			"On a small disk segments are smaller.",
	},
	{
		Name:    tailBytes,
		Type:    topic.Long,
		Default: "16777216",
		min:     mib,
		max:     1 << 40,
		Doc:     "Memory for the end of the log, from which most consumers read. Not a Kafka setting.",
	},
	{
		Name:    maxConnections,
		Type:    topic.Int,
		Default: "10000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most connections of one listener.",
	},
	{
		Name:    maxConnectionsPerIP,
		Type:    topic.Int,
		Default: "1000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most connections of one listener from one address. It applies to 127.0.0.1 only if it is set.",
	},
	{
		Name:    maxConnectionsPerUser,
		Type:    topic.Int,
		Default: "2000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most connections on which one user has logged in. Not a Kafka setting.",
	},
	{
		Name:    connectionRate,
		Type:    topic.Int,
		Default: "1000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "New connections of one listener in a second; further ones wait.",
	},
	{
		Name:    connectionRatePerIP,
		Type:    topic.Int,
		Default: "50",
		min:     1,
		max:     1 << 28,
		Doc:     "New connections from one address in a second, and four times as many at once. Not a Kafka setting.",
	},
	{
		Name:    maxPendingLogins,
		Type:    topic.Int,
		Default: "256",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most connections of one listener that have yet to log in. Not a Kafka setting.",
	},
	{
		Name:    loginTimeoutMs,
		Type:    topic.Int,
		Default: "10000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "How long a client may take for TLS and SASL. Not a Kafka setting.",
	},
	{
		Name:    failedLoginDelayMs,
		Type:    topic.Int,
		Default: "100",
		min:     0,
		max:     math.MaxInt32,
		Doc:     "How long the response to a failed login is held back.",
	},
	{
		Name:    maxReauthMs,
		Type:    topic.Long,
		Default: "0",
		min:     0,
		max:     1 << 40,
		Doc:     "After how long a client has to log in again with SASL; 0: only when its token expires.",
	},
	{
		Name:    maxPartitions,
		Type:    topic.Int,
		Default: "1000000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Most partitions of all topics together. Not a Kafka setting.",
	},
	{
		Name:    maxPartitionsForUsers,
		Type:    topic.Int,
		Default: "100000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Number of partitions from which only super users, and connectors without an owner, can add more. Not a Kafka setting.",
	},
	{
		Name:    nodeID,
		Type:    topic.Int,
		Default: "1",
		min:     0,
		max:     math.MaxInt32,
		Doc:     "This broker's id.",
	},
	{
		Name:    numPartitions,
		Type:    topic.Int,
		Default: "1",
		min:     1,
		max:     topic.MaxPartitions,
		Doc:     "Partitions of a new topic, if the client does not say how many.",
	},
	{
		Name:    offsetMetadataMaxBytes,
		Type:    topic.Int,
		Default: "4096",
		min:     0,
		max:     mib,
		Doc:     "Longest text that a client may store with a committed offset, in bytes; 0: no limit.",
	},
	{
		Name:    offsetsRetentionMinutes,
		Type:    topic.Int,
		Default: "10080",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "How long committed offsets are kept when their group is empty or no longer reads their topic.",
	},
	{
		Name:    producerIDExpirationMs,
		Type:    topic.Int,
		Default: "86400000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "How long a partition remembers an idempotent producer that appends nothing.",
	},
	{
		Name:    clampReplicationFactor,
		Type:    topic.Boolean,
		Default: "true",
		Doc:     "Accept topics with any replication factor and keep one replica. Not a Kafka setting.",
	},
	{
		Name:    requestMemory,
		Type:    topic.Long,
		Default: "134217728",
		min:     16 * mib,
		max:     1 << 40,
		Doc:     "Memory for the requests of all connections together; while there is too little, requests wait.",
	},
	{
		Name:    requestMaxBytes,
		Type:    topic.Int,
		Default: "104857600",
		min:     mib,
		max:     1 << 30,
		Doc:     "Largest request.",
	},
	{
		Name:    txnCheckMs,
		Type:    topic.Int,
		Default: "10000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "How often the broker looks for transactions past their timeout, to abort them.",
	},
	{
		Name:    transactionalIDExpirationMs,
		Type:    topic.Int,
		Default: "604800000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "How long a transactional id that nobody uses is kept.",
	},
	{
		Name:    transitCheckMs,
		Type:    topic.Long,
		Default: "10000",
		min:     10,
		max:     math.MaxInt32,
		Doc:     "How often transit topics lose the records that their groups have passed; also after each 64 MiB. Not in Kafka.",
	},
	{
		Name:    seedOffsets,
		Type:    topic.Boolean,
		Default: "true",
		Doc:     "Groups that read a topic get offset 0 in its new partitions, so that they skip no record. Not in Kafka.",
	},
	{
		Name:    txnMaxTimeoutMs,
		Type:    topic.Int,
		Default: "900000",
		min:     1,
		max:     math.MaxInt32,
		Doc:     "Longest transaction a producer may ask for.",
	},
}

// Keys lists all settings, sorted by name: those of the broker itself, and the defaults for topics and share groups.
var Keys = func() []Key {
	keys := slices.Concat(brokerKeys, rocketMQKeys, messageKeys, tierKeys, mqttKeys, amqpKeys)
	for i := range topic.Keys {
		// log.segment.bytes is a default for topics, too, but it does more.
		if k := &topic.Keys[i]; k.BrokerKey != "" && k.BrokerKey != segmentBytes {
			keys = append(keys, Key{
				Name:     k.BrokerKey,
				Type:     k.Type,
				Default:  k.Default,
				Doc:      k.Doc,
				topicKey: k,
			})
		}
	}
	for _, k := range sharegroup.Keys {
		if k.BrokerKey != "" {
			keys = append(keys, Key{Name: k.BrokerKey, Type: k.Type, Default: k.Default, Doc: k.Doc, min: k.Min, max: k.Max})
		}
	}
	slices.SortFunc(keys, func(a, b Key) int { return strings.Compare(a.Name, b.Name) })
	return keys
}()

// check returns an error if a value is not valid for the setting.
func (k *Key) check(value string) error {
	if k.topicKey != nil {
		if err := k.topicKey.Check(value); err != nil {
			return fmt.Errorf("broker setting %s=%q is not valid: %w", k.Name, value, err)
		}
		return nil
	}

	if k.Type == topic.String {
		return nil
	}
	if k.Type == topic.Boolean {
		if value != "true" && value != "false" {
			return fmt.Errorf("broker setting %s=%q: want true or false", k.Name, value)
		}
		return nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n < k.min || n > k.max {
		return fmt.Errorf("broker setting %s=%q: want a whole number from %d to %d", k.Name, value, k.min, k.max)
	}
	return nil
}

// settings holds the checked values of all settings.
type settings struct {
	values map[string]string // of all Keys, with defaults for those that the user has not set
	given  map[string]string // only those that the user has set
}

// resolveSettings checks the settings that the user has set, and adds the defaults of the others. It logs a warning
// for each name that does not exist, and for each setting that has no effect.
func resolveSettings(given map[string]string, log *slog.Logger) (settings, error) {
	given, err := withRetentionInMs(given)
	if err != nil {
		return settings{}, err
	}

	s := settings{values: map[string]string{}, given: map[string]string{}}
	for i := range Keys {
		key := &Keys[i]
		value, isGiven := given[key.Name]
		if isGiven {
			s.given[key.Name] = value
		} else {
			value = key.Default
		}
		if err := key.check(value); err != nil {
			return settings{}, err
		}
		s.values[key.Name] = value

		if key.topicKey != nil && topic.IsOnlyStored(key.topicKey.Name) && value != key.Default {
			log.Warn("a broker setting has no effect here", "setting", key.Name, "why", key.Doc)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !isKnown(name) {
			log.Warn("unknown broker setting; it has no effect", "setting", name, "nearest", nearestName(name))
		}
	}
	return s, nil
}

// withRetentionInMs returns the settings with log.retention.ms in the place of log.retention.minutes and
// log.retention.hours. As in Kafka, the smallest unit counts if several are set.
func withRetentionInMs(given map[string]string) (map[string]string, error) {
	given = maps.Clone(given)
	for _, key := range []struct {
		name string
		unit time.Duration
	}{{"log.retention.minutes", time.Minute}, {"log.retention.hours", time.Hour}} {
		value, isGiven := given[key.name]
		delete(given, key.name)
		if !isGiven || given["log.retention.ms"] != "" {
			continue
		}

		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("the broker setting %s=%s must be a whole number, or -1 for no limit", key.name, value)
		}
		given["log.retention.ms"] = strconv.FormatInt(max(n*key.unit.Milliseconds(), -1), 10)
	}
	return given, nil
}

// number returns the value of a setting that is a number.
func (s settings) number(name string) int64 {
	n, _ := strconv.ParseInt(s.values[name], 10, 64) // it was checked
	return n
}

// isTrue returns the value of a setting that is a boolean.
func (s settings) isTrue(name string) bool { return s.values[name] == "true" }

// duration returns the value of a setting that is a number of milliseconds.
func (s settings) duration(name string) time.Duration {
	return time.Duration(s.number(name)) * time.Millisecond
}

// minutes returns the value of a setting that is a number of minutes. Users write 2147483647 for "forever", which is
// more than the 292 years that a Duration can hold.
func (s settings) minutes(name string) time.Duration {
	return min(time.Duration(s.number(name)), math.MaxInt64/time.Minute) * time.Minute
}

// limits returns the limits for the connections of each listener.
func (s settings) limits() kafka.Limits {
	limits := kafka.DefaultLimits()
	limits.Connections = int(s.number(maxConnections))
	limits.PerAddress = int(s.number(maxConnectionsPerIP))
	limits.ConnectionsPerUser = int(s.number(maxConnectionsPerUser))
	limits.Rate = int(s.number(connectionRate))
	limits.RatePerAddress = int(s.number(connectionRatePerIP))
	limits.LimitsLocalhost = s.given[maxConnectionsPerIP] != "" || s.given[connectionRatePerIP] != ""
	limits.Pending = int(s.number(maxPendingLogins))
	limits.LoginTimeout = s.duration(loginTimeoutMs)
	limits.FailedLoginDelay = s.duration(failedLoginDelayMs)
	limits.RequestBytes = int32(s.number(requestMaxBytes))
	limits.IdleTimeout = s.duration(connectionsMaxIdleMs)
	return limits
}

// describe returns all settings as DescribeConfigs shows them.
func (s settings) describe() []kafka.BrokerSetting {
	described := make([]kafka.BrokerSetting, len(Keys))
	for i, key := range Keys {
		_, isGiven := s.given[key.Name]
		described[i] = kafka.BrokerSetting{
			Name:          key.Name,
			Value:         s.values[key.Name],
			Default:       key.Default,
			Type:          int8(key.Type),
			Documentation: key.Doc,
			IsSet:         isGiven,
		}
		if key.isSecret && isGiven {
			described[i].Value = "[hidden]"
		}
	}
	return described
}

// nearestName returns the name of the setting that was probably meant by a name that does not exist.
func nearestName(name string) string {
	nearest, fewestEdits := "", math.MaxInt
	for _, key := range Keys {
		if edits := editDistance(name, key.Name); edits < fewestEdits {
			nearest, fewestEdits = key.Name, edits
		}
	}
	return nearest
}

// editDistance returns how many bytes must be inserted, deleted or replaced to turn a into b (the Levenshtein
// distance).
func editDistance(a, b string) int {
	// row[j] is the distance between the part of a that was looked at and the first j bytes of b.
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}

	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			replaced := diagonal
			if a[i-1] != b[j-1] {
				replaced++
			}
			diagonal = row[j]
			row[j] = min(replaced, row[j]+1, row[j-1]+1)
		}
	}
	return row[len(b)]
}
