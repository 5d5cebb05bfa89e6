package serve

import (
	"testing"

	"github.com/penstockio/penstock/connect-api"
)

func TestEachPartOfADividedBatchWaitsForCredit(t *testing.T) {
	const count, valueBytes, maxMessageBytes = 40, 70, 100 // one row fits into a message

	for name, c := range map[string]struct {
		bytes, batches int // the first credit
		grant          func(q *sendQueue, sentBytes int)
	}{
		"in bytes":   {bytes: 1, grant: func(q *sendQueue, sentBytes int) { q.addCredit(sentBytes, 0) }},
		"in batches": {bytes: 1 << 20, batches: 1, grant: func(q *sendQueue, _ int) { q.addCredit(0, 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			stream := &fakeStream{}
			task := newSourceTask(maxMessageBytes, maxMessageBytes)
			task.stream, task.worker = stream, &workerLiveness{}
			task.queue.limitBatches(c.batches)
			task.queue.addCredit(c.bytes, 0)
			catalog := connectapi.NewCatalog()
			b := connectapi.NewBatch(catalog)
			for range count {
				b.Append("topic", nil, make([]byte, valueBytes))
			}
			b.Position("partition", "offset")
			task.queue.add(t.Context(), b, catalog)

			for sent := 1; sent <= count; sent++ {
				stream.sent = nil
				if _, _, err := task.sendDueBatch(); err != nil {
					t.Fatal(err)
				}

				rows, bytes, positions := 0, 0, 0
				for _, f := range stream.sent {
					rows, bytes, positions = rows+int(f.Count), bytes+len(f.Rows), positions+len(f.Positions)
				}
				if rows != 1 {
					t.Fatalf("%d rows were sent with the credit for one", rows)
				}
				if isLast := sent == count; isLast != (positions == 1) || isLast != task.queue.isEmpty() {
					t.Fatalf("after row %d came %d positions, and the queue is empty: %v", sent, positions, task.queue.isEmpty())
				}
				c.grant(&task.queue, bytes)
			}
		})
	}
}
