package clickhousetarget

import (
	"cmp"
	"context"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// RemoveRows implements [replica.Remover]. Its deletes get the version right after that of the task's last step (I1).
// So they lose against any row that the task writes during the recheck, or later.
func (t *Target) RemoveRows(ctx context.Context, r *replica.Removal) error {
	stored, err := t.client.Query(ctx, "SELECT toString("+server.VersionColumn+" + 1) "+t.fromStateOf(r.Table.Name))
	if len(stored) == 0 {
		return cmp.Or(err, replica.ErrConflict)
	}
	version, err := strconv.ParseUint(stored[0][0], 10, 64)
	if err != nil {
		return err
	}

	keys, err := r.Recheck(ctx)
	if err != nil || len(keys.Rows) == 0 {
		return err
	}
	batches := []*replica.Batch{keys}
	if r.Table.IsPrepared {
		if batches, err = t.withPreparedTypes(ctx, r.Table, batches); err != nil {
			return err
		}
	}
	return t.writeBatches(ctx, r.Table, batches, version)
}

// Purge implements [replica.Purger]. A query without FINAL finds replaced and deleted rows until their parts are merged.
func (t *Target) Purge(ctx context.Context, s *replica.Selection) error {
	return t.client.Exec(ctx, "OPTIMIZE TABLE "+t.client.Table(nameOf(s.Table))+" FINAL")
}
