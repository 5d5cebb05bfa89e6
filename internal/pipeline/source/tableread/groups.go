package tableread

import (
	"context"
	"encoding/json"

	"github.com/penstockio/penstock/internal/pipeline/load"
)

// GroupSession is a [RangeSession] that may be able to fetch many small tables at once.
type GroupSession interface {
	// ReadGroup gets specs with one member each. It returns tables in memory, and nil for the tables that it leaves out.
	ReadGroup(ctx context.Context, specs []RangeSpec, isExact []bool) ([]*OpenTables, error)
}

// ReadAhead implements [load.GroupReader].
func (r *RangeReader) ReadAhead(ctx context.Context, requests []load.ReadRequest) ([]bool, error) {
	r.specID, r.ahead = 0, map[int64]*OpenTables{}
	isAhead, specs := make([]bool, len(requests)), make([]RangeSpec, len(requests))
	isExact := make([]bool, len(requests))
	for i, request := range requests {
		isExact[i] = request.Range.Member == load.AllMembers
		if err := json.Unmarshal(request.Spec, &specs[i]); err != nil || len(specs[i].Members) != 1 {
			return isAhead, err
		}
	}

	err := r.connect()
	session, canGroup := r.session.(GroupSession)
	if !canGroup {
		return isAhead, err
	}
	tables, err := session.ReadGroup(ctx, specs, isExact)
	if err != nil {
		r.disconnect()
		return nil, err
	}

	for i, t := range tables {
		r.ahead[requests[i].SpecID], isAhead[i] = t, t != nil
	}
	return isAhead, nil
}
