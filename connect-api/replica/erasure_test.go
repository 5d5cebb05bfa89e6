package replica_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests/erasures"
)

// removingMemory is a memory whose past rows can be removed while its task is idle.
type removingMemory struct{ loadingMemory }

var _ interface {
	replica.Loader
	replica.Remover
} = (*removingMemory)(nil)

func (removingMemory) NoteDetails(context.Context, *replica.Table, []replica.Column) error {
	return nil
}

func (removingMemory) CheckColumns(context.Context, *replica.Table, []replica.Column) error {
	return nil
}

func (m removingMemory) Scan(
	_ context.Context, t *replica.Table, columns []replica.Column, _ *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	for _, stored := range m.tables[t.Name].rows {
		var row tablescan.Row
		for _, c := range columns {
			if text, isSet := stored[c.Name]; isSet {
				row.Add(append(row.Buffer(), text...))
			} else {
				row.AddNull()
			}
		}
		if err := emit(&row); err != nil {
			return err
		}
	}
	return nil
}

func (m removingMemory) RemoveRows(_ context.Context, r *replica.Removal) error {
	for _, encoded := range r.Keys.Rows {
		key, _ := decodeRow(r.Keys, encoded)
		delete(m.tables[r.Table.Name].rows, key)
	}
	return nil
}

func TestRowsOfAFormerKeyExpireOnlyWithTheResyncThatHasReplacedThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := removingMemory{loadingMemory{newMemory(true)}}
		p := newHistory(t, m)
		expectAfterExpiry := func(before time.Time, want string) {
			t.Helper()
			stream := erasures.Stream{Topic: "a", Name: replica.Name{Table: "a"}}
			request := erasures.Expiry{Stream: stream, BeforeMillis: before.UnixMilli()}
			found, err := erasures.Expire.Call(t.Context(), replica.NewSession(p.config, m), request)
			if got := eventsOf(m.read(t, "a")); err != nil || got != want {
				t.Errorf("the history has %s, want %s; the expiry gives %+v and %v", got, want, found, err)
			}
		}

		p.key = nil
		p.load("a", 1, 1)
		p.insert("a", 1) // a second row, which the later key would take for a version of the first
		p.run()
		beforeKey := time.Now()

		p.key = []int{0}
		p.load("a", 2, 1)
		p.column = "renamed" // the table has to remember its former key through other schema changes
		p.insert("a", 1)
		p.column = "id"
		p.insert("a", 1)
		p.run()
		p.restart()

		expectAfterExpiry(beforeKey, "r1 c1 t r1 c1 c1")
		expectAfterExpiry(time.Now(), "t c1")
	})
}
