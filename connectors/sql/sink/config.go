package sink

import (
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget"
)

// Config is the configuration of the connector. The keys are those of Confluent's, unless their text says otherwise.
// Most old names are those of Debezium's.
type Config struct {
	sqldb.Config
	replicaConfig

	Consistency   string `connect:"replica.consistency,default=table,one_of=table|transactional,group=Replica,importance=low" doc:"With transactional, the tables are written together, so that no transaction of the source is split. The single task must also read the topic <prefix>.commits. Pipelines set it."`
	ReplicaSchema string `connect:"replica.schema,default=rows,one_of=rows|full,group=Replica,importance=low" doc:"With full, replicas also get the types, defaults, indexes, constraints and comments of their sources. Pipelines set it."`
	ReplicaTypes  string `connect:"replica.types,default=,group=Replica,importance=low" doc:"JSON array with the types that a user has chosen for columns. Pipelines set it."`
	Attaches      bool   `connect:"replica.attach,default=false,group=Replica,importance=low" doc:"Whether existing tables are taken to be equal to those of the source, and follow its changes without a load. Only a cutover sets it."`

	Existing  string   `connect:"replica.copy.existing,default=,group=Replica,importance=low" doc:"What happens to existing tables: append, upsert or keep_types. Only penstock copy sets it."`
	UpsertKey []string `connect:"replica.copy.key,default=,group=Replica,importance=low" doc:"Columns by which that upsert finds rows."`

	// What a record does.
	InsertMode  string   `connect:"insert.mode,default=insert,one_of=insert|upsert|update|multi,importance=high" doc:"Whether a row is inserted, replaces the one with its key, or only changes a row that exists. Aiven's multi is the same as insert."`
	KeyMode     string   `connect:"pk.mode,old_name=primary.key.mode,default=none,one_of=none|kafka|record_key|record_value|record_header,importance=high,affects=keys" doc:"Where the key of a row comes from. With kafka it is the record's topic, partition and offset."`
	KeyFields   []string `connect:"pk.fields,old_name=primary.key.fields,default=,affects=keys" doc:"The fields or headers that make the key; without any, all do. For a record key that is no struct, and for pk.mode=kafka, the names of the columns."`
	Deletes     bool     `connect:"delete.enabled,importance=high" doc:"Whether tombstones and delete events delete the row with their key. It needs pk.mode=record_key. Without this setting, a sink that takes keys from records stops at its first delete."`
	Truncates   bool     `connect:"truncate.enabled" doc:"Whether a truncation empties the table. Without this setting, the sink does so where that is safe, and stops otherwise."`
	Placeholder string   `connect:"unavailable.value.placeholder,default=__debezium_unavailable_value,importance=low" doc:"What the source sends for a value that its database has not logged. The column then keeps its value. Penstock's own setting."`
	Guarantee   string   `connect:"delivery.guarantee,default=at_least_once,one_of=at_least_once|exactly_once" doc:"With exactly_once, offsets are stored in the transaction that writes the rows, and no record is written twice. Penstock's own setting."`
	OffsetTable string   `connect:"offsets.table.name,default=penstock_offsets,importance=low" doc:"Table for the offsets of exactly_once. It is created if it is missing, and connectors can share it. Penstock's own setting."`

	// Tables.
	TableFormat string   `connect:"table.name.format,old_name=collection.name.format,default=${topic},affects=topics" doc:"Name of the table, with dots after a catalog and a schema. ${topic} stands for the topic, and ${source.table} and the like for a field of an envelope's source."`
	TableMap    []string `connect:"topics.to.tables.mapping,default=,importance=low,affects=topics" doc:"Pairs topic:table for topics whose table is not named by table.name.format. Aiven's setting."`
	Normalizes  bool     `connect:"table.name.normalize,default=false,importance=low,affects=topics" doc:"Whether all characters of a table's name but ASCII letters and digits become underscores. Aiven's setting."`
	Quoting     string   `connect:"quote.sql.identifiers,default=always,one_of=always|never,importance=low" doc:"With never, names get the case that the database gives to names without quotes. That is the default under Debezium's class name."`
	QuotesNames bool     `connect:"quote.identifiers,old_name=sql.quote.identifiers,default=false,importance=low" doc:"If it is set, true stands for quote.sql.identifiers=always, and false for never. Debezium's setting; the old name is Aiven's."`
	Creates     bool     `connect:"auto.create,default=false,importance=high" doc:"Whether a table that is missing is created."`
	Evolves     bool     `connect:"auto.evolve,default=false,importance=high" doc:"Whether a column that is missing is added."`
	Evolution   string   `connect:"schema.evolution,default=none,one_of=none|basic,importance=low" doc:"basic sets both auto.create and auto.evolve, and none neither. A value of those that contradicts it is refused. Debezium's setting."`

	// Columns.
	Included        []string `connect:"fields.whitelist,old_name=field.include.list,default=,selects,affects=columns" doc:"The fields of the value that are written, each as field or topic:field; without any, all are. Those of the key always are."`
	Excluded        []string `connect:"field.exclude.list,default=,selects,affects=columns" doc:"The fields of the value that are not written, each as field or topic:field. Debezium's setting."`
	ValueColumn     string   `connect:"string.output.value.column.name,default=record_value,importance=low" doc:"Column for a value that has no fields, such as a string."`
	ReplacesNulls   bool     `connect:"replace.null.with.default,default=false,importance=low,affects=values" doc:"Whether a null becomes the default of its field."`
	Calendar        string   `connect:"date.calendar.system,default=PROLEPTIC_GREGORIAN,one_of=LEGACY|PROLEPTIC_GREGORIAN,importance=low,affects=values" doc:"LEGACY writes dates before 15 October 1582 as Julian ones, except in an envelope. It must be the same as in the JDBC source. Under the class names of Confluent and Aiven the default is LEGACY."`
	InsertsIdentity bool     `connect:"dialect.sqlserver.identity.insert,default=false,importance=low" doc:"Whether SQL Server takes the values of a column that it would count itself. Debezium's setting."`
	TimeType        string   `connect:"time.column.type,default=time,one_of=time|interval,importance=low,affects=creation" doc:"Type of new PostgreSQL columns for times. Only interval holds those of MySQL that are negative or beyond 24:00:00. Penstock's own setting."`
	TimestampFields []string `connect:"timestamp.fields.list,default=,importance=low,affects=values" doc:"Fields whose integers or strings are timestamps."`
	TimestampUnit   string   `connect:"timestamp.precision.mode,default=microseconds,one_of=milliseconds|microseconds|nanoseconds,importance=low,affects=values" doc:"Unit of the integers in timestamp.fields.list."`

	// Transactions.
	BatchSize   int32         `connect:"batch.size,default=3000,min=0" doc:"Most records of a transaction."`
	Timeout     time.Duration `connect:"query.timeout.ms,default=300000,min=1,importance=low" doc:"How long the database may take for a batch of records before it is tried again (ms). Penstock's own setting."`
	MaxRetries  int32         `connect:"max.retries,old_name=flush.max.retries,default=10,min=0,importance=low" doc:"How often a batch is tried again after an error whose meaning is not known. A database that is away or busy is waited for without limit."`
	Backoff     time.Duration `connect:"retry.backoff.ms,old_name=flush.retry.delay.ms,default=3000,min=0,importance=low" doc:"Pause before such an attempt (ms)."`
	HidesValues bool          `connect:"trim.sensitive.log,default=false,importance=low" doc:"Whether the error of a record leaves out the words of the database, which may repeat a value."`
}

// replicaConfig is embedded beside another type with the name Config.
type replicaConfig = replica.Config

func (c Config) forReplicas() sqltarget.Config {
	return sqltarget.Config{
		Connection:  c.Config,
		Replica:     c.replicaConfig,
		Consistency: c.Consistency,
		Schema:      c.ReplicaSchema,
		Types:       c.ReplicaTypes,
		Attaches:    c.Attaches,
		Existing:    c.Existing,
		UpsertKey:   c.UpsertKey,
		HidesValues: c.HidesValues,
	}
}

var otherKeys = slices.Concat(sqldb.OtherKeys, []connectapi.OtherKey{
	{Pattern: `(column|table|collection)\.naming\.strategy`},
	{Pattern: `database\.time_zone`, Refused: "use db.timezone"},
	{Pattern: `date\.timezone`, Ignored: "a date is written as it is, whatever db.timezone says"},
	{Pattern: `table\.types`, Ignored: "tables, partitioned tables and views are all written"},
	{Pattern: `mssql\.use\.merge\.holdlock`, Ignored: "MERGE always holds its lock"},
	{
		Pattern: `use\.reduction\.buffer|keyed\.message\.batch\.mode`,
		Ignored: "the changes of a key in one batch are collapsed wherever that is safe",
	},
	{Pattern: `dialect\.postgres\.unnest\.insert\.enabled`, Ignored: "unnest is always used"},
	{Pattern: `dialect\.postgres\.postgis\.schema`, Ignored: "no function of PostGIS is called"},
	{Pattern: `connection\.restart\.on\.errors`, Ignored: "a broken connection is always opened again"},
	{Pattern: `hibernate\..*`, Ignored: "there is no Hibernate"},
})
