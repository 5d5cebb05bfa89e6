package sink

import (
	"bytes"
	"cmp"
	"slices"
)

// step is a statement with its rows.
type step struct {
	statement
	round int // steps of a lower round run first
	rows  []*change
}

// plan returns few steps that leave the tables as the changes would, one after the other. It does not know about other
// unique keys and foreign keys. If the steps break one, the caller makes plans for fewer changes.
func (b *batch) plan(changes []*change) (steps []step) {
	var tables []*table
	byTable := map[*table][]*change{}
	for _, c := range changes {
		if byTable[c.table] == nil {
			tables = append(tables, c.table)
		}
		byTable[c.table] = append(byTable[c.table], c)
	}

	for _, target := range tables {
		for rest := byTable[target]; len(rest) > 0; {
			// Changes can only be collapsed if their keys have the same columns, and no truncation is between them.
			first := rest[0]
			n := slices.IndexFunc(rest, func(c *change) bool {
				return c.verb == truncate || c.shape.key != first.shape.key
			})
			if n < 0 {
				n = len(rest)
			}
			n = max(n, 1)
			steps, rest = append(steps, b.planTable(rest[:n])...), rest[n:]
		}
	}
	return steps
}

// planTable returns the steps for changes whose keys have the same columns. It changes their order.
func (b *batch) planTable(changes []*change) (steps []step) {
	add := func(c *change, round int) {
		i := slices.IndexFunc(steps, func(s step) bool { return s.statement == c.statement && s.round == round })
		if i < 0 {
			i, steps = len(steps), append(steps, step{statement: c.statement, round: round})
		}
		steps[i].rows = append(steps[i].rows, c)
	}

	if !slices.ContainsFunc(changes, func(c *change) bool { return c.verb != insert }) {
		for _, c := range changes {
			add(c, 0)
		}
		return steps
	}

	// All tasks lock rows in the order of their keys, which avoids most deadlocks.
	slices.SortFunc(changes, func(x, y *change) int { return cmp.Or(b.compareKeys(x, y), x.place-y.place) })
	for len(changes) > 0 {
		n := 1
		for n < len(changes) && b.compareKeys(changes[0], changes[n]) == 0 {
			n++
		}
		collapse(changes[:n], add)
		changes = changes[n:]
	}

	slices.SortStableFunc(steps, func(x, y step) int { return x.round - y.round })
	return steps
}

// collapse calls add for those changes of one key that still count, each with its round.
func collapse(changes []*change, add func(c *change, round int)) {
	for i, c := range slices.Backward(changes) {
		if c.verb == remove { // it is needed even before an upsert, which may not have all columns
			add(c, 0)
			changes = changes[i+1:]
			break
		}
	}

	round := 1
	for i, c := range changes {
		isReplaced := c.verb != insert && i+1 < len(changes) && changes[i+1].statement == c.statement
		if !isReplaced {
			add(c, round)
			round++
		}
	}
}

// compareKeys orders keys by their length first, so that integers are in their own order.
func (b *batch) compareKeys(x, y *change) int {
	first, second := b.data[x.key.from:x.key.to], b.data[y.key.from:y.key.to]
	if len(first) != len(second) {
		return len(first) - len(second)
	}
	return bytes.Compare(first, second)
}
