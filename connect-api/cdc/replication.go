package cdc

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/settingname"
)

// These are the codes of the conditions about a table stream.
const (
	CodeTablePaused      = source.CodeTablePaused      // no rows of a table are sent until a user has done something
	CodeTableFailed      = source.CodeTableFailed      // a table can't be read, and is tried again with exponential backoff
	CodeCascadeMissed    = source.CodeCascadeMissed    // the cascades into a table can't be repaired, since it has only histories
	CodeSchemaUnreadable = source.CodeSchemaUnreadable // the full schema can't be read from the source
)

// ReplicaStateTopic is the topic in which a source of table streams keeps the identities of its tables. It belongs in
// [connectapi.Capabilities.OwnTopics].
var ReplicaStateTopic = connectapi.Derived{"{topic.prefix|database.server.name}" + replicaStateSuffix + " if replica.enabled=true"}

const replicaStateSuffix = streamformat.StateTopicSuffix

// TableDefiner is a [Snapshot] that knows the definitions of its tables.
type TableDefiner interface {
	// DefineTables is called before Plan. It defines the captured tables as the snapshot has them, and drops the others.
	DefineTables() error
}

// WithReplicaDefaults returns a configuration in which some keys have other defaults if replica.enabled is set.
func WithReplicaDefaults(raw, defaults map[string]string) map[string]string {
	if isEnabled, _ := strconv.ParseBool(strings.ToLower(strings.TrimSpace(raw[streamspec.EnabledKey]))); !isEnabled {
		return raw
	}

	merged := maps.Clone(defaults)
	maps.Copy(merged, raw)
	return merged
}

// readRules compiles replica.rules. It refuses the keys that only apply to events, since they would hide nothing.
func (s *Settings) readRules() error {
	if !s.IsReplica {
		for _, key := range []string{streamspec.RulesKey, streamspec.DocumentsKey} {
			if strings.TrimSpace(s.Raw[key]) != "" {
				return connectapi.ConfigError(key, fmt.Errorf("%s has no effect without replica.enabled=true", key))
			}
		}
		return nil
	}

	if s.ChecksSecret {
		if err := rules.CheckSecret(string(s.ReplicaSecret)); err != nil {
			return connectapi.ConfigError(streamspec.SecretKey, err)
		}
	}

	compiled, err := rules.Parse(s.ReplicaRules, string(s.ReplicaSecret))
	if err != nil {
		return connectapi.ConfigError(streamspec.RulesKey, fmt.Errorf("%s%w",
			settingname.Label(streamspec.RulesKey), err))
	}
	s.rules, compiled.SendsOriginals = compiled, s.SendsOriginals
	compiled.Server, compiled.Namespace = s.ReplicaServer, s.ReplicaNamespace
	if s.documents, err = documents.Parse(s.Documents, s.MaxRowBytes); err != nil {
		return connectapi.ConfigError(streamspec.DocumentsKey, err)
	}
	if len(s.documents) > 0 {
		s.rules.SelectOnlyByRules()
	}
	s.rules.Lists = s.tables
	if err := s.readModels(); err != nil {
		return err
	}

	keys := []string{
		"column.include.list", "column.exclude.list", "message.key.columns", "snapshot.include.collection.list", selectsKey,
	}
	keys = slices.DeleteFunc(keys, func(key string) bool { return strings.TrimSpace(s.Raw[key]) == "" })
	for _, mask := range s.maskRules {
		keys = append(keys, mask.key)
	}
	if len(keys) > 0 {
		return connectapi.ConfigError(keys[0], fmt.Errorf("%s does not apply to table streams: use a rule of the pipeline, "+
			"or %s", keys[0], settingname.Of(streamspec.RulesKey)))
	}

	if mode := strings.ToLower(strings.TrimSpace(s.Raw["snapshot.mode"])); mode != "" && mode != "initial" && mode != "when_needed" {
		return InvalidValue("snapshot.mode", mode, "table streams load their tables whenever that is needed; remove the setting")
	}
	return nil
}

// readModels compiles the vectors of the rules and the documents.
func (s *Settings) readModels() error {
	if err := s.rules.UseModels(s.Models); err != nil {
		return connectapi.ConfigError(streamspec.RulesKey, fmt.Errorf("%s%w",
			settingname.Label(streamspec.RulesKey), err))
	}
	for _, spec := range s.documents {
		if _, err := s.rules.CompileVectors(spec.Vectors); err != nil {
			return connectapi.ConfigError(streamspec.DocumentsKey, fmt.Errorf("document %s: %w", spec.Name, err))
		}
	}
	return nil
}

// LeavesLossesToSinks reports whether the source need not report a value for which it has put an original into its row. Each
// sink then keeps that value. The events in Debezium's form have no originals.
func (s *Settings) LeavesLossesToSinks() bool {
	return s.IsReplica && s.SendsOriginals && !s.SendsEvents
}

// IsNamedByRule reports whether one of replica.rules or replica.documents has the very name of a table.
func (s *Settings) IsNamedByRule(id sourcedb.TableID) bool {
	return s.rules != nil && (s.rules.SpellsOut(id.TableName()) || s.forEngine().Joins(id.TableName()))
}

// HasPatternRules reports whether replica.rules may match tables that they do not name, as they do by default.
func (s *Settings) HasPatternRules() bool {
	return s.rules != nil && s.rules.HasPatterns()
}

// Outline has the names of a table's columns, and of those in its key.
type Outline struct {
	ID           sourcedb.TableID
	Columns, Key []string // Columns is empty if they are not known
}

// CheckRules returns an error for each rule that matches none of the captured tables, or does not fit their columns.
func (s *Settings) CheckRules(captured []Outline) error {
	return s.forEngine().CheckRules(forRules(captured))
}

// FindMisspelledMasks returns an error for each table with a column that its rule was probably meant to hide. It is for
// sources whose validation does not know the columns. Such a source should pause these tables.
func (s *Settings) FindMisspelledMasks(captured []Outline) map[sourcedb.TableID]error {
	if s.rules == nil || !s.rules.HidesColumns() {
		return nil
	}

	tables, problems := forRules(captured), map[sourcedb.TableID]error{}
	for i, t := range tables {
		if err := s.rules.CheckSpelling(t, tables); err != nil {
			problems[captured[i].ID] = err
		}
	}
	return problems
}

func forRules(outlines []Outline) []*rules.Table {
	tables := make([]*rules.Table, len(outlines))
	for i, outline := range outlines {
		tables[i] = &rules.Table{Name: outline.ID.TableName(), Key: outline.Key}
		for _, name := range outline.Columns {
			tables[i].Columns = append(tables[i].Columns, rules.Column{Column: tablestream.Column{Name: name}})
		}
	}
	return tables
}
