package mysql

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// settings is a checked configuration.
type settings struct {
	*relational.Settings
	Options

	shape connectapi.RecordShape // only set in a task

	connection  server.Config
	databases   cdc.Filter
	gtidSources cdc.Filter
	converters  []values.Converter
}

func newSettings(cfg Config) (*settings, error) {
	cfg, modeErr := cdc.NormalizeModes[Config](cfg.Raw)
	common, err := relational.NewSettings(cfg.Config, "database")
	if err := errors.Join(modeErr, err); err != nil {
		return nil, err
	}

	s := &settings{
		Settings:    common,
		Options:     cfg.Options,
		connection:  cfg.ConnectionConfig,
		databases:   common.NewFilter("database.include.list", "database.exclude.list"),
		gtidSources: common.NewFilter("gtid.source.includes", "gtid.source.excludes"),
	}
	s.HistoryTopic = cmp.Or(s.HistoryTopic, s.Prefix+".schema-history")
	if s.OnBadEvent == "fail" {
		s.OnBadEvent = s.OnBadEventOldKey
	}
	s.expandSnapshotMode()

	if err := s.connection.ApplyDriverKeys(cfg.Raw); err != nil {
		return nil, err
	}
	if err := s.readConverters(); err != nil {
		return nil, err
	}
	return s, s.Err()
}

// expandSnapshotMode sets the flags of the mode configuration_based to what the chosen mode means.
func (s *settings) expandSnapshotMode() {
	isMode := func(modes ...string) bool { return slices.Contains(modes, s.SnapshotMode) }
	if isMode("configuration_based") {
		return
	}

	s.ReadsRows = isMode("initial", "initial_only", "when_needed", "always")
	s.Streams = !isMode("initial_only")
	s.RecoversHistory = isMode("recovery", "schema_only_recovery")
	s.SnapshotsIfLogIsLost = isMode("when_needed", "always")
}

func (s *settings) readConverters() error {
	compile := func(patterns string) (func(string) bool, error) {
		return s.NewMatcher("converters", patterns), s.Err()
	}

	for _, name := range s.Converters {
		keys := map[string]string{}
		for key, value := range s.Raw {
			if key, ok := strings.CutPrefix(key, name+"."); ok {
				keys[key] = value
			}
		}

		class := keys["type"]
		delete(keys, "type")
		converter, err := values.NewConverter(class, keys, compile)
		if err != nil {
			return connectapi.ConfigError("converters", fmt.Errorf("converter %s: %w", name, err))
		}
		s.converters = append(s.converters, converter)
	}
	return nil
}

// valueOptions returns how values are sent. Problems with values are ignored until the caller sets the callbacks.
func (s *settings) valueOptions(dialect schema.Dialect) *values.Options {
	return &values.Options{
		IsMariaDB:       dialect.IsMariaDB,
		Decimal:         s.Decimal,
		BigintUnsigned:  s.BigintUnsigned,
		TimePrecision:   s.TimePrecision,
		Binary:          s.Binary,
		TinyintAsInt8:   s.Tinyint == "int8",
		AdjustYears:     s.AdjustsYears,
		IncludeComments: s.SendsComments,
		Placeholder:     s.Placeholder,
		Converters:      s.converters,
		OnFailure:       func(string, error) error { return nil },
		OnNotice:        func(string, string) {},
	}
}

var builtinDatabases = []string{"mysql", "sys", "information_schema", "performance_schema"}

func (s *settings) isIgnoredBuiltin(database string) bool {
	return s.IgnoresBuiltin && slices.Contains(builtinDatabases, database)
}

func (s *settings) capturesDatabase(database string) bool {
	return !s.isIgnoredBuiltin(database) && s.databases(database)
}

// captures reports whether the changes of a table are sent.
func (s *settings) captures(id schema.TableID) bool {
	return s.capturesDatabase(id.Database) && s.CapturesTable(toCDC(id))
}

// skipsWorkTable reports whether a table is not captured only because it is named like a migration tool's work table.
func (s *settings) skipsWorkTable(id schema.TableID) bool {
	return s.SkipsWorkTable(toCDC(id)) && s.capturesDatabase(id.Database)
}

// needsDefinition reports whether the rows of a table are read, to be sent or as signals.
func (s *settings) needsDefinition(id schema.TableID) bool {
	return s.captures(id) || s.IsSignalTable(toCDC(id))
}

// wantsDefinition reports whether a new schema history has a table. By default it has all, so that any of them can be
// captured later.
func (s *settings) wantsDefinition(id schema.TableID) bool {
	switch {
	case s.needsDefinition(id):
		return true
	case s.OnlyCapturedTables:
		return false
	case s.OnlyCapturedDatabases:
		return s.capturesDatabase(id.Database)
	}
	return !s.isIgnoredBuiltin(id.Database)
}

// capturesRowsOf reports whether the rows of a transaction pass the filter for the sources of GTIDs.
func (s *settings) capturesRowsOf(gtid binlog.GTID) bool {
	hasFilter := s.GTIDSourceInclude != "" || s.GTIDSourceExclude != ""
	return !hasFilter || !s.FiltersRowsByGTID || gtid.IsZero() || s.gtidSources(gtid.Source())
}

// writableSignalTable returns the signal table, if there is one and the connector may write to it.
func (s *settings) writableSignalTable() (id schema.TableID, ok bool) {
	id.Database, id.Name, ok = strings.Cut(s.SignalTable, ".")
	return id, ok && !s.IsReadOnly
}

// connectorName returns what events call the connector: mysql or mariadb. The class that the user has named comes
// before the flavor of the server.
func (s *settings) connectorName(flavor string) string {
	switch class := s.Raw["connector.class"]; {
	case strings.HasSuffix(class, "MariaDbConnector"):
		return "mariadb"
	case strings.HasSuffix(class, "MySqlConnector"):
		return "mysql"
	}
	return flavor
}

// reloads reports whether a table is sent again after schema changes. Debezium does not do that, so under its class
// names it has to be asked for. It also has to for a table whose old rows the user has not wanted at the first start.
func (s *settings) reloads(id schema.TableID) bool {
	if s.ReloadsTables != "" {
		return s.ReloadsTables == "true"
	}
	return strings.EqualFold(strings.TrimSpace(s.Raw["connector.class"]), "mysql") && s.ReadsRows && s.IsInFirstSnapshot(toCDC(id))
}

// isOutbox reports whether the rows of a table may be turned into messages, which must not be sent again.
func (s *settings) isOutbox(id schema.TableID) bool {
	return topicrules.MayBecomeMessages(s.shape, s.TopicOf(toCDC(id)))
}

// hasOverride reports whether snapshot.select.statement.overrides has a SELECT for a table.
func (s *settings) hasOverride(id schema.TableID) bool {
	return s.SelectFor(toCDC(id)) != ""
}

// replicaName returns the name under which the server lists the connector among its replicas.
func (s *settings) replicaName() string {
	name := "penstock-" + s.Prefix
	return name[:min(len(name), binlog.MaxNameLength)]
}

func toCDC(id schema.TableID) cdc.TableID {
	return cdc.TableID{Namespace: id.Database, Name: id.Name}
}

func fromCDC(id cdc.TableID) schema.TableID {
	return schema.TableID{Database: id.Namespace, Name: id.Name}
}
