package keyindex

import (
	"context"
	"errors"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/wait"
)

// The index lacks many rows after a load, after a large compaction, and on a new worker. A commit that waited for them
// would stop the stream for a time that grows with the table. But reading the keys of a file takes only a small part of
// the time that indexing them does. So a lookup searches the files that the index lacks by reading their keys, and leaves
// the indexing to a goroutine.
//
// A run without a disk begins with an empty index, and may end after one commit. Indexing would read all files for
// nothing. So an empty index stays empty until the searches would have cost more than reading each file once.
//
// A key's places are read, changed and written back, so the index of a table must have one writer at a time. While the goroutine
// runs, lookups therefore add no files of that table, however small they are. They ignore the goroutine's places until it has
// listed their files, which it does last (I2).

const (
	// A build begins when the index lacks minBulkRows. Until then, files with minSearchedRows on average are searched
	// too. Reading one again for a few commits costs less than indexing it, and compaction soon replaces it. Smaller
	// files are indexed at once.
	minSearchedRows = 10_000

	// An empty index stays so for at most maxSearches, however few rows they read.
	maxSearches = 8

	// A build leaves the CPU to a lookup, but for no longer than maxPause, so that it also ends if lookups follow each other.
	maxPause     = 3 * time.Second
	keysPerPause = 1024 // how often it checks for a lookup
)

// build is a goroutine that adds files to the index of a table. A store has at most one, which bounds the memory for sorting.
type build struct {
	table    string // its ID
	snapshot int64  // that has the files

	cancel context.CancelFunc
	done   chan struct{}
	err    error // is valid when done is closed

	lookup atomic.Pointer[context.Context] // the last one, which ends when the build may continue
	keys   int                             // that giveWay has counted
}

// Find calls found for each row of a table that has one of the keys, and may reorder the keys. Unlike [Follow], it does not wait
// until many rows are indexed.
func Find[F File](ctx context.Context, s *Store, t *Table[F], keys []string, found func(key string, place PlaceIn[F])) error {
	if b := s.build; b != nil && b.table == t.ID && b.snapshot != 0 && !t.HasAncestor(b.snapshot) { // I3
		b.cancel()
		<-b.done
	}
	s.collectBuild()

	// A build in the foreground reports the error if its cause has stayed.
	if s.failedBuilds[t.ID] {
		x, err := Follow(ctx, s, t, func(int64) {})
		if err != nil {
			return err
		}
		return x.Find(keys, found)
	}

	if s.build != nil {
		lookup, end := context.WithTimeout(ctx, maxPause)
		defer end()
		s.build.lookup.Store(&lookup)
	}

	x, isBuilding := newIndex(s, t), s.build != nil && s.build.table == t.ID
	if !isBuilding {
		if err := x.begin(t); err != nil {
			return err
		}
	}
	missing, err := x.loadFiles(t)
	if err != nil {
		return err
	}

	if files, cost := x.planSearchWhileEmpty(t, missing, keys); cost > 0 {
		x.state.Searched += cost
		return errors.Join(x.saveState(), search(ctx, t, files, keys, found))
	}

	lacking := countRows(missing)
	if !isBuilding && lacking < min(minBulkRows, minSearchedRows*int64(len(missing))) {
		if err := x.add(ctx, t, missing, func(int64) {}); err != nil {
			return err
		}
		return x.Find(keys, found)
	}

	if err := x.Find(keys, found); err != nil {
		return err
	}
	if err := search(ctx, t, t.filesThatMayHave(missing, keys), keys, found); err != nil {
		return err
	}
	if s.build == nil && lacking >= minBulkRows {
		x.startBuild(ctx, t, missing)
	}
	return nil
}

// FilesToRead returns the files whose keys [Find] is about to read or to index.
func FilesToRead[F File](s *Store, t *Table[F], keys []string) ([]F, error) {
	x := newIndex(s, t)
	missing, err := x.loadFiles(t)
	if err := errors.Join(err, x.loadState()); err != nil {
		return nil, err
	}

	if files, cost := x.planSearchWhileEmpty(t, missing, keys); cost > 0 {
		return files, nil
	}
	return missing, nil
}

// planSearchWhileEmpty returns the files to search for some keys, and how many rows that counts as. The cost is 0 if the
// index has files, or should get them now.
func (x *Index[F]) planSearchWhileEmpty(t *Table[F], missing []F, keys []string) (files []F, cost int64) {
	if b := x.store.build; x.state.LastFile > 0 || b != nil && b.table == t.ID {
		return nil, 0
	}

	files, all := t.filesThatMayHave(missing, keys), countRows(missing)
	cost = max(countRows(files), (all+maxSearches-1)/maxSearches)
	if x.state.Searched+cost > all {
		return nil, 0
	}
	return files, cost
}

// filesThatMayHave leaves out the files whose bounds exclude some keys. With very many keys, reading a small file is faster.
func (t *Table[F]) filesThatMayHave(files []F, keys []string) []F {
	return slices.DeleteFunc(slices.Clone(files), func(f F) bool {
		isWorthChecking := t.MayHaveAny != nil && int64(len(keys)) < max(f.Count(), minSearchedRows)
		return isWorthChecking && !t.MayHaveAny(f, keys)
	})
}

// search finds keys in some files without the index.
func search[F File](ctx context.Context, t *Table[F], files []F, keys []string, found func(string, PlaceIn[F])) error {
	if len(files) == 0 {
		return nil
	}

	wanted := newKeySet(keys)
	for f := range t.inTurn(files) {
		deleted := t.Deleted(f)
		err := t.ReadKeys(ctx, f, func(position uint32, key rows.Row) error {
			if wanted.has(key) && !deleted.Contains(position) {
				found(string(key), PlaceIn[F]{f, position})
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// keySet has the keys of a search. Nearly all rows have other keys, and a bit for each hash rules those out faster than a
// map does.
type keySet struct {
	keys   map[string]bool
	seed   maphash.Seed
	filter []uint64 // its length is a power of two
}

func newKeySet(keys []string) *keySet {
	s := &keySet{
		keys:   make(map[string]bool, len(keys)),
		seed:   maphash.MakeSeed(),
		filter: make([]uint64, 1<<bits.Len(uint(len(keys)/2))),
	}
	for _, key := range keys {
		word, bit := s.bitOf(maphash.String(s.seed, key))
		s.keys[key], *word = true, *word|bit
	}
	return s
}

func (s *keySet) bitOf(hash uint64) (word *uint64, bit uint64) {
	return &s.filter[hash/64&uint64(len(s.filter)-1)], 1 << (hash % 64)
}

func (s *keySet) has(key []byte) bool {
	word, bit := s.bitOf(maphash.Bytes(s.seed, key))
	return *word&bit != 0 && s.keys[string(key)]
}

// startBuild hands the index over to a goroutine that adds some files.
func (x *Index[F]) startBuild(ctx context.Context, t *Table[F], files []F) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	b := &build{table: t.ID, snapshot: t.Snapshot, cancel: cancel, done: make(chan struct{})}
	x.store.build, x.build = b, b

	later := *t
	later.ReadKeys, later.ReadAhead = t.ReadKeysLater, nil
	go func() {
		defer close(b.done)
		defer cancel()
		b.err = x.add(ctx, &later, files, func(int64) {})
	}()
}

// giveWay is called for each key that is indexed, and pauses during a lookup. b is nil in the foreground.
func (b *build) giveWay() {
	if b == nil {
		return
	}
	if b.keys++; b.keys%keysPerPause != 0 {
		return
	}
	if lookup := b.lookup.Load(); lookup != nil {
		<-(*lookup).Done()
	}
}

// collectBuild forgets a build that has ended, and notes whether it has failed.
func (s *Store) collectBuild() {
	b := s.build
	if b == nil || !wait.IsClosed(b.done) {
		return
	}

	if s.build = nil; b.err != nil {
		s.failedBuilds[b.table] = true
	}
}

// awaitBuild returns when the store has no build.
func (s *Store) awaitBuild(ctx context.Context) error {
	if s.build == nil {
		return nil
	}

	select {
	case <-s.build.done:
		s.collectBuild()
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
