package replica_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// backUp returns a function that takes topic a, its offset and the source back to where they are now.
func (p *pipeline) backUp() (restore func()) {
	p.run()
	end, position, run := int64(len(p.topics["a"])), p.position, p.sourceRun.ID
	return func() {
		p.run()
		p.restart()
		p.topics["a"], p.position, p.restoredAt = p.topics["a"][:end], position, end
		p.committed[connectapi.TopicPartition{Topic: "a"}] = end - 1
		p.sourceRun.ID, p.resumes = 100, &streamformat.Resumption{After: run, Position: streamformat.Position{0, position}}
		p.restart()
	}
}

// insertAll restarts the task after each row, so that it has to go on from its stored state.
func (p *pipeline) insertAll(ids ...int64) {
	for _, id := range ids {
		p.insert("a", id)
		p.run()
		p.restart()
	}
}

func TestAfterARestoreATableSkipsOnlyWhatItProvablyHas(t *testing.T) {
	for name, c := range map[string]struct {
		lost   []int64 // the rows that the table gets between the backup and the restore
		replay func(*pipeline)
		want   string
	}{
		"no change since": {nil, func(p *pipeline) { p.insertAll(3) }, "r1 c2 c3 c9"},
		"the same log":    {[]int64{3, 4}, func(p *pipeline) { p.insertAll(3, 4, 5) }, "r1 c2 c3 c4 c5 c9"},
		"other rows":      {[]int64{3, 4}, func(p *pipeline) { p.insertAll(5, 6, 7) }, "r1 c2 c3 c4 c7 c9 t* r8"},
		"a shorter log":   {[]int64{3, 4, 5}, func(*pipeline) {}, "r1 c2 c3 c4 c5 c9 t* r8"},
		"the same last row, committed later": {[]int64{3, 4}, func(p *pipeline) {
			p.commitTimes = nil
			p.insertAll(5, 4)
		}, "r1 c2 c3 c4 c9 t* r8"},
		"another log": {[]int64{3}, func(p *pipeline) {
			p.sourceRun.Log = "other"
			p.insertAll(3)
		}, "r1 c2 c3 c9 t* r8"},
		"no log": {[]int64{3}, func(p *pipeline) {
			p.sourceRun.Log, p.resumes = "", nil
			p.insertAll(3)
		}, "r1 c2 c3 c9 t* r8"},
		"an unseen run":     {nil, func(p *pipeline) { p.resumes.After = 99 }, "r1 c2 c9 t* r8"},
		"a released source": {nil, func(p *pipeline) { p.sourceRun, p.resumes = streamformat.Run{}, nil }, "r1 c2 c9 t* r8"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := loadingMemory{newMemory(true)}
				p := newHistory(t, m)
				p.sourceRun = streamformat.Run{ID: 1, Log: "log"}
				p.load("a", 1, 1)
				p.insertAll(2)
				restore := p.backUp()
				p.insertAll(c.lost...)

				restore()
				c.replay(p)
				p.send("a", streamformat.Header{Kind: streamformat.Describe, IsCaughtUp: true}, nil)
				p.insertAll(9)
				p.send("a", streamformat.Header{Kind: streamformat.Describe, IsCaughtUp: true}, nil)
				if p.run(); p.statusOf("a").NeedsLoad {
					p.load("a", 2, 8)
				}

				if got := eventsOf(m.read(t, "a")); got != c.want {
					t.Errorf("the history has %s, want %s", got, c.want)
				}
			})
		})
	}
}

func (p *pipeline) catchUp(topic string) {
	p.send(topic, streamformat.Header{Kind: streamformat.Describe, IsCaughtUp: true}, nil)
}

// alter gives table a further columns, each as "ID NAME" or "ID NAME FILL".
func (p *pipeline) alter(columns ...string) {
	p.further = nil
	for _, text := range columns {
		parts := strings.Fields(text)
		c := tablestream.Column{ID: parts[0], Name: parts[1], Schema: tablestream.Schema{Schema: connectapi.OptionalStringSchema}}
		if len(parts) > 2 {
			c.IsBackfilled, c.Fill = true, tablestream.Fill(connectapi.AppendString(connectapi.AppendNotNull(nil), parts[2]))
		}
		p.further = append(p.further, c)
	}

	p.position++
	p.send("a", streamformat.Header{Kind: streamformat.Describe}, nil)
	p.run()
	p.restart()
}

func TestAfterARestoreAnIdleTableIsResyncedUnlessItsSchemaChangesAreRepeated(t *testing.T) {
	type statements [][]string // the further columns after each
	for name, c := range map[string]struct {
		lost, replayed statements
		needsLoad      bool
	}{
		"a drop that is rolled back":   {statements{{}}, statements{{"2 pin"}}, true},
		"another new column":           {statements{{"2 pin", "3 a"}}, statements{{"2 pin", "3 b"}}, true},
		"another default":              {statements{{"2 pin", "3 a x"}}, statements{{"2 pin", "3 a y"}}, true},
		"the same default":             {statements{{"2 pin", "3 a x"}}, statements{{"2 pin", "3 a x"}}, false},
		"the same drop and a new one":  {statements{{}}, statements{{}, {"3 a"}}, false},
		"a statement after the outage": {nil, statements{{"2 pin", "3 a"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := loadingMemory{newMemory(true)}
				m.traits.FillsColumns = true
				p := newPipeline(t, m)
				p.sourceRun = streamformat.Run{ID: 1, Log: "log"}
				p.load("a", 1, 1)
				p.alter("2 pin")
				p.position++
				restore := p.backUp()
				for _, columns := range c.lost {
					p.alter(columns...)
				}
				if p.run(); p.statusOf("a").NeedsLoad {
					t.Fatal("the table needs a load before the restore")
				}

				restore()
				for _, columns := range c.replayed {
					p.alter(columns...)
				}
				p.catchUp("a")
				p.run()

				if got := p.statusOf("a"); got.NeedsLoad != c.needsLoad {
					t.Errorf("the status is %+v", got)
				}
			})
		})
	}
}

func TestAHistorySkipsTheRestOfALoadThatWasUnderWayAtTheBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := loadingMemory{newMemory(true)}
		p := newHistory(t, m)
		p.sourceRun = streamformat.Run{ID: 1, Log: "log"}
		p.beginLoad("a", 1)
		restore := p.backUp()
		p.writeRange("a", 1, 1)
		p.endLoad("a", 1)
		p.insertAll(2, 3)

		restore()
		p.mark("a", 1, streamformat.RangeMark{Step: streamformat.StepResume, Task: 7})
		p.insertAll(2, 3, 4)
		p.catchUp("a")
		p.run()

		if got, status := eventsOf(m.read(t, "a")), p.statusOf("a"); got != "r1 c2 c3 c4" || status.NeedsLoad {
			t.Errorf("the history has %s, and the status %+v", got, status)
		}
	})
}

func TestWholeTransactionsGoOnAfterARestoreIntoALogWithLowerPositions(t *testing.T) {
	for name, reread := range map[string]int64{"from the end of the backup": 0, "from within the backup": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMemory(true)
				m.traits.KeepsTransactions, m.commitFaults = true, rand.New(rand.NewPCG(1, 1))
				p := newPipeline(t, newGroupingMemory(m))
				p.nextCommit, p.position, p.sourceRun = &streamformat.Commit{Number: 1}, 1, streamformat.Run{ID: 1, Log: "log"}
				commit := func() {
					p.sendCommit()
					p.run()
				}
				for _, table := range []string{"a", "b"} {
					p.sendEmptyLoad(table)
					commit()
					p.insert(table, 1)
					commit()
				}

				topic := streamformat.TopicOf("p", replica.Name{Table: "a"})
				end, position := int64(len(p.topics[topic])), p.position
				p.position += 1000
				p.insert("a", 2)
				commit()
				p.restart()

				p.topics[topic], p.position, p.restoredAt = p.topics[topic][:end], position, end
				p.committed[connectapi.TopicPartition{Topic: topic}] = end - reread
				p.sourceRun = streamformat.Run{ID: 100, Log: "other"}
				p.restart()
				p.insert("a", 3)
				p.resumes = &streamformat.Resumption{After: 1, Position: streamformat.Position{0, position}}
				p.insert("b", 3)
				commit()
				p.catchUp("a")
				p.catchUp("b")
				commit()

				if rows, status := m.read(t, "b"), p.statusOf(topic); len(rows) != 2 || !status.NeedsLoad {
					t.Errorf("table b has %v, and table a has the status %+v", rows, status)
				}
			})
		})
	}
}

func TestATablePausesIfABackupHasOtherRules(t *testing.T) {
	for name, c := range map[string]struct {
		log, present, restored string
		isPaused               bool
	}{
		"with a log":                   {"log", "masks", "none", true},
		"without a log":                {"", "masks", "none", true},
		"the same rules":               {"", "masks", "masks", false},
		"the state of a released sink": {"", "", "masks", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPipeline(t, loadingMemory{newMemory(true)})
				if c.present != "" {
					p.sourceRun = streamformat.Run{ID: 1, Log: c.log, Rules: c.present}
				}
				p.load("a", 1, 1)
				restore := p.backUp()

				restore()
				p.sourceRun.Log, p.sourceRun.Rules = c.log, c.restored
				p.insert("a", 2)
				p.run()

				if got := p.statusOf("a"); (got.State == connectapi.TablePaused) != c.isPaused {
					t.Errorf("the status is %+v", got)
				}
			})
		})
	}
}
