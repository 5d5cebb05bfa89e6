package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
)

// The first change of each table in a stream needs the catalog, and the stream waits for that. After a start, all busy tables have
// such a change at once. So when two come in quick succession, the catalog is read for the other tables too. That read only
// serves the transactions that it has seen, since a later one may have altered its table.
//
// Of thousands of tables, most rest. So they are only read ahead after a number of single reads that would have been saved, in
// proportion to theirs. A first change then costs the same, however many tables there are.

const (
	burstInterval   = time.Second
	catalogLifetime = 10 * time.Second

	freeTablesAhead = 200 // so many are read ahead in any burst
	tablesPerRead   = 50  // so many more cost about as much as a single read
)

// catalogReads are the last reads of the catalog for a stream.
type catalogReads struct {
	single, ahead catalogRead
	avoidable     int // the single reads in a row whose transactions the one before had seen

	wanted   []*server.Table
	wantedOf *publications.Coverage
}

// catalogRead is one read of the catalog. Each of its tables is used once.
type catalogRead struct {
	at          time.Time
	seen        server.Visibility
	definitions map[uint32]*server.Definition
	storage     map[uint32]*server.Storage
}

func (r *catalogRead) serves(xid uint32, described, stored []uint32) bool {
	return time.Since(r.at) < catalogLifetime && r.seen.Has(xid) &&
		!slices.ContainsFunc(described, func(oid uint32) bool { return r.definitions[oid] == nil }) &&
		!slices.ContainsFunc(stored, func(oid uint32) bool { return r.storage[oid] == nil })
}

// readCatalog returns what the catalog says of a replicated table, and reports whether that has seen the present transaction.
// own defines the table that the stream has described, which may be a leaf of it.
func (s *stream) readCatalog(
	ctx context.Context, table *streamedTable, partitions []uint32,
) (c versions.Catalog, own *server.Definition, isVisible bool, err error) {
	oid, r := table.Relation.OID, &s.catalogs.ahead
	described, stored := []uint32{oid, table.described.OID}, append(slices.Clip(partitions), oid)

	if time.Since(r.at) > catalogLifetime { // it may have thousands of definitions
		*r = catalogRead{}
	}
	if isVisible = r.serves(s.sender.tx.XID, described, stored); !isVisible {
		ahead := s.tablesAhead()
		if len(ahead) == 0 {
			r = &s.catalogs.single
		}
		isVisible, err = s.afterCommit(ctx, s.sender.tx.XID, func() error {
			return r.read(s.conn, unionOf(described, ahead), unionOf(stored, ahead))
		})
	}

	c.Definition, own, c.Storage = r.definitions[oid], r.definitions[table.described.OID], r.storage[oid]
	c.Partitions = map[uint32]*server.Storage{}
	for _, partition := range partitions {
		if storage := r.storage[partition]; storage != nil {
			c.Partitions[partition] = storage
		}
	}
	delete(s.catalogs.ahead.definitions, oid)
	return c, own, isVisible, err
}

func (r *catalogRead) read(conn *server.Conn, described, stored []uint32) (err error) {
	*r = catalogRead{}
	if r.seen, err = conn.Visibility(); err != nil {
		return err
	}
	if r.definitions, err = conn.Definitions(described...); err != nil {
		return err
	}

	r.storage, err = conn.StorageOf(stored...)
	r.at = time.Now()
	return err
}

// tablesAhead returns the tables that have had no change yet, if several are likely to follow. A standby can't tell which
// transactions it has seen.
func (s *stream) tablesAhead() (oids []uint32) {
	c := &s.catalogs
	if min(time.Since(c.single.at), time.Since(c.ahead.at)) > burstInterval || s.conn.IsStandby {
		return nil
	}

	if c.single.seen.Has(s.sender.tx.XID) {
		c.avoidable++
	} else {
		c.avoidable = 0
	}
	if c.wantedOf != s.coverage {
		c.wanted, c.wantedOf = s.coverage.Wanted(), s.coverage
	}

	for _, table := range c.wanted {
		if len(oids) > freeTablesAhead+c.avoidable*tablesPerRead {
			return nil
		}
		if s.tables[table.OID] == nil {
			for _, member := range table.WithPartitions() {
				oids = append(oids, member.OID)
			}
		}
	}
	c.avoidable = 0
	return oids
}

func unionOf(a, b []uint32) []uint32 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
