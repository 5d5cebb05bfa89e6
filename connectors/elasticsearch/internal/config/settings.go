package config

import (
	"net/url"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// The names of the settings that messages refer to.
const (
	FieldTypesKey      = "field.types"
	ResourceMappingKey = "topic.to.external.resource.mapping"
	IndexMapKey        = "topic.index.map"
	AcceptedLossKey    = "index.loss.accepted.until"
	OnMalformedKey     = "behavior.on.malformed.documents"
	DropInvalidKey     = "drop.invalid.message"
)

// Settings is a checked configuration. OnNull and OnMalformed are in lower case.
type Settings struct {
	Config
	Shape   connectapi.RecordShape
	Servers []*url.URL
	proxy   *url.URL // nil if there is none

	IndexByTopic    map[string]string
	ResourceByTopic map[string]string // nil unless the targets must exist already

	LossAcceptedUntil time.Time // zero if no loss is accepted

	WriteOp         cluster.Op // for a record with a value
	GeneratesIDs    bool       // Elasticsearch makes the ids
	BulkVersionType string     // as in a bulk request; empty: documents get no external version

	Documents document.Options
	Scanner   *changeevent.Scanner // for the placeholders

	ChosenTypes         mapping.Chosen
	TopicsWithoutKey    map[string]bool
	topicsWithoutSchema map[string]bool
}

// VersionsByOffset reports whether the version of a document is the offset of its record, if it has a version at all.
func (s *Settings) VersionsByOffset() bool { return s.VersionHeader == "" && s.VersionField == "" }

// IgnoresKey reports whether a record's id is made of its offset.
func (s *Settings) IgnoresKey(r *connectapi.Record) bool {
	return s.KeyIgnore || hasTopicOf(s.TopicsWithoutKey, r)
}

// IgnoresSchema reports whether a record's schema is left out of the mapping.
func (s *Settings) IgnoresSchema(r *connectapi.Record) bool {
	return s.SchemaIgnore || hasTopicOf(s.topicsWithoutSchema, r)
}

// hasTopicOf reports whether a set has the topic of a record, by its name before or after the transforms.
func hasTopicOf(topics map[string]bool, r *connectapi.Record) bool {
	return len(topics) > 0 && (topics[r.Topic] || topics[r.Original.Topic])
}

// KeepsEachChange reports whether the records of a topic each get a document of their own, whatever their keys are.
func (s *Settings) KeepsEachChange() bool {
	hasNoKey := func(topic string) bool { return s.TopicsWithoutKey[topic] }
	return s.KeyIgnore || s.GeneratesIDs || slices.ContainsFunc(s.Topics(), hasNoKey)
}

// WorkerSkipsFailures reports whether the task goes on after a failed record, which the worker then queues or logs.
func WorkerSkipsFailures(values map[string]string) bool {
	return IsWord(values["errors.tolerance"], "all")
}

// IsWord reports whether a value is a word, in any case.
func IsWord(value, word string) bool { return strings.EqualFold(strings.TrimSpace(value), word) }
