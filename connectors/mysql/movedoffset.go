package mysql

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/history"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// maxCheckedAnchors limits the anchors that are looked up in the log on each side of an offset. Each takes a connection.
const maxCheckedAnchors = 200

// rebuildCatalog finds the definitions at an offset that a user has moved, and begins a new history with them.
//
// Definitions are known at the anchors of the history, and at the end of the log, where they are the server's. One of them
// is used only if no statement between there and the offset has changed its table (I3). Other tables stay unknown.
func (t *task) rebuildCatalog(ctx context.Context, anchors []offsets.Anchor) error {
	defer t.status.ShowWork("searching the binlog for the definitions of tables at the new offset")()

	if err := t.completeOffset(ctx); err != nil {
		return err
	}
	present, err := t.readDefinitions(ctx, t.offset.Position, t.settings.WantsDefinition)
	if err != nil {
		return err
	}
	if present.ancestries, err = t.earlierAncestries(ctx); err != nil {
		return err
	}
	chosen, err := t.chooseAnchors(ctx, slices.Clone(anchors), present)
	if err != nil {
		return err
	}

	catalog := present.catalog(t.conn.Dialect)
	for _, a := range chosen {
		if err := t.copyUnchanged(ctx, a, catalog); err != nil {
			return err
		}
	}
	err = history.ErrLost
	if len(anchors) > 0 {
		err = t.followSkippedRenames(ctx, anchors[len(anchors)-1], catalog)
	}
	if errors.Is(err, history.ErrLost) {
		err = t.checkHidingPatterns(present, catalog)
	}
	if err != nil {
		return err
	}

	t.log.Info("the offset was moved, so the schema history begins again", "position", t.offset.Position.String())
	t.tables.Catalog = catalog
	return t.history.BeginChain(ctx, catalog)
}

// completeOffset adds what a user's offset lacks to survive a failover, and to notice a reset of the log.
func (t *task) completeOffset(ctx context.Context) error {
	request, err := t.locateOffset(ctx)
	if err == nil && request.After != nil {
		request.From, err = t.conn.PositionAfter(ctx, request.After)
	}
	if err != nil {
		return err
	}

	boundary, err := t.conn.BoundaryAt(ctx, request.From)
	if err != nil {
		return err
	}
	return t.offset.PlaceAt(boundary, t.conn)
}

// chooseAnchors returns the anchors to take definitions from. Later ones have precedence.
func (t *task) chooseAnchors(ctx context.Context, anchors []offsets.Anchor, present definitions) ([]offsets.Anchor, error) {
	var earlier, later []offsets.Anchor
	slices.SortStableFunc(anchors, func(a, b offsets.Anchor) int { return t.conn.Order.Compare(a.Position, b.Position) })
	for _, a := range anchors {
		if t.conn.Order.IsBefore(t.offset.Position, a.Position) {
			later = append(later, a)
		} else {
			earlier = append(earlier, a)
		}
	}
	slices.Reverse(earlier)

	next, err := t.firstInLog(ctx, later)
	if err != nil || next.ID == "" && present.isComplete {
		return nil, err
	}
	previous, err := t.firstInLog(ctx, earlier)
	if err != nil {
		return nil, err
	}

	var movedFrom offsets.Anchor
	if t.conn.Order.IsBefore(t.offset.MovedFrom.Position, t.offset.Position) {
		if movedFrom, err = t.firstInLog(ctx, []offsets.Anchor{t.offset.MovedFrom}); err != nil {
			return nil, err
		}
	}

	// The previous anchor may be days away, so the log is not read from there if another has the same definitions.
	if previous.ID == next.ID || previous.ID == movedFrom.ID {
		previous = offsets.Anchor{}
	}
	return slices.DeleteFunc([]offsets.Anchor{next, movedFrom, previous}, func(a offsets.Anchor) bool { return a.ID == "" }), nil
}

// firstInLog returns the first anchor that belongs to the server's present log, or the zero value. Others are purged, or
// from before a failover or a reset.
func (t *task) firstInLog(ctx context.Context, anchors []offsets.Anchor) (offsets.Anchor, error) {
	files, err := t.conn.LogFiles()
	if err != nil {
		return offsets.Anchor{}, err
	}

	for _, a := range anchors[:min(len(anchors), maxCheckedAnchors)] {
		file := a.Position.File
		hasAnchor := func(end binlog.Position) bool { return end.File == file && a.Position.Pos <= end.Pos }
		if a.Fingerprint.Start == 0 || !slices.ContainsFunc(files, hasAnchor) {
			continue
		}

		found, err := t.conn.FingerprintAt(ctx, binlog.Position{File: file, Pos: a.Fingerprint.Start})
		if err != nil || found == a.Fingerprint {
			return a, err
		}
	}
	return offsets.Anchor{}, nil
}

// copyUnchanged puts those definitions of an anchor into a catalog that are the same at the offset.
func (t *task) copyUnchanged(ctx context.Context, a offsets.Anchor, into *schema.Catalog) error {
	known, err := t.history.Load(ctx, t.host, t.conn, a.ID)
	if errors.Is(err, history.ErrLost) {
		return nil
	}
	if err != nil {
		return err
	}

	from, to := a.Position, t.offset.Position
	if t.conn.Order.IsBefore(to, from) {
		from, to = to, from
	}
	changes, err := t.conn.ChangesBetween(ctx, from, to)
	if err != nil {
		return err
	}

	for name, charset := range known.Databases() {
		if !changes.AffectDatabase(name) {
			into.SetDatabase(name, charset)
		}
	}
	for _, table := range known.Tables() {
		if !changes.Affect(table.ID) {
			into.Put(table)
		}
	}
	return nil
}
