package tableread

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/load"
)

// openTables are the tables that one transaction of a [sourcedb.RangeSession] reads together.
type openTables struct {
	scans []sourcedb.RangeScan // one for each

	// A [sourcedb.GroupReader] has read the tables into memory at the place readAt, and their transaction has ended.
	isInMemory bool
	readAt     sourcedb.Place
}

// openMembers opens some tables of the present spec in the session.
func (r *RangeReader) openMembers(ctx context.Context, members []*rangeMember) (*openTables, error) {
	tables := &openTables{}
	for _, m := range members {
		scan, err := r.session.Open(ctx, r.spec.tableOf(&m.Member))
		if err == nil {
			err = m.restrict(scan.Scan)
		}
		if err != nil {
			return nil, err
		}
		tables.scans = append(tables.scans, scan)
	}
	return tables, nil
}

// tableOf describes one of the spec's members to the source.
func (s *RangeSpec) tableOf(m *Member) sourcedb.RangeTable {
	return sourcedb.RangeTable{Version: m.Version(), Place: s.Place, Details: m.Details, IsJoined: s.Joined != nil}
}

// restrict has the database leave out the rows that the member's filter or its scope excludes.
func (m *Member) restrict(scan sourcedb.Scan) error {
	if narrower, canNarrow := scan.(sourcedb.Narrower); canNarrow && m.Projection != nil {
		if condition := m.Projection.Prefilter(&m.Table, narrower.Dialect()); condition != "" {
			if err := narrower.Narrow(condition); err != nil {
				return err
			}
		}
	}
	if !m.HasBounds() {
		return nil
	}

	confiner, canConfine := scan.(sourcedb.Confiner)
	if !canConfine {
		return &sourcedb.RangeError{Err: errors.New("its plugin can't read single partitions")}
	}
	confiner.Confine(m.Bounds(confiner.Dialect(), confiner.QuoteName))
	return nil
}

// begin begins the transaction for the range, and returns the place that the stream has to pass.
func (r *rangeRead) begin(ctx context.Context, tables *openTables) (sourcedb.Place, error) {
	snapshot := r.request.Snapshot
	switch importer, canImport := r.session.(sourcedb.SnapshotImporter); {
	case tables.isInMemory:
		return tables.readAt, nil
	case r.request.Range.Member == load.AllMembers:
		return r.session.BeginExact(ctx, tables.scans)
	case snapshot.Name == "":
		return r.session.Begin(ctx, tables.scans[0])
	case canImport:
		return snapshot.Place, importer.BeginIn(ctx, snapshot.Name, tables.scans[0])
	}
	return sourcedb.Place{}, sourcedb.ErrSnapshotLost
}

// classify returns what an error of the database means for a load.
func (r *RangeReader) classify(err error) *load.Failure {
	if failed, ok := errors.AsType[*sourcedb.RangeError](err); ok {
		f := load.Fail(load.SourceFailed, err)
		f.Statement, f.Detail = failed.Statement, failed.Detail
		return f
	}

	switch class := r.session.Classify(err); {
	case class == sourcedb.Outdated:
		return load.Fail(load.SourceChanged, err)
	case class != sourcedb.Fatal, errors.Is(err, sourcedb.ErrOtherLog), r.ctx.Err() != nil:
		return load.Fail(load.SourceAway, err)
	}
	return load.Fail(load.SourceFailed, err)
}
