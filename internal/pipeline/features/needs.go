package features

import (
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// side says which parts of a pipeline have to meet a need.
type side int

const (
	ofSource     side = iota // the source that has the key, or else all sources
	ofTarget                 // the target that has the key, or else all targets
	ofSomeTarget             // at least one target
)

// need is something that a feature needs.
type need struct {
	side     side
	isMet    func(*Pipeline, *Part) bool
	ofPlugin bool // isMet asks the part's plugin

	// These make the message for a part that lacks it. {part} stands for that part.
	cause   string // it follows the name of the feature
	instead string // what else the user can do than to remove the key; it may be empty
}

// or returns the need with other advice.
func (n need) or(instead string) need {
	n.instead = instead
	return n
}

// trait is something that a way of reading gives to all its sources.
type trait int

const (
	currentRows  trait = iota // tables whose rows can be read again
	oneLog                    // the source's own account of all changes
	selects                   // rows come from queries alone
	laterChanges              // the pipeline goes on after the first load
	messages                  // rows come from topics
	ownEncoding               // the user decides how those messages are encoded
	knownEnd                  // the source can tell when it has caught up
)

var traits = map[pipelinefile.Reading][]trait{
	pipelinefile.FromLog:       {currentRows, oneLog, laterChanges, knownEnd},
	pipelinefile.ByPolling:     {currentRows, selects, laterChanges, knownEnd},
	pipelinefile.Once:          {currentRows, selects, knownEnd},
	pipelinefile.FromTopics:    {messages, ownEncoding, laterChanges, knownEnd},
	pipelinefile.FromConnector: {messages, laterChanges},
}

func sourceWith(t trait, cause string) need {
	return need{cause: cause, isMet: func(_ *Pipeline, s *Part) bool { return slices.Contains(traits[s.Reading], t) }}
}

// oneServer is the need for a single source.
func oneServer(reason string) need {
	return need{
		isMet:   func(p *Pipeline, _ *Part) bool { return !p.HasServers },
		cause:   "can't be used with sources, since " + reason,
		instead: "give each server a pipeline of its own",
	}
}

// plugin is the need for a plugin that declares something.
func plugin(s side, declares func(*Part) bool) need {
	return need{
		side:     s,
		isMet:    func(_ *Pipeline, part *Part) bool { return declares(part) },
		ofPlugin: true,
		cause:    "is not supported by {part}",
	}
}

// setting is the need for a plugin with one of some settings.
func setting(s side, keys ...string) need {
	return plugin(s, func(part *Part) bool { return slices.ContainsFunc(keys, part.HasSetting) })
}

// someTarget is the need for at least one target whose plugin declares something.
func someTarget(what string, declares func(*Part) bool) need {
	n := plugin(ofSomeTarget, declares)
	n.cause = "needs " + what
	return n
}

// targetThat is a need that the keys of a target decide.
func targetThat(s side, cause string, isMet func(api.PipelineTarget) bool) need {
	return need{side: s, cause: cause, isMet: func(_ *Pipeline, t *Part) bool { return isMet(t.Target) }}
}

// These are needed from sources.
var (
	tables   = sourceWith(currentRows, "needs tables whose rows can be read again, which topics and connectors lack")
	log      = sourceWith(oneLog, "needs the source's binlog or WAL, which polling, penstock copy and topics do not read")
	polling  = sourceWith(selects, "only applies to polling").or("set source.changes to poll (--changes poll)")
	pipeline = sourceWith(laterChanges, "is about later changes, which penstock copy does not follow").or("use penstock sync")

	ownLog = need{
		isMet:    func(_ *Pipeline, s *Part) bool { return !s.Can().OnlyPolls },
		ofPlugin: true,
		cause:    "can't be followed, since {part} has no change log",
		instead:  "copy the tables once with penstock copy, or poll them with --changes poll or changes: poll",
	}
	replicaIdentity = plugin(ofSource, func(s *Part) bool { return slices.Contains(s.Parts(), "query.replica_identity") })
	replicationSlot = plugin(ofSource, func(s *Part) bool {
		return slices.ContainsFunc(s.Can().Resources, func(r connectapi.Resource) bool { return r.IsDeleted })
	})
	relationalRows = plugin(ofSource, func(s *Part) bool { return s.Can().Changes != nil && s.Can().Changes.SendsRows != "" })
	scatteredKeys  = plugin(ofSource, func(s *Part) bool { return s.Can().ReadsPages })
	transactions   = setting(ofSource, streamspec.ConsistencyKey)

	cursors = need{
		isMet: func(p *Pipeline, _ *Part) bool { return slices.ContainsFunc(p.File.Tables, hasCursor) },
		cause: "is only for tables with a cursor, since each round compares all rows of the others",
	}
	ranges = need{
		isMet: func(p *Pipeline, _ *Part) bool { return p.loadsRanges() },
		cause: "is only for loads in ranges, which --consistent, topics: debezium and replica.loads: blocks turn off, " +
			"as does _synced_at with several servers",
	}
	throttle = need{
		isMet: func(p *Pipeline, s *Part) bool { return p.loadsRanges() || p.Polls() && s.HasSetting(pollspec.Key) },
		cause: ranges.cause, ofPlugin: true,
	}
)

func hasCursor(r api.TableRule) bool { return r.Cursor != "" }

func (p *Pipeline) loadsRanges() bool {
	chosen := strings.TrimSpace(pipelinefile.FirstSource(p.File).Config[streamspec.LoadsKey])
	needsBlocks := p.IsConsistent || p.File.Topics != "" || StampsSharedTables(p.File)
	return strings.EqualFold(chosen, streamspec.InRanges) || chosen == "" && !needsBlocks
}

// HasSyncedAt reports whether the tables of a target get the column _synced_at. The key keep needs it for the time of a delete.
func HasSyncedAt(t api.PipelineTarget) bool {
	return t.HasSyncedAt || t.Keep != "" && t.Mode == "soft_delete"
}

// StampsSharedTables reports whether several servers write into tables with the column _synced_at. Only the sink's task can
// keep their rows in its order, so their loads pass through topics.
func StampsSharedTables(file api.Pipeline) bool {
	return pipelinefile.HasServers(file) && slices.ContainsFunc(slices.Collect(maps.Values(file.Targets)), HasSyncedAt)
}

// These are needed from targets.
var (
	replicas     = targetThat(ofTarget, "can't be used with a target that gets change events", keepsReplicas)
	someReplicas = targetThat(ofSomeTarget, "needs a target with copies of tables", keepsReplicas)
	events       = targetThat(ofTarget, "is only for Kafka, a webhook or a connector", pipelinefile.GetsEvents)
	webhook      = targetThat(ofTarget, "is only for a webhook", pipelinefile.IsWebhook)
	kafka        = targetThat(ofTarget, "is only for kafka://", isKafka)
	manyTasks    = targetThat(ofTarget, "can't be used with kafka://, which one task writes",
		func(t api.PipelineTarget) bool { return !isKafka(t) })

	sqlDatabase = plugin(ofTarget, func(t *Part) bool { return t.Can().CutsOver })
	searchIndex = plugin(ofTarget, isSearchIndex)
	removals    = plugin(ofTarget, removesRows)

	comparableRows = someTarget("a target in the mode mirror or soft_delete", HasCurrentRows)
	sqlMirror      = someTarget("a SQL database in the mode mirror, which an application can take over", func(t *Part) bool {
		return t.Can().CutsOver && !keepsPastRows(t.Target)
	})
	ownColumns = need{
		side:     ofTarget,
		isMet:    func(p *Pipeline, t *Part) bool { return !p.IsCopy() || !t.Can().CutsOver && !isExport(t.Target) },
		ofPlugin: true,
		cause:    "adds a column that penstock copy removes from SQL databases and exported files",
		instead:  "use penstock sync",
	}
)

// These are needed by the keys that choose and name columns.
var (
	forward = need{
		isMet: func(p *Pipeline, _ *Part) bool { return !p.File.IsWayBack },
		cause: "can't be used on the way back, whose tables must keep their columns",
	}
	onlyRows = need{
		side: ofTarget,
		isMet: func(_ *Pipeline, t *Part) bool {
			return t.Target.Schema == "" || t.Target.Schema == streamspec.RowsSchema || isSearchIndex(t)
		},
		ofPlugin: true,
		cause:    "can't be used with the full schema of {part}, whose checks, indexes and views have the source's names",
		instead:  "remove schema from that target",
	}
)

// HasCurrentRows reports whether the rows of a target can be compared with those of the source.
func HasCurrentRows(t *Part) bool {
	return keepsReplicas(t.Target) && t.Target.Mode != "history" && t.Can().AppendsOnly != connectapi.Always
}

func keepsReplicas(t api.PipelineTarget) bool { return !pipelinefile.GetsEvents(t) }
func keepsPastRows(t api.PipelineTarget) bool { return t.Mode != "" && t.Mode != "mirror" }
func isKafka(t api.PipelineTarget) bool {
	return pipelinefile.GetsEvents(t) && !pipelinefile.HasFollower(t)
}
func isExport(t api.PipelineTarget) bool { return t.Config[copies.ExportKey] != "" }
func isSearchIndex(t *Part) bool         { return t.Can().IsSearchIndex }
func removesRows(t *Part) bool           { return t.Can().RemovesRows }
