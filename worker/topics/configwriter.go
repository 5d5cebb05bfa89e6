package topics

import (
	"context"

	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

// ConfigWriter writes the records of the config topic that only the leader of the group may write. There is
// one at a time: whoever acquires it fences the previous one, on any broker.
//
// After a failed write ask Err whether the writer can still write. If not, a new one has to be acquired.
type ConfigWriter struct {
	config    *Config
	exclusive *table.ExclusiveWriter
}

// AcquireWriter makes the caller the holder of a transactional id. All leaders of a group write with the same id.
// When it returns, the view has everything that earlier leaders have committed.
func (c *Config) AcquireWriter(ctx context.Context, transactionalID string) (*ConfigWriter, error) {
	writer, err := c.table.AcquireWriter(ctx, c.clients, transactionalID)
	if err != nil {
		return nil, err
	}
	if err := c.table.ReadToEnd(ctx); err != nil {
		writer.Close()
		return nil, err
	}
	return &ConfigWriter{config: c, exclusive: writer}, nil
}

// Err returns why the writer can't write any more, or nil while it can. The error is [table.ErrFenced] if
// another worker has acquired a writer since.
func (w *ConfigWriter) Err() error { return w.exclusive.Err() }

// Close closes the writer's connections.
func (w *ConfigWriter) Close() { w.exclusive.Close() }

// PutConnector writes the configuration of a connector. If target is not nil, the connector begins in this
// target state.
func (w *ConfigWriter) PutConnector(
	ctx context.Context, name string, config map[string]string, target *runtime.TargetState,
) error {
	var records []table.Record
	if target != nil {
		records = append(records, targetStateRecord(name, *target))
	}
	records = append(records, table.Record{Key: []byte(connectorPrefix + name), Value: encodeProperties(config)})

	return w.exclusive.WriteApplied(ctx, records...)
}

// DeleteConnector deletes a connector and its target state. Its task configurations stay, as in Kafka Connect.
func (w *ConfigWriter) DeleteConnector(ctx context.Context, name string) error {
	return w.exclusive.WriteApplied(ctx,
		table.Record{Key: []byte(connectorPrefix + name)},
		table.Record{Key: []byte(targetStatePrefix + name)},
	)
}

// PutTasks writes the configurations of all tasks of a connector, and commits them.
func (w *ConfigWriter) PutTasks(ctx context.Context, name string, tasks []map[string]string) error {
	if err := w.config.ReadToEnd(ctx); err != nil {
		return err
	}

	var records []table.Record
	for i, config := range tasks {
		records = append(records, table.Record{Key: taskKey(name, i), Value: encodeProperties(config)})
	}
	if len(records) > 0 {
		if err := w.exclusive.WriteApplied(ctx, records...); err != nil {
			return err
		}
	}

	n := len(tasks)
	value := encodeJSON(commitValue{&n})
	return w.exclusive.WriteApplied(ctx, table.Record{Key: []byte(commitPrefix + name), Value: value})
}

// PutFencing notes that the producers of a connector's earlier tasks were fenced, and how many tasks the
// connector has now.
func (w *ConfigWriter) PutFencing(ctx context.Context, name string, tasks int) error {
	value := encodeJSON(fencingValue{&tasks})
	return w.exclusive.WriteApplied(ctx, table.Record{Key: []byte(fencingPrefix + name), Value: value})
}

// PutRestart asks every worker to restart its part of a connector.
func (w *ConfigWriter) PutRestart(ctx context.Context, name string, includeTasks, onlyFailed bool) error {
	value := encodeJSON(restartValue{IncludeTasks: includeTasks, OnlyFailed: onlyFailed})
	return w.exclusive.WriteApplied(ctx, table.Record{Key: []byte(restartPrefix + name), Value: value})
}

// PutSessionKey writes a new key by which workers sign calls to each other.
func (w *ConfigWriter) PutSessionKey(ctx context.Context, key peer.Key) error {
	return w.exclusive.WriteApplied(ctx, table.Record{Key: []byte(sessionKeyKey), Value: encodeSessionKey(key)})
}
