package cdc

import (
	"context"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// ReadChunks reads all rows of a scan, one chunk after the other.
func ReadChunks(ctx context.Context, scan sourcedb.Scan, chunkRows int, emit func(*sourcedb.Table, *sourcedb.Row) error) (err error) {
	for c := (sourcedb.Chunk{}); ; c = (sourcedb.Chunk{After: c.Last}) {
		if c.Last, err = scan.NextBound(c, chunkRows); err != nil {
			return err
		}
		if err := scan.Read(ctx, c, emit); err != nil || c.Last == nil {
			return err
		}
	}
}
