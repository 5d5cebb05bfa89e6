package icebergtarget_test

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

func TestATableHasRangesOnlyIfItsFilesAreClusteredByTheKey(t *testing.T) {
	const files, rowsPerFile = 12, 10
	for name, c := range map[string]struct {
		idOf      func(file, row int64) int64
		hasRanges bool
	}{
		"clustered":   {func(file, row int64) int64 { return 100 + file*rowsPerFile + row }, true},
		"overlapping": {func(file, row int64) int64 { return 100 + row*files + file }, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPartitioned(t, inFolder(t), "", tableWith())
			for file := range int64(files) {
				var ids []int64
				for row := range int64(rowsPerFile) {
					ids = append(ids, c.idOf(file, row))
				}
				must(t, p.write(p.table, ids...))
			}

			rows, err := p.target.RangeRows(t.Context(), p.table, 0)
			if must(t, err); (rows > 0) != c.hasRanges {
				t.Fatalf("a range should have %d rows", rows)
			} else if rows == 0 {
				return
			}

			keys, read, within := tablescan.Range{115, 114 + rows}, int64(0), int64(0)
			scope := &replica.Scope{Type: p.table.Columns[0].Type, Values: keys.Values()}
			must(t, p.target.ScanScope(t.Context(), p.table, p.table.Columns, scope, func(row *tablescan.Row) error {
				if read++; keys.Has(row.Text(0)) {
					within++
				}
				return nil
			}))
			if within != rows || read > rows*3/2 {
				t.Errorf("a range of %d rows has read %d, of which %d belong to it", rows, read, within)
			}
		})
	}
}
