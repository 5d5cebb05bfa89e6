package replicatest

import (
	"bytes"
	"context"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// steadyColumns is the number of the first columns that the source of a way back never alters. The check of transactions
// compares only those, since an old table may get a column earlier or later than its rows.
const steadyColumns = 2

// beginWayBack ends the first loads, and opens a task that takes the tables for those of a way back.
func (w *worker) beginWayBack() {
	w.settle()
	w.oldNames = map[*sourceTable]string{}
	for _, table := range w.source.tables {
		w.oldNames[table] = w.statusOf(table.topic()).Table
	}
	w.close()

	c := w.source.commits
	w.source.isWayBack, c.states, c.seen = true, nil, 0
	w.open()
	w.sendBarrier()
}

// Inspect marks the states of a way back, as attaching their tables would have done.
func (f *faultyTarget) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	exists, state, err := f.Target.Inspect(ctx, name)
	if f.w.source.isWayBack {
		state.Data = bytes.Replace(state.Data, []byte("{"), []byte(`{"fallback":true,`), 1)
	}
	return exists, state, err
}

// asksForResync reports whether a table of the way back waits for its user.
func asksForResync(status connectapi.TableStatus) bool {
	return strings.Contains(status.Cause, "it needs a resync")
}

// migrate adds, drops or renames a column of a way back, or loses some changes.
func (s *source) migrate(t *sourceTable) {
	h, last := streamformat.Header{Kind: streamformat.Describe}, len(t.columns)-1
	switch n := s.random.IntN(5); {
	case n == 0:
		t.rows, h.Kind, h.Reason = t.rows[len(t.rows)/2:], streamformat.Invalid, "changes are lost"
	case n == 1 || last < steadyColumns:
		t.columns = append(t.columns, s.newColumn(text))
	case n == 2:
		t.columns = t.columns[:last]
	default:
		t.columns[last].name = s.unique("c")
	}

	s.announce(t, h, "%s %v", h.Kind, t.columns)
	s.storeOffset()
	if t.endedLoad = nil; t.load != nil {
		s.beginRanges(t, []string{targetName})
	}
}

// steadyTexts returns the steady columns of some rows of a table, like [textsOf].
func (t *sourceTable) steadyTexts(rows []Row) []string {
	return textsOf(rows, t.names()[:steadyColumns], false)
}
