package upgrade

// Release is the commit of a release.
type Release string

// Unreleased is the release of a version that none has written yet.
const Unreleased Release = ""

// Releases has all releases, the oldest first.
var Releases = []Release{"c583956e", "3875fe76", "3c981030", "003cfae1", "8471712d", "2d25ad07", "21f591d1", "5984a026"}

// Code names a declaration by its file, a space, and its name. The name of a method is Type.Method.
type Code string

// Format is a kind of stored data that has had several versions.
type Format struct {
	Name     string
	Page     string // in docs/internals/formats
	Latest   Code   // the constant with the version that is written; empty if the data has no number
	Readers  []Code // the first reads any version, and the others do the work for old ones
	Versions []Version
}

// Version is one version of a format.
type Version struct {
	Number int
	Since  Release // the first that has written it
	Change string
}

// Formats has the formats with several versions.
var Formats = []Format{
	// The broker.
	{
		Name:   "the broker's index",
		Page:   "index.md",
		Latest: "broker/internal/index/checkpoint.go Format",
		Readers: []Code{
			"broker/internal/store/index.go Store.readCheckpoint",
			"broker/internal/store/index.go Store.openIndex",
		},
		Versions: []Version{
			{3, "c583956e", "the first that was released. It is not converted, but rebuilt from the commit log"},
			{4, "3875fe76", "changes the checkpoint and the states of producers"},
		},
	},
	{
		Name:    "a record of a share group",
		Page:    "metadata.md",
		Latest:  "broker/sharegroup/record.go recordVersion",
		Readers: []Code{"broker/sharegroup/record.go decodeRecord"},
		Versions: []Version{
			{1, "3875fe76", "the first"},
			{2, "3c981030", "adds consumers, lanes, locks and messages that are set aside"},
		},
	},

	// The worker.
	{
		Name:   "a stored condition, which was a lasting warning",
		Page:   "conditions.md",
		Latest: "worker/topics/conditions.go conditionVersion",
		Readers: []Code{
			"worker/topics/conditions.go decodeStored",
			"worker/topics/conditions.go Status.TaskConditions",
			"internal/upgrade/conditions.go ConditionFromText",
		},
		Versions: []Version{
			{1, "3875fe76", "only a text"},
			{2, "3c981030", "adds the code, the subject, the severity and the remedy"},
		},
	},
	{
		Name:    "a pipeline in the config topic",
		Page:    "pipelines.md",
		Latest:  "worker/topics/pipelines.go pipelineVersion",
		Readers: []Code{"worker/topics/pipelines.go decodePipeline"},
		Versions: []Version{
			{1, "3c981030", "the first"},
			{2, "003cfae1", "adds cutover"},
			{3, "8471712d", "adds way_back"},
			{4, "2d25ad07", "adds sources"},
			{5, "21f591d1", "adds columns, rename, extract and names"},
			{6, Unreleased, "adds mask and exclude for all tables, and awaits_file"},
			{7, Unreleased, "adds settings and predecessors"},
		},
	},
	{
		Name:    "a record of a table stream",
		Page:    "table-stream.md",
		Latest:  "internal/pipeline/streamformat/record.go recordVersion",
		Readers: []Code{"internal/pipeline/streamformat/record.go cutMagic"},
		Versions: []Version{
			{1, "3c981030", "the first"},
			{2, "8471712d", "adds originals"},
			{3, "2d25ad07", "adds the tables of topics, which have no other copy"},
		},
	},

	// Sources.
	{
		Name:   "MySQL's schema history",
		Page:   "mysql-offset.md",
		Latest: "connectors/mysql/internal/schema/history.go recordVersion",
		Readers: []Code{
			"connectors/mysql/internal/schema/history.go Dialect.ParseRecord",
			"connectors/mysql/internal/schema/history_import.go Dialect.parseImported",
		},
		Versions: []Version{
			{0, "c583956e", "without penstockVersion, like Debezium's records"},
			{1, "3875fe76", "exact definitions in penstockTable"},
			{2, "3c981030", "adds penstockAncestries"},
		},
	},
	{
		Name:   "MySQL's offset",
		Page:   "mysql-offset.md",
		Latest: "connectors/mysql/internal/offsets/offset.go extensionVersion",
		Readers: []Code{
			"connectors/mysql/internal/offsets/offset.go Decode",
			"connectors/mysql/internal/offsets/offset.go Offset.decodeDebezium",
		},
		Versions: []Version{
			{0, "c583956e", "without v, like Debezium's offsets"},
			{1, "3875fe76", "adds Penstock's own members"},
		},
	},
	{
		Name:    "the tables of a pipeline's source, in the topic PREFIX.replica-state",
		Page:    "table-stream.md",
		Latest:  "internal/pipeline/source/tablestore.go waitsStoreVersion",
		Readers: []Code{"internal/pipeline/source/tablestore.go applyStored"},
		Versions: []Version{
			{1, "3c981030", "the first"},
			{2, "003cfae1", "adds the queue of loads"},
			{3, Unreleased, "adds columns that wait for an approval"},
		},
	},
	{
		Name:    "the progress of loads in a source's offset",
		Page:    "loads.md",
		Readers: []Code{"internal/pipeline/load/journal.go Scheduler.Restore"},
		Versions: []Version{
			{1, "003cfae1", "the number is not stored, since each version only adds members"},
			{2, "2d25ad07", "adds large ranges, and the order of pages"},
			{3, "21f591d1", "adds scopes"},
			{4, "5984a026", "adds comparisons"},
		},
	},
	{
		Name:    "the hashes of polled rows",
		Page:    "polling.md",
		Latest:  "internal/pipeline/keyhash/format.go version",
		Readers: []Code{"internal/pipeline/keyhash/store.go Store.recover"},
		Versions: []Version{
			{1, "8471712d", "the first"},
			{2, "2d25ad07", "adds the hashes of loads"},
		},
	},
	{
		Name:    "the note of a table from files",
		Page:    "polling.md",
		Latest:  "connectors/files/upgrade.go revision",
		Readers: []Code{"connectors/files/upgrade.go tables.review"},
		Versions: []Version{
			{1, "003cfae1", "reads LZ4, 16-bit floats and intervals in Parquet, workbooks, archives and JSON arrays"},
			{2, Unreleased, "keeps values that a guess has changed before. Tables of text and workbooks are loaded once more"},
		},
	},
	{
		Name:    "the state of a table from a topic",
		Page:    "topics.md",
		Latest:  "internal/pipeline/topicreader/state.go stateVersion",
		Readers: []Code{"internal/pipeline/topicreader/state.go Task.restoreStream"},
		Versions: []Version{
			{1, "2d25ad07", "the first"},
			{2, Unreleased, "adds columns that wait for an approval"},
		},
	},

	// Targets.
	{
		Name:   "the state of a table in a target",
		Page:   "replica-state.md",
		Latest: "internal/pipeline/sink/tablestate/format.go Version",
		Readers: []Code{
			"internal/pipeline/sink/tablestate/format.go Decode",
			"internal/pipeline/sink/tablestate/format.go State.migrateGap",
		},
		Versions: []Version{
			{1, "3c981030", "the first"},
			{2, "003cfae1", "adds load and claim"},
			{3, "8471712d", "adds missing and fallback. A table with past rows gets its gap when an earlier state is read"},
			{4, "2d25ad07", "adds _synced_at"},
			{5, "21f591d1", "adds scopes and cast_to"},
			{6, "5984a026", "adds left_out"},
			{7, Unreleased, "adds past"},
			{8, Unreleased, "adds originals"},
		},
	},
	{
		Name:    "the state of a table that several servers share",
		Page:    "replica-state.md",
		Latest:  "internal/pipeline/sink/tablestate/format.go Version",
		Readers: []Code{"internal/pipeline/sink/merged/state.go decodeState"},
		Versions: []Version{
			{4, "2d25ad07", "it shares its numbers with the state of any other table"},
			{5, "21f591d1", "adds loads in ranges"},
			{8, Unreleased, "the same members"},
		},
	},
	{
		Name:    "the state of a table's change events",
		Page:    "change-events.md",
		Latest:  "internal/pipeline/eventwriter/state.go stateVersion",
		Readers: []Code{"internal/pipeline/eventwriter/state.go decodeState"},
		Versions: []Version{
			{1, "8471712d", "the first"},
			{2, "21f591d1", "adds scopes"},
		},
	},
	{
		Name:    "the document with a table's state in Elasticsearch",
		Page:    "replica-state.md",
		Latest:  "connectors/elasticsearch/internal/searchtarget/state.go stateVersion",
		Readers: []Code{"connectors/elasticsearch/internal/searchtarget/state.go Target.readSlot"},
		Versions: []Version{
			{1, "3c981030", "the first"},
			{2, Unreleased, "the same members. The table may have columns in hexadecimal"},
		},
	},
	{
		Name:    "the state in a commit of Delta Lake",
		Page:    "delta-hudi.md",
		Latest:  "connectors/tableformats/delta/state.go stateFormat",
		Readers: []Code{"connectors/tableformats/delta/state.go snapshot.parseState"},
		Versions: []Version{
			{1, "3c981030", "without the member format"},
			{2, Unreleased, "names lists of the staged files, and not the files"},
		},
	},
}
