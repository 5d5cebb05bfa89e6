package replica_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// newListingPipeline returns a pipeline whose target keeps transactions whole, and takes only the table listed.
func newListingPipeline(t *testing.T) (*pipeline, *memory) {
	m := newMemory(true)
	m.traits.KeepsTransactions, m.commitFaults = true, rand.New(rand.NewPCG(1, 1))
	p := newPipeline(t, newGroupingMemory(m))
	p.nextCommit, p.position, p.config.Tables = &tablestream.Commit{Number: 1}, 1, []string{"listed"}
	p.restart()

	p.sendEmptyLoad("listed")
	p.sendEmptyLoad("other")
	p.sendCommit()
	p.run()
	return p, m
}

// The other table gets no further records, as after it was dropped or renamed.
func TestALongerListOfTablesDoesNotWaitForRecordsThatWereIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, m := newListingPipeline(t)
		listed := tablestream.TopicOf("p", tablestream.Name{Table: "listed"})
		p.insert("other", 1)
		p.run()

		p.config.Tables = nil
		p.restart()
		p.sendCommit()
		p.insert("listed", 2)
		p.sendCommit()
		p.run()

		if rows := m.readAll(t); len(rows) != 1 || p.statusOf(listed).State != connectapi.TableStreaming {
			t.Errorf("the target has the rows %v, and the status %+v", rows, p.report())
		}
	})
}

func TestTheOffsetOfAnIgnoredTableFollowsTheCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := newListingPipeline(t)
		other := connectapi.TopicPartition{Topic: tablestream.TopicOf("p", tablestream.Name{Table: "other"})}

		for id := range int64(10) { // one record is always ahead of the commits
			p.sendCommit()
			p.insert("other", id)
			p.run()

			if behind := p.next[other] - p.committed[other]; behind < 1 || behind > 2 {
				t.Fatalf("after %d rows, the offset is %d records behind", id+1, behind)
			}
		}
		p.sendCommit()
		p.run()

		if p.committed[other] != p.next[other] {
			t.Errorf("the offset is %d after the last commit, want %d", p.committed[other], p.next[other])
		}
	})
}

// newRenamedHistory returns a pipeline whose history has a table old, which is about to be renamed to new.
func newRenamedHistory(t *testing.T, list ...string) (*pipeline, *memory) {
	m := newMemory(true)
	p := newHistory(t, loadingMemory{m})
	p.load("old", 1, 1)

	p.formerNames, p.config.Tables = map[string]string{"new": "old"}, list
	p.restart()
	return p, m
}

func TestATableIsRenamedAlthoughAnEarlierTaskHasSkippedItsRename(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, m := newRenamedHistory(t, "new")
		p.position++
		p.send("old", tablestream.Header{Kind: tablestream.Drop, MovedTo: "new"}, nil)
		p.run()

		p.config.Tables = nil
		p.restart()
		p.insert("new", 2)
		for range 10 {
			p.run()
		}

		if got := eventsOf(m.readAll(t)); got != "r1 c2" || m.tables[replica.Name{Table: "new"}] == nil {
			t.Errorf("the history is %q, want r1 c2 under the new name; the status is %+v", got, p.report())
		}
		if warning := p.gapWarning(); !strings.Contains(warning, "it was renamed") {
			t.Errorf("the warning is %q", warning)
		}
	})
}

func TestAHistoryKeepsWaitingForARenameThatWasNotSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, m := newRenamedHistory(t)
		renamedAt := p.position + 2
		p.position = renamedAt
		p.insert("new", 3)
		for range 10 {
			p.run()
		}
		if m.tables[replica.Name{Table: "new"}] != nil {
			t.Fatal("the table was renamed before its last record")
		}

		p.position = renamedAt - 2
		p.insert("old", 2)
		p.position++
		p.send("old", tablestream.Header{Kind: tablestream.Drop, MovedTo: "new"}, nil)
		for range 10 {
			p.run()
		}

		if got, warning := eventsOf(m.readAll(t)), p.gapWarning(); got != "r1 c2 c3" || warning != "" {
			t.Errorf("the history is %q, and the warning %q", got, warning)
		}
	})
}
