package mysql

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// maxCheckedAnchors limits the anchors that are looked up in the log on each side of an offset. Each takes a connection.
const maxCheckedAnchors = 200

// rebuildCatalog finds the definitions at an offset that a user has moved, and begins a new history with them.
//
// Definitions are known at the anchors of the history, and at the end of the log, where they are the server's. One of them
// is used only if no statement between there and the offset has changed its table (I3). Other tables stay unknown.
func (t *task) rebuildCatalog(ctx context.Context, anchors []anchor) error {
	t.status.SetWaiting("a search of the log for the definitions of tables at the new offset")
	defer t.status.SetWaiting("")

	if err := t.completeOffset(ctx); err != nil {
		return err
	}
	present, err := t.readDefinitions(ctx, t.offset.position, t.settings.wantsDefinition)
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
	if len(anchors) > 0 {
		if err := t.followSkippedRenames(ctx, anchors[len(anchors)-1], catalog); err != nil {
			return err
		}
	}

	t.log.Info("the offset was moved, so the schema history begins again", "position", t.offset.position.String())
	t.tables.catalog = catalog
	return t.history.beginChain(ctx, catalog)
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
	return t.offset.placeAt(boundary, t.conn)
}

// placeAt sets the position of an offset, and its GTIDs unless it has some.
func (o *offset) placeAt(b server.Boundary, conn *server.Conn) error {
	usesGTIDs, err := conn.UsesGTIDs()
	if err != nil {
		return err
	}

	o.position, o.Fingerprint, o.Server = b.Position, b.Fingerprint, conn.Identity
	o.seconds = cmp.Or(b.Seconds, o.seconds)
	if usesGTIDs && o.gtids == nil {
		o.gtids = b.GTIDs
	}
	return nil
}

// chooseAnchors returns the anchors to take definitions from. Later ones have precedence.
func (t *task) chooseAnchors(ctx context.Context, anchors []anchor, present definitions) ([]anchor, error) {
	var earlier, later []anchor
	slices.SortStableFunc(anchors, func(a, b anchor) int { return t.conn.Order.Compare(a.position, b.position) })
	for _, a := range anchors {
		if t.conn.Order.IsBefore(t.offset.position, a.position) {
			later = append(later, a)
		} else {
			earlier = append(earlier, a)
		}
	}
	slices.Reverse(earlier)

	next, err := t.firstInLog(ctx, later)
	if err != nil || next.id == "" && present.isComplete {
		return nil, err
	}
	previous, err := t.firstInLog(ctx, earlier)
	if err != nil {
		return nil, err
	}

	var movedFrom anchor
	if t.conn.Order.IsBefore(t.offset.movedFrom.position, t.offset.position) {
		if movedFrom, err = t.firstInLog(ctx, []anchor{t.offset.movedFrom}); err != nil {
			return nil, err
		}
	}

	// The previous anchor may be days away, so the log is not read from there if another has the same definitions.
	if previous.id == next.id || previous.id == movedFrom.id {
		previous = anchor{}
	}
	return slices.DeleteFunc([]anchor{next, movedFrom, previous}, func(a anchor) bool { return a.id == "" }), nil
}

// firstInLog returns the first anchor that belongs to the server's present log, or the zero value. Others are purged, or
// from before a failover or a reset.
func (t *task) firstInLog(ctx context.Context, anchors []anchor) (anchor, error) {
	files, err := t.conn.LogFiles()
	if err != nil {
		return anchor{}, err
	}

	for _, a := range anchors[:min(len(anchors), maxCheckedAnchors)] {
		file := a.position.File
		hasAnchor := func(end binlog.Position) bool { return end.File == file && a.position.Pos <= end.Pos }
		if a.fingerprint.Start == 0 || !slices.ContainsFunc(files, hasAnchor) {
			continue
		}

		found, err := t.conn.FingerprintAt(ctx, binlog.Position{File: file, Pos: a.fingerprint.Start})
		if err != nil || found == a.fingerprint {
			return a, err
		}
	}
	return anchor{}, nil
}

// copyUnchanged puts those definitions of an anchor into a catalog that are the same at the offset.
func (t *task) copyUnchanged(ctx context.Context, a anchor, into *schema.Catalog) error {
	known, err := t.history.load(ctx, t.host, t.conn, a.id)
	if errors.Is(err, errHistoryLost) {
		return nil
	}
	if err != nil {
		return err
	}

	from, to := a.position, t.offset.position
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
