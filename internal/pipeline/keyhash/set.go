package keyhash

import (
	"bytes"
	"errors"
	"log/slog"
	"os"

	"github.com/cockroachdb/pebble/v2"
)

// Set is a temporary set of keys that may be too large for the memory.
type Set struct {
	folder string
	db     *pebble.DB
}

// NewSet returns an empty set in a folder, whose content it replaces.
func NewSet(folder string, log *slog.Logger) (*Set, error) {
	if err := errors.Join(os.RemoveAll(folder), os.MkdirAll(folder, 0o700)); err != nil {
		return nil, err
	}

	o := options(folder, log)
	o.DisableWAL = true
	db, err := pebble.Open(folder, o)
	return &Set{folder, db}, err
}

// Add adds a key.
func (s *Set) Add(key []byte) error { return s.db.Set(key, nil, pebble.NoSync) }

// Remove removes a key, if the set has it.
func (s *Set) Remove(key []byte) error { return s.db.Delete(key, pebble.NoSync) }

// EachBatch calls each with all keys, and with at most so many at once.
func (s *Set) EachBatch(size int, each func(keys [][]byte) error) error {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return err
	}

	for hasMore := it.First(); hasMore && err == nil; {
		var keys [][]byte
		for ; hasMore && len(keys) < size; hasMore = it.Next() {
			keys = append(keys, bytes.Clone(it.Key()))
		}
		err = each(keys)
	}
	return errors.Join(err, it.Close())
}

// Close removes the folder.
func (s *Set) Close() error { return errors.Join(s.db.Close(), os.RemoveAll(s.folder)) }
