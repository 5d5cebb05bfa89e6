package replica_test

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// newListingPipeline returns a pipeline whose target keeps transactions whole, and takes only the table listed.
func newListingPipeline(t *testing.T) (*pipeline, *memory) {
	m := newMemory(true)
	m.traits.KeepsTransactions, m.commitFaults = true, rand.New(rand.NewPCG(1, 1))
	p := newPipeline(t, newGroupingMemory(m))
	p.nextCommit, p.position, p.config.Tables = &streamformat.Commit{Number: 1}, 1, []string{"listed"}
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
		listed := streamformat.TopicOf("p", tablestream.Name{Table: "listed"})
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
		other := connectapi.TopicPartition{Topic: streamformat.TopicOf("p", tablestream.Name{Table: "other"})}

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
