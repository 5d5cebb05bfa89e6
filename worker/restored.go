package worker

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker/topics"
)

// StopConnectors stops the started connectors of a group that has no workers, and returns their names. It is for a broker
// that was restored from a backup.
func StopConnectors(ctx context.Context, clients *kafka.Clients, configTopic string, log *slog.Logger) ([]string, error) {
	admin, err := clients.Admin("admin", nil)
	if err != nil {
		return nil, err
	}
	defer admin.Close()
	existing, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	if !existing.Has(configTopic) {
		return nil, fmt.Errorf("there is no topic %s, which config.storage.topic names", configTopic)
	}

	configs, err := topics.OpenConfig(ctx, clients, kafka.TopicSpec{Name: configTopic}, log, topics.ConfigListener{})
	if err != nil {
		return nil, err
	}
	defer configs.Close()
	writer, err := configs.AcquireWriter(ctx, "penstock-restore")
	if err != nil {
		return nil, err
	}
	defer writer.Close()

	var stopped []string
	for _, name := range configs.Names() {
		if connector, _ := configs.Get(name); connector.Target != runtime.TargetStarted {
			continue
		}
		if err := configs.PutTargetState(ctx, name, runtime.TargetStopped); err != nil {
			return nil, err
		}
		if err := writer.PutTasks(ctx, name, nil); err != nil {
			return nil, err
		}
		stopped = append(stopped, name)
	}
	return stopped, nil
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
