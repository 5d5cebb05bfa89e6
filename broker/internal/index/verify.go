package index

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// DamageError is returned when a file of the index does not hold what was written to it.
type DamageError struct {
	File   string
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("the index file %s is damaged: %s", e.File, e.Reason)
}

// IsDamage reports whether a read of the index failed because its files do not hold what was written to them.
func IsDamage(err error) bool {
	return pebble.IsCorruptionError(err) || errors.As(err, new(*DamageError))
}

// newDamageError makes a short error of one of Pebble's, which has details and a stack trace on further lines.
func newDamageError(file string, cause error) *DamageError {
	reason, _, _ := strings.Cut(cause.Error(), "\n")
	return &DamageError{File: file, Reason: reason}
}

// tableSuffix is the end of the names of files that hold keys.
const tableSuffix = ".sst"

// VerifyFiles checks every block of the files in the folder of an index that is not open. The error is a
// *DamageError if one does not hold what was written. Files that a crash has left unfinished do not count.
func VerifyFiles(ctx context.Context, fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing the index in %s: %w", dir, err)
	}

	for _, name := range names {
		if !strings.HasSuffix(name, tableSuffix) {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := verifyFile(fsys, fsys.PathJoin(dir, name)); err != nil && !isUnused(fsys, dir, name) {
			return err
		}
	}
	return nil
}

// isUnused reports whether a file is known not to be part of the index, like one of an interrupted flush or compaction.
// Pebble deletes those when it is opened for writing.
func isUnused(fsys vfs.FS, dir, name string) bool {
	db, err := pebble.Open(dir, &pebble.Options{
		FS:            fsys,
		ReadOnly:      true,
		Logger:        &pebbleLogger{log: slog.New(slog.DiscardHandler)},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
	})
	if err != nil {
		return false
	}

	levels, err := db.SSTables()
	isNamed := func(table pebble.SSTableInfo) bool { return fileOf(table) == name }
	return errors.Join(err, db.Close()) == nil && !slices.ContainsFunc(slices.Concat(levels...), isNamed)
}

func fileOf(table pebble.SSTableInfo) string { return table.BackingSSTNum.String() + tableSuffix }

// Verify checks every block of the files of the open index, as VerifyFiles does. throttle is called with the
// size of a file before it is read, and may wait to limit the load on the disk.
func (d *DB) Verify(throttle func(bytes int) error) error {
	levels, err := d.pebble.SSTables()
	if err != nil {
		return fmt.Errorf("listing the files of the index: %w", err)
	}

	for _, level := range levels {
		for _, table := range level {
			if err := throttle(int(table.Size)); err != nil {
				return err
			}
			err := verifyFile(d.fs, d.fs.PathJoin(d.dir, fileOf(table)))
			if errors.Is(err, fs.ErrNotExist) { // compacted away since it was listed
				continue
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func verifyFile(fsys vfs.FS, path string) error {
	f, err := fsys.Open(path)
	if err != nil {
		return fmt.Errorf("opening the index file %s: %w", path, err)
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(fmt.Errorf("opening the index file %s: %w", path, err), f.Close())
	}
	table, err := sstable.NewReader(context.Background(), readable, sstable.ReaderOptions{})
	if err != nil {
		return errors.Join(newDamageError(path, err), readable.Close())
	}

	if err := table.ValidateBlockChecksums(); err != nil {
		return errors.Join(newDamageError(path, err), table.Close())
	}
	return table.Close()
}
