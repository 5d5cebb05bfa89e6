package postgres

import (
	"context"
	"iter"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/polling"
)

// DescribeAhead describes many tables in one transaction. After an error, Describe reads each of the others alone.
func (s *polledSession) DescribeAhead(ctx context.Context, objects []polling.Object) iter.Seq2[int, polling.Object] {
	const tablesAtOnce = 256
	return func(yield func(int, polling.Object) bool) {
		defer func() { s.described = nil }()

		for i, o := range objects {
			if i%tablesAtOnce == 0 && s.listOnce(ctx) == nil {
				_ = s.inTransaction(func() error { return s.describeAll(objects[i:min(i+tablesAtOnce, len(objects))]) })
			}
			if !yield(i, o) {
				return
			}
		}
	}
}

// describeAll describes those objects that have their rows in one file. The session must be in a transaction.
func (s *polledSession) describeAll(objects []polling.Object) error {
	var scans []*polledScan
	var oids []uint32
	for _, o := range objects {
		if t := s.tables[o.ID]; t != nil && o.SQL == "" && !t.IsPartitioned && !t.IsHypertable {
			scans, oids = append(scans, s.newPolledScan(o, t)), append(oids, t.OID)
		}
	}
	if len(scans) == 0 {
		return nil
	}

	definitions, err := s.conn.Definitions(oids...)
	if err != nil {
		return err
	}
	files, err := s.conn.FilesOf(oids)
	if err != nil {
		return err
	}

	s.described = map[sourcedb.TableID]*polledScan{}
	for _, scan := range scans {
		if d := definitions[scan.table.OID]; d != nil {
			scan.definition, scan.chunker = d, server.NewChunkerOfFiles(scan.table, d, d.Key, files[scan.table.OID])
			if err := scan.useDefinition(); err != nil {
				return err
			}
			s.described[scan.object.ID] = scan
		}
	}
	return nil
}

// FetchTables is like [groupSession.ReadGroup] in the snapshot of a copy, in which the scans were also described.
func (s *polledSession) FetchTables(_ context.Context, scans []sourcedb.Scan) ([]sourcedb.Scan, error) {
	var group []*groupedScan
	for i, scan := range scans {
		if p, isOpen := scan.(*polledScan); isOpen && p.mayJoinGroup() && !p.needsOriginals {
			whole := server.WholeTable{Table: p.table, Columns: p.capture.Names(), Formats: p.capture.Formats()}
			group = append(group, &groupedScan{WholeTable: whole, scan: &p.rangeScan, index: i})
		}
	}
	if len(group) == 0 || s.snapshot == "" {
		return nil, nil
	}

	err := s.inTransaction(func() error {
		sizes, err := s.conn.HoldUnchanged(tablesOf(group))
		if err != nil {
			return err
		}

		var wanted []*server.WholeTable
		var total int64
		for _, g := range group {
			if size, isUnchanged := sizes[g.Table.OID]; isUnchanged && size <= maxGroupedBytes && total+size <= maxGroupBytes {
				wanted, total = append(wanted, &g.WholeTable), total+size
			}
		}
		return s.conn.ReadTables(wanted, cdc.ChunkBytes)
	})

	fetched := make([]sourcedb.Scan, len(scans))
	for _, g := range group {
		if g.IsRead {
			fetched[g.index] = g
		}
	}
	return fetched, err
}
