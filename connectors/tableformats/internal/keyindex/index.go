package keyindex

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"iter"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/cockroachdb/pebble/v2"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

const (
	// chunkBytes bounds the keys that are sorted and written at once.
	chunkBytes = 2 << 20

	// minKeysToRebuild is how many keys beyond twice the table's rows an index may have.
	minKeysToRebuild = 1 << 20
)

// File is a data file, which never changes.
type File interface {
	comparable
	FilePath() string
	Count() int64 // of its rows
}

// Table is one version of a table in any format.
type Table[F File] struct {
	ID   string // differs between tables, and between the keys of one
	Rows int64

	Snapshot    int64 // 0 if Deleted never gives a row back
	HasAncestor func(snapshot int64) bool

	Files    map[string]F // by path
	Deleted  func(F) *roaring.Bitmap
	ReadKeys func(ctx context.Context, f F, visit func(position uint32, key rows.Row) error) error

	// ReadAhead returns files that are about to be read, and fetches them meanwhile. It may be nil.
	ReadAhead func(files []F) iter.Seq[F]

	// MayHaveAny reports false if the statistics of a file show that it has none of some keys. It may be nil.
	MayHaveAny func(f F, keys []string) bool

	// ReadKeysLater is ReadKeys for the goroutine that [Find] starts, which may run until the store is closed.
	ReadKeysLater func(ctx context.Context, f F, visit func(position uint32, key rows.Row) error) error
}

// inTurn returns files whose keys are read one after another.
func (t *Table[F]) inTurn(files []F) iter.Seq[F] {
	if t.ReadAhead == nil {
		return slices.Values(files)
	}
	return t.ReadAhead(files)
}

// PlaceIn is where a row is.
type PlaceIn[F File] struct {
	File     F
	Position uint32
}

// Index is the index of one version of a table.
type Index[F File] struct {
	store  *Store
	db     *pebble.DB
	prefix []byte
	state  state
	files  map[uint64]indexedFile[F] // those that are in the table, by their numbers
	build  *build                    // that has taken the index over, or nil
}

type state struct {
	Snapshot int64  `json:"snapshot"` // that was followed last
	LastFile uint64 `json:"last_file"`
	Keys     int64  `json:"keys"`
	Searched int64  `json:"searched,omitempty"` // the rows that lookups have read while the index was empty
}

type indexedFile[F File] struct {
	file    F
	deleted *roaring.Bitmap
}

// Follow returns the index of a table when it has all rows. progress is called with the number of rows that are yet to be read.
func Follow[F File](ctx context.Context, s *Store, t *Table[F], progress func(left int64)) (*Index[F], error) {
	if err := s.awaitBuild(ctx); err != nil {
		return nil, err
	}

	x := newIndex(s, t)
	if err := x.begin(t); err != nil {
		return nil, err
	}
	missing, err := x.loadFiles(t)
	if err != nil {
		return nil, err
	}
	if err := x.add(ctx, t, missing, progress); err != nil {
		return nil, err
	}

	delete(s.failedBuilds, t.ID)
	return x, nil
}

func newIndex[F File](s *Store, t *Table[F]) *Index[F] {
	return &Index[F]{store: s, db: s.db, prefix: []byte(hashOf(t.ID)), files: map[uint64]indexedFile[F]{}}
}

func countRows[F File](files []F) (count int64) {
	for _, f := range files {
		count += f.Count()
	}
	return count
}

// add adds the keys of the files that the index lacks.
func (x *Index[F]) add(ctx context.Context, t *Table[F], missing []F, progress func(left int64)) error {
	left := countRows(missing)
	begin := func(f F) {
		progress(left)
		left -= f.Count()
	}
	if left >= minBulkRows {
		return x.addFiles(ctx, t, missing, begin)
	}

	for f := range t.inTurn(missing) {
		begin(f)
		if err := x.addFile(ctx, t, indexedFile[F]{f, t.Deleted(f)}); err != nil {
			return err
		}
	}
	return nil
}

// hashOf returns 16 hexadecimal digits.
func hashOf(text string) string {
	hash := sha256.Sum256([]byte(text))
	return hex.EncodeToString(hash[:8])
}

func (x *Index[F]) key(kind byte, rest []byte) []byte {
	return slices.Concat(x.prefix, []byte{kind}, rest)
}

func (x *Index[F]) iterate(kind byte) (*pebble.Iterator, error) {
	return x.db.NewIter(&pebble.IterOptions{LowerBound: x.key(kind, nil), UpperBound: x.key(kind+1, nil)})
}

// begin loads the state, and empties the index if it must be built anew.
func (x *Index[F]) begin(t *Table[F]) error {
	if err := x.loadState(); err != nil {
		return err
	}

	mayBeRolledBack := x.state.Snapshot != 0 && !t.HasAncestor(x.state.Snapshot)
	if mayBeRolledBack || x.state.Keys > 2*t.Rows+minKeysToRebuild {
		if err := x.db.DeleteRange(x.key(0, nil), x.key(0xff, nil), pebble.NoSync); err != nil {
			return err
		}
		x.state = state{}
	}

	x.state.Snapshot = t.Snapshot
	return x.saveState()
}

func (x *Index[F]) loadState() error {
	stored, closer, err := x.db.Get(x.key('s', nil))
	if errors.Is(err, pebble.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(json.Unmarshal(stored, &x.state), closer.Close())
}

func (x *Index[F]) saveState() error {
	encoded, err := json.Marshal(x.state)
	if err != nil {
		return err
	}
	return x.db.Set(x.key('s', nil), encoded, pebble.NoSync)
}

// loadFiles fills x.files, forgets the files that have left the table, and returns those that the index lacks.
func (x *Index[F]) loadFiles(t *Table[F]) (missing []F, err error) {
	it, err := x.iterate('f')
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()

	isIndexed := map[F]bool{}
	for it.First(); it.Valid(); it.Next() {
		f, isInTable := t.Files[string(it.Key()[len(x.prefix)+1:])]
		if !isInTable {
			if err := x.db.Delete(it.Key(), pebble.NoSync); err != nil {
				return nil, err
			}
			continue
		}

		number, _ := binary.Uvarint(it.Value())
		x.files[number], isIndexed[f] = indexedFile[F]{f, t.Deleted(f)}, true
	}

	for _, f := range t.Files {
		if !isIndexed[f] {
			missing = append(missing, f)
		}
	}
	return missing, nil
}

// keyedRow is a row of the file that is being added.
type keyedRow struct {
	key      []byte // of the database
	position uint32
}

func (x *Index[F]) addFile(ctx context.Context, t *Table[F], f indexedFile[F]) error {
	x.state.LastFile++
	number := x.state.LastFile
	x.files[number] = f
	if err := x.saveState(); err != nil {
		return err
	}

	var chunk []keyedRow
	var memory []byte
	prefix := x.key('k', nil)
	err := t.ReadKeys(ctx, f.file, func(position uint32, row rows.Row) error {
		if f.deleted.Contains(position) {
			return nil
		}

		start := len(memory)
		memory = append(append(memory, prefix...), row...)
		chunk = append(chunk, keyedRow{memory[start:], position})
		if len(memory) < chunkBytes {
			return nil
		}

		err := x.addRows(number, chunk)
		chunk, memory = chunk[:0], memory[:0]
		return err
	})
	if err != nil {
		return err
	}

	if err := errors.Join(x.addRows(number, chunk), x.saveState()); err != nil {
		return err
	}
	return x.db.Set(x.key('f', []byte(f.file.FilePath())), binary.AppendUvarint(nil, number), pebble.NoSync)
}

// addRows adds places to those that their keys have. A key has several if the table has duplicates.
func (x *Index[F]) addRows(file uint64, chunk []keyedRow) (err error) {
	slices.SortFunc(chunk, func(a, b keyedRow) int { return bytes.Compare(a.key, b.key) })
	it, err := x.iterate('k')
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	batch := x.db.NewBatch()
	defer func() { _ = batch.Close() }()

	var places []byte
	for i, row := range chunk {
		if i == 0 || !bytes.Equal(row.key, chunk[i-1].key) {
			places = places[:0]
			isKnown, err := x.visitPlaces(it, row.key, func(file uint64, position uint32) {
				places = appendPlace(places, file, position)
			})
			if err != nil {
				return err
			}
			if !isKnown {
				x.state.Keys++
			}
		}

		places = appendPlace(places, file, row.position)
		if i+1 == len(chunk) || !bytes.Equal(row.key, chunk[i+1].key) {
			if err := batch.Set(row.key, places, nil); err != nil {
				return err
			}
		}
	}
	return batch.Commit(pebble.NoSync)
}

func appendPlace(dst []byte, file uint64, position uint32) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, file), uint64(position))
}

// visitPlaces calls visit for the places of a key that are not out of date.
func (x *Index[F]) visitPlaces(it *pebble.Iterator, key []byte, visit func(file uint64, position uint32)) (isKnown bool, err error) {
	if !it.SeekGE(key) || !bytes.Equal(it.Key(), key) {
		return false, it.Error()
	}

	for places := it.Value(); len(places) > 0; {
		file, n := binary.Uvarint(places)
		position, m := binary.Uvarint(places[n:])
		places = places[n+m:]

		if f, isInTable := x.files[file]; isInTable && !f.deleted.Contains(uint32(position)) {
			visit(file, uint32(position))
		}
	}
	return true, it.Error()
}

// Find calls found for each row that has one of the keys. It sorts the keys.
func (x *Index[F]) Find(keys []string, found func(key string, place PlaceIn[F])) (err error) {
	slices.Sort(keys)
	it, err := x.iterate('k')
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()

	prefix := slices.Grow(x.key('k', nil), 256)
	for _, key := range keys {
		_, err := x.visitPlaces(it, append(prefix, key...), func(file uint64, position uint32) {
			found(key, PlaceIn[F]{x.files[file].file, position})
		})
		if err != nil {
			return err
		}
	}
	return nil
}
