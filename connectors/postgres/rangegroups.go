package postgres

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// These limit the size on disk of a table in a group, and of all its tables.
const maxGroupedBytes, maxGroupBytes = 512 << 10, cdc.ChunkBytes / 2

// groupSession is the [sourcedb.GroupReader].
type groupSession struct{ *rangeSession }

// groupedScan is the [sourcedb.Scan] of a table whose rows are in memory.
type groupedScan struct {
	server.WholeTable
	scan    *rangeScan
	index   int // in its group
	isExact bool
}

// groupSnapshot is the snapshot of a group.
type groupSnapshot struct {
	placedSnapshot
	flushTime time.Duration
	writers   []uint32 // of the group's tables, just before the snapshot
	isExact   bool     // see beginInQuietMoment
}

// ReadGroup implements [sourcedb.GroupReader].
func (s groupSession) ReadGroup(
	ctx context.Context, described []sourcedb.RangeTable, isExact []bool,
) (_ []sourcedb.Scan, none sourcedb.Place, _ error) {
	var group []*groupedScan
	for i, t := range described {
		if scan, err := s.newScan(t); err == nil && scan.mayJoinGroup() {
			group = append(group, &groupedScan{server.WholeTable{Table: scan.table}, scan, i, isExact[i]})
		}
	}
	if len(group) == 0 {
		return nil, none, nil
	}

	const exactAttempts = 4
	snapshot, err := s.beginGroup(tablesOf(group))
	for i := 1; i < exactAttempts && err == nil && !snapshot.isExact && slices.Contains(isExact, true); i++ {
		if err = s.End(); err == nil {
			snapshot, err = s.beginGroup(tablesOf(group))
		}
	}
	if err == nil {
		err = s.fetch(slices.DeleteFunc(slices.Clone(group), snapshot.misses))
	}
	if err = cmp.Or(err, s.End()); err != nil {
		return nil, none, err
	}

	scans, needsFlush := make([]sourcedb.Scan, len(described)), false
	for _, g := range group {
		if g.IsRead {
			scans[g.index], needsFlush = g, needsFlush || g.isExact
		}
	}
	if needsFlush {
		snapshot.position, err = s.awaitFlush(ctx, snapshot.placedSnapshot, snapshot.flushTime)
	}
	return scans, group[0].scan.placeOf(snapshot.position), err
}

// mayJoinGroup reports whether a table can be read without queries of its own.
func (s *rangeScan) mayJoinGroup() bool {
	isPlain := !s.table.IsPartitioned && !s.table.IsHypertable && s.details.Filter == 0 && !s.described.IsJoined
	return isPlain && !s.conn.IsStandby && s.conn.Charset == nil && s.session.settings.SnapshotChunkRows == 0
}

func tablesOf(group []*groupedScan) (tables []*server.Table) {
	for _, g := range group {
		tables = append(tables, g.Table)
	}
	return tables
}

// beginGroup begins a transaction that holds some tables.
func (s groupSession) beginGroup(tables []*server.Table) (g groupSnapshot, _ error) {
	before, err := s.conn.Visibility()
	if err != nil {
		return g, err
	}
	if g.position, g.flushTime, err = s.conn.UnflushedEnd(); err != nil {
		return g, err
	}
	if g.writers, err = s.conn.WritersOf(tables...); err != nil {
		return g, err
	}
	if g.seen, err = s.conn.BeginHolding(tables); err != nil {
		return g, err
	}

	if g.isExact = len(g.writers) == 0 && g.seen.Equal(before); !g.isExact {
		g.position, _, err = s.conn.UnflushedEnd()
	}
	return g, err
}

// misses reports whether a table needs an exact snapshot and this is none, or has to wait for a transaction (see findAwaited).
func (s groupSnapshot) misses(g *groupedScan) bool {
	isWriting := func(xid uint32) bool { return slices.Contains(s.writers, xid) }
	awaited := slices.Concat(g.scan.details.Streamed, g.scan.details.EarlierWriters)
	return g.isExact && !s.isExact || slices.ContainsFunc(awaited, isWriting)
}

// fetch reads those tables of a group that are small, and have the columns that the stream knows.
func (s groupSession) fetch(group []*groupedScan) error {
	if len(group) == 0 {
		return nil
	}
	sizes, err := s.conn.SizesOf(tablesOf(group))
	if err != nil {
		return err
	}
	definitions, err := s.conn.Definitions(slices.Collect(maps.Keys(sizes))...)
	if err != nil {
		return err
	}

	var wanted []*server.WholeTable
	var total int64
	s.factory.ForgetTypes()
	for _, g := range group {
		d, size := definitions[g.Table.OID], sizes[g.Table.OID]
		if d == nil || size > maxGroupedBytes || total+size > maxGroupBytes {
			continue
		}
		if _, err := g.scan.makeCapture(d); err == nil { // else the table meets its error when it is read alone
			g.Columns, g.Formats = g.scan.capture.Names(), g.scan.capture.Formats()
			wanted, total = append(wanted, &g.WholeTable), total+size
		}
	}
	return s.conn.ReadTables(wanted, cdc.ChunkBytes)
}

func (*groupedScan) NextBound(sourcedb.Chunk, int) (sourcedb.Bound, error) { return nil, nil }

func (g *groupedScan) Read(_ context.Context, _ sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	places := make([]int, len(g.Columns))
	for i := range places {
		places[i] = i
	}

	var row sourcedb.Row
	for _, cells := range g.Rows {
		table, err := g.scan.capture.ReadRow(&row, cells, places, g.Formats != nil)
		if err == nil {
			err = emit(table, &row)
		}
		if err != nil {
			return g.scan.explain(err)
		}
	}
	return nil
}
