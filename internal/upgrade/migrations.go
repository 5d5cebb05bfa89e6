package upgrade

// Migration is code for data of an earlier release that has no version of its own.
type Migration struct {
	What string // what that release did, and what becomes of its data
	Code []Code
}

// Migrations lists that code.
var Migrations = []Migration{
	// Paths, logins and configurations.
	{
		"A path in the server's file was read differently. It stays in use if it has data.",
		[]Code{"cmd/penstock/internal/server/configfile.go Settings.keepFormerPaths"},
	},
	{
		"The URL of a bucket was taken for a folder. That folder stays in use if it has data.",
		[]Code{"cmd/penstock/internal/client/folders.go IsStoreURL"},
	},
	{
		"A password was stored with the byte order mark of its file. The login is tried in that form too.",
		[]Code{"cmd/penstock/internal/client/login.go Credentials.Fallback"},
	},
	{
		"A request for an approval could name an internal topic. It is refused when somebody approves it.",
		[]Code{"rest/approvals.go approvalHandlers.refuseInternal"},
	},
	{
		"A connector could have a name of over 256 bytes. It gets no assignment.",
		[]Code{"worker/internal/herder/assignment.go groupView.Configured"},
	},
	{
		"Owners were not marked as stored users. The leader marks them.",
		[]Code{"worker/internal/herder/rewriting.go Herder.markStoredOwners"},
	},
	{
		"Sinks were stored without the stamp that lets them apply truncations. They never get it.",
		[]Code{"runtime/removals.go Stamp"},
	},
	{
		"Maps were written to topics as arrays of pairs. The parser still reads those.",
		[]Code{"internal/format/jsonvalue/parse.go Parser.hasPairsOfEarlierVersion"},
	},

	// Pipelines.
	{
		"URLs were stored with a weaker TLS mode than they imply. They keep it until their file is applied again.",
		[]Code{
			"internal/pipeline/pipelinefile/tls.go WithImpliedTLS",
			"internal/pipeline/pipelinefile/tls.go DifferOnlyInTLS",
		},
	},
	{
		"A target in a bucket was stored without a freshness. It keeps its 10 seconds.",
		[]Code{"internal/pipeline/control/freshness.go Input.hasAutoFreshness"},
	},
	{
		"Connectors were stored without penstock.setting.names. Their messages get hints instead.",
		[]Code{"internal/pipeline/control/hints.go Hints.explain"},
	},
	{
		"The steps of a cutover were stored without keys. They are found by their names.",
		[]Code{"internal/pipeline/control/service/cutover.go hasDone"},
	},
	{
		"Filters took MySQL's BOOLEAN for neither true nor false. A table that now gets other rows is found and reported.",
		[]Code{"internal/pipeline/source/filterwarnings.go Catalog.upgradeRules"},
	},
	{
		"Joined documents were stored without their limit, and their queue without its time.",
		[]Code{
			"internal/pipeline/source/joined/set.go storedDocument.fitsLimit",
			"internal/pipeline/source/documents/queue.go Queue.Restore",
		},
	},
	{
		"The trail of a topic was stored with a single checksum.",
		[]Code{"internal/pipeline/topicreader/topictables/trail.go Trail.indexOf"},
	},
	{
		"A pipeline from files began before workbooks and archives were read. It needs input.new.formats for them.",
		[]Code{"connectors/files/tables.go newTables"},
	},
	{
		"A table's state lacks the time of its last alteration.",
		[]Code{"internal/pipeline/sink/tablestate/restores.go State.NoteRun"},
	},
	{
		"A load of the way back has left the old table taking changes. That table is stopped.",
		[]Code{"internal/pipeline/sink/waybackresyncs.go transactions.admitToLoad"},
	},

	// Values that were stored wrongly.
	{
		"Targets replaced the values that they could not hold, and stored a condition. Those tables are resynced.",
		[]Code{"internal/pipeline/control/replacedvalues.go ResyncsForReplacedValues"},
	},
	{
		"Targets stored some values less exactly. Each table is audited once, and resynced if it has such a value.",
		[]Code{
			"internal/pipeline/sink/audit.go tableReplica.audit",
			"connectors/sql/internal/sqltarget/originals.go Target.Audit",
			"connectors/clickhouse/internal/clickhousetarget/dates.go Target.Audit",
		},
	},
	{
		"MySQL's zero dates became null. A table that may have some is resynced.",
		[]Code{"internal/pipeline/sink/originals.go tableReplica.auditZeroDates"},
	},
	{
		"Iceberg's manifests lack the bounds of empty strings. They are written again.",
		[]Code{"connectors/tableformats/internal/tables/bounds.go Table.RepairBounds"},
	},
	{
		"An Iceberg table is partitioned by a column that it has lost. It is loaded again.",
		[]Code{"connectors/tableformats/internal/icebergtarget/write.go errLostPartitionColumn"},
	},
	{
		"Elasticsearch's mappings have defaults as null_value. A rebuild leaves them out.",
		[]Code{"connectors/elasticsearch/internal/mapping/mapping.go RemoveNullValues"},
	},
	{
		"The file source stored an offset within a code unit. It moves to the end of that unit.",
		[]Code{"connectors/file/reader.go lineReader.skipRestOfUnit"},
	},

	// Warnings that were stored as text. These connectors resolve them by the beginnings of their messages.
	{
		"A MySQL table needed a snapshot.",
		[]Code{"connectors/mysql/duesnapshots.go dueSnapshotPrefix"},
	},
	{
		"An Elasticsearch index needed a rebuild.",
		[]Code{"connectors/elasticsearch/internal/indices/recall.go Manager.RecallWarnings"},
	},
	{
		"An Iceberg table needed a snapshot.",
		[]Code{"connectors/tableformats/internal/status/resync.go Status.NoteSnapshot"},
	},
	{
		"A decimal column of merged files had no extent. It gets none, so that its targets keep its type.",
		[]Code{"connectors/files/extents.go settings.withExtents"},
	},
	{
		"A SQL target computed generated columns that depend on the time zone. The status names them.",
		[]Code{"connectors/sql/internal/sqltarget/fullschema/generated.go reconciler.noteRecomputed"},
	},
}
