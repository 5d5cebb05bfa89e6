package tabletarget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Connector is a [connectapi.Connector] for a [Target]. Config has the target's own settings, as described at
// [connectapi.ConfigOf]. Info, Endpoints and Open are required.
type Connector[Config any] struct {
	// Info names the connector. Its capabilities and its metrics are set by this package.
	connectapi.Info

	// Endpoints declare which URLs name the target, and which settings they stand for.
	Endpoints []connectapi.Endpoint

	Traits Traits

	// Open opens a target. It may be called concurrently. ctx only applies to the call. It is also called for plans and to
	// validate a configuration, so it must not change anything in the system.
	Open func(ctx context.Context, cfg Config) (Target, error)
}

// Definition implements [connectapi.Connector].
func (c Connector[Config]) Definition() (*connectapi.Definition, error) {
	switch {
	case c.Open == nil || len(c.Endpoints) == 0:
		return nil, fmt.Errorf("connector %s: Open or Endpoints is not set", c.Name)
	case c.Traits.MaxNameBytes != 0 && c.Traits.MaxNameBytes < minNameBytes:
		return nil, fmt.Errorf("connector %s: MaxNameBytes must be at least %d", c.Name, minNameBytes)
	}

	own, err := connectapi.ConfigOf[Config]()
	if err != nil {
		return nil, fmt.Errorf("connector %s: %w", c.Name, err)
	}
	ofEngine, err := connectapi.ConfigOf[engineConfig]()
	if err != nil {
		return nil, err
	}

	c.Metrics = replica.Metrics()
	c.Capabilities = &connectapi.Capabilities{
		Endpoints:      c.Endpoints,
		LoadsRanges:    true,
		NeedsWholeRows: !c.Traits.ReadsUnchanged,
	}
	for _, e := range c.Endpoints {
		c.Capabilities.URLSchemes = append(c.Capabilities.URLSchemes, e.Schemes...)
	}

	o := opener[Config]{c, own, ofEngine}
	d, err := connectapi.Sink[connectapi.RawConfig]{Info: c.Info, Validate: o.validate, Open: o.task, OpenScanner: o.session}.Definition()
	if err != nil {
		return nil, err
	}
	d.Config, err = connectapi.NewConfigDef(slices.Concat(own.Keys(), ofEngine.Keys())...)
	return d, err
}

// engineConfig has the settings that each target has besides its own.
type engineConfig struct {
	replica.Config
	Types string `connect:"replica.types,default=,group=Replica,importance=low" doc:"JSON array with the types that a user has chosen for columns. Pipelines set it."`
}

// opener opens the target of a connector for each of its uses.
type opener[Config any] struct {
	connector     Connector[Config]
	own, ofEngine *connectapi.ConfigDef
}

func (o opener[Config]) open(ctx context.Context, raw connectapi.RawConfig) (cfg replica.Config, _ replica.Target, err error) {
	own, err := connectapi.DecodeConfig[Config](o.own, raw.Raw)
	if err != nil {
		return cfg, nil, err
	}
	ofEngine, err := connectapi.DecodeConfig[engineConfig](o.ofEngine, raw.Raw)
	if err != nil {
		return cfg, nil, err
	}
	cfg = ofEngine.Config
	if err := cfg.UseTypes(ofEngine.Types, 0); err != nil {
		return cfg, nil, err
	}
	if !cfg.IsEnabled {
		return cfg, nil, connectapi.ConfigErrorf(streamspec.EnabledKey,
			"%s only runs as the target of a pipeline; use penstock sync", o.connector.Name)
	}

	target, err := o.connector.Open(ctx, own)
	if err != nil {
		return cfg, nil, err
	}
	if err := checkAbilities(target, cfg); err != nil {
		return cfg, nil, errors.Join(err, target.Close())
	}
	return cfg, Adapt(target, o.connector.Traits), nil
}

// checkAbilities returns an error if a configuration needs an optional interface that the target lacks.
func checkAbilities(target Target, cfg replica.Config) error {
	if _, canRead := target.(Reader); !canRead && cfg.Mode == replica.SoftDelete {
		return connectapi.ConfigErrorf("replica.mode", "this target can't read rows, so it can't mark them as deleted. Use another mode")
	}
	if _, canSwap := target.(Swapper); !canSwap && cfg.Copy != "" && len(cfg.Adopted) > 0 {
		return connectapi.ConfigErrorf("replica.adopt", "this target can't swap tables, so --replace does not work. Drop the tables first")
	}
	return nil
}

// validate returns an error if the system can't be reached.
func (o opener[Config]) validate(ctx context.Context, raw connectapi.RawConfig) error {
	_, target, err := o.open(ctx, raw)
	if err != nil {
		return err
	}
	_, _, err = target.Inspect(ctx, replica.Name{Table: stagingPrefix + "check"})
	return cmp.Or(err, target.Close(ctx))
}

func (o opener[Config]) task(ctx context.Context, raw connectapi.RawConfig, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	cfg, target, err := o.open(ctx, raw)
	if err != nil {
		return nil, err
	}
	return sink.Open(ctx, host, cfg, target)
}

func (o opener[Config]) session(ctx context.Context, raw connectapi.RawConfig) (connectapi.Scanner, error) {
	cfg, target, err := o.open(ctx, raw)
	if err != nil {
		return nil, err
	}
	return sink.NewSession(cfg, target), nil
}
