package embedding

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/wait"
)

// A change does not tell which text a row has had before, and other rows may have the same text. So unused vectors are found by mark
// and sweep: the source is asked for the hashes of all its texts, and the other vectors are removed unless they are recent. A mistake
// in either direction is harmless, since it keeps a vector until the next cleanup, or costs a call.

// idleIntervals is how many intervals pass between two cleanups while no vectors are added.
const idleIntervals = 7

// ListTexts calls each with the hash of each text that a row of the source has.
type ListTexts func(ctx context.Context, each func(tablestream.TextHash)) error

// IsCleanupDue reports whether it is time for CleanUp.
func (e *Embedder) IsCleanupDue(interval time.Duration) bool {
	s := e.store
	if interval <= 0 || !wait.IsClosed(s.opened) || !s.writing.TryLock() {
		return false
	}
	defer s.writing.Unlock()

	age := time.Since(s.progress.CleanedAt)
	return age > interval && s.progress.Added > 0 || age/idleIntervals > interval && s.progress.Kept > 0
}

// CleanUp removes the vectors that no row uses, and that are older than minAge. It must end before Close is called.
func (e *Embedder) CleanUp(ctx context.Context, list ListTexts, minAge time.Duration) (removed int64, err error) {
	s, began := e.store, time.Now()
	s.writing.Lock()
	before := s.progress
	s.writing.Unlock()

	used := newHashSet(before.Kept + before.Added)
	if err := list(ctx, used.add); err != nil {
		return 0, err
	}
	kept, removed, err := s.sweep(ctx, used, began.Add(-minAge))
	if err != nil {
		return removed, err
	}

	s.writing.Lock()
	defer s.writing.Unlock()
	s.progress.Kept, s.progress.Added, s.progress.CleanedAt = kept, s.progress.Added-before.Added, time.Now()
	return removed, s.apply(nil, s.progress.Offset)
}

func (s *Store) sweep(ctx context.Context, used hashSet, storedBefore time.Time) (kept, removed int64, err error) {
	const tombstonesInWrite = 1000
	var tombstones []Record
	remove := func() error {
		s.writing.Lock()
		defer s.writing.Unlock()
		defer func() { removed, tombstones = removed+int64(len(tombstones)), nil }()
		return s.write(tombstones)
	}

	all, err := s.db.NewIter(nil)
	if err != nil {
		return 0, 0, err
	}
	for all.First(); all.Valid() && err == nil; all.Next() {
		key, value := all.Key(), all.Value()
		if len(key) != len(tablestream.TextHash{}) || len(value) < headerBytes {
			continue
		}

		storedAt := time.UnixMilli(int64(binary.BigEndian.Uint64(value[2:])))
		if used.mayHave(tablestream.TextHash(key)) || storedAt.After(storedBefore) {
			kept++
		} else {
			tombstones = append(tombstones, Record{Key: bytes.Clone(key)})
		}
		if err = ctx.Err(); err == nil && len(tombstones) >= tombstonesInWrite {
			err = remove()
		}
	}

	if err = errors.Join(err, all.Close()); err == nil {
		err = remove()
	}
	return kept, removed, err
}

// hashSet has one bit for each hash, which others may share. Each set has its own seed, so the next cleanup makes other mistakes.
type hashSet struct {
	seed maphash.Seed
	bits []byte
}

func newHashSet(expected int64) hashSet {
	const bytesPerHash, minBytes, maxBytes = 4, 1 << 20, 32 << 20
	return hashSet{maphash.MakeSeed(), make([]byte, min(max(bytesPerHash*expected, minBytes), maxBytes))}
}

func (s hashSet) place(hash tablestream.TextHash) (index uint64, mask byte) {
	bit := maphash.Comparable(s.seed, hash) % uint64(8*len(s.bits))
	return bit / 8, 1 << (bit % 8)
}

func (s hashSet) add(hash tablestream.TextHash) {
	index, mask := s.place(hash)
	s.bits[index] |= mask
}

func (s hashSet) mayHave(hash tablestream.TextHash) bool {
	index, mask := s.place(hash)
	return s.bits[index]&mask != 0
}
