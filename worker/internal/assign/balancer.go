package assign

import (
	"cmp"
	"slices"
)

// balancer spreads units of one kind, connectors or tasks, over the members.
type balancer struct {
	members  []*member
	reserved map[Unit]string // the member that should get a unit; "" keeps the unit from all members
}

// member is a member with the units that it will have.
type member struct {
	name    string
	weight  int    // of all loads, and of units that it will get in a later rebalance
	loads   []load // in the order in which it got them
	revoked []Unit
}

// load is a unit with its weight.
type load struct {
	unit   Unit
	weight int
	isNew  bool // nobody runs it yet
}

func (m *member) take(l load) {
	m.loads = append(m.loads, l)
	m.weight += l.weight
}

// handOut gives units that nobody runs to members: first the reserved ones, then the others, each to the
// member with the least work. Heavy units come first, since light ones can fill the differences afterwards.
//
// A unit that is reserved for "" matches no member and goes to nobody. That keeps it for a worker that has crashed.
func (b *balancer) handOut(free []load) {
	slices.SortStableFunc(free, func(x, y load) int { return cmp.Compare(y.weight, x.weight) })

	var unreserved []load
	for _, l := range free {
		name, isReserved := b.reserved[l.unit]
		if !isReserved {
			unreserved = append(unreserved, l)
			continue
		}
		for _, m := range b.members {
			if m.name == name {
				m.take(l)
			}
		}
	}

	for _, l := range unreserved {
		least := slices.MinFunc(b.members, func(x, y *member) int { return cmp.Compare(x.weight, y.weight) })
		least.take(l)
	}
}

// balance moves units from members with much work to members with less, as long as that brings two of them
// closer together.
func (b *balancer) balance() {
	for {
		byWeight := slices.Clone(b.members)
		slices.SortStableFunc(byWeight, func(x, y *member) int { return cmp.Compare(y.weight, x.weight) })
		if !moveOne(byWeight) {
			return
		}
	}
}

// moveOne moves one unit to a member with less work, if that brings two members closer together. It tries the
// members with the most work first, and for each of them the members with the least. byWeight begins with the
// member that has the most work. It reports whether it moved a unit.
func moveOne(byWeight []*member) bool {
	for _, from := range byWeight {
		for _, to := range slices.Backward(byWeight) {
			difference := from.weight - to.weight
			if difference <= 1 {
				break
			}
			if i := from.lastLighterThan(difference); i >= 0 {
				from.move(i, to)
				return true
			}
		}
	}
	return false
}

// lastLighterThan returns the index of the unit that the member got last among those below a weight, or -1.
// Units that nobody runs yet are preferred, since they can move without being stopped.
func (m *member) lastLighterThan(weight int) int {
	for _, isNew := range []bool{true, false} {
		for i, l := range slices.Backward(m.loads) {
			if l.isNew == isNew && l.weight < weight {
				return i
			}
		}
	}
	return -1
}

// move moves a unit to another member. A unit that runs is only revoked now. Its weight is counted at the
// other member already, although the next rebalance may hand it out differently.
func (m *member) move(i int, to *member) {
	l := m.loads[i]
	m.loads = slices.Delete(m.loads, i, i+1)
	m.weight -= l.weight

	if l.isNew {
		to.take(l)
		return
	}
	m.revoked = append(m.revoked, l.unit)
	to.weight += l.weight
}
