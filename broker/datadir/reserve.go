package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/wait"
)

const reserveFile = "reserve"

// Clients' data is accepted again when 1/minReserveFraction of the reserve is there.
const minReserveFraction = 4

// Reserve is disk space that is kept for the time when the disk is full.
//
// Deleting a log segment needs disk space itself: an index that no longer names the segment has to be written first,
// and sometimes a snapshot, or copies of the batches that are still needed. The file "reserve" keeps space for that. It
// has no content, and is deleted when one of these writes finds no space. From then on clients' data is refused, until
// there is room to make the file again.
//
// A Reserve is safe for concurrent use.
type Reserve struct {
	// Missing is set when the reserve is smaller than it should be.
	Missing wait.Signal

	fs       disk.FS
	path     string
	fullSize int64
	logRoom  int64 // left free for the log's next segment when the file is made

	mu    sync.Mutex
	size  int64
	inUse atomic.Bool // the space was given away, and the file was not made again yet
}

// openReserve looks at what an earlier run left.
func openReserve(fsys disk.FS, dir string, fullSize, logRoom int64) (*Reserve, error) {
	r := &Reserve{
		Missing:  wait.NewSignal(),
		fs:       fsys,
		path:     filepath.Join(dir, reserveFile),
		fullSize: fullSize,
		logRoom:  logRoom,
	}
	if fullSize <= 0 {
		return r, nil
	}

	f, err := fsys.Open(r.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("opening the space kept in reserve: %w", err)
	}
	if err == nil {
		r.size, err = f.Size()
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, fmt.Errorf("opening the space kept in reserve in %s: %w", r.path, err)
		}
	}

	if r.size < r.fullSize {
		r.Missing.Set()
	}
	return r, nil
}

// Size returns how many bytes are kept now.
func (r *Reserve) Size() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.size
}

// IsFull reports whether all that should be kept is kept.
func (r *Reserve) IsFull() bool { return r.Size() >= r.fullSize }

// IsInUse reports whether the reserve was given away and could not be made again yet. Only what frees space may be
// written then.
func (r *Reserve) IsInUse() bool { return r.inUse.Load() }

// Path returns the name of the file.
func (r *Reserve) Path() string { return r.path }

// release deletes the file, so that its space is free. It reports whether there was any.
func (r *Reserve) release() bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.size == 0 || r.fs.Remove(r.path) != nil {
		return false
	}
	r.size = 0
	r.inUse.Store(true)
	r.Missing.Set()

	// Some file systems free blocks only with their next commit. If that fails, whoever needs the space sees it.
	_ = r.fs.SyncDir(filepath.Dir(r.path))
	return true
}

// Refill makes the file again, or larger, as far as there is room. It leaves free what the log needs for its next
// segment, unless the reserve would be smaller than a quarter then.
func (r *Reserve) Refill() error {
	r.mu.Lock()
	defer r.mu.Unlock()

	free, err := r.fs.Free(filepath.Dir(r.path))
	if err != nil {
		return err
	}
	least := r.fullSize / minReserveFraction
	size := min(r.fullSize, max(r.size+free-r.logRoom, least))
	if size <= r.size || size-r.size > free {
		return nil
	}

	f, err := r.fs.Open(r.path)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = r.fs.Create(r.path)
	}
	if err != nil {
		return err
	}
	err = f.Allocate(size)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}

	r.size = size
	if size >= least {
		r.inUse.Store(false)
	}
	return nil
}

// GiveReserve deletes the reserve, so that a write can succeed which leads to free space or must not fail. It reports
// whether there was a reserve.
func (d *Dir) GiveReserve() bool {
	if !d.Reserve.release() {
		return false
	}
	d.logger.Warn("the disk is full: the space kept in reserve is given to what frees some; " +
		"clients' data is refused meanwhile")
	return true
}

// WithReserve calls write, and calls it again with the reserve freed if it found no space.
func (d *Dir) WithReserve(write func() error) error {
	err := write()
	if disk.IsNoSpace(err) && d.GiveReserve() {
		err = write()
	}
	return err
}
