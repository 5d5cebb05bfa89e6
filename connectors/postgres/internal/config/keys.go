package config

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

// ConnectionConfig contains the keys for connections.
type ConnectionConfig = server.Config

// ValueConfig contains the keys that decide how values are sent.
type ValueConfig = values.Config

// Config contains all keys of the connector. The exported Config has the same fields.
type Config struct {
	ConnectionConfig
	cdc.Config
	Options
	ValueConfig
}

// Options contains the keys that concern neither connections, nor values, nor other databases.
type Options struct {
	Polling string `connect:"replica.polling,default=,group=Replica,importance=low" doc:"JSON object that makes the source poll its tables, or copy them once, without a change log. Pipelines set it."`

	Retries   int           `connect:"errors.max.retries,default=-1,min=-1,importance=low" doc:"How often in a row the task connects again before it fails; -1: without end."`
	RetryWait time.Duration `connect:"retriable.restart.connector.wait.ms,default=10000,min=1,importance=low" doc:"Longest pause before it connects again."`

	SchemaInclude   string `connect:"schema.include.list,old_name=schema.whitelist,default=,selects,affects=rows" doc:"Regular expressions of schemas to capture."`
	SchemaExclude   string `connect:"schema.exclude.list,old_name=schema.blacklist,default=,selects,affects=rows" doc:"Regular expressions of schemas not to capture."`
	IgnoresBuiltin  bool   `connect:"table.ignore.builtin,default=true,importance=low,affects=rows" doc:"Whether PostGIS's table spatial_ref_sys is left out. The server's own tables always are."`
	InsertOnly      string `connect:"table.insert.only.list,default=,selects,affects=rows" doc:"Regular expressions of the tables of which only inserts are sent if they have no replica identity. Any other such table fails the task."`
	PrefixInclude   string `connect:"message.prefix.include.list,default=,selects,importance=low" doc:"Regular expressions of the prefixes of logical messages that are sent to the topic <prefix>.message."`
	PrefixExclude   string `connect:"message.prefix.exclude.list,default=,selects,importance=low" doc:"The same for those that are not."`
	MaxMessageBytes int    `connect:"logical.message.max.bytes,default=700000,min=0,importance=low" doc:"Size above which a logical message fails the task. If you set this, such a message is left out, with a warning."`

	Plugin          string        `connect:"plugin.name,default=pgoutput,suggest=pgoutput|decoderbufs,importance=low" doc:"Output plugin of the slot. It is always pgoutput."`
	Slot            string        `connect:"slot.name,default=,importance=high,affects=connection" doc:"Replication slot. Each connector needs its own. Default: topic.prefix in lower case, with _ for other characters than letters and digits; under Debezium's class name, debezium."`
	DropsOnDelete   bool          `connect:"slot.drop.on.delete,default=true" doc:"Whether the slot and the publications that the connector has made are dropped when it is deleted."`
	DropsOnStop     bool          `connect:"slot.drop.on.stop,default=false,importance=low" doc:"Whether the slot is dropped whenever the task stops. Changes until its next start are lost, so use it only in tests."`
	IsFailoverSlot  bool          `connect:"slot.failover,default=false" doc:"Whether standbys keep a copy of the slot, so that the connector can go on after a promotion. Needs PostgreSQL 17."`
	StreamParams    string        `connect:"slot.stream.params,default=,importance=low,affects=rows" doc:"Options of pgoutput, as name=value;name=value: origin (any or none) and messages (true or false)."`
	WarnBytes       int64         `connect:"slot.retained.warn.bytes,default=0,min=0,importance=low" doc:"Size of the WAL that the slot may keep before there is a warning; 0: half of max_slot_wal_keep_size, or 10 GiB without that."`
	CheckInterval   time.Duration `connect:"slot.check.interval.ms,default=10000,min=10,importance=low" doc:"How often the slot is checked, and new tables are looked for."`
	ConfirmInterval time.Duration `connect:"slot.confirm.interval.ms,default=1000,min=10,importance=low" doc:"How often the offset moves while the captured tables are quiet."`
	StatusInterval  time.Duration `connect:"status.update.interval.ms,default=10000,min=100,importance=low" doc:"Longest time between two signs of life to the server. It is never more than a third of wal_sender_timeout."`
	FlushMode       string        `connect:"lsn.flush.mode,default=connector,suggest=connector|connector_and_driver|manual,importance=low" doc:"With manual, the slot is never confirmed, and you have to advance it. The other two are the same."`
	FlushesLSN      bool          `connect:"flush.lsn.source,default=true,importance=low" doc:"With false, the same as lsn.flush.mode=manual."`
	OnMismatch      string        `connect:"offset.mismatch.strategy,default=no_validation,suggest=no_validation|trust_offset|trust_slot|trust_greater_lsn,importance=low" doc:"With the first two, a slot that is ahead of the offset fails the task. With the others it goes on from the slot. trust_slot also accepts another cluster, as after pg_upgrade."`
	XminInterval    time.Duration `connect:"xmin.fetch.interval.ms,default=0,min=0,importance=low" doc:"If it is not 0, events have the slot's catalog_xmin as of its last check."`

	Publication       string `connect:"publication.name,default=dbz_publication,affects=rows" doc:"Publication that has the tables. Those without a replica identity go into <this>_insert, which has no updates and deletes."`
	PublicationMode   string `connect:"publication.autocreate.mode,default=filtered,suggest=filtered|all_tables|no_tables|disabled,affects=rows" doc:"What a missing publication is created for. With filtered, captured tables are also added later; to a publication of someone else only if this setting is set."`
	AllowsBreaking    bool   `connect:"publication.allow.breaking,default=false,importance=low" doc:"Whether all_tables is used although it makes updates and deletes fail on tables without a replica identity."`
	IsViaRoot         bool   `connect:"publish.via.partition.root,default=false,affects=topics" doc:"Whether a new publication sends the changes of partitions under the name of the partitioned table."`
	ReplicaIdentity   string `connect:"replica.identity,default=manual,suggest=manual|auto,group=Replica,importance=low" doc:"With auto, a table stream gives REPLICA IDENTITY FULL to a table that has none. Otherwise it pauses the table."`
	Generated         string `connect:"replica.generated.columns,default=auto,suggest=auto|compute|omit,group=Replica,importance=low" doc:"Whether a table stream has the server compute the generated columns that the WAL lacks. With auto it does, except in tables that it already replicates without them."`
	ForeignPartitions string `connect:"replica.foreign.partitions,default=pause,one_of=pause|load,group=Replica,importance=low" doc:"What a table stream does with a table that has a foreign partition, whose changes the WAL lacks. With load, it sends the rows of that partition only in loads."`
	ReplicaSchema     string `connect:"replica.schema,default=rows,one_of=rows|full,group=Replica,importance=low" doc:"With full, table streams also describe types, defaults, indexes, constraints and comments. Pipelines set it."`
	Consistency       string `connect:"replica.consistency,default=table,one_of=table|transactional,group=Replica,importance=low,affects=topics" doc:"With transactional, the topic <prefix>.commits tells sinks where transactions end. Pipelines set it."`
	Identities        string `connect:"replica.identity.autoset.values,default=,importance=low" doc:"Replica identities that the connector sets, as table:FULL,table:INDEX name. A table is a regular expression."`

	SnapshotMode      string        `connect:"snapshot.mode,default=initial,selects,suggest=initial|initial_only|no_data|when_needed|always|configuration_based|never" doc:"When the tables are read."`
	IsConcurrent      bool          `connect:"snapshot.concurrent,default=false" doc:"Whether the first snapshot reads tables with a key incrementally, while changes are sent. It is slower, but the server need not keep its WAL meanwhile."`
	NewTables         string        `connect:"snapshot.new.tables,default=auto,suggest=auto|off" doc:"Whether a table that is captured or published later is read, so that its earlier rows are sent too."`
	ReloadsTables     string        `connect:"reload.after.schema.change,one_of=true|false" doc:"Whether a table is sent again, by an incremental snapshot, after a schema change that alters its rows without events. If it is not set: true if the first snapshot has the table. An outbox is never sent again."`
	LockingMode       string        `connect:"snapshot.locking.mode,default=none,suggest=none|shared,importance=low" doc:"Whether a snapshot keeps others from altering a table only while it reads a chunk of it, or from start to end. Writers never wait."`
	LockTimeout       time.Duration `connect:"snapshot.lock.timeout.ms,default=10000,min=0,importance=low" doc:"How long a snapshot waits for a lock before it says so and tries again."`
	SnapshotChunkRows int           `connect:"snapshot.chunk.size,default=0,min=0,importance=low" doc:"Rows after which a snapshot can be resumed; 0: about 8 MB."`

	ReadsRows            bool `connect:"snapshot.mode.configuration.based.snapshot.data,default=false,importance=low" doc:"With configuration_based: whether the first snapshot reads rows."`
	Streams              bool `connect:"snapshot.mode.configuration.based.start.stream,default=false,importance=low" doc:"With configuration_based: whether the slot is read."`
	SnapshotsIfLogIsLost bool `connect:"snapshot.mode.configuration.based.snapshot.on.data.error,default=false,importance=low" doc:"With configuration_based: whether a lost slot leads to a new snapshot."`

	ToastMode       string `connect:"toast.mode,default=placeholder,suggest=placeholder|fetch|omit,affects=values" doc:"What is sent for an unchanged TOAST value: the placeholder, the value that the table has now, or null. If the key has changed, it is always the table's value."`
	OnBadValue      string `connect:"event.converting.failure.handling.mode,default=fail,suggest=fail|warn|skip,importance=low" doc:"Whether a value that its field can't hold fails the task, or is replaced."`
	OnMissedChanges string `connect:"event.processing.failure.handling.mode,default=fail,suggest=fail|warn|skip|ignore,importance=low" doc:"Whether the task fails if the WAL lacks changes of a captured table, or goes on with a warning."`
	SendsComments   bool   `connect:"include.schema.comments,default=false,importance=low" doc:"Whether comments of columns are sent."`
	TransactionIDs  string `connect:"transaction.id.style,default=event,suggest=event|commit,importance=low" doc:"Whether the id of a transaction has the position of each event, as in Debezium, or that of its commit, which is the same for all its events."`
}

// OtherKeys describes Debezium's keys for PostgreSQL that are not fields of Config.
var OtherKeys = []connectapi.OtherKey{
	{Pattern: `converters`, Refused: "Java classes can't run in this connector; use a handling mode or a transform"},
	{Pattern: `database\.ssl`, Refused: "use database.sslmode, with verify-full for true"},
	{
		Pattern: `driver\.(ssl.*|targetServerType|channelBinding)`,
		Refused: "write database. in place of driver.",
	},

	{Pattern: `schema\.refresh\.mode`, Ignored: "columns are always taken from the stream"},
	{
		Pattern: `schema\.history\..*|database\.history.*|include\.schema\.changes|` +
			`snapshot\.mode\.configuration\.based\.snapshot\.(schema|on\.schema\.error)`,
		Ignored: "PostgreSQL's WAL has no schema changes, and no history of them is needed",
	},
	{
		Pattern: `read\.only|incremental\.snapshot\.watermarking\.strategy`,
		Ignored: "incremental snapshots never write to the database",
	},
	{Pattern: `snapshot\.isolation\.mode`, Ignored: "a snapshot always sees the tables at one position of the WAL"},
	{Pattern: `slot\.(max\.retries|retry\.delay\.ms)`, Ignored: "errors.max.retries limits how often a slot is tried"},
	{Pattern: `lsn\.flush\.timeout\.(ms|action)`, Ignored: "nothing waits while the slot is confirmed"},
	{
		Pattern: `driver\..*|memory\.management\..*|database\.(ApplicationName|loginTimeout|connectTimeout|socketTimeout)`,
		Ignored: "it concerns Debezium's Java process or its driver",
	},
}
