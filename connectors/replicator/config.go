package replicator

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Config is the configuration of all four connectors. As in MirrorMaker, each reads the settings that concern it.
type Config struct {
	connectapi.RawConfig

	SourceServers []string      `connect:"source.cluster.bootstrap.servers,importance=high,default=,affects=connection" doc:"Brokers of the cluster that is read. Only heartbeats do without."`
	TargetServers []string      `connect:"target.cluster.bootstrap.servers,required,affects=connection" doc:"Brokers of the cluster that the worker's producers write to."`
	SourceAlias   string        `connect:"source.cluster.alias,default=source,importance=high,affects=topics" doc:"Name of the source cluster, with which the names of the copies begin."`
	TargetAlias   string        `connect:"target.cluster.alias,default=target,importance=high" doc:"Name of the target cluster."`
	IsEnabled     bool          `connect:"enabled,default=true,importance=low" doc:"Whether the connector does anything."`
	AdminTimeout  time.Duration `connect:"admin.timeout.ms,default=60000,min=100,importance=low" doc:"Time for one round of requests, such as those that create topics."`

	Topics         []string `connect:"topics,default=.*,importance=high,selects" doc:"Regular expressions for the topics to copy."`
	ExcludedTopics []string `connect:"topics.exclude,old_name=topics.blacklist,selects" default:"mm2.*\\.internal,.*\\.replica,__.*" doc:"Regular expressions for topics to leave out."`
	Policy         string   `connect:"replication.policy.class,default=org.apache.kafka.connect.mirror.DefaultReplicationPolicy,affects=topics" doc:"DefaultReplicationPolicy names a copy ALIAS.TOPIC, and IdentityReplicationPolicy keeps the name."`
	Separator      string   `connect:"replication.policy.separator,default=.,importance=low,affects=topics" doc:"What stands between the alias and the topic."`
	SeparatesAll   bool     `connect:"replication.policy.internal.topic.separator.enabled,default=true,importance=low" doc:"Whether the topics of offset syncs and checkpoints have that separator too, and not a dot."`
	Replicas       int16    `connect:"replication.factor,default=2,min=-1" doc:"Replicas of a new copy; -1: the target's default. The default is lowered to the number of brokers."`
	RefreshTopics  bool     `connect:"refresh.topics.enabled,default=true,importance=low" doc:"Whether new topics and partitions are looked for."`
	TopicsSeconds  int32    `connect:"refresh.topics.interval.seconds,default=600" doc:"How often that is done."`

	Isolation   string        `connect:"source.consumer.isolation.level,old_name=consumer.isolation.level,default=read_committed,one_of=read_committed|read_uncommitted,importance=low" doc:"Whether records of aborted transactions are left out."`
	Start       string        `connect:"source.consumer.auto.offset.reset,old_name=consumer.auto.offset.reset,default=earliest,one_of=earliest|latest" doc:"Where a partition without a source offset begins."`
	PollTimeout time.Duration `connect:"consumer.poll.timeout.ms,default=1000,min=1,importance=low" doc:"Time that a read waits for records."`

	SyncSettings     bool     `connect:"sync.topic.configs.enabled,default=true,importance=low" doc:"Whether later changes of a topic's settings are copied."`
	SettingsSeconds  int32    `connect:"sync.topic.configs.interval.seconds,default=600,importance=low" doc:"How often that is done."`
	ExcludedSettings []string `connect:"config.properties.exclude,old_name=config.properties.blacklist,importance=low" default:"(follower|leader).replication.throttled.replicas,message.timestamp.difference.max.ms,message.timestamp.type,unclean.leader.election.enable,min.insync.replicas" doc:"Regular expressions for settings of topics that are not copied."`
	DefaultsFrom     string   `connect:"use.defaults.from,default=target,one_of=source|target,importance=low" doc:"The cluster whose defaults apply to settings that a topic does not have itself."`

	EmitSyncs     bool   `connect:"emit.offset-syncs.enabled,default=true,importance=low" doc:"Whether offset syncs are written. Translating the offsets of groups needs them."`
	SyncsLocation string `connect:"offset-syncs.topic.location,default=source,one_of=source|target" doc:"The cluster that has the offset syncs. With target, nothing is written to the source."`
	SyncsReplicas int16  `connect:"offset-syncs.topic.replication.factor,default=3,min=-1,importance=low" doc:"Like replication.factor, for their topic."`
	MaxOffsetLag  int64  `connect:"offset.lag.max,default=100,min=0,importance=low" doc:"Records after which an offset sync is written at once, and not within a second."`

	Groups             []string `connect:"groups,default=.*,selects" doc:"Regular expressions for the consumer groups whose offsets are translated."`
	ExcludedGroups     []string `connect:"groups.exclude,old_name=groups.blacklist,selects" default:"console-consumer-.*,connect-.*,__.*" doc:"Regular expressions for groups to leave out."`
	EmitCheckpoints    bool     `connect:"emit.checkpoints.enabled,default=true,importance=low" doc:"Whether translated offsets are written to the topic ALIAS.checkpoints.internal."`
	CheckpointSeconds  int32    `connect:"emit.checkpoints.interval.seconds,default=60" doc:"How often that is done."`
	CheckpointReplicas int16    `connect:"checkpoints.topic.replication.factor,default=3,min=-1,importance=low" doc:"Like replication.factor, for that topic."`
	SyncGroups         bool     `connect:"sync.group.offsets.enabled,default=false,importance=high" doc:"Whether translated offsets are committed at the target, for groups that have no members there."`
	GroupsSeconds      int32    `connect:"sync.group.offsets.interval.seconds,default=60" doc:"How often that is done."`

	EmitHeartbeats    bool  `connect:"emit.heartbeats.enabled,default=true,importance=low" doc:"Whether records are written to the target's topic heartbeats."`
	HeartbeatSeconds  int32 `connect:"emit.heartbeats.interval.seconds,default=1,importance=low" doc:"How often that is done."`
	HeartbeatReplicas int16 `connect:"heartbeats.topic.replication.factor,default=3,min=-1,importance=low" doc:"Like replication.factor, for that topic."`
	CopyHeartbeats    bool  `connect:"heartbeats.replication.enabled,default=true,importance=low" doc:"Whether the source's heartbeats are copied even if topics does not include them."`

	Partitions []string `connect:"task.assigned.partitions,default=,internal" doc:"The partitions that a task copies, as TOPIC-NUMBER."`
	Task       int      `connect:"task.index,default=0,internal" doc:"Number of the task."`
}

var otherKeys = []connectapi.OtherKey{
	{Pattern: `(source|target)\.cluster\.(security\.protocol|sasl\.(mechanism|jaas\.config))`},
	{Pattern: `(source|target)\.cluster\.sasl\.oauthbearer\.(token\.endpoint\.url|client\.credentials\..*|scope)`},
	{Pattern: `(source|target)\.cluster\.ssl\.(truststore\..*|keystore\..*|key\.password|endpoint\.identification\.algorithm)`},
	{Pattern: `sync\.topic\.acls\..*`, Ignored: "ACLs are not copied; create them at the target"},
	{Pattern: `refresh\.groups\..*`, Ignored: "groups are listed whenever their offsets are translated"},
	{
		Pattern: `(topic|group|config\.property)\.filter\.class|forwarding\.admin\.class`,
		Ignored: "no Java class is loaded; topics, groups and config.properties.exclude select what is copied",
	},
	{Pattern: `metric\.(reporters|names\.formats)`, Ignored: "the worker serves the metrics"},
	{
		Pattern: `(source|target)\.(consumer|producer|admin)\..*`,
		Ignored: "connections take source.cluster.* and target.cluster.*, and the worker's producer producer.override.*",
	},
}

// interval returns the time between two runs of a job, or 0 if it is turned off. A negative time does that too.
func interval(isEnabled bool, seconds int32) time.Duration {
	if !isEnabled || seconds < 0 {
		return 0
	}
	return max(time.Duration(seconds)*time.Second, 100*time.Millisecond)
}

// replication is the replication factor for new topics.
type replication struct {
	factor  int16
	setting string
	isSet   bool // by the user
}

func (c Config) replication(setting string, factor int16) replication {
	return replication{factor, setting, c.Raw[setting] != ""}
}
