package polling

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// PrepareSnapshot implements [sourcedb.SnapshotSharer]. All readers of a copy have its snapshot already.
func (t *task) PrepareSnapshot([]uint32) sourcedb.ShareFunc {
	snapshot, place := t.conn.snapshot, t.Place()
	return func(context.Context) (string, sourcedb.Place, error) {
		if snapshot == "" {
			return "", place, errors.New("its readers have no common snapshot")
		}
		return snapshot, place, nil
	}
}

// BeginIn implements [sourcedb.SnapshotImporter].
func (s *rangeSession) BeginIn(ctx context.Context, _ string, scan sourcedb.RangeScan) error {
	return s.session.Begin(ctx, scan.Scan)
}
