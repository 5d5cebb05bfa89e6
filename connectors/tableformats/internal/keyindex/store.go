package keyindex

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// version is part of the names of folders, so that another format begins with an empty index.
	version = "v1"

	maxTasks = 1000 // of a connector on one machine

	// maxIdleTime is how long the index of a connector that no longer runs here is kept.
	maxIdleTime = 7 * 24 * time.Hour
)

// Store holds the indexes of one task's tables. It is not safe for concurrent use.
type Store struct {
	folder    string
	lock      *pebble.Lock
	db        *pebble.DB
	isDamaged atomic.Bool

	build        *build          // nil if there is none
	failedBuilds map[string]bool // by the IDs of tables, until Follow has completed their indexes
}

// DefaultFolder returns the root folder for a user who has set none.
func DefaultFolder() string {
	cache, err := os.UserCacheDir()
	if folder := filepath.Join(cache, "penstock", "iceberg"); err == nil && os.MkdirAll(folder, 0o700) == nil {
		return folder
	}
	return filepath.Join(os.TempDir(), fmt.Sprint("penstock-iceberg-", os.Getuid())) // a service may have no home
}

// Open opens one of a connector's databases below a root folder: the first one that no other task uses.
func Open(root, connector string) (*Store, error) {
	removeIdle(root)

	var lastErr error
	for number := range maxTasks {
		name := version + "-" + hashOf(connector) + "-" + strconv.Itoa(number)
		s := &Store{folder: filepath.Join(root, name), failedBuilds: map[string]bool{}}
		if err := os.MkdirAll(s.folder, 0o700); err != nil {
			return nil, err
		}
		if s.lock, lastErr = pebble.LockDirectory(s.folder, vfs.Default); lastErr != nil {
			continue
		}

		if err := s.open(); err != nil {
			return nil, errors.Join(fmt.Errorf("opening %s: %w", s.folder, err), s.lock.Close())
		}
		return s, nil
	}
	return nil, fmt.Errorf("locking a folder in %s: %w", root, lastErr)
}

// open opens the database. If it is damaged, it begins a new one.
func (s *Store) open() (err error) {
	options := &pebble.Options{
		Lock:          s.lock,
		DisableWAL:    true,
		MemTableSize:  8 << 20,
		CacheSize:     24 << 20, // includes the memtables. Lookups are sorted, so they need each block only once
		Logger:        silentLogger{},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) { s.isDamaged.Store(true) }},
	}
	if s.db, err = pebble.Open(s.folder, options); err == nil {
		return nil
	}

	s.empty()
	s.db, err = pebble.Open(s.folder, options)
	return err
}

// empty removes all files but the lock.
func (s *Store) empty() {
	entries, _ := os.ReadDir(s.folder)
	for _, entry := range entries {
		if entry.Name() != "LOCK" {
			os.RemoveAll(filepath.Join(s.folder, entry.Name()))
		}
	}
	s.isDamaged.Store(false)
}

// IsDamaged reports whether a read has found damage. Then the store must be closed, which empties it.
func (s *Store) IsDamaged() bool {
	return s.isDamaged.Load()
}

// flush writes what is in memory. Pebble tries that again and again while the disk is full.
func (s *Store) flush(ctx context.Context) error {
	const timeout = time.Minute
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return err
	}

	select {
	case <-flushed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(timeout):
		return fmt.Errorf("the index of keys in %s can't be written. Check that its disk has room", s.folder)
	}
}

// Close gives up a build, writes what is in memory, and closes the database. A nil store needs no closing.
func (s *Store) Close() error {
	if s == nil {
		return nil
	}

	if s.build != nil {
		s.build.cancel()
		<-s.build.done
	}

	const flushTimeout = 2 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	_ = s.flush(ctx) // what is lost is read from the tables again

	err := s.db.Close()
	if s.IsDamaged() {
		s.empty()
	}
	return errors.Join(err, s.lock.Close())
}

// removeIdle removes the databases that have not been written for long, and are not open.
func removeIdle(root string) {
	folders, _ := filepath.Glob(filepath.Join(root, "v[0-9]*-*-*", "LOCK"))
	for _, lockFile := range folders {
		folder := filepath.Dir(lockFile)
		if info, err := os.Stat(folder); err != nil || time.Since(info.ModTime()) < maxIdleTime {
			continue
		}

		if lock, err := pebble.LockDirectory(folder, vfs.Default); err == nil {
			os.RemoveAll(folder)
			_ = lock.Close()
		}
	}
}

type silentLogger struct{}

func (silentLogger) Infof(string, ...any)  {}
func (silentLogger) Errorf(string, ...any) {}

// Fatalf must not return. The worker starts the plugin again.
func (silentLogger) Fatalf(format string, args ...any) {
	panic("the index of keys has failed: " + fmt.Sprintf(format, args...))
}
