package replica_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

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
		p.send("old", streamformat.Header{Kind: streamformat.Drop, MovedTo: "new"}, nil)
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
		p.send("old", streamformat.Header{Kind: streamformat.Drop, MovedTo: "new"}, nil)
		for range 10 {
			p.run()
		}

		if got, warning := eventsOf(m.readAll(t)), p.gapWarning(); got != "r1 c2 c3" || warning != "" {
			t.Errorf("the history is %q, and the warning %q", got, warning)
		}
	})
}

// renamedHistory is a table that begins with the name a. Each of its names has a task of its own.
type renamedHistory struct {
	t      *testing.T
	target *memory
	tasks  map[string]*pipeline
	names  []string // that the table has had, with the present one last
}

func newHistoryWithTasks(t *testing.T, names ...string) *renamedHistory {
	h := &renamedHistory{t: t, target: newMemory(true), tasks: map[string]*pipeline{}, names: names[:1:1]}
	for _, name := range names {
		h.tasks[name] = newHistory(t, loadingMemory{h.target})
	}
	h.present().load(h.name(), 1, 1)
	return h
}

func (h *renamedHistory) name() string       { return h.names[len(h.names)-1] }
func (h *renamedHistory) present() *pipeline { return h.tasks[h.name()] }
func (h *renamedHistory) insert(id int64)    { h.present().insert(h.name(), id) }

func (h *renamedHistory) rename(name string) {
	from, to := h.present(), h.tasks[name]
	from.position++
	from.send(h.name(), streamformat.Header{Kind: streamformat.Drop, MovedTo: name}, nil)

	to.position, to.formerNames, to.earlierNames = from.position, map[string]string{name: h.name()}, nil
	for _, earlier := range h.names[:len(h.names)-1] {
		to.earlierNames = append(to.earlierNames, replica.Name{Table: earlier})
	}
	to.send(name, streamformat.Header{Kind: streamformat.Describe, Position: streamformat.Position{2: 1}}, nil)
	h.names = append(h.names, name)
}

// configure restarts all tasks with other settings.
func (h *renamedHistory) configure(edit func(*replica.Config)) {
	for _, p := range h.tasks {
		edit(&p.config)
		p.restart()
	}
}

// run lets the tasks of some names take turns for two minutes of the fake clock.
func (h *renamedHistory) run(names ...string) {
	for range 120 {
		for _, name := range names {
			h.tasks[name].deliver()
			h.tasks[name].commit(false)
		}
		time.Sleep(time.Second)
	}
}

// expect fails the test unless the target has only the table's present name, with some events and a gap whose cause has some words.
func (h *renamedHistory) expect(events, gap string) {
	h.t.Helper()
	got, names := eventsOf(h.target.readAll(h.t)), slices.Collect(maps.Keys(h.target.tables))
	if got != events || len(names) != 1 || names[0].Table != h.name() {
		h.t.Errorf("after the names %v, the tables %v have %q, want %q", h.names, names, got, events)
	}
	if warning := h.present().gapWarning(); !strings.Contains(warning, gap) || gap == "" && warning != "" {
		h.t.Errorf("after the names %v, the warning is %q, want %q", h.names, warning, gap)
	}

	for name, p := range h.tasks {
		if status := p.statusOf(name); status.FailedAttempts > 0 {
			h.t.Errorf("after the names %v, table %s has failed: %s", h.names, name, status.Cause)
		}
	}
}

func TestATableIsRenamedAlthoughAnotherTaskHasSkippedItsRename(t *testing.T) {
	for cause, skip := range map[string]func(*replica.Config){
		"list of tables": func(c *replica.Config) { c.Tables = []string{"b"} },
		"given up":       func(c *replica.Config) { c.Skipped = `{"a": {"before": 100}}` },
	} {
		t.Run(cause, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHistoryWithTasks(t, "a", "b")
				h.configure(skip)
				h.insert(2)
				h.rename("b")
				h.insert(3)
				h.run("a")

				h.configure(func(c *replica.Config) { c.Tables, c.Skipped = nil, "" })
				h.run("a", "b")

				h.expect("r1 c3", cause)
			})
		})
	}
}

func TestAHistoryFollowsAnySeriesOfRenames(t *testing.T) {
	for seed := range 20 * *seeds {
		synctest.Test(t, func(t *testing.T) {
			random, names := rand.New(rand.NewPCG(seed, 0)), []string{"a", "b", "c"}
			h, want := newHistoryWithTasks(t, names...), "r1"

			for id := range 1 + random.Int64N(4) {
				others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == h.name() })
				h.rename(others[random.IntN(len(others))])
				h.insert(id + 2)
				want += fmt.Sprint(" c", id+2)

				switch p := h.tasks[names[random.IntN(len(names))]]; random.IntN(4) {
				case 0:
					h.run(names...)
				case 1:
					p.deliver()
					p.restart()
				}
			}
			random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
			h.run(names...)

			h.expect(want, "")
		})
	}
}

func TestAHistoryThatIsRenamedBackGoesOnIfItsOtherNameIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistoryWithTasks(t, "a", "b")
		h.rename("b")
		h.insert(2)
		h.rename("a")
		h.run("a")

		h.run("b")
		h.insert(3)
		h.run("a")

		h.expect("r1 c3", "renamed back")

		h.rename("b")
		h.insert(4)
		h.run("b", "a")

		h.expect("r1 c3 c4", "renamed back")
	})
}
