package tablesource

import (
	"context"
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/internal/pipeline/polling"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Connector is a [connectapi.Connector] for a [Source]. Config has the source's own settings, as described at
// [connectapi.ConfigOf]. Info, Endpoints and Open are required.
type Connector[Config any] struct {
	// Info names the connector. Its capabilities and its metrics are set by this package.
	connectapi.Info

	// Endpoints declare which URLs name the source, and which settings they stand for.
	Endpoints []connectapi.Endpoint

	// Open opens a session. It may be called concurrently. ctx only applies to the call. It is also called for plans and to
	// validate a configuration, so it must not change anything in the system.
	Open func(ctx context.Context, cfg Config) (Source, error)

	// OnlyPolls is for a [Freezer] whose tables have no revisions. Its pipelines need changes: poll, and the readers
	// of a copy take turns with one frozen session.
	OnlyPolls bool

	// QueryNamespace is the namespace of the tables that queries become. It is set for a [Querier].
	QueryNamespace string
}

// engineKeys are the settings of package cdc that apply to all sources. Pipelines set most of them.
var engineKeys = []string{
	"table.exclude.list",
	"topic.prefix", streamspec.EnabledKey, streamspec.RulesKey, streamspec.SecretKey, streamspec.SecretCheckKey,
	streamspec.RulesVersionKey, streamspec.HidingIDKey, streamspec.LoadsKey, streamspec.NamespaceKey, "replica.max.row.bytes",
}

// Definition implements [connectapi.Connector].
func (c Connector[Config]) Definition() (*connectapi.Definition, error) {
	if c.Open == nil || len(c.Endpoints) == 0 {
		return nil, fmt.Errorf("connector %s: Open or Endpoints is not set", c.Name)
	}
	own, err := connectapi.ConfigOf[Config]()
	if err != nil {
		return nil, fmt.Errorf("connector %s: %w", c.Name, err)
	}

	common := connectapi.ChangeSourceCapabilities()
	c.Metrics, c.Capabilities = cdc.Metrics, &connectapi.Capabilities{
		Endpoints:   c.Endpoints,
		LoadsRanges: true,
		OnlyPolls:   c.OnlyPolls,
		Changes:     &connectapi.ChangeStream{TopicPrefix: common.Changes.TopicPrefix, SignalTopic: common.Changes.SignalTopic},
		OwnTopics:   append(common.OwnTopics, cdc.ReplicaStateTopic),
	}
	for _, e := range c.Endpoints {
		c.Capabilities.URLSchemes = append(c.Capabilities.URLSchemes, e.Schemes...)
	}

	following := connectapi.Source[connectapi.RawConfig]{
		Info: c.Info,
		Validate: func(ctx context.Context, cfg connectapi.RawConfig) error {
			s, err := c.configure(own, cfg.Raw)
			if err != nil {
				return err
			}
			return s.validate(ctx)
		},
		Open: func(ctx context.Context, cfg connectapi.RawConfig, host connectapi.SourceContext) (connectapi.SourceTask, error) {
			s, err := c.configure(own, cfg.Raw)
			if err != nil {
				return nil, err
			}
			return s.startTask(ctx, host)
		},
		OpenScanner: func(_ context.Context, cfg connectapi.RawConfig) (connectapi.Scanner, error) {
			s, err := c.configure(own, cfg.Raw)
			if err != nil {
				return nil, err
			}
			return cdc.WithPlans(s.settings.NewSession(s.openRanges, nil), s.openPlanner), nil
		},
	}

	rawOf := func(cfg connectapi.RawConfig) map[string]string { return cfg.Raw }
	d, err := polling.Extend(following, rawOf, func(raw map[string]string) (*polling.System, error) {
		s, err := c.configure(own, raw)
		if err != nil {
			return nil, err
		}
		return s.polled(c.QueryNamespace), nil
	}).Definition()
	if err != nil {
		return nil, err
	}
	d.Config, err = withEngineKeys(own)
	return d, err
}

func withEngineKeys(own *connectapi.ConfigDef) (*connectapi.ConfigDef, error) {
	all, err := connectapi.ConfigOf[cdc.Config]()
	if err != nil {
		return nil, err
	}

	ofPolling, err := connectapi.ConfigOf[pollingConfig]()
	if err != nil {
		return nil, err
	}

	keys := slices.Concat(own.Keys(), ofPolling.Keys())
	for _, key := range all.Keys() {
		if slices.Contains(engineKeys, key.Name) {
			keys = append(keys, key)
		}
	}
	return connectapi.NewConfigDef(keys...)
}

// system is a connector with its configuration.
type system struct {
	name      string
	settings  *cdc.Settings
	onlyPolls bool
	open      func(context.Context) (Source, error)
}

func (c Connector[Config]) configure(own *connectapi.ConfigDef, values map[string]string) (*system, error) {
	cfg, err := connectapi.DecodeConfig[Config](own, values)
	if err != nil {
		return nil, err
	}

	if c.OnlyPolls && !pollspec.IsSet(values) {
		return nil, connectapi.ConfigErrorf(pollspec.Key, "%s has no change log. %s", c.Name, pollspec.Offer)
	}

	values = maps.Clone(values) // the source's own settings may have names that mean something else to package cdc
	maps.DeleteFunc(values, func(key, _ string) bool { return !slices.Contains(engineKeys, key) })
	ofEngine, err := cdc.NormalizeModes[cdc.Config](values)
	if err != nil {
		return nil, err
	}
	if !ofEngine.IsReplica {
		return nil, connectapi.ConfigErrorf(streamspec.EnabledKey,
			"%s only runs as the source of a pipeline; use penstock sync", c.Name)
	}

	s := &system{name: c.Name, open: func(ctx context.Context) (Source, error) { return c.Open(ctx, cfg) }}
	s.onlyPolls = c.OnlyPolls
	s.settings, err = cdc.NewSettings(ofEngine, "namespace")
	return s, err
}

// validate returns an error if the system can't be reached, or if the rules do not fit its tables.
func (s *system) validate(ctx context.Context) error {
	session, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer session.close()

	found, err := session.beginWithCatalog()
	if err != nil {
		return err
	}

	var outlines []cdc.Outline
	for id, t := range found.tables {
		outlines = append(outlines, cdc.Outline{ID: id, Columns: t.columnNames(), Key: t.Key})
	}
	return s.settings.CheckRules(outlines)
}
