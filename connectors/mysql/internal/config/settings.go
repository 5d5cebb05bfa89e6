package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Settings is a checked configuration.
type Settings struct {
	*relational.Settings
	Options

	Connection  server.Config
	databases   cdc.Filter
	cascades    cdc.Filter
	GTIDSources cdc.Filter
	converters  []values.Converter
}

// replicaDefaults are the defaults with which table streams lose nothing. Their sinks decide on the values that no field holds.
var replicaDefaults = map[string]string{
	cdc.UnfitValuesKey:                                          "warn",
	"bigint.unsigned.handling.mode":                             "precise",
	"schema.history.internal.store.only.captured.databases.ddl": "true",
}

// New checks a configuration.
func New(raw map[string]string) (*Settings, error) {
	cfg, modeErr := cdc.NormalizeModes[Config](cdc.WithReplicaDefaults(raw, replicaDefaults))
	common, err := relational.NewSettings(cfg.Config, "database")
	if err := errors.Join(modeErr, err); err != nil {
		return nil, err
	}

	s := &Settings{
		Settings:    common,
		Options:     cfg.Options,
		Connection:  cfg.ConnectionConfig,
		databases:   common.NewFilter("database.include.list", "database.exclude.list"),
		cascades:    common.NewFilter("", CascadesExcludeKey),
		GTIDSources: common.NewFilter("gtid.source.includes", "gtid.source.excludes"),
	}
	s.HistoryTopic = cmp.Or(s.HistoryTopic, s.Prefix+".schema-history")
	if s.OnBadEvent == "fail" {
		s.OnBadEvent = s.OnBadEventOldKey
	}
	s.expandSnapshotMode()
	if s.IsReplica {
		s.SendsQueries, s.SendsSchemaChanges = false, false // statements would show what the rules hide
		s.RecoversHistory = true                            // the tables that it can't tell are loaded
		s.Connection.Host = strings.Trim(s.Connection.Host, "[]")
	}

	if s.SendsQueries && s.HidesColumns() {
		return nil, connectapi.ConfigErrorf("include.query", "include.query sends statements as they are, with the values of the "+
			"columns that other settings hide. Remove include.query")
	}
	if err := s.Connection.ApplyDriverKeys(cfg.Raw); err != nil {
		return nil, err
	}
	if err := s.Connection.CheckAccess(); err != nil {
		return nil, err
	}
	if err := s.readConverters(); err != nil {
		return nil, err
	}
	return s, s.Err()
}

// expandSnapshotMode sets the flags of the mode configuration_based to what the chosen mode means.
func (s *Settings) expandSnapshotMode() {
	isMode := func(modes ...string) bool { return slices.Contains(modes, s.SnapshotMode) }
	if isMode("configuration_based") {
		return
	}

	s.ReadsRows = isMode("initial", "initial_only", "when_needed", "always")
	s.Streams = !isMode("initial_only")
	s.RecoversHistory = isMode("recovery", "schema_only_recovery")
	s.SnapshotsIfLogIsLost = isMode("when_needed", "always")
}

func (s *Settings) readConverters() error {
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

// TakesGlobalLock reports whether a snapshot may stop all writers. That of a pipeline does so only if the user has asked for it.
func (s *Settings) TakesGlobalLock() bool {
	isChosen := strings.TrimSpace(s.Raw["snapshot.locking.mode"]) != ""
	return s.LockingMode != "none" && (isChosen || !s.IsReplica)
}

// ValueOptions returns how values are sent. Problems with values are ignored until the caller sets the callbacks.
func (s *Settings) ValueOptions(dialect schema.Dialect) *values.Options {
	originals := values.NoOriginals
	if s.IsReplica && s.SendsOriginals && s.ReplicaSchema == streamspec.FullSchema {
		originals = values.OriginalsOfFullSchema
	} else if s.IsReplica {
		originals = values.OriginalsOfLosses
	}

	return &values.Options{
		Originals:           originals,
		LeavesLossesToSinks: s.LeavesLossesToSinks(),

		IsMariaDB:       dialect.IsMariaDB,
		HasEarlyJSON:    dialect.HasEarlyJSON,
		ChecksTexts:     !s.Accepts(values.Losses[values.NoticeInvalidText]),
		NullsZeroDates:  s.IsReplica,
		MarksLongTimes:  s.IsReplica,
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
		OnNotice:        func(string, string) error { return nil },
	}
}

// BuiltinDatabases are the server's own databases.
var BuiltinDatabases = []string{"mysql", "sys", "information_schema", "performance_schema"}

// IsIgnoredBuiltin reports whether table.ignore.builtin leaves out a database.
func (s *Settings) IsIgnoredBuiltin(database string) bool {
	return s.IgnoresBuiltin && slices.Contains(BuiltinDatabases, database)
}

// CapturesDatabase reports whether tables of a database may be captured.
func (s *Settings) CapturesDatabase(database string) bool {
	return !s.IsIgnoredBuiltin(database) && s.databases(database) && (s.Database == "" || s.Database == database)
}

// IsCaptured reports whether the changes of a table are sent.
func (s *Settings) IsCaptured(id schema.TableID) bool {
	return s.CapturesDatabase(id.Database) && s.CapturesTable(schema.ToCDC(id))
}

// SkipsAsWorkTable reports whether a table is not captured only because it is named like a migration tool's work table.
func (s *Settings) SkipsAsWorkTable(id schema.TableID) bool {
	return s.SkipsWorkTable(schema.ToCDC(id)) && s.CapturesDatabase(id.Database)
}

// NeedsDefinition reports whether the rows of a table are read, to be sent or as signals.
func (s *Settings) NeedsDefinition(id schema.TableID) bool {
	return s.IsCaptured(id) || s.IsSignalTable(schema.ToCDC(id))
}

// WantsDefinition reports whether a new schema history has a table. By default it has all, so that any of them can be
// captured later.
func (s *Settings) WantsDefinition(id schema.TableID) bool {
	switch {
	case s.NeedsDefinition(id):
		return true
	case s.OnlyCapturedTables:
		return false
	case s.OnlyCapturedDatabases:
		return s.CapturesDatabase(id.Database)
	}
	return !s.IsIgnoredBuiltin(id.Database)
}

// CapturesRowsOf reports whether the rows of a transaction pass the filter for the sources of GTIDs.
func (s *Settings) CapturesRowsOf(gtid binlog.GTID) bool {
	hasFilter := s.GTIDSourceInclude != "" || s.GTIDSourceExclude != ""
	return !hasFilter || !s.FiltersRowsByGTID || gtid.IsZero() || s.GTIDSources(gtid.Source())
}

// WritableSignalTable returns the signal table, if there is one and the connector may write to it.
func (s *Settings) WritableSignalTable() (id schema.TableID, ok bool) {
	id.Database, id.Name, ok = strings.Cut(s.SignalTable, ".")
	return id, ok && !s.IsReadOnly
}

// ConnectorKind returns what events call the connector: mysql or mariadb. The class that the user has named comes
// before the flavor of the server.
func (s *Settings) ConnectorKind(flavor string) string {
	switch class := strings.TrimSpace(s.Raw["connector.class"]); {
	case strings.HasSuffix(class, "MariaDbConnector"):
		return "mariadb"
	case strings.HasSuffix(class, "MySqlConnector"):
		return "mysql"
	}
	return flavor
}

// HasOverride reports whether snapshot.select.statement.overrides has a SELECT for a table.
func (s *Settings) HasOverride(id schema.TableID) bool {
	return s.SelectFor(schema.ToCDC(id)) != ""
}

// ReplicaName returns the name under which the server lists the connector among its replicas.
func (s *Settings) ReplicaName() string {
	name := "penstock-" + s.Prefix
	return name[:min(len(name), binlog.MaxNameLength)]
}
