package upgrade

import (
	"regexp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/conditionid"
)

// knownText is a warning that was stored as text. The named groups of its pattern are the subject.
type knownText struct {
	pattern *regexp.Regexp
	code    string
	action  connectapi.Action
}

func known(pattern, code string, action connectapi.Action) knownText {
	return knownText{regexp.MustCompile(pattern), code, action}
}

const (
	rebuild      = connectapi.ActionRebuild
	fromSnapshot = connectapi.ActionRebuildFromSnapshot
	resync       = connectapi.ActionResync
)

// knownTexts is searched in order. A text that is stored once for each of several causes has no entry of its own, since
// one code and subject stand for one condition.
var knownTexts = []knownText{
	// The worker.
	known(`^the change of (?P<setting>.+) only applies to new records\. What it hides`, "columns-changed", rebuild),
	known(`^the change of (?P<setting>.+) only applies to new records\. Rows stay`, "keys-changed", rebuild),
	known(`^a reload has got stuck`, "rebuild-stuck", ""),
	known(`^topic (?P<topic>\S+) has got more partitions`, "partitions-added", fromSnapshot),
	known(`^topic (?P<topic>\S+) was deleted and created again\. What the sink had not read`, "topic-recreated", fromSnapshot),
	known(`^records went to the dead letter queue`, "records-dead-lettered", ""),
	known(`^the skipped records are in no dead letter queue`, "records-discarded", ""),

	// The sources for MySQL and PostgreSQL.
	known(`^table (?P<table>.+?) needs a snapshot: `, "snapshot-needed", resync),

	// The sink for Elasticsearch.
	known(`^index (?P<table>\S+) has lost documents`, "target-lost", rebuild),
	known(`^index (?P<table>\S+) has missed a change`, "change-missed", rebuild),
	known(`^index (?P<table>\S+) keeps old or deleted documents`, "changes-overtaken", fromSnapshot),
	known(`^index (?P<table>\S+) cuts off fractions`, conditionid.NeedsRebuild, rebuild),
	known(`^index (?P<table>\S+) keeps the old values`, conditionid.NeedsSnapshotRebuild, fromSnapshot),
	known(`^records of topic (?P<topic>\S+) were dropped`, conditionid.NeedsRebuild, rebuild),
	known(`^topic (?P<topic>\S+) was deleted and created again`, conditionid.NeedsSnapshotRebuild, fromSnapshot),

	// Any text that advises a command.
	known(`connector reload .*--from-snapshot`, conditionid.NeedsSnapshotRebuild, fromSnapshot),
	known(`connector reload `, conditionid.NeedsRebuild, rebuild),
}

// ConditionFromText reads version 1 of a condition in the status topic, which has only a message. It returns the condition with
// the code, the subject and the remedy that today's connectors report, so that they can replace and resolve it.
//
// The patterns match what 3875fe76 has stored. They never see a message of today, and do not change with those.
func ConditionFromText(text string, severity connectapi.Severity) connectapi.Condition {
	c := connectapi.Condition{Code: conditionid.Unclassified, Severity: severity, Message: text}
	for _, known := range knownTexts {
		groups := known.pattern.FindStringSubmatch(text)
		if groups == nil {
			continue
		}

		group := func(name string) string {
			if i := known.pattern.SubexpIndex(name); i >= 0 {
				return groups[i]
			}
			return ""
		}
		c.Code, c.Remedy.Action = known.code, known.action
		c.Subject = connectapi.Subject{Topic: group("topic"), Table: group("table"), Setting: group("setting")}
		break
	}
	return c
}
