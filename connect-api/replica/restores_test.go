package replica_test

import (
	"testing"
	"testing/synctest"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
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
		p.sourceRun.ID, p.resumes = 100, &tablestream.Resumption{After: run, Position: tablestream.Position{0, position}}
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
		"another log": {[]int64{3}, func(p *pipeline) {
			p.sourceRun.Log = "other"
			p.insertAll(3)
		}, "r1 c2 c3 c9 t* r8"},
		"an unseen run":     {nil, func(p *pipeline) { p.resumes.After = 99 }, "r1 c2 c9 t* r8"},
		"a released source": {nil, func(p *pipeline) { p.sourceRun, p.resumes = tablestream.Run{}, nil }, "r1 c2 c9 t* r8"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := loadingMemory{newMemory(true)}
				p := newHistory(t, m)
				p.sourceRun = tablestream.Run{ID: 1, Log: "log"}
				p.load("a", 1, 1)
				p.insertAll(2)
				restore := p.backUp()
				p.insertAll(c.lost...)

				restore()
				c.replay(p)
				p.send("a", tablestream.Header{Kind: tablestream.Describe, IsCaughtUp: true}, nil)
				p.insertAll(9)
				p.send("a", tablestream.Header{Kind: tablestream.Describe, IsCaughtUp: true}, nil)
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
