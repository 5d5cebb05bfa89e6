package index

import (
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// retryPause is how long Pebble is held back before it tries a failed write again. It has no backoff of its own.
const retryPause = 250 * time.Millisecond

// diskState knows whether the index can be flushed to disk. While it can't, the index grows in memory up to a limit,
// and then writing to it blocks. So the store refuses appends as soon as onChange reports an error.
type diskState struct {
	onChange       func(error)
	releaseReserve func() bool // frees the disk space that is kept for a full disk; false if there is none
	isFailing      atomic.Bool
	mu             sync.Mutex // keeps calls of onChange in order

	quit     chan struct{}
	quitOnce sync.Once
}

// outOfSpace is called by Pebble's file system when a write finds no space. Pebble's writes wait until it returns. Then
// the failed one is tried again once.
func (s *diskState) outOfSpace() {
	if s.releaseReserve == nil || !s.releaseReserve() {
		s.pause()
	}
}

// flushEnded is called at the end of each flush. Pebble begins a failed flush again at once. It also reports an error
// when there was nothing to flush; that is no error of the file system and is ignored.
//
// Only flushes count: when a compaction fails, the index does not grow in memory, and Pebble may not try it again before
// the next flush.
func (s *diskState) flushEnded(info pebble.FlushInfo) {
	if info.Err == nil || errors.As(info.Err, new(syscall.Errno)) {
		s.set(info.Err)
	}
}

func (s *diskState) set(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	isFailing := err != nil
	hasChanged := s.isFailing.Swap(isFailing) != isFailing
	if hasChanged && s.onChange != nil {
		s.onChange(err)
	}
}

func (s *diskState) pause() {
	select {
	case <-time.After(retryPause):
	case <-s.quit:
	}
}

func (s *diskState) stop() { s.quitOnce.Do(func() { close(s.quit) }) }

// slowFS delays the creation of files while the last flush has failed, since Pebble tries again without a pause.
type slowFS struct {
	vfs.FS
	disk *diskState
}

// Create implements vfs.FS.
func (f slowFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if f.disk.isFailing.Load() {
		f.disk.pause()
	}
	return f.FS.Create(name, category)
}

// Unwrap implements vfs.FS.
func (f slowFS) Unwrap() vfs.FS { return f.FS }
