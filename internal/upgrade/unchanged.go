package upgrade

// UnchangedFormat is a kind of stored data that has had only one version. It may have gained members that a reader can ignore.
type UnchangedFormat struct {
	Name   string
	Page   string // in docs/internals/formats; empty if only the reader's package describes it
	Reader Code
}

// UnchangedFormats has the formats with one version. A format moves to [Formats] when it gets a second one.
var UnchangedFormats = []UnchangedFormat{
	// The broker.
	{"the file meta of a data directory", "commit-log.md", "broker/datadir/meta.go readMeta"},
	{"a segment of the commit log", "commit-log.md", "broker/commitlog/segment.go decodeSegmentHeader"},
	{"a frame of the commit log", "commit-log.md", "broker/commitlog/frame.go decodeHeader"},
	{"a writer epoch", "commit-log.md", "broker/commitlog/epoch.go DecodeEpoch"},
	{"a relocation", "cold-log.md", "broker/internal/store/relocation/relocation.go DecodeBegin"},
	{"a relocated batch", "cold-log.md", "broker/commitlog/relocatedbatch.go DecodeRelocatedBatch"},
	{"a snapshot of the metadata", "snapshots.md", "broker/internal/store/snapshot/format.go DecodeHeader"},
	{"a queue", "metadata.md", "broker/internal/store/queue_records.go decodeQueueRecord"},
	{"a topic", "metadata.md", "broker/topic/record.go decodeRecord"},
	{"a consumer group", "metadata.md", "broker/internal/group/record.go decodeGroup"},
	{"a committed offset", "metadata.md", "broker/internal/group/offsetrecord.go decodeOffsetRecord"},
	{"a transaction; the number 2 marks a continuation", "metadata.md", "broker/internal/txn/record.go decodeRecord"},
	{"a parked message", "metadata.md", "broker/internal/parked/statemachine.go stateMachine.Apply"},
	{"the index of keys", "index.md", "broker/internal/keyindex/block.go decodeChunk"},
	{"the manifest of a backup", "backup.md", "broker/backup/manifest.go ReadManifest"},
	{"a claim of a bucket; the number 2 marks a lease", "tiered-storage.md", "broker/internal/bucketlog/claim.go bucket.readNewestClaim"},
	{"a commit in a bucket", "tiered-storage.md", "broker/internal/bucketlog/commit.go decodeCommit"},
	{"the file tier", "tiered-storage.md", "broker/internal/bucketlog/runs.go readRuns"},

	// Messaging.
	{"MQTT's sessions", "mqtt.md", "broker/internal/mqtt/state.go NewState"},
	{"AMQP's definitions", "amqp.md", "broker/internal/amqp/state.go decodeDefinition"},
	{"a message of RocketMQ", "rocketmq-messages.md", "broker/internal/message/fromrecord.go FromRecord"},
	{"an event of a message trace", "rocketmq-trace.md", "broker/internal/trace/event.go decodeEvent"},
	{"a bus and its rules", "event-bus.md", "internal/eventbus/records.go decodeRecord"},

	// The worker.
	{"Kafka Connect's config topic", "", "worker/topics/configrecords.go Config.apply"},
	{"Kafka Connect's offset topic", "", "worker/topics/offsets.go Offsets.apply"},
	{"Kafka Connect's status topic", "", "worker/topics/status.go Statuses.apply"},
	{"a schema in the registry", "schemas.md", "runtime/schemas/registry/view.go view.apply"},
	{"a sealed secret", "secrets.md", "runtime/providers/seal.go Keyring.open"},
	{"the key file", "secrets.md", "runtime/providers/seal.go ParseKeyring"},
	{"a user, an ACL or a quota", "access.md", "internal/access/records.go Record.decode"},
	{"the audit log", "access.md", "internal/access/audit/search.go Search"},
	{"a request that waits for an approval", "requests.md", "internal/approvals/store.go Store.apply"},
	{"a former pipeline", "pipelines.md", "worker/topics/formerpipelines.go decodeFormerPipeline"},
	{"the tables of a task", "pipelines.md", "worker/topics/tables.go tablesRecord.tables"},
	{"the progress of a source", "pipelines.md", "worker/topics/captured.go Statuses.applyCaptured"},
	{"the jobs of a pipeline", "pipelines.md", "worker/topics/jobs.go Statuses.applyJobs"},
	{"the verifications of a pipeline", "pipelines.md", "worker/topics/verified.go Statuses.applyVerified"},
	{"a commit of a table stream", "table-stream.md", "internal/pipeline/streamformat/commit.go DecodeCommit"},
	{"a stored vector", "vectors.md", "internal/pipeline/embedding/store.go Store.get"},

	// Sources.
	{"PostgreSQL's offset", "postgres-offset.md", "connectors/postgres/internal/offsets/offset.go Decode"},
	{"MySQL's child keys", "child-keys.md", "connectors/mysql/internal/childkeys/journal.go journal.replay"},
	{"the note of a polled table", "polling.md", "internal/pipeline/polling/catalog.go noteOf"},
	{"the offset of a pipeline from files", "polling.md", "connectors/files/tables.go newTables"},
	{"the finished ranges of a comparison", "table-scan.md", "internal/pipeline/verify/progress.go decodeDone"},
	{"MongoDB's offset", "", "connectors/mongodb/source/task.go task.readOffset"},
	{"the JDBC source's offset", "", "connectors/sql/source/offset.go parseOffset"},
	{"the file source's offset", "", "connectors/file/position.go parseSourceOffset"},
	{"the replicator's checkpoint", "", "connectors/replicator/formats.go decodeCheckpoint"},

	// Targets.
	{"the state in a target of package tabletarget", "replica-state.md", "connect-api/tabletarget/states.go stateStore.read"},
	{"the full schema of a table", "replica-state.md", "connectors/sql/internal/sqltarget/fullschema/manager.go decodeSchemaRecord"},
	{"the mark of a cutover", "replica-state.md", "connectors/sql/internal/sqltarget/cutover/marks.go Finisher.FindCutoverMark"},
	{"views, routines and triggers", "database-objects.md", "connectors/sql/internal/sqltarget/wholedb/keeper.go decodeRecord"},
	{"the progress in an Iceberg table", "iceberg-state.md", "connectors/tableformats/internal/progress/property.go parse"},
	{"the Iceberg sink's receipt", "iceberg-state.md", "connectors/tableformats/internal/receipts/receipts.go Receipts.read"},
	{"the Iceberg sink's journal", "iceberg-state.md", "connectors/tableformats/internal/journal/journal.go decode"},
	{"the Hudi sink's log", "delta-hudi.md", "connectors/tableformats/hudi/log.go parseEntry"},
	{"the JDBC sink's offsets", "", "connectors/sql/sink/internal/offsets/store.go Store.Claim"},
	{"the contents of the lake sink's files", "", "connectors/lake/internal/files/contents.go parseContents"},
}
