package tableread

import (
	"context"
	"encoding/json"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/load"
)

// ReadAhead implements [load.GroupReader].
func (r *RangeReader) ReadAhead(ctx context.Context, requests []load.ReadRequest) ([]bool, error) {
	r.specID, r.ahead = 0, map[int64]*openTables{}
	isAhead, tables := make([]bool, len(requests)), make([]sourcedb.RangeTable, len(requests))
	isExact := make([]bool, len(requests))
	for i, request := range requests {
		isExact[i] = request.Range.Member == load.AllMembers
		var spec RangeSpec
		if err := json.Unmarshal(request.Spec, &spec); err != nil || len(spec.Members) != 1 {
			return isAhead, err
		}
		tables[i] = spec.tableOf(&spec.Members[0])
	}

	err := r.connect()
	session, canGroup := r.session.(sourcedb.GroupReader)
	if !canGroup {
		return isAhead, err
	}
	scans, place, err := session.ReadGroup(ctx, tables, isExact)
	if err != nil {
		r.disconnect()
		return nil, err
	}

	for i, scan := range scans {
		if scan != nil {
			isAhead[i] = true
			r.ahead[requests[i].SpecID] = &openTables{scans: []sourcedb.RangeScan{{Scan: scan}}, isInMemory: true, readAt: place}
		}
	}
	return isAhead, nil
}
