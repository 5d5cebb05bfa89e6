package connectapi

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Definition returns the source in its general form.
func (s Source[Config]) Definition() (*Definition, error) {
	def, err := configDefOf[Config](s.Name)
	if err != nil {
		return nil, err
	}
	if s.Open == nil {
		return nil, fmt.Errorf("connector %s: Open is not set", s.Name)
	}

	d := &Definition{
		Info:                  s.Info,
		Config:                def,
		TransactionBoundaries: s.TransactionBoundaries,
		Validate:              decodeForValidate(def, s.Validate),
	}
	d.OpenSource = func(ctx context.Context, values map[string]string, t SourceContext) (SourceTask, error) {
		cfg, err := DecodeConfig[Config](def, values)
		if err != nil {
			return nil, err
		}
		return s.Open(ctx, cfg, t)
	}
	d.Tasks = decodeForTasks(def, s.Tasks)
	if s.Tasks == nil {
		d.Tasks = decodeForTasks(def, OneTask[Config])
	}

	d.OpenScanner = decodeForScanner(def, s.OpenScanner)
	if s.Watch != nil {
		d.Watch = func(ctx context.Context, values map[string]string, changed func()) error {
			cfg, err := DecodeConfig[Config](def, values)
			if err != nil {
				return err
			}
			return s.Watch(ctx, cfg, changed)
		}
	}
	if s.AlterOffsets != nil {
		d.AlterOffsets = func(ctx context.Context, values map[string]string, to []Position, dryRun bool) (bool, error) {
			cfg, err := DecodeConfig[Config](def, values)
			if err != nil {
				return false, err
			}
			return s.AlterOffsets(ctx, cfg, to, dryRun)
		}
	}
	if s.OffsetsAt != nil {
		d.OffsetsAt = func(ctx context.Context, values map[string]string, at time.Time) ([]Position, error) {
			cfg, err := DecodeConfig[Config](def, values)
			if err != nil {
				return nil, err
			}
			return s.OffsetsAt(ctx, cfg, at)
		}
	}
	if s.Delete != nil {
		d.Delete = func(ctx context.Context, values map[string]string, committed []Position) error {
			cfg, err := DecodeConfig[Config](def, values)
			if err != nil {
				return err
			}
			return s.Delete(ctx, cfg, committed)
		}
	}
	if s.ExactlyOnce != nil {
		d.ExactlyOnce = func(values map[string]string) bool {
			cfg, err := DecodeConfig[Config](def, values)
			return err == nil && s.ExactlyOnce(cfg)
		}
	}
	return d, nil
}

// Definition returns the sink in its general form.
func (s Sink[Config]) Definition() (*Definition, error) {
	def, err := configDefOf[Config](s.Name)
	if err != nil {
		return nil, err
	}
	if s.Open == nil {
		return nil, fmt.Errorf("connector %s: Open is not set", s.Name)
	}
	if s.Capabilities != nil && s.Capabilities.CanRebuild != "" && s.FinishRebuild == nil {
		return nil, fmt.Errorf("connector %s: it has the capability CanRebuild, but FinishRebuild is not set", s.Name)
	}

	d := &Definition{
		Info:     s.Info,
		Config:   def,
		Validate: decodeForValidate(def, s.Validate),
	}
	d.OpenSink = func(ctx context.Context, values map[string]string, t SinkContext) (SinkTask, error) {
		cfg, err := DecodeConfig[Config](def, values)
		if err != nil {
			return nil, err
		}
		return s.Open(ctx, cfg, t)
	}
	d.Tasks = decodeForTasks(def, s.Tasks)
	if s.Tasks == nil {
		d.Tasks = decodeForTasks(def, equalTasks[Config])
	}

	d.OpenScanner = decodeForScanner(def, s.OpenScanner)
	if s.FinishRebuild != nil { // the worker alters the offsets of a sink's plugin only for this
		d.AlterOffsets = func(ctx context.Context, values map[string]string, next []Position, dryRun bool) (bool, error) {
			cfg, err := DecodeConfig[Config](def, values)
			if err != nil || values[RebuildIDKey] == "" || dryRun {
				return false, err
			}
			return true, s.FinishRebuild(ctx, cfg, next)
		}
	}
	return d, nil
}

// decodeForScanner returns nil if open is nil.
func decodeForScanner[Config any](
	def *ConfigDef, open func(context.Context, Config) (Scanner, error),
) func(context.Context, map[string]string) (Scanner, error) {
	if open == nil {
		return nil
	}
	return func(ctx context.Context, values map[string]string) (Scanner, error) {
		cfg, err := DecodeConfig[Config](def, values)
		if err != nil {
			return nil, err
		}
		return open(ctx, cfg)
	}
}

// equalTasks returns the configuration once for each task.
func equalTasks[Config any](_ context.Context, cfg Config, maxTasks int) ([]Config, error) {
	return slices.Repeat([]Config{cfg}, maxTasks), nil
}

// configDefOf returns the definition of a connector's configuration.
func configDefOf[Config any](connector string) (*ConfigDef, error) {
	if connector == "" {
		return nil, fmt.Errorf("a connector has no name")
	}
	def, err := ConfigOf[Config]()
	if err != nil {
		return nil, fmt.Errorf("connector %s: %w", connector, err)
	}
	return def, nil
}

// The following functions convert a function of a Source or Sink, which takes a struct, into one that takes
// the values of configuration keys.

func decodeForValidate[Config any](
	def *ConfigDef, validate func(context.Context, Config) error,
) func(context.Context, map[string]string) ([]Finding, error) {
	if validate == nil {
		return nil
	}
	return func(ctx context.Context, values map[string]string) ([]Finding, error) {
		cfg, err := DecodeConfig[Config](def, values)
		if err != nil {
			return nil, nil // already among the findings of the definition
		}
		return FindingsOf(validate(ctx, cfg))
	}
}

func decodeForTasks[Config any](
	def *ConfigDef, divide func(context.Context, Config, int) ([]Config, error),
) func(context.Context, map[string]string, int) ([]map[string]string, error) {
	return func(ctx context.Context, values map[string]string, maxTasks int) ([]map[string]string, error) {
		cfg, err := DecodeConfig[Config](def, values)
		if err != nil {
			return nil, err
		}
		configs, err := divide(ctx, cfg, maxTasks)
		if err != nil {
			return nil, err
		}
		if len(configs) > maxTasks {
			return nil, fmt.Errorf("%d tasks were made where %d are allowed", len(configs), maxTasks)
		}

		encoded := make([]map[string]string, len(configs))
		for i, config := range configs {
			encoded[i] = EncodeConfig(def, config, values)
		}
		return encoded, nil
	}
}
