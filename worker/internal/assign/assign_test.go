package assign

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// carryOut does to each member what its plan says. It checks that no unit is given to a member while another
// holds it.
func carryOut(t *testing.T, plans map[string]Plan, current map[string][]Unit) {
	t.Helper()
	holder := owners(current)
	for name, plan := range plans {
		for _, unit := range plan.Add {
			if other, ok := holder[unit]; ok {
				t.Fatalf("%v is given to %s while %s holds it", unit, name, other)
			}
		}
		isRevoked := func(unit Unit) bool { return slices.Contains(plan.Revoke, unit) }
		current[name] = slices.DeleteFunc(append(current[name], plan.Add...), isRevoked)
	}
}

func countRevoked(plans map[string]Plan) int {
	n := 0
	for _, plan := range plans {
		n += len(plan.Revoke)
	}
	return n
}

// rebalance carries out assignments until nothing is revoked any more. It returns how many units were revoked.
func rebalance(t *testing.T, current map[string][]Unit, configured map[string]Work) (revoked int) {
	t.Helper()
	for range 6 {
		plans := Compute(current, configured, nil)
		carryOut(t, plans, current)
		n := countRevoked(plans)
		if n == 0 {
			return revoked
		}
		revoked += n
	}
	t.Fatalf("rebalances have no end: %v", current)
	return 0
}

// owners returns who runs each unit.
func owners(current map[string][]Unit) map[Unit]string {
	out := map[Unit]string{}
	for name, units := range current {
		for _, unit := range units {
			out[unit] = name
		}
	}
	return out
}

// checkComplete checks that every configured unit runs once, and nothing else.
func checkComplete(t *testing.T, current map[string][]Unit, configured map[string]Work) {
	t.Helper()
	running := countHolders(current)
	for _, unit := range Units(configured) {
		if running[unit] != 1 {
			t.Fatalf("%v runs %d times", unit, running[unit])
		}
		delete(running, unit)
	}
	if len(running) > 0 {
		t.Fatalf("deleted units still run: %v", running)
	}
}

// checkCounts checks that members have the same number of connectors and of tasks, give or take one.
func checkCounts(t *testing.T, current map[string][]Unit) {
	t.Helper()
	for _, connectors := range []bool{true, false} {
		var counts []int
		for _, units := range current {
			n := 0
			for _, unit := range units {
				if unit.isConnector() == connectors {
					n++
				}
			}
			counts = append(counts, n)
		}
		if difference := slices.Max(counts) - slices.Min(counts); difference > 1 {
			t.Fatalf("unbalanced by %d: %v", difference, current)
		}
	}
}

// checkWeights checks that no move of one task would bring two members closer together.
func checkWeights(t *testing.T, current map[string][]Unit, configured map[string]Work) {
	t.Helper()
	total := map[string]int{}
	for name, units := range current {
		for _, unit := range units {
			if !unit.isConnector() {
				total[name] += weightOf(unit, configured)
			}
		}
	}
	for from, units := range current {
		for _, unit := range units {
			for to := range current {
				weight := weightOf(unit, configured)
				if !unit.isConnector() && weight < total[from]-total[to] {
					t.Fatalf("moving %v (weight %d) from %s (%d) to %s (%d) would help",
						unit, weight, from, total[from], to, total[to])
				}
			}
		}
	}
}

func TestAGroupOfOneGetsAllAndLosesNothing(t *testing.T) {
	current := map[string][]Unit{"a": nil}
	rebalance(t, current, map[string]Work{"x": {Tasks: 2}})
	before := slices.Clone(current["a"])

	configured := map[string]Work{"x": {Tasks: 2}, "y": {Tasks: 3}}
	if revoked := rebalance(t, current, configured); revoked != 0 {
		t.Fatalf("adding a connector moved %d units", revoked)
	}
	for _, unit := range before {
		if !slices.Contains(current["a"], unit) {
			t.Fatalf("%v was lost", unit)
		}
	}
	checkComplete(t, current, configured)

	configured = map[string]Work{"y": {Tasks: 1}}
	rebalance(t, current, configured)
	checkComplete(t, current, configured)
}

func TestANewMemberTakesOnlyItsShare(t *testing.T) {
	configured := map[string]Work{"x": {Tasks: 30}}
	current := map[string][]Unit{"a": nil, "b": nil}
	rebalance(t, current, configured)

	current["c"] = nil
	if revoked := rebalance(t, current, configured); revoked != 10 {
		t.Fatalf("a third member moved %d tasks, want 10", revoked)
	}
	checkComplete(t, current, configured)
	checkCounts(t, current)
}

func TestAUnitThatTwoMembersRunIsStoppedAtBoth(t *testing.T) {
	unit := Unit{"x", 0}
	current := map[string][]Unit{"a": {unit, {"x", -1}}, "b": {unit}}

	plans := Compute(current, map[string]Work{"x": {Tasks: 1}}, nil)

	if !slices.Contains(plans["a"].Revoke, unit) || !slices.Contains(plans["b"].Revoke, unit) {
		t.Fatalf("got %v", plans)
	}
}

func TestRandomHistoriesEndBalanced(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		current, configured := map[string][]Unit{"m0": nil}, map[string]Work{}
		for step := range 20 {
			switch random.IntN(4) {
			case 0:
				current[fmt.Sprintf("m%d", step)] = nil
			case 1:
				removeOne(random, current)
			case 2:
				configured[fmt.Sprintf("c%d", random.IntN(6))] = Work{Tasks: random.IntN(9)}
			case 3:
				delete(configured, fmt.Sprintf("c%d", random.IntN(6)))
			}

			rebalance(t, current, configured)
			checkComplete(t, current, configured)
			checkCounts(t, current)
		}
	}
}

func TestRandomHistoriesWithWeightsEndBalanced(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 2))
		current, configured := map[string][]Unit{"m0": nil}, map[string]Work{}
		for step := range 20 {
			switch random.IntN(5) {
			case 0:
				current[fmt.Sprintf("m%d", step)] = nil
			case 1:
				removeOne(random, current)
			case 2, 3:
				configured[fmt.Sprintf("c%d", random.IntN(6))] = Work{Tasks: random.IntN(9), Weight: random.IntN(12)}
			case 4:
				delete(configured, fmt.Sprintf("c%d", random.IntN(6)))
			}

			rebalance(t, current, configured)
			checkComplete(t, current, configured)
			checkWeights(t, current, configured)
		}
	}
}

// removeOne removes a random member, but not the last one.
func removeOne(random *rand.Rand, current map[string][]Unit) {
	if len(current) > 1 {
		names := slices.Sorted(maps.Keys(current))
		delete(current, names[random.IntN(len(names))])
	}
}

func TestHeavyTasksAreSpread(t *testing.T) {
	current := map[string][]Unit{"a": nil, "b": nil}

	rebalance(t, current, map[string]Work{"heavy": {Tasks: 2, Weight: 10}, "light": {Tasks: 20}})

	for name, units := range current {
		tasks := map[string]int{}
		for _, unit := range units {
			if !unit.isConnector() {
				tasks[unit.Connector]++
			}
		}
		if tasks["heavy"] != 1 || tasks["light"] != 10 {
			t.Fatalf("%s has %d heavy and %d light tasks", name, tasks["heavy"], tasks["light"])
		}
	}
}

// TestTasksComeHomeInARollingRestart restarts each of three workers once. Each task has to leave its worker
// once and to return once.
func TestTasksComeHomeInARollingRestart(t *testing.T) {
	for _, configured := range []map[string]Work{
		{"x": {Tasks: 30}},
		{"a": {Tasks: 7}, "b": {Tasks: 11}, "c": {Tasks: 12}},
	} {
		current := map[string][]Unit{"w1": nil, "w2": nil, "w3": nil}
		rebalance(t, current, configured)
		home := owners(current)

		moves := map[Unit]int{}
		rebalanceAndCount := func() {
			before := owners(current)
			rebalance(t, current, configured)
			for unit, name := range owners(current) {
				if before[unit] != name {
					moves[unit]++
				}
			}
		}
		for _, name := range []string{"w1", "w2", "w3"} {
			delete(current, name)
			rebalanceAndCount()
			current[name] = nil
			rebalanceAndCount()
		}

		for _, unit := range Units(configured) {
			if moves[unit] != 2 {
				t.Errorf("%v moved %d times, want 2: away and home", unit, moves[unit])
			}
			if name := owners(current)[unit]; name != home[unit] {
				t.Errorf("%v ended on %s, not at home on %s", unit, name, home[unit])
			}
		}
	}
}

func TestReservedUnitsWaitForTheirMember(t *testing.T) {
	configured := map[string]Work{"x": {Tasks: 9}}
	current := map[string][]Unit{"a": nil, "b": nil, "c": nil}
	rebalance(t, current, configured)
	ofC := slices.Clone(current["c"])
	delete(current, "c")

	reserved := map[Unit]string{}
	for _, unit := range ofC {
		reserved[unit] = ""
	}
	plans := Compute(current, configured, reserved)
	if countRevoked(plans) > 0 || len(plans["a"].Add)+len(plans["b"].Add) > 0 {
		t.Fatalf("reserved units were given away: %v", plans)
	}

	current["c2"] = nil
	for _, unit := range ofC {
		reserved[unit] = "c2"
	}
	plans = Compute(current, configured, reserved)
	sortUnits(ofC)
	if countRevoked(plans) > 0 || !slices.Equal(plans["c2"].Add, ofC) {
		t.Fatalf("the member that came back got %v, not its own %v", plans["c2"], ofC)
	}
}
