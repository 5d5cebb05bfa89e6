package keyhash

import (
	"errors"
	"fmt"
	"testing"
)

func TestLoadedRowsAreKnownAfterARestart(t *testing.T) {
	const keyBytes, rowsPerBatch = 2000, 500
	folder, l := t.TempDir(), Load{Generation: 1, Receivers: []string{"lake"}}
	s, rows := openAt(t, folder, Position{}), map[string]uint64{}
	p := s.Begin("orders")
	p.BeginFirstLoad(l, 1)
	must(t, p.SetNote(nil))
	p.Close()

	var last string
	for len(rows)*keyBytes < sortBytes*5/4 {
		b := Batch{Load: l}
		for range rowsPerBatch {
			last = fmt.Sprintf("%-*d", keyBytes, len(rows))
			rows[last] = uint64(len(rows) + 1)
			b.Rows = append(b.Rows, Row{[]byte(last), rows[last]})
		}
		must(t, s.Add(t.Context(), "orders", b))
	}
	must(t, errors.Join(s.Advance(), s.Close()))
	s = openAt(t, folder, s.Position())
	defer func() { must(t, s.Close()) }()

	rows[last]++
	if changes := differences(t, s, rows); len(changes) != 1 || changes[last] != rows[last] {
		t.Errorf("%d rows differ, want only the last one", len(changes))
	}
}
