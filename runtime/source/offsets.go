package source

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// OffsetStore reads the offset topic, and makes the records by which a task writes to it.
type OffsetStore interface {
	// Committed returns the committed source offsets of a connector.
	Committed(ctx context.Context, connector string) ([]connectapi.Position, error)

	// Records returns the records that store source offsets.
	Records(connector string, positions []connectapi.Position) ([]*kgo.Record, error)
}

// latestOffsets holds the latest source offset of each source partition. The zero value is ready to use.
type latestOffsets struct {
	byPartition map[connectapi.Partition]connectapi.Offset
	order       []connectapi.Partition // in which partitions were added
}

// apply takes the source offset of a mark, if it has one that is to be stored.
func (l *latestOffsets) apply(mark connectapi.Mark) {
	if mark.AckOnly || mark.Partition == "" {
		return
	}

	l.setIfAbsent(mark.Partition, mark.Offset)
	l.byPartition[mark.Partition] = mark.Offset
}

func (l *latestOffsets) setIfAbsent(partition connectapi.Partition, offset connectapi.Offset) {
	if _, ok := l.byPartition[partition]; ok {
		return
	}

	if l.byPartition == nil {
		l.byPartition = map[connectapi.Partition]connectapi.Offset{}
	}
	l.byPartition[partition] = offset
	l.order = append(l.order, partition)
}

// positions returns the offsets with their partitions, in the order in which these were added.
func (l *latestOffsets) positions() []connectapi.Position {
	positions := make([]connectapi.Position, len(l.order))
	for i, partition := range l.order {
		positions[i] = connectapi.Position{Partition: partition, Offset: l.byPartition[partition]}
	}
	return positions
}

func (l *latestOffsets) clear() {
	clear(l.byPartition)
	l.order = nil
}

func (l *latestOffsets) isEmpty() bool { return len(l.order) == 0 }

// writeOffsets writes the source offsets of an at-least-once task, in a transaction of their own. It uses the
// TransactionalProducer because a later instance of the task fences that: an earlier one that still runs can't write
// older offsets over newer ones.
func (t *Task) writeOffsets(work context.Context, positions []connectapi.Position) error {
	records, err := t.cfg.OffsetStore.Records(t.cfg.Connector, positions)
	if err != nil {
		return err
	}

	producer := t.cfg.TransactionalProducer
	if err := t.beginTransaction(); err != nil {
		return err
	}
	if err := producer.ProduceSync(work, records...).FirstErr(); err != nil {
		return t.explainRefusal(errors.Join(err, t.abortTransaction()))
	}
	return t.explainRefusal(kafka.CommitTransaction(work, producer, kafka.TopicsOf(records)...))
}

func (t *Task) logCommitted(work context.Context, positions []connectapi.Position) {
	if !t.cfg.Log.Enabled(work, slog.LevelDebug) {
		return
	}
	for _, position := range positions {
		t.cfg.Log.Debug("an offset was committed", "partition", string(position.Partition), "offset", readableOffset(position.Offset))
	}
}

// The time for aborting a transaction. It is shorter after the task was cut off, since the broker may be down then. If
// the abort fails, the next instance of the task aborts the transaction when it takes the transactional id, or else the
// broker does so after the transaction timeout.
const (
	abortTimeout         = 5 * time.Second
	abortTimeoutIfCutOff = time.Second
)

// abortTransaction aborts the open transaction.
func (t *Task) abortTransaction() error {
	t.cfg.Trace.Aborted()

	timeout := abortTimeout
	if t.isCutOff.Load() {
		timeout = abortTimeoutIfCutOff
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	producer := t.cfg.TransactionalProducer
	return errors.Join(producer.AbortBufferedRecords(ctx), producer.EndTransaction(ctx, kgo.TryAbort))
}
