package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/penstockio/penstock/broker/queue"
	"github.com/penstockio/penstock/broker/store/datadir"
	"github.com/penstockio/penstock/broker/store/repair"
)

// Reindex rebuilds the index of a stopped broker from its log. If the log is damaged, so that the new index would lack
// something, it leaves the present index as it is and returns an error.
func Reindex(ctx context.Context, dataDir string, log *slog.Logger) error {
	report, err := repair.Verify(ctx, dataDir, datadir.Options{}, log)
	if err != nil {
		return err
	}
	if len(report.Problems) > 0 {
		return fmt.Errorf("the log is damaged, so the index can't be rebuilt completely and was left as it is: %s",
			strings.Join(report.Problems, "; "))
	}
	return rebuildIndex(ctx, dataDir, log, func(*Broker) {})
}

// Repair removes what is damaged from the log of a stopped broker, and rebuilds the index if there was damage: see
// repair.Repair. It also returns the names of all partitions by their queues, so that the caller can name the
// partitions that have lost records.
func Repair(
	ctx context.Context, dataDir string, log *slog.Logger,
) (result repair.Result, partitions map[queue.ID]string, err error) {
	result, err = repair.Repair(ctx, dataDir, datadir.Options{}, log)
	nothingWasRepaired := result.History == 0
	if err != nil || nothingWasRepaired {
		return result, nil, err
	}

	partitions = map[queue.ID]string{}
	err = rebuildIndex(ctx, dataDir, log, func(b *Broker) {
		for _, t := range b.topics.All() {
			for partition := range t.AllPartitions() {
				if q, ok := t.QueueEvenIfClosed(partition); ok {
					partitions[q] = fmt.Sprintf("%s-%d", t.Name, partition)
				}
			}
		}
	})
	if err != nil {
		err = fmt.Errorf("the log was repaired, but the broker does not start on it: %w", err)
	}
	return result, partitions, err
}

// rebuildIndex starts a broker without listeners, which rebuilds its index, calls inspect with it, and closes it.
func rebuildIndex(ctx context.Context, dataDir string, log *slog.Logger, inspect func(*Broker)) error {
	return runStopped(ctx, Config{DataDir: dataDir, rebuildIndex: true}, log, inspect)
}

// runStopped starts a broker without listeners, calls inspect with it, and closes it.
func runStopped(ctx context.Context, cfg Config, log *slog.Logger, inspect func(*Broker)) error {
	b, err := Open(cfg, log, nil)
	if err != nil {
		return err
	}

	err = b.Start(ctx)
	if err == nil {
		inspect(b)
	}
	return errors.Join(err, b.Close(context.WithoutCancel(ctx)))
}
