package sqlite

import (
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
)

// BlocksWriters implements [tablesource.WriteBlocker].
func (s *session) BlocksWriters(ctx context.Context) string {
	if mode, _ := s.texts(ctx, "PRAGMA journal_mode"); len(mode) == 1 && mode[0] == "wal" {
		return ""
	}
	return fmt.Sprintf(`the file %s is not in WAL mode, so an application that writes to it during a read may fail with `+
		`"database is locked". If the file is in use, run PRAGMA journal_mode=WAL on it`, s.path)
}

// account is the user and the group of a process or a file.
type account struct{ uid, gid int }

func ownerOf(file os.FileInfo) account {
	stat := file.Sys().(*syscall.Stat_t)
	return account{int(stat.Uid), int(stat.Gid)}
}

// checkOwner returns an error if opening a file could make it read-only for its application.
//
// Even a read-only connection to a file in WAL mode creates the files -wal and -shm if they are missing, and leaves them behind. They
// have the database's mode, but belong to the reader unless that is root. The application can't write without writing to them.
func checkOwner(path string, file os.FileInfo, reader account) error {
	owner := ownerOf(file)
	if reader.uid == 0 || reader.uid == owner.uid {
		return nil
	}

	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	if exists(path+"-wal") && exists(path+"-shm") || sharesNewFiles(path, file, reader) {
		return nil
	}
	if isWAL, err := isInWALMode(path, file); !isWAL {
		return err
	}

	name := strconv.Itoa(owner.uid)
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	return fmt.Errorf("the file %s is in WAL mode and belongs to the user %s. Reading it as another user would create its files -wal "+
		"and -shm, which makes it read-only for its application. Run Penstock as the user %[2]s, or read a copy of the file", path, name)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// sharesNewFiles reports whether the writers of a database could also write to the files that a reader creates beside it.
func sharesNewFiles(path string, file os.FileInfo, reader account) bool {
	const groupWrites, allWrite = 0o020, 0o002

	group := reader.gid
	if folder, err := os.Stat(filepath.Dir(path)); err == nil && folder.Mode()&os.ModeSetgid != 0 {
		group = ownerOf(folder).gid
	}
	return file.Mode()&allWrite != 0 || file.Mode()&groupWrites != 0 && group == ownerOf(file).gid
}

// headerFiles has the files whose headers were read, by their paths. Each stays open until it is replaced, since closing a file
// releases the locks that all sessions of this process hold on it.
var headerFiles = struct {
	sync.Mutex
	byPath map[string]*os.File
}{byPath: map[string]*os.File{}}

func isInWALMode(path string, file os.FileInfo) (bool, error) {
	const versionOffset, walVersion = 19, 2

	headerFiles.Lock()
	defer headerFiles.Unlock()

	f := headerFiles.byPath[path]
	if opened, err := f.Stat(); err != nil || !os.SameFile(opened, file) { // the methods of a nil file return errors
		f.Close()
		if f, err = os.Open(path); err != nil {
			return false, err
		}
		headerFiles.byPath[path] = f
	}

	var version [1]byte
	_, _ = f.ReadAt(version[:], versionOffset) // an empty database has no header, and SQLite reports other errors
	return version[0] == walVersion, nil
}
