package storage

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// HasWriter reports whether a process of this machine has a file open for writing. The kernel then refuses a lease for reading.
// It only tells the owner of the file, and root.
func (Local) HasWriter(path string) bool {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()

	var fileSystem unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &fileSystem) != nil || !hasLocalLeases(uint32(fileSystem.Type)) {
		return false
	}
	if _, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK); err == nil {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // closing the file does that too
	}
	return errors.Is(err, unix.EAGAIN)
}

// hasLocalLeases reports whether a refused lease means a writer. A network file system refuses it for other reasons too.
func hasLocalLeases(fileSystem uint32) bool {
	switch fileSystem {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return true
	}
	return false
}
