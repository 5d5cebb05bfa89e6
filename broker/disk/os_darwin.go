package disk

import (
	"fmt"
	"io/fs"
	"net"

	"golang.org/x/sys/unix"
)

// Identity returns the file's inode number and the time at which it was created, as on Linux.
func (f osFile) Identity() (string, error) {
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return "", &fs.PathError{Op: "fstat", Path: f.Name(), Err: err}
	}
	return fmt.Sprintf("%d-%d.%09d", st.Ino, st.Btim.Sec, st.Btim.Nsec), nil
}

// Allocate reserves no space, so a full disk is noticed only when data is written.
func (f osFile) Allocate(size int64) error { return f.Truncate(size) }

// SyncData also flushes the drive's cache, since Sync uses F_FULLFSYNC.
func (f osFile) SyncData() error { return f.Sync() }

// NextData skips nothing.
func (osFile) NextData(off int64) (int64, error) { return off, nil }

// Cached returns false, so batches are always read and checked before they are sent.
func (osFile) Cached(int64, int) bool { return false }

func (f osFile) Misses() uint64 { return f.misses.Load() }

func (f osFile) SendTo(c *net.TCPConn, off int64, n int) error { return copyTo(c, f, off, n) }
