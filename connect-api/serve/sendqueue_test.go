package serve

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// addRows adds rows to a queue, as one read does.
func addRows(t *testing.T, q *sendQueue, b *connectapi.Batch, catalog *connectapi.Catalog, count, size int) (isDue bool) {
	t.Helper()
	for range count {
		b.Append("topic", nil, make([]byte, size))
	}
	return q.add(t.Context(), b, catalog)
}

func TestSmallReadsBecomeOneBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q sendQueue
		q.init(1 << 20)
		q.addCredit(1<<20, 0)
		catalog := connectapi.NewCatalog()
		b := connectapi.NewBatch(catalog)

		for range 3 {
			if isDue := addRows(t, &q, b, catalog, 2, 10); isDue {
				t.Error("a small batch is due at once")
			}
		}

		batch, delay := q.take()
		if batch != nil || delay != maxBatchAge {
			t.Fatalf("at first the queue returns %v, and a delay of %v", batch, delay)
		}
		time.Sleep(delay)
		batch, _ = q.take()
		if batch == nil || batch.rowCount != 6 || len(batch.routes) != 1 {
			t.Errorf("later it returns %+v", batch)
		}
	})
}

func TestBatchWaitsForCredit(t *testing.T) {
	var q sendQueue
	q.init(100)
	catalog := connectapi.NewCatalog()
	b := connectapi.NewBatch(catalog)

	if isDue := addRows(t, &q, b, catalog, 1, 200); isDue {
		t.Error("a batch is due without credit")
	}
	if batch, delay := q.take(); batch != nil || delay != 0 {
		t.Errorf("without credit the queue returns %v, and a delay of %v", batch, delay)
	}

	q.addCredit(1, 0)
	if batch, _ := q.take(); batch == nil {
		t.Error("a batch may take more credit than there is, but the queue returns none")
	}
	if isDue := addRows(t, &q, b, catalog, 1, 200); isDue {
		t.Error("the next batch is due before the credit has returned")
	}
}

func TestPositionsThatAreTooManyForAMessageAreDivided(t *testing.T) {
	const count = 2*connectpb.MaxPositions + 1
	stream := &fakeStream{}
	task := newSourceTask(1<<30, 1<<30)
	task.stream, task.worker = stream, &workerLiveness{}
	task.queue.addCredit(1<<30, 0)
	catalog := connectapi.NewCatalog()
	b := connectapi.NewBatch(catalog)
	for range count {
		b.Append("topic", nil, nil)
		b.Position("partition", "offset")
	}
	task.queue.add(t.Context(), b, catalog)
	task.queue.flush()

	if wasSent, _, err := task.sendDueBatch(); !wasSent || err != nil {
		t.Fatalf("sent: %v, %v", wasSent, err)
	}

	rows, positions := 0, 0
	for _, f := range stream.sent {
		if len(f.Positions) > connectpb.MaxPositions {
			t.Errorf("batch %d has %d positions", f.ID, len(f.Positions))
		}
		for _, p := range f.Positions {
			if rowsBefore := rows + int(p.Rows); rowsBefore != positions+1 {
				t.Fatalf("position %d comes behind %d rows", positions, rowsBefore)
			}
			positions++
		}
		rows += int(f.Count)
	}
	if rows != count || positions != count {
		t.Errorf("%d rows and %d positions were sent, want %d", rows, positions, count)
	}
}

func TestBatchThatIsTooLargeForAMessageIsDivided(t *testing.T) {
	const count, maxMessageBytes = 10, 100
	stream := &fakeStream{}
	task := newSourceTask(1<<20, maxMessageBytes)
	task.stream, task.worker = stream, &workerLiveness{}
	task.queue.addCredit(1<<20, 0)
	catalog := connectapi.NewCatalog()
	b := connectapi.NewBatch(catalog)
	for i := range count {
		b.Append("topic", nil, make([]byte, 30))
		b.Position("partition", connectapi.NewOffset("next", i+1))
	}
	task.queue.add(t.Context(), b, catalog)
	task.queue.flush()

	if wasSent, _, err := task.sendDueBatch(); !wasSent || err != nil {
		t.Fatalf("sent: %v, %v", wasSent, err)
	}

	rows := 0
	for _, f := range stream.sent {
		if !f.IsBatch {
			continue
		}
		if len(f.Rows) > maxMessageBytes || f.Count == 0 || len(f.Positions) != int(f.Count) {
			t.Errorf("batch %d has %d bytes, %d rows and %d positions", f.ID, len(f.Rows), f.Count, len(f.Positions))
		}
		for i, p := range f.Positions {
			if want := connectapi.NewOffset("next", rows+i+1); int(p.Rows) != i+1 || p.GetOffset() != string(want) {
				t.Errorf("batch %d has %v, want %s after %d of its rows", f.ID, p, want, i+1)
			}
		}
		rows += int(f.Count)
	}
	if rows != count {
		t.Errorf("%d rows were sent, want %d", rows, count)
	}
}
