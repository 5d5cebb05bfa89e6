package batches

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

// step is a statement with its rows.
type step struct {
	statements.Statement
	round int // orders the changes of one key: steps of a lower round run first
	rows  []*Change
}

// Plan returns few steps that leave the tables as the changes would, one after the other. It does not know about other
// unique keys. If the steps break one, the caller makes plans for fewer changes.
func (b *Batch) Plan(d sqldb.Dialect, changes []*Change) (steps []step) {
	// A trigger or a foreign key can involve any table. So one linked table makes all changes keep their order.
	if slices.ContainsFunc(changes, func(c *Change) bool { return c.Table.IsLinked }) {
		return b.planInOrder(d, changes)
	}

	var tables []*catalog.Table
	byTable := map[*catalog.Table][]*Change{}
	for _, c := range changes {
		if byTable[c.Table] == nil {
			tables = append(tables, c.Table)
		}
		byTable[c.Table] = append(byTable[c.Table], c)
	}

	for _, target := range tables {
		for rest := byTable[target]; len(rest) > 0; {
			// Changes can only be collapsed if their keys have the same columns, and no truncation is between them.
			first := rest[0]
			n := slices.IndexFunc(rest, func(c *Change) bool {
				return c.Verb == statements.Truncate || c.KeyShape != first.KeyShape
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
func (b *Batch) planInOrder(d sqldb.Dialect, changes []*Change) (steps []step) {
	for len(changes) > 0 {
		n := b.lengthOfRun(d, changes)
		steps, changes = append(steps, step{Statement: changes[0].Statement, rows: changes[:n]}), changes[n:]
	}
	return steps
}

// lengthOfRun returns how many of the first changes can be in one step.
func (b *Batch) lengthOfRun(d sqldb.Dialect, changes []*Change) int {
	// A statement of PostgreSQL changes a row only once. An upsert that finds a row twice is refused, and then halved.
	// But an update would take any one of the values.
	first := changes[0]
	needsDistinctKeys := first.Verb == statements.Patch ||
		d == sqldb.PostgreSQL && (first.Verb == statements.Upsert || first.Verb == statements.Update)
	needsExactKeys := d == sqldb.PostgreSQL && first.Verb == statements.Update

	seen := map[string]bool{}
	for n, c := range changes {
		key := b.data[c.keyCells.from:c.keyCells.to]
		if c.Statement != first.Statement || seen[string(key)] || needsExactKeys && c.hasLooseKey {
			return max(n, 1)
		}
		if needsDistinctKeys {
			seen[string(key)] = true
		}
	}
	return len(changes)
}

// planTable returns the steps for changes whose keys have the same columns. It changes their order.
func (b *Batch) planTable(d sqldb.Dialect, changes []*Change) (steps []step) {
	add := func(c *Change, round int) {
		i := slices.IndexFunc(steps, func(s step) bool { return s.Statement == c.Statement && s.round == round })
		if i < 0 {
			i, steps = len(steps), append(steps, step{Statement: c.Statement, round: round})
		}
		steps[i].rows = append(steps[i].rows, c)
	}

	if slices.ContainsFunc(changes, func(c *Change) bool { return c.hasLooseKey }) {
		return b.planInOrder(d, changes)
	}
	hasOnlyInserts := !slices.ContainsFunc(changes, func(c *Change) bool { return c.Verb != statements.Insert })
	if hasOnlyInserts {
		for _, c := range changes {
			add(c, 0)
		}
		return steps
	}

	// All tasks lock rows in the order of their keys, which avoids most deadlocks.
	slices.SortFunc(changes, func(x, y *Change) int { return cmp.Or(b.compareKeys(x, y), x.Place-y.Place) })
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
func collapse(changes []*Change, add func(c *Change, round int)) {
	for i, c := range slices.Backward(changes) {
		if c.Verb == statements.Remove { // it is needed even before an upsert, which may not have all columns
			add(c, 0)
			changes = changes[i+1:]
			break
		}
	}

	round := 1
	for i, c := range changes {
		isReplaced := c.Verb != statements.Insert && i+1 < len(changes) && changes[i+1].Statement == c.Statement
		if !isReplaced {
			add(c, round)
			round++
		}
	}
}

// compareKeys orders keys by their length first, so that integers are in their own order.
func (b *Batch) compareKeys(x, y *Change) int {
	first, second := b.data[x.keyCells.from:x.keyCells.to], b.data[y.keyCells.from:y.keyCells.to]
	if len(first) != len(second) {
		return len(first) - len(second)
	}
	return bytes.Compare(first, second)
}
