package upkeep

import (
	"context"
	"fmt"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// appliesTo reports whether a file of equality deletes can delete rows of a data file with a partition and a sequence number.
func appliesTo(deletes *tables.File, partition tables.Partition, sequence int64) bool {
	own := tables.PartitionOf(deletes)
	return sequence < deletes.Sequence && (len(own.Values) == 0 || own.Key() == partition.Key())
}

// equalityDeletesOf returns the files of equality deletes that apply to a data file.
func equalityDeletesOf(contents *tables.Contents, data *tables.File) []*tables.File {
	return slices.DeleteFunc(slices.Clone(contents.EqualityDeletes), func(deletes *tables.File) bool {
		return !appliesTo(deletes, tables.PartitionOf(data), data.Sequence)
	})
}

// maxKeysInMemory bounds the keys of equality deletes that are held at once.
const maxKeysInMemory = 1 << 20

// deletedRows returns the positions of a data file that are deleted in either way.
func deletedRows(ctx context.Context, t *tables.Table, contents *tables.Contents, data *tables.File) (*roaring.Bitmap, error) {
	byColumns := map[string][]*tables.File{}
	for _, deletes := range equalityDeletesOf(contents, data) {
		columns := fmt.Sprint(deletes.EqualityFieldIDs())
		byColumns[columns] = append(byColumns[columns], deletes)
	}

	deleted := contents.Deleted(data).Clone()
	for _, files := range byColumns {
		key, err := rows.NewLayout(t.Schema()).Project(files[0].EqualityFieldIDs())
		if err != nil {
			return nil, fmt.Errorf("applying the equality deletes in %s: %w", files[0].FilePath(), err)
		}

		m := matcher{t, data, key.Layout, map[string]struct{}{}, deleted}
		if err := m.apply(ctx, files); err != nil {
			return nil, err
		}
	}
	return deleted, nil
}

// matcher finds the rows of a data file that have deleted keys.
type matcher struct {
	table   *tables.Table
	data    *tables.File
	key     *rows.Layout
	keys    map[string]struct{}
	matches *roaring.Bitmap
}

func (m matcher) apply(ctx context.Context, files []*tables.File) error {
	for _, deletes := range files {
		err := m.table.Read(ctx, deletes, m.key, func(_ uint32, key rows.Row) error {
			m.keys[string(key)] = struct{}{}
			if len(m.keys) < maxKeysInMemory {
				return nil
			}
			return m.match(ctx)
		})
		if err != nil {
			return err
		}
	}
	return m.match(ctx)
}

// match notes the rows with the keys that were collected, and forgets these.
func (m matcher) match(ctx context.Context) error {
	defer clear(m.keys)
	return m.table.Read(ctx, m.data, m.key, func(position uint32, key rows.Row) error {
		if _, isDeleted := m.keys[string(key)]; isDeleted {
			m.matches.Add(position)
		}
		return nil
	})
}
