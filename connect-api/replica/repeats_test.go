package replica_test

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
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
	p.nextCommit, p.position = &tablestream.Commit{Number: 1}, 1
	p.sendEmptyLoad("altered")
	p.sendEmptyLoad("other")
	p.sendCommit()
	p.run()

	start, stored := p.position, p.nextCommit.Previous
	transactions := []func(clock uint64){
		func(clock uint64) {
			p.position++
			p.send("altered", tablestream.Header{Kind: tablestream.Describe, Position: tablestream.Position{2: clock}}, nil)
			p.insert("other", 1)
		},
		func(uint64) { p.insert("altered", 2) },
	}
	for _, send := range transactions { // the source is killed, and its commit is lost
		send(1)
	}

	p.position, p.nextCommit = start, &tablestream.Commit{Number: 100, Previous: stored}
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
	for _, storedTransactions := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) { testInvalidBeforeRepeats(t, storedTransactions) })
	}
}

func testInvalidBeforeRepeats(t *testing.T, storedTransactions int) {
	const transactions = 2
	m := newMemory(true)
	m.traits.KeepsTransactions, m.commitFaults = true, rand.New(rand.NewPCG(1, 1))
	p := newPipeline(t, newGroupingMemory(m))
	p.nextCommit, p.position = &tablestream.Commit{Number: 1}, 1
	p.sendEmptyLoad("invalid")
	p.sendEmptyLoad("other")
	p.sendCommit()
	p.run()

	start, stored := p.position, p.nextCommit.Previous
	for i := range transactions { // the source is killed before it has stored an offset
		p.insert("invalid", int64(i))
		p.insert("other", int64(i))
		if i < storedTransactions {
			p.sendCommit()
			p.run()
		}
	}

	p.position, p.nextCommit = start, &tablestream.Commit{Number: 100, Previous: stored, MayRepeat: true}
	p.send("invalid", tablestream.Header{Kind: tablestream.Invalid, Position: tablestream.Position{2: 1}}, nil)
	p.sendCommit()
	for i := range transactions {
		p.position++
		p.insert("other", int64(i))
		p.nextCommit.MayRepeat = true
		p.sendCommit()
	}
	p.run()

	invalid, _ := m.committed(replica.Name{Table: "invalid"})
	other, _ := m.committed(replica.Name{Table: "other"})
	state, err := tablestate.Decode(invalid.state.Data)
	must(t, err)
	if len(other.table.rows) != transactions {
		t.Errorf("the other table has %d rows", len(other.table.rows))
	}
	if len(invalid.table.rows) != transactions && state.IsCurrent() && !state.IsJoining {
		t.Errorf("with %d stored transactions, a table that has %d rows counts as consistent", storedTransactions, len(invalid.table.rows))
	}
}
