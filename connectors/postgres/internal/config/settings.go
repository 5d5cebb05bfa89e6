package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

// JSONArraysKey is the setting for the arrays that are sent as JSON.
const JSONArraysKey = "array.json.columns"

// Settings is a checked configuration.
type Settings struct {
	*relational.Settings
	Options

	Target        *server.Target
	Values        *values.Options
	BinaryMode    types.BinaryMode // for the content of logical messages
	schemas       cdc.Filter
	Prefixes      cdc.Filter
	IsJSONArray   cdc.Matcher
	IsTextColumn  cdc.Matcher
	IsInsertOnly  cdc.Matcher
	IdentityRules []IdentityRule

	IsSlotOfPrefix bool // the slot has its name from topic.prefix

	// These come from slot.stream.params.
	SendsMessages bool
	OriginFilter  string
}

// IdentityRule is a part of replica.identity.autoset.values.
type IdentityRule struct {
	Tables   cdc.Matcher
	Identity byte
	Index    string
	Clause   string // of ALTER TABLE
}

// replicaDefaults are the defaults with which table streams lose nothing, and soon notice schema changes.
var replicaDefaults = map[string]string{
	cdc.UnfitValuesKey:           "warn", // their sinks decide
	"include.unknown.datatypes":  "true",
	"text.fallback":              "true",
	"interval.handling.mode":     "string",
	"publish.via.partition.root": "true",
	"slot.stream.params":         "messages=false",
	"slot.check.interval.ms":     "2000",
}

// New checks a configuration.
func New(raw map[string]string) (*Settings, error) {
	cfg, modeErr := cdc.NormalizeModes[Config](cdc.WithReplicaDefaults(raw, replicaDefaults))
	common, err := relational.NewSettings(cfg.Config, "schema")
	common.TakeLastJSONMembers()
	if err := errors.Join(modeErr, err); err != nil {
		return nil, err
	}

	s := &Settings{
		Settings: common,
		Options:  cfg.Options,
		schemas:  common.NewFilter("schema.include.list", "schema.exclude.list"),
		Prefixes: common.NewFilter("message.prefix.include.list", "message.prefix.exclude.list"),
	}
	s.IsJSONArray = s.NewMatcher(JSONArraysKey, cfg.JSONArrays)
	s.IsTextColumn = s.NewMatcher("text.columns", cfg.TextColumns)
	s.IsInsertOnly = s.NewMatcher("table.insert.only.list", cfg.InsertOnly)
	if s.IsReplica && s.IsSet("text.columns") {
		return nil, connectapi.ConfigErrorf("text.columns", "text.columns does not apply to table streams, which keep each value. Remove it")
	}
	s.FlushesLSN = s.FlushesLSN && s.FlushMode != "manual"
	s.expandSnapshotMode()

	var targetErr, valuesErr error
	s.Target, targetErr = server.NewTarget(cfg.ConnectionConfig, cmp.Or(s.Raw["name"], s.Prefix), s.Raw)
	s.Values, valuesErr = values.NewOptions(cfg.ValueConfig)
	if s.IsReplica && valuesErr == nil {
		s.Values = s.Values.WithExactText()
	} else if valuesErr == nil {
		s.Values = s.Values.WithChecks(s.Accepts)
	}
	s.BinaryMode, _ = types.ParseBinaryMode(cfg.Binary) // valuesErr has the same error

	err = errors.Join(targetErr, valuesErr, s.readNames(), s.readStreamParams(), s.readIdentities())
	return s, errors.Join(err, s.Err())
}

// expandSnapshotMode sets the flags of the mode configuration_based to what the chosen mode means.
func (s *Settings) expandSnapshotMode() {
	isMode := func(modes ...string) bool { return slices.Contains(modes, s.SnapshotMode) }
	if isMode("configuration_based") {
		return
	}

	s.ReadsRows = !isMode("no_data", "never")
	s.Streams = !isMode("initial_only")
	s.SnapshotsIfLogIsLost = isMode("when_needed", "always")
}

var notInSlotName = regexp.MustCompile(`[^a-z0-9_]`)

func (s *Settings) readNames() error {
	if s.IsReplica { // the name may come from that of a pipeline
		identifier := func(name string) string {
			name = notInSlotName.ReplaceAllString(strings.ToLower(name), "_")
			return name[:min(len(name), server.MaxNameBytes)]
		}
		if s.Slot = identifier(s.Slot); strings.HasPrefix(s.Publication, "penstock_") {
			s.Publication = identifier(s.Publication)
		}
	}

	switch {
	case s.Slot != "":
	case strings.HasSuffix(strings.TrimSpace(s.Raw["connector.class"]), "PostgresConnector"): // it may take over from Debezium
		s.Slot = "debezium"
	default:
		s.Slot, s.IsSlotOfPrefix = notInSlotName.ReplaceAllString(strings.ToLower(s.Prefix), "_"), true
	}
	if len(s.Slot) > server.MaxNameBytes || notInSlotName.MatchString(s.Slot) {
		return cdc.InvalidValue("slot.name", s.Slot, "a slot's name has at most 63 lower-case letters, digits and underscores")
	}

	// Debezium does not quote the name, so the server takes it in lower case.
	if name, isQuoted := strings.CutPrefix(s.Publication, `"`); isQuoted {
		s.Publication = strings.TrimSuffix(name, `"`)
	} else {
		s.Publication = strings.ToLower(name)
	}
	if s.Publication == "" || len(s.Publication) > server.MaxNameBytes || strings.Contains(s.Publication, ",") {
		return cdc.InvalidValue("publication.name", s.Publication, "name one publication, with at most 63 bytes")
	}
	return nil
}

func (s *Settings) readStreamParams() error {
	s.SendsMessages = true
	for param := range strings.SplitSeq(strings.ReplaceAll(strings.ToLower(s.StreamParams), " ", ""), ";") {
		switch param {
		case "", "messages=true", "origin=any", "binary=false", "streaming=false", "streaming=off":
		case "messages=false":
			s.SendsMessages = false
		case "origin=none":
			s.OriginFilter = "none"
		default:
			return cdc.InvalidValue("slot.stream.params", param, "the connector supports origin=none and messages=false")
		}
	}
	return nil
}

func (s *Settings) readIdentities() error {
	const key = "replica.identity.autoset.values"
	identities := map[string]byte{
		"DEFAULT": pgoutput.IdentityDefault,
		"FULL":    pgoutput.IdentityFull,
		"NOTHING": pgoutput.IdentityNothing,
	}

	for _, text := range cdc.SplitPatterns(s.Identities) {
		colon := strings.LastIndexByte(text, ':')
		words := strings.Fields(text[colon+1:])

		var rule IdentityRule
		switch {
		case len(words) == 1:
			rule.Clause = strings.ToUpper(words[0])
			rule.Identity = identities[rule.Clause]
		case len(words) == 2 && strings.EqualFold(words[0], "INDEX"):
			rule = IdentityRule{Identity: pgoutput.IdentityIndex, Index: words[1], Clause: "USING INDEX " + server.QuoteName(words[1])}
		}
		if colon <= 0 || rule.Identity == 0 {
			return cdc.InvalidValue(key, text, "the form is schema.table:FULL, or DEFAULT, NOTHING or INDEX name in place of FULL")
		}

		rule.Tables = s.NewMatcher(key, text[:colon])
		s.IdentityRules = append(s.IdentityRules, rule)
	}
	return nil
}

// IsCaptured reports whether the changes of a table are sent.
func (s *Settings) IsCaptured(id sourcedb.TableID) bool {
	isBuiltin := s.IgnoresBuiltin && id.Name == "spatial_ref_sys"
	return !isBuiltin && s.schemas(id.Namespace) && s.CapturesTable(id)
}

// SkipsAsWorkTable reports whether a table is not captured only because it is named like a migration tool's work table.
func (s *Settings) SkipsAsWorkTable(id sourcedb.TableID) bool {
	return s.SkipsWorkTable(id) && s.schemas(id.Namespace)
}

// InsertPublication returns the name of the publication for tables without a replica identity.
func (s *Settings) InsertPublication() string {
	const suffix = "_insert"
	return strings.ToValidUTF8(s.Publication[:min(len(s.Publication), server.MaxNameBytes-len(suffix))], "") + suffix
}

// IsSet reports whether the user has given a key a value.
func (s *Settings) IsSet(key string) bool {
	return s.HasWritten(cdc.Choice{Key: key})
}

// LossOfChanges returns the loss of changes that the WAL lacks. Some choices may accept it besides the mode for such failures.
func LossOfChanges(keep, instead string, acceptedBy ...cdc.Choice) cdc.Loss {
	const key = "event.processing.failure.handling.mode"
	modes := []cdc.Choice{{Key: key, Value: "warn"}, {Key: key, Value: "skip"}, {Key: key, Value: "ignore"}}
	return cdc.Loss{Keep: keep, Instead: instead, AcceptedBy: append(modes, acceptedBy...)}
}

// Connect opens a session for a call of the worker, which has to know whether the server is only away.
func (s *Settings) Connect(ctx context.Context) (*server.Conn, error) {
	conn, err := s.Target.Connect(ctx)
	if server.IsTransient(err) {
		return nil, connectapi.NotConnectedError(err)
	}
	return conn, err
}

// FilterChecksum returns a value for StreamedTables.Filters.
func (s *Settings) FilterChecksum() uint32 {
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", []string{s.SchemaInclude, s.SchemaExclude, s.TableInclude, s.TableExclude}))
}
