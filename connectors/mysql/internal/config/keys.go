package config

import (
	"regexp"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// ConnectionConfig contains the keys for connections.
type ConnectionConfig = server.Config

// Config contains all keys of the connector. The exported Config has the same fields.
type Config struct {
	ConnectionConfig
	cdc.Config
	Options
}

// Options contains the keys that concern neither connections nor other databases.
type Options struct {
	Polling string `connect:"replica.polling,default=,group=Replica,importance=low" doc:"JSON object that makes the source poll its tables, or copy them once, without a change log. Pipelines set it."`

	ServerID  int64         `connect:"database.server.id,default=0,min=0,max=4294967295" doc:"Id of the connector among the server's replicas; 0: a random one."`
	KeepAlive time.Duration `connect:"connect.keep.alive.interval.ms,default=60000,min=1000,importance=low" doc:"Silence after which the connection to the binlog counts as broken."`
	Retries   int           `connect:"errors.max.retries,default=-1,min=-1,importance=low" doc:"How often in a row the task connects again before it fails; -1: without end."`
	RetryWait time.Duration `connect:"retriable.restart.connector.wait.ms,default=10000,min=1,importance=low" doc:"Longest pause before it connects again."`

	DatabaseInclude   string `connect:"database.include.list,old_name=database.whitelist,default=,selects,importance=high,affects=rows" doc:"Regular expressions of databases to capture."`
	Database          string `connect:"replica.database,default=,group=Replica,importance=low,affects=rows" doc:"The only database to capture, by its exact name; default: all."`
	ReplicaSchema     string `connect:"replica.schema,default=rows,one_of=rows|full,group=Replica,importance=low" doc:"With full, table streams also describe types, defaults, indexes, constraints and comments. Pipelines set it."`
	Consistency       string `connect:"replica.consistency,default=table,one_of=table|transactional,group=Replica,importance=low,affects=topics" doc:"With transactional, the topic <prefix>.commits tells sinks where transactions end. Pipelines set it."`
	DatabaseExclude   string `connect:"database.exclude.list,old_name=database.blacklist,default=,selects,affects=rows" doc:"Regular expressions of databases not to capture."`
	IgnoresBuiltin    bool   `connect:"table.ignore.builtin,default=true,importance=low,affects=rows" doc:"Whether the server's own tables are left out."`
	GTIDSourceInclude string `connect:"gtid.source.includes,default=,selects,importance=low,affects=rows" doc:"Regular expressions of the server UUIDs, or of MariaDB's domain-server, whose transactions matter."`
	GTIDSourceExclude string `connect:"gtid.source.excludes,default=,selects,importance=low,affects=rows" doc:"The same for those that do not."`
	FiltersRowsByGTID bool   `connect:"gtid.source.filter.dml.events,default=true,importance=low,affects=rows" doc:"Whether rows from the other sources are left out."`
	IgnoresGTIDs      bool   `connect:"gtid.ignore.on.recovery,default=false,importance=low" doc:"Whether the task resumes by file and position only."`

	SnapshotMode      string        `connect:"snapshot.mode,default=initial,selects,suggest=initial|initial_only|no_data|when_needed|always|recovery|configuration_based|never|schema_only|schema_only_recovery" doc:"When the tables are read."`
	LockingMode       string        `connect:"snapshot.locking.mode,default=minimal,importance=low,suggest=minimal|extended|none|minimal_percona|minimal_percona_no_table_locks|minimal_at_least_once" doc:"Whether a snapshot stops writers for a moment, all the time, or never. A pipeline takes no global lock unless this is set."`
	LockTimeout       time.Duration `connect:"snapshot.lock.timeout.ms,default=10000,min=0,importance=low" doc:"How long a snapshot waits for a lock."`
	SnapshotChunkRows int           `connect:"snapshot.chunk.size,default=0,min=0,importance=low" doc:"Rows after which a snapshot can be resumed; 0: about 8 MB."`
	IsReadOnly        bool          `connect:"read.only,default=false,importance=low" doc:"Whether the connector must not write to the signal table. It only does on MySQL without GTIDs."`

	CascadesExclude string `connect:"cascades.exclude.list,default=,importance=low,affects=rows" doc:"Regular expressions of the tables for which the rows that a foreign key changes are not sent, if the binlog lacks them."`
	ReplicaCascades string `connect:"replica.cascades,default=compare,one_of=compare|keys,group=Replica,importance=low" doc:"Whether the rows that a foreign key changes are found in a target, or by a store of their keys. Pipelines set it."`

	ReloadsTables string `connect:"reload.after.schema.change,one_of=true|false" doc:"Whether a table is sent again, by an incremental snapshot, after a schema change that alters its rows without events. If it is not set: true if the first snapshot has the table. An outbox is never sent again."`

	ReadsRows            bool `connect:"snapshot.mode.configuration.based.snapshot.data,default=false,importance=low" doc:"With configuration_based: whether the first snapshot reads rows."`
	Streams              bool `connect:"snapshot.mode.configuration.based.start.stream,default=false,importance=low" doc:"With configuration_based: whether the binlog is followed."`
	RecoversHistory      bool `connect:"snapshot.mode.configuration.based.snapshot.on.schema.error,default=false,importance=low" doc:"With configuration_based: whether a lost schema history is made again."`
	SnapshotsIfLogIsLost bool `connect:"snapshot.mode.configuration.based.snapshot.on.data.error,default=false,importance=low" doc:"With configuration_based: whether a lost log leads to a new snapshot."`

	Decimal        string   `connect:"decimal.handling.mode,default=precise,suggest=precise|double|string,affects=values" doc:"How DECIMAL is sent."`
	BigintUnsigned string   `connect:"bigint.unsigned.handling.mode,default=long,suggest=long|precise,affects=values" doc:"How BIGINT UNSIGNED is sent. A value from 2^63 on fails the task, unless you set this: precise keeps it, and long makes it negative."`
	TimePrecision  string   `connect:"time.precision.mode,default=adaptive_time_microseconds,suggest=adaptive_time_microseconds|connect|isostring|microseconds|nanoseconds|structured,affects=values" doc:"How dates and times are sent."`
	Binary         string   `connect:"binary.handling.mode,default=bytes,suggest=bytes|base64|base64-url-safe|hex,importance=low,affects=values" doc:"How bytes are sent."`
	Tinyint        string   `connect:"tinyint.schema.type,default=int16,suggest=int16|int8,importance=low,affects=values" doc:"How TINYINT is sent. Debezium uses int8 since 3.7."`
	AdjustsYears   bool     `connect:"enable.time.adjuster,default=false,importance=low,affects=values" doc:"Whether years below 100 are moved to 1970 to 2069."`
	Placeholder    string   `connect:"unavailable.value.placeholder,default=__debezium_unavailable_value,importance=low,affects=values" doc:"What stands for a BLOB or TEXT that binlog_row_image=NOBLOB has left out."`
	Converters     []string `connect:"converters,default=,importance=low,affects=values" doc:"Names of converters. The key <name>.type has the class of one that comes with Debezium."`

	OnBadValue       string `connect:"event.converting.failure.handling.mode,default=fail,suggest=fail|warn|skip,importance=low" doc:"Whether a value that its field can't hold fails the task, or is replaced."`
	OnBadEvent       string `connect:"event.processing.failure.handling.mode,default=fail,suggest=fail|warn|skip|ignore,importance=low" doc:"Whether changes that can't be read from the binlog fail the task, or are left out."`
	OnBadEventOldKey string `connect:"event.deserialization.failure.handling.mode,default=fail,suggest=fail|warn|skip|ignore,importance=low" doc:"Older name of event.processing.failure.handling.mode."`
	OnUnknownSchema  string `connect:"inconsistent.schema.handling.mode,default=fail,suggest=fail|warn|skip,importance=low" doc:"Whether rows whose table's definition is not known fail the task, or are left out."`

	SendsSchemaChanges    bool   `connect:"include.schema.changes,default=true" doc:"Whether schema changes are sent to the topic <prefix>."`
	SendsComments         bool   `connect:"include.schema.comments,default=false,importance=low" doc:"Whether comments of tables and columns are sent."`
	SendsQueries          bool   `connect:"include.query,default=false,importance=low,affects=columns" doc:"Whether events contain their statement. It is refused if a setting hides columns."`
	HistoryTopic          string `connect:"schema.history.internal.kafka.topic,old_name=database.history.kafka.topic,default=,importance=low" doc:"Topic of the schema history; default: <prefix>.schema-history."`
	OnlyCapturedTables    bool   `connect:"schema.history.internal.store.only.captured.tables.ddl,old_name=database.history.store.only.captured.tables.ddl,default=false,importance=low" doc:"Whether the first snapshot and the schema change topic leave out tables that are not captured."`
	OnlyCapturedDatabases bool   `connect:"schema.history.internal.store.only.captured.databases.ddl,default=false,importance=low" doc:"Whether the schema history leaves out databases that are not captured."`
}

// converterKey matches the keys of a converter, which begin with its name in the list converters.
var converterKey = regexp.MustCompile(`^[^.]+\.(type|selector(\..+)?|length\.checker|treat\.real\.as\.double|fallback\..+)$`)

// OtherKeys describes Debezium's keys for MySQL that are not fields of Config.
var OtherKeys = []connectapi.OtherKey{
	{Pattern: converterKey.String(), Affects: connectapi.AffectsValues},
	{Pattern: server.DriverTLSKeys.String(), Affects: connectapi.AffectsConnection},

	{
		Pattern: `(database|driver)\.(?i:(trust|client)CertificateKeyStoreUrl|serverSslCert|trustStore|keyStore)`,
		Refused: "name the file in database.ssl.truststore or database.ssl.keystore",
	},
	{
		Pattern: `schema\.history\.internal\.skip\.unparseable\.ddl|ddl\.parser\.type|resolve\.create\.table\.like\.schema`,
		Ignored: "after a statement that can't be read, its tables are looked up when their next rows come",
	},
	{
		Pattern: `database\.history.*|schema\.history\.internal.*`,
		Ignored: "the schema history is kept on the worker's own cluster, in schema.history.internal.kafka.topic",
	},
	{Pattern: `snapshot\.mode\.configuration\.based\.snapshot\.schema`, Ignored: "definitions are always read"},
	{Pattern: `snapshot\.new\.tables`, Ignored: "load a new table with penstock connector snapshot"},
	{Pattern: `binlog\.buffer\.size`, Ignored: "rows that were rolled back are always left out"},
	{Pattern: `min\.row\.count\.to\.stream\.results`, Ignored: "results are always streamed"},
	{Pattern: `incremental\.snapshot\.watermarking\.strategy`, Ignored: "no rows are left in the signal table"},
	{Pattern: `(database|driver)\.(connectionTimeZone|serverTimezone)`, Ignored: "TIMESTAMP is always read in UTC"},
	{
		Pattern: `connect\.keep\.alive|use\.nongraceful\.disconnect|driver\..*|` +
			`database\.(server\.id\.offset|allowPublicKeyRetrieval|protocol|jdbc\..*|dbname)`,
		Ignored: "it concerns Debezium's Java drivers",
	},
}
