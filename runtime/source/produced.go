package source

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// promise is called by a producer with the outcome for a record.
type promise = func(*kgo.Record, error)

// producedBatches collects where rows were written, for a plugin that wants to know. A nil pointer collects nothing.
type producedBatches struct {
	mu      sync.Mutex
	batches []producedBatch // not reported yet, in the order of their ids
}

type producedBatch struct {
	id   uint64
	rows []connectapi.ProducedRow
}

// add returns an element for each row of a batch, to be filled by the promises of its records.
func (p *producedBatches) add(batch *host.SourceBatch) []connectapi.ProducedRow {
	if p == nil || batch.Count == 0 {
		return nil
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	rows := make([]connectapi.ProducedRow, batch.Count)
	p.batches = append(p.batches, producedBatch{batch.ID, rows})
	return rows
}

// take removes and returns the batches up to one.
func (p *producedBatches) take(lastBatch uint64) (taken []producedBatch) {
	if p == nil {
		return nil
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.batches) > 0 && p.batches[0].id <= lastBatch {
		taken = append(taken, p.batches[0])
		p.batches[0], p.batches = producedBatch{}, p.batches[1:]
	}
	return taken
}

// notingPlace returns a promise that notes in rows[i] where its record was written, and then calls next.
func (t *Task) notingPlace(rows []connectapi.ProducedRow, i int, next promise) promise {
	if rows == nil {
		return next
	}

	return func(record *kgo.Record, err error) {
		if err == nil && record.Topic != t.cfg.DeadLetterTopic {
			rows[i] = connectapi.ProducedRow{
				Topic:     record.Topic,
				Partition: record.Partition,
				Offset:    record.Offset,
				Millis:    record.Timestamp.UnixMilli(),
			}
		}
		next(record, err)
	}
}

// reportProduced tells the plugin where the rows of all batches up to one were written, and ends their spans.
func (t *Task) reportProduced(work context.Context, lastBatch uint64) {
	t.cfg.Trace.Acknowledged(lastBatch)
	batches := t.produced.take(lastBatch)
	if len(batches) == 0 || !t.awaitUpload(work) { // a connector may acknowledge these rows to its source
		return
	}
	for _, batch := range batches {
		_ = t.stream.SendProduced(batch.rows) // if the stream is broken, Recv returns why
	}
}
