package assign

import (
	"cmp"
	"maps"
	"slices"

	"github.com/penstockio/penstock/runtime"
)

// Unit is a work unit: a task, or the connector itself if Task is [runtime.ConnectorUnit].
type Unit struct {
	Connector string
	Task      int32
}

func (u Unit) isConnector() bool { return u.Task == runtime.ConnectorUnit }

// Work is what a connector has to run.
type Work struct {
	Tasks  int
	Weight int // of each task, compared with the tasks of other connectors; 0 counts as 1
}

// Plan is what a member has to do. Add lists connectors first, then tasks. Among the connectors, and among the tasks,
// those that were reserved for the member come first. The member keeps those longest, because a member with too much
// work gives up what it got last.
type Plan struct {
	Add, Revoke []Unit
}

// Compute returns the plan of each member. current has the units that each member runs, in the order in which
// it got them. configured has the work of each connector.
//
// reserved has units that nobody runs, with the member that should get them. Another member gets such a unit
// only to balance the work. Units that are reserved for "" are given to nobody.
//
// If a plan revokes something, another rebalance has to follow to hand it out.
func Compute(current map[string][]Unit, configured map[string]Work, reserved map[Unit]string) map[string]Plan {
	names := slices.Sorted(maps.Keys(current))
	plans := make(map[string]Plan, len(names))
	if len(names) == 0 {
		return plans
	}

	units := Units(configured)
	holders := countHolders(current)

	// Units that were deleted, or that two members hold, are revoked wherever they run.
	mayStay := make(map[Unit]bool, len(units))
	for _, unit := range units {
		mayStay[unit] = holders[unit] == 1
	}
	for _, name := range names {
		var plan Plan
		for _, unit := range current[name] {
			if !mayStay[unit] {
				plan.Revoke = append(plan.Revoke, unit)
			}
		}
		plans[name] = plan
	}

	// Connectors and tasks are balanced separately, connectors first.
	for _, areConnectors := range []bool{true, false} {
		b := balancer{reserved: reserved}
		for _, name := range names {
			m := &member{name: name}
			for _, unit := range current[name] {
				if mayStay[unit] && unit.isConnector() == areConnectors {
					m.take(load{unit: unit, weight: weightOf(unit, configured)})
				}
			}
			b.members = append(b.members, m)
		}

		var free []load
		for _, unit := range units {
			if holders[unit] == 0 && unit.isConnector() == areConnectors {
				free = append(free, load{unit: unit, weight: weightOf(unit, configured), isNew: true})
			}
		}
		b.handOut(free)
		b.balance()

		for _, m := range b.members {
			plan := plans[m.name]
			plan.Revoke = append(plan.Revoke, m.revoked...)
			for _, l := range m.loads {
				if l.isNew {
					plan.Add = append(plan.Add, l.unit)
				}
			}
			plans[m.name] = plan
		}
	}

	for _, plan := range plans {
		sortUnits(plan.Revoke)
	}
	return plans
}

// Units returns the units of all connectors, sorted.
func Units(configured map[string]Work) []Unit {
	var units []Unit
	for connector, work := range configured {
		units = append(units, Unit{connector, runtime.ConnectorUnit})
		for task := range work.Tasks {
			units = append(units, Unit{connector, int32(task)})
		}
	}
	sortUnits(units)
	return units
}

func sortUnits(units []Unit) {
	slices.SortFunc(units, func(a, b Unit) int {
		return cmp.Or(cmp.Compare(a.Connector, b.Connector), cmp.Compare(a.Task, b.Task))
	})
}

// countHolders returns how many members run each unit.
func countHolders(current map[string][]Unit) map[Unit]int {
	holders := map[Unit]int{}
	for _, units := range current {
		for _, unit := range units {
			holders[unit]++
		}
	}
	return holders
}

func weightOf(unit Unit, configured map[string]Work) int {
	if unit.isConnector() {
		return 1
	}
	return max(1, configured[unit.Connector].Weight)
}
