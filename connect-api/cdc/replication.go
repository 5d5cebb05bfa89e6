package cdc

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/settingname"
)

// These are the codes of the conditions about a table stream, besides those of package tablestream.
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

// Placer is a [Database] that can send table streams. Its streams must be [EndFinder]s, and its snapshots [TableDefiner]s.
type Placer interface {
	// Place returns the task's position, which is between two transactions.
	Place() Place
}

// Place is a position in a log. That of a transaction is at or after the task's position before it, and before that after it.
type Place struct {
	// Log names the log, such as by its server. Places with different names can't be compared. It is empty while the task has
	// no position.
	Log string

	File   uint32 // 0 if the log is not divided
	Offset uint64 // below 2^63
}

// EndFinder is a [Stream] that can tell when it has caught up.
type EndFinder interface {
	// FindEnd asks the database where its log ends now. isReached reports whether the [Replicator] has been told of all
	// changes and all definitions up to there. It is called between transactions.
	FindEnd() (isReached func() (bool, error), err error)
}

// TableDefiner is a [Snapshot] that knows the definitions of its tables.
type TableDefiner interface {
	// DefineTables is called before Plan. It defines the captured tables as the snapshot has them, and drops the others.
	DefineTables() error
}

// Version is a source table as it is from some place in the log on.
type Version struct {
	ID     TableID
	Number uint32 // stays when the table is renamed; 0: tables are told apart by their names

	// Table has the columns. It may be nil if there is a Problem.
	Table *Table

	Columns []ColumnVersion // one for each of Table
	Key     []string        // columns that tell the rows apart, and that the log has for each old row

	// IsRewritten says that rows may have changed since the last version, although the log has no changes for that.
	IsRewritten bool

	// IsGuessed says that the IDs of the columns were matched by their names, so that a rename looks like a drop.
	IsGuessed bool

	// Absent is for a table that keeps all columns which any of its rows has. It names those that the rows with a new column
	// lack, and that may therefore have been renamed.
	Absent []string

	// LaterIDs are the names that the table gets in the part of the log that is not read yet. LaterNames has those of its columns,
	// by their IDs. The rules may have been written after these renames, so they hide columns under these names too.
	LaterIDs   []TableID
	LaterNames map[string][]string

	// Problem says why the log lacks changes of the table, and Statement what a user can run about it. The table is paused
	// until it has a version without one.
	Problem, Statement string

	Note string // whatever else the source needs to make the next version; it is stored
}

// ColumnVersion identifies a column.
type ColumnVersion struct {
	ID           string // stays when the column is renamed, and is never given to another column of the table
	Name         string
	IsBackfilled bool // it is new, and older rows may have got a value other than null

	// Fill is the encoded field that all older rows got, if the column is backfilled and that is known exactly.
	Fill tablestream.Fill
}

// SizeEstimator is a [Database] that also knows about how many bytes its tables have. A target may size a new table by that.
type SizeEstimator interface {
	// EstimateSize is called in the place of [Catalog.EstimateRows]. A number that is not known is 0 or -1.
	EstimateSize(table TableID) (tablescan.Size, error)
}

// WriteFinder is a [Database] that can see the transactions which have not committed yet. A cutover would lose their changes.
type WriteFinder interface {
	// WhyWritesAreUnseen returns "" if the database shows such transactions to the user, and otherwise the cause with its remedy.
	WhyWritesAreUnseen() (string, error)

	// FindOpenWrites returns the tables that such transactions have written, captured or not. If the database does not name the
	// tables, other describes a transaction that may have written a captured one.
	FindOpenWrites(ctx context.Context) (tables []TableID, other string, _ error)
}

// Omission is something that the rules match, but that a source does not send, such as a view or one column of a table. A
// table that a user can make replicable is no omission: it gets a [Version] with a Problem, which pauses it.
type Omission struct {
	Table  TableID
	Column string // empty: the whole table

	// Reason is a clause such as "pipelines copy no views". Omissions with the same reason share a message.
	Reason string
}

func (o Omission) String() string {
	return strings.TrimSuffix(o.Table.String()+"."+o.Column, ".")
}

// ForeignKey is one with which the database changes rows of a table, and does not log that. Either table may be one that is
// not captured.
type ForeignKey struct {
	Table, Parent          TableID
	Columns, ParentColumns []string

	OnDelete, OnUpdate Effect
	IgnoresCase        bool // it has a text whose collation may take different spellings to be equal
}

// Effect is what a foreign key does to the rows of a parent that is deleted or gets another key.
type Effect uint8

// The effects.
const (
	NoEffect Effect = iota
	ChangesRows
	DeletesRows
)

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
func (s *Settings) IsNamedByRule(id TableID) bool {
	return s.rules != nil && (s.rules.SpellsOut(id.name()) || s.forEngine().Joins(id.name()))
}

// HasPatternRules reports whether replica.rules may match tables that they do not name, as they do by default.
func (s *Settings) HasPatternRules() bool {
	return s.rules != nil && s.rules.HasPatterns()
}

// Outline has the names of a table's columns, and of those in its key.
type Outline struct {
	ID           TableID
	Columns, Key []string // Columns is empty if they are not known
}

// CheckRules returns an error for each rule that matches none of the captured tables, or does not fit their columns.
func (s *Settings) CheckRules(captured []Outline) error {
	return s.forEngine().CheckRules(forRules(captured))
}

// FindMisspelledMasks returns an error for each table with a column that its rule was probably meant to hide. It is for
// sources whose validation does not know the columns. Such a source should pause these tables.
func (s *Settings) FindMisspelledMasks(captured []Outline) map[TableID]error {
	if s.rules == nil || !s.rules.HidesColumns() {
		return nil
	}

	tables, problems := forRules(captured), map[TableID]error{}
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
		tables[i] = &rules.Table{Name: outline.ID.name(), Key: outline.Key}
		for _, name := range outline.Columns {
			tables[i].Columns = append(tables[i].Columns, rules.Column{Column: tablestream.Column{Name: name}})
		}
	}
	return tables
}
