package table

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Record is a record to write. A nil Value deletes the key.
type Record struct {
	Key, Value []byte
}

// Write writes records, and waits only until they are durable. An open transaction of another producer can keep them
// out of the view for a while.
func (t *Table) Write(ctx context.Context, records ...Record) error {
	_, err := t.produce(ctx, records)
	return err
}

// WriteApplied writes records and waits until they have been applied. After an error some or all of them may have been
// written.
//
// It waits for the offsets of its own records instead of calling ReadToEnd, which asks the broker for the end
// of the topic: a broker that stored the records and went away just then would make a successful write fail.
func (t *Table) WriteApplied(ctx context.Context, records ...Record) error {
	ends, err := t.produce(ctx, records)
	if err != nil {
		return err
	}
	return t.awaitOffsets(ctx, ends)
}

// produce writes records. It returns the offset after the last of them for each partition.
func (t *Table) produce(ctx context.Context, records []Record) (ends map[int32]int64, err error) {
	if err := t.writing.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("writing %d records to topic %s: waiting for an earlier write to end: %w",
			len(records), t.topic, err)
	}
	defer t.writing.Release(1)

	produced := t.kafkaRecords(records)
	if err := t.client.ProduceSync(ctx, produced...).FirstErr(); err != nil {
		return nil, t.writeError(ctx, records, err)
	}
	return endOffsets(produced), nil
}

// kafkaRecords returns records in the form in which the client library takes them.
func (t *Table) kafkaRecords(records []Record) []*kgo.Record {
	converted := make([]*kgo.Record, len(records))
	for i, r := range records {
		converted[i] = &kgo.Record{Topic: t.topic, Key: r.Key, Value: r.Value}
	}
	return converted
}

// endOffsets returns the offset after the last of the written records for each partition.
func endOffsets(records []*kgo.Record) map[int32]int64 {
	ends := map[int32]int64{}
	for _, r := range records {
		ends[r.Partition] = max(ends[r.Partition], r.Offset+1)
	}
	return ends
}

// awaitOffsets waits until everything below the given offsets has been applied.
func (t *Table) awaitOffsets(ctx context.Context, ends map[int32]int64) error {
	return t.awaitApplied(ctx, func(next map[int32]int64) bool {
		for partition, end := range ends {
			if next[partition] < end {
				return false
			}
		}
		return true
	})
}

// writeError describes what failed. If the context has ended, the client returns the last problem that it met
// before, so the end of the context is added.
func (t *Table) writeError(ctx context.Context, records []Record, err error) error {
	if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
		err = fmt.Errorf("%w: %w", err, cause)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("writing %d records to topic %s: no response from the broker (bootstrap.servers=%s): %w",
			len(records), t.topic, strings.Join(t.brokers, ","), err)
	}
	return fmt.Errorf("writing %d records to topic %s: %w", len(records), t.topic, err)
}
