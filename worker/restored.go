package worker

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

// Stopped has the names of what StopAll has found running.
type Stopped struct {
	Pipelines  []string // they are paused
	Connectors []string // that belong to no pipeline
}

// StopConnectors is StopAll, but returns only the names of the connectors.
func StopConnectors(ctx context.Context, clients *kafka.Clients, configTopic string, log *slog.Logger) ([]string, error) {
	stopped, err := StopAll(ctx, clients, configTopic, log)
	return stopped.Connectors, err
}

// StopAll pauses the pipelines and stops the other connectors of a group that has no workers. It is for a broker that was
// restored.
func StopAll(ctx context.Context, clients *kafka.Clients, configTopic string, log *slog.Logger) (stopped Stopped, err error) {
	exists, err := hasTopic(ctx, clients, configTopic)
	if err != nil {
		return stopped, err
	}
	if !exists {
		return stopped, fmt.Errorf("there is no topic %s, which config.storage.topic names", configTopic)
	}

	configs, err := topics.OpenConfig(ctx, clients, kafka.TopicSpec{Name: configTopic}, log, topics.ConfigListener{})
	if err != nil {
		return stopped, err
	}
	defer configs.Close()
	writer, err := configs.AcquireWriter(ctx, "penstock-restore")
	if err != nil {
		return stopped, err
	}
	defer writer.Close()

	for _, name := range configs.PipelineNames() {
		p, _ := configs.Pipeline(name)
		if p.IsDeleting || p.Cutover != nil || p.Problem != nil {
			continue
		}
		if !p.IsPaused {
			stopped.Pipelines = append(stopped.Pipelines, name)
		}
		p.IsPaused, p.AwaitsFile = true, true
		if err := writer.PutPipeline(ctx, p); err != nil {
			return stopped, err
		}
	}

	for _, name := range configs.Names() {
		switch connector, _ := configs.Get(name); {
		case connector.Target != runtime.TargetStarted:
		case configs.PipelineOf(name) != "":
			err = configs.PutTargetState(ctx, name, runtime.TargetPaused)
		default:
			stopped.Connectors = append(stopped.Connectors, name)
			if err = configs.PutTargetState(ctx, name, runtime.TargetStopped); err == nil {
				err = writer.PutTasks(ctx, name, nil)
			}
		}
		if err != nil {
			return stopped, err
		}
	}
	return stopped, nil
}

// SealingKeyIDs returns the ids of the keys with which secrets are sealed, for each connector that has any. There are none
// if the config topic does not exist.
func SealingKeyIDs(
	ctx context.Context, clients *kafka.Clients, configTopic string, log *slog.Logger,
) (map[string][]string, error) {
	if exists, err := hasTopic(ctx, clients, configTopic); err != nil || !exists {
		return nil, err
	}
	configs, err := topics.OpenConfig(ctx, clients, kafka.TopicSpec{Name: configTopic}, log, topics.ConfigListener{})
	if err != nil {
		return nil, err
	}
	defer configs.Close()

	byConnector := map[string][]string{}
	configs.Each(func(name string, config map[string]string, _ int) {
		if ids := providers.SealingKeyIDs(config); len(ids) > 0 {
			byConnector[name] = ids
		}
	})
	return byConnector, nil
}

func hasTopic(ctx context.Context, clients *kafka.Clients, name string) (bool, error) {
	admin, err := clients.Admin("admin", nil)
	if err != nil {
		return false, err
	}
	defer admin.Close()

	existing, err := admin.ListTopics(ctx)
	return existing.Has(name), err
}

// skipSchemaIDsOfLostHistory keeps the registry from giving ids again that it gave after the backup from which the broker
// was restored. Producers and consumers may still know them, and would take one schema for another.
//
// Nothing tells how many there were. But the epoch of a restore is its time in seconds, and far fewer schemas are
// registered than seconds pass. So new ids begin above the epoch.
func (w *Worker) skipSchemaIDsOfLostHistory(ctx context.Context, admin *kadm.Client) error {
	name := w.cfg.ConfigTopic.Name
	details, err := admin.ListTopics(ctx, name)
	if err != nil {
		return fmt.Errorf("asking for the leader epoch of topic %s: %w", name, err)
	}
	w.schemas.SkipIDsUpTo(int(kafka.RestoreEpoch(details[name].Partitions[0].LeaderEpoch)))
	return nil
}
