package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/repair"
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

// Repaired is the result of Repair.
type Repaired struct {
	repair.Result
	Partitions map[queue.ID]string // the names of all partitions, for those that have lost records
	TopicNotes []string            // about the topics whose metadata records were among the damaged
}

// Repair removes what is damaged from the log of a stopped broker. If there was damage, it rebuilds the index, and restores
// what the old index knew of topics. See repair.Repair.
func Repair(ctx context.Context, dataDir string, log *slog.Logger) (r Repaired, err error) {
	r.Result, err = repair.Repair(ctx, dataDir, datadir.Options{}, log)
	nothingWasRepaired := r.History == 0
	if err != nil || nothingWasRepaired {
		return r, err
	}

	var restoreErr error
	r.Partitions = map[queue.ID]string{}
	err = rebuildIndex(ctx, dataDir, log, func(b *Broker) {
		if len(r.Topics) > 0 {
			r.TopicNotes, restoreErr = b.topics.Restore(ctx, r.Topics)
		}
		restoreErr = errors.Join(restoreErr, b.topics.OpenMissingQueues())
		for _, t := range b.topics.All() {
			for partition := range t.AllPartitions() {
				if q, ok := t.QueueEvenIfClosed(partition); ok {
					r.Partitions[q] = fmt.Sprintf("%s-%d", t.Name, partition)
				}
			}
		}
	})
	if err != nil {
		return r, fmt.Errorf("the log was repaired, but the broker does not start on it: %w", err)
	}
	return r, restoreErr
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
