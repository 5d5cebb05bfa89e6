package upkeep

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// Options limit the upkeep.
type Options struct {
	MaxBytes  int64         // see Compact
	OrphanAge time.Duration // see RemoveOrphans; 0: they are not searched for
	Urgency   Urgency
}

// Urgency says which files a compaction takes.
type Urgency int

// The urgencies.
const (
	Routine Urgency = iota // all that are worth it
	Urgent                 // those that slow queries down noticeably
	Quick                  // only the tiny files of crowded partitions
)

// Result says what the upkeep has done.
type Result struct {
	Compaction
	ExpiredSnapshots, RemovedOrphans int
}

func (r Result) String() string {
	return fmt.Sprintf("replaced %d files by %d with %d bytes, expired %d snapshots, removed %d orphans",
		r.RemovedFiles, r.AddedFiles, r.WrittenBytes, r.ExpiredSnapshots, r.RemovedOrphans)
}

// Run does the upkeep that a table needs. Unless it is a routine, it does nothing if no file is to be compacted. After an error,
// the result has what was done before.
func Run(ctx context.Context, t *tables.Table, o Options) (r Result, err error) {
	compaction, err := Compact(ctx, t, o)
	if err != nil || o.Urgency != Routine && compaction.RemovedFiles == 0 {
		return r, err
	}
	r.Compaction = compaction

	if compaction.RemovedFiles == 0 { // otherwise its commit has done that
		if err := t.RepairBounds(ctx); err != nil {
			return r, err
		}
	}

	if r.ExpiredSnapshots, err = ExpireSnapshots(ctx, t); err != nil || o.OrphanAge == 0 {
		return r, err
	}
	r.RemovedOrphans, err = RemoveOrphans(ctx, t, o.OrphanAge)
	return r, err
}
