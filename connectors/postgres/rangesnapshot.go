package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// PrepareSnapshot implements [sourcedb.SnapshotSharer].
func (s *stream) PrepareSnapshot(oids []uint32) sourcedb.ShareFunc {
	conn, log := s.conn, s.Place().Log
	var tables []*server.Table
	for _, oid := range oids {
		for _, t := range cmp.Or(s.coverage.Table(oid), &server.Table{OID: oid}).WithPartitions() {
			tables = append(tables, &server.Table{OID: t.OID})
		}
	}

	return func(ctx context.Context) (name string, place sourcedb.Place, err error) {
		holder := &rangeSession{}
		if holder.conn, err = conn.Sibling(ctx); err != nil {
			return "", place, err
		}
		defer func() { context.AfterFunc(ctx, holder.Close) }() // only after the return, since a session is not safe for concurrent use

		position, err := holder.beginExact(ctx, tables)
		if err == nil {
			name, err = holder.conn.ShareSnapshot()
		}
		return name, sourcedb.Place{Log: log, Offset: uint64(position)}, err
	}
}

// BeginIn implements [sourcedb.SnapshotImporter].
func (s *rangeSession) BeginIn(_ context.Context, snapshot string, opened sourcedb.RangeScan) error {
	err := s.conn.BeginInSnapshot(snapshot, server.LockTimeout)
	if err != nil && !s.conn.IsBroken() {
		return fmt.Errorf("%w: %w", sourcedb.ErrSnapshotLost, err)
	} else if err != nil {
		return err
	}

	scan := opened.Scan.(*rangeScan)
	if scan.plannedIn == snapshot {
		err = scan.hold()
	} else { // the chunker has to know the files that the snapshot has
		err, scan.plannedIn = scan.holdAsItIs(), snapshot
	}
	if errors.Is(err, server.ErrTableChanged) {
		return fmt.Errorf("%w: %w", sourcedb.ErrSnapshotLost, err)
	}
	return scan.explain(err)
}
