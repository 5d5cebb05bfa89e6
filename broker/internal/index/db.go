package index

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Options configures the index.
type Options struct {
	Dir           string
	FS            vfs.FS // nil: the operating system's
	MemTableBytes int
	CacheBytes    int64
	Log           *slog.Logger

	// OnFailing is called with the reason when the index can't be flushed to disk, which Pebble tries again
	// and again, and with nil when it can be again. It must not block.
	OnFailing func(error)

	// OnDamage is called when a file does not hold what was written to it. It must not block. The default is
	// to log the error.
	OnDamage func(*DamageError)

	// GiveReserve frees disk space that was kept for a full disk, and reports whether there was any. It may be nil.
	GiveReserve func() bool
}

// DB is an open index. It is safe for concurrent use.
type DB struct {
	pebble *pebble.DB
	fs     vfs.FS
	dir    string
	logger *pebbleLogger
	disk   *diskState
	flush  flushState
}

// ErrNotFound is returned by Get for a key that does not exist.
var ErrNotFound = pebble.ErrNotFound

// Open opens the index, or creates it. If it fails, the directory may be damaged: call Remove and build the
// index again.
func Open(o Options) (*DB, error) {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.OnDamage == nil {
		o.OnDamage = func(e *DamageError) { o.Log.Error(e.Error()) }
	}

	logger := &pebbleLogger{log: o.Log}
	disk := &diskState{onChange: o.OnFailing, releaseReserve: o.GiveReserve, quit: make(chan struct{})}
	p, err := pebble.Open(o.Dir, pebbleOptions(&o, logger, disk))
	if pebble.IsCorruptionError(err) {
		err = newDamageError(o.Dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("opening the index in %s: %w", o.Dir, err)
	}

	db := &DB{pebble: p, fs: o.FS, dir: o.Dir, logger: logger, disk: disk}
	if err := db.Failed(); err != nil {
		return nil, errors.Join(fmt.Errorf("opening the index in %s: %w", o.Dir, err), p.Close())
	}
	return db, nil
}

// flushesPerCompaction is after how many overlapping flushes Pebble merges their files into the older ones. With many
// queues each flush overlaps nearly all older files, so that each merge writes them anew.
const flushesPerCompaction = 8

func pebbleOptions(o *Options, logger *pebbleLogger, disk *diskState) *pebble.Options {
	options := &pebble.Options{
		FS:                          vfs.OnDiskFull(slowFS{o.FS, disk}, disk.outOfSpace),
		FormatMajorVersion:          pebble.FormatFlushableIngest,
		DisableWAL:                  true, // the commit log is the log
		MemTableSize:                uint64(o.MemTableBytes),
		MemTableStopWritesThreshold: 3,
		CacheSize:                   o.CacheBytes + 2*int64(o.MemTableBytes), // Pebble takes memtables out of it
		L0CompactionThreshold:       flushesPerCompaction,
		L0StopWritesThreshold:       1000,
		MaxOpenFiles:                512,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 1 },
		Logger:                      logger,
		EventListener: &pebble.EventListener{
			FlushEnd: disk.flushEnded,
			BackgroundError: func(err error) {
				if !IsDamage(err) { // damage was reported to OnDamage
					logger.Errorf("%v; it is tried again", err)
				}
			},
			DataCorruption: func(i pebble.DataCorruptionInfo) { o.OnDamage(newDamageError(i.Path, i.Details)) },
		},
	}

	for i := range options.Levels {
		options.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
	}
	// The files of a flush are soon merged into others, so it does not pay to compress them.
	options.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	options.Levels[1].Compression = func() *sstable.CompressionProfile { return sstable.SnappyCompression } // and below
	return options
}

// Remove deletes the files of an index that is not open.
func Remove(fsys vfs.FS, dir string) error {
	if fsys == nil {
		fsys = vfs.Default
	}
	if err := fsys.RemoveAll(dir); err != nil {
		return fmt.Errorf("removing the index in %s: %w", dir, err)
	}
	return nil
}

// Failed returns the error that made Pebble give up, and nil if there was none. After one the index has to be
// built again: call Abandon and Remove.
func (d *DB) Failed() error {
	if err := d.logger.fatal.Load(); err != nil {
		return *err
	}
	return nil
}

// Batch collects writes that become visible together.
type Batch struct{ *pebble.Batch }

// NewBatch begins a batch. It ends with Commit or Close.
func (d *DB) NewBatch() *Batch { return &Batch{d.pebble.NewBatch()} }

// Set writes a key.
func (b *Batch) Set(key, value []byte) error { return b.Batch.Set(key, value, nil) }

// Delete removes a key.
func (b *Batch) Delete(key []byte) error { return b.Batch.Delete(key, nil) }

// DeleteRange removes the keys from one to another, which is exclusive.
func (b *Batch) DeleteRange(from, to []byte) error { return b.Batch.DeleteRange(from, to, nil) }

// Commit makes a batch visible and closes it. It does not sync: after a crash the log is applied again.
func (d *DB) Commit(b *Batch) error {
	if err := errors.Join(b.Batch.Commit(pebble.NoSync), b.Close(), d.Failed()); err != nil {
		return fmt.Errorf("writing to the index: %w", err)
	}
	return nil
}

// Get returns a copy of a key's value, or ErrNotFound.
func (d *DB) Get(key []byte) ([]byte, error) { return get(d.pebble, key) }

func get(r pebble.Reader, key []byte) ([]byte, error) {
	value, closer, err := r.Get(key)
	if err != nil {
		return nil, err
	}
	return append([]byte(nil), value...), closer.Close()
}

// Iterator walks over keys in their order. Close it soon: an open one keeps files from being deleted. It ends at the
// last key or at an error, and only Close tells which: what it has returned is complete if Close returns no error.
type Iterator struct{ *pebble.Iterator }

// Close closes the iterator. It returns the error that ended the walk, if there was one.
func (i *Iterator) Close() error {
	walkErr := i.Error()
	closeErr := i.Iterator.Close()
	if walkErr != nil {
		return walkErr
	}
	return closeErr
}

// Iter returns an iterator over the keys from one to another, which is exclusive; nil means no end. It has to
// be positioned first.
func (d *DB) Iter(from, to []byte) (*Iterator, error) {
	it, err := d.pebble.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return nil, fmt.Errorf("iterating over the index: %w", err)
	}
	return &Iterator{it}, nil
}

// Fork returns an iterator over other keys that sees the index as this one does. It has to be closed.
func (i *Iterator) Fork(from, to []byte) (*Iterator, error) {
	forked, err := i.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: from, UpperBound: to}})
	if err != nil {
		return nil, fmt.Errorf("iterating over the index: %w", err)
	}
	return &Iterator{forked}, nil
}

// Snapshot is the index as it was at one moment. It has to be closed.
type Snapshot struct{ *pebble.Snapshot }

// Snapshot returns the index as it is now.
func (d *DB) Snapshot() *Snapshot { return &Snapshot{d.pebble.NewSnapshot()} }

// Iter is DB.Iter for a snapshot.
func (s *Snapshot) Iter(from, to []byte) (*Iterator, error) {
	it, err := s.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
	if err != nil {
		return nil, fmt.Errorf("iterating over a snapshot of the index: %w", err)
	}
	return &Iterator{it}, nil
}

// Get is DB.Get for a snapshot.
func (s *Snapshot) Get(key []byte) ([]byte, error) { return get(s.Snapshot, key) }

// pebbleLogger passes Pebble's messages on. It never ends the process.
type pebbleLogger struct {
	log   *slog.Logger
	fatal atomic.Pointer[error]
}

// Infof implements pebble.Logger.
func (l *pebbleLogger) Infof(format string, args ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("index: " + fmt.Sprintf(format, args...))
	}
}

// Errorf implements pebble.Logger.
func (l *pebbleLogger) Errorf(format string, args ...any) {
	l.log.Error("index: " + fmt.Sprintf(format, args...))
}

// Fatalf implements pebble.Logger. Pebble's own logger would end the process here; this one keeps the error
// for DB.Failed.
func (l *pebbleLogger) Fatalf(format string, args ...any) {
	firstLine, _, _ := strings.Cut(fmt.Sprintf(format, args...), "\n") // details and a stack trace follow
	err := errors.New(firstLine)
	l.fatal.CompareAndSwap(nil, &err)
	l.log.Error("index: " + err.Error())
}
