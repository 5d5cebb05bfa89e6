package replica_test

import (
	"bytes"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Otherwise there would be no boundary before the next statement, at which MySQL commits whatever is written.
func TestATableDoesNotRunAheadOfASourceThatRepeatsItsDescription(t *testing.T) {
	for _, restarts := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) { testRepeatedDescription(t, restarts) })
	}
}

func testRepeatedDescription(t *testing.T, restarts int) {
	m := newMemory(true)
	m.traits.KeepsTransactions, m.commitFaults = true, rand.New(rand.NewPCG(1, 1))
	p := newPipeline(t, newGroupingMemory(m))
	p.nextCommit, p.position = &streamformat.Commit{Number: 1}, 1
	p.sendEmptyLoad("altered")
	p.sendEmptyLoad("other")
	p.sendCommit()
	p.run()

	start, stored := p.position, p.nextCommit.Previous
	transactions := []func(clock uint64){
		func(clock uint64) {
			p.position++
			p.send("altered", streamformat.Header{Kind: streamformat.Describe, Position: streamformat.Position{2: clock}}, nil)
			p.insert("other", 1)
		},
		func(uint64) { p.insert("altered", 2) },
	}
	for _, send := range transactions { // the source is killed, and its commit is lost
		send(1)
	}

	p.position, p.nextCommit = start, &streamformat.Commit{Number: 100, Previous: stored}
	for range restarts - 1 { // a task begins with an empty commit, and this one gets no further
		p.nextCommit.MayRepeat = true
		p.sendCommit()
		p.nextCommit.Number, p.nextCommit.MayRepeat = p.nextCommit.Number+100, true
		p.sendCommit()
		p.run()
	}

	for i, send := range transactions {
		send(2)
		p.nextCommit.MayRepeat = true
		p.sendCommit()
		p.run()

		if rows := m.readAll(t); len(rows) != i+1 {
			t.Errorf("after %d restarts and %d transactions, the target has the rows %v", restarts, i+1, rows)
		}
	}
}

// A restarted source may invalidate a table before it repeats a transaction, and then sends only the other tables' part of that.
func TestATableThatARestartedSourceInvalidatesLeavesBeforeTheOthersGoOn(t *testing.T) {
	for _, c := range []earlyInvalid{{}, {storedTransactions: 1}, {refusedCommits: 1}, {storedTransactions: 1, refusedCommits: 1}} {
		synctest.Test(t, func(t *testing.T) {
			invalid, other, state := c.run(t)

			if other != earlyTransactions {
				t.Errorf("%+v: the other table has %d rows", c, other)
			}
			if invalid != earlyTransactions && state.IsCurrent() && !state.IsJoining {
				t.Errorf("%+v: a table that has %d rows counts as consistent", c, invalid)
			}
		})
	}
}

func TestOnTheWayBackAllTablesWaitForOneThatARestartedSourceInvalidates(t *testing.T) {
	for _, c := range []earlyInvalid{{isWayBack: true}, {isWayBack: true, storedTransactions: 1}} {
		synctest.Test(t, func(t *testing.T) {
			if invalid, other, _ := c.run(t); invalid != c.storedTransactions || other != c.storedTransactions {
				t.Errorf("%+v: the tables have %d and %d rows", c, invalid, other)
			}
		})
	}
}

// earlyInvalid is a source that is killed after some transactions on two tables, and then invalidates one of the tables.
type earlyInvalid struct {
	storedTransactions int // that the target has before the kill
	refusedCommits     int // of the target, after the kill
	isWayBack          bool
}

const earlyTransactions = 2

// refusals is a source of commitFaults that refuses so many commits.
type refusals int

func (r *refusals) Uint64() uint64 {
	if *r--; *r >= 0 {
		return 1 << 50
	}
	return math.MaxUint64
}

// run returns the numbers of rows in the two tables, and the stored state of the invalid one.
func (c earlyInvalid) run(t *testing.T) (invalidRows, otherRows int, _ tablestate.State) {
	var refused refusals
	m := newMemory(true)
	m.traits.KeepsTransactions, m.commitFaults = true, rand.New(&refused)
	p := newPipeline(t, newGroupingMemory(m))
	p.nextCommit, p.position = &streamformat.Commit{Number: 1}, 1
	p.sendEmptyLoad("invalid")
	p.sendEmptyLoad("other")
	p.sendCommit()
	p.run()
	if c.isWayBack {
		for name, state := range m.states {
			state.Data = bytes.Replace(state.Data, []byte("{"), []byte(`{"fallback":true,`), 1)
			m.states[name] = state
		}
		p.restart()
	}

	start, stored := p.position, p.nextCommit.Previous
	for i := range earlyTransactions { // the source is killed before it has stored an offset
		p.insert("invalid", int64(i))
		p.insert("other", int64(i))
		if i < c.storedTransactions {
			p.sendCommit()
			p.run()
		}
	}

	p.position, p.nextCommit = start, &streamformat.Commit{Number: 100, Previous: stored, MayRepeat: true}
	p.send("invalid", streamformat.Header{Kind: streamformat.Invalid, Position: streamformat.Position{2: 1}}, nil)
	p.sendCommit()
	for i := range earlyTransactions {
		p.position++
		p.insert("other", int64(i))
		p.nextCommit.MayRepeat = true
		p.sendCommit()
	}
	refused = refusals(c.refusedCommits)
	p.run()
	p.run()

	invalid, _ := m.committed(replica.Name{Table: "invalid"})
	other, _ := m.committed(replica.Name{Table: "other"})
	state, err := tablestate.Decode(invalid.state.Data)
	must(t, err)
	return len(invalid.table.rows), len(other.table.rows), state
}
