package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/backup"
	"github.com/penstockio/penstock/broker/disk"
)

// Errors of StartBackup.
var (
	ErrBackupPath    = errors.New("a backup can't be made there")
	ErrBackupRunning = errors.New("another backup is being made")
)

// ErrBackupCanceled is the outcome of a backup after CancelBackup.
var ErrBackupCanceled = errors.New("the backup was canceled")

// backupSpareBytes must stay free after a backup, since its disk may be that of the broker.
const backupSpareBytes = 512 << 20

// BackupStatus says how far a backup is.
type BackupStatus struct {
	Path        string
	Time        time.Time // it holds all that was durable then
	Bytes       int64
	CopiedBytes int64

	HasEnded bool
	Err      error    // why it has failed; then its folder was removed
	Damage   []string // in the broker's log, and so in the backup
}

// backups is the state of the last backup. One is made at a time.
type backups struct {
	folders []string // in which they may be made
	dataDir string

	mu       sync.Mutex
	last     *BackupStatus           // nil: none was begun
	cancel   context.CancelCauseFunc // of the last one
	done     chan struct{}           // closed when the last one has ended
	isClosed bool
}

// checkBackupDirs returns an error if a folder for backups is not absolute, or lies in the data directory.
func checkBackupDirs(cfg Config) error {
	for _, folder := range cfg.BackupDirs {
		if !filepath.IsAbs(folder) {
			return fmt.Errorf("broker.backup.dirs has %s: give absolute paths", folder)
		}
		if isInside(folder, cfg.DataDir) {
			return fmt.Errorf("broker.backup.dirs has %s, which lies in the data directory: choose another folder", folder)
		}
	}
	return nil
}

// isInside reports whether a path is a folder or lies below it. Symbolic links count only if both exist.
func isInside(path, folder string) bool {
	path, pathErr := filepath.Abs(path)
	folder, folderErr := filepath.Abs(folder)
	if pathErr != nil || folderErr != nil {
		return false
	}

	realPath, pathErr := filepath.EvalSymlinks(path)
	realFolder, folderErr := filepath.EvalSymlinks(folder)
	if pathErr == nil && folderErr == nil {
		path, folder = realPath, realFolder
	}
	relative, err := filepath.Rel(folder, path)
	return err == nil && filepath.IsLocal(relative)
}

// StartBackup begins to copy all that is durable now into a new folder, while clients go on. path names one directly in
// a folder of Config.BackupDirs. A bare name is put into the first of them.
func (b *Broker) StartBackup(path string) (BackupStatus, error) {
	b.mu.Lock()
	isRunning := b.phase == running
	b.mu.Unlock()

	s := &b.backups
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isRunning || s.isClosed {
		return BackupStatus{}, ErrNotRunning
	}
	if s.last != nil && !s.last.HasEnded {
		return BackupStatus{}, fmt.Errorf("%w, in %s: wait for it, or cancel it", ErrBackupRunning, s.last.Path)
	}

	path, err := s.resolve(path)
	if err != nil {
		return BackupStatus{}, fmt.Errorf("%w: %w", ErrBackupPath, err)
	}
	source, err := b.store.OpenBackup()
	if err != nil {
		return BackupStatus{}, fmt.Errorf("beginning a backup: %w", err)
	}
	if err := makeBackupFolder(path, source.Manifest.Size()); err != nil {
		return BackupStatus{}, errors.Join(fmt.Errorf("%w: %w", ErrBackupPath, err), source.Close())
	}

	ctx, cancel := context.WithCancelCause(context.Background())
	s.last = &BackupStatus{Path: path, Time: source.Manifest.Time, Bytes: source.Manifest.Size()}
	s.cancel, s.done = cancel, make(chan struct{})
	go func() {
		defer cancel(nil)
		b.writeBackup(ctx, source, path)
	}()
	return *s.last, nil
}

// resolve returns the absolute path of a new backup, if it is an allowed one. Only its last element is the caller's
// choice, and that must not exist, so no symbolic link can lead elsewhere.
func (s *backups) resolve(path string) (string, error) {
	if len(s.folders) == 0 {
		return "", errors.New("the server allows no folder: set broker.backup.dirs, and restart it")
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(s.folders[0], path)
	}

	path = filepath.Clean(path)
	for _, folder := range s.folders {
		if filepath.Dir(path) == filepath.Clean(folder) && !isInside(folder, s.dataDir) {
			return path, nil
		}
	}
	return "", fmt.Errorf("%.300q is not directly in a folder of broker.backup.dirs (%s)",
		path, strings.Join(s.folders, ", "))
}

// makeBackupFolder makes a new folder that only this user can read, if its disk has room for so many bytes.
func makeBackupFolder(path string, size int64) error {
	parent := filepath.Dir(path)
	free, err := disk.OS{}.Free(parent)
	if err != nil {
		return fmt.Errorf("asking for the free space in %s: %w", parent, err)
	}
	if needed := size + backupSpareBytes; free < needed {
		return fmt.Errorf("%s has %d MiB free, and needs %d: remove older backups", parent, free>>20, needed>>20)
	}

	err = os.Mkdir(path, 0o700)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists: choose a new name", path)
	}
	return err
}

func (b *Broker) writeBackup(ctx context.Context, source *backup.Source, path string) {
	s := &b.backups
	err := source.Write(ctx, path, func(n int64) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.last.CopiedBytes += n
	})
	err = errors.Join(err, source.Close(), disk.OS{}.SyncDir(filepath.Dir(path)))
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}

	switch damage := source.Manifest.Damage; {
	case err != nil:
		err = errors.Join(err, os.RemoveAll(path))
		b.log.Warn("a backup was not completed", "path", path, "error", err)
	case len(damage) > 0:
		b.log.Error("a backup was made, but the log is damaged", "path", path, "first", damage[0])
	default:
		b.log.Info("a backup was made", "path", path, "bytes", source.Manifest.Size())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.last.HasEnded, s.last.Err, s.last.Damage = true, err, source.Manifest.Damage
	close(s.done)
}

// LastBackup returns the status of the backup that was begun last, and false if none was since the start.
func (b *Broker) LastBackup() (BackupStatus, bool) {
	s := &b.backups
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil {
		return BackupStatus{}, false
	}
	return *s.last, true
}

// CancelBackup ends the backup that is being made, if there is one, and waits until its folder is removed.
func (b *Broker) CancelBackup() { b.backups.end(ErrBackupCanceled) }

func (s *backups) end(cause error) {
	s.mu.Lock()
	cancel, done := s.cancel, s.done
	s.mu.Unlock()

	if cancel != nil {
		cancel(cause)
		<-done
	}
}

// close ends the backup that is being made, and refuses further ones.
func (s *backups) close() {
	s.mu.Lock()
	s.isClosed = true
	s.mu.Unlock()
	s.end(errors.New("the server has stopped"))
}
