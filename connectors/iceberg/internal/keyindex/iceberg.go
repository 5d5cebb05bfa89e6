package keyindex

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// Place is where a row of an Iceberg table is.
type Place = PlaceIn[*tables.File]

// Follow is [Follow] for an Iceberg table with these contents. key has the columns of the key.
func (s *Store) Follow(
	ctx context.Context, t *tables.Table, contents *tables.Contents, key *rows.Layout, progress func(left int64),
) (*Index[*tables.File], error) {
	return Follow(ctx, s, &Table[*tables.File]{
		ID:          fmt.Sprint(t.Metadata().TableUUID(), " ", t.Branch, key.IDs()),
		Rows:        contents.Rows(),
		Snapshot:    t.HeadID(),
		HasAncestor: t.HasAncestor,
		Files:       contents.Data,
		Deleted:     contents.Deleted,
		ReadKeys: func(ctx context.Context, f *tables.File, visit func(uint32, rows.Row) error) error {
			return t.Read(ctx, f, key, visit)
		},
	}, progress)
}
