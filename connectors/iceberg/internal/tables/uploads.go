package tables

import (
	"sync"
	"sync/atomic"

	"github.com/apache/iceberg-go"
)

const (
	maxUploads = 8

	// A larger file is uploaded by its writer. The latency of its request hardly counts, and each file that waits takes room in TMPDIR.
	maxBackgroundUploadBytes = 8 << 20
)

// uploads makes small files durable while the next ones are written. A commit has two files for each partition that has changed,
// and each request to an object store takes tens of milliseconds. The zero value is ready.
type uploads struct {
	running sync.WaitGroup
	slots   chan struct{}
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

	out := w.out // the writer's buffers are no longer needed
	if out.size > maxBackgroundUploadBytes {
		return file, out.end(nil)
	}

	if u.slots == nil {
		u.slots = make(chan struct{}, maxUploads)
	}
	u.slots <- struct{}{}
	u.running.Go(func() {
		if err := out.end(nil); err != nil {
			u.failure.CompareAndSwap(nil, &err)
		}
		<-u.slots
	})
	return file, nil
}

// wait returns when all uploads have ended.
func (u *uploads) wait() error {
	u.running.Wait()
	return valueOf(u.failure.Load())
}
