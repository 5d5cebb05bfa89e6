package polling

import (
	"context"
	"iter"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// groupSession is a [Session] that saves round trips when it works on many tables.
type groupSession interface {
	// DescribeAhead yields the objects, and reads what Describe needs for many of them at once. Describe may use that only
	// within the loop. The loop goes on if the session breaks or is closed.
	DescribeAhead(ctx context.Context, objects []Object) iter.Seq2[int, Object]

	// FetchTables is like [sourcedb.GroupReader.ReadGroup] for the scans of tables that Describe has returned. Some may be nil.
	FetchTables(ctx context.Context, scans []sourcedb.Scan) ([]sourcedb.Scan, error)
}

// eachToDescribe yields the objects for a loop that describes them.
func eachToDescribe(ctx context.Context, session Session, objects []Object) iter.Seq2[int, Object] {
	if grouping, canGroup := session.(groupSession); canGroup {
		return grouping.DescribeAhead(ctx, objects)
	}
	return slices.All(objects)
}

// ReadGroup implements [sourcedb.GroupReader] for a copy. It leaves out views and queries, whose sizes are unknown.
func (s *rangeSession) ReadGroup(ctx context.Context, tables []sourcedb.RangeTable, _ []bool) (_ []sourcedb.Scan, none sourcedb.Place, _ error) {
	if !s.system.isCopy() {
		return nil, none, nil
	}

	objects := make([]Object, len(tables))
	for i, t := range tables {
		var err error
		if objects[i], err = s.connectFor(t); err != nil {
			return nil, none, err
		}
	}
	session, canGroup := s.session.(groupSession)
	if !canGroup {
		return nil, none, nil
	}

	scans := make([]sourcedb.Scan, len(tables))
	for i, o := range session.DescribeAhead(ctx, objects) {
		if o.IsView || o.SQL != "" || tables[i].IsJoined {
			continue
		}
		opened, err := describeAs(ctx, s.session, o, noteOf(tables[i].Version).Shape)
		if err != nil {
			return nil, none, err
		}
		scans[i] = opened.Scan
	}

	fetched, err := session.FetchTables(ctx, scans)
	return fetched, s.place, err
}
