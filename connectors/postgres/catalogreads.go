package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/versions"
)

// The first change of each table in a stream needs the catalog, and the stream waits for that. After a start, all busy tables have
// such a change at once. So when two come in quick succession, the catalog is read for the other tables too. That read only
// serves the transactions that it has seen, since a later one may have altered its table.

const (
	burstInterval   = time.Second
	catalogLifetime = 10 * time.Second
	maxTablesAhead  = 1000
)

// catalogRead is the last read of the catalog for the stream. Each of its tables is used once.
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
	oid, r := table.Relation.OID, &s.catalogs
	described, stored := []uint32{oid, table.described.OID}, append(slices.Clip(partitions), oid)

	if isVisible = r.serves(s.sender.tx.XID, described, stored); !isVisible {
		ahead := s.tablesAhead()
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
	delete(r.definitions, oid)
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
	if time.Since(s.catalogs.at) > burstInterval || s.conn.IsStandby {
		return nil
	}

	for _, table := range s.coverage.Wanted() {
		if s.tables[table.OID] == nil && len(oids) < maxTablesAhead {
			for _, member := range table.WithPartitions() {
				oids = append(oids, member.OID)
			}
		}
	}
	return oids
}

func unionOf(a, b []uint32) []uint32 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
