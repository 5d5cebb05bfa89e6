package disk

import (
	"errors"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// A consumer that reads a queue from the beginning reads the log in order, but with gaps, since the batches of other
// queues lie between. The kernel's read-ahead doesn't recognize that as reading in order. So when a large read does not
// find its bytes in the page cache, it asks the kernel to load the next readAheadBytes as well. A read that finds them
// there costs a single system call, as usual.
const (
	smallestReadAhead = 16 << 10 // the size from which a read counts as large
	readAheadBytes    = 4 << 20
)

// canReadWithoutWaiting is false once a file system has said that it doesn't support RWF_NOWAIT.
var canReadWithoutWaiting atomic.Bool

func init() { canReadWithoutWaiting.Store(true) }

func (f osFile) ReadAt(b []byte, off int64) (int, error) {
	if !canReadWithoutWaiting.Load() {
		return f.File.ReadAt(b, off)
	}

	n := f.readCached(b, off)
	if n == len(b) {
		return n, nil
	}
	rest, err := f.File.ReadAt(b[n:], off+int64(n))
	return n + rest, err
}

// readCached reads as much as is in the page cache, without waiting for the disk, and returns its length. If that is
// less than asked for, it counts a miss, and after a large read it lets the kernel read ahead.
func (f osFile) readCached(b []byte, off int64) (n int) {
	conn, err := f.SyscallConn()
	if err != nil {
		return 0
	}

	_ = conn.Control(func(fd uintptr) {
		n, err = unix.Preadv2(int(fd), [][]byte{b}, off, unix.RWF_NOWAIT)
		n = max(n, 0)
		if errors.Is(err, unix.EOPNOTSUPP) {
			canReadWithoutWaiting.Store(false)
			return
		}
		if n == len(b) {
			return
		}

		f.misses.Add(1)
		if len(b) >= smallestReadAhead {
			_ = unix.Fadvise(int(fd), off+int64(n), readAheadBytes, unix.FADV_WILLNEED) // it is only advice
		}
	})
	return n
}

func (f osFile) Misses() uint64 { return f.misses.Load() }

// Cached uses the system call cachestat, which Linux has since 6.5. On older kernels it always returns false.
func (f osFile) Cached(off int64, n int) (isCached bool) {
	// The answer decides whether a batch is sent from its file. That needs sendfile. It also needs the count of
	// cache misses: the log does not send unchecked what the kernel may have read from the disk since its last check.
	if !canReadWithoutWaiting.Load() || !canSendFiles.Load() {
		return false
	}
	conn, err := f.SyscallConn()
	if err != nil {
		return false
	}

	page := int64(unix.Getpagesize())
	pages := (off+int64(n)+page-1)/page - off/page
	_ = conn.Control(func(fd uintptr) {
		var stat unix.Cachestat_t
		err := unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(off), Len: uint64(n)}, &stat, 0)
		isCached = err == nil && stat.Cache == uint64(pages)
	})
	return isCached
}
