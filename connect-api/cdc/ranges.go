package cdc

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// A source that can load tables in ranges, beside its stream, sets [Options.ReadsRanges], declares
// [connectapi.Capabilities.LoadsRanges], and returns [Settings.NewSession] from its OpenScanner. If its task is not the driver
// itself, it also passes on [Driver.Ack]. Its snapshots then only define tables, and their Plan is never called.

// OpenRanges opens a session, which stops its work when ctx ends. The session may run in any process, so it has no task. What it
// reports to the status reaches that of the task.
type OpenRanges func(ctx context.Context, status *Status) (sourcedb.RangeSession, error)

// NewSession returns the session for [connectapi.Source.OpenScanner], in which a worker reads ranges and previews documents.
// openJoin is nil unless the database is a [sourcedb.Joiner].
func (s *Settings) NewSession(openRanges OpenRanges, openJoin sourcedb.OpenJoin) connectapi.Scanner {
	return tableread.NewRangeReader(s.forEngine(), rangeSource{openRanges, NewUnreportedStatus()}, openJoin)
}

// rangeSource is the [tableread.RangeSource].
type rangeSource struct {
	open   OpenRanges
	status *Status
}

func (s rangeSource) Open(ctx context.Context) (sourcedb.RangeSession, error) {
	return s.open(ctx, s.status)
}

func (s rangeSource) Notes() tableread.RangeNotes {
	return tableread.RangeNotes{Conditions: s.status.Conditions(), Counters: s.status.copyCounters()}
}
