package features

import (
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Feature is a row of the table.
type Feature struct {
	// Name is how a user asks for the feature: a key of the file or a command. The REST API lists these names.
	Name string

	Page string // in the manual, below docs; a row without one is not listed there

	in        finder // nil if only a command asks for it
	flag      string // that stands for its key
	isCommand bool   // there is no key that the user could remove

	needs []need // without one of these, it is refused
	wants []need // without one of these, it has no effect, and gets a warning
}

// These settings of plugins have no constants in the SDK.
const (
	DebeziumTopicsKey = "replica.debezium.topics"
	SyncedAtKey       = "replica.synced.at"
)

const (
	eventsOfOneServer = "change events can't say that only one server was truncated or resynced"
	noSingleSchema    = "a merged table has no single schema"
	useWait           = "use penstock pipeline wait"
)

// These are the features that commands ask for with [Pipeline.Require].
var (
	Log = &Feature{
		Name: "changes: log", isCommand: true,
		in:    sourceKey("url").when(func(_ *Pipeline, s *Part) bool { return s.Reading == pipelinefile.FromLog }),
		needs: []need{ownLog},
	}
	Polling = &Feature{
		Name: "changes: poll", flag: "--changes",
		in:    sourceKey("changes: poll").when(func(p *Pipeline, _ *Part) bool { return !p.IsCopy() }),
		needs: []need{tables, setting(ofSource, pollspec.Key)},
	}
	Queries = &Feature{
		Name: "queries", Page: "pipelines/polling.md", in: topKey("queries"), flag: "--query",
		needs: []need{
			tables, polling,
			setting(ofSource, pollspec.Key).or("copy this source into a file such as work.db, and query that"),
		},
	}
	Once = &Feature{
		Name: "penstock sync --once", Page: "pipelines/README.md", isCommand: true,
		needs: []need{
			pipeline,
			sourceWith(knownEnd, "can't be used with source.connector, since a connector does not say when it has caught up").
				or("leave out --once"),
		},
	}
	Verify = &Feature{
		Name: "penstock verify", isCommand: true,
		needs: []need{tables},
	}
	Tag = &Feature{
		Name: "penstock pipeline tag", Page: "pipelines/wait-and-tag.md", isCommand: true,
		needs: append(Untag.needs, log.or(useWait), transactions.or(useWait)),
	}
	Untag = &Feature{
		Name: "penstock pipeline tag --remove", isCommand: true,
		needs: []need{
			oneServer("the servers have no common moment").or(useWait),
			someTarget("a target that has tags", func(t *Part) bool { return t.Can().TagsVersions }).or(useWait),
		},
	}
	Forget = &Feature{
		Name: "penstock pipeline forget", Page: "pipelines/erasure.md", isCommand: true,
		needs: []need{pipeline, tables.or("remove past rows with keep")},
		wants: []need{removals}, // its report names the other targets
	}
	Versions = &Feature{
		Name: "penstock pipeline versions", isCommand: true,
		needs: []need{oneServer("the query would take a resync of one server for that of all")},
	}
	Cutover = &Feature{
		Name: "penstock cutover", Page: "pipelines/database-copies.md", isCommand: true,
		needs: []need{
			oneServer("merged tables have other keys than an application expects"),
			tables.or("delete the pipeline to end it"),
			log.or("stop the application's writes, and run penstock copy --schema full into another target"),
			sqlMirror.or("delete the pipeline to end it"),
		},
	}
)

// All is the table of features. A key without a row works with every source and target.
var All = []*Feature{
	// How the source is read.
	Log,
	Polling,
	{
		Name: "penstock copy", isCommand: true,
		in: func(p *Pipeline) []use {
			if p.IsCopy() {
				return []use{{}}
			}
			return nil
		},
		needs: []need{
			tables.or("use penstock sync"),
			setting(ofSource, pollspec.Key, copies.Key),
			replicas.or("use penstock sync"),
		},
	},
	{Name: "exported files", in: targetsThat(isExport), needs: []need{setting(ofTarget, copies.ExportKey)}},
	{
		Name: "sources", Page: "pipelines/several-servers.md", in: topKey("sources"),
		needs: []need{
			tables.or("use the key source"),
			setting(ofSource, streamspec.ServerKey).or("use the key source"),
			setting(ofTarget, streamspec.ServersKey),
		},
	},
	{
		Name: "every", Page: "pipelines/polling.md", in: sourceKey("every"), flag: "--every",
		needs: []need{tables, polling}, wants: []need{pipeline},
	},
	{
		Name: "cursor", Page: "pipelines/polling.md", in: ruleKey("cursor", "overlap"),
		needs: []need{tables, polling}, wants: []need{pipeline},
	},
	{Name: "compare_every", in: sourceKey("compare_every"), needs: []need{tables, polling}, wants: []need{pipeline, cursors}},
	Queries,
	{Name: "replica_identity", Page: "sources/postgres.md", in: sourceKey("replica_identity"), needs: []need{log, replicaIdentity}},
	{Name: "max_retained_wal", Page: "operation/outages.md", in: sourceKey("max_retained_wal"), needs: []need{log, replicationSlot}},
	{
		Name: "source.schema_registry", Page: "sources/topics.md", in: sourceKey("schema_registry"),
		needs: []need{sourceWith(ownEncoding, "is only for kafka://")},
	},
	{
		Name: "dead_letter_topic", Page: "sources/topics.md", in: sourceKey("dead_letter_topic"),
		needs: []need{sourceWith(messages, "is only for kafka:// or a connector")},
	},
	{Name: "source.ssh", Page: "sources/private-databases.md", in: sourceKey("ssh"), needs: []need{setting(ofSource, "ssh.host")}},
	{Name: "source.auth", Page: "sources/private-databases.md", in: sourceKey("auth: aws-iam"), needs: []need{setting(ofSource, "auth")}},

	// Loads.
	{
		Name: "loads.readers", Page: "pipelines/loads.md", in: topKey("loads.readers"),
		wants: []need{tables, ranges},
	},
	{
		Name: "loads.rows_per_second", Page: "pipelines/loads.md", in: topKey("loads.rows_per_second"),
		wants: []need{tables, throttle},
	},
	{
		Name: "loads.max_range_time", Page: "pipelines/loads.md", in: topKey("loads.max_range_time"),
		wants: []need{tables, ranges, scatteredKeys},
	},

	// What becomes of the rows.
	{Name: "columns", Page: "pipelines/columns.md", in: ruleKey("columns"), flag: "--columns", needs: []need{forward}},
	{Name: "rename", Page: "pipelines/columns.md", in: ruleKey("rename"), needs: []need{onlyRows, forward}},
	{Name: "extract", Page: "pipelines/columns.md", in: ruleKey("extract"), needs: []need{forward}},
	{Name: "names", Page: "pipelines/columns.md", in: targetKey("names"), needs: []need{forward, onlyRows}},
	{
		Name: "documents", Page: "pipelines/documents.md", in: topKey("documents"),
		needs: []need{
			oneServer("documents have no column _shard"), log, setting(ofSource, streamspec.DocumentsKey), relationalRows,
		},
	},
	{
		Name: "models", Page: "pipelines/embeddings.md", in: topKey("models"),
		needs: []need{oneServer("vectors are kept for one source"), replicas, setting(ofSource, streamspec.ModelsKey)},
	},
	{
		Name: "mapping", Page: "targets/elasticsearch.md", in: ruleKey("mapping", "index_settings"),
		needs: []need{someTarget("a target that is a search index", isSearchIndex)},
	},
	{
		Name: "documents.mapping", in: documentKey("mapping", "index_settings"),
		wants: []need{someTarget("a target that is a search index", isSearchIndex)},
	},
	{
		Name: "partition_by", Page: "pipelines/layouts.md", in: ruleKey("partition_by", "sort_by"),
		wants: []need{someTarget("a target that partitions or sorts its tables", func(t *Part) bool {
			return t.HasSetting(tablestream.LayoutsKey)
		})},
	},
	{
		Name: "tables.freshness", Page: "pipelines/layouts.md", in: ruleKey("freshness"),
		wants: []need{someTarget("a target that writes files", func(t *Part) bool {
			return t.HasSetting(streamspec.FreshnessKey)
		})},
	},
	{
		Name: "schema_changes: pause", Page: "reference/pipeline-file.md", in: topKey("schema_changes: pause"),
		needs: []need{replicas}, wants: []need{pipeline},
	},
	{
		Name: "schema_changes: keep_columns", Page: "reference/pipeline-file.md", in: topKey("schema_changes: keep_columns"),
		wants: []need{pipeline, someReplicas},
	},

	// Targets with copies of tables.
	{
		Name: "mode", Page: "pipelines/README.md", in: targetKey("mode: soft_delete", "mode: history"),
		needs: []need{replicas, pipeline},
	},
	{Name: "mode: mirror", in: targetKey("mode: mirror"), needs: []need{replicas}},
	{
		Name: "adopt", Page: "operation/recovery.md", flag: "--adopt",
		in:    targetKey("adopt").when(func(p *Pipeline, _ *Part) bool { return !p.File.Copy.Replaces }),
		needs: []need{replicas},
		wants: []need{sourceWith(laterChanges, "does not let penstock copy replace tables").or("use --replace")},
	},
	{
		Name: "tasks", Page: "operation/scaling.md",
		in:    targetKey("tasks").when(func(_ *Pipeline, t *Part) bool { return t.Target.Tasks > 1 }),
		needs: []need{manyTasks, oneServer("one task has to write all parts of a table")},
	},
	{
		Name: "schema: full", Page: "pipelines/full-schema.md", flag: "--schema",
		in: targetKey("schema: full").when(func(_ *Pipeline, t *Part) bool { return !isSearchIndex(t) }),
		needs: []need{
			replicas, oneServer(noSingleSchema), setting(ofTarget, streamspec.SchemaKey), setting(ofSource, streamspec.SchemaKey),
		},
	},
	{
		Name: "schema: full for search", Page: "targets/elasticsearch.md", flag: "--schema",
		in:    targetKey("schema: full").when(func(_ *Pipeline, t *Part) bool { return isSearchIndex(t) }),
		needs: []need{oneServer(noSingleSchema), searchIndex, setting(ofTarget, streamspec.SchemaKey)},
	},
	{
		Name: "schema: database", Page: "pipelines/whole-databases.md", in: targetKey("schema: database"), flag: "--schema",
		needs: []need{
			replicas, oneServer(noSingleSchema), log, sqlDatabase,
			setting(ofTarget, streamspec.SchemaKey), setting(ofSource, streamspec.SchemaKey),
		},
	},
	{
		Name: "consistency: transactional", Page: "pipelines/database-copies.md", flag: "--consistency",
		in: targetKey("consistency: transactional"),
		needs: []need{
			replicas, oneServer("the servers' transactions have no common order"), log,
			setting(ofTarget, streamspec.ConsistencyKey), transactions,
		},
	},
	{
		Name: "types", Page: "pipelines/column-types.md", in: targetKey("types"),
		needs: []need{replicas, setting(ofTarget, tablestream.TypesKey)},
	},
	{
		Name: "freshness", Page: "pipelines/layouts.md", in: targetKey("freshness"),
		needs: []need{replicas, setting(ofTarget, streamspec.FreshnessKey)}, wants: []need{pipeline},
	},
	{
		Name: "freshness: auto", Page: "pipelines/layouts.md", in: targetKey("freshness: auto"),
		needs: []need{replicas, setting(ofTarget, streamspec.FreshnessKey)},
	},
	{Name: "resyncs", Page: "pipelines/resyncs.md", in: targetKey("resyncs"), needs: []need{replicas}, wants: []need{pipeline}},
	{
		Name: "synced_at", Page: "pipelines/dbt.md", in: targetKey("synced_at"),
		needs: []need{replicas},
		wants: []need{ownColumns},
	},
	{
		Name: "keep", Page: "pipelines/erasure.md", in: targetKey("keep"),
		needs: []need{replicas, pipeline, removals},
	},
	{
		Name: "past_values", Page: "pipelines/hidden-columns.md", in: targetKey("past_values"),
		needs: []need{replicas},
	},
	{
		Name: "allow_replaced", Page: "pipelines/original-values.md", in: targetKey("allow_replaced"),
		needs: []need{replicas},
	},
	{Name: "ssh", Page: "sources/private-databases.md", in: targetKey("ssh"), needs: []need{replicas, setting(ofTarget, "ssh.host")}},
	{Name: "auth", Page: "sources/private-databases.md", in: targetKey("auth: aws-iam"), needs: []need{replicas, setting(ofTarget, "auth")}},
	{Name: "auth: password", in: targetKey("auth: password"), needs: []need{replicas}},

	// Targets with change events.
	{
		Name: "change events", Page: "pipelines/change-events.md",
		in:    targetsThat(pipelinefile.GetsEvents).when(func(p *Pipeline, _ *Part) bool { return !p.IsCopy() }),
		needs: []need{events, pipeline, oneServer(eventsOfOneServer)},
	},
	{Name: "topic", in: targetKey("topic", "format", "initial_load: true"), needs: []need{events}},
	{Name: "encoding", in: targetKey("encoding", "schema_registry"), needs: []need{kafka}},
	{Name: "secret", in: targetKey("secret"), needs: []need{webhook}},
	{
		Name: "old_values", Page: "pipelines/change-events.md", in: targetKey("old_values"),
		needs: []need{log, events, oneServer(eventsOfOneServer), setting(ofSource, streamspec.DetailsKey)},
		wants: []need{relationalRows},
	},
	{
		Name: "initial_load: false", Page: "pipelines/change-events.md", in: targetKey("initial_load: false"),
		needs: []need{events, pipeline, oneServer(eventsOfOneServer), setting(ofSource, streamspec.DetailsKey)},
	},
	{
		Name: "topics: debezium", Page: "reference/pipeline-file.md", in: topKey("topics"),
		needs: []need{oneServer(eventsOfOneServer), log, setting(ofSource, DebeziumTopicsKey)},
	},

	// Commands for a pipeline that runs.
	Once,
	{Name: "verify", Page: "pipelines/verify.md", in: topKey("verify"), wants: []need{pipeline, tables, comparableRows}},
	Verify,
	Tag,
	Untag,
	Forget,
	Versions,
	Cutover,
	{
		Name: "way_back", Page: "pipelines/way-back.md", in: topKey("way_back"),
		needs: []need{
			oneServer("there is no cutover"), log, transactions, setting(ofSource, streamspec.OnRequestKey), sqlMirror,
		},
	},
}
