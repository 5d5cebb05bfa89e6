package logtables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/iceberg/internal/keyindex"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// Changes are rows to add, and keys whose rows are replaced or deleted. The zero value has none.
type Changes struct {
	list   []change
	byKey  map[string]int // the index in list of the last change of each key
	memory rows.Row
}

type change struct {
	row     rows.Row // nil: it is deleted
	isGiven []bool   // by column; nil if the row has all values
}

// Grow makes room for some more changes.
func (c *Changes) Grow(count int) { c.list = slices.Grow(c.list, count) }

// Append adds a row without looking for another with its key. It does not keep the row.
func (c *Changes) Append(row rows.Row) {
	c.list = append(c.list, change{row: c.keep(row)})
}

// Upsert adds or replaces a row. Unless isGiven is nil, the columns for which it is false keep their values.
func (c *Changes) Upsert(key, row rows.Row, isGiven []bool) {
	i, isKnown := c.byKey[string(key)]
	switch {
	case !isKnown || isGiven == nil:
	case c.list[i].row == nil:
		isGiven = nil
	default:
		row, isGiven = row.Complete(c.list[i].row, isGiven), either(isGiven, c.list[i].isGiven)
	}
	c.set(key, change{c.keep(row), isGiven})
}

// either returns the columns that one of two changes gives.
func either(a, b []bool) (isGiven []bool) {
	for i := range b {
		isGiven = append(isGiven, a[i] || b[i])
	}
	return isGiven
}

// Delete deletes the row with a key, if there is one.
func (c *Changes) Delete(key rows.Row) { c.set(key, change{}) }

func (c *Changes) set(key rows.Row, to change) {
	if i, isKnown := c.byKey[string(key)]; isKnown {
		c.list[i] = to
		return
	}

	if c.byKey == nil {
		c.byKey = make(map[string]int, cap(c.list))
	}
	c.byKey[string(key)], c.list = len(c.list), append(c.list, to)
}

func (c *Changes) keep(row rows.Row) rows.Row {
	const maxChunkBytes = 1 << 20
	if len(c.memory)+len(row) > cap(c.memory) {
		c.memory = make(rows.Row, 0, max(min(maxChunkBytes, 2*cap(c.memory)), len(row)))
	}
	c.memory = append(c.memory, row...)
	return c.memory[len(c.memory)-len(row):]
}

// AppendKey appends the fields of a row that have some indexes.
func AppendKey(dst, row rows.Row, indexes []int) rows.Row {
	for _, i := range indexes {
		dst = dst.Append(row.Field(i))
	}
	return dst
}

// hits are the changes of the rows in a file, as indexes of Changes.list by position.
type hits map[uint32]int

// Apply changes the rows of contents. The changes have its columns, and may be applied again by another attempt.
func (e *Edit) Apply(ctx context.Context, c *Contents, changes *Changes) error {
	byFile, err := e.find(ctx, c, changes)
	if err != nil {
		return err
	}

	left := slices.Clone(changes.list) // a row becomes nil here when it is written
	for _, f := range inOrder(c.Files) {
		switch found := byFile[f]; {
		case found == nil:
		case e.AllowsVectors && c == &e.Contents && isMostlyAlive(f, len(found)):
			err = e.markDeleted(ctx, f, found, left)
		default:
			err = e.rewrite(ctx, c, f, c.Columns, func(position uint32, row rows.Row) rows.Row {
				if i, isHit := found[position]; isHit {
					row, left[i] = left[i].over(row), change{}
				}
				return row
			})
		}
		if err != nil {
			return err
		}
	}

	w := e.NewWriter(c)
	defer w.Close()
	for _, change := range left {
		if change.row != nil {
			if err := w.Add(ctx, change.row); err != nil {
				return err
			}
		}
	}
	return w.Flush(ctx)
}

// over returns the row that takes the place of an older one, or nil.
func (c change) over(older rows.Row) rows.Row {
	if c.isGiven == nil {
		return c.row
	}
	return c.row.Complete(older, c.isGiven)
}

// isMostlyAlive reports whether a file keeps more than half of its rows when some more are deleted.
func isMostlyAlive(f *File, deleted int) bool {
	if f.Deleted != nil {
		deleted += int(f.Deleted.GetCardinality())
	}
	return 2*int64(deleted) < f.Rows
}

// markDeleted adds rows to the deletion vector of a file, and completes their changes from them.
func (e *Edit) markDeleted(ctx context.Context, f *File, found hits, changes []change) error {
	marked, needsValues := *f, false
	if marked.Deleted = roaring.New(); f.Deleted != nil {
		marked.Deleted.Or(f.Deleted)
	}
	for position, i := range found {
		marked.Deleted.Add(position)
		needsValues = needsValues || changes[i].isGiven != nil
	}
	if e.Files[f.Path] = &marked; !needsValues {
		return nil
	}

	return e.table.read(ctx, f, e.Columns.Layout(), func(position uint32, older rows.Row) error {
		if i, isHit := found[position]; isHit {
			changes[i] = change{row: changes[i].over(older)}
		}
		return nil
	})
}

// find returns the rows that have the keys of changes.
func (e *Edit) find(ctx context.Context, c *Contents, changes *Changes) (_ map[*File]hits, err error) {
	if len(changes.byKey) == 0 || len(c.Files) == 0 {
		return nil, nil
	}

	w := e.table.warehouse
	w.indexing.Lock()
	defer w.indexing.Unlock()
	if w.indexes == nil {
		if w.indexes, err = keyindex.Open(w.IndexFolder, w.Connector); err != nil {
			return nil, fmt.Errorf("opening the index of keys: %w. Set index.dir to a folder that can be written", err)
		}
	}

	byFile := map[*File]hits{}
	index, err := keyindex.Follow(ctx, w.indexes, e.indexed(c), func(int64) {})
	if err == nil {
		err = index.Find(slices.Collect(maps.Keys(changes.byKey)), func(key string, at keyindex.PlaceIn[*File]) {
			if at.File.isDeleted(at.Position) {
				return
			}
			if byFile[at.File] == nil {
				byFile[at.File] = hits{}
			}
			byFile[at.File][at.Position] = changes.byKey[key]
		})
	}
	if w.indexes.IsDamaged() {
		err = errors.Join(errors.New("the index of keys is damaged, and will be built again"), err, w.Close())
	}
	return byFile, err
}

// indexed returns contents as the index sees them. It also gets the deleted rows, since a RESTORE can bring those back.
func (e *Edit) indexed(c *Contents) *keyindex.Table[*File] {
	var key Columns
	for _, i := range c.KeyIndexes() {
		key = append(key, c.Columns[i])
	}
	layout, none := key.Layout(), roaring.New()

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
