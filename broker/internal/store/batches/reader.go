package batches

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// Reader reads batches from the logs that hold them. It is safe for concurrent use once Index is set.
type Reader struct {
	Log     *commitlog.Log
	ColdLog *commitlog.Log
	Index   *index.DB
	Evicted Evicted
}

// Evicted reads the batches of segments that were evicted to tiered storage.
type Evicted interface {
	// Read appends a batch to dst, and also returns when it was appended to the log. It waits for its download.
	Read(ctx context.Context, dst []byte, q queue.ID, e *index.Entry) (b []byte, appendTime int64, err error)
}

// LogOf returns the log that an index entry names by index.StoreMain or index.StoreCold.
func (r *Reader) LogOf(store uint8) *commitlog.Log {
	if store == index.StoreCold {
		return r.ColdLog
	}
	return r.Log
}

// Read appends a batch to dst. The format of the cold log allows one copy for batches of several queues, so the base
// offset and leader epoch in a relocated batch may be those of another queue. The store writes the right ones before it
// returns the batch to a reader (setPlace in store/read.go).
func (r *Reader) Read(dst []byte, q queue.ID, e *index.Entry) ([]byte, error) {
	grown, err := r.LogOf(e.Store).ReadBatch(dst, uint32(q), e.Position, e.Size)
	if !errors.Is(err, commitlog.ErrEvicted) {
		return grown, err
	}

	grown, _, err = r.Evicted.Read(context.Background(), dst, q, e)
	return grown, err
}

// AppendTime returns when a batch was appended, in Unix ms, also if it was relocated since. The error is
// commitlog.ErrEvicted if only Evicted can tell.
func (r *Reader) AppendTime(e *index.Entry) (int64, error) {
	return r.LogOf(e.Store).AppendTime(e.Position)
}
