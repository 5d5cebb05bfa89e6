package replica_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/internal/test/tier"
)

// incrementalReader looks at a table after each step, like an incremental model that runs all the time.
type incrementalReader struct {
	highest string
	seen    map[string]string // the values of the rows, by their keys
}

// read returns the changed rows that the reader would miss.
func (r *incrementalReader) read(t *memoryTable, asksForEqual, mayBeAltered bool) (missed []replicatest.Row) {
	before := r.highest
	for key, row := range t.rows {
		stamp, values := row["_synced_at"], fmt.Sprint(slices.Sorted(maps.Values(row)))
		isFound := stamp > before || asksForEqual && stamp == before
		if stamp != "" && r.seen[key] != values && !isFound && !mayBeAltered {
			missed = append(missed, row)
		}
		r.seen[key], r.highest = values, max(r.highest, stamp)
	}
	return missed
}

func readAfterEachStep(t *testing.T, m *memory) {
	readers := map[replica.Name]*incrementalReader{}
	m.afterStep = func(s *replica.Step) {
		name, state := s.Table.Name, string(s.State.Data)
		if !strings.Contains(state, `"loaded":true`) || m.states[name].Revision == 0 {
			delete(readers, name)
			return
		}
		if readers[name] == nil {
			readers[name] = &incrementalReader{seen: map[string]string{}}
		}

		isAlter := s.From != nil && !strings.Contains(string(m.states[name].Data), `"loading":true`) && len(s.Alterations()) > 0
		if missed := readers[name].read(m.tables[name], !m.traits.HasAtomicWrites, isAlter); missed != nil {
			t.Errorf("a reader of %s who is at %s misses %v", name, readers[name].highest, missed)
		}
	}
}

// The fake clock stands still between pauses, and is behind the stamps after each resync.
//
//tier:slowrace It takes a minute with the race detector.
func TestAnIncrementalReaderMissesNoRow(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for kind, newTarget := range map[string]func(*memory) replica.Target{
		"blocks":   func(m *memory) replica.Target { return spoolingMemory{m} },
		"by key":   func(m *memory) replica.Target { return loadingMemory{m} },
		"indexed":  func(m *memory) replica.Target { return indexingMemory{loadingMemory{m}} },
		"receipts": func(m *memory) replica.Target { return &committingMemory{spoolingMemory: spoolingMemory{m}} },
	} {
		for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			for seed := range *seeds / 4 {
				t.Run(fmt.Sprint(kind, "/", mode, "/", seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						m := newMemory(kind != "by key")
						if m.traits.Stamping = replica.StampsNulls; kind == "by key" {
							m.traits.Stamping = replica.StampsMarkedRows
						}
						readAfterEachStep(t, m)
						target := newTarget(m)

						replicatest.Run(t, seed, replicatest.System{
							Open:        func(*testing.T) replica.Target { return target },
							Read:        m.readStamped,
							Pause:       func() { time.Sleep(time.Millisecond) },
							Mode:        mode,
							HasSyncedAt: true,
						})
					})
				})
			}
		}
	}
}

func (m *memory) readStamped(t *testing.T, name string) []replicatest.Row {
	rows := m.read(t, name)
	if i := slices.IndexFunc(rows, func(row replicatest.Row) bool { return row["_synced_at"] == "" }); i >= 0 {
		t.Errorf("the row %v of %s has no stamp", rows[i], name)
	}
	return rows
}
