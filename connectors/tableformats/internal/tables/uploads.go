package tables

import (
	"context"
	"io"
	"sync"
	"sync/atomic"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/objstore/traffic"
)

const (
	// maxUploads bounds those of one writer. Traffic to a store has a bound of its own, for all writers together.
	maxUploads = traffic.MaxInFlight

	// A larger file is uploaded by its writer. The latency of its request hardly counts, and each file that waits takes room.
	maxBackgroundUploadBytes = 8 << 20

	// maxWaitingBytes bounds the files of one writer that are being uploaded.
	maxWaitingBytes = 32 << 20
)

// uploads makes small files durable while the next ones are written. A commit has two files for each partition that has changed,
// and each request to an object store takes tens of milliseconds. The zero value is ready.
type uploads struct {
	running sync.WaitGroup
	room    *semaphore.Weighted   // in bytes
	failure atomic.Pointer[error] // the first
}

// finish is like [FileWriter.Finish], but the file is durable only when wait has succeeded.
func (u *uploads) finish(w *FileWriter) (iceberg.DataFile, error) {
	if failure := u.failure.Load(); failure != nil {
		w.Discard()
		return nil, *failure
	}
	file, err := w.seal()
	if err != nil {
		return nil, err
	}

	return file, u.end(w.out)
}

// create is like [Table.create], but the file is durable only when wait has succeeded.
func (u *uploads) create(t *Table, path string, write func(io.Writer) error) (size int64, _ error) {
	out, err := t.begin(path)
	if err != nil {
		return 0, err
	}
	if err := write(out); err != nil {
		return 0, out.end(err)
	}
	return out.size, u.end(out)
}

// end ends a file that has all its bytes.
func (u *uploads) end(out *output) error {
	if out.size > maxBackgroundUploadBytes {
		return out.end(nil)
	}

	if u.room == nil {
		u.room = semaphore.NewWeighted(maxWaitingBytes)
	}
	weight := max(out.size, maxWaitingBytes/maxUploads)
	_ = u.room.Acquire(context.Background(), weight) // each upload ends with the context of its table
	u.running.Go(func() {
		if err := out.end(nil); err != nil {
			u.failure.CompareAndSwap(nil, &err)
		}
		u.room.Release(weight)
	})
	return nil
}

// wait returns when all uploads have ended.
func (u *uploads) wait() error {
	u.running.Wait()
	return valueOf(u.failure.Load())
}
