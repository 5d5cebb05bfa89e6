package cdc

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Config contains the keys that all connectors for change data capture have. A key with suggested values allows only
// those, in any case; see [NormalizeModes].
//
// The driver applies all keys but these, which are left to the source: table.independent.list, snapshot.max.threads,
// snapshot.select.statement.overrides ([Settings.SelectFor]) and signal.data.collection ([Settings.IsSignalTable]).
type Config struct {
	connectapi.RawConfig

	Prefix           string `connect:"topic.prefix,old_name=database.server.name,required,affects=topics" doc:"Logical name of the server. Topics are named <prefix>.<table>, with the table named as in table.include.list. Changing it makes a new connector."`
	Delimiter        string `connect:"topic.delimiter,default=.,importance=low,affects=topics" doc:"What separates the parts of a topic's name."`
	TopicNaming      string `connect:"topic.naming.strategy,default=,importance=low,affects=topics" doc:"A class of io.debezium.schema: DefaultTopicNamingStrategy, the default for MySQL, or SchemaTopicNamingStrategy, that for PostgreSQL, where the first leaves out the schema. With Unicode before Topic, forbidden characters are escaped."`
	HeartbeatPrefix  string `connect:"topic.heartbeat.prefix,old_name=heartbeat.topics.prefix,default=__debezium-heartbeat,importance=low" doc:"Heartbeats go to the topic <this>.<prefix>."`
	HeartbeatTopic   string `connect:"topic.heartbeat.name,default=,importance=low" doc:"Whole name of the topic for heartbeats, in place of topic.heartbeat.prefix."`
	TransactionTopic string `connect:"topic.transaction,default=transaction,importance=low" doc:"Transaction metadata goes to the topic <prefix>.<this>."`
	SchemaNames      string `connect:"schema.name.adjustment.mode,default=none,suggest=none|avro|avro_unicode,importance=low,affects=values" doc:"What becomes of characters that Avro forbids in names of schemas: _ with avro, _uXXXX with avro_unicode."`
	FieldNames       string `connect:"field.name.adjustment.mode,default=none,suggest=none|avro|avro_unicode,importance=low,affects=values" doc:"The same for names of fields."`

	TableInclude      string `connect:"table.include.list,old_name=table.whitelist,default=,selects,importance=high,affects=rows" doc:"Regular expressions of the tables to capture. A table is named database.table in MySQL, and schema.table in PostgreSQL."`
	TableExclude      string `connect:"table.exclude.list,old_name=table.blacklist,default=,selects,affects=rows" doc:"Regular expressions of the tables not to capture."`
	IndependentTables string `connect:"table.independent.list,default=,selects,importance=low,affects=rows" doc:"Regular expressions of tables that only resemble a work table of a migration tool, or a copy of another table. They are captured like any other, and take over no masks from other tables."`
	ColumnInclude     string `connect:"column.include.list,old_name=column.whitelist,default=,selects,affects=columns" doc:"Regular expressions of the columns to send in values. A column is named as its table, followed by a dot and its own name."`
	ColumnExclude     string `connect:"column.exclude.list,old_name=column.blacklist,default=,selects,affects=columns" doc:"Regular expressions of the columns not to send in values."`
	KeyColumns        string `connect:"message.key.columns,default=,selects,affects=keys" doc:"Keys in place of the primary keys, as table:column,column;table:column."`
	PropagatedColumns string `connect:"column.propagate.source.type,default=,importance=low,affects=values" doc:"Regular expressions of the columns whose schemas name the column's type."`
	PropagatedTypes   string `connect:"datatype.propagate.source.type,default=,importance=low,affects=values" doc:"The same, with a type in place of the column's own name."`

	SkippedOperations []string      `connect:"skipped.operations,default=none,suggest=c|u|d|t|none,selects,importance=low,affects=rows" doc:"Operations that are not sent: create, update, delete, truncate."`
	SkipsUnchanged    bool          `connect:"skip.messages.without.change,default=false,importance=low" doc:"Whether updates that change no captured column are left out."`
	SendsTombstones   bool          `connect:"tombstones.on.delete,default=true,affects=rows" doc:"Whether a delete event is followed by a tombstone."`
	SendsTransactions bool          `connect:"provide.transaction.metadata,default=false,importance=low" doc:"Whether the beginning and the end of each transaction are sent, and events name their transaction."`
	SendsContext      bool          `connect:"extended.headers.enabled,default=false,importance=low" doc:"Whether each record has the headers __debezium.context.*."`
	HeartbeatInterval time.Duration `connect:"heartbeat.interval.ms,default=0,min=0,importance=low" doc:"Time between two heartbeat records; 0: none. Offsets move without them, too."`
	HeartbeatQuery    string        `connect:"heartbeat.action.query,default=,importance=low" doc:"SQL that is run with each heartbeat."`

	SnapshotTables  string        `connect:"snapshot.include.collection.list,default=,selects,importance=low" doc:"Regular expressions of the captured tables that the first snapshot reads; default: all."`
	SnapshotSelects []string      `connect:"snapshot.select.statement.overrides,default=,selects,importance=low,affects=rows" doc:"Tables that are read with the SELECT in the key <this key>.<table>."`
	SnapshotThreads int           `connect:"snapshot.max.threads,default=1,min=1,max=64" doc:"Connections that read chunks of a snapshot at the same time."`
	SnapshotOrder   string        `connect:"snapshot.tables.order.by.row.count,default=disabled,suggest=disabled|ascending|descending,importance=low" doc:"Whether tables are read in the order of their sizes."`
	SnapshotDelay   time.Duration `connect:"snapshot.delay.ms,default=0,min=0,importance=low" doc:"Pause before the first snapshot."`
	StreamingDelay  time.Duration `connect:"streaming.delay.ms,default=0,min=0,importance=low" doc:"Pause after the first snapshot."`
	ChunkRows       int           `connect:"incremental.snapshot.chunk.size,default=1024,min=1,importance=low" doc:"Rows that an incremental snapshot reads at once."`

	SignalTable          string   `connect:"signal.data.collection,default=,importance=low" doc:"Table whose new rows (id, type, data) are signals."`
	SignalChannels       []string `connect:"signal.enabled.channels,default=source,importance=low" doc:"Where signals come from besides REST: source (the table), kafka (the topic) and file."`
	SignalFile           string   `connect:"signal.file,default=file-signals.txt,importance=low" doc:"File on the task's worker with one signal in each line. It is emptied when it is read."`
	SignalTopic          string   `connect:"signal.kafka.topic,default=,importance=low" doc:"Topic for signals; default: <prefix>-signal."`
	NotificationChannels []string `connect:"notification.enabled.channels,default=,importance=low" doc:"With sink, the progress of snapshots is sent to a topic. It is always logged."`
	NotificationTopic    string   `connect:"notification.sink.topic.name,default=,importance=low" doc:"Topic for notifications."`

	ReloadTables string `connect:"reload.tables,internal,default=" doc:"JSON array of the patterns of a signal. The worker sets it to ask in a validation whether a reload can read these tables."`

	IsReplica      bool                `connect:"replica.enabled,default=false,group=Replica,importance=low,affects=topics" doc:"Whether the connector sends table streams, from which sinks keep replicas, in the place of events. Pipelines set it."`
	ReplicaRules   string              `connect:"replica.rules,default=,group=Replica,importance=low" doc:"JSON array of the rules for tables, with match, to, where, exclude, mask, add and key; default: all tables as they are."`
	RulesVersion   int                 `connect:"replica.rules.version,default=1,min=1,max=2,group=Replica,importance=low" doc:"2 if rules have columns, rename or extract. Pipelines set it."`
	Documents      string              `connect:"replica.documents,default=,group=Replica,importance=low" doc:"JSON object with the joined documents that are sent as tables, as in a pipeline file. With it and without replica.rules, no other table is sent."`
	ReplicaSecret  connectapi.Password `connect:"replica.secret,default=,group=Replica,importance=low" doc:"Key of the mask hash."`
	ChecksSecret   bool                `connect:"replica.secret.check,default=false,group=Replica,importance=low" doc:"Whether replica.secret is refused if it is shorter than 16 bytes, or a reference that the worker has not resolved. Pipelines set it for mask_secret."`
	HidingID       string              `connect:"replica.hiding.id,default=,group=Replica,importance=low" doc:"Marks the records that were made with the present masks, so that sinks can tell them from older ones. Pipelines set it."`
	LoadsOnRequest bool                `connect:"replica.loads.on.request,default=false,group=Replica,importance=low" doc:"Whether a table is loaded in ranges only when a sink or a user asks for that. Pipelines set it."`
	Loads          string              `connect:"replica.loads,default=blocks,suggest=blocks|ranges,group=Replica,importance=low" doc:"How tables are loaded. With ranges, workers copy the rows to the targets while the changes keep streaming. With blocks, the rows pass through the topics, and the changes wait. Pipelines set it."`
	Details        string              `connect:"replica.details,default=,group=Replica,importance=low" doc:"What changes carry for change events: basic, or also old_rows. Pipelines set it."`
	SendsWholeRows bool                `connect:"replica.whole.rows,default=false,group=Replica,importance=low" doc:"Whether unchanged TOAST values are fetched, if the source can do that. Pipelines set it."`
	SendsEvents    bool                `connect:"replica.debezium.topics,default=false,group=Replica,importance=low,affects=topics" doc:"Whether each row of a table stream is also sent as an event to its usual topic, after the rules, as JSON without a schema."`
	MaxRowBytes    int                 `connect:"replica.max.row.bytes,default=15000000,min=1,max=60000000,group=Replica,importance=low" doc:"Size of a row above which its table fails. Keep it below what the topics accept, since a record that they refuse stops all tables."`

	DocumentsVersion int `connect:"replica.documents.version,default=1,min=1,max=2,group=Replica,importance=low" doc:"2 if documents have count, sum, min, max, avg or list. Pipelines set it."`

	ReplicaServer    string `connect:"replica.server,default=,group=Replica,importance=low" doc:"Name of this source among several whose tables are merged. Pipelines set it."`
	ReplicaNamespace string `connect:"replica.namespace,default=,group=Replica,importance=low" doc:"Namespace of all tables in targets; default: their own. Pipelines set it."`

	SendsOriginals bool `connect:"replica.originals,default=false,group=Replica,importance=low" doc:"Whether a value that the type of its field does not hold is also sent in the server's own form. Pipelines set it if all their plugins can read that."`

	Models        string        `connect:"replica.models,default=,group=Replica,importance=low" doc:"JSON object with the embedding models that vectors use. Only pipelines can set it."`
	VectorCleanup time.Duration `connect:"replica.vectors.cleanup.ms,default=86400000,min=0,group=Replica,importance=low" doc:"Time between two removals of the stored vectors that no row uses; 0: never. Each removal reads the tables that have vectors."`
}

// OtherKeys describes Debezium's keys that are not fields of Config. A source declares them in [connectapi.Info].
var OtherKeys = []connectapi.OtherKey{
	{Pattern: maskKey.String(), Affects: connectapi.AffectsColumns},
	{Pattern: hashKey.String(), Affects: connectapi.AffectsColumns},
	{Pattern: truncateKey.String(), Affects: connectapi.AffectsColumns},
	{Pattern: `snapshot\.select\.statement\.overrides\..+`, Affects: connectapi.AffectsRows},
	{Pattern: streamspec.ModelKeyPattern},

	{
		Pattern: `column\.(mask|truncate)\..*`,
		Refused: "the forms are column.mask.with.N.chars, column.mask.hash.ALGORITHM.with.salt.SALT and " +
			"column.truncate.to.N.chars",
	},
	{
		Pattern: `sanitize\.field\.names`,
		Refused: "this setting is gone from Debezium, too; use field.name.adjustment.mode, with avro for true",
	},
	{Pattern: `transaction\.topic`, Refused: "this setting is gone from Debezium, too; use topic.transaction"},
	{Pattern: `post\.processors|snapshot\..*custom\.name`, Refused: "Java classes can't run in this connector"},

	{Pattern: `compression\.type`, Ignored: "use producer.override.compression.type"},
	{
		Pattern: `max\.batch\.size|max\.queue\.size.*|(signal\.)?poll\..*|(snapshot|query)\.fetch\.size|` +
			`topic\.cache\.size|queue\.provider\.type`,
		Ignored: "memory is bounded by bytes, and nothing is polled",
	},
	{
		Pattern: `snapshot\.max\.threads\.multiplier.*|legacy\.snapshot\.max\.threads|snapshot\.query\.mode`,
		Ignored: "tables are always read in chunks of a few megabytes",
	},
	{Pattern: `incremental\.snapshot\.allow\.schema\.changes`, Ignored: "schema changes are always allowed"},
	{Pattern: `signal\.(kafka|consumer)\..*`, Ignored: "the signal topic is read from the worker's own cluster"},
	{Pattern: `sourceinfo\.struct\.maker|transaction\.metadata\.factory`, Ignored: "events have Debezium's default form"},
	{
		Pattern: `custom\..*|openlineage\..*|guardrail\..*|internal\..*|statistics\.metrics\.enabled|signal\.emit\..*|` +
			`executor\.shutdown\.timeout\.ms|connection\.validation\.timeout\.ms`,
		Ignored: "it concerns Debezium's Java process",
	},
}
