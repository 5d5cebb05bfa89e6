package icebergtarget_test

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	icebergtable "github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func (p *partitioned) tag(name string, keep time.Duration) {
	p.t.Helper()
	must(p.t, p.step(p.table, func(s *replica.Step) error {
		s.Moment = name
		return p.target.Write(p.t.Context(), s, nil)
	}))
	must(p.t, p.target.SetTag(p.t.Context(), p.table.Name, replica.Tag{Name: name, Moment: name, Keep: keep}))
}

func TestMaintenanceKeepsATagUntilItsTimeHasPassed(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "", tableWith())
	p.tag("long", time.Hour)
	p.tag("short", time.Millisecond)
	must(t, p.write(p.table, 2))
	must(t, p.load().Alter(t.Context(), nil, map[string]string{icebergtable.MaxSnapshotAgeMsKey: "1"}))

	testenv.Eventually(t, time.Minute, "only the newest snapshot and one tag are left", func() bool {
		must(t, p.target.ExpireVersions(t.Context(), p.table))
		return len(p.load().Metadata().Snapshots()) == 2
	})

	err := p.target.SetTag(t.Context(), p.table.Name, replica.Tag{Name: "again", Moment: "short"})
	if tags := p.load().Tags(); len(tags) != 1 || tags["long"] == "" || !errors.Is(err, replica.ErrNoVersion) {
		t.Errorf("the tags are %v, and tagging an expired snapshot returns %v", tags, err)
	}
}

func TestAPurgeRemovesOrphansAndOnlyTheSnapshotsWithTheRow(t *testing.T) {
	ctx, p := t.Context(), newPartitioned(t, inFolder(t), "bucket(id, 2)", tableWith())
	p.tag("before", time.Hour)
	must(t, p.write(p.table, 2, 3, 4, 42))
	must(t, p.write(p.table, 3, 42))
	p.tag("after", time.Hour)
	p.writeRange(p.table, 42)
	cutOff := tables.LocalFolder(p.load().Location()) + "/data/" + p.load().FilePrefix() + "cut.parquet"
	must(t, os.WriteFile(cutOff, []byte("PAR1 42"), 0o600))
	s := &replica.Selection{Table: p.table, Columns: p.table.Columns}
	s.Selects = func(row *tablescan.Row, _ bool) bool { return string(row.Text(0)) == "42" }

	if traces, err := p.target.FindTraces(ctx, s); err != nil || traces.Files != 3 || len(traces.Tags) != 1 {
		t.Errorf("at first, the traces are %+v, %v", traces, err)
	}
	must(t, p.target.RewriteWithout(ctx, s))
	if err := p.target.Purge(ctx, s); err == nil || !strings.Contains(err.Error(), "after") {
		t.Errorf("with a tag in its way, the purge returns %v", err)
	}
	must(t, p.target.RemoveTag(ctx, p.table.Name, "after"))
	must(t, p.target.Purge(ctx, s))
	must(t, p.write(p.table, 2, 4))

	if traces, err := p.target.FindTraces(ctx, s); err != nil || traces.Files != 0 {
		t.Errorf("in the end, the traces are %+v, %v", traces, err)
	}
	if _, err := os.Stat(cutOff); err == nil || p.load().Tags()["before"] == "" || len(read(t, p.load())) != 4 {
		t.Errorf("the orphan gives %v, the tags are %v, and the rows %v", err, p.load().Tags(), read(t, p.load()))
	}
}

func TestAPurgeLeavesATableAloneThatCannotHaveTheRow(t *testing.T) {
	ctx, p := t.Context(), newPartitioned(t, inFolder(t), "", tableWith())
	selectionOf := func(id string) *replica.Selection {
		s := &replica.Selection{Table: p.table, Columns: p.table.Columns, Values: map[int][]string{0: {id}}}
		s.Selects = func(row *tablescan.Row, _ bool) bool { return string(row.Text(0)) == id }
		return s
	}
	must(t, p.write(p.table, 2, 42))
	must(t, p.target.RewriteWithout(ctx, selectionOf("42")))
	must(t, p.load().Alter(ctx, nil, map[string]string{icebergtable.MaxSnapshotAgeMsKey: "1"}))
	testenv.Eventually(t, time.Minute, "only the bounds of the rewritten file are left", func() bool {
		must(t, p.target.ExpireVersions(ctx, p.table))
		return len(p.load().Metadata().Snapshots()) == 1
	})

	for _, c := range []struct{ id, want string }{{"4222", ""}, {"42", "1 of its 1 snapshots"}, {"42", ""}} {
		before := p.load().MetadataLocation()
		traces, err := p.target.FindTraces(ctx, selectionOf(c.id))
		must(t, err)
		must(t, p.target.Purge(ctx, selectionOf(c.id)))

		versions, _, _ := strings.Cut(traces.Versions, ",")
		if isUntouched := p.load().MetadataLocation() == before; versions != c.want || isUntouched != (c.want == "") {
			t.Errorf("key %s has the traces %+v, want versions %q; the table is untouched: %v", c.id, traces, c.want, isUntouched)
		}
	}
}
