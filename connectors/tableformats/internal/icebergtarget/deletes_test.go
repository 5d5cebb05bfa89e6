package icebergtarget_test

import (
	"fmt"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The deletes come while the index lacks the files, and each file has a seventh of its rows deleted.
func TestFilesWithManyDeletesAreRewrittenOneAtATime(t *testing.T) {
	tier.In(t, tier.Full)
	const loaded, deleted = 700_000, 100_000
	p := newPartitioned(t, inFolder(t), "truncate(id, 1000000)", tableWith())
	var ids []int64
	deletes := &replica.Batch{Op: replica.Delete, Columns: p.table.Columns, Schema: p.table.Schema}
	for i := range int64(loaded) {
		id := 1_000_000*(1+i%2) + i
		if ids = append(ids, id); i%7 == 0 {
			deletes.Rows = append(deletes.Rows, connectapi.AppendInt(nil, id))
		}
	}
	must(t, p.commitRanges(p.table, false, p.writeRange(p.table, ids...)))
	must(t, p.step(p.table, func(s *replica.Step) error { return p.target.Write(t.Context(), s, []*replica.Batch{deletes}) }))

	var left []int64
	for range 3 {
		left = append(left, p.load().Total("total-position-deletes"))
		_, err := upkeep.Compact(t.Context(), p.load(), upkeep.Options{MaxBytes: 1 << 30})
		must(t, err)
	}

	if rows := p.load().Total("total-records"); fmt.Sprint(left) != "[100000 50000 0]" || rows != 1+loaded-deleted {
		t.Errorf("the table had %v position deletes before each compaction, and has %d rows", left, rows)
	}
}
