package runtime

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/plugins"
)

// ReloadFinishingKey is set in a loader, which is the copy of a sink that does a reload, during the swap. It has the target state
// that the sink had before. [connectapi.RebuildIDKey] explains the other keys of a loader.
const ReloadFinishingKey = "reload.finishing.from"

// IsWorkersReloadKey reports whether a key of a loader is one that the worker sets and reads.
func IsWorkersReloadKey(key string) bool {
	return key == connectapi.RebuildOfKey || key == connectapi.RebuildSourceKey ||
		key == connectapi.RebuildLacksDeletesKey || key == ReloadFinishingKey
}

// CanReload reports whether a connector is a sink that can be reloaded with its configuration.
func (b *rebuilder) CanReload(ctx context.Context, cfg map[string]string) bool {
	class, err := b.plugins.Find(ctx, plugins.SelectorOf(cfg))
	return err == nil && class.Sink && plugins.CapabilitiesOf(class).CanRebuild.Holds(cfg)
}

// LoaderConfig returns the configuration of a loader for a sink. The caller adds the topics and the keys of a loader.
func (b *rebuilder) LoaderConfig(ctx context.Context, loader string, sink map[string]string) (map[string]string, error) {
	class, err := b.plugins.Find(ctx, plugins.SelectorOf(sink))
	if err != nil {
		return nil, err
	}
	if !b.CanReload(ctx, sink) {
		return nil, refuseReload(class, sink)
	}

	cfg, err := b.cfg.Secrets.Keyring.Reseal(sink["name"], loader, sink)
	if err != nil {
		return nil, err
	}
	cfg["name"] = loader
	delete(cfg, "topics.regex")
	delete(cfg, consumerGroupKey)

	// If retention removes records before the loader has read them, it should fail instead of going on without them.
	strict := maps.Clone(cfg)
	strict["consumer.override.auto.offset.reset"] = "none"
	if b.checkAllowed(strict) == nil {
		cfg = strict
	}

	if b.consumerGroup(loader, cfg) != "connect-"+loader {
		return nil, connectapi.ConfigError(consumerGroupKey,
			errors.New("a reload needs a consumer group of its own, and the worker has the setting consumer.group.id"))
	}
	return cfg, nil
}

// refuseReload returns the error for a connector that can't be reloaded.
func refuseReload(class *plugins.ConnectorClass, cfg map[string]string) error {
	can := plugins.CapabilitiesOf(class)
	refusal := fmt.Sprintf("connectors of the class %s can't be reloaded", class.Name)
	if keys := can.CanRebuild.Settings(); len(keys) > 0 {
		refusal += " with these settings (" + strings.Join(keys, ", ") + ")"
	}

	advice := strings.Join(can.AdviceOn(connectapi.OnRefusedRebuild, cfg), ". ")
	return connectapi.ConfigError(connectorClassKey,
		errors.New(refusal+". "+cmp.Or(advice, "To write everything again, empty the target and reset the offsets")))
}

// SetLoaderSkipping says in a loader's configuration whether it may skip the records that its sink would skip. If not, it
// fails at the first bad record. Its offsets then never pass that record, whichever task has it and however often that
// restarts, so the reload can't end.
func SetLoaderSkipping(cfg map[string]string, maySkip bool) {
	if maySkip {
		cfg[connectapi.RebuildSkipKey] = "true"
		return
	}

	delete(cfg, connectapi.RebuildSkipKey)
	cfg["errors.tolerance"] = "none"
}

// withGroup calls use with the consumer group of a sink, whose configuration may hold references.
func (e *offsetEditor) withGroup(connector string, cfg map[string]string, use func(*offsets.Group, *kafka.Clients) error) error {
	resolved, err := e.resolveFrameworkKeys(cfg)
	if err != nil {
		return err
	}
	group, err := e.openGroup(connector, resolved.Values)
	if err != nil {
		return resolved.HideInError(err)
	}
	defer group.Admin.Close()

	return resolved.HideInError(use(group, e.clientsFor(cfg).OfConsumers(kafka.Overrides(resolved.Values, "consumer"))))
}

// SinkBounds returns where a sink stands in its topics.
func (e *offsetEditor) SinkBounds(ctx context.Context, connector string, cfg map[string]string) (bounds offsets.Bounds, err error) {
	err = e.withGroup(connector, cfg, func(group *offsets.Group, _ *kafka.Clients) (err error) {
		bounds, err = group.Bounds(ctx)
		return err
	})
	return bounds, err
}

// HasRecordsBefore reports whether a sink has yet to commit a record below some offsets. Its offsets alone don't tell,
// because it does not commit past the markers of transactions.
func (e *offsetEditor) HasRecordsBefore(ctx context.Context, connector string, cfg map[string]string, until connectapi.Offsets) (bool, error) {
	errFound := errors.New("there is a record")
	hasRecords := false

	err := e.withGroup(connector, cfg, func(group *offsets.Group, cluster *kafka.Clients) error {
		bounds, err := group.Bounds(ctx)
		for tp, end := range until {
			part := kafka.TopicPart{Topic: tp.Topic, Partition: tp.Partition, Start: bounds.Next(tp), End: end}
			if err == nil && part.Start < part.End {
				err = cluster.ReadPart(ctx, group.Admin, part, func(*kgo.Record) error { return errFound })
			}
		}

		if hasRecords = errors.Is(err, errFound); hasRecords {
			return nil
		}
		return err
	})
	return hasRecords, err
}

// ReloadProblems returns why a source can't send the tables that some patterns of a signal mean. It asks in a validation, which
// needs no running task.
func (val *validator) ReloadProblems(ctx context.Context, source map[string]string, tables []string) ([]string, error) {
	const key = "reload.tables" // see cdc.Config
	class, err := val.ClassOf(ctx, source)
	if err != nil {
		return nil, err
	}
	if _, canAnswer := class.Config.Key(key); !canAnswer {
		return nil, nil
	}

	patterns, _ := json.Marshal(tables) // strings always can be
	question := maps.Clone(source)
	question[key] = string(patterns)
	validation, err := val.Validate(ctx, question)
	if err != nil {
		return nil, err
	}
	return validation.Errors(), nil
}

// DiscardReloaded has the plugin of a cancelled loader delete what that has written. Its tasks must have ended.
func (b *rebuilder) DiscardReloaded(ctx context.Context, loader string, cfg map[string]string) error {
	resolved, err := b.resolve(cfg)
	if err != nil {
		return err
	}
	class, err := b.plugins.Find(ctx, plugins.SelectorOf(resolved.Values))
	if err != nil {
		return err
	}
	if !class.CleansUp {
		return fmt.Errorf("the plugin of the class %s can't delete it", class.Name)
	}

	process, err := b.startPlugin(ctx, class, cfg, b.pluginLog(loader, class, resolved))
	if err != nil {
		return err
	}
	defer func() { _ = process.Stop(ctx) }() // only its answer matters, not how it ends
	return resolved.HideInError(process.Delete(b.withShapeOf(ctx, resolved.Values), class.Name, resolved.Values, nil))
}

// SwapReloaded has a loader's plugin put what it has written in the place of the old target. The sink will go on at the
// given offsets.
func (b *rebuilder) SwapReloaded(ctx context.Context, loader string, cfg map[string]string, to []connectapi.Position) error {
	resolved, err := b.resolve(cfg)
	if err != nil {
		return err
	}
	class, err := b.plugins.Find(ctx, plugins.SelectorOf(resolved.Values))
	if err != nil {
		return err
	}
	bounds, err := b.offsetEditor.SinkBounds(ctx, loader, cfg)
	if err != nil {
		return err
	}
	if bounds.IsRestored {
		resolved.Values[connectapi.RebuildRestoredKey] = "true"
	}

	process, err := b.startPlugin(ctx, class, cfg, b.pluginLog(loader, class, resolved))
	if err != nil {
		return err
	}
	defer func() { _ = process.Stop(ctx) }() // only its answer matters, not how it ends

	isSwapped, err := process.AlterOffsets(b.withShapeOf(ctx, resolved.Values), class.Name, resolved.Values, to, false)
	if err == nil && !isSwapped {
		return fmt.Errorf("the plugin of the class %s has not confirmed the swap", class.Name)
	}
	return resolved.HideInError(err)
}
