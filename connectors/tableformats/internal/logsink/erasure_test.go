package logsink_test

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logsink"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
)

func (l *lake) allFiles() (paths []string) {
	must(l, filepath.WalkDir(l.folder, func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	}))
	return paths
}

func TestAPurgeDeletesVersionsOnlyIfTheyCanHaveTheRow(t *testing.T) {
	forEachVariant(t, func(l *lake) {
		t, ctx, of := l.TB, l.Context(), orders.Table()
		target := &logsink.Replicas{Warehouse: l.warehouse()}
		step := func(revision int64) *replica.Step {
			return &replica.Step{Table: of, State: replica.State{Revision: revision, Data: []byte("{}")}}
		}
		selectionOf := func(id string) *replica.Selection {
			s := &replica.Selection{Table: of, Columns: of.Columns[:1], Values: map[int][]string{0: {id}}}
			s.Selects = func(row *tablescan.Row, _ bool) bool { return string(row.Text(0)) == id }
			return s
		}
		expectPurge := func(id, wantVersions string) {
			t.Helper()
			before := l.allFiles()
			traces, err := target.FindTraces(ctx, selectionOf(id))
			must(t, err)
			must(t, target.Purge(ctx, selectionOf(id)))

			isUntouched := slices.Equal(before, l.allFiles())
			isAsAnnounced := isUntouched == (traces.Versions == "")
			if !isAsAnnounced || isUntouched != (wantVersions == "") || !strings.HasPrefix(traces.Versions, wantVersions) {
				t.Errorf("key %s has the traces %+v, want versions %q; all files stay: %v", id, traces, wantVersions, isUntouched)
			}
		}
		must(t, target.Create(ctx, step(1)))
		for i := range int64(12) { // with a checkpoint
			batch := &replica.Batch{Op: replica.Upsert, Columns: of.Columns, Rows: [][]byte{orders.Row(i), orders.Row(40 + i)}}
			must(t, target.Write(ctx, step(i+2), []*replica.Batch{batch}))
		}
		must(t, target.RewriteWithout(ctx, selectionOf("42")))

		expectPurge("30", "") // within the bounds of files that can be read

		must(t, target.Warehouse.Table("shop/orders").Clean(ctx, time.Now().Add(100*time.Hour)))
		expectPurge("4222", "")
		if l.connector == "delta" {
			expectPurge("42", "versions 10 to ") // its file is gone, but the log from the checkpoint on has the statistics
		} else {
			must(t, target.RewriteWithout(ctx, selectionOf("43")))
			expectPurge("43", "all commits up to 2")
		}
		expectPurge("42", "")
		must(t, target.Close(ctx))
	})
}
