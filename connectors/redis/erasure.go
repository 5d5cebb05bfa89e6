package redis

import (
	"context"
	"slices"

	goredis "github.com/redis/go-redis/v9"

	"github.com/penstockio/penstock/connect-api/replica"
)

// RemoveRows implements [replica.Remover]. It fails if the task writes one of the keys meanwhile.
func (t *target) RemoveRows(ctx context.Context, r *replica.Removal) error {
	const keysOfTransaction = 500
	space, row, keyColumns := t.keyspaceOf(r.Table), newRow(r.Keys.Schema), keyColumnsIn(r.Keys, r.Table)

	for rows := range slices.Chunk(r.Keys.Rows, keysOfTransaction) {
		var keys []string
		for _, encoded := range rows {
			if err := row.read(encoded); err != nil {
				return err
			}
			keys = append(keys, row.key(space.prefix, ":", keyColumns))
		}

		err := t.client.Watch(ctx, func(tx *goredis.Tx) error { return t.deleteMarked(ctx, tx, keys, r.Mark) }, keys...)
		if err != nil {
			return errorOfTransaction(err)
		}
	}
	return nil
}

// deleteMarked deletes those of some watched keys whose mark is true, or all if there is no mark.
func (t *target) deleteMarked(ctx context.Context, tx *goredis.Tx, keys []string, mark *replica.Column) error {
	stored, err := t.readRows(ctx, keys)
	if err != nil {
		return err
	}

	return causeOf(tx.TxPipelined(ctx, func(pipe goredis.Pipeliner) error {
		for i, key := range keys {
			if mark == nil || stored[i][mark.Name] == "true" {
				pipe.Del(ctx, key)
			}
		}
		return nil
	}))
}
