package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// PrepareSnapshot implements [cdc.SnapshotSharer].
func (s *stream) PrepareSnapshot(oids []uint32) cdc.ShareFunc {
	conn, log := s.conn, s.Place().Log
	var tables []*server.Table
	for _, oid := range oids {
		for _, t := range cmp.Or(s.coverage.Table(oid), &server.Table{OID: oid}).WithPartitions() {
			tables = append(tables, &server.Table{OID: t.OID})
		}
	}

	return func(ctx context.Context) (name string, place cdc.Place, err error) {
		holder := &rangeSession{}
		if holder.conn, err = conn.Sibling(ctx); err != nil {
			return "", place, err
		}
		defer func() { context.AfterFunc(ctx, holder.Close) }() // only after the return, since a session is not safe for concurrent use

		position, err := holder.beginExact(ctx, tables)
		if err == nil {
			name, err = holder.conn.ShareSnapshot()
		}
		return name, cdc.Place{Log: log, Offset: uint64(position)}, err
	}
}

// BeginIn implements [cdc.SnapshotImporter].
func (s *rangeSession) BeginIn(_ context.Context, snapshot string, opened cdc.RangeScan) error {
	err := s.conn.BeginInSnapshot(snapshot, server.LockTimeout)
	if err != nil && !s.conn.IsBroken() {
		return fmt.Errorf("%w: %w", cdc.ErrSnapshotLost, err)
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
		return fmt.Errorf("%w: %w", cdc.ErrSnapshotLost, err)
	}
	return scan.explain(err)
}
