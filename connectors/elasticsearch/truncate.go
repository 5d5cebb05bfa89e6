package elasticsearch

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/action"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
)

// truncate deletes each document of an index as a tombstone in the place of the truncation would.
//
// A delete by query would be shorter, but it would lose rows. After a crash, the truncation may come again when the index has later
// documents already. Deleting those raises their versions, so that their records would be ignored when they come again too.
func (t *task) truncate(ctx context.Context, c *table.Change) (err error) {
	r, set := c.Record, t.env.Set
	deletion := action.Action{Op: cluster.OpDelete}
	if deletion.Index, err = set.Index(r.Topic); err != nil {
		return t.sender.Invalid(r, err)
	}
	if _, err := t.prepareIndex(ctx, c, &deletion); err != nil {
		return err
	}
	if set.BulkVersionType != "" && !set.IgnoresKey(r) {
		deletion.VersionType, deletion.Version = set.BulkVersionType, r.Original.Offset
		history, err := t.histories.Of(ctx, r, &deletion)
		if err != nil {
			return err
		}
		deletion.SetHistory(history)
	}

	for isEmpty := false; !isEmpty; {
		if isEmpty, err = t.sender.Queue.Drain(ctx, t.stuckAfter); err != nil {
			return err
		}
	}
	t.conflicts.NoteTruncation(deletion.Index)

	err = t.env.Admin.EachDocument(ctx, deletion.Index, func(d cluster.Document) error {
		if isLater := deletion.VersionType != "" && d.Version >= deletion.Version; isLater {
			return nil
		}
		a := deletion
		a.Index, a.ID, a.Routing = d.Index, d.ID, d.Routing
		return t.sender.Add(ctx, r, &a, nil, false)
	})
	if err != nil {
		return fmt.Errorf("emptying index %s after a truncation, which needs the privileges read and maintenance: %w", deletion.Index, err)
	}
	return nil
}
