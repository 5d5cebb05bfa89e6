package replicatest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const commitsTopic = "model" + streamformat.CommitsTopicSuffix

// commitLog is what a source adds to its streams for a target that keeps transactions whole.
type commitLog struct {
	next            streamformat.Commit
	stored          int64  // the number of the commit at the last offset
	clock           uint64 // tells apart the records between two transactions
	isInTransaction bool
	lostTopic       string // whose records do not arrive, as before a kill

	states []map[*sourceTable][]string // the rows of all tables after each transaction, see textsOf
	seen   int                         // the index of the state that a reader has last seen
}

// list adds a record to the next commit, and sets its position if it has no changes.
func (s *source) list(t *sourceTable, h *streamformat.Header) {
	c := s.commits
	if h.Commit = c.next.Number; h.Kind != streamformat.Changes {
		c.clock++
		h.Position[2], c.next.HasStatements = c.clock, true
	}

	c.next.Position = h.Position
	c.next.Tables = append(c.next.Tables, streamformat.CommittedTable{Name: t.name, Position: h.Position})
}

// sendCommit sends the next commit. isRepeatable says whether a restart of the source sends it again.
func (s *source) sendCommit(isRepeatable bool) {
	c := s.commits
	c.next.Millis, c.next.IsOpen = time.Now().UnixMilli(), c.isInTransaction
	s.story.add("commit %+v", c.next)
	s.produce(commitsTopic, c.next.Append(nil), isRepeatable)
	c.next = streamformat.Commit{Number: c.next.Number + 1, Previous: c.next.Number, Position: c.next.Position}
	if c.isInTransaction {
		return
	}

	state := map[*sourceTable][]string{}
	for _, t := range s.tables {
		if len(t.versions) == 0 { // it has not been sent yet
			continue
		}
		if state[t] = t.versions[len(t.versions)-1]; s.isWayBack {
			state[t] = t.steadyTexts(t.readAll())
		}
	}
	c.states = append(c.states, state)
}

// renumber returns a record or a commit as a source sends it again after a restart.
func (s *source) renumber(value []byte) []byte {
	next := &s.commits.next
	if !streamformat.IsCommit(value) {
		r, err := streamformat.Decode(value, nil)
		must(s.t, err)
		r.Commit = next.Number
		return r.Append(nil)
	}

	c, err := streamformat.DecodeCommit(value)
	must(s.t, err)
	c.Number, c.Previous, c.MayRepeat = next.Number, next.Previous, true
	c.Millis = time.Now().UnixMilli()
	next.Number, next.Previous = c.Number+1, c.Number
	return c.Append(nil)
}

// transact changes several tables in one transaction. The source may be killed in it, so that the records of one topic are lost.
func (s *source) transact() {
	c := s.commits
	isKilled := s.random.IntN(8) == 0
	if isKilled {
		c.lostTopic = []string{commitsTopic, s.tables[0].topic(), s.tables[1].topic()}[s.random.IntN(3)]
	}

	c.isInTransaction = true
	for range 2 + s.random.IntN(3) {
		s.changeRows(s.tables[s.random.IntN(len(s.tables))])
		if s.random.IntN(4) == 0 {
			s.sendCommit(true)
		}
	}
	c.isInTransaction = false
	s.sendCommit(true)

	if c.lostTopic = ""; isKilled {
		s.repeat()
	}
}

// checkTransactions fails the test unless the mirrors that are streaming have a state that the source has had, and none before
// the last one that a reader has seen. On the way back that holds for all tables.
func (w *worker) checkTransactions() {
	w.t.Helper()
	c := w.source.commits
	if c == nil || w.system.Mode != replica.Mirror || w.faults.hasCalls() {
		return
	}

	got := map[*sourceTable][]string{}
	for _, table := range w.source.tables {
		if w.source.isWayBack {
			got[table] = table.steadyTexts(w.system.Read(w.t, w.oldNames[table]))
		} else if status := w.statusOf(table.topic()); status.State == connectapi.TableStreaming {
			got[table] = textsOf(w.system.Read(w.t, status.Table), nil, true)
		}
	}

	later := slices.IndexFunc(c.states[c.seen:], func(state map[*sourceTable][]string) bool {
		return !slices.ContainsFunc(w.source.tables, func(t *sourceTable) bool {
			rows, isStreaming := got[t]
			return isStreaming && !slices.Equal(rows, state[t])
		})
	})
	if later < 0 {
		w.t.Fatalf("the target has\n%s\nwhich the source has not had since its state %d, after\n%s", c.describe(got),
			c.seen, w.source.story)
	}
	c.seen += later
}

// describe returns the rows of some tables, each with the states in which the source has had them.
func (c *commitLog) describe(tables map[*sourceTable][]string) string {
	var parts []string
	for table, rows := range tables {
		var states []int
		for i, state := range c.states {
			if slices.Equal(rows, state[table]) {
				states = append(states, i)
			}
		}
		parts = append(parts, fmt.Sprintf("%s, as in the states %v of %d:\n%s", table.name, states, len(c.states), strings.Join(rows, "\n")))
	}

	slices.Sort(parts)
	return strings.Join(parts, "\n")
}

func (f *faultyTarget) Begin(ctx context.Context) (replica.Transaction, error) {
	transactor, isTransactor := f.Target.(replica.Transactor)
	switch {
	case !isTransactor:
		return nil, errors.New("the target keeps transactions whole, but is no Transactor")
	case f.draw(25) == 0:
		return nil, connectapi.Retry(errFault, 0)
	}
	return transactor.Begin(ctx)
}
