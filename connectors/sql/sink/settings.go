package sink

import (
	"errors"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
	"github.com/penstockio/penstock/connectors/sql/sink/internal/naming"
)

// The values of pk.mode.
const (
	noKey     = "none"
	kafkaKey  = "kafka"
	recordKey = "record_key"
	valueKey  = "record_value"
	headerKey = "record_header"
)

// verbs has the values of insert.mode.
var verbs = map[string]statements.Verb{
	"insert": statements.Insert,
	"multi":  statements.Insert,
	"upsert": statements.Upsert,
	"update": statements.Update,
}

// settings is a configuration with what follows from its keys.
type settings struct {
	Config
	shape connectapi.RecordShape // only set in a validation

	verb          statements.Verb // for a row that is not deleted
	isExactlyOnce bool
	names         naming.Rules
	timestampUnit time.Duration

	// These depend on the class name.
	isDebezium bool
	isJulian   bool // see date.calendar.system
}

// newSettings returns the settings of a configuration, and everything that is wrong with it.
func newSettings(cfg Config) (*settings, error) {
	s := &settings{
		Config:        cfg,
		verb:          verbs[cfg.InsertMode],
		names:         naming.Rules{Format: cfg.TableFormat, Normalizes: cfg.Normalizes},
		isExactlyOnce: cfg.Guarantee == "exactly_once",
	}
	s.timestampUnit = map[string]time.Duration{
		"milliseconds": time.Millisecond, "microseconds": time.Microsecond, "nanoseconds": time.Nanosecond,
	}[cfg.TimestampUnit]
	if cfg.Evolution == "basic" {
		s.Creates, s.Evolves = true, true
	}
	if cfg.KeyMode == kafkaKey && len(cfg.KeyFields) == 0 {
		s.KeyFields = []string{"__connect_topic", "__connect_partition", "__connect_offset"}
	}
	s.applyClass()
	mapErr := s.names.ReadTableMap(cfg.TableMap)

	return s, errors.Join(mapErr, s.checkKey(), s.names.CheckFormat(), s.checkQuoting(), s.checkStrategies(),
		s.checkEvolution("auto.create", cfg.Creates), s.checkEvolution("auto.evolve", cfg.Evolves))
}

// applyClass sets the defaults in which the Java connectors differ.
func (s *settings) applyClass() {
	class := strings.TrimSpace(s.Raw["connector.class"])
	isLikeConfluent := class == confluentClass || class == aivenClass || class == shortClass
	s.isDebezium = class == debeziumClass
	s.names.KeepsDots, s.names.UsesCutNames = isLikeConfluent, isLikeConfluent

	switch {
	case s.isSet("quote.sql.identifiers"):
		s.names.Quotes = s.Quoting == "always"
	case s.isSet("quote.identifiers", "sql.quote.identifiers"):
		s.names.Quotes = s.QuotesNames
	default:
		s.names.Quotes = !s.isDebezium
	}

	s.isJulian = s.Calendar == "LEGACY" || isLikeConfluent && !s.isSet("date.calendar.system")
}

// isSet reports whether the user has written one of the keys.
func (s *settings) isSet(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return strings.TrimSpace(s.Raw[key]) != "" })
}

func (s *settings) checkQuoting() error {
	if s.isSet("quote.identifiers", "sql.quote.identifiers") && s.QuotesNames != s.names.Quotes {
		return connectapi.ConfigErrorf("quote.identifiers",
			"it contradicts quote.sql.identifiers=%s; remove one of them", s.Quoting)
	}
	return nil
}

// checkEvolution returns an error if schema.evolution contradicts the value of one of the keys that it stands for.
func (s *settings) checkEvolution(key string, value bool) error {
	if s.isSet(key) && s.isSet("schema.evolution") && value != (s.Evolution == "basic") {
		return connectapi.ConfigErrorf(key, "it contradicts schema.evolution=%s; remove one of them", s.Evolution)
	}
	return nil
}

func (s *settings) checkKey() error {
	var problems []error
	if s.verb != statements.Insert && s.KeyMode == noKey {
		problems = append(problems, connectapi.ConfigErrorf("pk.mode",
			"insert.mode=%s needs a key to find a row by; set pk.mode, for example to record_key", s.InsertMode))
	}
	if s.Deletes && s.KeyMode != recordKey {
		problems = append(problems, connectapi.ConfigErrorf("delete.enabled",
			"a tombstone has nothing but its key, so deletes need pk.mode=record_key, and not %s", s.KeyMode))
	}
	if s.KeyMode == kafkaKey && len(s.KeyFields) != 3 {
		problems = append(problems, connectapi.ConfigErrorf("pk.fields",
			"with pk.mode=kafka it must be empty, or name three columns: for the topic, the partition and the offset"))
	}
	if len(slices.Compact(slices.Sorted(slices.Values(s.KeyFields)))) < len(s.KeyFields) {
		problems = append(problems, connectapi.ConfigErrorf("pk.fields", "it has a name twice"))
	}
	return errors.Join(problems...)
}

// checkStrategies refuses Java classes that would give tables or columns other names.
func (s *settings) checkStrategies() error {
	var problems []error
	for _, subject := range []string{"column", "table", "collection"} {
		key := subject + ".naming.strategy"
		if class := s.Raw[key]; class != "" && !strings.Contains(class, ".naming.Default") {
			problems = append(problems, connectapi.ConfigErrorf(key,
				"the class %s can't be loaded; use table.name.format, or the transform ReplaceField", class))
		}
	}
	return errors.Join(problems...)
}

// writesField reports whether a field of the value has a column.
func (s *settings) writesField(topic, name string) bool {
	isNamed := func(entry string) bool { return entry == name || entry == topic+":"+name }
	isForTopic := func(entry string) bool {
		return !strings.Contains(entry, ":") || strings.HasPrefix(entry, topic+":")
	}

	isIncluded := slices.ContainsFunc(s.Included, isNamed) || !slices.ContainsFunc(s.Included, isForTopic)
	return isIncluded && !slices.ContainsFunc(s.Excluded, isNamed)
}

// keyConditions lists the keys whose effect depends on other keys.
func (s *settings) keyConditions() []idlekeys.Condition {
	when := idlekeys.When
	return []idlekeys.Condition{
		s.IdleSSHKeys(), s.IdleAuthKeys(),
		when(s.KeyMode == noKey, "with pk.mode=none", "pk.fields"),
		when(!s.isExactlyOnce, "without delivery.guarantee=exactly_once", "offsets.table.name"),
		when(!strings.Contains(s.Raw["connection.url"], "sqlserver:"), "in other databases than SQL Server",
			"dialect.sqlserver.identity.insert"),
		when(!strings.Contains(s.Raw["connection.url"], "postgresql:"), "in other databases than PostgreSQL", "time.column.type"),
		when(len(s.TimestampFields) == 0, "without timestamp.fields.list", "timestamp.precision.mode"),
		when(s.shape.Schemaless, idlekeys.WithoutSchemas, "replace.null.with.default"),
	}
}
