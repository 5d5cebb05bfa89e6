package keyindex

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// Place is where a row of an Iceberg table is.
type Place = PlaceIn[*tables.File]

// IcebergTable describes an Iceberg table with these contents. key has the columns of the key.
func IcebergTable(t *tables.Table, contents *tables.Contents, key *rows.Layout) *Table[*tables.File] {
	return &Table[*tables.File]{
		ID:          fmt.Sprint(t.Metadata().TableUUID(), " ", t.Branch, key.IDs()),
		Rows:        contents.Rows(),
		Snapshot:    t.HeadID(),
		HasAncestor: t.HasAncestor,
		Files:       contents.Data,
		Deleted:     contents.Deleted,
		ReadKeys: func(ctx context.Context, f *tables.File, visit func(uint32, rows.Row) error) error {
			return t.Read(ctx, f, key, visit)
		},
		ReadKeysLater: func(ctx context.Context, f *tables.File, visit func(uint32, rows.Row) error) error {
			reloaded, err := t.Reload(ctx) // the storage of t ends with the context of its commit
			if err != nil {
				return err
			}
			return reloaded.Read(ctx, f, key, visit)
		},
	}
}
