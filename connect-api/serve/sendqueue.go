package serve

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

// maxBatchAge is how long rows wait for others to join their batch.
const maxBatchAge = 5 * time.Millisecond

// sendQueue collects the rows of a source task into a batch, and holds it until the worker has granted
// credit. So small reads become one batch, and the task can read on while a batch waits.
type sendQueue struct {
	maxBatchBytes   int
	maxMessageBytes int  // a larger batch is divided
	countsBatches   bool // the worker limits their number too

	mu          sync.Mutex
	batch       *connectapi.Batch // waits to be sent
	divided     *dividedBatch     // what is left of a batch that is sent in parts; nil: none
	batchStart  time.Time         // when its first row came; not set for a large batch, whose age does not matter
	schemas     []connectapi.AnnouncedSchema
	routes      []connectapi.AnnouncedRoute
	credit      int  // bytes of rows that may be sent; the last batch may take more than there is
	batchCredit int  // batches that may be sent
	hasBaseTime bool // see tryAdd
	isFlushing  bool // the batch is sent whatever its age

	changed wait.Signal // rows or credit have come; wakes the send loop
	taken   wait.Signal // the batch was taken; wakes the read loop
}

func (q *sendQueue) init(maxBatchBytes int) {
	q.maxBatchBytes, q.maxMessageBytes = maxBatchBytes, connectpb.DefaultMaxMessage
	q.batch = connectapi.NewBatch(nil) // it needs no catalog, since it only gets rows that are encoded
	q.changed, q.taken = wait.NewSignal(), wait.NewSignal()
}

// limitBatches sets how many batches may be sent before the worker grants more. It is called before any is sent.
func (q *sendQueue) limitBatches(batches int) {
	q.batchCredit, q.countsBatches = batches, batches > 0
}

// hasCredit reports whether a batch may be sent. The caller holds the lock.
func (q *sendQueue) hasCredit() bool {
	return q.credit > 0 && (q.batchCredit > 0 || !q.countsBatches)
}

// hasBatch reports whether anything waits to be sent. The caller holds the lock.
func (q *sendQueue) hasBatch() bool {
	return q.divided != nil || !isEmpty(q.batch)
}

// addCredit allows more bytes of rows, and more batches, to be sent.
func (q *sendQueue) addCredit(bytes, batches int) {
	q.mu.Lock()
	q.credit += bytes
	q.batchCredit += batches
	hasBatch := q.hasBatch()
	q.mu.Unlock()

	if hasBatch { // otherwise the read loop looks at the credit when it has a batch
		q.changed.Set()
	}
}

// isLarge reports whether the batch is sent without waiting for more rows. The caller holds the lock.
func (q *sendQueue) isLarge() bool {
	return q.batch.Size() >= q.maxBatchBytes/2
}

// add moves the rows and positions of b, which then is empty, into the queue. If there is no room, it waits
// until the batch in the queue was taken (I5), or the stream ends. A task that was asked to stop waits, too,
// since what it has read is sent.
//
// It reports whether the queue has a large batch that may be sent at once.
func (q *sendQueue) add(stream context.Context, b *connectapi.Batch, catalog *connectapi.Catalog) (isDue bool) {
	if isEmpty(b) {
		return false
	}
	for {
		if isAdded, isDue := q.tryAdd(b, catalog); isAdded {
			return isDue
		}

		q.changed.Set()
		select {
		case <-q.taken:
		case <-stream.Done():
			return false
		}
	}
}

func (q *sendQueue) tryAdd(b *connectapi.Batch, catalog *connectapi.Catalog) (isAdded, isDue bool) {
	q.mu.Lock()
	wasEmpty := isEmpty(q.batch)
	hasRoom := wasEmpty || q.batch.Size()+b.Size() <= q.maxBatchBytes && len(q.batch.Marks()) < connectpb.MaxPositions
	if !hasRoom || q.divided != nil || !q.batch.Merge(b) {
		q.mu.Unlock()
		return false, false
	}

	if wasEmpty && !q.isLarge() {
		q.batchStart = time.Now()
	}
	schemas, routes := catalog.Announce()
	q.schemas = append(q.schemas, schemas...)
	q.routes = append(q.routes, routes...)
	if !q.hasBaseTime {
		// Only batches that count times from the same base can be merged. So all later ones use the base of
		// the first.
		q.hasBaseTime = true
		b.SetBase(q.batch.Base())
	}
	isDue = q.isLarge() && q.hasCredit()
	q.mu.Unlock()

	if wasEmpty && !isDue {
		q.changed.Set() // the send loop has to wait for the batch's age
	}
	return true, isDue
}

// flush makes the queue hand out what it has without waiting for more rows.
func (q *sendQueue) flush() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.isFlushing = true
}

// isEmpty reports whether everything was taken.
func (q *sendQueue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return !q.hasBatch()
}

// queuedBatch is what take returns: a batch, and the schemas and routes that have to be announced before it.
type queuedBatch struct {
	schemas  []connectapi.AnnouncedSchema
	routes   []connectapi.AnnouncedRoute
	rows     []byte
	rowCount int
	baseTime int64
	marks    []connectapi.Mark

	hasNextPart bool // it is a part of a divided batch, and not the last one
}

// take returns the batch, or its next part, if it may be sent now. Otherwise it returns nil, and the time until the
// batch will be old enough, or 0 if it has to wait for rows or credit.
func (q *sendQueue) take() (b *queuedBatch, delay time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.hasBatch() || !q.hasCredit() {
		return nil, 0
	}

	if q.divided == nil {
		fitsMessage := q.batch.Size() <= q.maxMessageBytes && len(q.batch.Marks()) <= connectpb.MaxPositions
		if age := time.Since(q.batchStart); fitsMessage && !q.isFlushing && !q.isLarge() && age < maxBatchAge {
			return nil, maxBatchAge - age
		}
		if b = q.detachBatch(); !fitsMessage {
			q.divided = &dividedBatch{rest: *b}
		}
	}
	if q.divided != nil {
		b = q.divided.cutPart(min(q.maxBatchBytes, q.maxMessageBytes))
	}

	q.credit -= len(b.rows)
	q.batchCredit--
	if !b.hasNextPart {
		q.divided = nil
		q.taken.Set()
	}
	return b, 0
}

// detachBatch empties the queue's batch, and returns what it had. The caller holds the lock.
func (q *sendQueue) detachBatch() *queuedBatch {
	b := &queuedBatch{
		schemas:  q.schemas,
		routes:   q.routes,
		rowCount: q.batch.Len(),
		baseTime: q.batch.Base(),
		marks:    slices.Clone(q.batch.Marks()),
	}

	nextSize := min(max(q.batch.Size(), 1<<10), q.maxMessageBytes) // the next batch will probably be as large
	b.rows = q.batch.Detach(*connectpb.Buffers.Get(nextSize))
	q.schemas, q.routes = nil, nil
	return b
}
