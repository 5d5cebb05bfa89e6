package mysql

import connectapi "github.com/penstockio/penstock/connect-api"

// otherKeys are Debezium's keys that this connector does not have. Those that select or protect data, or change its form, refuse a
// configuration; the others do nothing.
var otherKeys = []connectapi.OtherKey{
	{Pattern: `column\.mask\.(with|hash)\..*`, Refused: "masking columns is not supported yet, and they would be sent in clear; leave them out with column.exclude.list"},
	{Pattern: `column\.truncate\.to\..*`, Refused: "truncating columns is not supported yet; leave them out with column.exclude.list"},
	{Pattern: `message\.key\.columns`, Refused: "keys are always those of the table's primary key for now"},
	{Pattern: `snapshot\.include\.collection\.list`, Refused: "a snapshot always reads all captured tables for now; use table.include.list"},
	{Pattern: `snapshot\.select\.statement\.overrides(\..*)?`, Refused: "a snapshot always reads whole tables for now"},
	{Pattern: `gtid\.source\.(includes|excludes)`, Refused: "events of all servers are read for now"},
	{Pattern: `compression\.type`, Ignored: "use producer.override.compression.type"},
	{Pattern: `converters|[^.]+\.type`, Refused: "Java converters can't run here"},
	{Pattern: `(database|table|column)\.(whitelist|blacklist)`, Refused: "this name is gone from Debezium, too; use the key that ends with include.list or exclude.list"},
	{Pattern: `database\.ssl\.(keystore|truststore).*`, Refused: "key stores of Java are not read; name the authority's PEM file in database.ssl.ca"},

	{Pattern: `database\.server\.name`, Ignored: "use topic.prefix"},
	{Pattern: `database\.history\..*|schema\.history\.internal.*`, Ignored: "the schema history is kept on the worker's own cluster, in the topic of schema.history.internal.kafka.topic"},
	{Pattern: `max\.batch\.size|max\.queue\.size.*|poll\.interval\.ms|snapshot\.fetch\.size|binlog\.buffer\.size|min\.row\.count\.to\.stream\.results`, Ignored: "memory is bounded by bytes, and nothing is polled"},
	{Pattern: `include\.schema\.changes|include\.schema\.comments|include\.query|provide\.transaction\.metadata|extended\.headers\.enabled`, Ignored: "this information is not sent yet"},
	{Pattern: `signal\..*|incremental\.snapshot\..*|read\.only`, Ignored: "signals and incremental snapshots are not supported yet"},
	{Pattern: `heartbeat\..*|topic\.heartbeat\.prefix`, Ignored: "positions move without heartbeats"},
	{Pattern: `topic\.(delimiter|transaction|naming\.strategy|cache\.size)`, Ignored: "topics are named as Debezium does by default"},
	{Pattern: `snapshot\.locking\.mode|snapshot\.max\.threads.*|snapshot\.delay\.ms|streaming\.delay\.ms|snapshot\.tables\.order\.by\.row\.count|snapshot\.new\.tables`, Ignored: "a snapshot locks for a moment at most, and reads one table after the other"},
	{Pattern: `event\..*failure\.handling\.mode|inconsistent\.schema\.handling\.mode|errors\.max\.retries|retriable\.restart\..*`, Ignored: "what can't be read fails the task, which is started again by itself (errors.restart.*)"},
	{Pattern: `skip\.messages\.without\.change|enable\.time\.adjuster|unavailable\.value\.placeholder|(column|datatype)\.propagate\.source\.type|table\.ignore\.builtin`, Ignored: "not supported yet; events are as Debezium makes them by default"},
	{Pattern: `connect\.keep\.alive|binlog\.net\..*|database\.(initial\.statements|query\.timeout\.ms|server\.id\.offset|connectionTimeZone|allowPublicKeyRetrieval|protocol|jdbc\..*)|driver\..*|gtid\..*|use\.nongraceful\.disconnect`, Ignored: "connections are made in another way here"},
}
