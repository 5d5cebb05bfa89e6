package runtime

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/plugins"
)

// The keys of a loader, which is the copy of a sink that does a reload. A class can be reloaded if it has the first two.
// It needs the third if it can drop records by itself. The others are the worker's.
const (
	ReloadIDKey    = "reload.id"
	ReloadForceKey = "reload.force"
	ReloadSkipKey  = "reload.skip.bad.records"

	ReloadOfKey        = "reload.of"             // the name of the sink
	ReloadSourceKey    = "reload.snapshot.of"    // the source that takes a snapshot, if any; a sink may read it
	ReloadFinishingKey = "reload.finishing.from" // during the swap: the target state that the sink had before

	// ReloadLacksDeletesKey is set if that source's deletes do not reach the sink as tombstones. A sink may read it.
	ReloadLacksDeletesKey = "reload.lacks.deletes"

	// reloadRestoredKey is set for the swap if a topic was restored from a backup. Its records do not show that until there
	// is a new one.
	reloadRestoredKey = "reload.topic.restored"
)

// IsWorkersReloadKey reports whether a key of a loader is one that the worker sets and reads.
func IsWorkersReloadKey(key string) bool {
	return key == ReloadOfKey || key == ReloadSourceKey || key == ReloadFinishingKey || key == ReloadLacksDeletesKey
}

// CanReload reports whether a connector is a sink whose class takes part in reloads.
func (r *Runtime) CanReload(ctx context.Context, cfg map[string]string) bool {
	class, err := r.plugins.Find(ctx, plugins.SelectorOf(cfg))
	if err != nil || !class.Sink {
		return false
	}
	_, hasKey := class.Config.Key(ReloadIDKey)
	return hasKey
}

// IsIcebergSink reports whether a connector is the sink for Iceberg, whose tables store how far they have got in each partition.
func (r *Runtime) IsIcebergSink(ctx context.Context, cfg map[string]string) bool {
	class, err := r.plugins.Find(ctx, plugins.SelectorOf(cfg))
	return err == nil && class.Sink && class.Name == "iceberg"
}

// LoaderConfig returns the configuration of a loader for a sink. The caller adds the topics and the keys above.
func (r *Runtime) LoaderConfig(ctx context.Context, loader string, sink map[string]string) (map[string]string, error) {
	class, err := r.plugins.Find(ctx, plugins.SelectorOf(sink))
	if err != nil {
		return nil, err
	}
	if !r.CanReload(ctx, sink) {
		return nil, connectapi.ConfigError(connectorClassKey, fmt.Errorf("connectors of the class %s can't be reloaded. "+
			"For an Iceberg table, see penstock lake drop --help; for other sinks, empty the target and reset the offsets", class.Name))
	}

	cfg, err := r.cfg.Secrets.Keyring.Reseal(sink["name"], loader, sink)
	if err != nil {
		return nil, err
	}
	cfg["name"] = loader
	delete(cfg, "topics.regex")
	delete(cfg, consumerGroupKey)

	// If retention removes records before the loader has read them, it should fail instead of going on without them.
	strict := maps.Clone(cfg)
	strict["consumer.override.auto.offset.reset"] = "none"
	if r.checkAllowed(strict) == nil {
		cfg = strict
	}

	if r.consumerGroup(loader, cfg) != "connect-"+loader {
		return nil, connectapi.ConfigError(consumerGroupKey,
			errors.New("a reload needs a consumer group of its own, and the worker has the setting consumer.group.id"))
	}
	return cfg, nil
}

// SetLoaderSkipping says in a loader's configuration whether it may skip the records that its sink would skip. If not, it
// fails at the first bad record. Its offsets then never pass that record, whichever task has it and however often that
// restarts, so the reload can't end.
func SetLoaderSkipping(cfg map[string]string, maySkip bool) {
	if maySkip {
		cfg[ReloadSkipKey] = "true"
		return
	}

	delete(cfg, ReloadSkipKey)
	cfg["errors.tolerance"] = "none"
}

// withGroup calls use with the consumer group of a sink, whose configuration may hold references.
func (r *Runtime) withGroup(connector string, cfg map[string]string, use func(*offsets.Group, *kafka.Clients) error) error {
	resolved, err := r.resolveFrameworkKeys(cfg)
	if err != nil {
		return err
	}
	group, err := r.openGroup(connector, resolved.Values)
	if err != nil {
		return resolved.HideInError(err)
	}
	defer group.Admin.Close()

	return resolved.HideInError(use(group, r.clientsFor(cfg).OfConsumers(kafka.Overrides(resolved.Values, "consumer"))))
}

// SinkBounds returns where a sink stands in its topics.
func (r *Runtime) SinkBounds(ctx context.Context, connector string, cfg map[string]string) (bounds offsets.Bounds, err error) {
	err = r.withGroup(connector, cfg, func(group *offsets.Group, _ *kafka.Clients) (err error) {
		bounds, err = group.Bounds(ctx)
		return err
	})
	return bounds, err
}

// HasRecordsBefore reports whether a sink has yet to commit a record below some offsets. Its offsets alone don't tell,
// because it does not commit past the markers of transactions.
func (r *Runtime) HasRecordsBefore(ctx context.Context, connector string, cfg map[string]string, until connectapi.Offsets) (bool, error) {
	errFound := errors.New("there is a record")
	hasRecords := false

	err := r.withGroup(connector, cfg, func(group *offsets.Group, cluster *kafka.Clients) error {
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

// SwapReloaded has a loader's plugin put what it has written in the place of the old target. The sink will go on at the
// given offsets.
func (r *Runtime) SwapReloaded(ctx context.Context, loader string, cfg map[string]string, to []connectapi.Position) error {
	resolved, err := r.resolve(cfg)
	if err != nil {
		return err
	}
	class, err := r.plugins.Find(ctx, plugins.SelectorOf(resolved.Values))
	if err != nil {
		return err
	}
	bounds, err := r.SinkBounds(ctx, loader, cfg)
	if err != nil {
		return err
	}
	if bounds.IsRestored {
		resolved.Values[reloadRestoredKey] = "true"
	}

	process, err := r.startPlugin(ctx, class, OwnerOf(cfg).User, r.pluginLog(loader, class, resolved))
	if err != nil {
		return err
	}
	defer func() { _ = process.Stop(ctx) }() // only its answer matters, not how it ends

	isSwapped, err := process.AlterOffsets(r.withShapeOf(ctx, resolved.Values), class.Name, resolved.Values, to, false)
	if err == nil && !isSwapped {
		return fmt.Errorf("the plugin of the class %s has not confirmed the swap", class.Name)
	}
	return resolved.HideInError(err)
}
