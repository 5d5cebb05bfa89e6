package cdc

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/settingname"
)

// Settings is a checked configuration with its patterns compiled.
type Settings struct {
	Config

	// PartitionField has topic.prefix in the source partition; empty: server. A source may set it before it uses Partition.
	PartitionField string

	shape            connectapi.RecordShape // only known in a task
	tables           Filter
	columns          Filter
	snapshotTables   Filter
	propagatesColumn Matcher
	propagatesType   Matcher
	includedTables   []Matcher // one for each pattern of table.include.list
	keyRules         []keyRule
	maskRules        []Mask
	rules            *rules.Set // nil without replica.enabled
	documents        []*documents.Spec
	namespace        string // see NewSettings
	omitsNamespace   bool   // in the names of topics
	escapesTopics    bool   // characters that topics can't have become _uXXXX instead of _

	problem atomic.Pointer[error] // see Err
}

// Matcher reports whether a name matches one of a list of patterns.
type Matcher func(name string) bool

// Filter reports whether a name passes an include list or an exclude list.
type Filter func(name string) bool

// keyRule is a part of message.key.columns.
type keyRule struct {
	text    string
	table   Matcher
	columns []Matcher
}

// NewSettings checks a configuration. namespace is what the database calls the first part of a table's name: database or
// schema. It returns the settings also with an error, so that the caller can look for further problems.
func NewSettings(cfg Config, namespace string) (*Settings, error) {
	s := &Settings{Config: cfg, namespace: namespace}
	s.tables = s.NewFilter("table.include.list", "table.exclude.list")
	for _, pattern := range SplitPatterns(s.Raw["table.include.list"]) {
		s.includedTables = append(s.includedTables, s.NewMatcher("table.include.list", pattern))
	}
	s.columns = s.NewFilter("column.include.list", "column.exclude.list")
	s.snapshotTables = s.NewFilter("snapshot.include.collection.list", "")
	s.propagatesColumn = s.NewMatcher("column.propagate.source.type", cfg.PropagatedColumns)
	s.propagatesType = s.NewMatcher("datatype.propagate.source.type", cfg.PropagatedTypes)

	err := errors.Join(s.readKeyRules(), s.readMaskRules(), s.checkTopicNames(), s.checkSelects(), s.readRules())
	return s, errors.Join(s.Err(), err)
}

// TakeLastJSONMembers makes the rules read the last of a repeated JSON member, for a database whose own functions do that.
func (s *Settings) TakeLastJSONMembers() {
	if s.rules != nil {
		s.rules.TakesLastMembers = true
	}
}

// Err returns the first problem with a pattern: it could not be compiled, or took too long for a name. Matchers and
// filters can't be trusted after that, so the Writer sends nothing more.
func (s *Settings) Err() error {
	if err := s.problem.Load(); err != nil {
		return *err
	}
	return nil
}

func (s *Settings) fail(key string, err error) {
	err = connectapi.ConfigError(key, fmt.Errorf("%s%w", settingname.Label(key), err))
	s.problem.CompareAndSwap(nil, &err)
}

// SplitPatterns splits a list as Debezium does: at every comma that no backslash escapes, even between brackets. The
// parts keep their escapes, so each is a list of one pattern.
func SplitPatterns(list string) []string { return javaregexp.SplitList(list) }

// NewMatcher compiles a list of patterns that comes from a key. Problems are returned by Err.
func (s *Settings) NewMatcher(key, list string) Matcher {
	patterns, err := javaregexp.CompileList(list)
	if err != nil {
		s.fail(key, err)
	}

	return func(name string) bool {
		if s.Err() != nil {
			return false
		}

		matches, err := patterns.Match(name)
		if err != nil {
			s.fail(key, err)
		}
		return matches
	}
}

// NewFilter compiles the values of two keys, of which at most one may be set. Problems are returned by Err.
func (s *Settings) NewFilter(includeKey, excludeKey string) Filter {
	include, exclude := strings.TrimSpace(s.Raw[includeKey]), strings.TrimSpace(s.Raw[excludeKey])
	if include == "" {
		isExcluded := s.NewMatcher(excludeKey, exclude)
		return func(name string) bool { return !isExcluded(name) }
	}

	if exclude != "" {
		s.fail(excludeKey, fmt.Errorf("this setting and %s exclude each other: set one", includeKey))
	}
	return Filter(s.NewMatcher(includeKey, include))
}

// IsInFirstSnapshot reports whether the first snapshot reads a captured table.
func (s *Settings) IsInFirstSnapshot(id sourcedb.TableID) bool {
	return s.snapshotTables(id.String())
}

// Captures reports whether a table passes table.include.list and table.exclude.list, and matches one of replica.rules
// or is joined by replica.documents. The marks of a cutover never do.
func (s *Settings) Captures(id sourcedb.TableID) bool {
	if s.rules == nil {
		return id.Name != streamspec.CutoverTable && s.tables(id.String())
	}
	return s.forEngine().Needs(id.TableName())
}

// ConnectorName returns the name of the connector, for the commands that messages suggest.
func (s *Settings) ConnectorName() string {
	return cmp.Or(s.Raw["name"], "CONNECTOR")
}

// Sends reports whether a column passes the include and exclude lists.
func (s *Settings) Sends(id sourcedb.TableID, column string) bool {
	return s.columns(id.String() + "." + column)
}

// IsOutbox reports whether the rows of a table may be turned into messages, which must not be sent again.
func (s *Settings) IsOutbox(id sourcedb.TableID) bool {
	return topicrules.MayBecomeMessages(s.shape, s.TopicOf(id))
}

// whyNotReplaced returns why a job must not truncate its table, or "".
func (s *Settings) whyNotReplaced(job sourcedb.Job) string {
	var reason string
	switch _, hasOneTopic := topicrules.Route(s.shape, s.TopicOf(job.Table)); {
	case !job.Replaces:
		return ""
	case s.IsOutbox(job.Table):
		reason = "it is an outbox, whose messages a truncation does not take back"
	case !hasOneTopic:
		reason = "a transform sends its rows to several topics, so a truncation has no place"
	case s.SelectFor(job.Table) != "":
		reason = "snapshot.select.statement.overrides may leave out rows that sinks have"
	case slices.Contains(s.SkippedOperations, string(sourcedb.Delete)):
		reason = "sinks would lose the rows that skipped.operations has them keep"
	default:
		return ""
	}
	return fmt.Sprintf("table %s can't be replaced, since %s. Remove its wrong rows in the sinks, and take a snapshot without replace", job.Table, reason)
}

// IsSignalTable reports whether new rows of a table are signals.
func (s *Settings) IsSignalTable(id sourcedb.TableID) bool {
	return strings.EqualFold(s.SignalTable, id.String()) && slices.Contains(s.SignalChannels, "source")
}

const selectsKey = "snapshot.select.statement.overrides"

var withoutQuotes = strings.NewReplacer(`"`, "", "`", "")

// SelectFor returns the user's statement for the snapshot of a table, or "" if there is none.
func (s *Settings) SelectFor(id sourcedb.TableID) string {
	for _, table := range s.SnapshotSelects {
		if strings.EqualFold(withoutQuotes.Replace(table), id.String()) {
			return s.Raw[selectsKey+"."+table]
		}
	}
	return ""
}

// checkSelects refuses a statement without its table in the list, and the reverse. The whole table would be sent.
func (s *Settings) checkSelects() error {
	for _, table := range s.SnapshotSelects {
		if key := selectsKey + "." + table; s.Raw[key] == "" {
			return InvalidValue(selectsKey, table, "its SELECT is missing; put it into the setting "+key)
		}
	}

	for key := range s.Raw {
		if table, ok := strings.CutPrefix(key, selectsKey+"."); ok && !slices.Contains(s.SnapshotSelects, table) {
			return connectapi.ConfigError(selectsKey, fmt.Errorf("%s would have no effect: add %s to %s", key, table, selectsKey))
		}
	}
	return nil
}

func (s *Settings) readKeyRules() error {
	const key = "message.key.columns"
	for text := range strings.SplitSeq(s.KeyColumns, ";") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		colon := strings.LastIndexByte(text, ':')
		if colon < 0 {
			return InvalidValue(key, text, "the form is "+s.namespace+".table:column,column")
		}

		rule := keyRule{text: text, table: s.NewMatcher(key, text[:colon])}
		for _, column := range SplitPatterns(text[colon+1:]) {
			rule.columns = append(rule.columns, s.NewMatcher(key, column))
		}
		s.keyRules = append(s.keyRules, rule)
	}
	return nil
}

func (s *Settings) checkTopicNames() error {
	const allowed = "names of topics may only have letters, digits, '.', '_' and '-'"
	if s.Prefix == "" || strings.ContainsFunc(s.Prefix, isForbiddenInTopics) {
		return InvalidValue("topic.prefix", s.Prefix, allowed)
	}
	if strings.ContainsFunc(s.Delimiter, isForbiddenInTopics) {
		return InvalidValue("topic.delimiter", s.Delimiter, allowed)
	}
	if s.sendsNotifications() && s.NotificationTopic == "" {
		return InvalidValue("notification.enabled.channels", "sink", "it needs notification.sink.topic.name")
	}

	strategy := strings.TrimPrefix(s.TopicNaming, "io.debezium.schema.")
	if s.namespace == "schema" { // the strategies called Default leave a schema out
		s.omitsNamespace = strings.HasPrefix(strategy, "Default")
		strategy = strings.Replace(strategy, "Schema", "Default", 1)
	}

	switch strategy {
	case "", "DefaultTopicNamingStrategy":
	case "DefaultUnicodeTopicNamingStrategy":
		s.escapesTopics = true
	default:
		return InvalidValue("topic.naming.strategy", s.TopicNaming,
			"Java classes can't run in this connector; rename topics with the transform RegexRouter")
	}
	return nil
}

// escapingStrategy returns the topic.naming.strategy with which no two tables have the same topic.
func (s *Settings) escapingStrategy() string {
	if s.namespace == "schema" {
		return "io.debezium.schema.SchemaUnicodeTopicNamingStrategy"
	}
	return "io.debezium.schema.DefaultUnicodeTopicNamingStrategy"
}

// InvalidValue returns the error for a wrong value, in the words of Kafka Connect.
func InvalidValue(key, value, reason string) error {
	return connectapi.ConfigError(key, fmt.Errorf("Invalid value %s for %s: %s",
		value, settingname.Phrase(key), reason))
}

// NormalizeModes decodes a configuration. Keys with suggested values must have one of those, but in any case, since
// Debezium accepts that. In the result they are in lower case. It is also returned if a mode is wrong, so that the
// caller can look for further problems.
func NormalizeModes[C any](raw map[string]string) (C, error) {
	var none C
	def, err := connectapi.ConfigOf[C]()
	if err != nil {
		return none, err
	}

	values := maps.Clone(raw)
	var problems []error
	for _, key := range def.Keys() {
		value, isSet := values[key.Name]
		if !isSet || len(key.Suggested) == 0 {
			continue
		}

		values[key.Name] = strings.ToLower(strings.TrimSpace(value))
		words := []string{values[key.Name]}
		if key.Type == connectapi.ListConfig {
			words = strings.Fields(strings.ReplaceAll(values[key.Name], ",", " "))
		}
		for _, word := range words {
			if !slices.Contains(key.Suggested, word) {
				problems = append(problems, InvalidValue(key.Name, value, "must be one of "+strings.Join(key.Suggested, ", ")))
			}
		}
	}

	cfg, err := connectapi.DecodeConfig[C](def, values)
	return cfg, errors.Join(append(problems, err)...)
}
