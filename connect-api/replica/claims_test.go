package replica_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// instance is a pipeline with a claim, and a name as its owner.
type instance struct {
	*pipeline
	generation int64
}

func newInstance(t *testing.T, m *memory, owner, claim string, adopted ...string) *instance {
	i := &instance{pipeline: newPipeline(t, loadingMemory{m})}
	i.config.Owner, i.config.Claim, i.config.Adopted = owner, claim, adopted
	i.restart()
	return i
}

// claimIn returns a claim whose time is some milliseconds from now.
func claimIn(millis int64, job string) string {
	return streamformat.Claim{Millis: time.Now().UnixMilli() + millis, Job: job}.String()
}

// offer does what the source and the controller do for some tables: it describes them, and loads those that the sink asks for.
func (i *instance) offer(tables ...string) {
	for _, table := range tables {
		i.restart() // so that it inspects the table at once
		i.send(table, streamformat.Header{Kind: streamformat.Describe}, nil)
		i.run()
		if i.statusOf(table).NeedsLoad {
			i.generation += 10
			i.load(table, i.generation+int64(i.config.Owner[0]), 7)
		}
	}
}

func expectOwner(t *testing.T, m *memory, want string, tables ...string) {
	t.Helper()
	for _, table := range tables {
		var state struct{ Owner string }
		must(t, json.Unmarshal(m.states[replica.Name{Table: table}].Data, &state))
		if state.Owner != want {
			t.Errorf("table %s belongs to %s, want %s", table, state.Owner, want)
		}
	}
}

func TestInstancesThatStartTogetherDoNotSplitTheTables(t *testing.T) {
	for name, c := range map[string]struct {
		delayOfB           int64
		adoptedA, adoptedB []string
		winner             string
	}{
		"neither adopts":     {delayOfB: 1, winner: "A"},
		"at the same moment": {delayOfB: 0, winner: "A"},
		"both adopt":         {delayOfB: 1, adoptedA: []string{"*"}, adoptedB: []string{"*"}, winner: "B"},
		"the earlier adopts": {delayOfB: 1, adoptedA: []string{"*"}, winner: "A"},
		"the later adopts":   {delayOfB: 1, adoptedB: []string{"*"}, winner: "B"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMemory(true)
				claimOfA, claimOfB := claimIn(0, "job"), claimIn(c.delayOfB, "job")
				a, b := newInstance(t, m, "A", claimOfA, c.adoptedA...), newInstance(t, m, "B", claimOfB, c.adoptedB...)
				a.offer("x")
				b.offer("y")

				for range 2 {
					a.offer("x", "y")
					b.offer("x", "y")
					expectOwner(t, m, c.winner, "x", "y")
				}
			})
		})
	}
}

func TestWithoutAdoptOnlyAnInstanceThatHasStartedTogetherLosesATable(t *testing.T) {
	for name, claimOfB := range map[string]func() string{
		"another job":    func() string { return claimIn(1, "another job") },
		"a minute later": func() string { return claimIn(60000, "job") },
		"no claim":       func() string { return "" },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, claimOfA := newMemory(true), claimIn(0, "job")
				newInstance(t, m, "B", claimOfB()).offer("x")

				newInstance(t, m, "A", claimOfA).offer("x")

				expectOwner(t, m, "B", "x")
			})
		})
	}
}

func TestAnEarlierInstanceThatComesBackTakesNoTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, claimOfA := newMemory(true), claimIn(0, "job")
		b := newInstance(t, m, "B", claimIn(1, "job"))
		b.offer("x")
		time.Sleep(time.Hour)
		b.offer("y")
		time.Sleep(time.Second)

		newInstance(t, m, "A", claimOfA).offer("x", "y")

		expectOwner(t, m, "B", "x", "y")
	})
}

func TestInstancesDoNotSplitTheTablesOfALongLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, claimOfA, claimOfB := newMemory(true), claimIn(0, "job"), claimIn(1, "job")
		a, b := newInstance(t, m, "A", claimOfA), newInstance(t, m, "B", claimOfB)
		time.Sleep(time.Hour)
		b.offer("y")

		a.send("y", streamformat.Header{Kind: streamformat.Describe}, nil)
		a.run()
		a.load("y", 500, 7)

		expectOwner(t, m, "A", "y")
	})
}

func TestAFormerOwnerTakesItsHistoryBackOnlyWithANewClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(true)
		a, b := newInstance(t, m, "A", "900000/job", "*"), newInstance(t, m, "B", "1000/job", "*") // the clock of B is behind
		a.config.Mode, b.config.Mode = replica.History, replica.History
		a.offer("x")
		b.offer("x")
		for _, i := range []*instance{b, a} {
			i.insert("x", 8)
			i.run()
		}

		a.offer("x")
		if got := a.statusOf("x"); got.State != connectapi.TablePaused || !strings.Contains(got.Cause, "sync --adopt") {
			t.Errorf("the status of the former owner is %+v", got)
		}
		a.config.Claim = "950000/job"
		a.offer("x")
		b.offer("x")

		expectOwner(t, m, "A", "x")
		var events []string
		for _, row := range m.read(t, "x") {
			events = append(events, fmt.Sprintf("%20s %s%s%s", row["_row_number"], row["_op"], row["id"], row["_unavailable"]))
		}
		slices.Sort(events)
		for n, event := range events {
			events[n] = strings.Fields(event)[1]
		}
		if got, want := strings.Join(events, " "), "r7 t* r7 c8 t* r7"; got != want {
			t.Errorf("the history is %s, want %s", got, want)
		}
	})
}

//tier:race Its goroutines share state.
