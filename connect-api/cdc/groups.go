package cdc

import (
	"context"

	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// GroupReader is a [RangeSession] that can read many small tables in a few round trips.
type GroupReader interface {
	// ReadGroup does the work of Open, Begin, Read and End for whole tables, and keeps at most [ChunkBytes] of their rows in
	// memory. It returns a scan of those rows for each table, or nil for a table that it leaves to the usual methods. It may
	// only read a table with isExact if its place is like that of BeginExact. After an error, each table is read alone.
	ReadGroup(ctx context.Context, tables []RangeTable, isExact []bool) ([]Scan, Place, error)
}

// ReadGroup implements [tableread.GroupSession].
func (s rangeSession) ReadGroup(
	ctx context.Context, specs []tableread.RangeSpec, isExact []bool,
) ([]*tableread.OpenTables, error) {
	reader, canGroup := s.RangeSession.(GroupReader)
	if !canGroup {
		return nil, nil
	}

	tableOf := func(spec tableread.RangeSpec) RangeTable { return rangeTableOf(&spec, &spec.Members[0]) }
	scans, place, err := reader.ReadGroup(ctx, convertAll(specs, tableOf), isExact)
	return convertAll(scans, func(scan Scan) *tableread.OpenTables {
		if scan == nil {
			return nil
		}
		return &tableread.OpenTables{
			Scans:      []tableread.RangeScan{RangeScan{Scan: scan}.forEngine()},
			IsInMemory: true,
			Begin:      func(context.Context, *load.ReadRequest) (load.Place, error) { return load.Place(place), nil },
		}
	}), err
}
