package pipelinefile

import (
	"reflect"

	"github.com/penstockio/penstock/rest/api"
)

// keyDoc is what the reference and [SettingKeys] say about a key. Its name, place and kind of value come from package api.
type keyDoc struct{ byDefault, meaning string }

// sectionDoc describes the keys of one struct of package api.
type sectionDoc struct {
	title string
	path  string // in front of each key
	keys  map[string]keyDoc
}

const required = "required"

const authDoc = "With `aws-iam`, the user logs in to Amazon RDS or Aurora with an " +
	"[IAM token](../sources/private-databases.md#iam-authentication) in the place of a password. " +
	"Requests to [Amazon OpenSearch Service](../targets/elasticsearch.md#hosted-services) are signed."

var sectionDocs = map[reflect.Type]sectionDoc{
	reflect.TypeFor[api.Pipeline](): {"Top level", "", map[string]keyDoc{
		"name":    {required, "The name of the pipeline. It has up to 48 letters, digits, `_` and `-`, and begins with a letter or a digit."},
		"source":  {"required without `sources`", "The [database that is read](#source)."},
		"sources": {"", "Up to 64 [servers whose tables are merged](../pipelines/several-servers.md), each with the keys of `source`."},
		"tables": {"all tables", "The [rules](#tables) that select and change tables. A table follows the first rule that " +
			"matches it, and is not copied if no rule does."},
		"documents": {"", "[Documents](#documents) that join several tables, each under the name that its table or index " +
			"gets. A file with `documents` and without `tables` copies only the documents."},
		"targets": {required, "From 1 to 32 [targets](#targets), each under a name that you choose. The name `source` is reserved."},
		"schema_changes": {"`evolve`", "With `evolve`, the targets [follow schema changes](../pipelines/README.md#what-happens-on-alter-table). " +
			"`keep_columns` does the same, but a dropped column stays in the targets, and keeps its values until the next resync. " +
			"With `pause`, a changed table waits until you approve the change with `penstock pipeline resume`."},
		"topics": {"", "Deprecated: use a [Kafka target](../pipelines/change-events.md). " +
			"With `debezium`, each change is also written as a Debezium event in JSON, for other programs to read. " +
			"The rules apply to these events too. Their topic is `NAME.ID.DATABASE.TABLE`, where Penstock chooses the id."},
		"exclude": {"", "Columns that are [left out](../pipelines/hidden-columns.md) of all tables, whichever rule a table follows."},
		"mask":    {"", "Columns that are masked in all tables, as in `{email: hash}`, whichever rule a table follows."},
		"mask_secret": {"a random secret", "A reference such as `${env:MASK_SECRET}` to the secret with which `mask` hashes " +
			"columns. With it, the hashes stay the same after you have [lost the data directory](../operation/recovery.md#hashed-columns)."},
		"verify": {"", "A [schedule](#verify) on which the targets are compared with the source."},
		"loads":  {"", "[Limits](#loads) for how hard loads work the source."},
		"queries": {"", "[Queries](#queries) whose results are polled or copied like tables, each under the name of its table. " +
			"A file with `queries` and without `tables` copies no other table."},
		"copy":     {"", "It marks the pipeline that `penstock copy` makes for itself. A file can't have it."},
		"way_back": {"`false`", "It marks [the way back](../pipelines/way-back.md), which only `penstock cutover --reverse` can start."},
		"models":   {"", "Up to 16 embedding [models](#models), each under a name that you choose."},
	}},

	reflect.TypeFor[api.Model](): {"Models", "models.NAME.", map[string]keyDoc{
		"url": {required, "The address of a server with OpenAI's embeddings API, such as `https://api.openai.com/v1`. Penstock adds " +
			"`/embeddings` unless the path ends with it."},
		"model":   {required, "The name by which the server knows the model. Another name builds all vectors again."},
		"api_key": {"", "The key that is sent as a bearer token, best as a reference such as `${env:OPENAI_API_KEY}`."},
		"dimensions": {"what the model returns", "The length of a vector, for a model that can shorten its vectors. It can be at " +
			"most 16,000."},
		"max_characters":      {"8,000", "The length to which a longer text is shortened. It can be at most 100,000."},
		"batch_size":          {"32", "How many texts a request has at most, up to 2,048."},
		"concurrency":         {"4", "How many requests the pipeline sends at once, up to 256."},
		"requests_per_minute": {"no limit", "How many requests the pipeline sends in a minute at most."},
		"tokens_per_minute":   {"no limit", "How many tokens the pipeline sends in a minute at most. Four bytes count as a token."},
	}},

	reflect.TypeFor[api.VectorRule](): {"Vectors", "vectors.NAME.", map[string]keyDoc{
		"model": {required, "The name of one of the pipeline's [models](#models)."},
		"text": {required, "The [text that is embedded](../pipelines/embeddings.md#the-text), as an expression in CEL such as " +
			"`row.title + \" \" + row.description`. It sees the values after they are masked."},
	}},

	reflect.TypeFor[api.PipelineSource](): {"Source", "source.", map[string]keyDoc{
		"url":               {required, "The address of the source. [Sources and targets](../sources/README.md) lists the forms."},
		"connector":         {"", "The configuration of [any source connector](../sources/topics.md#any-source-connector), in the place of `url`."},
		"schema_registry":   {"Penstock's own", "Only for `kafka://`: the URL of the schema registry."},
		"dead_letter_topic": {"", "The topic for [unreadable messages](../sources/topics.md#unreadable-messages), which otherwise pause their table."},
		"allow_clear_topics": {"`false`", "Only for a connector: its [topics](../sources/topics.md#hidden-columns) in the broker may " +
			"have the values that the rules hide. Without it, a file that hides a column is refused."},
		"replica_identity": {"`manual`", "Only for PostgreSQL, which can't report the updates and deletes of a table that has " +
			"neither a primary key nor a replica identity. With `auto`, Penstock sets `REPLICA IDENTITY FULL` on such a table. " +
			"With `manual`, the table is paused until you do that."},
		"changes": {"`log`", "With `log`, changes come from the binlog or WAL. With `poll`, the tables are [polled](../pipelines/polling.md), " +
			"which needs only `SELECT`. It can't be changed later."},
		"every":         {"`1m`", "The time from the start of one round of polling to that of the next, from `1s` on."},
		"compare_every": {"`6h`", "How often all rows of a table with a cursor are [compared](../pipelines/polling.md#comparisons), which finds deletes."},
		"max_retained_wal": {"no limit", "Only for PostgreSQL: a size such as `50GB`. While the replication slot keeps more WAL, Penstock " +
			"does not pause the source for a target. At the end of its [budget](../operation/outages.md#the-budget) it then gives up the oldest " +
			"waiting changes, which leaves a gap in a history."},
		"ssh":  {"", "The [SSH server](#ssh) through which MySQL, MariaDB, PostgreSQL or MongoDB is reached."},
		"auth": {"`password`", authDoc},
		"config": {"", "Further settings of the source's connector, as its page lists them. Settings that the pipeline has to " +
			"decide itself, such as `transforms`, are refused."},
	}},

	reflect.TypeFor[api.SSHTunnel](): {"SSH", "ssh.", map[string]keyDoc{
		"host":        {required, "The SSH server of the [tunnel](../sources/private-databases.md#ssh-tunnels), as `HOST` or `HOST:PORT`."},
		"user":        {required, "The user on the SSH server."},
		"key_file":    {"", "The file with that user's private key. It is required unless `config` has the key itself in `ssh.key`."},
		"known_hosts": {"`~/.ssh/known_hosts`", "The file with the host key of the SSH server. A server with another key is refused."},
	}},

	reflect.TypeFor[api.TableRule](): {"Tables", "tables[].", map[string]keyDoc{
		"match": {required, "The name of a table, or a pattern such as `orders_*`."},
		"to": {"the table's name", "The name of the table in the targets. If the rule matches several tables of one database or " +
			"schema, they are [merged](../pipelines/README.md#merged-tables). To merge tables across databases or schemas, name one, as in `all.orders`."},
		"where": {"all rows", "A condition in the Common Expression Language (CEL), such as `row.status != \"draft\"`. A row that " +
			"stops meeting it is deleted from the targets. A row for which the condition is null, as when it compares null " +
			"with a number, is left out."},
		"on_error":     {"`stop`", "What follows if `where`, `add` or `extract` [fails on a row](../pipelines/columns.md#when-a-rule-fails): `stop` or `set_null`."},
		"freshness":    {"", "How often a lake [commits](../pipelines/layouts.md#freshness) the table, from `1s` to `1h`, in place of the target's freshness."},
		"partition_by": {"", "How Iceberg, Delta Lake and ClickHouse [partition](../pipelines/layouts.md) the table, as in `[\"month(created_at)\"]`."},
		"cursor":       {"", "For polling: a column that grows whenever a row is written, such as `updated_at`. See [Cursors](../pipelines/polling.md#cursors)."},
		"overlap":      {"`5m`, or 300", "How far before the cursor's last value each round begins to read: a time, or a number for a numeric cursor."},
		"sort_by":      {"", "The columns by which those targets [sort](../pipelines/layouts.md) the table."},
		"columns":      {"all", "The only [columns](../pipelines/columns.md) that targets get."},
		"rename":       {"", "New names of columns."},
		"extract":      {"", "[Columns from JSON](#extract)."},
		"exclude":      {"", "Columns that are [left out](../pipelines/hidden-columns.md)."},
		"allow":        {"", "Columns that are sent although they would [wait for an approval](../pipelines/hidden-columns.md#columns-that-wait)."},
		"new_columns":  {"`wait`", "With `allow`, a new column of a table that hides others is sent without an approval."},
		"mask": {"", "Columns whose values are replaced, as in `{email: hash, phone: \"null\"}`. `hash` is a keyed hash with a " +
			"secret that the pipeline stores, or with `mask_secret`, so equal values get equal hashes. A column of the key can " +
			"only be hashed."},
		"add": {"", "New columns, each with an expression in CEL, as in `{domain: 'row.email.split(\"@\")[1]'}`. An expression " +
			"sees the values before they are masked."},
		"key": {"", "The columns that identify a row, for a table that has neither a primary key nor a unique index without " +
			"nulls. Each load checks that they are unique, and pauses the table otherwise. A later insert with the key of another " +
			"row resyncs the table, and so pauses it too."},
		"mapping": {"", "Elasticsearch's [mapping parameters](../targets/elasticsearch.md#mappings-and-index-settings) for each " +
			"column, as in `{title: {analyzer: english}}`. An edit changes only search targets."},
		"index_settings": {"", "Settings of the table's Elasticsearch index, as in `{number_of_shards: 3}`."},
		"vectors":        {"", "Up to 8 [embeddings](#vectors), each under the name of its new column."},
	}},

	reflect.TypeFor[api.Document](): {"Documents", "documents.NAME.", map[string]keyDoc{
		"root":    {required, "The table that has one row for each [document](../pipelines/documents.md), as `TABLE` or `SCHEMA.TABLE`."},
		"columns": {"all columns", "The columns of the root table that the document has. It always has the key."},
		"embed": {"", "[Fields](#embedded-fields) that hold the rows of other tables, each under its name. A field replaces a " +
			"column with the same name."},
		"mapping": {"", "Elasticsearch's mapping parameters for each field, as in `{status: {type: keyword}}`. Write a nested " +
			"parameter with dots, as in `fields.raw.type`."},
		"index_settings": {"", "Settings of the Elasticsearch index, as in `{analysis.analyzer.names.tokenizer: standard}`. Write " +
			"a list as one text with commas."},
		"max_bytes": {"that of a row, 15 MB", "The size above which a document is [refused](../pipelines/documents.md#large-documents-and-changes), measured in Penstock's own encoding. The limit for rows applies too."},
		"vectors":   {"", "Up to 8 [embeddings](#vectors), each under the name of its new field."},
	}},

	reflect.TypeFor[api.Embedding](): {"Embedded fields", "embed.FIELD.", map[string]keyDoc{
		"table": {required, "The table whose rows the field holds, as `TABLE` or `SCHEMA.TABLE`."},
		"on": {"the only foreign key", "The join, as in `{customer_id: id}`. Each pair has a column of the enclosing table, and " +
			"then a column of the embedded table. With `through`, the second column belongs to the table in between."},
		"through": {"", "For a many-to-many relation, the table in between, such as `order_tags`."},
		"through_on": {"the only foreign key", "The join from the table in between to the embedded table, as in " +
			"`{tag_id: id}`."},
		"columns": {"all columns", "The columns of the embedded table that the field has."},
		"order_by": {"the key", "The columns by which an array is sorted, from the embedded table or the table in between. Write " +
			"`desc` after a column to reverse its order. Null comes first, texts and the labels of enums are ordered by their " +
			"bytes, and the key breaks ties."},
		"count":   {"`false`", "With `true`, the field has the [number of the rows](../pipelines/documents.md#counts-and-sums) instead of the rows."},
		"sum":     {"", "The column whose sum the field has instead of the rows."},
		"min":     {"", "The column whose lowest value the field has instead of the rows."},
		"max":     {"", "The column whose highest value the field has instead of the rows."},
		"avg":     {"", "The column whose average the field has instead of the rows."},
		"list":    {"", "The column whose values the field has as an array, instead of the rows."},
		"embed":   {"", "Further fields within each embedded row. They have the keys of this table."},
		"mapping": {"", "Elasticsearch's mapping parameters for the fields of an embedded row, as in `{title: {analyzer: english}}`."},
	}},

	reflect.TypeFor[api.PipelineTarget](): {"Targets", "targets.NAME.", map[string]keyDoc{
		"names":           {"", "[`snake_case` or `lower`](../pipelines/columns.md#names)."},
		"types":           {"", "Entries that [choose the types of columns](../pipelines/column-types.md). The first entry that matches a column counts."},
		"connector":       {"", "The configuration of [any sink connector](../pipelines/change-events.md#any-sink-connector), in the place of `url`."},
		"topic":           {"`{pipeline}.{namespace}.{table}`; for a connector `{table}`", "The topic of a table's [change events](../pipelines/change-events.md)."},
		"format":          {"`debezium`", "With `row`, an event has only the new row, and a delete is only a tombstone."},
		"encoding":        {"`json`", "How events are written to Kafka: `json` with schemas, `plain_json`, `avro` or `protobuf`."},
		"schema_registry": {"Penstock's own", "The URL of the schema registry for `avro` and `protobuf`."},
		"old_values":      {"`false`", "Whether the field `before` of an event has the whole old row."},
		"initial_load":    {"`true`", "With `false`, the rows that the tables have at the start are not sent as events."},
		"synced_at":       {"`false`", "Whether tables get the column [`_synced_at`](../pipelines/dbt.md#which-rows-are-new)."},
		"allow_replaced": {"`false`", "A table that can't get the column `_originals` [replaces the values](../pipelines/original-values.md#tables-without-_originals) " +
			"that it can't hold, and does not stop."},
		"past_values": {"the table pauses", "`erase` or `keep`: what becomes of the [clear values](../pipelines/hidden-columns.md#past-values) " +
			"that a table keeps of a column which a rule now hides."},
		"keep":      {"for ever", "How long [past rows stay](../pipelines/erasure.md#keep), such as `90d`."},
		"secret":    {"", "The secret that signs the requests to a [webhook](../pipelines/change-events.md#webhooks). Make one with `echo whsec_$(openssl rand -base64 32)`."},
		"freshness": {"`auto`, or `10s` in a local folder", "How often Iceberg, Delta Lake, Hudi or Parquet [commits](../pipelines/layouts.md#freshness): `auto`, or from `1s` to `1h`."},
		"url":       {"required without `connector`", "The address of the target. [Sources and targets](../targets/README.md) lists the forms."},
		"mode": {"`mirror`; for Parquet `history`", "`mirror`, `soft_delete` or `history`. The [mode](../pipelines/README.md#modes) says " +
			"whether the target keeps deleted rows and old versions. You can't change it later."},
		"tables": {"all tables", "Patterns of the tables and documents that this target gets."},
		"adopt": {"", "`true`, or patterns of tables. It lets the pipeline take over existing tables that it has not created, " +
			"and **replace their rows.** A table that another pipeline has written in the mode `soft_delete` or `history` keeps " +
			"[its past rows](../operation/recovery.md). " +
			"A table that you have prepared keeps its types and constraints, and is paused if the source's rows do " +
			"not fit them. The page of each target has the details, such as that of " +
			"[SQL databases](../targets/sql-databases.md#tables-that-you-have-prepared)."},
		"schema": {"`rows`", "With `full`, tables get native types, defaults, indexes and constraints, so that an " +
			"[application can run on them](../pipelines/full-schema.md). " +
			"With `database`, the target also gets [views, routines, triggers and the rest](../pipelines/whole-databases.md). " +
			"A search index gets " +
			"[native types](../targets/elasticsearch.md#native-types)."},
		"consistency": {"`table`", "With `transactional`, every query on a SQL target sees a state that the source really " +
			"had, [across all tables](../pipelines/database-copies.md#whole-transactions). With `table`, each table is written on its own."},
		"resyncs": {"`compare`", "With `load`, each resync loads its table, and none [compares](../pipelines/resyncs.md) it."},
		"tasks": {"1", "The number of tasks that share this target's tables. One table is always written by one task. Raise " +
			"the number to use several workers."},
		"ssh":  {"", "The [SSH server](#ssh) through which MySQL, MariaDB, OceanBase, PostgreSQL or MongoDB is reached."},
		"auth": {"`password`", authDoc},
		"config": {"", "Further settings of the target's connector, as its page lists them. Settings that the pipeline has to " +
			"decide itself, such as `transforms`, are refused."},
	}},

	reflect.TypeFor[api.Extraction](): {"Extract", "tables[].extract.NAME.", map[string]keyDoc{
		"from": {required, "The JSON column."},
		"path": {required, "The field, such as `items.0.price`. Write a dot within a name as `\\.`."},
		"type": {required, "One of [these types](../pipelines/column-types.md#lakes-clickhouse-search-indices-and-exported-files)."},
	}},

	reflect.TypeFor[api.TypeRule](): {"Types", "targets.NAME.types[].", map[string]keyDoc{
		"from":   {"", "A type in the source, such as `datetime` or `char(32)`."},
		"column": {"", "A pattern of columns, such as `*.token`. An entry needs `from`, `column` or both."},
		"to":     {required, "The type in the target."},
		"zone":   {"`UTC`", "The time zone of the timestamps that have none, such as `Europe/Berlin`."},
	}},

	reflect.TypeFor[api.LoadLimits](): {"Loads", "loads.", map[string]keyDoc{
		"readers": {"2 to 4 for each worker, by its cores", "How many key ranges the whole pipeline [loads](../pipelines/loads.md) at " +
			"once, up to 256. Each reader has a connection to the source and one to each target. Without this key, an explicit " +
			"`snapshot.max.threads` in the source's `config` sets the number."},
		"rows_per_second": {"no limit", "How many rows a second all loads of the pipeline read from the source at most. A change " +
			"of either key takes effect in a running load."},
		"max_range_time": {"`5m`", "How long a transaction may last that reads a PostgreSQL table with scattered keys. A shorter " +
			"time holds back vacuum less and repeats less after a crash, but the table's pages are read more often."},
	}},

	reflect.TypeFor[api.Query](): {"Queries", "queries.NAME.", map[string]keyDoc{
		"sql": {required, "One `SELECT` in the source's dialect. It [runs in a read-only transaction](../pipelines/polling.md#views-and-queries)."},
		"key": {"", "The columns that identify a row of the result. Without them, the table is replaced when its rows differ."},
	}},

	reflect.TypeFor[api.VerifySchedule](): {"Verify", "verify.", map[string]keyDoc{
		"every":           {required, "How often each table is [verified](../pipelines/verify.md#schedule), such as `30m`, `12h` or `7d`."},
		"rows_per_second": {"no limit", "How many rows a second a verification reads from the source at most."},
		"repair": {"`false`", "Whether the rows that differ are repaired. A repair that would delete more than 1,000 rows and " +
			"also more than half of a table is not made."},
	}},
}
