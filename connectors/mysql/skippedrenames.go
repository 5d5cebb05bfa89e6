package mysql

import (
	"context"

	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// followSkippedRenames makes masks and exclusions follow the renames that the offset was moved over. last is where the
// history ends, and now has the definitions at the offset.
//
// It goes by the statements that were skipped. If these can't be read, it returns an error if the names before and after
// suggest that a hidden column was uncovered. If the history lacks the anchor, it returns history.ErrLost.
func (t *task) followSkippedRenames(ctx context.Context, last offsets.Anchor, now *schema.Catalog) error {
	before, err := t.history.Load(ctx, t.host, t.conn, last.ID)
	if err != nil || !captures.HidesColumnIn(t.settings, before) {
		return err
	}

	if last, err = t.firstInLog(ctx, []offsets.Anchor{last}); err != nil {
		return err
	}
	if last.ID == "" || t.conn.Order.IsBefore(t.offset.Position, last.Position) {
		return captures.CheckVanishedColumns(t.settings, before, now)
	}

	skipped, err := t.conn.ChangesBetween(ctx, last.Position, t.offset.Position)
	if server.IsDamage(err) {
		return captures.CheckVanishedColumns(t.settings, before, now)
	}
	if err != nil {
		return err
	}

	replay := t.tables.WithCatalog(before)
	for _, statement := range skipped {
		definitions := replay.DefinitionsOf(statement)
		changes, _ := before.Apply(statement) // as in the stream, its tables are forgotten if it fails
		ancestries, err := replay.FollowStatement(statement, definitions, changes)
		if err != nil {
			return err
		}
		now.PutAncestries(ancestries...)
	}
	return nil
}
