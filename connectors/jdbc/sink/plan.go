package sink

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// step is a statement with its rows.
type step struct {
	statement
	round int // orders the changes of one key: steps of a lower round run first
	rows  []*change
}

// plan returns few steps that leave the tables as the changes would, one after the other. It does not know about other
// unique keys. If the steps break one, the caller makes plans for fewer changes.
func (b *batch) plan(d sqldb.Dialect, changes []*change) (steps []step) {
	// A trigger or a foreign key can involve any table. So one linked table makes all changes keep their order.
	if slices.ContainsFunc(changes, func(c *change) bool { return c.table.isLinked }) {
		return b.planInOrder(d, changes)
	}

	var tables []*knownTable
	byTable := map[*knownTable][]*change{}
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
				return c.verb == truncate || c.keyShape != first.keyShape
			})
			if n < 0 {
				n = len(rest)
			}
			n = max(n, 1)
			steps, rest = append(steps, b.planTable(d, rest[:n])...), rest[n:]
		}
	}
	return steps
}

// planInOrder returns a step for each run of changes that have the same statement.
func (b *batch) planInOrder(d sqldb.Dialect, changes []*change) (steps []step) {
	for len(changes) > 0 {
		n := b.lengthOfRun(d, changes)
		steps, changes = append(steps, step{statement: changes[0].statement, rows: changes[:n]}), changes[n:]
	}
	return steps
}

// lengthOfRun returns how many of the first changes can be in one step.
func (b *batch) lengthOfRun(d sqldb.Dialect, changes []*change) int {
	// A statement of PostgreSQL changes a row only once. An upsert that finds a row twice is refused, and then halved.
	// But an update would take any one of the values.
	first := changes[0]
	needsDistinctKeys := first.verb == patch || d == sqldb.PostgreSQL && (first.verb == upsert || first.verb == update)
	needsExactKeys := d == sqldb.PostgreSQL && first.verb == update

	seen := map[string]bool{}
	for n, c := range changes {
		key := b.data[c.keyCells.from:c.keyCells.to]
		if c.statement != first.statement || seen[string(key)] || needsExactKeys && c.hasLooseKey {
			return max(n, 1)
		}
		if needsDistinctKeys {
			seen[string(key)] = true
		}
	}
	return len(changes)
}

// planTable returns the steps for changes whose keys have the same columns. It changes their order.
func (b *batch) planTable(d sqldb.Dialect, changes []*change) (steps []step) {
	add := func(c *change, round int) {
		i := slices.IndexFunc(steps, func(s step) bool { return s.statement == c.statement && s.round == round })
		if i < 0 {
			i, steps = len(steps), append(steps, step{statement: c.statement, round: round})
		}
		steps[i].rows = append(steps[i].rows, c)
	}

	if slices.ContainsFunc(changes, func(c *change) bool { return c.hasLooseKey }) {
		return b.planInOrder(d, changes)
	}
	hasOnlyInserts := !slices.ContainsFunc(changes, func(c *change) bool { return c.verb != insert })
	if hasOnlyInserts {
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
	first, second := b.data[x.keyCells.from:x.keyCells.to], b.data[y.keyCells.from:y.keyCells.to]
	if len(first) != len(second) {
		return len(first) - len(second)
	}
	return bytes.Compare(first, second)
}
