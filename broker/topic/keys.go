package topic

import "math"

// The settings that the broker itself acts on.
const (
	CleanupPolicy          = "cleanup.policy"
	MaxMessageBytes        = "max.message.bytes"
	TimestampType          = "message.timestamp.type"
	TimestampAfterMax      = "message.timestamp.after.max.ms"
	TimestampBeforeMax     = "message.timestamp.before.max.ms"
	RetentionMs            = "retention.ms"
	RetentionBytes         = "retention.bytes"
	DeleteRetentionMs      = "delete.retention.ms"
	MinCompactionLagMs     = "min.compaction.lag.ms"
	MaxCompactionLagMs     = "max.compaction.lag.ms"
	MinCleanableDirtyRatio = "min.cleanable.dirty.ratio"
	RemoteStorageEnable    = "remote.storage.enable"
	LocalRetentionMs       = "local.retention.ms"
	LocalRetentionBytes    = "local.retention.bytes"
)

// The settings that Kafka does not have.
const (
	ReadPartitions  = "penstock.read.partitions"
	WritePartitions = "penstock.write.partitions"
	TransitGroups   = "penstock.transit.groups"
	LaneHeader      = "penstock.lane.header"

	RocketMQIndexKeys   = "rocketmq.index.keys"
	RocketMQTrace       = "rocketmq.trace"
	RocketMQMessageType = "rocketmq.message.type"
	RocketMQPermission  = "rocketmq.permission"

	// Force is given beside ReadPartitions to close partitions that are not drained. It is not stored, and not in Keys.
	Force = "penstock.force"
	// Queues can only be read, and is not in Keys. Its value is that of [Record.FormatQueues].
	Queues = "penstock.queues"
)

// allOpen is the value of ReadPartitions and WritePartitions that closes no partition.
const allOpen = -1

// Keys are all settings that a topic can have, sorted by name. Some have no effect on this broker. They are checked and
// stored all the same, so that tools which set them work, and a topic can move to another broker with all its settings.
var Keys = []Key{
	{
		Name:      CleanupPolicy,
		Type:      List,
		Default:   "delete",
		BrokerKey: "log.cleanup.policy",
		allowed:   []string{"delete", "compact"},
		Doc:       "What becomes of old records: delete, compact, or both, separated by a comma.",
	},
	{
		Name:      "compression.gzip.level",
		Type:      Int,
		Default:   "-1",
		BrokerKey: "compression.gzip.level",
		min:       -1,
		max:       9,
		Doc:       "Kept for other brokers: batches are stored as produced.",
	},
	{
		Name:      "compression.lz4.level",
		Type:      Int,
		Default:   "9",
		BrokerKey: "compression.lz4.level",
		min:       1,
		max:       17,
		Doc:       "Kept for other brokers: batches are stored as produced.",
	},
	{
		Name:      "compression.type",
		Type:      String,
		Default:   "producer",
		BrokerKey: "compression.type",
		allowed:   []string{"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"},
		Doc:       "Kept for other brokers: batches are stored as produced.",
	},
	{
		Name:      "compression.zstd.level",
		Type:      Int,
		Default:   "3",
		BrokerKey: "compression.zstd.level",
		min:       -131072,
		max:       22,
		Doc:       "Kept for other brokers: batches are stored as produced.",
	},
	{
		Name:      DeleteRetentionMs,
		Type:      Long,
		Default:   "86400000",
		BrokerKey: "log.cleaner.delete.retention.ms",
		max:       math.MaxInt64,
		Doc:       "How long tombstones of a compacted topic stay.",
	},
	{
		Name:      "file.delete.delay.ms",
		Type:      Long,
		Default:   "60000",
		BrokerKey: "log.segment.delete.delay.ms",
		max:       math.MaxInt64,
		Doc:       "Kept for other brokers.",
	},
	{
		Name:      "flush.messages",
		Type:      Long,
		Default:   "9223372036854775807",
		BrokerKey: "log.flush.interval.messages",
		min:       1,
		max:       math.MaxInt64,
		Doc:       "Kept for other brokers: acks=all waits for the disk here.",
	},
	{
		Name:      "flush.ms",
		Type:      Long,
		Default:   "9223372036854775807",
		BrokerKey: "log.flush.interval.ms",
		max:       math.MaxInt64,
		Doc:       "Kept for other brokers: acks=all waits for the disk here.",
	},
	{
		Name: "follower.replication.throttled.replicas",
		Type: List,
		Doc:  "Kept for other brokers.",
	},
	{
		Name:      "index.interval.bytes",
		Type:      Int,
		Default:   "4096",
		BrokerKey: "log.index.interval.bytes",
		max:       math.MaxInt32,
		Doc:       "Kept for other brokers: every batch is indexed here.",
	},
	{
		Name: "leader.replication.throttled.replicas",
		Type: List,
		Doc:  "Kept for other brokers.",
	},
	{
		Name:      LocalRetentionBytes,
		Type:      Long,
		Default:   "-2",
		BrokerKey: "log.local.retention.bytes",
		min:       -2,
		max:       math.MaxInt64,
		Doc:       "With remote.storage.enable, how many bytes of a partition stay on the disk; -2: all that it keeps.",
	},
	{
		Name:      LocalRetentionMs,
		Type:      Long,
		Default:   "-2",
		BrokerKey: "log.local.retention.ms",
		min:       -2,
		max:       math.MaxInt64,
		Doc:       "With remote.storage.enable, how long records stay on the disk; -2: as long as they are kept.",
	},
	{
		Name:      MaxCompactionLagMs,
		Type:      Long,
		Default:   "9223372036854775807",
		BrokerKey: "log.cleaner.max.compaction.lag.ms",
		min:       1,
		max:       math.MaxInt64,
		Doc:       "The longest time that a record of a compacted topic stays uncompacted.",
	},
	{
		Name:      MaxMessageBytes,
		Type:      Int,
		Default:   "16777216",
		BrokerKey: "message.max.bytes",
		min:       1, // Kafka allows 0, but batch.Rules would take it for "not set"
		max:       math.MaxInt32,
		Doc:       "The largest record batch, after compression, that is accepted.",
	},
	{
		Name:      "message.downconversion.enable",
		Type:      Boolean,
		Default:   "false",
		BrokerKey: "log.message.downconversion.enable",
		Doc:       "Kept for other brokers: old message formats are not served.",
	},
	{
		Name:      TimestampAfterMax,
		Type:      Long,
		Default:   "9223372036854775807",
		BrokerKey: "log.message.timestamp.after.max.ms",
		max:       math.MaxInt64,
		Doc:       "How far a producer's timestamp may be ahead of the broker's clock.",
	},
	{
		Name:      TimestampBeforeMax,
		Type:      Long,
		Default:   "9223372036854775807",
		BrokerKey: "log.message.timestamp.before.max.ms",
		max:       math.MaxInt64,
		Doc:       "How far a producer's timestamp may be behind the broker's clock.",
	},
	{
		Name:      TimestampType,
		Type:      String,
		Default:   "CreateTime",
		BrokerKey: "log.message.timestamp.type",
		allowed:   []string{"CreateTime", "LogAppendTime"},
		Doc:       "CreateTime: records keep the producer's timestamps. LogAppendTime: the broker sets them.",
	},
	{
		Name:      MinCleanableDirtyRatio,
		Type:      Double,
		Default:   "0.5",
		BrokerKey: "log.cleaner.min.cleanable.ratio",
		max:       1,
		Doc:       "Which part of a partition's bytes must be new before it is compacted again.",
	},
	{
		Name:      MinCompactionLagMs,
		Type:      Long,
		Default:   "0",
		BrokerKey: "log.cleaner.min.compaction.lag.ms",
		max:       math.MaxInt64,
		Doc:       "The shortest time that a record of a compacted topic stays uncompacted.",
	},
	{
		Name:      "min.insync.replicas",
		Type:      Int,
		Default:   "1",
		BrokerKey: "min.insync.replicas",
		min:       1,
		max:       math.MaxInt32,
		Doc:       "Kept for other brokers: there is one replica here.",
	},
	{
		Name: LaneHeader,
		Type: String,
		Doc: "The header that names a record's version lane, or baggage:KEY for a member of its W3C baggage; empty: the topic has " +
			"no lanes. Not in Kafka.",
	},
	{
		Name:    ReadPartitions,
		Type:    Int,
		Default: "-1",
		min:     allOpen,
		max:     MaxPartitions,
		Doc:     "How many partitions clients see; -1: all. The others must be closed for writing and drained before. Not in Kafka.",
	},
	{
		Name: TransitGroups,
		Type: List,
		Doc:  "Records are deleted as soon as all these groups are done with them. Not in Kafka.",
	},
	{
		Name:    WritePartitions,
		Type:    Int,
		Default: "-1",
		min:     allOpen,
		max:     MaxPartitions,
		Doc:     "How many partitions take records; -1: all that clients see. Not in Kafka.",
	},
	{
		Name:      "preallocate",
		Type:      Boolean,
		Default:   "false",
		BrokerKey: "log.preallocate",
		Doc:       "Kept for other brokers: the log is always allocated ahead.",
	},
	{
		Name:    "remote.log.copy.disable",
		Type:    Boolean,
		Default: "false",
		Doc:     "Kept for other brokers.",
	},
	{
		Name:    "remote.log.delete.on.disable",
		Type:    Boolean,
		Default: "false",
		Doc:     "Kept for other brokers.",
	},
	{
		Name:    RemoteStorageEnable,
		Type:    Boolean,
		Default: "false",
		Doc:     "Let records leave the disk for tiered storage, if the broker has that.",
	},
	{
		Name:      RetentionBytes,
		Type:      Long,
		Default:   "-1",
		BrokerKey: "log.retention.bytes",
		min:       -1,
		max:       math.MaxInt64,
		Doc:       "How many bytes a partition keeps; -1: no limit.",
	},
	{
		Name:      RetentionMs,
		Type:      Long,
		Default:   "604800000",
		BrokerKey: "log.retention.ms",
		min:       -1,
		max:       math.MaxInt64,
		Doc:       "How long a partition keeps records; -1: no limit.",
	},
	{
		Name:    RocketMQIndexKeys,
		Type:    Boolean,
		Default: "false",
		Doc:     "Whether a search by key or id also finds the records of Kafka producers. Not in Kafka.",
	},
	{
		Name:    RocketMQMessageType,
		Type:    String,
		Default: "MIXED",
		allowed: []string{"MIXED", "NORMAL", "FIFO", "DELAY", "TRANSACTION"},
		Doc:     "Which messages RocketMQ clients may send: NORMAL, FIFO, DELAY, TRANSACTION, or MIXED for all. Not in Kafka.",
	},
	{
		Name:    RocketMQPermission,
		Type:    String,
		Default: "RW",
		allowed: []string{"R", "W", "RW"},
		Doc:     "Whether RocketMQ clients may receive (R), send (W), or both (RW). Not in Kafka.",
	},
	{
		Name:    RocketMQTrace,
		Type:    Boolean,
		Default: "false",
		Doc:     "Record who has sent, received and acknowledged each message, for seven days. Not in Kafka.",
	},
	{
		Name:      "segment.bytes",
		Type:      Int,
		Default:   "268435456",
		BrokerKey: "log.segment.bytes",
		min:       14,
		max:       math.MaxInt32,
		Doc:       "Kept for other brokers: all topics share the log's segments.",
	},
	{
		Name:      "segment.index.bytes",
		Type:      Int,
		Default:   "10485760",
		BrokerKey: "log.index.size.max.bytes",
		min:       4,
		max:       math.MaxInt32,
		Doc:       "Kept for other brokers.",
	},
	{
		Name:      "segment.jitter.ms",
		Type:      Long,
		Default:   "0",
		BrokerKey: "log.roll.jitter.ms",
		max:       math.MaxInt64,
		Doc:       "Kept for other brokers.",
	},
	{
		Name:      "segment.ms",
		Type:      Long,
		Default:   "604800000",
		BrokerKey: "log.roll.ms",
		min:       1,
		max:       math.MaxInt64,
		Doc:       "Kept for other brokers.",
	},
	{
		Name:      "unclean.leader.election.enable",
		Type:      Boolean,
		Default:   "false",
		BrokerKey: "unclean.leader.election.enable",
		Doc:       "Kept for other brokers.",
	},
}

var keysByName = func() map[string]*Key {
	byName := make(map[string]*Key, len(Keys))
	for i := range Keys {
		byName[Keys[i].Name] = &Keys[i]
	}
	return byName
}()

// LookupKey returns the setting with a name, nil if there is none.
func LookupKey(name string) *Key { return keysByName[name] }
