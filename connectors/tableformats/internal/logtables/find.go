package logtables

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// rowsPerLookup is how many keys can be read from a file in the time that the index takes to find one, and to follow its change.
const rowsPerLookup = 32

// keyRange has the least and the greatest first field of some keys, as bytes. The zero value has none.
type keyRange struct {
	hasKeys   bool
	low, high []byte
}

// add widens the range. Of a long field only the beginning counts.
func (r *keyRange) add(field []byte) {
	const maxBytes = 64
	field = field[:min(len(field), maxBytes)]

	if !r.hasKeys || bytes.Compare(field, r.low) < 0 {
		r.low = append(r.low[:0], field...)
	}
	if !r.hasKeys || bytes.Compare(field, r.high) > 0 {
		r.high = append(r.high[:0], field...)
	}
	r.hasKeys = true
}

func (r keyRange) overlaps(other keyRange) bool {
	return bytes.Compare(r.low, other.high) <= 0 && bytes.Compare(other.low, r.high) <= 0
}

// hit is a row of a file, and the index of its change.
type hit struct{ position, change uint32 }

// hits are in the order of their positions.
type hits []hit

// next returns the change of a row, if it has one. It must be called with ascending positions, and for each that is hit.
func (h *hits) next(position uint32) (change int, isHit bool) {
	if len(*h) == 0 || (*h)[0].position != position {
		return 0, false
	}
	change, *h = int((*h)[0].change), (*h)[1:]
	return change, true
}

// find returns the rows that have the keys of changes. It reads the keys of the files that may have them, unless the index is faster.
func (e *Edit) find(ctx context.Context, c *Contents, changes *Changes) (map[*File]hits, error) {
	if changes.keys == 0 {
		return nil, nil
	}

	candidates, count := map[string]*File{}, int64(0)
	for location, f := range c.Files {
		keys, isKnown := e.table.warehouse.keyRanges.Get(path.Base(location))
		if !isKnown || keys.overlaps(changes.keyRange) {
			candidates[location], count = f, count+cmp.Or(f.Rows, f.Size)
		}
	}

	if count > rowsPerLookup*int64(changes.keys) {
		return e.findInIndex(ctx, c, changes)
	}

	byFile := map[*File]hits{}
	return byFile, e.table.Scan(ctx, candidates, c.keyColumns(), func(f *File, position uint32, key rows.Row) error {
		if i := changes.indexOf(key); i >= 0 {
			byFile[f] = append(byFile[f], hit{position, uint32(i)})
		}
		return nil
	})
}

func (e *Edit) findInIndex(ctx context.Context, c *Contents, changes *Changes) (_ map[*File]hits, err error) {
	// All tables share the index, so they should not wait for the store while they have it.
	added := slices.DeleteFunc(inOrder(c.Files), func(f *File) bool { return e.table.indexed[f.Path] != nil })
	if _, err := e.table.prefetch(ctx, added); err != nil {
		return nil, err
	}
	e.table.indexed = maps.Clone(c.Files)

	w := e.table.warehouse
	w.indexing.Lock()
	defer w.indexing.Unlock()
	if w.indexes == nil {
		if w.indexes, err = keyindex.Open(w.IndexFolder, w.Connector); err != nil {
			return nil, fmt.Errorf("opening the index of keys: %w. Set index.dir to a folder that can be written", err)
		}
	}

	keys := make([]string, 0, changes.keys)
	for i := range changes.Len() {
		if key := changes.keyAt(i); len(key) > 0 {
			keys = append(keys, string(key))
		}
	}

	byFile := map[*File]hits{}
	index, err := keyindex.Follow(ctx, w.indexes, e.indexed(c), func(int64) {})
	if err == nil {
		err = index.Find(keys, func(key string, at keyindex.PlaceIn[*File]) {
			if !at.File.isDeleted(at.Position) {
				byFile[at.File] = append(byFile[at.File], hit{at.Position, uint32(changes.indexOf(rows.Row(key)))})
			}
		})
	}
	if w.indexes.IsDamaged() {
		err = errors.Join(errors.New("the index of keys is damaged, and will be built again"), err, w.Close())
	}

	for f, found := range byFile {
		slices.SortFunc(found, func(a, b hit) int { return cmp.Compare(a.position, b.position) })
		byFile[f] = slices.Compact(found)
	}
	return byFile, err
}

func (c *Contents) keyColumns() (key Columns) {
	for _, i := range c.KeyIndexes() {
		key = append(key, c.Columns[i])
	}
	return key
}

// indexed returns contents as the index sees them. It also gets the deleted rows, since a RESTORE can bring those back.
func (e *Edit) indexed(c *Contents) *keyindex.Table[*File] {
	layout, none := c.keyColumns().Layout(), roaring.New()

	t := &keyindex.Table[*File]{
		ID:      fmt.Sprintf("%s %t %q", e.table.folder.URL(), c == &e.Contents, c.Key),
		Files:   c.Files,
		Deleted: func(*File) *roaring.Bitmap { return none },
		ReadKeys: func(ctx context.Context, f *File, visit func(uint32, rows.Row) error) error {
			return e.table.read(ctx, f, layout, visit)
		},
	}
	for _, f := range c.Files {
		t.Rows += f.Rows
	}
	return t
}
